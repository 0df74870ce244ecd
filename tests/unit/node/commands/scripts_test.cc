// Scripts among everything else that a command meets: log, replicas, transactions, permissions, limits, waiting
// clients.
#include <gtest/gtest.h>

#include "node/engine/statistics.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class ScriptCommands : public testing::NodeTest {
 protected:
  // Without what names the script.
  std::string error(std::string_view line) {
    const std::string reply = run(line);
    return reply.substr(0, reply.find(" script: "));
  }
};

TEST_F(ScriptCommands, RunWithKeysAndArguments) {
  EXPECT_EQ(run("EVAL \"return {KEYS[1], ARGV[1], #KEYS, #ARGV}\" 1 k a b"), "*4|$1|k|$1|a|:1|:2|");
  EXPECT_EQ(run("EVAL x"), "-ERR wrong number of arguments for 'eval' command|");
  EXPECT_EQ(run("EVAL x y"), "-ERR value is not an integer or out of range|");
  EXPECT_EQ(run("EVAL x -1"), "-ERR Number of keys can't be negative|");
  EXPECT_EQ(run("EVAL x 3 a"), "-ERR Number of keys can't be greater than number of args|");
  EXPECT_EQ(run("EVAL \"return redis.call('set', KEYS[1], 5)\" 1 k"), "+OK|");
  EXPECT_EQ(run("GET k"), "$1|5|");
}

TEST_F(ScriptCommands, AreKnownByTheirDigest) {
  constexpr const char* kDigest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";  // return 1
  EXPECT_EQ(run(fmt::format("EVALSHA {} 0", kDigest)), "-NOSCRIPT No matching script. Please use EVAL.|");
  EXPECT_EQ(run("EVALSHA short keys"), "-NOSCRIPT No matching script. Please use EVAL.|");
  EXPECT_EQ(run("SCRIPT LOAD \"return 1\""), fmt::format("$40|{}|", kDigest));
  EXPECT_EQ(run(fmt::format("EVALSHA {} 0", to_upper(kDigest))), ":1|");
  EXPECT_EQ(run(fmt::format("SCRIPT EXISTS {} x", kDigest)), "*2|:1|:0|");
  EXPECT_EQ(run("SCRIPT FLUSH SYNC"), "+OK|");
  EXPECT_EQ(run(fmt::format("SCRIPT EXISTS {}", kDigest)), "*1|:0|");
  EXPECT_EQ(run("SCRIPT FLUSH x"), "-ERR SCRIPT FLUSH only support SYNC|ASYNC option|");
  EXPECT_EQ(run("SCRIPT KILL"), "-NOTBUSY No scripts in execution right now.|");
  EXPECT_EQ(run("SCRIPT DEBUG NO"), "+OK|");
  EXPECT_TRUE(run("SCRIPT DEBUG YES").starts_with("-ERR "));
  EXPECT_TRUE(run("SCRIPT LOAD x=").starts_with("-ERR Error compiling script"));
}

TEST_F(ScriptCommands, WhatTheyDidIsOneUnitInTheLog) {
  run("EVAL \"return redis.call('set', KEYS[1], ARGV[1])\" 1 a 1");
  EXPECT_EQ(effects(), Lines{"0: set a 1"});
  run("EVAL \"redis.call('get', 'a') redis.call('set', 'a', 2) redis.call('incr', 'a')\" 0");
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: set a 2", "0: incr a", "-1: EXEC"}));
  run("EVAL \"redis.call('incr', 'a') redis.call('incr', 'a') redis.call('nosuch')\" 0");
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: incr a", "0: incr a", "-1: EXEC"}));
  run("EVAL \"return redis.call('get', 'a')\" 0");
  run("EVAL \"return redis.call('del', 'none')\" 0");
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(replication.stream.lines.size(), 9u);
}

