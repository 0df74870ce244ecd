// Scripted histories for a new primary's first moments.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

void hand_over_at_a(Scenario& s) {
  s.at(a).replicate();
  s.restart(a, s.at(a).replica, Takeover::complete);
}

void expect_whole_start_wait(Scenario& s) {
  s.pass(Millis(4500));
  s.expect(s.machine(a).data_access() == DataAccess::wait);
  s.pass(Millis(500));
  s.expect(s.at(a).accepts_writes());
}

TEST(SitesScenario, AHandoverContinuesAStartWaitButBeginsNone) {
  play_linked({}, [](Scenario& s) {
    s.partition(a, b);
    hand_over_at_a(s);
    s.expect(s.at(a).accepts_writes());
    for (const Dataset& files : {s.at(a).replica, Dataset()}) {
      s.restart(a, files);
      hand_over_at_a(s);
      expect_whole_start_wait(s);
      s.set(a, "value");
      hand_over_at_a(s);
      s.expect(s.at(a).accepts_writes());
    }
  });
}

TEST(SitesScenario, APauseDoesNotUseUpTheStartWait) {
  play_linked({}, [](Scenario& s) {
    s.partition(a, b);
    s.restart(a, {});
    s.turn(Seconds(60));
    expect_whole_start_wait(s);
  });
}

TEST(SitesScenario, AnInterruptedSyncBeginsTheStartWaitAgain) {
  play_linked({}, [](Scenario& s) {
    s.partition(a, b);
    s.restart(a, {});
    expect_whole_start_wait(s);
    s.heal();
    s.run_until([&] { return s.machine(a).data_access() == DataAccess::loading; });
    s.partition(a, b);
    s.turn();
    s.turn(Seconds(60));
    expect_whole_start_wait(s);
  });
}

Millis stamp_ahead_by(Scenario& s) {
  s.set(a, "value");
  return to_wall(s.state(a).clock.latest()) - s.at(b).wall_now();
}

TEST(SitesScenario, ASuccessorWithAFastClockDoesNotAdoptItsTime) {
  play_linked({}, [](Scenario& s) {
    s.sites[a].skew = Seconds(86'400);
    hand_over_at_a(s);
    s.expect(s.at(a).accepts_writes() && stamp_ahead_by(s) <= Seconds(5));
    s.expect(to_wall(s.machine(a).term().time) - s.at(b).wall_now() <= Seconds(5));
    s.pass(ConfirmedClock::kTrustsPredecessorFor * 2);
    s.expect(stamp_ahead_by(s) <= Seconds(5));
    s.sites[a].skew = {};
    s.pass(Seconds(6));
    s.expect(s.get(b) == "value");
  });
}

TEST(SitesScenario, AnIdlePredecessorWithASlowClockDoesNotHoldBackItsSuccessor) {
  play({}, [](Scenario& s) {
    s.sites[a].skew = s.sites[b].skew = Seconds(-3600);
    s.pass(Seconds(5));
    s.sites[a].skew = s.sites[b].skew = {};
    s.pass(Seconds(3));
    s.sites[a].skew = Seconds(-3600);
    s.pass(Seconds(30));
    s.sites[a].skew = {};
    hand_over_at_a(s);
    s.expect(stamp_ahead_by(s) == Millis(0));
  });
}

TEST(SitesScenario, TheTimeIsAnnouncedOnlyOnRequestOrAfterAConfirmedJump) {
  play_linked({}, [](Scenario& s) {
    const auto announcements_in_a_minute = [&] {
      s.sites[a].announcements = 0;
      s.pass(Seconds(60));
      return s.sites[a].announcements;
    };
    s.expect(announcements_in_a_minute() == 0);
    s.machine(a).request_announcement();
    s.expect(announcements_in_a_minute() == 1);
    s.sites[a].skew = s.sites[b].skew = Seconds(3600);
    s.expect(announcements_in_a_minute() <= 2 && s.at(a).announced_time() == s.at(a).wall_now());
    s.sites[a].skew = Seconds(86'400);
    s.expect(announcements_in_a_minute() <= 1 && s.at(a).announced_time() <= s.at(b).wall_now() + Seconds(5));
  });
}

TEST(SitesScenario, LateAnnouncementsHoldBackARightClockOnlyBriefly) {
  for (const bool reaches_peer : {false, true}) {
    play_linked({}, [&](Scenario& s) {
      s.partition(a, b);
      s.pass(Seconds(30));
      s.sites[a].announced_time = {};
      s.at(a).announce_time(s.at(a).wall_now() - Seconds(20));
      hand_over_at_a(s);
      s.expect(stamp_ahead_by(s) == Seconds(-15));
      if (reaches_peer) s.heal();
      s.pass(reaches_peer ? Seconds(5) : ConfirmedClock::kTrustsPredecessorFor);
      s.expect(stamp_ahead_by(s) == Millis(0));
    });
  }
}

}  // namespace
}  // namespace holdfast::simulation::sites
