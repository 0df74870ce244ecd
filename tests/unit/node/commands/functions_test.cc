// Libraries of functions: loading them, calling them, and what becomes of them in logs, dumps and transactions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/engine/libraries.h"
#include "node/engine/statistics.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

using ::testing::ElementsAre;

class Functions : public testing::NodeTest {
 protected:
  static std::string code(std::string_view library, std::string_view body) {
    return fmt::format("#!lua name={}\n{}", library, body);
  }
  // A library with functions of these names, which return the library's name.
  static std::string simple(std::string_view library, std::initializer_list<std::string_view> names) {
    std::string body;
    for (const std::string_view name : names) {
      body += fmt::format("redis.register_function('{}', function() return '{}' end)\n", name, library);
    }
    return code(library, body);
  }
  std::string send(std::vector<std::string_view> words) {
    node.handle(client, words);
    return shown(std::exchange(client.reply().buffer(), {}));
  }
  std::string load(std::string_view text) { return send({"FUNCTION", "LOAD", "REPLACE", text}); }
  // What is wrong with the text of library `l`.
  std::string refusal(std::string_view body) {
    std::string reply = load(code("l", body));
    constexpr std::string_view kBegin = "-ERR Error registering functions: ERR ";
    return reply.starts_with(kBegin) ? reply.substr(kBegin.size()) : reply;
  }
  std::string payload() {
    node.handle(client, std::vector<std::string_view>{"FUNCTION", "DUMP"});
    std::string reply = std::exchange(client.reply().buffer(), {});
    const size_t begin = reply.find('\n') + 1;
    return reply.substr(begin, reply.size() - begin - 2);
  }
};

TEST_F(Functions, AreCalledWithKeysAndArguments) {
  EXPECT_EQ(load(code("l", "redis.register_function('f', function(keys, args) return {keys[1], #keys, #args} end)")),
            "$1|l|");
  EXPECT_EQ(run("FCALL f 1 k a b"), "*3|$1|k|:1|:2|");
  EXPECT_EQ(run("fcall F 0"), "*0|");
  EXPECT_EQ(run("FCALL g x"), "-ERR Function not found|");
  EXPECT_EQ(run("FCALL f x"), "-ERR Bad number of keys provided|");
  EXPECT_EQ(run("FCALL f 1"), "-ERR Number of keys can't be greater than number of args|");
  EXPECT_EQ(run("FCALL f -1 k"), "-ERR Number of keys can't be negative|");
  EXPECT_EQ(run("COMMAND GETKEYS FCALL f 2 a b c"), "*2|$1|a|$1|b|");
}

TEST_F(Functions, MayMoveFromOneLibraryToAnotherInAPayloadOfThePrimary) {
  load(simple("one", {"f"}));
  load(simple("two", {"g"}));
  const std::string moved = payload();
  send({"FUNCTION", "FLUSH"});
  load(simple("one", {"x"}));
  load(simple("two", {"f"}));
  replication.replica = true;
  server::Session primary(1);
  node.execute_from_primary(primary, std::vector<std::string_view>{"FUNCTION", "RESTORE", moved, "REPLACE"});
  replication.replica = false;
  EXPECT_EQ(run("FCALL f 0") + run("FCALL g 0"), "$3|one|$3|two|");
}

TEST_F(Functions, ShareWhatTheirLibraryRemembers) {
  load(code("l",
            "local n = 0\n"
            "redis.register_function('add', function() n = n + 1 return n end)\n"
            "redis.register_function('get', function() return n end)"));
  run("FCALL add 0");
  run("FCALL add 0");
  EXPECT_EQ(run("FCALL get 0"), ":2|");
  load(simple("other", {"f"}));
  EXPECT_EQ(run("FCALL get 0"), ":2|");
}

