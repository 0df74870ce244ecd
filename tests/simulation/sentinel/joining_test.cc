// Runs groups that are joined by name through the events of a container platform (see joined_world.h).
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/sentinel/joined_world.h"

namespace holdfast::simulation {
namespace {

BasicOutcome joined_history(uint64_t seed, bool traced) { return JoinedWorld(seed, traced).run(); }

TEST(JoinedGroup, KeepsItsDataAndSettlesAfterEveryEvent) {
  run_seeds(chosen_seeds(std::max<uint64_t>(seed_count(10000) / 40, 1)), joined_history);
}

// The primary returns at a new address, while a peer's last report still says that it answers at the old one.
TEST(JoinedGroup, AnOldReportDoesNotUndoThePrimarysMove) { run_seeds({109, 1}, joined_history); }

TEST(JoinedGroup, OneSeedIsOneHistory) { expect_deterministic({1, 3}, joined_history); }

}  // namespace
}  // namespace holdfast::simulation
