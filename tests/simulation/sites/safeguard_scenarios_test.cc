// Scripted histories in which a site returns, has the wrong settings, or relinks as a cache.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

constexpr Settings kSlowLinks{.faults = Faults::failovers, .whole_batches = false, .window = 1};
constexpr Key kLastKey{1, "zz"};

// Isolates site a, and gives b writes that take 20 s to send.
void fall_behind(Scenario& s) {
  s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
  s.set(b, "valid", kLastKey);
  s.settle();
  isolate(s, a);
  s.pass(Seconds(15));
  for (int key = 0; key < 200; ++key) s.set(b, "value", {0, std::to_string(key)});
  Command(s.at(b), kLastKey).remove();
}

bool serves(Scenario& s) { return s.machine(a).data_access() == DataAccess::allowed; }

void expect_service_only_when_current(Scenario& s) {
  s.expect(!serves(s) && s.machine(a).readiness().behind);
  s.run_until([&] { return serves(s); });
  s.expect(s.get(a, kLastKey) == "missing" && s.get(a, {0, "199"}) == "value" && !s.machine(a).readiness().behind);
}

TEST(SitesScenario, AStartWaitsForTheWholeCatchUpEvenAcrossAFailover) {
  for (const bool fails_over : {false, true}) {
    play_linked(kSlowLinks, [&](Scenario& s) {
      fall_behind(s);
      s.restart(a, s.at(a).replica);
      s.heal();
      s.pass(Seconds(12));
      if (fails_over) s.promote_replica(a, Takeover::complete);
      expect_service_only_when_current(s);
    });
  }
}

TEST(SitesScenario, ACatchUpIncludesWhatThePeerWroteMeanwhile) {
  play_linked(kSlowLinks, [](Scenario& s) {
    fall_behind(s);
    s.restart(a, s.at(a).replica);
    s.heal();
    s.pass(Seconds(12));
    for (int key = 0; key < 30; ++key) s.set(b, "value", {0, fmt::format("late{}", key)});
    expect_service_only_when_current(s);
    s.expect(s.at(a).data.writes == s.at(b).data.writes);
  });
}

TEST(SitesScenario, AStartAlsoWaitsForACatchUpThatAPeerRelays) {
  play_linked({.sites = 3, .faults = Faults::failovers, .whole_batches = false, .window = 1}, [](Scenario& s) {
    isolate(s, c);
    s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
    s.pass(Seconds(15));
    for (int key = 0; key < 200; ++key) s.set(c, "value", {0, std::to_string(key)});
    s.heal();
    s.partition(a, c);
    s.restart(a, s.at(a).replica);
    s.run_until([&] { return serves(s); });
    s.expect(s.at(a).data.store.key_count() > 190);
  });
}

TEST(SitesScenario, ARelayedCatchUpEndsOnlyOnceThePeerHasPassedItOn) {
  play_linked({.sites = 3, .faults = Faults::failovers, .whole_batches = false, .window = 1}, [](Scenario& s) {
    isolate(s, c);
    s.configure([](SiteOptions& options) { options.packet_bytes = 1; });
    s.pass(Seconds(15));
    for (int key = 0; key < 200; ++key) s.set(c, "value", {0, std::to_string(key)});
    // Site b gets the backlog much faster than it can pass it on.
    s.sites[c].options.packet_bytes = 200;
    s.machine(c).configure(s.sites[c].options);
    s.sites[a].options.start_timeout = Seconds(10);
    s.restart(a, s.at(a).replica);
    s.pass(Seconds(2));
    s.expect(s.both_are(PeerState::linked));
    s.heal();
    s.partition(a, c);
    s.run_until([&] { return serves(s); });
    s.expect(s.at(a).data.store.key_count() == 200);
  });
}

TEST(SitesScenario, APeerThatAnswersLateStopsAStartedSiteButNotASurvivor) {
  for (const bool has_written : {false, true}) {
    for (const bool is_old : {false, true}) {
      play_linked(kSlowLinks, [&](Scenario& s) {
        fall_behind(s);
        s.restart(a, s.at(a).replica);
        s.run_until([&] { return serves(s); });
        if (has_written) increment(s.at(a));
        s.pass(is_old ? StartWait::kLateAnswer : Seconds(3));
        s.expect(!s.machine(a).readiness().behind);
        s.heal();
        s.run_until([&] { return s.at(a).peer(b).state == PeerState::catching_up; });
        s.turn();
        if (!has_written && !is_old) return expect_service_only_when_current(s);
        s.run_until([&] {
          s.expect(serves(s));
          return !s.machine(a).readiness().behind;
        });
        s.expect(s.get(a, kLastKey) == "missing");
      });
    }
  }
}