TEST_F(ScriptCommands, BelongToTheirTransaction) {
  run("MULTI");
  EXPECT_EQ(run("EVAL \"redis.call('incr', 'a') return redis.call('incr', 'a')\" 0"), "+QUEUED|");
  run("SET b 1");
  EXPECT_EQ(run("EXEC"), "*2|:2|+OK|");
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: incr a", "0: incr a", "0: SET b 1", "-1: EXEC"}));
  run("WATCH a");
  server::Session& other = connect();
  run(other, "EVAL \"redis.call('incr', 'a')\" 0");
  run("MULTI");
  run("GET a");
  EXPECT_EQ(run("EXEC"), "*-1|");
}

TEST_F(ScriptCommands, LeaveTheCallersDatabaseAlone) {
  EXPECT_EQ(run("EVAL \"redis.call('select', 3) return redis.call('set', 'a', 1)\" 0"), "+OK|");
  EXPECT_EQ(effects(), Lines{"3: set a 1"});
  EXPECT_EQ(run("EXISTS a"), ":0|");
}

TEST_F(ScriptCommands, SeeTimeStandStill) {
  EXPECT_EQ(run("EVAL \"redis.call('set', 'a', 1, 'px', 1) redis.call('debug', 'sleep', 1) return redis.call('exists', "
                "'a')\" 0")
                .substr(0, 5),
            "-ERR ");
  run("SET a 1 PX 100");
  clock.advance(Millis(99));
  EXPECT_EQ(run("EVAL \"return redis.call('exists', 'a')\" 0"), ":1|");
  clock.advance(Millis(2));
  server.refresh_now();
  EXPECT_EQ(run("EVAL \"return redis.call('exists', 'a')\" 0"), ":0|");
}

TEST_F(ScriptCommands, MayUseTheNamesOfValkey) {
  EXPECT_EQ(
      run("EVAL \"server.setresp(3) server.call('hset', 'h', 'a', 1) return redis.call('hgetall', 'h').map.a\" 0"),
      "$1|1|");
  EXPECT_EQ(run("EVAL \"for name in pairs(redis) do if server[name] == nil then return name end end\" 0"), "$-1|");
  EXPECT_EQ(run("EVAL \"return {server.SERVER_NAME, server.VALKEY_VERSION, server.VALKEY_VERSION_NUM}\" 0"),
            "*3|$6|valkey|$5|9.1.0|:590080|");
  EXPECT_EQ(run("EVAL \"return redis.SERVER_NAME\" 0"), "$-1|");
  EXPECT_TRUE(run("EVAL \"return server.call('nothing')\" 0").ends_with(", on @user_script:1.|"));
  EXPECT_EQ(run("EVAL \"#!LUA\\nreturn 1\" 0"), ":1|");
}

TEST_F(ScriptCommands, CallBlockingCommandsWithoutWaitingSinceVersion72) {
  for (const char* command :
       {"'blpop', 'a', 0", "'brpop', 'a', 0", "'brpoplpush', 'a', 'b', 0", "'blmove', 'a', 'b', 'left', 'left', 0",
        "'bzpopmin', 'a', 0", "'bzpopmax', 'a', 0", "'xread', 'block', 0, 'streams', 'a', '$'"}) {
    EXPECT_EQ(run(fmt::format("EVAL \"return redis.call({})\" 0", command)), "$-1|") << command;
  }
  EXPECT_EQ(run("EVAL \"return redis.call('wait', 1, 0)\" 0"), ":0|");
  EXPECT_EQ(run("EVAL \"return redis.call('waitaof', 0, 1, 0)\" 0"), "*2|:0|:0|");
  EXPECT_EQ(error("EVAL \"return redis.call('multi')\" 0"), "-ERR This Redis command is not allowed from script");
  run("RPUSH a x");
  effects();
  EXPECT_EQ(run("EVAL \"return redis.call('blpop', 'a', 0)\" 0"), "*2|$1|a|$1|x|");
  EXPECT_EQ(effects(), Lines{"0: LPOP a"});
}

