#include "node/engine/blocked_clients.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using Ids = std::vector<uint64_t>;
using Key = BlockedClients::Key;
using Need = BlockedClients::Need;

Instant at_ms(int64_t ms) { return Instant(Millis(ms)); }

BlockedClients::Waiter waiter(std::vector<Key> keys, Instant deadline = Instant::max(), const Need& need = {}) {
  const std::vector<std::string_view> words = {"BLPOP", "a", "0"};
  BlockedClients::Waiter waiter{.wishes = {}, .command = OwnedCommand(words), .deadline = deadline};
  for (Key& key : keys) waiter.wishes.push_back({std::move(key), need});
  return waiter;
}

Ids takers(const BlockedClients& blocked, const Key& key, ValueType type = ValueType::list,
           std::string_view group = {}) {
  Ids clients;
  uint64_t ticket = 0;
  while (const auto client = blocked.next_taker(key, type, group, ticket)) clients.push_back(*client);
  return clients;
}

TEST(BlockedClients, ServesInTheOrderOfArrival) {
  BlockedClients blocked;
  for (const uint64_t client : {9, 3, 7}) blocked.add(client, waiter({{0, "a"}}));
  EXPECT_EQ(takers(blocked, {0, "a"}), (Ids{9, 3, 7}));
  EXPECT_TRUE(blocked.remove(3));
  EXPECT_FALSE(blocked.remove(3));
  EXPECT_EQ(takers(blocked, {0, "a"}), (Ids{9, 7}));
  blocked.add(3, waiter({{0, "a"}}));
  EXPECT_EQ(takers(blocked, {0, "a"}), (Ids{9, 7, 3}));
}

TEST(BlockedClients, EachKindOfElementHasALineOfItsOwn) {
  BlockedClients blocked;
  const Key key(0, "a");
  blocked.add(1, waiter({key}, Instant::max(), {.type = ValueType::zset}));
  blocked.add(2, waiter({key}));
  blocked.add(3, waiter({key}, Instant::max(), {.type = ValueType::stream, .group = "g"}));
  blocked.add(4, waiter({key}, Instant::max(), {.type = ValueType::stream, .group = ""}));
  blocked.add(5, waiter({key}, Instant::max(), {.type = ValueType::stream, .reads = true, .after = {7, 0}}));
  blocked.add(6, waiter({key}, Instant::max(), {.type = ValueType::stream, .reads = true, .after = {5, 0}}));
  EXPECT_EQ(takers(blocked, key, ValueType::zset), Ids{1});
  EXPECT_EQ(takers(blocked, key), Ids{2});
  EXPECT_EQ(blocked.groups(key), (std::vector<std::string>{"", "g"}));
  EXPECT_EQ(takers(blocked, key, ValueType::stream, "g"), Ids{3});
  EXPECT_EQ(takers(blocked, key, ValueType::stream, ""), Ids{4});
  EXPECT_EQ(blocked.readers(key, {5, 0}), Ids{});
  EXPECT_EQ(blocked.readers(key, {5, 1}), Ids{6});
  EXPECT_EQ(blocked.readers(key, {8, 0}), (Ids{5, 6}));
  for (uint64_t client = 1; client <= 6; ++client) EXPECT_TRUE(blocked.remove(client));
  blocked.touched(0, "a");
  EXPECT_FALSE(blocked.any_ready());  // nothing is left of them
}

TEST(BlockedClients, NotesOnlyKeysThatSomebodyWaitsFor) {
  BlockedClients blocked;
  blocked.touched(0, "a");
  EXPECT_FALSE(blocked.any_ready());
  blocked.add(1, waiter({{0, "a"}, {0, "b"}}));
  blocked.touched(0, "c");
  blocked.touched(1, "a");  // another database's
  EXPECT_FALSE(blocked.any_ready());
  blocked.touched(0, "b");
  blocked.touched(0, "a");
  blocked.touched(0, "b");
  EXPECT_EQ(blocked.next_ready(), Key(0, "b"));  // touched first, and told once
  EXPECT_EQ(blocked.next_ready(), Key(0, "a"));
  EXPECT_EQ(blocked.next_ready(), std::nullopt);
  blocked.touched(0, "b");
  EXPECT_TRUE(blocked.any_ready());
}

