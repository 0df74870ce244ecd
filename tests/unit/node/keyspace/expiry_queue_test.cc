#include "node/keyspace/expiry_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "common/base/random.h"
#include "tests/unit/node/keyspace/test_movers.h"

namespace holdfast::node {
namespace {

TEST(ExpiryQueue, KeepsItsOrderThroughRandomChangesAndCompaction) {
  using Item = ExpiryQueue::Item;
  constexpr int64_t kNone = ExpiryQueue::kNoExpiry;
  // With few different numbers, many items are equal.
  for (const uint64_t range : {2u, 10u, 100'000u}) {
    SCOPED_TRACE(range);
    SeededRandom random(range);
    testing::DiceMover mover(random, 50);
    CompactionCount moves;
    CompactionCursor cursor;
    ExpiryQueue queue;
    std::vector<Item> items(1000);
    for (Item& item : items) item = {kNone, random.below(range)};
    for (uint64_t step = 0; step < 20'000; ++step) {
      Item& item = items[random.below(items.size())];
      // The queue fills and drains in turn.
      const bool removes = random.below(10) < (step / 4000 % 2 == 0 ? 1u : 9u);
      const int64_t expires_ms = removes ? kNone : static_cast<int64_t>(random.below(range));
      queue.move(item.hash, item.expires_ms, expires_ms);
      item.expires_ms = expires_ms;
      if (step % 100 != 0) continue;
      Compaction work(mover, moves);
      if (!queue.compact(cursor, work)) cursor = {};
      const auto from = static_cast<int64_t>(random.below(range));
      const int64_t before = from + static_cast<int64_t>(random.below(range));
      const auto within = [&](const Item& each) { return each.expires_ms >= from && each.expires_ms < before; };
      ASSERT_EQ(queue.count(from, before), static_cast<size_t>(std::ranges::count_if(items, within)));
    }
    std::erase_if(items, [](const Item& item) { return item.expires_ms == kNone; });
    std::sort(items.begin(), items.end());
    for (const Item& item : items) {
      ASSERT_EQ(queue.front(), item);
      queue.move(item.hash, item.expires_ms, kNone);
    }
    EXPECT_TRUE(queue.empty());
    EXPECT_EQ(queue.memory_bytes(), 0u);
  }
}

TEST(ExpiryQueue, TakesAboutTwentyBytesForAnItem) {
  constexpr int64_t kItems = 10'000;
  for (const bool ascending : {false, true}) {
    SeededRandom random(1);
    ExpiryQueue queue;
    for (int64_t i = 0; i < kItems; ++i) queue.move(random.next(), ExpiryQueue::kNoExpiry, ascending ? i : 0);
    EXPECT_LT(queue.memory_bytes(), size_t{22} * kItems);
  }
}

}  // namespace
}  // namespace holdfast::node
