// Scripted histories, for outcomes that the invariants leave open and for orders of events that seeds rarely produce.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

TEST(SitesScenario, TheLargestSiteFoundsOnceAllAreReachableAndReady) {
  play({.sites = 3, .cache = true}, [](Scenario& s) {
    s.at(a).data.store.open(kKey).set_value(kStringCell, "smaller");  // from before it was a site
    s.set(c, "larger");
    s.set(c, "1", kCounterKey);
    const auto expect_waiting = [&] {
      s.pass(Seconds(6));
      s.expect(!s.state(a).exists() && !s.state(b).exists() && !s.state(c).exists());
    };
    s.partition(a, b);
    expect_waiting();
    s.heal();
    s.at(c).data.store.refused_types = true;
    expect_waiting();
    s.expect(s.says(c, a, "cannot be merged"));
    s.at(c).data.store.refused_types = s.at(c).replica_has_name = s.at(b).replica_has_name = false;
    expect_waiting();
    s.at(c).replica_has_name = true;
    s.pass(Seconds(3));
    s.expect(s.get(a) == "larger" && !s.state(b).exists() && s.says(b, c, "site-name"));
    s.at(b).replica_has_name = true;
    s.settle();
    s.expect(s.outcome.joins == 0);
  });
}

TEST(SitesScenario, PersistentSitesKeepTheirDataUntilOneJoins) {
  play({}, [](Scenario& s) {
    s.set(a, "first");
    s.set(b, "second");
    s.expect(!s.at(a).join(b) && !s.at(a).join(c));
    s.pass(Seconds(15));
    s.expect(s.both_are(PeerState::diverged) && s.says(a, b, "SITE JOIN") && s.says(b, a, "SITE JOIN"));
    s.expect(s.get(a) == "first" && s.get(b) == "second");
    s.expect(s.at(a).join(b) && s.at(b).join(a) && s.machine(a).data_access() == DataAccess::loading);
    s.pass(Seconds(3));
    s.expect(s.get(a) == "first" && s.get(b) == "second" && s.at(a).join(b));
    s.settle();
    s.expect(s.get(a) == "second");
  });
}

TEST(SitesScenario, MismatchedOptionsAreExplainedWithoutFloodingTheLog) {
  play({.sites = 3}, [](Scenario& s) {
    s.at(b).data.store.database_count = 16;
    s.machine(c).configure({.name = "c"});
    s.pass(Seconds(20));
    s.expect(s.says(a, b, "has 2 databases") && s.says(b, a, "has 16 databases") &&
             s.says(a, c, "no site-peer named a"));
    s.expect(s.at(a).log_lines == 2);
  });
}

TEST(SitesScenario, TheSilenceTimeoutGrowsUntilACatchUpFinishes) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    const auto survives_silence = [&] {
      s.partition(a, b);
      s.pass(Seconds(25));
      s.heal();
      return s.at(a).peer(b).state != PeerState::connecting && s.at(b).peer(a).state != PeerState::connecting;
    };
    const auto exchanges = [](const PeerInfo& peer) {
      return peer.state == PeerState::catching_up || peer.state == PeerState::linked;
    };
    for (int attempt = 0; attempt < 2; ++attempt) {
      s.expect(!survives_silence());
      s.run_until([&] { return exchanges(s.at(a).peer(b)) && exchanges(s.at(b).peer(a)); });
    }
    s.expect(survives_silence());
    s.pass(Seconds(5));
    s.expect(!survives_silence());
  });
}

TEST(SitesScenario, CallersAreLimitedInNumberAndTime) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    std::vector<std::string> greetings{"garbage", encode_message(Greeting{4, 5, "a", 2}),
                                       encode_message(Greeting{1, 1, "a", 2})};
    for (WriterId writer = 0; writer < 20; ++writer)
      greetings.push_back(encode_message(Greeting{1, 2, "a", 2, 0, {1, writer}}));
    s.paths[b][a] = Path::blocked;
    std::vector<ConnectionId> calls;
    for (const std::string& greeting : greetings) calls.push_back(s.connect(s.at(a), b, greeting));
    const auto is_open = [&](ConnectionId id) { return s.connections.at(id).callee != nullptr; };
    s.turn();
    s.expect(s.connections.at(calls[0]).wire.contains("malformed") &&
             s.connections.at(calls[1]).wire.contains("versions 4 to 5") &&
             s.connections.at(calls[2]).wire.contains("upgrade site a"));
    s.expect(std::ranges::count_if(calls, is_open) == Pairing::kMaxCallers && s.both_are(PeerState::linked));
    s.pass(kSilenceTimeout);
    s.expect(std::ranges::none_of(calls, is_open));
    for (const ConnectionId id : calls) s.at(a).close(id);
  });
}

