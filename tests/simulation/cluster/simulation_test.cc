// Runs many seeds, each a history of faults (see world.h and docs/internals/simulators.md).
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/simulation/cluster/world.h"
#include "tests/simulation/kit/seeds.h"

namespace holdfast::cluster_simulation {
namespace {

using simulation::chosen_seeds;
using simulation::expect_deterministic;
using simulation::expect_found;
using simulation::percentile;
using simulation::run_seeds;
using simulation::seed_count;

uint64_t total_seeds() { return seed_count(2000); }

using Run = Outcome (World::*)();

// Runs so many seeds; the first failure is told with its history.
void expect_all_well(Run run, uint64_t count, std::string_view what) {
  uint64_t events = 0, takeovers = 0;
  Nanos slowest{0}, healing{0};
  const auto history = [&](uint64_t seed, bool traced) { return (World(seed, nullptr, traced).*run)(); };
  run_seeds(chosen_seeds(count), history, [&](const Outcome& outcome) {
    events += outcome.events;
    takeovers += outcome.takeovers;
    slowest = std::max(slowest, outcome.healing);
    healing += outcome.healing;
  });
  fmt::print("{} seeds of {}: {} events, {} elected; healed after {} ms on average, {} ms at most\n", count, what,
             events, takeovers, count_ms(healing) / static_cast<int64_t>(std::max<uint64_t>(count, 1)),
             count_ms(slowest));
  if (count < 100) return;
  EXPECT_GT(takeovers, count / 4);  // the histories are worth something
}

TEST(ClusterSimulation, EveryHistoryIsSafeAndHeals) { expect_all_well(&World::run, total_seeds(), "faults"); }

TEST(ClusterSimulation, SlotsThatMoveAmidFaultsKeepTheirKeys) {
  expect_all_well(&World::run_resharded, std::max<uint64_t>(total_seeds() / 5, 20), "reshards");
}

TEST(ClusterSimulation, AHalfMovedSlotStaysOpenWhenEitherPrimaryChanges) {
  run_seeds(chosen_seeds(std::max<uint64_t>(total_seeds() / 10, 20)), [](uint64_t seed, bool traced) {
    return World(seed, Shape{.replicas = seed % 3 == 0 ? 1U : 2U}, traced).run_interrupted_move();
  });
}

TEST(ClusterSimulation, ALostPrimaryIsReplacedSoon) {
  expect_all_well(&World::run_deaths, std::max<uint64_t>(total_seeds() / 10, 20), "deaths");
}

TEST(ClusterSimulation, AnOrderedFailoverLosesNothing) {
  expect_all_well(&World::run_ordered, std::max<uint64_t>(total_seeds() / 10, 20), "ordered failovers");
}

// The primary that hands over has one of the votes, and others may not be enough.
TEST(ClusterSimulation, OneOrTwoShardsFailOverOnOrder) {
  for (const size_t shards : {1, 2}) {
    uint64_t takeovers = 0;
    const auto history = [&](uint64_t seed, bool traced) {
      return World(seed, Shape{.shards = shards}, traced).run_ordered();
    };
    run_seeds({1, 10}, history, [&](const Outcome& outcome) { takeovers += outcome.takeovers; });
    EXPECT_GT(takeovers, 5u) << shards;
  }
}

TEST(ClusterSimulation, AReplicasCopyIsSavedFromAPrimaryThatComesBackEmpty) {
  expect_all_well(&World::run_emptied, std::max<uint64_t>(total_seeds() / 20, 20), "emptied primaries");
}

TEST(ClusterSimulation, OperationalEventsLoseNothing) {
  run_seeds(chosen_seeds(std::max<uint64_t>(total_seeds() / 4, 20)), [](uint64_t seed, bool traced) {
    const Shape shape{.replicas = 1 + seed % 2,
                      .fast_failover = seed % 5 == 0,
                      .named = seed % 3 == 0,
                      .require_full_coverage = seed % 7 < 3};
    return World(seed, shape, traced).run_operated();
  });
}

TEST(ClusterSimulation, NobodyStandsWithTheDataOfAnotherShard) {
  run_seeds({1, 40}, [](uint64_t seed, bool traced) {
    return World(seed, Shape{.replicas = 1 + seed % 2}, traced).run_resettled();
  });
}

TEST(ClusterSimulation, AClusterIsFormedOfNodesThatKnowNobody) {
  run_seeds({1, 5},
            [](uint64_t seed, bool traced) { return World(seed, Shape{.shards = 3 + seed}, traced).run_formed(); });
}

TEST(ClusterSimulation, OneSeedIsOneHistory) {
  expect_deterministic({1, 3}, [](uint64_t seed, bool traced) { return World(seed, nullptr, traced).run(); });
}

std::vector<Nanos> time_failovers(const Shape& shape, size_t primaries, uint64_t rounds) {
  std::vector<Nanos> times;
  for (uint64_t seed = 1; seed <= rounds; ++seed) {
    const auto time = World(seed, shape).time_failover(primaries);
    EXPECT_TRUE(time) << "seed " << seed;
    if (time) times.push_back(*time - shape.node_timeout);
  }
  return times;
}

// The network here takes 0.2 to 0.5 ms each way, and a save no time.
TEST(ClusterSimulation, FailoverIsDoneSoonAfterTheTimeout) {
  const uint64_t rounds = std::clamp<uint64_t>(total_seeds() / 20, 10, 100);
  for (const Millis timeout : {Millis(1000), Millis(5000)}) {
    for (const bool vanish : {false, true}) {
      auto times = time_failovers({.node_timeout = timeout, .hosts_vanish = vanish}, 1, rounds);
      fmt::print("timeout {} ms, {}: all slots are served {} / {} ms after it (median / p99)\n", timeout.count(),
                 vanish ? "host gone" : "process killed", count_ms(percentile(times, 50)),
                 count_ms(percentile(times, 99)));
      // A silent host counts from the first PING that it does not answer.
      EXPECT_LE(percentile(times, 99), Millis(60) + (vanish ? timeout / 10 : Millis(0)));
    }
  }
}

// Among 30 nodes at the default timeout, Redis 7.0 and 8.8 send 5.3 messages a second each.
TEST(ClusterSimulation, AnIdleClusterSendsAtMostTwiceAsMuchAsRedis) {
  const double messages = World(1, Shape{.shards = 15, .node_timeout = Millis(15000)}).idle_messages();
  fmt::print("30 idle nodes: each sends {:.1f} messages a second\n", messages);
  EXPECT_LE(messages, 10.6);
}

// Most voters ping the primary only every half timeout, and rely on the report of its replica.
TEST(ClusterSimulation, SparsePingsDoNotDelayAFailover) {
  const auto times = time_failovers({.shards = 7, .node_timeout = Millis(5000), .hosts_vanish = true}, 1, 5);
  EXPECT_LE(std::ranges::max(times), Millis(560));
  EXPECT_GE(std::ranges::min(times), Millis(-10));  // a shorter pause causes none
}

// cluster-fast-failover: a killed primary is replaced long before the timeout.
TEST(ClusterSimulation, ACrashThatShowsItselfIsNotWaitedFor) {
  auto times = time_failovers({.node_timeout = Millis(5000), .fast_failover = true}, 1, 20);
  const Nanos median = percentile(times, 50) + Millis(5000);
  fmt::print("fast failover: all slots are served {} ms after the crash (median)\n", count_ms(median));
  EXPECT_LE(median, Millis(50));
}

TEST(ClusterSimulation, ASecondReplicaDoesNotDelayAFailover) {
  auto times = time_failovers({.replicas = 2}, 1, 10);
  EXPECT_LE(percentile(times, 99), Millis(60));
}

// It answers on the bus, so it never counts as failed.
TEST(ClusterSimulation, APrimaryThatLoadsForLongIsReplacedAsSoonAsADeadOne) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    const auto time = World(seed, Shape{.loads_for_ever = true}).time_failover();
    ASSERT_TRUE(time) << "seed " << seed;
    EXPECT_LE(*time, Shape().node_timeout + Millis(60)) << "seed " << seed;
    EXPECT_TRUE(World(seed, Shape{.ours = 0.6, .loads_for_ever = true}).time_failover()) << "seed " << seed;
  }
}

