// How clients detect JSON and Bloom filters, and how hide-types prevents that.
#include <gmock/gmock.h>

#include "common/command/built_in_modules.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class Detection : public NodeTest {
 protected:
  void hide(uint32_t categories) {
    config.hidden_types = categories;
    node.configure(config);
  }
  std::vector<const command::CommandInfo*> rows() const {
    std::vector<const command::CommandInfo*> all;
    for (const command::CommandInfo* info : node.table().commands()) {
      all.push_back(info);
      all.insert(all.end(), info->subcommands.begin(), info->subcommands.end());
    }
    return all;
  }

  const std::string json = "$4|name|$6|ReJSON|$3|ver|:80800|$4|path|$0||$4|args|*0|";
  const std::string bloom = "$4|name|$2|bf|$3|ver|:80800|$4|path|$0||$4|args|*0|";
};

TEST_F(Detection, ExactlyTheWritesAfterRedis70AreRecent) {
  for (const command::CommandInfo* info : rows()) {
    const command::CommandSpec& spec = *info->spec;
    if (!spec.has(command::kWrite | command::kMayReplicate)) continue;
    const auto parts = split(spec.since, '.');
    ASSERT_EQ(parts.size(), 3U) << info->name;
    const std::pair<int64_t, int64_t> since(parse_int64(parts[0]).value(), parse_int64(parts[1]).value()), base(7, 0);
    EXPECT_EQ(spec.has(command::kRecent), spec.has(command::kModule) || since > base) << info->name;
  }
}

TEST_F(Detection, EveryModuleCommandHasItsFlagAndCategory) {
  for (const command::CommandInfo* info : rows()) {
    const std::string_view expected = info->name.starts_with("json.") ? "ReJSON"
                                      : info->name.starts_with("bf.") ? "bf"
                                                                      : "";
    EXPECT_EQ(command::module_name(*info->spec), expected) << info->name;
    EXPECT_EQ(info->spec->has(command::kModule), !expected.empty()) << info->name;
  }
}

TEST_F(Detection, TheModulesAreListedInBothProtocols) {
  EXPECT_EQ(run("MODULE LIST"), "*2|*8|" + json + "*8|" + bloom);
  EXPECT_THAT(run("HELLO 2"), EndsWith("|modules|*2|*8|" + json + "*8|" + bloom));
  EXPECT_THAT(run("HELLO 3"), EndsWith("|modules|*2|%4|" + json + "%4|" + bloom));
  EXPECT_EQ(run("MODULE LIST"), "*2|%4|" + json + "%4|" + bloom);
  EXPECT_THAT(
      run("INFO modules"),
      HasSubstr(
          "# Modules|module:name=ReJSON,ver=80800,api=1,filters=0,usedby=[],using=[],options=[]|module:name=bf,"));
}

TEST_F(Detection, CommandNamesTheModule) {
  EXPECT_EQ(run("JSON.GET"), "-ERR wrong number of arguments for 'json.get' command|");
  EXPECT_THAT(run("COMMAND INFO JSON.SET"), HasSubstr("+write|+denyoom|+module|"));
  EXPECT_THAT(run("COMMAND INFO BF.ADD"), HasSubstr("+@bloom|"));
  EXPECT_THAT(run("COMMAND DOCS json.get"), HasSubstr("|group|$6|module|"));
  EXPECT_THAT(run("COMMAND DOCS json.get"), HasSubstr("|module|$6|ReJSON|"));
  EXPECT_THAT(run("COMMAND LIST FILTERBY MODULE bf"), StartsWith("*11|"));
  EXPECT_EQ(run("COMMAND LIST FILTERBY MODULE rejson"), run("COMMAND LIST FILTERBY PATTERN json.*"));
  EXPECT_EQ(run("COMMAND LIST FILTERBY MODULE search"), "*0|");
  EXPECT_EQ(run("COMMAND LIST FILTERBY MODULE ''"), "*0|");
}

TEST_F(Detection, ScanSelectsTheTypesByTheirRdbNames) {
  for (const char* line : {"JSON.SET j $ {}", "BF.ADD b x", "SET s 1"}) run(line);
  EXPECT_EQ(run("SCAN 0 COUNT 1000 TYPE rejson-rl"), "*2|$1|0|*1|$1|j|");
  EXPECT_EQ(run("SCAN 0 COUNT 1000 TYPE MBbloom--"), "*2|$1|0|*1|$1|b|");
}