TEST(BlockedClients, AKeyNamedTwiceIsWaitedForOnce) {
  BlockedClients blocked;
  blocked.add(1, waiter({{0, "a"}, {0, "a"}}));
  EXPECT_EQ(takers(blocked, {0, "a"}), Ids{1});
  EXPECT_TRUE(blocked.remove(1));
  EXPECT_TRUE(takers(blocked, {0, "a"}).empty());
  blocked.touched(0, "a");
  EXPECT_FALSE(blocked.any_ready());
}

TEST(BlockedClients, AWholeDatabaseCanBeTouched) {
  BlockedClients blocked;
  blocked.add(1, waiter({{0, "z"}, {1, "a"}, {1, "b"}, {2, ""}}));
  blocked.before_flush(1);
  EXPECT_EQ(blocked.next_ready(), Key(1, "a"));
  EXPECT_EQ(blocked.next_ready(), Key(1, "b"));
  EXPECT_EQ(blocked.next_ready(), std::nullopt);
}

TEST(BlockedClients, KnowsWhoseTimeIsUp) {
  BlockedClients blocked;
  EXPECT_EQ(blocked.deadline(), Instant::max());
  blocked.add(1, waiter({{0, "a"}}, at_ms(300)));
  blocked.add(2, waiter({{0, "a"}}, at_ms(100)));
  blocked.add(3, waiter({{0, "a"}}));
  EXPECT_EQ(blocked.deadline(), at_ms(100));
  EXPECT_TRUE(blocked.overdue(at_ms(99)).empty());
  EXPECT_EQ(blocked.overdue(at_ms(100)), Ids{2});
  EXPECT_EQ(blocked.overdue(at_ms(300)), (Ids{2, 1}));
  blocked.remove(2);
  EXPECT_EQ(blocked.deadline(), at_ms(300));
  EXPECT_EQ(blocked.all(), (Ids{1, 3}));
}

TEST(BlockedClients, AClientWaitsAtMostOnce) {
  BlockedClients blocked;
  blocked.add(1, waiter({{0, "a"}}, at_ms(100)));
  blocked.add(1, waiter({{0, "b"}}));
  EXPECT_EQ(blocked.size(), 1u);
  EXPECT_TRUE(takers(blocked, {0, "a"}).empty());
  EXPECT_EQ(takers(blocked, {0, "b"}), Ids{1});
  EXPECT_EQ(blocked.deadline(), Instant::max());
}

TEST(BlockedClients, AClientThatIsSetAsideKeepsItsPlaceAndItsTimeout) {
  BlockedClients blocked;
  const Key key(0, "a");
  for (const uint64_t client : {1, 2})
    blocked.add(client, waiter({key}, at_ms(5), {.type = ValueType::stream, .group = "g"}));
  EXPECT_FALSE(blocked.reinstate(1));
  blocked.set_aside(1);
  EXPECT_EQ(takers(blocked, key, ValueType::stream, "g"), Ids{2});
  EXPECT_EQ(blocked.overdue(at_ms(5)), (Ids{1, 2}));
  EXPECT_TRUE(blocked.reinstate(1));
  EXPECT_EQ(takers(blocked, key, ValueType::stream, "g"), (Ids{1, 2}));
  blocked.set_aside(2);
  EXPECT_TRUE(blocked.remove(2) && blocked.group_key_count() == 1);
  blocked.set_aside(1);
  EXPECT_TRUE(blocked.remove(1) && blocked.group_key_count() == 0 && blocked.key_count() == 0);
}

}  // namespace
}  // namespace holdfast::node
