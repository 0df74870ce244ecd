// Scripted histories with slow peers, wrong clocks and the metadata limit.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

TEST(SitesScenario, AtTheLimitWritesWaitUnlessRoundsHaveStalled) {
  for (const LimitAction action : {LimitAction::refuse, LimitAction::forget}) {
    play_linked({.sites = 3}, [&](Scenario& s) {
      s.configure([&](SiteOptions& options) { options.metadata_limit = 10, options.limit_action = action; });
      s.pass(Seconds(15));
      s.set(a, "linked");
      s.expect(s.machine(a).write_access() == WriteAccess::wait);
      s.run_until([&] { return s.machine(a).write_access() != WriteAccess::wait; });
      s.expect(s.at(a).accepts_writes());
      s.partition(a, c);
      s.partition(b, c);
      s.set(a, "partitioned");
      s.pass(Seconds(55));
      s.expect(s.machine(a).write_access() == WriteAccess::refused && s.machine(a).laggard() == "c");
      s.pass(Seconds(10));
      s.expect(s.at(a).accepts_writes() == (action == LimitAction::forget) && s.both_are(PeerState::linked));
      s.settle();
      s.expect(s.get(c) == "partitioned" && s.outcome.joins == (action == LimitAction::forget ? 1 : 0));
    });
  }
}

TEST(SitesScenario, TheLimitCancelsAFirstSync) {
  play({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 10, options.start_timeout = {}; });
    s.run_until([&] { return s.at(a).peer(b).state == PeerState::donating; });
    if (s.failed()) return;
    s.partition(a, b);
    s.set(a, "value");
    s.pass(Seconds(2));
    s.expect(s.state(a).standing_of("b").forgotten && s.at(a).accepts_writes());
    s.settle();
  });
}

TEST(SitesScenario, AnAbsentReplicaDelaysReportsOnlyOnce) {
  play_linked({}, [](Scenario& s) {
    s.at(a).replica_absent = true;
    s.set(a, "value");
    s.pass(Seconds(9));
    s.expect(s.get(b) == "value" && s.at(b).data.store.metadata_bytes() > 0);
    s.pass(Seconds(4));
    s.expect(s.at(b).data.store.metadata_bytes() == 0);
  });
}

TEST(SitesScenario, WritesFromAFastClockWait) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.sites[a].skew = Seconds(20);
    s.set(a, "early");
    s.pass(Seconds(14));
    s.expect(s.get(b) == "missing" && s.says(b, a, "site-max-clock-skew") &&
             s.at(b).peer(a).clock_ahead_by > Seconds(5));
    s.pass(Seconds(2));
    s.expect(s.get(b) == "early");
    s.set(b, "later");
    s.turn();
    s.expect(s.get(a) == "later");
  });
}

TEST(SitesScenario, TheLagIsARoundTripWhileLinkedAndGrowsInAPartition) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.sites[b].skew = Seconds(-3);
    s.pass(Seconds(3));
    for (int turns = 0; turns < 50; ++turns) {
      s.turn();
      s.expect(s.at(a).peer(b).lag <= Millis(200));
    }
    s.paths[a][b] = Path::blocked;
    for (int seconds = 0; seconds < 20; ++seconds) {
      s.pass(Seconds(1));
      s.expect(s.at(a).peer(b).lag >= Seconds(seconds) && s.at(a).peer(b).lag <= Seconds(seconds + 2));
    }
    s.expect(s.says(a, b, "check site-peer"));
    s.heal();
    s.run_until([&] { return s.at(a).peer(b).lag <= Millis(200); });
    s.at(b).disk_full = true;
    s.pass(Seconds(30));
    s.set(a, "unsent");
    s.turn();
    s.expect(s.at(a).peer(b).lag >= Seconds(29) && s.machine(a).outbox_bytes() > 0);
    s.settle();
    s.expect(s.machine(a).outbox_bytes() == 0);
  });
}

TEST(SitesScenario, AClockThatWasBrieflyWrongDoesNotBlockAnIdleSiteLink) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.pass(Seconds(2));
    s.sites[a].skew = Seconds(3600);
    s.pass(Seconds(2));
    s.expect(s.says(b, a, "site-max-clock-skew"));
    s.sites[a].skew = {};
    s.set(a, "value");
    s.turn();
    s.expect(s.get(b) == "value");
  });
}