TEST_F(ScriptCommands, LeaveGarbageThatIsCollectedFasterIfThereIsMuch) {
  const auto collect = [&] { EXPECT_FALSE(node.collect_script_garbage(Instant::max())); };
  run("EVAL \"return 1\" 0");
  EXPECT_EQ(node.script_garbage_share(), 0);
  run("EVAL \"local text = string.rep('x', 2e6)\" 0");
  EXPECT_EQ(node.script_garbage_share(), 0.1);
  collect();
  run("EVAL \"local text = string.rep('x', 4e7)\" 0");
  EXPECT_GT(node.script_garbage_share(), 0.5);
  collect();
  EXPECT_EQ(node.script_garbage_share(), 0);
  EXPECT_LT(node.script_memory(), 3u << 20);
}

TEST_F(ScriptCommands, MayNotCallWhatWaitsOrManages) {
  config.answers_as = 0x070000;
  node.configure(config);
  for (const char* command : {"'blpop', 'a', 0", "'wait', 0, 0", "'subscribe', 'a'", "'multi'", "'eval', 'return 1', 0",
                              "'config', 'get', 'x'", "'script', 'flush'"}) {
    EXPECT_EQ(error(fmt::format("EVAL \"return redis.call({})\" 0", command)),
              "-ERR This Redis command is not allowed from script");
  }
  EXPECT_EQ(error("EVAL \"return redis.call('xread', 'block', 0, 'streams', 's', '$')\" 0"),
            "-ERR xread command is not allowed with BLOCK option from scripts");
  EXPECT_EQ(run("EVAL \"return redis.call('xread', 'streams', 's', '$')\" 0"), "$-1|");
}

TEST_F(ScriptCommands, MayNotWriteWhereTheyPromisedNotTo) {
  constexpr const char* kRefused = "-ERR Write commands are not allowed from read-only scripts.";
  EXPECT_EQ(error("EVAL_RO \"return redis.call('set', 'a', 1)\" 0"), kRefused);
  EXPECT_EQ(error("EVAL \"#!lua flags=no-writes\\nreturn redis.call('set', 'a', 1)\" 0"), kRefused);
  EXPECT_EQ(error("EVAL_RO \"return redis.call('publish', 'a', 1)\" 0"), kRefused);
  EXPECT_EQ(run("EVAL_RO \"return redis.call('get', 'a')\" 0"), "$-1|");
  EXPECT_EQ(effects(), Lines{});
}

TEST_F(ScriptCommands, OnAReplicaOnlyRead) {
  run("SET a 1");
  replication.replica = true;
  constexpr const char* kRefused = "-READONLY You can't write against a read only replica.";
  EXPECT_EQ(run("EVAL \"return redis.call('get', 'a')\" 0"), "$1|1|");
  EXPECT_EQ(error("EVAL \"return redis.call('set', 'a', 2)\" 0"), kRefused);
  EXPECT_EQ(run("EVAL \"#!lua\\nreturn 1\" 0"), fmt::format("{}|", kRefused));
  EXPECT_EQ(run("EVAL \"#!lua flags=no-writes\\nreturn redis.call('get', 'a')\" 0"), "$1|1|");
}

