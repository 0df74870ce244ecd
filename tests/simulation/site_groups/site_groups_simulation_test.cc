#include <gtest/gtest.h>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/site_groups/grouped_world.h"

namespace holdfast::simulation::sites {
namespace {

Outcome run_grouped(uint64_t seed, bool traced) { return GroupedWorld(seed, traced).run(); }

TEST(SiteGroupsSimulation, EveryHistoryConverges) {
  Outcome sum;
  run_seeds(chosen_seeds(seed_count(2000)), run_grouped, [&](const Outcome& outcome) { sum.add(outcome); });
  fmt::print("{} writes, {} rounds, {} starts, {} syncs, {} joins, {} resumes on a new primary, {} disconnects\n",
             sum.writes, sum.rounds, sum.starts, sum.syncs, sum.joins, sum.resumes, sum.disconnects);
}

TEST(SiteGroupsSimulation, IsDeterministic) { expect_deterministic({1, 22}, run_grouped); }

}  // namespace
}  // namespace holdfast::simulation::sites