TEST(SitesScenario, ASiteThatHasStartedWithAFastClockRecoversOnceItIsCorrected) {
  play_linked({}, [](Scenario& s) {
    s.sites[a].skew = Seconds(3600);
    s.sites[a].announced_time = {};
    s.restart(a, s.at(a).replica);
    s.run_until([&] { return s.at(a).accepts_writes(); });
    s.set(a, "value");
    s.pass(Seconds(20));
    s.sites[a].skew = {};
    s.pass(Seconds(6));
    s.expect(s.get(b) == "value" && s.machine(a).now() == s.at(a).wall_now());
  });
}

TEST(SitesScenario, ASiteReportsItsOwnFutureTimeAfterAllClocksWereCorrected) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.sites[a].skew = s.sites[b].skew = Seconds(40);
    s.pass(Seconds(3));
    s.set(a, "shared");
    s.pass(Seconds(3));
    s.set(b, "waiting");
    s.sites[a].skew = s.sites[b].skew = {};
    s.pass(Seconds(3));
    s.expect(s.get(a) == "waiting");
    s.expect(s.says(a, b, "writes from the future") && s.says(b, a, "writes from the future"));
    s.pass(Seconds(40));
    s.expect(s.get(a) == "waiting" && s.at(a).peer(b).reason.empty() && s.at(b).peer(a).reason.empty());
  });
}

// After its restart, the site no longer knows that its clock has stepped back, so it holds the peer's later write.
TEST(SitesScenario, ASiteWithAFutureTimeDoesNotBlameItsPeer) {
  play_linked({.faults = Faults::failovers}, [](Scenario& s) {
    s.sites[a].skew = s.sites[b].skew = Seconds(40);
    s.pass(Seconds(3));
    s.set(a, "shared");
    s.pass(Seconds(3));
    s.set(b, "waiting");
    s.sites[a].skew = s.sites[b].skew = {};
    s.sites[a].announced_time = {};
    s.restart(a, s.at(a).replica);
    s.pass(Seconds(3));
    s.expect(s.get(a) == "shared" && s.says(a, b, "writes from the future"));
    s.pass(Seconds(40));
  });
}

TEST(SitesScenario, AClockThatStepsBackDoesNotStopIncomingWrites) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.pass(Seconds(2));
    s.sites[a].skew = Seconds(-60);
    s.pass(Seconds(3));
    s.set(b, "value");
    s.turn();
    s.expect(s.get(a) == "value" && s.says(a, b, "If the clock is wrong then set it"));
  });
}

TEST(SitesScenario, StampsFollowAJumpOfAllClocks) {
  play({}, [](Scenario& s) {
    s.sites[a].skew = s.sites[b].skew = Seconds(-3600);
    s.run_until([&] { return s.both_are(PeerState::linked); });
    s.sites[a].skew = s.sites[b].skew = {};
    s.pass(Seconds(2));
    s.partition(a, b);
    s.pass(Seconds(60));
    s.set(a, "value");
    s.expect(to_wall(s.state(a).clock.latest()) == s.at(a).wall_now());
  });
}

TEST(SitesScenario, APeerIsNotSilentWhileALargePacketArrives) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    const ConnectionId connection = s.connection_for_data(a, b).id;
    s.paths[a][b] = Path::blocked;
    for (int seconds = 0; seconds < 30; ++seconds) {
      s.machine(b).receiving(connection);
      s.pass(Seconds(1));
    }
    s.expect(s.both_are(PeerState::linked));
  });
}

TEST(SitesScenario, ALongBatchDelaysWritesAtTheLimitButDoesNotRefuseThem) {
  play_linked({.faults = Faults::network, .whole_batches = false}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.packet_bytes = 1, options.metadata_limit = 10; });
    for (int key = 0; key < 400; ++key) s.set(a, "value", {0, std::to_string(key)});
    s.run_until([&] { return s.machine(a).write_access() != WriteAccess::wait; });
    s.expect(s.at(a).accepts_writes());
  });
}

TEST(SitesScenario, OneJoinSufficesWhenDivergenceHasFilledTheMetadata) {
  play_linked({}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 10; });
    s.expect(s.machine(b).forget("a").has_value());
    s.set(a, "value");
    s.pass(Seconds(15));
    s.expect(s.machine(a).write_access() == WriteAccess::refused && s.at(b).join(a));
    s.run_until([&] { return s.both_are(PeerState::linked); });
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
