#include "tests/unit/node/commands/json_fixture.h"

namespace holdfast::node {
namespace {

class JsonLimits : public testing::JsonTest {
 protected:
  void limit_text(size_t bytes) {
    config.max_bulk_bytes = static_cast<int64_t>(bytes);
    node.configure(config);
  }
};

TEST_F(JsonLimits, TheDepthIncludesThePath) {
  store(R"({"x":[]})");
  EXPECT_EQ(unchanged("JSON.ARRAPPEND k x " + nested(126)), "-ERR recursion limit exceeded|");
  EXPECT_EQ(unchanged("JSON.SET k x " + nested(127)), "-ERR recursion limit exceeded|");
  EXPECT_EQ(unchanged("JSON.SET k y " + nested(127)), "-ERR recursion limit exceeded|");
  EXPECT_EQ(unchanged(R"(JSON.MERGE k x {"y":)" + nested(126) + "}"), "-ERR recursion limit exceeded|");
  EXPECT_EQ(unchanged("JSON.MSET k x [[0]] k x[0][0] " + nested(125)), "-ERR recursion limit exceeded|");
  EXPECT_EQ(send("JSON.ARRAPPEND k x " + nested(125)), ":1|");
  EXPECT_EQ(send("JSON.SET k y " + nested(126)), "+OK|");
}

TEST_F(JsonLimits, EveryWriteMayReachTheSizeLimitButNotExceedIt) {
  const std::string original = R"({"a":[],"b":[1],"o":{},"p":{"q":1},"s":"x","t":true,"n":9})";
  for (const std::string line :
       {"SET k $..* 123456789", "SET k o.new 1", "SET k p.new 1", "MSET k y 1 k z 2", "ARRAPPEND k $.* 1 2",
        "ARRINSERT k $.* 0 {}", R"(STRAPPEND k s "\n")", "TOGGLE k t", "NUMINCRBY k $..* 1", "NUMMULTBY k n 1e20",
        R"(MERGE k $.* {"q":null,"r":{"s":null},"u":1})"}) {
    SCOPED_TRACE(line);
    limit_text(1000);
    store(original);
    send("JSON." + line);
    const std::string result = document();
    store(original);
    limit_text(result.size() - 1);
    EXPECT_EQ(unchanged("JSON." + line), "-ERR JSON document exceeds maximum allowed size (proto-max-bulk-len)|");
    limit_text(result.size());
    send("JSON." + line);
    EXPECT_EQ(document(), result);
  }
}

TEST_F(JsonLimits, ADocumentAboveTheLimitCanBeReadAndShrunk) {
  store(array_of(100, "100"));
  limit_text(50);
  EXPECT_EQ(document(), array_of(100, "100"));
  EXPECT_EQ(send("JSON.SET k [0] 1"), "+OK|");
  EXPECT_TRUE(unchanged("JSON.SET k [0] 10").starts_with("-ERR JSON document exceeds"));
}

TEST_F(JsonLimits, MultipliedRepliesAreRefused) {
  store("[{" + string_of(500) + ":1},[" + string_of(500) + "]]");
  limit_text(5000);
  for (const std::string name : {"GET", "MGET", "RESP", "OBJKEYS", "ARRPOP"}) {
    SCOPED_TRACE(name);
    EXPECT_TRUE(unchanged("JSON." + name + " k $" + array_of(20, "*")).starts_with("-ERR reply exceeds"));
  }
  EXPECT_TRUE(send("JSON.GET k INDENT " + std::string(1000, '-')).starts_with("-ERR reply exceeds"));
  EXPECT_TRUE(send("JSON.MGET k k k k k k k k .").starts_with("-ERR reply exceeds"));
  EXPECT_TRUE(send("JSON.GET k $ . $.* $[*] $[:] $[0:] $[0,1]").starts_with("-ERR reply exceeds"));
  run("MULTI");
  run("PING");
  send("JSON.MGET k k k k k k k k .");
  EXPECT_TRUE(send("EXEC").starts_with("*2|+PONG|-ERR reply exceeds"));
}

TEST_F(JsonLimits, ExcessiveSpacingIsRefusedBeforeItIsPrinted) {
  store(array_of(1000, "1"));
  limit_text(500'000);
  for (const std::string path : {".", "$", "$.*"}) {
    node.handle(client, split("JSON.GET k " + path + " INDENT " + std::string(1000, '-'), ' '));
    const std::string reply = std::exchange(client.reply().buffer(), {});
    EXPECT_TRUE(reply.starts_with("-ERR reply exceeds")) << path;
    EXPECT_LT(reply.capacity(), 100'000u) << path;
  }
}

TEST_F(JsonLimits, MultipliedValuesMustFitIntoMaxmemory) {
  store(array_of(1000, R"({"a":[],"s":""})"));
  config.max_memory_bytes = 10 << 20;
  node.configure(config);
  process.measure = [] { return 9 << 20; };
  EXPECT_TRUE(unchanged("JSON.SET k $.* " + string_of(2000)).starts_with("-OOM"));
  EXPECT_TRUE(unchanged("JSON.ARRAPPEND k $.*.a " + string_of(2000)).starts_with("-OOM"));
  EXPECT_TRUE(unchanged("JSON.STRAPPEND k $.*.s " + string_of(2000)).starts_with("-OOM"));
  EXPECT_TRUE(unchanged(R"(JSON.MERGE k $.* {"s":)" + string_of(2000) + "}").starts_with("-OOM"));
  EXPECT_TRUE(unchanged("JSON.MSET k $.*.a " + string_of(700) + " k $.*.s " + string_of(700)).starts_with("-OOM"));
  EXPECT_EQ(send("JSON.SET k $.* " + string_of(700)), "+OK|");
}

TEST_F(JsonLimits, MultipliedWorkIsRefusedEvenIfTheResultIsSmall) {
  store(array_of(100, "{}"));
  limit_text(5000);
  EXPECT_TRUE(unchanged("JSON.MERGE k $.* {" + string_of(100) + ":null}")
                  .starts_with("-ERR the values for all matches exceed"));
  EXPECT_TRUE(unchanged("JSON.MSET k $.* 1 k $.* 2 k $.* 3").starts_with("-ERR the values for all matches exceed"));
}

TEST_F(JsonLimits, ReplayedCommandsHaveOnlyTheFixedLimits) {
  limit_text(50);
  server::Session& source = connect();
  node.execute_from_primary(source, split("JSON.SET k $ " + nested(128), ' '));
  EXPECT_TRUE(node.execute_from_log(source, split("JSON.ARRAPPEND k $ " + nested(127), ' ')));
  node.execute_from_primary(source, split("JSON.ARRAPPEND k $ " + nested(128), ' '));
  EXPECT_EQ(document(), array_of(2, nested(127)));
  EXPECT_EQ(replication.not_applied, Lines{"JSON.ARRAPPEND"});
}

TEST_F(JsonLimits, LargeRemovedValuesAreFreedInTheBackground) {
  struct Counter final : Reclaimer {
    void reclaim(Garbage, size_t objects) override { freed += objects; }
    uint64_t pending_objects() const override { return 0; }
    uint64_t pending_bytes() const override { return 0; }
    uint64_t freed_objects() const override { return freed; }
    void reset_freed_objects() override { freed = 0; }
    uint64_t freed = 0;
  } counter;
  for (const std::string line : {"DEL k x", "CLEAR k x", "SET k x 1", R"(MERGE k $ {"x":null})"}) {
    store(R"({"y":1,"x":)" + array_of(3000, string_of(500)) + "}");
    node.keys().set_reclaimer(&counter);
    send("JSON." + line);
    node.keys().set_reclaimer(nullptr);
    EXPECT_EQ(std::exchange(counter.freed, 0), 1u) << line;
  }
}

}  // namespace
}  // namespace holdfast::node
