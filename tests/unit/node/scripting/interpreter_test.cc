#include "node/scripting/interpreter.h"

#include <gtest/gtest.h>

#include "tests/unit/node/scripting/script_fixture.h"

namespace holdfast::node::scripting::testing {
namespace {

class Scripts : public ScriptTest {};

TEST_F(Scripts, ValuesBecomeReplies) {
  EXPECT_EQ(run("return {1, 2, 3.7, nil, 5}"), "*3|:1|:2|:3|");
  EXPECT_EQ(run("return {-3.99, 'a', true, false, {}}"), "*5|:-3|$1|a|:1|$-1|*0|");
  EXPECT_EQ(run("return 1e300"), ":-9223372036854775808|");
  EXPECT_EQ(run("return 0/0"), ":-9223372036854775808|");
  EXPECT_EQ(run("return nil"), "$-1|");
  EXPECT_EQ(run("return function() end"), "$-1|");
  EXPECT_EQ(run("return 1, 2"), ":1|");
  EXPECT_EQ(run("return {1, {err = 'E x'}, {ok = 'fine'}}"), "*3|:1|-E x|+fine|");
  EXPECT_EQ(run("return {err = {1}, ok = 'x'}"), "+x|");
  EXPECT_EQ(run("return {ok = 5}"), "*0|");
  EXPECT_EQ(run("return {ok = 'a\\r\\nb'}"), "+a  b|");
  EXPECT_EQ(run("return {double = 3.5}"), "$3|3.5|");
  EXPECT_EQ(run("return {map = {a = 1}}"), "*2|$1|a|:1|");
  EXPECT_EQ(run("return {set = {a = 1}}"), "*1|$1|a|");
  EXPECT_EQ(run("return {big_number = '12\\r3'}"), "$4|12 3|");
  EXPECT_EQ(run("return {verbatim_string = {string = 'a', format = 'txt'}}"), "$1|a|");
  EXPECT_EQ(run("return setmetatable({}, {__index = function() return redis.call('set') end})"), "*0|");
  EXPECT_TRUE(commands.calls.empty());
  client_protocol = 3;
  EXPECT_EQ(run("return {double = 3.5}"), ",3.5|");
  EXPECT_EQ(run("return {map = {a = 1}}"), "%1|$1|a|:1|");
  EXPECT_EQ(run("return {set = {a = 1}}"), "~1|$1|a|");
  EXPECT_EQ(run("return {big_number = '123'}"), "(123|");
  EXPECT_EQ(run("return {verbatim_string = {string = 'a', format = 'text'}}"), "=5|tex:a|");
  EXPECT_EQ(run("return {verbatim_string = {string = 'a'}}"), "*0|");
  EXPECT_EQ(run("return {true, false, nil}"), "*2|:1|_|");
  EXPECT_EQ(run("redis.setresp(3) return {true, false}"), "*2|#t|#f|");
}

TEST_F(Scripts, ATableInItselfEndsInAnError) {
  const std::string reply = run("local a = {} a[1] = a return a");
  EXPECT_TRUE(reply.ends_with("*1|-ERR reached lua stack limit|"));
}

TEST_F(Scripts, RepliesBecomeValues) {
  const auto type_of = [&](std::string reply, std::string field = "") {
    commands.next_reply = reply;
    return run("local r = redis.call('x') return type(r" + field + ") .. ' ' .. tostring(r" + field + ")");
  };
  EXPECT_EQ(type_of(":5\r\n"), "$8|number 5|");
  EXPECT_EQ(type_of("$2\r\nab\r\n"), "$9|string ab|");
  EXPECT_EQ(type_of("$-1\r\n"), "$13|boolean false|");
  EXPECT_EQ(type_of("*-1\r\n"), "$13|boolean false|");
  EXPECT_EQ(type_of("+OK\r\n", ".ok"), "$9|string OK|");
  EXPECT_EQ(type_of("*2\r\n:1\r\n*1\r\n$1\r\na\r\n", "[2][1]"), "$8|string a|");
  EXPECT_EQ(commands.protocols.back(), 2);
  const auto type_in_3 = [&](std::string reply, std::string field = "") {
    commands.next_reply = reply;
    return run("redis.setresp(3) local r = redis.call('x') return type(r" + field + ") .. ' ' .. tostring(r" + field +
               ")");
  };
  EXPECT_EQ(type_in_3("_\r\n"), "$7|nil nil|");
  EXPECT_EQ(commands.protocols.back(), 3);
  EXPECT_EQ(type_in_3("#t\r\n"), "$12|boolean true|");
  EXPECT_EQ(type_in_3(",1.5\r\n", ".double"), "$10|number 1.5|");
  EXPECT_EQ(type_in_3("(12\r\n", ".big_number"), "$9|string 12|");
  EXPECT_EQ(type_in_3("%1\r\n$1\r\na\r\n:7\r\n", ".map.a"), "$8|number 7|");
  EXPECT_EQ(type_in_3("~1\r\n$1\r\na\r\n", ".set.a"), "$12|boolean true|");
  EXPECT_EQ(type_in_3("=5\r\ntxt:a\r\n", ".verbatim_string.format"), "$10|string txt|");
  EXPECT_EQ(type_in_3("|1\r\n+a\r\n+b\r\n:7\r\n"), "$8|number 7|");
}

TEST_F(Scripts, NumbersReachCommandsWithSeventeenDigits) {
  run("redis.call('set', 0.1, 1e15, 1e14, -1/math.huge, 1/0, 12345678901234567890, 'x', 100)");
  EXPECT_EQ(commands.calls.back(),
            "set 0.10000000000000001 1000000000000000 100000000000000 -0 inf 1.2345678901234567e+19 x 100");
#ifdef __x86_64__  // See docs/differences.md.
  run("redis.call('set', -0.0)");
  EXPECT_EQ(commands.calls.back(), "set -0");
#endif
}

TEST_F(Scripts, ABackslashThatMeansNothingIsLeftOut) {
  EXPECT_EQ(run(R"(return 'a\.b\x\z\/\u{41}')"), "$11|a.bxz/u{41}|");
  EXPECT_EQ(run(R"(return "\65\t\\.\"'" .. '\'"\.')"), "$9|A\t\\.\"''\".|");
  EXPECT_EQ(run("-- it's \\.\nreturn [[\\.]] .. [==[\\\"]]\\.]==] --[[ ' \\. ]] .. '\\.'"), "$9|\\.\\\"]]\\..|");
  EXPECT_EQ(run("local t = {5} return t[t[1] - 4] .. '\\-'"), "$2|5-|");
  EXPECT_EQ(run(R"(return loadstring("return '\\.'")())"), "$1|.|");
  EXPECT_TRUE(run("return '\\").starts_with("ERR Error compiling script"));
}

TEST_F(Scripts, FunctionsWithDotsHaveTheTableArg) {
  EXPECT_EQ(run("local function f(...) return arg.n end return f(1, nil, 3)"), ":3|");
  EXPECT_EQ(run("local t = {} function t.f(a, ...) (type)(a) return #arg end return t.f(1, 2, 3)"), ":2|");
  EXPECT_EQ(run("local arg = 'mine' local f = function(a) return arg end return f(...) -- function(...)"), "$4|mine|");
  EXPECT_EQ(run("return 'function(...) arg'"), "$17|function(...) arg|");
}

TEST_F(Scripts, NumbersAreWrittenAsByC) {
  EXPECT_EQ(run("return string.format('%.2f %.0f %5.1e %g %%f %d', 0.125, 2.5, 0.25, 1e20, 3)"),
            "$25|0.12 2 2.5e-01 1e+20 %f 3|");
  EXPECT_EQ(run("return string.format('%.99f', 1e308):len()"), ":409|");
  EXPECT_EQ(run("return {tostring(math.log(8, 2)):sub(1, 5), ('x'):rep(3, ',')}"), "*2|$5|2.079|$3|xxx|");
}

TEST_F(Scripts, AStepOfZeroLeadsDown) {
  for (const char* step : {"0", "00", "-0", "tonumber('0')", "'0'", "#{}", "({0, 5})[1]", "0 --[[ do ]]",
                           "(function() while true do return 0 end end)()"}) {
    EXPECT_EQ(run(fmt::format("for i = 1, 3, {} do return i end return 'none'", step)), "$4|none|") << step;
    EXPECT_EQ(run(fmt::format("for i = 3, 1, {} do return i end return 'none'", step)), ":3|") << step;
  }
  EXPECT_EQ(run("local n, by = 0, {2, -3} for i = 1, 9, by[1] do for j = i, 1, by[2] do n = n + j end end return n"),
            ":41|");
  EXPECT_EQ(run("local n = 0 for _, i in ipairs({5, 7}) do for j = 1, i do n = n + 1 end end return n"), ":12|");
}

TEST_F(Scripts, WhatIsMissingIsNoPartOfAText) {
  for (const char* missing : {"nil", "false", "{}"}) {
    for (const char* directive : {"%s", "%q", "%10s"}) {
      const std::string reply =
          run(fmt::format("local key = string.format('user:{}', {}) return key", directive, missing));
      EXPECT_NE(reply.find("bad argument #2 to 'format' (string expected, got "), std::string::npos) << reply;
    }
  }
  EXPECT_EQ(run("return string.format('%s|%.1s|%q', 1.5, 'ab', 2)"), "$9|1.5|a|\"2\"|");
}

TEST_F(Scripts, NumbersAreComparedAndRoundedAsByRedis) {
  EXPECT_EQ(
      run("local none = 0 / 0 return {math.max(0, none), math.min(0, none), math.max(2, '7', 3), math.min(2, '7', 3)}"),
      "*4|:0|:0|:7|:2|");
  EXPECT_EQ(run("local none = math.max(0 / 0, 0) return none == none"), "$-1|");
  EXPECT_EQ(run("return {tostring(math.ceil(-2 / 3)), tostring(math.ceil(0.5)), tostring(math.ceil(-1.5))}"),
            "*3|$2|-0|$1|1|$2|-1|");
  EXPECT_EQ(run("return math.deg(0.1) == 5.7295779513082321"), ":1|");
}

TEST_F(Scripts, ErrorsNameTheScriptAndItsLine) {
  const auto script = [](std::string_view text, int line) {
    return fmt::format(" script: {}, on @user_script:{}.|", to_hex(sha1(text)), line);
  };
  EXPECT_EQ(run("error('boom')"), "-ERR user_script:1: boom" + script("error('boom')", 1));
  EXPECT_EQ(run("error({err='TBL boom'})"), "-TBL boom" + script("error({err='TBL boom'})", 1));
  EXPECT_EQ(run("#!lua\n\n error('x')"), "-ERR user_script:3: x" + script("#!lua\n\n error('x')", 3));
  EXPECT_EQ(error("error()"), "-ERR nil");
  EXPECT_EQ(error("error(true)"), "-ERR true");
  EXPECT_EQ(error("error({})"), "-ERR unknown error");
  EXPECT_EQ(error("error('a\\nb')"), "-ERR user_script:1: a b");
  EXPECT_EQ(error("local a return a.b"), "-ERR user_script:1: attempt to index local 'a' (a nil value)");
  commands.next_reply = "-ERR no\r\n";
  EXPECT_EQ(run("local function f()\n redis.call('x')\n end\n f()").substr(56), ", on @user_script:2.|");
  for (const char* text : {"local function f()\n return redis.call('x') end\n return {f()}",
                           "--[[ return redis.call( ]]\nreturn\tredis.call('x') or 5",
                           "\nlocal s = 'return redis.call(' return redis.call(s), 7"}) {
    EXPECT_EQ(run(text), "-ERR no" + script(text, 2));
  }
  EXPECT_EQ(run("return 'return redis.call(' .. [[return redis.call(]]"), "$36|return redis.call(return redis.call(|");
  EXPECT_EQ(error("return cjson.decode()"), "-ERR user_script:1: bad argument #1 to 'decode' (expected 1 argument)");
  EXPECT_EQ(error("return string.format('%d')"), "-ERR user_script:1: bad argument #2 to 'format' (no value)");
  EXPECT_EQ(run("return redis.pcall('x')"), "-ERR no|");
  EXPECT_EQ(run("return {err = 'MY two\\nlines\\r\\n'}"), "-MY two lines|");
  EXPECT_EQ(run("return {err = '\\n'}"), "-|");
  EXPECT_EQ(run("local ok, e = pcall(redis.call, 'x') return {type(e), e}"), "*2|$6|string|$6|ERR no|");
  EXPECT_EQ(run("local ok, e = pcall(error, {err = {code = 5}}) return e.err.code"), ":5|");
  EXPECT_EQ(run("return select('#', pcall(error, {}))"), ":3|");
  EXPECT_EQ(error("coroutine.wrap(function() redis.call('x') end)()"), "-ERR no");
}

TEST_F(Scripts, MistakesInTheTextAreToldByCompiling) {
  EXPECT_EQ(run("syntax error here"),
            "ERR Error compiling script (new function): user_script:1: '=' expected near 'error'");
  EXPECT_EQ(run("#!lua"), "ERR Invalid script shebang");
  EXPECT_EQ(run("#!perl\n"), "ERR Unexpected engine in script shebang: #!perl");
  EXPECT_EQ(run("#!lua name=x\n"), "ERR Unknown lua shebang option: name=x");
  EXPECT_EQ(run("#!lua flags=allow-oom,what\n"), "ERR Unexpected flag in script shebang: what");
  EXPECT_EQ(scripts.size(), 0u);
}

TEST_F(Scripts, TheFirstLineDeclaresFlags) {
  EXPECT_FALSE((*scripts.evaluate("return 1"))->flags.declared);
  const ScriptFlags none = (*scripts.evaluate("#!lua\nreturn 1"))->flags;
  EXPECT_TRUE(none.declared && !none.no_writes && !none.needs_no_memory() && !none.allow_stale);
  const ScriptFlags flags = (*scripts.evaluate("#!lua flags=no-writes,allow-stale\nreturn 1"))->flags;
  EXPECT_TRUE(flags.no_writes && flags.needs_no_memory() && flags.allow_stale);
}

TEST_F(Scripts, TableSortNeedsNoFunctionForNumbersAndTexts) {
  const std::string compare = R"(
    local other = {}
    for i, value in ipairs(t) do other[i] = value end
    table.sort(t)
    table.sort(other, function(a, b) return a < b end)
    for i, value in ipairs(other) do if t[i] ~= value then return i end end
    return #t)";
  EXPECT_EQ(run("local t = {} for i = 1, 20000 do t[i] = math.random(9999) / 8 - 500 end t[5] = -1/0" + compare),
            ":20000|");
  EXPECT_EQ(run("local t = {} for i = 1, 20000 do t[i] = ('\\0\\200a'):rep(i % 3) .. math.random(999) end" + compare),
            ":20000|");
  EXPECT_EQ(run("local t = {'B', 'a', '', 'A', '\\255', 'a\\0'} table.sort(t) return table.concat(t, ',')"),
            std::string("$11|,A,B,a,a\0,\xff|", 16));
  EXPECT_EQ(error("table.sort({2, 1, 'a'})"), "-ERR attempt to compare string with number");
  EXPECT_EQ(run("local t = {2, 1, n = 3} table.sort(t, nil) return t"), "*2|:1|:2|");
}

// Lua 5.1 takes these, LuaJIT does not.
TEST_F(Scripts, MayBeLongerThanLuaJitTakes) {
  const auto repeat = [](int count, std::string_view line) {
    std::string text;
    for (int i = 0; i < count; ++i) text += fmt::format(fmt::runtime(line), i) + "\n";
    return text;
  };
  const std::string calls = repeat(40000, "redis.call('set', 'k{0}', 'v{0}')");
  run(calls);
  ASSERT_EQ(commands.calls.size(), 40000u);
  EXPECT_EQ(commands.calls.front(), "set k0 v0");
  EXPECT_EQ(commands.calls.back(), "set k39999 v39999");

  const std::string sums = "local n = 0\n" + repeat(40000, "n = n + #'x{0}' if n == 'y{0}' then return 'no', {0} end");
  EXPECT_EQ(run(sums + "return n"), ":228890|");
  EXPECT_EQ(run("local function f() " + sums + "end return {f()}"), "*0|");
  EXPECT_EQ(run("local n = 0 local function f(a)\n" +
                repeat(40000, "n = n + #'x{0}' if a == 'y{0}' then return nil, {0}, nil end") +
                "end return {select('#', f('y30000')), (select(2, f('y30000'))), n}"),
            "*3|:3|:30000|:337792|");
  EXPECT_EQ(run("local n = 0 for i = 1, 3 do\n" + repeat(20000, "n = n + #'x{0}'") + "end return n"), ":326670|");
  EXPECT_EQ(run("if #KEYS == 0 then\n" + repeat(20000, "redis.call('set', 'k{0}', 'v{0}')") + "end return 7"), ":7|");
  EXPECT_EQ(error(calls + "local x = nil\n" + repeat(300, "redis.call('set', 'a')") + "error('here')"),
            "-ERR user_script:40302: here");
  const std::string list = run("return {" + repeat(70000, "{{'a{0}'}},") + "}");  // one statement
  EXPECT_NE(list.find("main function has more than 65536 constants"), std::string::npos) << list;
}

TEST_F(Scripts, RedisFunctionsRefuseWrongArguments) {
  EXPECT_EQ(error("redis.call()"), "-ERR Please specify at least one argument for this redis lib call");
  EXPECT_EQ(error("redis.call('get', {})"), "-ERR Lua redis lib command arguments must be strings or integers");
  EXPECT_EQ(run("return redis.pcall('get', {})"), "-ERR Lua redis lib command arguments must be strings or integers|");
  EXPECT_EQ(error("redis.setresp(4)"), "-ERR RESP version must be 2 or 3.");
  EXPECT_EQ(error("redis.set_repl(99)"),
            "-ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  EXPECT_EQ(error("redis.log(9, 'x')"), "-ERR Invalid debug level.");
  EXPECT_EQ(error("redis.sha1hex()"), "-ERR wrong number of arguments");
  EXPECT_EQ(error("redis.acl_check_cmd('unknown')"), "-ERR Invalid command passed to redis.acl_check_cmd()");
  EXPECT_EQ(run("return redis.error_reply(5)"), "-ERR wrong number or type of arguments|");
  EXPECT_TRUE(commands.calls.empty());
}

TEST_F(Scripts, RedisFunctionsDoTheirWork) {
  EXPECT_EQ(run("return redis.sha1hex('')"), "$40|da39a3ee5e6b4b0d3255bfef95601890afd80709|");
  EXPECT_EQ(run("return {redis.acl_check_cmd('get', 'x'), redis.acl_check_cmd('set', 'x')}"), "*2|:1|$-1|");
  EXPECT_EQ(run("redis.log(redis.LOG_WARNING, 'a', 1) return 1"), ":1|");
  EXPECT_EQ(commands.logged, "3a 1");
  EXPECT_EQ(run("redis.log('2', 'b') return 1"), ":1|");
  EXPECT_EQ(commands.logged, "2b");
  EXPECT_EQ(error("redis.log('x', 'b')"), "-ERR First argument must be a number (log level).");
  run("redis.set_repl(redis.REPL_AOF)");
  EXPECT_EQ(commands.reach, "log");
  EXPECT_EQ(run("return redis.error_reply('My Err')"), "-My Err|");
  EXPECT_EQ(run("return redis.error_reply('-MY')"), "-ERR MY|");
  EXPECT_EQ(run("return redis.status_reply('FINE x')"), "+FINE x|");
}

}  // namespace
}  // namespace holdfast::node::scripting::testing
