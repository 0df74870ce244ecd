#include "tests/unit/node/commands/json_fixture.h"

namespace holdfast::node {
namespace {

class JsonPropagation : public testing::JsonTest {
 protected:
  void store_expiring(const std::string& text) {
    store(text);
    run("PEXPIREAT k 5000000000000");
    effects();
  }
  void replay(CommandDialect dialect, std::string_view line) {
    node.set_replay_dialect(dialect);
    for (const std::string_view command : {std::string_view("MULTI"), line, std::string_view("EXEC")}) {
      node.execute_from_primary(primary, split(command, ' '));
    }
  }
  static Lines transaction(const std::string& first, const std::string& second) {
    return {"0: MULTI", "0: " + first, "0: " + second, "-1: EXEC"};
  }

  server::Session& primary = connect();
};

TEST_F(JsonPropagation, AClientDeletesAnEmptiedRoot) {
  node.set_replay_dialect(CommandDialect::valkey);
  store("[1,2]");
  send("JSON.DEL k [0]");
  send("JSON.DEL k [0]");
  EXPECT_EQ(send("EXISTS k"), ":0|");
  EXPECT_EQ(effects(), (Lines{"0: JSON.DEL k [0]", "0: DEL k"}));
}

TEST_F(JsonPropagation, AReplayedDeletionKeepsAnEmptiedRootUnlessRedis8WroteIt) {
  for (const CommandDialect dialect : {CommandDialect::common, CommandDialect::valkey}) {
    store_expiring("[1]");
    replay(dialect, "JSON.DEL k [0]");
    EXPECT_EQ(document(), "[]");
    EXPECT_EQ(send("PEXPIRETIME k"), ":5000000000000|");
    EXPECT_EQ(effects(), transaction("JSON.SET k $ []", "PEXPIREAT k 5000000000000"));
  }
  store("[1]");
  replay(CommandDialect::redis_8, "JSON.FORGET k [0]");
  EXPECT_EQ(send("EXISTS k"), ":0|");
  EXPECT_EQ(effects(), Lines{"0: DEL k"});
}

TEST_F(JsonPropagation, OnlyValkeyClearsTheExpiryOfAReplacedRoot) {
  store_expiring("1");
  send("JSON.MSET k $ 2 other $ 3");
  EXPECT_EQ(effects(), transaction("JSON.MSET k $ 2 other $ 3", "PEXPIREAT k 5000000000000"));
  replay(CommandDialect::common, "JSON.SET k $ [1]");
  replay(CommandDialect::valkey, "JSON.SET k [0] 2");
  EXPECT_EQ(send("PEXPIRETIME k"), ":5000000000000|");
  effects();
  replay(CommandDialect::valkey, "JSON.SET k $ 4");
  EXPECT_EQ(send("PEXPIRETIME k"), ":-1|");
  EXPECT_EQ(effects(), transaction("JSON.SET k $ 4", "PERSIST k"));
}

TEST_F(JsonPropagation, AReplayedFilterMayLeadNowhere) {
  store(R"([{"x":1}])");
  EXPECT_TRUE(node.execute_from_log(primary, split("JSON.SET k $[?(@.x==2)].y 5", ' ')));
  EXPECT_TRUE(node.execute_from_log(primary, split("JSON.MERGE k $[?(@.x==2)] {}", ' ')));
  EXPECT_FALSE(node.execute_from_log(primary, split("JSON.SET k $[?(@.x==1)].y 5", ' ')));
  EXPECT_EQ(document(), R"([{"x":1}])");
  EXPECT_EQ(unchanged("JSON.SET k $[?(@.x==2)].y 5"), "-Err wrong static path|");
}

TEST_F(JsonPropagation, PowersOfDoublesArePropagatedAsResults) {
  store(R"({"a\"":[2,3]})");
  send("JSON.NUMPOWBY k $..* 2");
  EXPECT_EQ(effects(), Lines{"0: JSON.NUMPOWBY k $..* 2"});
  send("JSON.NUMPOWBY k $..* 0.5");
  EXPECT_EQ(effects(), transaction(R"(JSON.SET k $["a\""][0] 2.0)", R"(JSON.SET k $["a\""][1] 3.0)"));
}

TEST_F(JsonPropagation, LongNamesDoNotMultiplyThePropagatedPowers) {
  store("{" + string_of(3000) + ":" + array_of(100, "4") + "}");
  send("JSON.NUMPOWBY k $..* 0.5");
  const Lines lines = effects();
  ASSERT_EQ(lines.size(), 4u);
  EXPECT_EQ(lines[2], "0: JSON.SET k $ " + document());
}

}  // namespace
}  // namespace holdfast::node
