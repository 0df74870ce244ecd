// Runs many seeds, each a history of faults (see world.h and docs/internals/simulators.md).
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <vector>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/sentinel/world.h"

namespace holdfast::simulation {
namespace {

uint64_t total_seeds() { return seed_count(10000); }

// How often a thing is timed: fewer times where fewer seeds are asked for (sanitizers).
uint64_t timing_rounds() { return std::clamp<uint64_t>(total_seeds() / 10, 20, 200); }

TEST(Simulation, EveryHistoryIsSafeAndHeals) {
  const uint64_t count = total_seeds();
  uint64_t events = 0, elections = 0, switches = 0;
  Nanos slowest{0}, healing{0};
  const auto history = [](uint64_t seed, bool traced) { return World(seed, nullptr, traced).run(); };
  run_seeds(chosen_seeds(count), history, [&](const Outcome& outcome) {
    events += outcome.events;
    elections += outcome.elections;
    switches += outcome.switches;
    slowest = std::max(slowest, outcome.healing);
    healing += outcome.healing;
  });
  fmt::print("{} seeds: {} events, {} elections, {} switches; healing {} ms on average, {} ms at most\n", count, events,
             elections, switches, count_ms(healing) / static_cast<int64_t>(std::max<uint64_t>(count, 1)),
             count_ms(slowest));
  // The histories are worth something: failovers happen in them.
  if (count >= 100) {
    EXPECT_GT(elections, count / 2);
    EXPECT_GT(switches, count / 2);
  }
}

TEST(Simulation, OneSeedIsOneHistory) {
  expect_deterministic({1, 5}, [](uint64_t seed, bool traced) { return World(seed, nullptr, traced).run(); });
}

// Target: at most 60 ms past down-after at the median and 150 ms at the 99th percentile. The network here takes 0.2 to
// 0.5 ms each way, and a save no time.
TEST(Simulation, FailoverIsDoneSoonAfterDownAfter) {
  for (const size_t sentinels : {3u, 5u}) {
    std::vector<Nanos> promoted, agreed;
    for (uint64_t seed = 1; seed <= timing_rounds(); ++seed) {
      const Shape shape{.sentinels = sentinels, .quorum = static_cast<uint32_t>(sentinels / 2 + 1)};
      const auto times = World(seed, shape).time_failover();
      ASSERT_TRUE(times) << "seed " << seed;
      promoted.push_back(times->promoted - Millis(1000));
      agreed.push_back(times->agreed - Millis(1000));
    }
    fmt::print("{} sentinels, past down-after: promoted {} / {} ms, all agree {} / {} ms (median / p99)\n", sentinels,
               count_ms(percentile(promoted, 50)), count_ms(percentile(promoted, 99)), count_ms(percentile(agreed, 50)),
               count_ms(percentile(agreed, 99)));
    EXPECT_LE(percentile(promoted, 50), Millis(60));
    EXPECT_LE(percentile(promoted, 99), Millis(150));
    EXPECT_LE(percentile(agreed, 50), Millis(70));
  }
}

// fast-down: a killed primary is replaced long before down-after; one that only vanishes is not.
TEST(Simulation, ACrashThatShowsItselfIsNotWaitedFor) {
  std::vector<Nanos> promoted;
  for (uint64_t seed = 1; seed <= timing_rounds(); ++seed) {
    const Shape shape{.down_after = Millis(5000), .fast_down = true};
    const auto times = World(seed, shape).time_failover();
    ASSERT_TRUE(times) << "seed " << seed;
    promoted.push_back(times->promoted);
  }
  fmt::print("fast-down, from the crash: promoted {} / {} ms (median / p99)\n", count_ms(percentile(promoted, 50)),
             count_ms(percentile(promoted, 99)));
  EXPECT_LE(percentile(promoted, 50), Millis(60));
  EXPECT_LE(percentile(promoted, 99), Millis(150));
}

TEST(Simulation, PrimariesThatDieTogetherShareEpochs) {
  constexpr size_t kGroups = 8;
  std::vector<Nanos> agreed;
  uint64_t epochs = 0;
  for (uint64_t seed = 1; seed <= timing_rounds() / 4; ++seed) {
    const auto mass = World(seed, Shape{.groups = kGroups}).time_mass_failover();
    ASSERT_TRUE(mass) << "seed " << seed;
    agreed.push_back(mass->agreed - Millis(1000));
    epochs += mass->epochs;
  }
  fmt::print("{} primaries at once, past down-after: all agree {} / {} ms (median / p99), {:.1f} epochs\n", kGroups,
             count_ms(percentile(agreed, 50)), count_ms(percentile(agreed, 99)),
             static_cast<double>(epochs) / static_cast<double>(agreed.size()));
  EXPECT_LE(percentile(agreed, 50), Millis(60));
  EXPECT_LE(percentile(agreed, 99), Millis(150));
  EXPECT_LE(epochs, 2 * agreed.size());
}

TEST(Simulation, AnOrderedFailoverTakesAFewRoundTrips) {
  std::vector<Nanos> promoted;
  for (uint64_t seed = 1; seed <= timing_rounds(); ++seed) {
    const auto times = World(seed, Shape{}).time_ordered_failover({});
    ASSERT_TRUE(times) << "seed " << seed;
    promoted.push_back(times->promoted);
  }
  EXPECT_LE(percentile(promoted, 50), Millis(10));
  EXPECT_LE(percentile(promoted, 99), Millis(50));
}

// Also to be read: who says what to whom. HOLDFAST_WRITE_TRANSCRIPT=yes writes the file anew.
TEST(Simulation, AFailoverGoesByTheTranscript) {
  std::string path = __FILE__;
  path = path.substr(0, path.rfind('/')) + "/failover_transcript.txt";
  const std::string text = World(1, Shape{}).transcribe_failover();
  if (std::getenv("HOLDFAST_WRITE_TRANSCRIPT") != nullptr) std::ofstream(path) << text;
  std::ifstream file(path);
  EXPECT_EQ(text, std::string(std::istreambuf_iterator<char>(file), {}));
}

using Scenario = Outcome (World::*)();

auto history_of(Scenario scenario, Plant plant = nullptr) {
  return [=](uint64_t seed, bool traced) { return (World(seed, plant, traced).*scenario)(); };
}

// Expects that no seed fails, and that a history has at least `least_switches` switches on average.
void expect_all_well(Scenario scenario, uint64_t count, std::string_view what, uint64_t least_switches = 3) {
  uint64_t switches = 0;
  run_seeds(chosen_seeds(count), history_of(scenario), [&](const Outcome& outcome) { switches += outcome.switches; });
  fmt::print("{} seeds with {}: {} switches\n", count, what, switches);
  EXPECT_GE(switches, count * least_switches);
}

TEST(Simulation, PlannedFailoversLoseNothingThoughSentinelsFail) {
  expect_all_well(&World::run_planned, std::max<uint64_t>(total_seeds() / 10, 20), "planned failovers");
}

TEST(Simulation, AReplicasCopyIsSavedFromAPrimaryThatComesBackEmpty) {
  expect_all_well(&World::run_emptied, std::max<uint64_t>(total_seeds() / 20, 20), "emptied primaries");
}

TEST(Simulation, PowerCutsLoseNothingThatANodeHasKept) {
  expect_all_well(&World::run_reboots, std::max<uint64_t>(total_seeds() / 100, 4), "power cuts", 0);
}

TEST(Simulation, FindsThatNewerDataIsNotWaitedFor) {
  expect_found({1, 100}, {"is lost, though a node had kept it"}, history_of(&World::run_reboots, ignores_newer_data));
}

TEST(Simulation, SomebodyTakesOverFromAPrimaryThatServesNobody) {
  run_seeds(chosen_seeds(std::max<uint64_t>(total_seeds() / 20, 20)), history_of(&World::run_unserved));
}

// A simulator that finds nothing proves nothing: each planted fault must be found, and for what it is.
constexpr uint64_t kSeedsToFind = 3000;

struct Mistake {
  std::string_view name;
  Plant plant;
  std::vector<std::string_view> signs;  // any of these in the failure's text
  uint64_t first_seed = 1;              // where few histories show it: near one that does, to save time
};

const Mistake kMistakes[] = {
    {"VotesTwice", votes_twice, {"voted twice", "two leaders"}},
    {"ForgetsVotesOnRestart", forgets_votes, {"voted twice", "two leaders"}, 700},
    {"DoesNotReadItsJournal", ignores_journal, {"voted", "two leaders", "configuration epoch"}},
    {"MajorityOneShort", needs_one_vote_less, {"two leaders", "promotes in epoch"}},
    {"CountsTheSharedEpoch", asks_in_shared_epoch, {"promotes in epoch", "two leaders", "before that was saved"}, 330},
    {"SharesASpentEpoch", asks_in_spent_epoch, {"voted twice", "two leaders"}},
    {"ForcesWithoutVotes", forces_without_votes, {"promotes in epoch", "two leaders"}},
    {"AnswersBeforeItSaves", answers_before_save, {"before that was saved"}},
    {"IgnoresTheQuorum", ignores_quorum, {"have seen it down"}},
    {"PromotesForeignData", trusts_foreign_data, {"foreign lineage"}},
    {"IgnoresPriorityAndOffset", prefers_worst_replica, {"chose"}},
    {"AdoptsOlderConfigurations", adopts_older, {"went back", "configuration epoch"}},
    {"MakesTheNewPrimaryFollowItself", moves_primary_too, {"told to follow itself"}},
    {"NeverTriesAgain", never_tries_again, {"no agreement"}, 1265},
    {"CallsAnyRestartEmpty", calls_restarts_empty, {"is said to be empty"}},
    {"AnnouncesWhatIsNotSaved", announces_unsaved, {"announced"}},
};

class Planted : public testing::TestWithParam<Mistake> {};

TEST_P(Planted, IsFound) {
  const Mistake& mistake = GetParam();
  expect_found({mistake.first_seed, kSeedsToFind}, mistake.signs, history_of(&World::run, mistake.plant));
}

INSTANTIATE_TEST_SUITE_P(Simulation, Planted, testing::ValuesIn(kMistakes),
                         [](const auto& info) { return std::string(info.param.name); });

TEST(Simulation, FindsAnEmptyPrimaryThatIsAccepted) {
  expect_found({1, 100}, {"is gone"}, history_of(&World::run_emptied, accepts_empty_primary));
}

TEST(Simulation, FindsThatNobodyTakesOver) {
  for (const Plant plant : {takes_any_answer, refuses_old_links}) {
    expect_found({1, 100}, {"nobody has taken over"}, history_of(&World::run_unserved, plant));
  }
}

TEST(Simulation, FindsAPromotionWithoutTheHandover) {
  expect_found({1, 100}, {"two primaries", "is lost"}, history_of(&World::run_planned, promotes_at_once));
}

}  // namespace
}  // namespace holdfast::simulation
