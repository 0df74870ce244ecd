#include "node/collections/stream_group.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "tests/unit/node/collections/stream_fixture.h"

namespace holdfast::node {
namespace {

TEST(StreamGroup, PendingEntriesBelongToOneConsumerEach) {
  std::mt19937 random(9);
  StreamObject stream;
  ASSERT_TRUE(stream.create_group("g", {}, StreamGroup::kUnknown));
  ASSERT_FALSE(stream.create_group("g", {}, 0));
  const size_t empty_bytes = stream.memory_bytes();
  std::map<StreamId, std::string> model;
  const Texts names{"alice", "bob", "a consumer whose name is longer than a short string"};
  {
    auto group = stream.edit_group("g");
    for (const auto& name : names) group->create_consumer(name, 5);
  }
  for (int step = 0; step < 6000; ++step) {
    auto group = stream.edit_group("g");
    const StreamId id{random() % 700, random() % 2};
    if (random() % 3 == 0) {
      ASSERT_EQ(group->acknowledge(id), model.erase(id) == 1);
    } else {
      const std::string& name = names[random() % names.size()];
      group->assign(id, *group->find_consumer(name), step, 1);
      model[id] = name;
    }
  }
  const auto copy = stream.clone();
  const auto check = [&](const StreamGroup& group) {
    ASSERT_EQ(group.pending().size(), model.size());
    std::map<StreamId, std::string> found, by_consumer;
    for (auto at = group.pending().first(); at; at.next()) found[at.id()] = group.consumer(at->consumer).name;
    for (const auto& [name, consumer] : group.consumers()) {
      for (auto at = consumer->pending.first(); at; at.next()) by_consumer[at.id()] = std::string(name);
    }
    EXPECT_EQ(found, model);
    EXPECT_EQ(by_consumer, model);
  };
  check(*stream.find_group("g"));
  {
    auto group = stream.edit_group("g");
    const size_t had = group->find_consumer("bob")->pending.size();
    EXPECT_EQ(group->delete_consumer(*group->find_consumer("bob")), had);
    EXPECT_EQ(group->pending().size(), model.size() - had);
    EXPECT_EQ(group->create_consumer("carol", 1).number, 1U);
    EXPECT_EQ(group->delete_consumer(*group->find_consumer("carol")), 0U);
  }
  check(*static_cast<const StreamObject&>(*copy).find_group("g"));
  {
    auto group = stream.edit_group("g");
    for (const auto& name : {names[0], names[2]}) group->delete_consumer(*group->find_consumer(name));
    EXPECT_TRUE(group->pending().empty());
  }
  EXPECT_LE(stream.memory_bytes(), empty_bytes + 64);  // the numbers' table stays
  EXPECT_TRUE(stream.erase_group("g"));
  EXPECT_EQ(stream.memory_bytes(), counted_memory(stream));
}

TEST(StreamGroup, FindsPendingEntriesInTheOrderOfTheirDelivery) {
  SeededRandom random(2);
  StreamGroup group;
  std::vector<std::pair<int64_t, StreamId>> model;  // in the order of the calls
  const auto exists = [](StreamId id) { return id.ms % 7 != 0; };
  for (int step = 0; step < 6000; ++step) {
    const StreamId id{random.below(600), 1};
    const auto ms = static_cast<int64_t>(random.below(20));
    const std::string name = std::to_string(id.ms % 3);
    StreamConsumer* consumer = group.find_consumer(name);
    if (consumer == nullptr) consumer = &group.create_consumer(name, 1);
    const bool pending = std::erase_if(model, [&](const auto& entry) { return entry.second == id; }) > 0;
    if (step % 2000 == 1999) {
      group.delete_consumer(*consumer);
      std::erase_if(model, [&](const auto& entry) { return entry.second.ms % 3 == id.ms % 3; });
    } else if (random.chance(0.3)) {
      group.acknowledge(id);
    } else {
      pending&& random.chance(0.5) ? group.redeliver(id, ms, 2) : group.assign(id, *consumer, ms, 1);
      model.emplace_back(ms, id);
    }
    if (step % 10 != 9) continue;
    std::vector<StreamId> expected;
    for (int64_t time = 0; time <= ms; ++time) {
      for (const auto& entry : model) {
        if (entry.first == time && exists(entry.second)) expected.push_back(entry.second);
      }
    }
    const size_t most = random.below(30);
    if (most != 0 && expected.size() > most) expected.resize(most);
    ASSERT_EQ(group.delivered_until(ms, most, exists), expected);
    if (random.chance(0.1)) group.reset_delivery_index();
  }
}

TEST(StreamGroup, LooksAtADeletedEntryOnceAndKeepsItsIndexOnlyWhileEntriesArePending) {
  StreamGroup group;
  StreamConsumer& consumer = group.create_consumer("c", 1);
  const size_t empty = group.memory_bytes();
  for (uint64_t i = 1; i <= 1000; ++i) group.assign({i, 0}, consumer, static_cast<int64_t>(i), 1);
  const size_t without_index = group.memory_bytes();
  size_t looks = 0;
  const auto exists = [&](StreamId id) {
    ++looks;
    return id.ms > 500;
  };
  EXPECT_EQ(group.delivered_until(INT64_MAX, 10, exists).size(), 10U);
  EXPECT_EQ(group.delivered_until(INT64_MAX, 10, exists).size(), 10U);
  EXPECT_EQ(looks, 520U);
  EXPECT_LT(group.memory_bytes(), without_index + 2000);
  EXPECT_EQ(group.earliest_delivery_ms(), 501);
  for (uint64_t i = 1; i <= 1000; ++i) group.acknowledge({i, 0});
  EXPECT_EQ(group.earliest_delivery_ms(), std::nullopt);
  EXPECT_EQ(group.memory_bytes(), empty);
}

TEST(StreamGroup, GivesTheNumbersOfThoseWhoLeftToTheNext) {
  StreamGroup group;
  for (int i = 0; i < 100; ++i) group.create_consumer("old" + std::to_string(i), 0);
  for (int i = 30; i < 60; ++i) group.delete_consumer(*group.find_consumer("old" + std::to_string(i)));
  const StreamGroup copy(group);
  for (int i = 0; i < 30; ++i) EXPECT_LT(group.create_consumer("new" + std::to_string(i), 0).number, 100U);
  EXPECT_EQ(group.create_consumer("last", 0).number, 100U);
  for (const auto& [name, consumer] : group.consumers()) EXPECT_EQ(&group.consumer(consumer->number), consumer.get());
  EXPECT_EQ(copy.consumers().size(), 70U);
}

TEST(StreamGroup, LagIsKnownWhereNothingIsMissing) {
  StreamObject stream;
  stream.create_group("g", {}, StreamGroup::kUnknown);
  const auto lag = [&] { return stream.lag(*stream.find_group("g")); };
  EXPECT_EQ(lag(), 0U);
  for (uint64_t i = 1; i <= 5; ++i) add(stream, {i, 0}, {"f", "v"});
  EXPECT_EQ(lag(), 5U);
  stream.edit_group("g")->last_id = {3, 0};
  EXPECT_EQ(lag(), std::nullopt);
  stream.edit_group("g")->entries_read = 3;
  EXPECT_EQ(lag(), 2U);
  stream.erase({4, 0});
  EXPECT_EQ(lag(), std::nullopt);
  stream.edit_group("g")->last_id = {5, 0};
  stream.edit_group("g")->entries_read = StreamGroup::kUnknown;
  EXPECT_EQ(lag(), 0U);
}

// Entries are trimmed and deleted, read or not. A lag that is told is the number of entries that a group has not read.
TEST(StreamGroup, LagIsWhatIsLeftToReadAndEndsAtZero) {
  std::mt19937 random(4);
  size_t known = 0, steps = 0;
  for (int round = 0; round < 200; ++round) {
    StreamObject stream;
    stream.create_group("g", {}, round % 2 == 0 ? 0 : StreamGroup::kUnknown);
    std::set<StreamId> live;
    const auto left = [&] { return std::distance(live.upper_bound(stream.find_group("g")->last_id), live.end()); };
    const auto read = [&] {
      const auto next = live.upper_bound(stream.find_group("g")->last_id);
      if (next != live.end()) stream.advance(*stream.edit_group("g"), *next);
    };
    for (uint64_t id = 1; id < 60; ++id, ++steps) {
      const auto what = random() % 10;
      if (what < 5) {
        add(stream, {id, 0}, {"f", "v"});
        live.insert(StreamId{id, 0});
      } else if (what < 8) {
        read();
      } else if (what == 8) {
        const StreamId gone{random() % id, 0};
        ASSERT_EQ(stream.erase(gone), live.erase(gone) == 1);
      } else {
        const size_t keep = random() % 8;
        stream.trim({.keep = keep});
        while (live.size() > keep) live.erase(live.begin());
      }
      const auto lag = stream.lag(*stream.find_group("g"));
      if (!lag) continue;
      ++known;
      ASSERT_EQ(*lag, static_cast<uint64_t>(left())) << "round " << round << ", step " << id;
    }
    while (left() > 0) read();
    ASSERT_EQ(stream.lag(*stream.find_group("g")), 0U);
  }
  EXPECT_GT(known, steps / 2);
}

}  // namespace
}  // namespace holdfast::node
