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

}  // namespace
}  // namespace holdfast::simulation::sites