TEST_F(ScriptCommands, HaveTheCallersPermissions) {
  server::Session& limited = connect();
  run("ACL SETUSER u on nopass +@scripting +get +set ~k*");
  run(limited, "AUTH u x");
  EXPECT_EQ(run(limited, "EVAL \"return redis.call('set', 'k1', 1)\" 0"), "+OK|");
  EXPECT_EQ(run(limited, "EVAL \"return redis.call('set', 'x1', 1)\" 0").substr(0, 5), "-ERR ");
  EXPECT_EQ(run(limited, "EVAL \"return redis.call('del', 'k1')\" 0").substr(0, 5), "-ERR ");
  EXPECT_EQ(run(limited,
                "EVAL \"return {redis.acl_check_cmd('set', 'k', 1), redis.acl_check_cmd('set', 'x', 1), "
                "redis.acl_check_cmd('del', 'k')}\" 0"),
            "*3|:1|$-1|$-1|");
  // Scripts ask with the key alone, or with nothing.
  for (const auto& [words, expected] :
       std::initializer_list<std::pair<const char*, const char*>>{{"'set', 'k'", ":1|"},
                                                                  {"'set', 'x'", "$-1|"},
                                                                  {"'set'", ":1|"},
                                                                  {"'get', 'x', 1, 2", "$-1|"},
                                                                  {"'sort'", "$-1|"},
                                                                  {"'eval', 'x'", ":1|"},
                                                                  {"'eval'", ":1|"},
                                                                  {"'publish'", "$-1|"},
                                                                  {"'config'", "$-1|"},
                                                                  {"'config', 'get'", "$-1|"}}) {
    EXPECT_EQ(run(limited, fmt::format("EVAL \"return redis.acl_check_cmd({})\" 0", words)), expected) << words;
  }
  run("ACL SETUSER u +publish +sort +xread +migrate resetchannels");
  for (const char* words : {"'publish'", "'sort'", "'xread'", "'xread', 'streams'", "'migrate'"}) {
    EXPECT_EQ(run(limited, fmt::format("EVAL \"return redis.acl_check_cmd({})\" 0", words)), ":1|") << words;
  }
  EXPECT_EQ(run(limited, "EVAL \"return 1\" 1 x"),
            "-NOPERM this user has no permissions to access one of the keys used as arguments|");
  EXPECT_EQ(run("EXISTS k1 x1"), ":1|");
}

TEST_F(ScriptCommands, AreDoneBeforeWaitingClientsAreServed) {
  server::Session& waiting = connect();
  run(waiting, "BLPOP l 0");
  EXPECT_EQ(run("EVAL \"redis.call('rpush', 'l', 1) redis.call('rpush', 'l', 2) return redis.call('llen', 'l')\" 0"),
            ":2|");
  EXPECT_EQ(shown(waiting.reply().buffer()), "*2|$1|l|$1|1|");
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: rpush l 1", "0: rpush l 2", "-1: EXEC", "0: LPOP l"}));
}

TEST_F(ScriptCommands, SetWhereTheirEffectsGo) {
  run("EVAL \"redis.call('set', 'a', 1) redis.set_repl(redis.REPL_NONE) redis.call('set', 'b', 1) "
      "redis.set_repl(redis.REPL_AOF) "
      "redis.call('set', 'c', 1) redis.set_repl(redis.REPL_REPLICA) redis.call('set', 'd', 1)\" 0");
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: set a 1", "0: set c 1", "-1: EXEC"}));
  EXPECT_EQ(replication.stream.take(), (Lines{"0: MULTI", "0: set a 1", "0: set d 1", "-1: EXEC"}));
  run("SET e 1");
  EXPECT_EQ(effects(), Lines{"0: SET e 1"});
}

TEST_F(ScriptCommands, CannotKeepTheEndOfAnExpiredKeyToThemselves) {
  run("SET k 5 PX 5");
  (void)effects();
  (void)replication.stream.take();
  clock.advance(Millis(10));
  server.refresh_now();
  EXPECT_EQ(run("EVAL \"redis.set_repl(redis.REPL_NONE) return redis.call('get', 'k')\" 0"), "$-1|");
  EXPECT_EQ(effects(), Lines{"0: DEL k"});
  EXPECT_EQ(replication.stream.take(), Lines{"0: DEL k"});
}

TEST_F(ScriptCommands, ReadAsAGroupOfAnyName) {
  config.answers_as = 0x070000;  // which refuses BLOCK in scripts
  node.configure(config);
  run("XADD s 1-1 f v");
  run("XGROUP CREATE s block 0");
  EXPECT_EQ(run("EVAL \"return #redis.call('xreadgroup', 'GROUP', 'block', 'block', 'STREAMS', 's', '>')\" 0"), ":1|");
  EXPECT_NE(error("EVAL \"return redis.call('xread', 'BLOCK', 1, 'STREAMS', 's', '$')\" 0").find("BLOCK"),
            std::string::npos);
}