TEST_F(Functions, SeeOtherGlobalsThanWhileTheyAreLoaded) {
  constexpr std::string_view kUnknown = "Script attempted to access nonexistent global variable";
  EXPECT_EQ(refusal("math.random()"), fmt::format("user_function:2: {} 'math'|", kUnknown));
  EXPECT_EQ(refusal("redis.call('get', 'a')"), fmt::format("user_function:2: {} 'call'|", kUnknown));
  EXPECT_EQ(refusal("a = 1"), "user_function:2: Attempt to modify a readonly table|");
  EXPECT_EQ(refusal("redis.a = 1"), "user_function:2: Attempt to modify a readonly table|");
  load(code("l",
            "local early = redis\n"
            "redis.register_function('now', function() return {type(math.random), type(redis.call)} end)\n"
            "redis.register_function('none', function() return redis.register_function end)\n"
            "redis.register_function('keys', function() return KEYS end)\n"
            "redis.register_function('again', function() early.register_function('x', function() end) end)\n"
            "redis.register_function('change', function() early.x = 1 end)"));
  EXPECT_EQ(run("FCALL now 0"), "*2|$8|function|$8|function|");
  EXPECT_EQ(run("FCALL none 0"), "$-1|");
  EXPECT_EQ(run("FCALL keys 0"),
            fmt::format("-ERR user_function:5: {} 'KEYS' script: keys, on @user_function:5.|", kUnknown));
  EXPECT_THAT(run("FCALL again 0"), ::testing::HasSubstr("can only be called on FUNCTION LOAD command script: again"));
  EXPECT_THAT(run("FCALL change 0"), ::testing::HasSubstr("Attempt to modify a readonly table"));
}

TEST_F(Functions, MayUseTheNamesOfValkey) {
  EXPECT_EQ(load(code("l",
                      "local name = server.SERVER_NAME\n"
                      "server.register_function('f', function() return {name, server.call('incr', 'n')} end)")),
            "$1|l|");
  EXPECT_EQ(run("FCALL f 0"), "*2|$6|valkey|:1|");
  EXPECT_THAT(refusal("server.call('ping')"), ::testing::HasSubstr("nonexistent global variable 'call'"));
}

TEST_F(Functions, ReturnTheirMemoryWhenTheyAreDeleted) {
  load(code("l", "local kept redis.register_function('f', function() kept = string.rep('x', 2e7) end)"));
  run("FCALL f 0");
  node.collect_script_garbage(Instant::max());
  EXPECT_GT(node.script_memory(), 20'000'000U);
  EXPECT_EQ(run("FUNCTION DELETE l"), "+OK|");
  node.collect_script_garbage(Instant::max());
  EXPECT_LT(node.script_memory(), 3u << 20);
}

TEST_F(Functions, AreRegisteredInTwoForms) {
  load(code("l",
            "redis.register_function{function_name='f', callback=function() return 1 end, description='d', "
            "flags={'allow-stale', 'NO-WRITES'}}"));
  EXPECT_EQ(
      run("FUNCTION LIST"),
      "*1|*6|$12|library_name|$1|l|$6|engine|$3|LUA|$9|functions|*1|*6|$4|name|$1|f|$11|description|$1|d|$5|flags|"
      "*2|+no-writes|+allow-stale|");
  EXPECT_EQ(refusal("redis.register_function()"), "wrong number of arguments to redis.register_function|");
  EXPECT_EQ(refusal("redis.register_function(nil, function() end)"),
            "first argument to redis.register_function must be a string|");
  EXPECT_EQ(refusal("redis.register_function('f', 1)"),
            "second argument to redis.register_function must be a function|");
  EXPECT_EQ(refusal("redis.register_function('f-', function() end)"),
            "Library names can only contain letters, numbers, or underscores(_) and must be at least one character "
            "long|");
  EXPECT_EQ(refusal("for i = 1, 2 do redis.register_function('f', function() end) end"),
            "Function already exists in the library|");
  const auto named = [&](std::string_view fields) {
    return refusal(fmt::format("redis.register_function{{{}}}", fields));
  };
  EXPECT_EQ(named("callback=function() end"), "redis.register_function must get a function name argument|");
  EXPECT_EQ(named("function_name='f'"), "redis.register_function must get a callback argument|");
  EXPECT_EQ(named("function_name='f', callback=1"),
            "callback argument given to redis.register_function must be a function|");
  EXPECT_EQ(named("function_name={}"), "function_name argument given to redis.register_function must be a string|");
  EXPECT_EQ(named("flags=1"), "flags argument to redis.register_function must be a table representing function flags|");
  EXPECT_EQ(named("flags={'what'}"), "unknown flag given|");
  EXPECT_EQ(named("what=1"), "unknown argument given to redis.register_function|");
  EXPECT_EQ(run("FUNCTION STATS"),
            "*4|$14|running_script|$-1|$7|engines|*2|$3|LUA|*4|$15|libraries_count|:1|$15|functions_count|:1|");
}