TEST(SitesScenario, AMemberThatStartsWithoutPeersWaitsAndThenSaysThatItIsBehind) {
  play_linked({}, [](Scenario& s) {
    const std::vector<std::string> peers = std::exchange(s.sites[a].options.peers, {});
    s.restart(a, s.at(a).replica);
    s.pass(Seconds(1));
    s.expect(!serves(s));
    s.run_until([&] { return serves(s); });
    s.expect(s.machine(a).readiness().behind);
    s.sites[a].options.peers = peers;
    s.machine(a).configure(s.sites[a].options);
    s.settle();
    s.expect(!s.machine(a).readiness().behind);
  });
}

TEST(SitesScenario, AStalledCatchUpEndsTheStartWaitUntilItAdvances) {
  play_linked(kSlowLinks, [](Scenario& s) {
    fall_behind(s);
    s.restart(a, s.at(a).replica);
    s.heal();
    s.pass(Seconds(8));
    s.at(a).disk_full = true;
    s.pass(Seconds(6));
    s.expect(serves(s) && s.machine(a).readiness().behind);
    s.at(a).disk_full = false;
    s.pass(Millis(300));
    expect_service_only_when_current(s);
  });
}

TEST(SitesScenario, AfterAHealedPartitionASiteServesButSaysThatItIsBehind) {
  play_linked(kSlowLinks, [](Scenario& s) {
    fall_behind(s);
    s.heal();
    s.run_until([&] { return s.at(a).announced->behind; });
    s.run_until([&] {
      s.expect(serves(s));
      return !s.at(a).announced->behind;
    });
    s.expect(s.get(a, kLastKey) == "missing");
  });
}

TEST(SitesScenario, AFailoverWaitsNeitherInACacheNorForAPeerThatWasSilent) {
  for (const bool cache : {false, true}) {
    for (const bool was_silent : {false, true}) {
      play_linked({.cache = cache}, [&](Scenario& s) {
        s.pass(Seconds(2));
        s.partition(a, b);
        if (was_silent) s.pass(Seconds(3));
        s.promote_replica(a, Takeover::incomplete);
        s.turn();
        s.expect(serves(s) == (cache || was_silent));
      });
    }
  }
}

constexpr Eviction lru(uint64_t maxmemory) { return {Eviction::Scope::all_keys, maxmemory}; }

TEST(SitesScenario, OnlyTheSiteWhoseEvictionHasChangedMustHoldItBack) {
  play_linked({}, [](Scenario& s) {
    s.set_eviction(b, lru(100));
    s.expect(s.machine(b).objector_to(lru(100)) == "a");
    s.pass(Seconds(2));
    s.expect(s.says(a, b, "maxmemory-policy") && s.says(b, a, "maxmemory-policy") && s.machine(b).readiness().behind);
    s.set_eviction(a, lru(90));
    s.run_until([&] { return s.both_are(PeerState::linked); });
    s.set_eviction(a, lru(1000));
    s.run_until([&] { return s.both_are(PeerState::linked); });
    s.set_eviction(a, {});
    s.pass(Seconds(2));
    s.expect(s.both_are(PeerState::connecting) && !s.machine(b).objector_to(lru(100)));
    s.set_eviction(b, {});
  });
}

TEST(SitesScenario, ASuccessorWithOtherSettingsHoldsBackEvictionBeforeItsFirstGreeting) {
  play_linked({}, [](Scenario& s) {
    s.sites[a].options.eviction = lru(100);
    s.promote_replica(a, Takeover::complete);
    s.expect(s.machine(a).objector_to(lru(100)) == "b");
    s.set_eviction(a, {});
  });
}

TEST(SitesScenario, ASmallSiteNeitherFoundsNorSyncs) {
  play({}, [](Scenario& s) {
    s.set_eviction(a, lru(1000));
    s.set_eviction(b, lru(100));
    s.pass(Seconds(10));
    s.expect(!s.state(a).exists() && !s.state(b).exists() && s.says(a, b, "above 100 bytes"));
    s.set_eviction(b, lru(900));
    s.settle();
    s.sites[b].options.eviction = lru(100);
    s.restart(b, {});
    s.pass(Seconds(10));
    s.expect(!s.state(b).exists() && s.says(b, a, "above 1000 bytes"));
  });
}