TEST_F(Detection, AclRulesSelectTheCommands) {
  const auto allows = [&](const std::string& rules, const std::string& call) {
    EXPECT_EQ(run("ACL SETUSER u reset " + rules), "+OK|");
    return run("ACL DRYRUN u " + call) == "+OK|";
  };
  EXPECT_THAT(run("ACL CAT"), EndsWith("|json|$5|bloom|"));
  EXPECT_EQ(run("ACL CAT bloom"), run("COMMAND LIST FILTERBY MODULE bf"));
  EXPECT_TRUE(allows("~* +@json", "JSON.SET k $ 1"));
  EXPECT_FALSE(allows("~* +@json", "BF.ADD k x"));
  EXPECT_FALSE(allows("~* +@all -@bloom", "BF.EXISTS k x"));
  EXPECT_TRUE(allows("%R~* +@read", "BF.EXISTS k x"));
  EXPECT_FALSE(allows("~* +@read", "JSON.DEL k"));
  EXPECT_TRUE(allows("~a ~b +json.mget", "JSON.MGET a b $"));
  EXPECT_FALSE(allows("~a +json.mget", "JSON.MGET a b $"));
  EXPECT_TRUE(allows("~* +json.debug|memory", "JSON.DEBUG MEMORY k"));
  EXPECT_FALSE(allows("~a +@json", "JSON.DEBUG MEMORY k"));
  EXPECT_TRUE(allows("~* +bf.card|k", "BF.CARD k"));
  EXPECT_FALSE(allows("~* +bf.card|k", "BF.CARD other"));
  for (const char* write : {"JSON.SET k $ 1", "JSON.DEL k", "BF.ADD k x", "BF.RESERVE k 0.1 10"}) {
    EXPECT_FALSE(allows("%R~* +@all", write)) << write;
  }
  for (const char* read : {"JSON.GET k", "JSON.RESP k", "JSON.ARRPOP k", "BF.SCANDUMP k 0"}) {
    EXPECT_FALSE(allows("%W~* +@all", read)) << read;
  }
}

TEST_F(Detection, AHiddenTypeIsNotListed) {
  hide(command::kJson);
  EXPECT_EQ(run("MODULE LIST"), "*1|*8|" + bloom);
  EXPECT_EQ(run("COMMAND INFO json.get"), "*1|$-1|");
  for (const char* line : {"HELLO", "INFO modules", "COMMAND", "COMMAND LIST", "COMMAND DOCS", "ACL CAT"}) {
    EXPECT_FALSE(to_lower(run(line)).contains("json")) << line;
  }
  hide(command::kBloom);
  EXPECT_EQ(run("MODULE LIST"), "*1|*8|" + json);
  hide(command::kJson | command::kBloom);
  EXPECT_EQ(run("MODULE LIST"), "*0|");
  hide(0);
  EXPECT_THAT(run("MODULE LIST"), StartsWith("*2|"));
}

TEST_F(Detection, HiddenCommandsAreUnknown) {
  hide(command::kJson);
  for (const bool authenticated : {false, true}) {  // An authenticated client takes the fast path of admission.
    client.authenticated = authenticated;
    EXPECT_EQ(run("JSON.GET"), "-ERR unknown command 'JSON.GET', with args beginning with: |");
    EXPECT_EQ(run("json.get k"), "-ERR unknown command 'json.get', with args beginning with: 'k' |");
    for (const char* line : {"JSON.SET k $ 1", "JSON.DEBUG HELP", "JSON.DEBUG NOSUCH", "JSON.DEBUG MEMORY"}) {
      EXPECT_THAT(run(line), StartsWith("-ERR unknown command")) << line;
    }
    EXPECT_EQ(run("BF.EXISTS b x"), ":0|");
  }
  for (const std::string call : {"JSON.GET", "JSON.SET k $ 1"}) {
    EXPECT_THAT(run("EVAL 'return redis.pcall(unpack(ARGV))' 0 " + call), HasSubstr("Unknown Redis command"));
    EXPECT_THAT(run("EVAL 'return redis.acl_check_cmd(unpack(ARGV))' 0 " + call), HasSubstr("Invalid command"));
    run("MULTI");
    EXPECT_THAT(run(call), StartsWith("-ERR unknown command"));
    EXPECT_THAT(run("EXEC"), StartsWith("-EXECABORT"));
  }
  EXPECT_EQ(run("DBSIZE"), ":0|");
}

TEST_F(Detection, HidingDoesNotBreakAQueuedTransaction) {
  for (const char* line : {"MULTI", "SET s 1", "JSON.SET j $ 1"}) run(line);
  hide(command::kJson);
  EXPECT_EQ(run("EXEC"), "*2|+OK|+OK|");
}

TEST_F(Detection, RenamedCommandsStayHidden) {
  hide(command::kJson);
  ASSERT_TRUE(node.rename_command("json.get", "fetch"));
  ASSERT_TRUE(node.rename_command("flushall", ""));
  EXPECT_THAT(run("FETCH k"), StartsWith("-ERR unknown command"));
  EXPECT_THAT(run("COMMAND LIST"), Not(HasSubstr("|fetch|")));
  EXPECT_THAT(run("COMMAND LIST"), Not(HasSubstr("|flushall|")));
}

}  // namespace
}  // namespace holdfast::node::testing
