#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

using CutOffPrimary = testing::NodeTest;

TEST_F(CutOffPrimary, RefusesWritesAndServesReads) {
  run("SET a 1");
  run("MULTI");
  run("SET a 2");
  replication.cut_off = true;
  const std::string refused =
      "NOREPLICAS This primary is isolated from its replicas and sentinels, and may have been replaced.";
  EXPECT_EQ(run("EXEC"), "-EXECABORT Transaction discarded because of: " + refused + "|");
  EXPECT_EQ(run("DEL a"), "-" + refused + "|");
  EXPECT_EQ(run("BLPOP list 0"), "-" + refused + "|");
  EXPECT_EQ(run("GET a"), "$1|1|");
  EXPECT_EQ(run("PING"), "+PONG|");
  EXPECT_EQ(run("PUBLISH news hi"), ":0|");
  replication.replica = true;
  EXPECT_TRUE(run("SET a 3").starts_with("-READONLY"));
}

}  // namespace
}  // namespace holdfast::node