TEST(ClusterSimulation, ManyLostPrimariesDoNotSpoilEachOthersElections) {
  for (const size_t shards : {30, 60}) {
    if (shards > 30 && total_seeds() <= 2000) break;  // takes long
    auto times = time_failovers({.shards = shards, .hosts_vanish = true}, shards / 3, 1);
    fmt::print("{} of {} primaries at once: all slots are served {} ms after the timeout\n", shards / 3, shards,
               count_ms(times.at(0)));
    EXPECT_LE(times.at(0), Millis(20 * shards));
  }
}

struct Contest {
  std::string_view name;
  std::vector<Cause> causes;
  size_t shards = 5, replicas = 1;
  Millis slow_delay{25};  // of every other seed; it also stands for the time that a save takes
};

const Contest kContests[] = {
    {"Failovers", std::vector(3, Cause::failover)},
    {"FailoversOfBothShards", std::vector(2, Cause::failover), 2},
    {"FailoversOfAllShards", std::vector(8, Cause::failover), 8},
    {"ForcedFailovers", std::vector(2, Cause::forced_failover)},
    {"Shutdowns", std::vector(4, Cause::shutdown)},
    {"Crashes", std::vector(3, Cause::crash), 7},
    {"LongLoads", std::vector(2, Cause::long_load)},
    {"LostFiles", std::vector(3, Cause::lost_files), 3},
    {"DifferentCauses", {Cause::failover, Cause::shutdown, Cause::forced_failover, Cause::failover}},
    {"Siblings", {Cause::crash}, 3, 3, Millis(80)},
};