TEST_F(Functions, ComeFromACodeThatNamesItself) {
  const auto load_as = [&](std::string_view text) { return send({"FUNCTION", "LOAD", text}); };
  EXPECT_EQ(load_as("return 1"), "-ERR Missing library metadata|");
  EXPECT_EQ(load_as("#!lua name=a"), "-ERR Invalid library metadata|");
  EXPECT_EQ(load_as("#!lua\n"), "-ERR Library name was not given|");
  EXPECT_EQ(load_as("#!lua name=a name=b\n"), "-ERR Invalid metadata value, name argument was given multiple times|");
  EXPECT_EQ(load_as("#!lua name=a x=y\n"), "-ERR Invalid metadata value given: x=y|");
  EXPECT_EQ(load_as("#!what name=a\n"), "-ERR Engine 'what' not found|");
  EXPECT_EQ(load_as("#!lua name=a\nx="),
            "-ERR Error compiling function: user_function:2: unexpected symbol near '<eof>'|");
  EXPECT_EQ(load_as("#!LUA name=\"a\"\n"), "-ERR No functions registered|");
  EXPECT_EQ(send({"FUNCTION", "LOAD", "x", "y"}), "-ERR Unknown option given: x|");
}

// Moves on by itself.
class RestlessClock final : public Clock {
 public:
  Instant now() const override { return at_ += Seconds(1); }
  WallTime wall_now() const override { return {}; }

 private:
  mutable Instant at_{};
};

TEST_F(Functions, MayNotTakeLongToLoadUnlessTheyCameFromAFile) {
  const RestlessClock restless;
  Libraries libraries(restless, random, size_t{1} << 30);
  const std::string endless = code("l", "while true do end");
  EXPECT_EQ(libraries.load(endless, false).error().text, "ERR Error registering functions: ERR FUNCTION LOAD timeout");
  const std::string slow = code("l", "for i = 1, 5e6 do end redis.register_function('f', function() end)");
  EXPECT_FALSE(libraries.load(slow, false));
  libraries.add({slow});
  EXPECT_NE(libraries.find("f"), nullptr);
}

TEST_F(Functions, StayAsTheyAreIfALoadFails) {
  load(simple("one", {"f", "g"}));
  load(simple("two", {"h"}));
  EXPECT_EQ(send({"FUNCTION", "LOAD", simple("one", {"x"})}), "-ERR Library 'one' already exists|");
  EXPECT_EQ(load(simple("one", {"x", "H"})), "-ERR Function H already exists|");
  EXPECT_EQ(load(code("one", "redis.register_function('x', function() end) x = 1")).substr(0, 5), "-ERR ");
  EXPECT_EQ(run("FCALL f 0"), "$3|one|");
  EXPECT_EQ(run("FCALL x 0"), "-ERR Function not found|");
  EXPECT_EQ(load(simple("one", {"g", "x"})), "$3|one|");
  EXPECT_EQ(run("FCALL f 0"), "-ERR Function not found|");
  EXPECT_EQ(run("FCALL x 0"), "$3|one|");
  EXPECT_EQ(run("FUNCTION DELETE One"), "-ERR Library not found|");
  EXPECT_EQ(run("FUNCTION DELETE one"), "+OK|");
  EXPECT_EQ(run("FCALL x 0"), "-ERR Function not found|");
  EXPECT_EQ(run("FUNCTION FLUSH what"), "-ERR FUNCTION FLUSH only supports SYNC|ASYNC option|");
  EXPECT_EQ(run("FUNCTION FLUSH"), "+OK|");
  EXPECT_EQ(run("FUNCTION LIST"), "*0|");
}