TEST(SitesScenario, ASixthSiteIsRefused) {
  play_linked({}, [](Scenario& s) {
    const std::vector<std::string> absent{"w", "x", "y", "z"};
    Dataset full = s.at(a).data;
    full.state.reports.erase("b");
    for (const std::string& site : absent) full.state.reports[site] = {{1}};
    s.restart(a, full);
    s.restart(b, {});
    s.run_until([&] { return s.says(b, a, "already has 5 sites"); });
    for (const std::string& site : absent) s.expect(s.machine(a).forget(site).has_value());
  });
}

TEST(SitesScenario, AnExtensionRevivesAnExpiredKeyButNotADeletedOne) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    constexpr Key kDeleted{0, "deleted"};
    for (const Key key : {kKey, kDeleted}) {
      s.set(a, "ann", key);
      Command(s.at(a), key).expire(Seconds(20));
    }
    s.settle();
    s.partition(a, b);
    Command(s.at(a), kDeleted).remove();
    for (int second = 0; second < 30; ++second) {
      s.pass(Seconds(1));
      for (const int site : {a, b}) increment(s.at(site));
      for (const Key key : {kKey, kDeleted}) Command(s.at(b), key).expire(Seconds(60));
    }
    s.expect(s.get(a) == "missing" && s.at(a).data.store.metadata_bytes() < 100);
    s.settle();
    s.expect(s.get(a) == "ann" && s.get(b, kDeleted) == "missing" && s.get(b, kCounterKey) == "60");
  });
}

TEST(SitesScenario, IdleSitesPropagateNothing) {
  play_linked({.sites = 3}, [](Scenario& s) {
    s.pass(Seconds(2));
    const int64_t offset = s.at(a).request_durability();
    s.pass(Seconds(15));
    s.expect(s.at(a).request_durability() == offset && s.both_are(PeerState::linked));
  });
}

TEST(SitesScenario, AStaleSiteSyncsUnlessItHasAcceptedWrites) {
  for (const bool cache : {false, true}) {
    for (const bool writes : {false, true}) {
      play_linked({.cache = cache}, [&](Scenario& s) {
        s.set(a, "deleted later");
        const Dataset backup = s.at(a).data;
        Command(s.at(a), kKey).remove();
        s.settle();
        s.partition(a, b);
        s.restart(a, backup);
        s.pass(Millis(4900));
        s.expect(s.machine(a).data_access() == DataAccess::wait);
        s.pass(Millis(100));
        s.expect(s.machine(a).data_access() == DataAccess::allowed);
        if (writes) increment(s.at(a));
        s.turn();
        s.restart(a, s.at(a).replica);
        s.heal();
        s.pass(Seconds(4));
        s.expect(s.both_are(writes && !cache ? PeerState::diverged : PeerState::linked));
        s.expect(s.get(b) == "missing" && s.machine(a).data_access() == DataAccess::allowed);
      });
    }
  }
}

TEST(SitesScenario, ABackupFromAnAbandonedHistoryNeitherLinksNorReplacesASite) {
  for (const Round lead : {0, 20}) {
    play_linked({}, [&](Scenario& s) {
      const Dataset old_a = s.at(a).data, old_b = s.at(b).data;
      s.set(a, "abandoned");
      s.advance_to(30 + lead);
      const Dataset abandoned = s.at(a).data;
      s.restart(a, old_a);
      s.restart(b, old_b);
      s.set(a, "current");
      s.advance_to(30);
      s.restart(a, abandoned);
      s.pass(Seconds(3));
      s.expect(s.both_are(PeerState::diverged) && s.get(b) == "current");
    });
  }
}

TEST(SitesScenario, ADetachedRestoreFoundsADatasetThatTheOthersJoin) {
  play_linked({}, [](Scenario& s) {
    s.set(a, "backup");
    const Dataset backup = s.at(a).data;
    s.set(a, "mistake");
    s.settle();
    s.restart(a, backup, Takeover::detached);
    s.pass(Seconds(3));
    s.expect(s.both_are(PeerState::diverged) && s.at(b).join(a));
    s.settle();
    s.expect(s.get(b) == "backup");
  });
}