class SimultaneousElections : public testing::TestWithParam<Contest> {};

TEST_P(SimultaneousElections, DoNotWaitForATimeout) {
  const Contest& contest = GetParam();
  const Shape shape{.shards = contest.shards, .replicas = contest.replicas, .node_timeout = Millis(4000)};
  const auto history = [&](uint64_t seed, bool traced) {
    return World(seed, shape, traced).run_elections(contest.causes, seed % 2 == 0 ? Micros(300) : contest.slow_delay);
  };
  Nanos slowest{0};
  run_seeds(chosen_seeds(std::max<uint64_t>(total_seeds() / 50, 10)), history,
            [&](const Outcome& outcome) { slowest = std::max(slowest, outcome.healing); });
  fmt::print("the slowest election took {} ms\n", count_ms(slowest));
}

INSTANTIATE_TEST_SUITE_P(ClusterSimulation, SimultaneousElections, testing::ValuesIn(kContests),
                         [](const auto& info) { return std::string(info.param.name); });

// Two siblings split the votes, and the third must not ask just as the best one retries.
TEST(ClusterSimulation, AThirdSiblingLeavesTheRetryAlone) {
  const Shape shape{.shards = 3, .replicas = 3, .node_timeout = Millis(4000)};
  run_seeds({20859, 1}, [&](uint64_t seed, bool traced) {
    return World(seed, shape, traced).run_elections({Cause::crash}, Millis(80));
  });
}

TEST(ClusterSimulation, AReplicaThatItsPrimaryRecoversFromWaitsForALoadingSibling) {
  const Shape shape{.replicas = 2, .fast_failover = false, .named = false, .require_full_coverage = true};
  run_seeds({45943, 1}, [&](uint64_t seed, bool traced) { return World(seed, shape, traced).run_operated(); });
}

TEST(ClusterSimulation, APartitionDuringAnElectionDoesNotCreateTwoMajorities) {
  run_seeds({37765, 1}, [](uint64_t seed, bool traced) { return World(seed, nullptr, traced).run(); });
}

TEST(ClusterSimulation, ASlotThatMovesThroughAPartitionedPrimaryKeepsItsKeys) {
  for (const uint64_t first : {27421, 28154, 5000824}) {
    run_seeds({first, 1}, [](uint64_t seed, bool traced) { return World(seed, nullptr, traced).run_resharded(); });
  }
}

TEST(ClusterSimulation, AForcedFailoverOverlapsOnlyUntilTheLeaseEnds) {
  run_seeds({1, 3}, [](uint64_t seed, bool traced) { return World(seed, Shape{}, traced).run_forced_failover(); });
  EXPECT_TRUE(simulation::excuse_counts().contains("forced_failover"));
}

TEST(ClusterSimulation, NoSlotHasTwoServersWhileAnotherMoves) {
  run_seeds({1, 3}, [](uint64_t seed, bool traced) { return World(seed, Shape{}, traced).run_failover_amid_moves(); });
}

