#include "node/collections/stream_producers.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>

#include "common/base/random.h"

namespace holdfast::node {
namespace {

constexpr int64_t kNow = 1'000'000;

StreamId at(int64_t ms, uint64_t seq = 0) { return {static_cast<uint64_t>(ms), seq}; }

TEST(StreamProducers, RemembersForAsLongAsTheLimitsSay) {
  StreamProducers producers({.seconds = 10, .entries = 100});
  producers.add("p", "a", at(kNow), kNow);
  EXPECT_EQ(producers.find("p", "a", kNow + 9999), at(kNow));
  EXPECT_EQ(producers.find("p", "a", kNow + 10000), std::nullopt);
  EXPECT_EQ(producers.find("q", "a", kNow), std::nullopt);
  EXPECT_EQ(producers.find("p", "b", kNow), std::nullopt);
  producers.add("p", "a", at(kNow + 10000), kNow + 10000);
  EXPECT_EQ(producers.find("p", "a", kNow + 10001), at(kNow + 10000));
  EXPECT_EQ(producers.tracked(kNow + 10001).entries, 1U);
}

TEST(StreamProducers, KeepsTheLastEntriesOfEachProducer) {
  StreamProducers producers({.seconds = 10, .entries = 3});
  for (uint64_t i = 0; i < 5; ++i) producers.add("p", std::to_string(i), at(kNow, i), kNow);
  producers.add("q", "0", at(kNow, 9), kNow);
  EXPECT_EQ(producers.find("p", "1", kNow), std::nullopt);
  EXPECT_EQ(producers.find("p", "2", kNow), at(kNow, 2));
  EXPECT_EQ(producers.find("q", "0", kNow), at(kNow, 9));
  EXPECT_EQ(producers.tracked(kNow).producers, 2U);
  EXPECT_EQ(producers.added(), 6U);
}

TEST(StreamProducers, ForgetsProducersThatHaveGone) {
  StreamProducers producers({.seconds = 10, .entries = 100});
  const size_t empty = producers.memory_bytes();
  for (int i = 0; i < 100; ++i) producers.add("gone" + std::to_string(i), "a", at(kNow), kNow);
  EXPECT_EQ(producers.all().size(), 100U);
  for (uint64_t i = 0; i < 110; ++i) producers.add("stays", "a", at(kNow + 20000, i), kNow + 20000);
  EXPECT_EQ(producers.all().size(), 1U);
  producers.set_limits({.seconds = 11, .entries = 100});
  EXPECT_EQ(producers.all().size(), 0U);
  EXPECT_EQ(producers.memory_bytes(), empty);
}

TEST(StreamProducers, CleansUpInBoundedSteps) {
  StreamProducers producers({.seconds = 10, .entries = 100});
  for (int i = 0; i < 1000; ++i) producers.add("producer-" + std::to_string(i), "a", at(kNow), kNow);
  EXPECT_LT(producers.memory_bytes(), 1000U * 200);
  producers.add("young", "a", at(kNow + 500), kNow + 500);
  constexpr int64_t kLater = kNow + 10000;
  int steps = 0;
  for (; producers.next_cleanup_ms() <= kLater; ++steps) producers.clean_up(kLater, 100);
  EXPECT_GE(steps, 10);
  EXPECT_EQ(producers.all().size(), 1U);
  EXPECT_EQ(producers.next_cleanup_ms(), kLater + 1000);
}

TEST(IdempotentIds, BehaveLikeAQueueWithUniqueNames) {
  SeededRandom random(1);
  IdempotentIds ids;
  std::deque<std::pair<std::string, StreamId>> model;
  const auto any_name = [&] { return std::string(random.below(2) * 20, 'x') + std::to_string(random.below(100)); };
  for (int64_t step = 0; step < 10000; ++step) {
    const bool shrinking = step % 1000 >= 700;
    if (!model.empty() && random.chance(shrinking ? 0.9 : 0.2)) {
      ids.pop();
      model.pop_front();
    } else {
      const std::string name = any_name();
      ids.push(name, at(step));
      std::erase_if(model, [&](const auto& entry) { return entry.first == name; });
      model.emplace_back(name, at(step));
    }
    ASSERT_EQ(ids.all().size(), model.size());
    const std::string wanted = any_name();
    const auto expected = std::ranges::find_if(model, [&](const auto& entry) { return entry.first == wanted; });
    const IdempotentIds::Slot* found = ids.find(wanted);
    ASSERT_EQ(found == nullptr ? kLastStreamId : found->id, expected == model.end() ? kLastStreamId : expected->second);
  }
  EXPECT_EQ(IdempotentIds(ids).memory_bytes(), ids.memory_bytes());
}

TEST(StreamProducers, CopiesAreIndependent) {
  StreamProducers producers({.seconds = 10, .entries = 2});
  producers.add("p", "a", at(kNow), kNow);
  const StreamProducers copy(producers);
  producers.add("p", "b", at(kNow, 1), kNow);
  producers.add("p", "c", at(kNow, 2), kNow);
  EXPECT_EQ(producers.find("p", "a", kNow), std::nullopt);
  EXPECT_EQ(copy.find("p", "a", kNow), at(kNow));
  EXPECT_EQ(copy.find("p", "b", kNow), std::nullopt);
}

}  // namespace
}  // namespace holdfast::node
