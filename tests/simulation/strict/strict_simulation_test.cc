// Runs many seeds, each a history of faults (see strict_world.h and docs/internals/simulators.md).
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/strict/strict_world.h"

namespace holdfast::simulation {
namespace {

TEST(StrictSimulation, NoAcknowledgedWriteIsLostAndTheServiceReturns) {
  const uint64_t count = seed_count(2000);
  uint64_t epochs = 0, acknowledged = 0, rebuilds = 0, accepted_losses = 0, recoveries = 0;
  Nanos slowest{0};
  const auto history = [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); };
  run_seeds(chosen_seeds(count), history, [&](const StrictWorld::Outcome& outcome) {
    epochs += outcome.epochs;
    acknowledged += outcome.acknowledged;
    rebuilds += outcome.rebuilds;
    accepted_losses += outcome.accepted_losses;
    recoveries += outcome.recoveries;
    slowest = std::max(slowest, outcome.slowest_return);
  });
  fmt::print("{} seeds: {} epochs, {} acknowledged writes; the service was back {} ms after the faults at the latest\n",
             count, epochs, acknowledged, count_ms(slowest));
  fmt::print("{} new generations, {} of them by ACCEPT-LOSS; {} recoveries\n", rebuilds, accepted_losses, recoveries);
  EXPECT_GT(epochs, 2 * count);
  EXPECT_GT(acknowledged, 100 * count);
}

// Another group's primary takes the address of a node whose promotion is unanswered.
TEST(StrictSimulation, APromotionIsNotRepeatedToAStranger) {
  const StrictWorld::Shape shape{.syncs_always = true, .operations = StrictWorld::Operations::addresses};
  run_seeds({1, 30}, [&](uint64_t seed, bool traced) { return StrictWorld(seed, shape, traced).run(); });
}

// Two sentinels without files promise a later epoch during a rebuild, so only its leader saves the new record.
TEST(StrictSimulation, ARebuildThatOnlyItsLeaderSavedIsRepeated) {
  run_seeds({19224, 1}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
}

// In these histories, no sentinel knows the wiped node, they know disjoint sets of nodes, and none knows the last primary.
TEST(StrictSimulation, AnOperatorBringsBackNodesThatTheSentinelsHaveLost) {
  for (const uint64_t first : {38561U, 39983U, 188091400U}) {
    run_seeds({first, 1}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
  }
}

// In the first history, an unfinished rebuild has fenced two voters. In the second, the newest is cut off after its fence.
// In the third, the leader's last INFO of the newest is from before a power failure.
TEST(StrictSimulation, ARecoveryWaitsForTheRightVoters) {
  for (const uint64_t first : {188071521U, 188076678U, 188092379U}) {
    run_seeds({first, 1}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
  }
}

// The sentinels keep telling a fenced stand-in to follow the former primary, and each attempt closes their connections.
TEST(StrictSimulation, AClosedConnectionDoesNotPostponeARecovery) {
  run_seeds({841597575, 1}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
}

// A second leader is elected just after the recovery has saved its record, and has not seen the node with the newest data.
TEST(StrictSimulation, AFailoverThatOvertakesARecoveryKeepsTheNewestData) {
  for (const uint64_t first : {188095257U, 188098170U}) {
    run_seeds({first, 1}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
  }
}

// Both nodes get new voter IDs while their disks are full. One has room again before the power fails a second time.
TEST(StrictSimulation, AVoterIdIsSavedOnceTheDiskHasRoom) {
  run_seeds({863607390, 1}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
}

TEST(StrictSimulation, AnOperatorRecoversFromAPowerFailureDuringFullSyncs) {
  run_seeds({1493031220, 1}, [](uint64_t seed, bool traced) {
    auto outcome = StrictWorld(seed, traced).run();
    EXPECT_EQ(outcome.accepted_losses, 1);
    return outcome;
  });
}

TEST(StrictSimulation, OneSeedIsOneHistory) {
  expect_deterministic({1, 3}, [](uint64_t seed, bool traced) { return StrictWorld(seed, traced).run(); });
}

class Planted : public testing::TestWithParam<PlantedMistake> {};

TEST_P(Planted, IsFound) {
  constexpr uint64_t kSeedsToFind = 1000;
  expect_found({1, kSeedsToFind}, {},
               [](uint64_t seed, bool traced) { return StrictWorld(seed, traced, GetParam().mistake).run(); });
}

INSTANTIATE_TEST_SUITE_P(StrictSimulation, Planted, testing::ValuesIn(kMistakes),
                         [](const auto& info) { return std::string(info.param.name); });

// How long no write is acknowledged after one fault, at the median and at most.
TEST(StrictSimulation, OneFaultIsSoonOver) {
  using Fault = StrictWorld::Fault;
  const struct {
    Fault fault;
    const char* name;
    Millis median;
  } rows[] = {{Fault::kill_primary, "a killed primary", Millis(1100)},
              {Fault::cut_primary_off, "a primary that is cut off", Millis(1200)},
              {Fault::kill_replica, "a killed replica", Millis(100)},
              {Fault::planned, "a planned failover", Millis(100)},
              {Fault::kill_all, "all nodes killed, and back after a second", Millis(2500)},
              {Fault::cut_all_power, "all nodes without power for a second", Millis(2500)},
              {Fault::fill_disk, "a primary with a full disk", Millis(1500)}};
  for (const auto& row : rows) {
    std::vector<Nanos> pauses;
    for (uint64_t seed = 1; seed <= 40; ++seed) {
      const auto pause = StrictWorld(seed, StrictWorld::Shape{}, false).time_one(row.fault);
      ASSERT_TRUE(pause) << row.name << ", seed " << seed;
      pauses.push_back(*pause);
    }
    std::ranges::sort(pauses);
    fmt::print("{}: {} ms, {} at most\n", row.name, count_ms(pauses[pauses.size() / 2]), count_ms(pauses.back()));
    EXPECT_LE(pauses[pauses.size() / 2], row.median) << row.name;
  }
}

}  // namespace
}  // namespace holdfast::simulation
