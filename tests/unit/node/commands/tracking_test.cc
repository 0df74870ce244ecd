// CLIENT TRACKING as clients see it.
#include <gmock/gmock.h>

#include <algorithm>

#include "node/tracking/invalidations.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

using testing::NodeTest;

class TrackingTest : public NodeTest {
 protected:
  TrackingTest() { tracker.set_protocol(3); }
  void TearDown() override { node.end_turn(); }
  // What a client got since it was last looked at, apart from replies to run().
  std::string heard(server::Session& session) {
    node.end_turn();
    return shown(std::exchange(session.reply().buffer(), {}));
  }
  static std::string of(const std::string& key) { return fmt::format(">2|$10|invalidate|*1|${}|{}|", key.size(), key); }
  static constexpr const char* kEverything = ">2|$10|invalidate|_|";

  server::Session& tracker = connect();
};

TEST_F(TrackingTest, TellsOnceOfAChangeToWhatWasRead) {
  run(tracker, "client tracking on");
  run(tracker, "mget a b");
  run("set a 1");
  run("set a 2");
  run("set c 1");
  EXPECT_EQ(heard(tracker), of("a"));
  run("mset b 1 a 1");
  EXPECT_EQ(heard(tracker), of("b"));
}

TEST_F(TrackingTest, BroadcastsOnlyTheNamesOfKeysThatTheUserMayRead) {
  run("acl setuser app on nopass ~a* %W~w* +client +hget (%R~b* +hget)");
  run(tracker, "auth app x");
  server::Session& admin = connect();
  admin.set_protocol(3);
  for (server::Session* session : {&tracker, &admin}) EXPECT_EQ(run(*session, "client tracking on bcast"), "+OK|");
  run("set secret 1");
  EXPECT_EQ(heard(tracker), "");
  EXPECT_EQ(heard(admin), of("secret"));
  run("mset a 1 b 1 w 1");
  EXPECT_EQ(heard(tracker), ">2|$10|invalidate|*2|$1|a|$1|b|");
  run("flushall");
  EXPECT_EQ(heard(tracker), kEverything);
}

TEST_F(TrackingTest, TellsOfOwnChangesBehindTheReply) {
  run(tracker, "client tracking on");
  run(tracker, "get a");
  EXPECT_EQ(run(tracker, "incr a"), ":1|" + of("a"));
  run(tracker, "get a");
  run(tracker, "multi");
  run(tracker, "incr a");
  run(tracker, "get b");
  EXPECT_EQ(run(tracker, "exec"), "*2|:2|_|" + of("a"));
}

TEST_F(TrackingTest, NoLoopLeavesOutOwnChangesAndStillTellsOfOthers) {
  run(tracker, "client tracking on noloop");
  run(tracker, "get a");
  EXPECT_EQ(run(tracker, "set a 1"), "+OK|");
  run("set a 2");
  EXPECT_EQ(heard(tracker), of("a"));
}

TEST_F(TrackingTest, TellsOfExpiryEvenTheClientThatFindsIt) {
  run(tracker, "client tracking on noloop");
  run("set a 1 px 10");
  run(tracker, "get a");
  clock.advance(Millis(20));
  EXPECT_EQ(run(tracker, "get a"), "_|" + of("a"));
  run("set b 1 px 10");
  run(tracker, "get b");
  clock.advance(Millis(20));
  expire_actively();
  EXPECT_EQ(heard(tracker), of("b"));
}

TEST_F(TrackingTest, CachingConcernsTheNextCommandOnly) {
  run(tracker, "client tracking on optin");
  run(tracker, "get a");
  run(tracker, "client caching yes");
  run(tracker, "client trackinginfo");
  run(tracker, "get b");
  run(tracker, "get c");
  run("mset a 1 b 1 c 1");
  EXPECT_EQ(heard(tracker), of("b"));
  run(tracker, "client caching yes");
  run(tracker, "multi");
  run(tracker, "get a");
  run(tracker, "get b");
  run(tracker, "exec");
  run(tracker, "get c");
  run("mset a 1 b 1 c 1");
  EXPECT_EQ(heard(tracker), of("a") + of("b"));
  run(tracker, "client tracking off");
  run(tracker, "client tracking on optout");
  run(tracker, "client caching no");
  run(tracker, "get a");
  run(tracker, "get b");
  run("mset a 1 b 1");
  EXPECT_EQ(heard(tracker), of("b"));
  run(tracker, "client caching no");
  run(tracker, "get");
  run(tracker, "get a");
  run("set a 1");
  EXPECT_EQ(heard(tracker), of("a"));
}