TEST_F(Functions, AreRestoredTogetherOrNotAtAll) {
  load(simple("one", {"f"}));
  load(simple("two", {"g"}));
  const std::string both = payload();
  EXPECT_EQ(send({"FUNCTION", "RESTORE", both}), "-ERR Library one already exists|");
  EXPECT_EQ(send({"FUNCTION", "RESTORE", both, "x"}),
            "-ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.|");
  EXPECT_EQ(send({"FUNCTION", "RESTORE", both.substr(1), "FLUSH"}), "-ERR DUMP payload version or checksum are wrong|");
  run("FUNCTION DELETE one");
  run("FUNCTION DELETE two");
  load(simple("three", {"g"}));
  EXPECT_EQ(send({"FUNCTION", "RESTORE", both, "REPLACE"}), "-ERR Function g already exists|");
  EXPECT_EQ(run("FCALL f 0"), "-ERR Function not found|");
  EXPECT_EQ(run("FCALL g 0"), "$5|three|");
  EXPECT_EQ(send({"FUNCTION", "RESTORE", both, "FLUSH"}), "+OK|");
  EXPECT_EQ(run("FCALL g 0"), "$3|two|");
  // A function may move from one library to another.
  load(simple("one", {"x"}));
  load(simple("two", {"f"}));
  EXPECT_EQ(send({"FUNCTION", "RESTORE", both, "REPLACE"}), "+OK|");
  EXPECT_EQ(run("FCALL f 0"), "$3|one|");
}

TEST_F(Functions, AreRestoredFromWhatRedisDumps) {
  using namespace std::string_literals;
  const std::string text = "#!lua name=one\nredis.register_function(\"one\", function() return 1 end)";
  const std::string dump = "\xF5\x40\x46"s + text + "\x0A\0\xBA\x6B\x02\xB5\x97\xEB\x0C\xAA"s;
  EXPECT_EQ(send({"FUNCTION", "RESTORE", dump}), "+OK|");
  EXPECT_EQ(run("FCALL one 0"), ":1|");
  config.rdb_compression = false;
  node.configure(config);
  EXPECT_EQ(payload(), dump);
}

TEST_F(Functions, AreToldToLogAndReplicasAsCommands) {
  const std::string text = simple("one", {"f"});
  load(text);
  EXPECT_EQ(effects(), Lines{"0: FUNCTION LOAD REPLACE " + text});
  run("FUNCTION DELETE one");
  run("FUNCTION DELETE one");
  run("FUNCTION FLUSH SYNC");
  EXPECT_EQ(effects(), (Lines{"0: FUNCTION DELETE one", "0: FUNCTION FLUSH SYNC"}));
  load(code("l", "redis.register_function('f', function(k) return redis.call('set', k[1], 1) end)"));
  effects();
  run("FCALL f 1 a");
  EXPECT_EQ(effects(), Lines{"0: set a 1"});
}