TEST_F(ScriptCommands, LeaveMemoryForTheNext) {
  config.script_memory_limit = 64 << 20;
  node.configure(config);
  EXPECT_EQ(run("EVAL \"local t = {} for i = 1, 300000 do t[i] = 'k' .. i end return #t\" 0"), ":300000|");
  config.script_memory_limit = 8 << 20;
  node.configure(config);
  EXPECT_NE(error("EVAL \"while true do ARGV[#ARGV + 1] = {} end\" 0").find("not enough memory"), std::string::npos);
  EXPECT_EQ(run("EVAL \"return #ARGV\" 0"), ":0|");
}

TEST_F(ScriptCommands, CannotCallThemselvesWithoutEnd) {
  EXPECT_TRUE(error("EVAL \"return tostring(setmetatable({}, {__tostring = tostring}))\" 0").starts_with("-ERR"));
}

TEST_F(ScriptCommands, CountAnErrorOnce) {
  run("SET text x");
  node.reset_stats();
  EXPECT_EQ(error("EVAL \"return redis.call('incr', 'text')\" 0"), "-ERR value is not an integer or out of range");
  EXPECT_EQ(node.statistics().counters.error_replies, 1u);
  run("EVAL \"redis.pcall('incr', 'text') return 1\" 0");
  EXPECT_EQ(node.statistics().counters.error_replies, 2u);
  run("EVAL \"return redis.pcall('incr', 'text')\" 0");
  EXPECT_EQ(node.statistics().counters.error_replies, 3u);
  run("EVAL \"return redis.error_reply('X y')\" 0");
  EXPECT_EQ(node.statistics().counters.error_replies, 4u);
}

TEST_F(ScriptCommands, NamesThatTheyMakeUpForErrorsPushOutNoneOfOurs) {
  for (int i = 0; i < 1000; ++i) run(fmt::format("EVAL \"return redis.error_reply('USER{} is locked')\" 0", i));
  run("EVALSHA 0000 0");
  run("GET");
  run("LPUSH list x");
  run("EVAL \"return redis.pcall('get', 'list')\" 0");
  const auto& errors = node.statistics().counters.errors;
  for (const char* name : {"NOSCRIPT", "ERR", "WRONGTYPE"}) EXPECT_EQ(errors.count(name), 1u) << name;
  EXPECT_LT(errors.size(), 200u);
}

TEST_F(ScriptCommands, FailWhereTheyNeedMoreMemoryThanAllowed) {
  EXPECT_EQ(run("EVAL \"return #string.rep('x', 1e7)\" 0"), ":10000000|");
  NodeConfig limited = config;
  limited.script_memory_limit = 4 << 20;
  node.configure(limited);
  EXPECT_EQ(error("EVAL \"return #string.rep('y', 1e7)\" 0"), "-ERR not enough memory");
  node.configure(config);
  EXPECT_EQ(run("EVAL \"return #string.rep('y', 1e7)\" 0"), ":10000000|");
}

TEST_F(ScriptCommands, InALogAreRunAndToldToNobody) {
  server::Session replay(1);
  const std::vector<std::string_view> words{"EVAL", "redis.call('set', KEYS[1], ARGV[1])", "1", "k", "v"};
  EXPECT_TRUE(node.execute_from_log(replay, words));
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(run("GET k"), "$1|v|");
}

TEST_F(ScriptCommands, OfAPrimaryAreRunAndHandedOn) {
  replication.replica = true;
  server::Session stream(1);
  const std::vector<std::string_view> words{"EVAL", "redis.call('set', KEYS[1], ARGV[1])", "1", "k", "v"};
  node.execute_from_primary(stream, words);
  EXPECT_EQ(effects(), Lines{"0: set k v"});
  EXPECT_EQ(run("GET k"), "$1|v|");
}

}  // namespace
}  // namespace holdfast::node
