#include "node/hotkeys/ranking.h"

#include <gtest/gtest.h>

#include <map>

#include "common/base/random.h"

namespace holdfast::node::hotkeys {
namespace {

using Numbers = Ranking<uint64_t>;

TEST(Ranking, IsExactWhileAllItemsFit) {
  Numbers ranking;
  for (int round = 0; round < 3; ++round) {
    for (uint64_t id = 0; id < Numbers::kCapacity; ++id) ranking.add(id, {1, id, 5000 - id}, [&] { return id; });
  }
  const auto slowest = ranking.top(&Cost::nanos, 2);
  ASSERT_EQ(slowest.size(), 2U);
  EXPECT_EQ(slowest[0]->item, Numbers::kCapacity - 1);
  EXPECT_EQ(slowest[1]->item, Numbers::kCapacity - 2);
  EXPECT_EQ(ranking.top(&Cost::bytes, 1)[0]->cost, (Cost{3, 0, 15000}));
  EXPECT_EQ(ranking.top_of_both(2).size(), 4U);
  EXPECT_EQ(ranking.find(Numbers::kCapacity), nullptr);
}

// Item 1 is heavy only in time and item 2 only in bytes. Item 3 appears late, when the others have had time to gather credit.
TEST(Ranking, KeepsItsErrorBoundAmongEndlessOtherItems) {
  constexpr int kSteps = 300'000;
  Numbers ranking;
  SeededRandom random(7);
  std::map<uint64_t, Cost> truth;
  Cost total;
  const auto add = [&](uint64_t id, const Cost& cost) {
    ranking.add(id, cost, [&] { return id; });
    total += cost;
    if (id <= 3) truth[id] += cost;
  };
  for (int step = 0; step < kSteps; ++step) {
    add(10 + random.below(step % 2 == 0 ? 2000 : 1'000'000'000), {1, 1 + random.below(200), 1 + random.below(200)});
    if (step % 100 == 0) add(1, {1, 100, 0});
    if (step % 5000 == 0) add(2, {1, 0, 5000});
    if (step > kSteps * 9 / 10 && step % 10 == 0) add(3, {1, 60, 60});
    ASSERT_LE(ranking.size(), Numbers::kCapacity);
  }
  for (const auto& [metric, first] : {std::pair(&Cost::nanos, 1U), std::pair(&Cost::bytes, 2U)}) {
    const auto top = ranking.top(metric, 2);
    EXPECT_EQ(top[0]->item, first);
    EXPECT_EQ(top[1]->item, 3U);
    for (const auto* row : top) {
      EXPECT_LE(row->cost.*metric, truth[row->id].*metric);
      EXPECT_GE(row->cost.*metric + total.*metric * 4 / Numbers::kCapacity, truth[row->id].*metric);
    }
  }
}

TEST(Ranking, MakesRoomWhenAllItemsAreEqualOrFree) {
  for (const uint64_t weight : {0U, 1U}) {
    Numbers ranking;
    for (uint64_t id = 0; id < 5000; ++id) {
      ranking.add(id << 52, {1, weight, weight}, [&] { return id; });
      ASSERT_LE(ranking.size(), Numbers::kCapacity);
      ASSERT_NE(ranking.find(id << 52), nullptr);
    }
  }
}

}  // namespace
}  // namespace holdfast::node::hotkeys