TEST_F(Functions, OfALogOrAPrimaryAreKeptEvenIfTheyCannotBeLoaded) {
  const std::string good = simple("good", {"f"}), bad = "#!lua name=bad\nx=", clash = simple("clash", {"f"});
  server::Session stream(1);
  for (const std::string& text : {good, bad, clash}) {
    EXPECT_TRUE(node.execute_from_log(stream, std::vector<std::string_view>{"FUNCTION", "LOAD", text}));
  }
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(run("FCALL f 0"), "$4|good|");
  EXPECT_THAT(node.libraries().codes(), ElementsAre(bad, clash, good));
  node.libraries().replace({good, bad});
  EXPECT_THAT(node.libraries().codes(), ElementsAre(bad, good));
  EXPECT_EQ(run("FCALL f 0"), "$4|good|");
  EXPECT_EQ(load(simple("bad", {"now"})), "$3|bad|");
  EXPECT_EQ(run("FCALL now 0"), "$3|bad|");
  replication.replica = true;
  node.execute_from_primary(stream, std::vector<std::string_view>{"FUNCTION", "DELETE", "bad"});
  EXPECT_THAT(node.libraries().codes(), ElementsAre(good));
  EXPECT_EQ(node.statistics().counters.unexpected_error_replies, 0u);
}

TEST_F(Functions, AreJudgedByTheirFlagsBeforeTheyStart) {
  load(code("l",
            "redis.register_function('w', function() return redis.call('set', 'a', 1) end)\n"
            "redis.register_function{function_name='r', flags={'no-writes'}, callback=function() return 1 end}\n"
            "redis.register_function{function_name='lie', flags={'no-writes'}, callback=function() return "
            "redis.call('set', 'a', 1) end}"));
  EXPECT_EQ(run("FCALL_RO w 0"), "-ERR Can not execute a script with write flag using *_ro command.|");
  EXPECT_EQ(run("FCALL_RO r 0"), ":1|");
  EXPECT_THAT(run("FCALL lie 0"),
              ::testing::StartsWith("-ERR Write commands are not allowed from read-only scripts. script: lie"));
  replication.replica = true;
  EXPECT_EQ(run("FCALL w 0"), "-READONLY You can't write against a read only replica.|");
  EXPECT_EQ(run("FCALL r 0"), ":1|");
  EXPECT_EQ(run("FUNCTION FLUSH"), "-READONLY You can't write against a read only replica.|");
}

TEST_F(Functions, HaveTheCallersPermissions) {
  load(code("l", "redis.register_function('f', function(k) return redis.pcall('set', k[1], 1) end)"));
  run("ACL SETUSER u on nopass +fcall +set ~k*");
  server::Session& limited = connect();
  run(limited, "AUTH u x");
  EXPECT_EQ(run(limited, "FCALL f 1 k"), "+OK|");
  EXPECT_TRUE(run(limited, "FCALL f 1 x").starts_with("-NOPERM "));
  EXPECT_TRUE(run(limited, "FUNCTION LIST").starts_with("-NOPERM "));
  run("ACL SETUSER u -set");
  EXPECT_THAT(run(limited, "FCALL f 1 k"), ::testing::HasSubstr("can't run this command"));
}

TEST_F(Functions, MayNotBeChangedByScripts) {
  load(simple("l", {"f"}));
  EXPECT_THAT(run("EVAL \"return redis.call('fcall', 'f', 0)\" 0"), ::testing::HasSubstr("not allowed from script"));
  config.debug = NodeConfig::Allow::yes;
  node.configure(config);
  run("DEBUG SET-DISABLE-DENY-SCRIPTS 1");
  for (const char* command : {"'fcall', 'f', 0", "'function', 'flush'", "'function', 'delete', 'l'"}) {
    EXPECT_THAT(run(fmt::format("EVAL \"return redis.call({})\" 0", command)),
                ::testing::HasSubstr("not allowed from script"));
  }
  EXPECT_EQ(run("FCALL f 0"), "$1|l|");
}

TEST_F(Functions, AreCountedInMemory) {
  const uint64_t before = node.script_memory();
  load(simple("l", {"f"}));
  EXPECT_GT(node.script_memory(), before);
  EXPECT_GT(node.libraries().set().bytes(), 50u);
  run("FUNCTION FLUSH SYNC");
  EXPECT_EQ(node.libraries().set().bytes(), 0u);
  EXPECT_EQ(node.script_memory(), before);
}

}  // namespace
}  // namespace holdfast::node
