#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class StrictMode : public testing::NodeTest {
 protected:
  void hold() {
    replication.obstacles.add(Obstacle::fenced);
    server.pause(server::Pause::data, Instant::max(), server::PausePurpose::fence);
  }
};

TEST_F(StrictMode, OrdersHaveMoreArgumentsThanRedisKnows) {
  const std::string refused = "-ERR wrong number of arguments for 'slaveof' command|";
  EXPECT_EQ(run("SLAVEOF 10.0.0.1 6379 7"), refused);
  replication.strict = true;
  EXPECT_EQ(run("SLAVEOF 10.0.0.1 6379 7"), "+obeyed 10.0.0.1 6379 7|");
  EXPECT_TRUE(run("REPLICAOF 10.0.0.1 6379 7").starts_with("-ERR wrong number"));
  EXPECT_EQ(run("SLAVEOF 10.0.0.1 6379"), "+OK|");
  run("MULTI");
  EXPECT_EQ(run("SLAVEOF 10.0.0.1 6379 7"), "+QUEUED|");
  EXPECT_EQ(run("SLAVEOF FENCE 7 leader"), "+QUEUED|");
  EXPECT_EQ(run("EXEC"), "*2|+obeyed 10.0.0.1 6379 7|-ERR FENCE is not allowed inside a transaction|");
}

TEST_F(StrictMode, AFencedPrimaryHoldsWhatMayChangeItsData) {
  run("SET a 1");
  hold();
  for (const std::string_view line : {"SET a 2", "PUBLISH news hi", "EVAL 'return 1' 0"}) {
    EXPECT_EQ(run(connect(), line), "(later)") << line;
  }
  EXPECT_EQ(run("GET a"), "$1|1|");
  EXPECT_EQ(run("PUBLISH __sentinel__:hello hi"), ":0|") << "an order may come behind it";
  replication.obstacles = WriteStatus().add(Obstacle::too_few_voters);
  EXPECT_TRUE(run("SET a 2").starts_with("-NOREPLICAS"));
  EXPECT_TRUE(run("EVAL \"return redis.call('set', 'a', 2)\" 0").starts_with("-NOREPLICAS"));
  EXPECT_EQ(run("EVAL \"return redis.call('get', 'a')\" 0"), "$1|1|");
}

TEST_F(StrictMode, AFencedPrimaryKeepsWhatHasExpired) {
  run("SET a 1 PX 10");
  effects();
  hold();
  clock.advance(Millis(20));
  server.refresh_now();
  EXPECT_EQ(run("GET a"), "$-1|");
  expire_actively();
  EXPECT_EQ(effects(), Lines{});
}

}  // namespace
}  // namespace holdfast::node
