#include <gtest/gtest.h>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {
namespace {

TEST(SitesSimulation, EveryHistoryConverges) {
  Outcome sum;
  run_seeds(chosen_seeds(seed_count(2000)), run_history, [&](const Outcome& outcome) { sum.add(outcome); });
  fmt::print(
      "{} writes, {} packets, {} rounds, {} starts, {} syncs, {} joins, {} waits, {} type conflicts, {} forgotten at the limit, {} prunings\n",
      sum.writes, sum.packets, sum.rounds, sum.starts, sum.syncs, sum.joins, sum.waits, sum.type_conflicts,
      sum.forgotten_at_limit, sum.prunings);
}

TEST(SitesSimulation, IsDeterministic) { expect_deterministic({1, 6}, run_history); }

}  // namespace
}  // namespace holdfast::simulation::sites