TEST(SitesScenario, SitesThatForgetEachOtherDiverge) {
  play_linked({}, [](Scenario& s) {
    s.expect(!s.machine(a).forget("a") && !s.machine(a).forget("c"));
    s.expect(s.machine(a).forget("b") && s.machine(b).forget("a"));
    s.set(a, "first");
    s.pass(Seconds(5));
    s.expect(s.both_are(PeerState::diverged) && s.outcome.syncs == 0 && s.at(a).data.store.metadata_bytes() == 0);
  });
}

TEST(SitesScenario, RemovingAPeerDoesNotForgetIt) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.machine(a).configure({.name = "a"});
    const Round awaited = *s.machine(a).begin_wait();
    s.pass(Seconds(15));
    s.expect(!s.machine(a).has_reached(awaited) && s.machine(a).rounds_stalled() && s.machine(a).laggard() == "b");
    const PeerInfo member = s.at(a).peer(b);
    s.expect(member.member && !member.configured && member.lag > Seconds(14) && s.says(a, b, "SITE FORGET"));
    s.machine(a).configure(s.sites[a].options);
    s.run_until([&] { return s.machine(a).has_reached(awaited); });
  });
}

TEST(SitesScenario, AWaitIncludesAForgottenPeerUntilItIsRemovedOrHasJoined) {
  play_linked({}, [](Scenario& s) {
    s.expect(s.machine(a).forget("b").has_value());
    const Round awaited = *s.machine(a).begin_wait();
    s.run_until([&] { return s.state(a).round >= awaited; });
    s.expect(!s.machine(a).has_reached(awaited));
    s.machine(a).configure({.name = "a"});
    s.expect(s.machine(a).has_reached(awaited));
    s.machine(a).configure(s.sites[a].options);
    s.run_until([&] { return s.both_are(PeerState::diverged); });
    s.expect(s.at(b).join(a).has_value());
    s.run_until([&] { return s.machine(a).has_reached(awaited); });
    s.expect(s.outcome.joins == 1);
  });
}

TEST(SitesScenario, NeitherACloneNorAPrimaryOfALowerEpochDisturbsASiteLink) {
  for (const Primary::Role role : {Primary::Role::clone, Primary::Role::replaced}) {
    play_linked({.faults = Faults::failovers}, [&](Scenario& s) {
      s.at(a).sentinel_epoch = 5;
      s.pass(Seconds(2));
      ModelPrimary& other = s.start_clone(a);
      other.role = role;
      other.sentinel_epoch = role == Primary::Role::clone ? 6 : 0;
      set_string(other, kKey, "intruder");
      for (int turns = 0; turns < 200; ++turns) {
        s.turn();
        s.expect(s.both_are(PeerState::linked) && s.get(b) == "missing");
      }
    });
  }
}

TEST(SitesScenario, AnUnexpectedMessageClosesTheSiteLinkAndLosesNothing) {
  const std::vector<Message> messages{Packet{.keys = "garbage"}, Packet{1000, 1000}, SnapshotPiece{true},
                                      Greeting{.site = "a"},     Status(),           Refusal{"no"}};
  play_linked({.faults = Faults::network}, [&](Scenario& s) {
    for (const Message& message : messages) {
      if (s.failed()) return;
      increment(s.at(a));
      s.at(a).poll();
      const size_t lines = s.at(b).log_lines;
      s.expect(s.machine(b).receive(s.connection_for_data(a, b).id, encode_message(message)));
      s.expect(s.at(b).peer(a).state == PeerState::connecting && !s.at(b).peer(a).reason.empty());
      s.expect(s.at(b).log_lines == lines + 1);
      s.settle();
    }
  });
}

TEST(SitesScenario, ACrashDoesNotLeaveHalfOfADelete) {
  play_linked({.faults = Faults::failovers, .whole_batches = false}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
    Command(s.at(a), kKey).open(CellType::hash);
    for (const Cell cell : {kField, Cell{CellType::hash, "other"}}) Command(s.at(a), kKey).add(cell, {1});
    s.pass(Millis(300));
    Command(s.at(a), kKey).remove();
    s.at(a).poll();
    s.transmit(false);
    s.restart(a, s.at(a).replica);
    s.settle();
    s.expect(s.get(a) == "missing");
  });
}