TEST(ClusterSimulation, AMoveDoesNotGetAheadOfTheSourcesSuccessor) {
  run_seeds({1, 5},
            [](uint64_t seed, bool traced) { return World(seed, Shape{}, traced).run_move_from_replaced_source(); });
}

TEST(ClusterSimulation, TheTargetsSuccessorKeepsAnImportedSlot) {
  run_seeds({1, 5},
            [](uint64_t seed, bool traced) { return World(seed, Shape{}, traced).run_move_to_replaced_target(); });
}

TEST(ClusterSimulation, AReplacedTargetYieldsToASourceWithTheSameEpoch) {
  run_seeds({1, 8}, [](uint64_t seed, bool traced) { return World(seed, Shape{}, traced).run_move_in_shared_epoch(); });
}

// A simulator that finds nothing proves nothing: each planted fault must be found, and for what it is.
constexpr uint64_t kSeedsToFind = 2000;

struct Mistake {
  std::string_view name;
  Plant plant;
  Run run;
  std::vector<std::string_view> signs;  // any of these in the failure's text
  std::optional<Shape> shape = {};      // else a random one
};

const Mistake kMistakes[] = {
    {"VotesTwice", votes_twice, &World::run, {"voted", "two winners"}},
    {"AnswersBeforeItSaves", answers_before_save, &World::run, {"before that was saved", "before that is saved"}},
    {"MajorityOneShort", needs_one_vote_less, &World::run, {"was won with"}},
    {"ServesInAMinority", serves_in_minority, &World::run, {"is served by"}},
    {"ServesAfterAForcedFailover", serves_in_minority, &World::run_forced_failover, {"is served by"}, Shape{}},
    {"ServesInAMinorityAmidMoves", serves_in_minority, &World::run_failover_amid_moves, {"is served by"}, Shape{}},
    {"IgnoresNewerClaims", ignores_newer_claims, &World::run, {"no agreement", "is served by", "undoes what"}},
    {"IgnoresReports", ignores_reports, &World::run_deaths, {"nobody has taken over"}},
    {"KeepsEqualEpochs", keeps_equal_epochs, &World::run_formed, {"an epoch of its own"}, Shape{}},
    {"TakesOverWithoutTheData", takes_over_without_the_data, &World::run_ordered, {"are lost"}},
    {"FollowsAddresses", follows_addresses, &World::run_operated, {"are lost", "a replica takes over"}, Shape{}},
    {"CopiesAnEmptyPrimary", copies_an_empty_primary, &World::run_emptied, {"the data is gone"}, Shape{.ours = 0.5}},
    {"ServesUnconfirmed", serves_unconfirmed, &World::run_operated, {"are lost"}, Shape{}},
    {"IgnoresOffsetsOfSiblings", ignores_offsets_of_siblings, &World::run_operated, {"are lost"}, Shape{.replicas = 2}},
    {"TakesLoadingForEmpty", takes_loading_for_empty, &World::run_operated, {"are lost"}, Shape{}},
    {"DiscardsABackup", discards_a_backup, &World::run_operated, {"is undone"}, Shape{}},
    {"RestoresAnyBackup", restores_any_backup, &World::run_operated, {"are lost", "is served by"}, Shape{}},
    {"DropsOpenSlots", drops_open_slots, &World::run_interrupted_move, {"open slots", "slot is open"}, Shape{}},
    {"MovesWithoutReplicas", moves_without_replicas, &World::run_move_from_replaced_source, {"is served by"}, Shape{}},
};

class Planted : public testing::TestWithParam<Mistake> {};

TEST_P(Planted, IsFound) {
  const Mistake& mistake = GetParam();
  expect_found({1, kSeedsToFind}, mistake.signs, [&](uint64_t seed, bool traced) {
    if (mistake.shape) return (World(seed, *mistake.shape, traced, mistake.plant).*mistake.run)();
    return (World(seed, mistake.plant, traced).*mistake.run)();
  });
}

INSTANTIATE_TEST_SUITE_P(ClusterSimulation, Planted, testing::ValuesIn(kMistakes),
                         [](const auto& info) { return std::string(info.param.name); });

}  // namespace
}  // namespace holdfast::cluster_simulation