void make_relinking(Scenario& s) {
  s.configure([](SiteOptions& options) { options.metadata_limit = 800, options.limit_action = LimitAction::forget; });
  s.settle();
}

// Writes at these sites for 15 s, which takes their metadata beyond the limit.
void write_for_long(Scenario& s, const std::vector<int>& sites) {
  for (int turn = 0; turn < 75; ++turn) {
    for (const int site : sites) {
      s.expect(s.at(site).accepts_writes());
      s.set(site, "value", {0, fmt::format("{}:{}", site_name(site), turn)});
    }
    s.pass(Millis(200));
  }
}

TEST(SitesScenario, CachesRelinkUnattendedAndServeNoKeyThatEitherSideHasInvalidated) {
  for (const int count : {2, 3, 5}) {
    play_linked({.sites = count, .cache = true}, [&](Scenario& s) {
      make_relinking(s);
      std::vector<int> all;
      for (int site = 0; site < count; ++site) all.push_back(site);
      s.set(a, "untouched");
      for (const int site : all) s.set(a, "old", {1, site_name(site)});
      s.settle();
      // The first two of five sites stay together.
      for (int site = count == 5 ? 2 : 0; site < count; ++site) isolate(s, site);
      for (const int site : all) Command(s.at(site), {1, site_name(site)}).remove();
      write_for_long(s, all);
      s.heal();
      s.settle();
      s.expect(s.outcome.joins == 0 && s.outcome.syncs > 0 && s.outcome.syncs <= 2 * all.size());
      for (const int site : all) s.expect(s.get(a, {1, site_name(site)}) == "missing");
      s.expect(s.get(b) == "untouched");
    });
  }
}

constexpr Key kSession{1, "session"}, kShortened{1, "shortened"}, kDeleted{1, "deleted"};

void expire(Scenario& s, int site, Key key, Seconds after) { const Command command(s.at(site), key, after); }

TEST(SitesScenario, ARelinkSparesTheKeysThatTheLoserHasOnlyMergedOrRefreshed) {
  for (const int count : {2, 3}) {
    for (const bool fails_over : {false, true}) {
      play_linked({.sites = count, .cache = true}, [&](Scenario& s) {
        const int loser = count - 1;
        make_relinking(s);
        for (const Key key : {kSession, kShortened, kDeleted}) s.set(a, "old", key);
        for (const Key key : {kSession, kShortened}) expire(s, a, key, Seconds(9000));
        s.settle();
        s.set(a, "active", kSession);
        s.run_until([&] { return s.get(loser, kSession) == "active"; });
        isolate(s, loser);
        expire(s, loser, kShortened, Seconds(5000));
        Command(s.at(loser), kDeleted).remove();
        s.turn();
        fails_over ? s.promote_replica(loser, Takeover::complete) : expire(s, loser, kSession, Seconds(9900));
        write_for_long(s, {a, loser});
        s.settle();
        s.expect(s.outcome.syncs > 0 && s.get(a, kSession) == "active");
        s.expect(s.get(a, kShortened) == "missing" && s.get(a, kDeleted) == "missing");
      });
    }
  }
}

TEST(SitesScenario, ARelinkSparesWhatTheWinnerGotWhileAThirdSiteWasForgotten) {
  for (const bool fails_over : {false, true}) {
    play_linked({.sites = 3, .cache = true}, [&](Scenario& s) {
      make_relinking(s);
      isolate(s, c);
      s.pass(Seconds(3));
      s.expect(s.machine(a).forget("c").has_value());
      s.set(b, "active", kSession);
      s.set(b, "old", kDeleted);
      s.advance_to(s.state(a).round + 12);
      s.partition(a, b);
      Command(s.at(b), kDeleted).remove();
      s.turn();
      if (fails_over) s.promote_replica(b, Takeover::complete);
      write_for_long(s, {a, b});
      s.heal();
      isolate(s, c);
      s.run_until([&] { return s.both_are(PeerState::linked); });
      s.settle();
      s.expect(s.get(a, kSession) == "active" && s.get(a, kDeleted) == "missing");
    });
  }
}

constexpr Key kUntouched{1, "untouched"}, kDeletedLater{1, "deleted later"}, kDeletedLast{1, "deleted last"};