TEST(SitesScenario, ADividedKeyDoesNotBringBackAnExpiredValue) {
  for (const int sender : {a, c}) {
    play_linked({.sites = 3, .faults = Faults::network, .whole_batches = false, .window = 1}, [&](Scenario& s) {
      s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
      const auto create = [&](const std::string& value, std::optional<Millis> lifetime) {
        Command command(s.at(a), kKey);
        command.open(CellType::hash);
        command.put(kField, value);
        command.expire(lifetime);
      };
      s.paths[b][a] = s.paths[b][c] = Path::blocked;  // This stalls the rounds, so the first value does not settle.
      s.paths[sender == a ? c : a][b] = Path::blocked;
      create("old", Mesh::kLongestSilence + Seconds(2));
      s.run_until([&] { return s.get(b) == "old"; });
      s.run_until([&] { return s.get(b) == "missing"; });
      create("new", std::nullopt);
      s.run_until([&] { return s.get(b) != "missing"; });
      s.expect(s.get(b) == "new");
    });
  }
}

TEST(SitesScenario, ANewTypeDoesNotLoseAgainstCellsThatWereRemovedBeforeIt) {
  play_linked({.faults = Faults::network, .whole_batches = false}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
    const auto create = [&](Cell cell) {
      Command command(s.at(a), kSoloKey);
      command.open(cell.type);
      command.put(cell, "");
    };
    create(kField);
    s.turn();
    Command(s.at(a), kSoloKey).put(kField, std::nullopt);
    create({CellType::set, "member"});
    s.settle();
    s.expect(s.get(b, kSoloKey) != "missing");
  });
}

TEST(SitesScenario, AnOldPacketClosesTheSiteLinkUnlessALaterReportHasArrived) {
  play_linked({}, [](Scenario& s) {
    s.advance_to(10);
    const ConnectionId connection = s.connection_for_data(a, b).id;
    const std::string old = encode_message(Packet{1, 1});
    s.at(a).send(connection, old);
    s.transmit(false);
    s.expect(s.both_are(PeerState::linked));
    s.state(b).reports["a"].round = 1;
    s.at(a).send(connection, old);
    s.transmit(false);
    s.expect(s.says(b, a, "fallen behind"));
  });
}

// The losing write has the higher round, so for one round the winner's stamp has been dropped but the loser's has not.
TEST(SitesScenario, APacketThatAThirdSiteHasOvertakenIsSkipped) {
  for (Round delay = kRoundsKept - 2; delay <= kRoundsKept; ++delay) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      s.set(a, "old");
      s.settle();
      s.pass(Seconds(1));
      s.paths[a][b] = Path::blocked;
      increment(s.at(a));
      s.at(a).poll();
      s.set(a, "loser");
      Command(s.at(a), kKey).expire(Seconds(3600));
      s.run_for(Millis(1));
      s.set(b, "winner");
      Command(s.at(b), kKey).expire(std::nullopt);
      const Round round = s.state(a).round;
      s.expect(round > s.state(b).round);  // The winner settles before the loser.
      s.run_until([&] {
        increment(s.at(c));
        return s.state(b).highest_round >= round + delay;
      });
      s.heal();
      s.transmit(false);
      s.expect(s.get(b) == "winner" && !s.at(b).data.store.find(kKey)->expiry && s.both_are(PeerState::linked));
    });
  }
}

TEST(SitesScenario, FlushingSendsTheLastWritesAndPropagatesNothing) {
  play_linked({.whole_batches = false}, [](Scenario& s) {
    increment(s.at(a));
    s.set(a, "last");
    const int64_t offset = s.at(a).request_durability();
    while (s.machine(a).flush()) continue;
    s.expect(s.at(a).request_durability() == offset);
    s.transmit(false);
    s.expect(s.get(b) == "last");
  });
}

TEST(SitesScenario, TypesOfALaterReleaseAreStoredAndRelayed) {
  play_linked({.sites = 3}, [](Scenario& s) {
    s.pass(Seconds(2));
    Report report = s.state(b).report_of("a");
    s.expect(report.types == (kSupportedTypes | kReportsVersion2 | kReportsFlushes));
    report.types |= 1 << 20;
    const Round round = s.state(b).round;
    s.at(a).send(s.connection_for_data(a, b).id, encode_message(Packet{round, round, 0, true, {{"a", report}}}));
    s.run_until([&] { return s.at(c).replica.state.report_of("a") == report; });
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
