// The JSON commands under `json-dialect valkey`. The replies are those of Valkey's command reference and GLIDE's.
#include "tests/unit/node/commands/json_fixture.h"

namespace holdfast::node {
namespace {

class ValkeyJson : public testing::JsonTest {
 protected:
  ValkeyJson() {
    use_dialect(JsonDialect::valkey);
    client.set_protocol(3);
  }
  void use_dialect(JsonDialect dialect) {
    NodeConfig config = node.config();
    config.json_dialect = dialect;
    node.configure(config);
  }
  std::string error_code(std::string_view line) {
    const std::string reply = unchanged(line);
    return reply.substr(0, reply.find(' '));
  }
};

TEST_F(ValkeyJson, TypesAndNumbersAreTheSameInBothProtocols) {
  store(R"({"n":7,"list":[1,"x",4]})");
  EXPECT_EQ(send("JSON.TYPE k"), "+object|");
  EXPECT_EQ(send("JSON.TYPE k $.n"), "*1|+integer|");
  EXPECT_EQ(send("JSON.TYPE k .absent"), "_|");
  EXPECT_EQ(send("JSON.TYPE k .["), "_|");
  EXPECT_EQ(text_of("JSON.NUMINCRBY k .n 3"), "10");
  EXPECT_EQ(text_of("JSON.NUMMULTBY k $.list[*] 2"), "[2,null,8]");
  EXPECT_EQ(text_of("JSON.NUMINCRBY k .list[*] 1"), "9");
}

TEST_F(ValkeyJson, ReadsOfAMissingKeyAreNull) {
  for (const char* name : {"TYPE", "RESP", "STRLEN", "ARRLEN", "OBJLEN", "OBJKEYS", "DEBUG MEMORY", "DEBUG FIELDS"}) {
    for (const char* path : {"$", ".a"}) EXPECT_EQ(send(fmt::format("JSON.{} k {}", name, path)), "_|") << name;
  }
  for (const std::string line : {"ARRINDEX k $ 1", "CLEAR k", "ARRPOP k", "NUMINCRBY k . 1", "TOGGLE k"}) {
    EXPECT_EQ(error_code("JSON." + line), "-NONEXISTENT") << line;
  }
}

TEST_F(ValkeyJson, LegacyPathsSkipValuesOfOtherTypes) {
  store(R"({"n":1,"e":{},"o":{"a":1},"none":[],"x":[5,6],"y":[7],"s":"ab","t":"c"})");
  EXPECT_EQ(send("JSON.STRLEN k .*"), ":2|");
  EXPECT_EQ(send("JSON.OBJLEN k .*"), ":0|");
  EXPECT_EQ(send("JSON.OBJKEYS k .*"), "*1|$1|a|");
  EXPECT_EQ(send("JSON.OBJKEYS k $['n','o']"), "*2|*0|*1|$1|a|");
  EXPECT_EQ(send("JSON.OBJKEYS k .absent"), "_|");
  EXPECT_EQ(text_of("JSON.ARRPOP k .*"), "6");
  EXPECT_EQ(send("JSON.ARRAPPEND k ['x','y'] 1"), ":2|");
  EXPECT_EQ(send(R"(JSON.STRAPPEND k .* "z")"), ":2|");
}

TEST_F(ValkeyJson, ErrorsHaveValkeysCodes) {
  store(R"({"n":1,"a":[1]})");
  run("SET text x");
  for (const std::string line : {"GET k .b", "OBJLEN k .b", "ARRAPPEND k .b 1", "SET k $.b.c 1", "SET k .b[0] 1"}) {
    EXPECT_EQ(error_code("JSON." + line), "-NONEXISTENT") << line;
  }
  for (const std::string line : {"GET text", "MGET k text $", "STRLEN k .n", "ARRPOP k .n", "NUMINCRBY k .a 1",
                                 "TOGGLE k .n", "OBJKEYS k .n", "ARRINDEX k .n 1"}) {
    EXPECT_EQ(error_code("JSON." + line), "-WRONGTYPE") << line;
  }
  for (const std::string line : {"SET k $ {", "GET k $[", "SET new $.a 1"}) {
    EXPECT_EQ(error_code("JSON." + line), "-SYNTAXERR") << line;
  }
  EXPECT_EQ(error_code("JSON.SET k .a[5] 0"), "-OUTOFBOUNDARIES");
  EXPECT_EQ(error_code("JSON.ARRINSERT k .a 5 0"), "-OUTOFBOUNDARIES");
  EXPECT_EQ(error_code("JSON.SET k $ " + nested(200)), "-LIMIT");
  EXPECT_EQ(unchanged("JSON.DEL k $["), ":0|");
}

TEST_F(ValkeyJson, RespHasAnArrayForEachMemberAndDebugCountsFields) {
  store(R"({"a":1.5,"b":[true,{}]})");
  EXPECT_EQ(send("JSON.RESP k"), "*3|+{|*2|$1|a|$3|1.5|*2|$1|b|*3|+[|+true|*1|+{|");
  EXPECT_EQ(send("JSON.DEBUG FIELDS k"), ":4|");
  EXPECT_EQ(send("JSON.DEBUG FIELDS k $.*"), "*2|:1|:2|");
  store(R"({"a":[1]})");
  EXPECT_EQ(send("JSON.DEBUG DEPTH k"), ":2|");
}

TEST_F(ValkeyJson, WildcardsAndFiltersMayLeadNowhereOrToNewMembers) {
  store(R"({"none":[],"items":[{"n":1},{},7]})");
  EXPECT_EQ(unchanged("JSON.SET k $.none[*] 1"), "+OK|");
  EXPECT_EQ(unchanged("JSON.SET k $.items[?(@.n>9)].n 1"), "+OK|");
  EXPECT_EQ(unchanged("JSON.MSET k $.none[*] 1 k $..absent 1"), "+OK|");
  EXPECT_EQ(unchanged("JSON.SET k $.none[*] 1 XX"), "_|");
  EXPECT_EQ(unchanged("JSON.SET k $.items[*].n 2 NX"), "_|");
  EXPECT_EQ(send("JSON.SET k $.items[*].n 2"), "+OK|");
  EXPECT_EQ(document(), R"({"none":[],"items":[{"n":2},{"n":2},7]})");
}

TEST_F(ValkeyJson, WritesWithOtherResultsPropagateWhatRedisJsonUnderstands) {
  struct Case {
    std::string before, line, after;
  };
  const Case cases[] = {
      {R"([[0],1,2.5,true,null,"d"])", "JSON.CLEAR k $[*]", R"([[],0,0.0,false,null,""])"},
      {"true", "JSON.TOGGLE k", "false"},
      {"[1,2,3]", "JSON.ARRTRIM k $ -1 1", "[1,2]"},
      {"[1,2,3]", "JSON.ARRTRIM k $ 0 -1", "[]"},
      {"[1,2]", "JSON.DEL k $[*]", "[]"},
      {"[4611686018427387904]", "JSON.NUMMULTBY k $[0] 4", "[1.8446744073709552e19]"},
      {R"([{"a":1},{}])", "JSON.SET k $[*].a 2", R"([{"a":2},{"a":2}])"},
      {R"([{"a":1},{}])", "JSON.MSET k $[*].a [2] k $[*].a[5:] 0 k $[1].a[0] 3", R"([{"a":[2]},{"a":[3]}])"},
  };
  for (const auto& [before, line, after] : cases) {
    use_dialect(JsonDialect::valkey);
    store(before);
    EXPECT_FALSE(send(line).starts_with('-')) << line;
    EXPECT_EQ(document(), after) << line;
    const auto propagated = effects();
    use_dialect(JsonDialect::redis);
    store(before);
    for (const std::string& effect : propagated) {
      const size_t command = effect.find("JSON.");
      if (command != std::string::npos) send(effect.substr(command));
    }
    EXPECT_EQ(document(), after) << line;
  }
}

TEST_F(ValkeyJson, SettingTheRootClearsTheExpiry) {
  store("1");
  run("EXPIRE k 100");
  store("2");
  EXPECT_EQ(send("TTL k"), ":-1|");
}

}  // namespace
}  // namespace holdfast::node