// Site b deletes one key before the sites forget each other, and one afterwards. Both deletions have settled.
void drift_apart(Scenario& s) {
  make_relinking(s);
  for (const Key key : {kUntouched, kSession, kDeleted, kDeletedLater, kDeletedLast}) s.set(a, "old", key);
  expire(s, a, kSession, Seconds(9000));
  s.settle();
  s.partition(a, b);
  Command(s.at(b), kDeleted).remove();
  s.pass(Seconds(3));
  s.expect(s.machine(a).forget("b") && s.machine(b).forget("a"));
  s.pass(Seconds(3));
  Command(s.at(b), kDeletedLater).remove();
  s.run_until([&] { return s.at(b).replica.store.metadata_bytes() == 0 && s.at(b).data.store.metadata_bytes() == 0; });
}

TEST(SitesScenario, FailoversOfTheLosingCacheReviveNoKeyAndEvictNoOther) {
  for (const Takeover takeover : {Takeover::complete, Takeover::incomplete}) {
    play_linked({.cache = true}, [&](Scenario& s) {
      drift_apart(s);
      s.promote_replica(b, takeover);
      s.turn();
      s.at(b).replica.undelivered_copy.reset();
      s.machine(b).replica_synced();
      s.turn();
      // The replica gets these two writes, and nothing that follows them.
      expire(s, b, kSession, Seconds(9900));
      Command(s.at(b), kDeletedLast).remove();
      s.at(b).replicate();
      s.promote_replica(b, takeover);
      s.settle();
      s.expect(s.outcome.joins == 0 && s.get(a, kUntouched) == "old" && s.get(a, kSession) == "old");
      for (const Key key : {kDeleted, kDeletedLater, kDeletedLast}) s.expect(s.get(a, key) == "missing");
      s.expect(!s.at(a).replica.undelivered_copy && !s.at(b).replica.undelivered_copy);
    });
  }
}

TEST(SitesScenario, ARestartOfTheLosingCacheEvictsOnlyTheKeysThatItStillKnows) {
  play_linked({.cache = true}, [](Scenario& s) {
    drift_apart(s);
    Command(s.at(b), kDeletedLast).remove();
    s.restart(b, s.at(b).data);
    s.settle();
    s.expect(s.outcome.joins == 0 && s.get(a, kUntouched) == "old" && s.get(a, kDeleted) == "old");
    s.expect(s.get(a, kDeletedLast) == "missing");
  });
}

TEST(SitesScenario, ASyncDoesNotUndoWhatARestartedCacheHasAccepted) {
  for (const bool has_file : {false, true}) {
    for (const bool fails_over : {false, true}) {
      play_linked({.cache = true}, [&](Scenario& s) {
        const Dataset file = has_file ? s.at(b).replica : Dataset();
        for (const Key key : {kKey, kDeleted, kUntouched}) s.set(a, "old", key);
        s.settle();
        s.partition(a, b);
        s.restart(b, file);
        s.run_until([&] { return s.at(b).accepts_writes(); });
        s.set(b, "new");
        delete_key(s.at(b), kDeleted);
        s.turn();
        if (fails_over) s.promote_replica(b, Takeover::incomplete);
        s.settle();
        s.expect(s.get(a) == "missing" && s.get(a, kDeleted) == "missing" && s.get(a, kUntouched) == "old");
      });
    }
  }
}

TEST(SitesScenario, ACacheThatWasOnlyAwayTakesTheSurvivorsData) {
  play_linked({.cache = true}, [](Scenario& s) {
    make_relinking(s);
    s.set(a, "old");
    s.settle();
    s.partition(a, b);
    s.set(b, "new");
    write_for_long(s, {b});
    s.settle();
    s.expect(s.outcome.joins == 0 && s.outcome.syncs == 1 && s.get(a) == "new");
  });
}

TEST(SitesScenario, ASiteThatIsAddedDuringAPartitionHasNotDiverged) {
  play({.sites = 3}, [](Scenario& s) {
    s.settle();
    Dataset first = s.at(a).data, second = s.at(b).data;
    for (Dataset* data : {&first, &second}) data->state.reports.erase("c");
    s.partition(a, b);
    s.restart(a, first);
    s.restart(b, second);
    s.partition(b, c);
    s.restart(c, {});
    s.run_until([&] { return s.at(c).peer(a).state == PeerState::linked; });
    s.heal();
    s.partition(a, b);
    s.pass(Seconds(30));
    s.expect(s.says(b, c, "third site") && s.at(c).peer(b).state == PeerState::comparing);
    s.settle();
    s.expect(s.outcome.joins == 0);
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
