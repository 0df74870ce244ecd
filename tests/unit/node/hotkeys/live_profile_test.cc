#include "node/hotkeys/live_profile.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

namespace holdfast::node::hotkeys {
namespace {

class LiveProfileTest : public testing::Test {
 protected:
  void get(std::string_view key, uint64_t client, const std::string& address, std::string_view name = "", int db = 0) {
    const std::array<std::string_view, 2> args = {"GET", key};
    const Cost cost{1, 100, 10};
    const uint64_t pool = profile.add_client(client, name, cost, [&] { return address; });
    profile.add_command(1, "get", cost);
    profile.add_keys({db, args, command::KeyPositions(1, 1, 1), HashSeed(1, 2)}, cost, client, pool);
  }
  const Interval& observe() {
    now += Seconds(1);
    profile.observe(now, Nanos(0));
    return profile.intervals().back();
  }

  Instant now{Seconds(100)};
  LiveProfile profile{50, now, Nanos(0)};
};

TEST_F(LiveProfileTest, NamesTheConnectionThatMakesMostCallsOfAKey) {
  for (int i = 0; i < 100; ++i) get("hot", i % 4 == 0 ? 2 : 1, i % 4 == 0 ? "10.0.0.2:2" : "10.0.0.1:1", "web");
  const Interval::Key key = observe().keys.at(0);
  EXPECT_EQ(key.cost, (Cost{100, 10000, 1000}));
  EXPECT_EQ(key.client.address, "10.0.0.1:1");
  EXPECT_EQ(key.client.name, "web");
  EXPECT_EQ(key.client_calls, 75U);
}

TEST_F(LiveProfileTest, FindsAMajorityThatComesLastOrAmongManyOthers) {
  for (int i = 0; i < 100; ++i) get("hot", i < 45 ? 2 : 1, i < 45 ? "b:2" : "a:1");
  EXPECT_EQ(observe().keys.at(0).client_calls, 55U);
  for (uint64_t i = 0; i < 100; ++i) get("hot", i < 30 ? 100 + i : 1, i < 30 ? std::to_string(i) + ":2" : "a:1");
  EXPECT_EQ(observe().keys.at(0).client.address, "a:1");
}

TEST_F(LiveProfileTest, NamesAPoolOfConnectionsButNoneOfManyEqualClients) {
  for (uint64_t i = 0; i < 100; ++i) get("hot", i % 10, "[::1]:" + std::to_string(i % 10), "worker");
  EXPECT_EQ(observe().keys.at(0).client.address, "[::1]:*");
  for (uint64_t i = 0; i < 100; ++i) get("hot", i % 10, "10.0.0." + std::to_string(i % 10) + ":1", "worker");
  EXPECT_EQ(observe().keys.at(0).client_calls, 0U);
}

TEST_F(LiveProfileTest, TellsDatabasesAndLongNamesApart) {
  const std::string prefix(5000, 'k');
  get(prefix + "a", 1, "a:1");
  get(prefix + "b", 1, "a:1");
  get(prefix + "b", 1, "a:1", prefix, 3);
  const Interval& interval = observe();
  ASSERT_EQ(interval.keys.size(), 3U);
  EXPECT_EQ(interval.keys[0].name.text.size(), kMaxNameBytes);
  EXPECT_EQ(interval.keys[0].name.length, 5001U);
  EXPECT_EQ(interval.clients.at(0).name.name.size(), kMaxNameBytes);
}

TEST_F(LiveProfileTest, KeepsABoundedHistoryThatABurstOfRequestsCannotPushOut) {
  for (uint64_t i = 0; i < 5000; ++i) get(std::to_string(i), i, "a:1");
  EXPECT_EQ(observe().total.calls, 5000U);
  for (int i = 0; i < 100; ++i) profile.observe(now + Millis(i), Nanos(0));
  ASSERT_EQ(profile.intervals().size(), 1U);
  EXPECT_EQ(profile.newest(), 51U);
  EXPECT_LE(profile.intervals()[0].keys.size(), 2 * LiveProfile::kRows);
  EXPECT_LE(profile.intervals()[0].clients.size(), 2 * LiveProfile::kRows);
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(observe().keys.empty());
  EXPECT_EQ(profile.intervals().size(), LiveProfile::kIntervals);
}

TEST_F(LiveProfileTest, EndsWithoutObserversButNotBecauseOfAStall) {
  EXPECT_TRUE(profile.tick(now += Seconds(60)));
  EXPECT_EQ(observe().duration, Seconds(61));
  for (int i = 0; i < 9; ++i) EXPECT_TRUE(profile.tick(now += Seconds(1)));
  EXPECT_FALSE(profile.tick(now += Seconds(1)));
}

}  // namespace
}  // namespace holdfast::node::hotkeys
