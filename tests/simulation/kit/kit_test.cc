// A kit that dropped failures or faults would let every simulator pass, so it has tests of its own.
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include "tests/simulation/kit/excuses.h"
#include "tests/simulation/kit/seeds.h"

namespace holdfast::simulation {
namespace {

struct EmptyWorld : Simulation {
  using Simulation::finish;
  using Simulation::Simulation;
};

BasicOutcome fail_in_seed_three(uint64_t seed, bool traced) {
  EmptyWorld world(seed, traced);
  world.note("the cause");
  if (seed == 3) {
    world.fail("write {} is lost", 7);
    world.fail("a consequence");
  }
  return world.finish(BasicOutcome{});
}

TEST(Kit, KeepsTheFirstFailureAndTracesOnlyOnRequest) {
  EXPECT_EQ(fail_in_seed_three(3, false).failure, "write 7 is lost");
  EXPECT_TRUE(fail_in_seed_three(3, false).trace.empty());
  EXPECT_EQ(fail_in_seed_three(3, true).trace.size(), 2u);
}

TEST(Kit, ReportsAFailingSeedWithItsTrace) {
  EXPECT_NONFATAL_FAILURE(run_seeds({1, 5}, fail_in_seed_three), "the cause");
}

TEST(Kit, APlantedFaultMustBeFoundForTheRightReason) {
  EXPECT_NONFATAL_FAILURE(expect_found({1, 2}, {"is lost"}, fail_in_seed_three), "not found in 2 seeds");
  EXPECT_NONFATAL_FAILURE(expect_found({1, 3}, {"voted twice"}, fail_in_seed_three), "another reason");
}

TEST(Kit, CountsEachUseOfAnExcuse) {
  EXPECT_TRUE(excuse("twice") && excuse("once") && excuse("twice"));
  EXPECT_EQ(excuse_counts(), (ExcuseCounts{{"once", 1}, {"twice", 2}}));
}

TEST(Kit, AStallPostponesATimerAndACrashCancelsIt) {
  Simulation world(1, false);
  Process process;
  int fired = 0;
  process.stalled_until = world.now() + Millis(50);
  process.after(world.events(), Millis(10), [&] { ++fired; });
  process.after(world.events(), Millis(60), [&] { ++fired; });
  world.run_for(Millis(49));
  EXPECT_EQ(fired, 0);
  world.run_for(Millis(1));
  EXPECT_EQ(fired, 1);
  process.mark_crashed();
  process.mark_started();
  world.run_for(Millis(100));
  EXPECT_EQ(fired, 1);
}

TEST(Kit, AnIsolatedHostReachesOnlyItselfUntilTheNetworkHeals) {
  Simulation world(1, false);
  Network& network = world.network();
  network.set_hosts(2);
  network.isolate(0);
  std::string delivered;
  network.send(0, 0, [&] { delivered += 'a'; });
  network.send(0, 1, [&] { delivered += 'b'; });
  network.send(1, 0, [&] { delivered += 'c'; });
  world.run_for(Millis(1));
  network.heal();
  network.send(0, 1, [&] { delivered += 'd'; });
  world.run_for(Millis(1));
  EXPECT_EQ(delivered, "ad");
}

}  // namespace
}  // namespace holdfast::simulation