TEST_F(TrackingTest, ReadsInAScriptCount) {
  run(tracker, "client tracking on");
  run(tracker, "eval \"return redis.call('get', 'a')\" 1 b");
  run("mset a 1 b 1");
  EXPECT_EQ(heard(tracker), of("a") + of("b"));
  run(tracker, "eval_ro \"return redis.call('ping')\" 1 b");
  run(tracker, "eval \"return redis.call('set', 'b', 2)\" 1 b");
  run("mset a 1 b 1");
  EXPECT_EQ(heard(tracker), "");
}

TEST_F(TrackingTest, EverythingIsForgottenAfterFlushAndSwap) {
  run(tracker, "client tracking on");
  run(tracker, "get a");
  run("flushall");
  EXPECT_EQ(heard(tracker), kEverything);
  run("swapdb 0 1");
  EXPECT_EQ(heard(tracker), kEverything);
  run("set a 1");
  EXPECT_EQ(heard(tracker), "");
}

TEST_F(TrackingTest, ABroadcastTellsOncePerTurnAndPrefix) {
  run(tracker, "client tracking on bcast prefix user: prefix cart:");
  run("mset user:1 a user:2 b other 1");
  run("set user:1 c");
  run("set cart:1 a");
  EXPECT_EQ(heard(tracker), ">2|$10|invalidate|*1|$6|cart:1|>2|$10|invalidate|*2|$6|user:1|$6|user:2|");
  EXPECT_EQ(heard(tracker), "");
}

TEST_F(TrackingTest, ABroadcastOfAnExpiryWaitsForNobodysRequest) {
  run(tracker, "client tracking on bcast noloop");
  run(tracker, "set a 1 px 10");
  io.poll();
  EXPECT_EQ(heard(tracker), "");
  clock.advance(Millis(20));
  bool ended = false;
  server.on_turn_end([&] { ended = true; });
  expire_actively();
  io.restart();
  io.poll();
  EXPECT_TRUE(ended);
  EXPECT_EQ(heard(tracker), of("a"));
}

TEST_F(TrackingTest, ABroadcastWithNoLoopLeavesOutOnlyOwnChanges) {
  run(tracker, "client tracking on bcast noloop");
  EXPECT_EQ(run(tracker, "mset a 1 b 1"), "+OK|");
  run("set b 2");
  EXPECT_EQ(heard(tracker), of("b"));
}

TEST_F(TrackingTest, TheTableForgetsAKeyWhenItIsFullAndSaysSo) {
  config.tracking_table_max_keys = 2;
  node.configure(config);
  run(tracker, "client tracking on");
  run(tracker, "mget a b");
  const std::string reply = run(tracker, "get c");
  EXPECT_THAT(reply, ::testing::StartsWith("_|>2|$10|invalidate|*1|$1|"));
  EXPECT_EQ(node.invalidations().tracked_keys(), 2u);
}

// Each evicted key causes a message to each of its clients, which takes more memory than the key did.
TEST_F(TrackingTest, MessagesAboutEvictedKeysEvictNoFurtherKeys) {
  std::vector<server::Session*> trackers;
  for (int i = 0; i < 50; ++i) {
    trackers.push_back(&connect());
    trackers.back()->set_protocol(3);
    run(*trackers.back(), "client tracking on");
  }
  for (int i = 0; i < 300; ++i) {
    run(fmt::format("set key:{} x", i));
    for (server::Session* other : trackers) run(*other, fmt::format("get key:{}", i));
  }
  node.end_turn();
  process.measure = [this] {
    uint64_t bytes = node.keys().memory_bytes(0);
    for (const auto& session : sessions) bytes += session->reply().buffer().size();
    return bytes;
  };
  config.eviction_policy = EvictionPolicy::allkeys_lru;
  config.max_memory_bytes = process.measure() - 500;
  node.configure(config);
  for (int i = 0; i < 20; ++i) run("get key:1");
  EXPECT_GT(node.keys().stats().evicted_keys, 5u);
  EXPECT_LT(node.keys().stats().evicted_keys, 40u);
}

TEST_F(TrackingTest, AClientThatBeginsAnewStillHearsOfWhatItHadRead) {
  run(tracker, "client tracking on");
  run(tracker, "mget a b");
  run(tracker, "client tracking off");
  run("set a 1");
  run(tracker, "client tracking on noloop");
  run("mset a 1 b 1");
  EXPECT_EQ(heard(tracker), of("b"));
}

TEST_F(TrackingTest, NoLoopTellsOfWhatExpiredAndOfWhatAReadChanged) {
  run(tracker, "client tracking on noloop");
  run("hset h a 1 b 1");
  run("hpexpire h 10 fields 1 a");
  run(tracker, "hgetall h");
  clock.advance(Millis(20));
  EXPECT_EQ(run(tracker, "hdel h a"), ":0|" + of("h"));
  run("pfadd p a");
  run(tracker, "get p");
  EXPECT_EQ(run(tracker, "pfcount p"), ":1|" + of("p"));
}

TEST_F(TrackingTest, CachingSaidInTheTransactionThatBeginsTrackingEndsWithIt) {
  run(tracker, "multi");
  run(tracker, "client tracking on optout");
  run(tracker, "client caching no");
  run(tracker, "get a");
  run(tracker, "exec");
  run(tracker, "get a");
  run("set a 1");
  EXPECT_EQ(heard(tracker), of("a"));
}

TEST_F(TrackingTest, AScriptThatReadsAndChangesKeysManyTimesTellsOfEachOnce) {
  run(tracker, "client tracking on");
  const std::string reply =
      run(tracker, "eval \"for i = 1, 20000 do local k = i % 100 redis.call('get', k) redis.call('set', k, i) end\" 0");
  EXPECT_LT(std::ranges::count(reply, '>'), 2100);
  EXPECT_GE(std::ranges::count(reply, '>'), 100);
}

TEST_F(TrackingTest, PrefixesThatOverlapAreFoundAmongMany) {
  std::string prefixes;
  for (int i = 10000; i < 20000; ++i) prefixes += fmt::format(" prefix {}", i);
  EXPECT_EQ(run("client tracking on bcast" + prefixes), "+OK|");
  EXPECT_THAT(run("client tracking on bcast prefix 123"),
              ::testing::HasSubstr("'123' overlaps with an existing prefix '123"));
  EXPECT_THAT(run("client tracking on bcast prefix 123456"),
              ::testing::HasSubstr("'123456' overlaps with an existing prefix '12345'"));
  EXPECT_THAT(run("client tracking on bcast prefix xy prefix b prefix x"),
              ::testing::HasSubstr("'xy' overlaps with another provided prefix 'x'"));
}

TEST_F(TrackingTest, ABroadcastWithoutAPrefixAddsAllKeys) {
  run(tracker, "client tracking on bcast prefix a");
  run(tracker, "client tracking on bcast");
  run("set b 1");
  EXPECT_EQ(heard(tracker), of("b"));
  EXPECT_THAT(run(tracker, "client tracking on bcast prefix c"), ::testing::HasSubstr("an existing prefix ''"));
}

TEST_F(TrackingTest, ALoweredLimitAndClientsThatWentAreTidiedUp) {
  server::Session& other = connect();
  run(tracker, "client tracking on");
  run(other, "client tracking on");
  for (int i = 0; i < 3000; ++i) run(tracker, fmt::format("get {}", i));
  run(other, "mget 1 2 3");
  node.closed(other);
  config.tracking_table_max_keys = 100;
  node.configure(config);
  while (node.invalidations().tidy(clock, clock.now())) {
  }
  EXPECT_EQ(node.invalidations().tracked_keys(), 100u);
  EXPECT_EQ(node.invalidations().tracked_items(), 100u);
}

TEST_F(TrackingTest, NothingIsLeftAfterTheLastClient) {
  run(tracker, "client tracking on");
  run(tracker, "get a");
  node.closed(tracker);
  EXPECT_EQ(node.invalidations().tracked_keys(), 0u);
  run("set a 1");
  EXPECT_EQ(heard(tracker), "");
}

TEST_F(TrackingTest, TellsWhatItDoesAndRefusesWhatDoesNotFit) {
  EXPECT_EQ(run("client trackinginfo"), "*6|$5|flags|*1|$3|off|$8|redirect|:-1|$8|prefixes|*0|");
  EXPECT_EQ(run("client tracking on prefix a"), "-ERR PREFIX option requires BCAST mode to be enabled|");
  EXPECT_EQ(run("client tracking on bcast prefix a prefix ab"),
            "-ERR Prefix 'a' overlaps with another provided prefix 'ab'. Prefixes for a single client must not "
            "overlap.|");
  EXPECT_EQ(run("client tracking on redirect 77"), "-ERR The client ID you want redirect to does not exist|");
  EXPECT_EQ(run("client tracking on bcast prefix b"), "+OK|");
  EXPECT_THAT(run("client tracking on bcast prefix b"),
              ::testing::HasSubstr("'b' overlaps with an existing prefix 'b'"));
  EXPECT_EQ(run("client trackinginfo"), "*6|$5|flags|*2|$2|on|$5|bcast|$8|redirect|:0|$8|prefixes|*1|$1|b|");
  EXPECT_THAT(run("client info"), ::testing::HasSubstr("flags=tB"));
}

}  // namespace
}  // namespace holdfast::node
