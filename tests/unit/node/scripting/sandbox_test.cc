// Each rule of the sandbox, tried from inside of it.
#include <gtest/gtest.h>

#include "tests/unit/node/scripting/script_fixture.h"

namespace holdfast::node::scripting::testing {
namespace {

class Sandbox : public ScriptTest {};

constexpr const char* kReadOnly = "Attempt to modify a readonly table";

TEST_F(Sandbox, HasNoWayToTheHost) {
  for (const char* name : {"io", "package", "require", "module", "debug", "jit", "ffi", "dofile", "loadfile", "print",
                           "newproxy", "getfenv", "setfenv"}) {
    EXPECT_EQ(error(fmt::format("return {}", name)),
              fmt::format("-ERR user_script:1: Script attempted to access nonexistent global variable '{}'", name));
    EXPECT_EQ(run(fmt::format("return type(rawget(_G, '{}'))", name)), "$3|nil|");
  }
}

TEST_F(Sandbox, HasOnlyTheClockOfTheOsLibrary) {
  EXPECT_EQ(run("local names = {} for name in pairs(os) do names[#names + 1] = name end return names"), "*1|$5|clock|");
  EXPECT_EQ(run("local start = os.clock() while os.clock() == start do end return os.clock() > start"), ":1|");
}

TEST_F(Sandbox, KeepsGlobalsAsTheyAre) {
  for (const char* write :
       {"x = 1", "redis = 1", "KEYS = {}", "_G = {}", "_G.x = 1", "_G.tostring = nil", "tostring = nil",
        "loadstring('x = 1')()", "coroutine.wrap(function() x = 1 end)()", "function f() end"}) {
    EXPECT_NE(run(write).find(kReadOnly), std::string::npos) << write;
  }
  EXPECT_EQ(error("rawset(_G, 'x', 1)"), fmt::format("-ERR {}", kReadOnly));
  EXPECT_EQ(error("table.insert(_G, 1)"), fmt::format("-ERR {}", kReadOnly));
  EXPECT_EQ(error("setmetatable(_G, {})"), fmt::format("-ERR {}", kReadOnly));
  EXPECT_EQ(error("getmetatable(_G).__index = {}"), fmt::format("-ERR user_script:1: {}", kReadOnly));
  EXPECT_EQ(run("return type(tostring) .. type(redis) .. type(_G.redis)"), "$18|functiontabletable|");
}

TEST_F(Sandbox, KeepsLibrariesAsTheyAre) {
  for (const char* library :
       {"string", "table", "math", "coroutine", "bit", "redis", "server", "cjson", "cmsgpack", "struct", "os"}) {
    EXPECT_EQ(error(fmt::format("{}.x = 1", library)), fmt::format("-ERR user_script:1: {}", kReadOnly));
    EXPECT_EQ(error(fmt::format("for name in pairs({0}) do {0}[name] = nil end {0}.x = 1", library)),
              fmt::format("-ERR user_script:1: {}", kReadOnly));
    EXPECT_EQ(error(fmt::format("rawset({}, 'x', 1)", library)), fmt::format("-ERR {}", kReadOnly));
    EXPECT_EQ(error(fmt::format("table.insert({}, 1)", library)), fmt::format("-ERR {}", kReadOnly));
    EXPECT_EQ(error(fmt::format("table.insert({}, 1, 1)", library)), fmt::format("-ERR {}", kReadOnly));
    EXPECT_EQ(error(fmt::format("setmetatable({}, nil)", library)), fmt::format("-ERR {}", kReadOnly));
    EXPECT_EQ(run(fmt::format("return type(getmetatable({}))", library)), "$7|boolean|");
    run(fmt::format("table.sort({0}) table.remove({0}) table.remove({0}, 1)", library));
    EXPECT_EQ(run(fmt::format("return {{next({})}}", library)), "*0|");
    EXPECT_EQ(run(fmt::format("for name, value in pairs({0}) do if {0}[name] ~= value then return name end end "
                              "return #{0}",
                              library)),
              ":0|");
  }
  EXPECT_TRUE(run("local walk = pairs(redis) return walk({})").starts_with("-ERR "));
  EXPECT_EQ(run("local n = {} for name in pairs(redis) do n[#n + 1] = name end table.sort(n) return n[#n]"),
            "$12|status_reply|");
}

TEST_F(Sandbox, KeepsWhatStringsCanDo) {
  EXPECT_EQ(error("getmetatable('').__index = function() return 1 end"),
            fmt::format("-ERR user_script:1: {}", kReadOnly));
  EXPECT_EQ(error("rawset(getmetatable(''), '__index', {})"), fmt::format("-ERR {}", kReadOnly));
  EXPECT_NE(error("setmetatable('', {})").find("table expected"), std::string::npos);
  EXPECT_EQ(run("return ('x'):rep(3)"), "$3|xxx|");
}

TEST_F(Sandbox, GivesEachRunItsOwnKeysAndArguments) {
  EXPECT_EQ(run("KEYS.seen = 1 ARGV[1] = 'changed' return {KEYS[1], ARGV[1]}", {"k"}, {"a"}), "*2|$1|k|$7|changed|");
  EXPECT_EQ(run("return {tostring(KEYS.seen), #KEYS, #ARGV}"), "*3|$3|nil|:0|:0|");
}

TEST_F(Sandbox, TakesNoBytecode) {
  EXPECT_EQ(run("return type(string.dump(function() end))"), "$6|string|");
  EXPECT_EQ(error("return loadstring(string.dump(function() return 1 end))()"),
            "-ERR user_script:1: attempt to call a nil value");
  EXPECT_EQ(run("local code = string.dump(function() return 1 end) local f = load(function() local c = code code = nil "
                "return c end) "
                "return type(f)"),
            "$3|nil|");
  EXPECT_NE(run("\x1bLJ\x02").find("ERR Error compiling script"), std::string::npos);
}

TEST_F(Sandbox, BoundsWhatTheParserGets) {
  EXPECT_EQ(run("local f, e = loadstring(string.rep(' ', 2 ^ 24 + 1)) return e"), "$22|the source is too long|");
  EXPECT_EQ(run("local f, e = load(function() return '        ' end) return e"), "$22|the source is too long|");
  EXPECT_EQ(run("local f, e = loadstring(string.rep('(', 100000)) return type(e)"), "$6|string|");
  EXPECT_EQ(run("local f, e = loadstring(string.rep('for (', 1000000)) return type(e)"), "$6|string|");
}

TEST_F(Sandbox, ParsesWhatLastsNoLongerThanThat) {
  // The parser may collect garbage at any time: text, name and pieces must stay until it has ended.
  EXPECT_EQ(run("local n = 0 for i = 1, 50 do local left = 200 local f = load(function() left = left - 1 "
                "if left > 0 then collectgarbage('step') return \"x = {'\" .. i * left .. \"'} \" end end, '=' .. i) "
                "if f then n = n + 1 end end return n"),
            ":50|");
  EXPECT_EQ(run("local f = loadstring(('local a = {1} '):rep(150) .. 'error(1)', '=name' .. 7) local ok, e = pcall(f) "
                "return e"),
            "$10|name7:1: 1|");
  EXPECT_EQ(run("local level = ('='):rep(1e6) return loadstring('return [' .. level .. '[x]' .. level .. ']')()"),
            "$1|x|");
  EXPECT_EQ(run("return loadstring('return [' .. ('='):rep(1e6) .. '[x]') == nil"), ":1|");
}

TEST_F(Sandbox, BoundsHowManyValuesThereAre) {
  for (const char* range : {"1, 1e9", "-2^31, 2^31 - 1", "0, 2^31 - 1", "1, 1e7", "-1e7, 1"}) {
    EXPECT_NE(error(fmt::format("return unpack({{}}, {})", range)).find("too many results"), std::string::npos)
        << range;
  }
  EXPECT_EQ(run("return {unpack({}, 2^31 - 1, -2^31)}"), "*0|");
  EXPECT_EQ(run("return select('#', unpack({}, 2^31 - 2, 2^31 - 1))"), ":2|");
}

class SandboxNesting : public ScriptTest, public ::testing::WithParamInterface<const char*> {};

TEST_P(SandboxNesting, EndsInAnErrorInsteadOfTheProcess) {
  EXPECT_TRUE(run(GetParam()).starts_with("-ERR "));
  EXPECT_EQ(run("return 'fine'"), "$4|fine|");
}

INSTANTIATE_TEST_SUITE_P(
    Through, SandboxNesting,
    ::testing::Values(
        "local function f() return (string.gsub('a', 'a', f)) end f()",
        "local function f() return (('a'):gsub('a', f)) end f()",
        "local function f(a, b) table.sort({2, 1}, f) return a < b end f(1, 2)",
        "local function f() coroutine.wrap(f)() end f()",
        "local function f() assert(coroutine.resume(coroutine.create(f))) end f()",
        "local function f() assert(pcall(f)) end f()", "local function f() assert(xpcall(f, error)) end f()",
        "local function f() assert(load(f)) end f()",
        "local t = {} setmetatable(t, {__tostring = function() return tostring(t) .. 'x' end}) t = tostring(t)",
        "local function f() return 1 + f() end f()",
        "local t = {} setmetatable(t, {__index = function(t, k) return t[k + 1] .. 'x' end}) t = t[1]"));

TEST_F(Sandbox, BoundsMemory) {
  interpreter.limit_memory(4 << 20);
  EXPECT_EQ(error("return string.rep('x', 1e8)"), "-ERR not enough memory");
  EXPECT_EQ(error("local t = {} for i = 1, 1e8 do t[i] = i .. 'x' end"), "-ERR not enough memory");
  EXPECT_EQ(error("local s = 'x' while true do s = s .. s end"), "-ERR not enough memory");
  EXPECT_EQ(run("return {pcall(string.rep, 'x', 1e8)}"), "*2|$-1|$17|not enough memory|");
  EXPECT_EQ(run("return #string.rep('x', 1000)"), ":1000|");
}

TEST_F(Sandbox, BoundsWhatASmallTableBecomes) {
  interpreter.limit_memory(16 << 20);
  const std::string bomb = "local t = {string.rep('x', 1000)} for i = 1, 60 do t = {t, t} end ";
  EXPECT_NE(error(bomb + "return cjson.encode(t)").find("too long"), std::string::npos);
  EXPECT_NE(error("local t = {string.rep('x', 1e5)} for i = 1, 14 do t = {t, t, t, t} end return cmsgpack.pack(t)")
                .find("too long"),
            std::string::npos);
  EXPECT_NE(error(bomb + "return t").find("too long"), std::string::npos);
}

TEST_F(Sandbox, AnEndedScriptCannotGoOn) {
  for (const char* script :
       {"while true do end", "while true do pcall(function() while true do end end) end",
        "while true do xpcall(function() while true do end end, function() while true do end end) end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "local function f() return f() end f()",
        "while true do pcall(string.gsub, 'a', 'a', function() while true do end end) end",
        "return string.find(('a'):rep(30000), ('.-'):rep(20) .. 'b')",
        "while true do pcall(string.gsub, ('a'):rep(30000), ('a*'):rep(20) .. 'b', '') end",
        "for a in string.gmatch(('a'):rep(30000), ('.-'):rep(20) .. 'b') do end",
        "local s = ('x'):rep(2 ^ 24) while true do s:upper() end"}) {
    int ticks = 0;
    commands.on_tick = [&]() -> const char* { return ++ticks > 3 ? "Script killed by user." : nullptr; };
    EXPECT_NE(run(script).find("Script killed by user."), std::string::npos) << script;
    commands.on_tick = nullptr;
    EXPECT_EQ(run("local n = 0 for i = 1, 1000000 do n = n + 1 end return n"), ":1000000|");
  }
}

TEST_F(Sandbox, SeesTheTimeWhileItSorts) {
  bool sorts = false;
  commands.answer = [&](const std::string&) {
    sorts = true;
    return "+OK\r\n";
  };
  for (const char* values : {"i * 7919 % 1000003", "'x' .. i * 7919 % 1000003"}) {
    for (const char* order : {"", ", rawequal"}) {
      int ticks = 0;
      sorts = false;
      commands.on_tick = [&]() -> const char* { return sorts && ++ticks > 3 ? "Script killed by user." : nullptr; };
      EXPECT_NE(run(fmt::format("local t = {{}} for i = 1, 1000000 do t[i] = {} end redis.call('x') table.sort(t{})",
                                values, order))
                    .find("Script killed by user."),
                std::string::npos);
      commands.on_tick = nullptr;
    }
  }
}

TEST_F(Sandbox, LeavesNothingOfAScriptToTheNext) {
  EXPECT_EQ(run("math.randomseed(7) cjson.encode_number_precision(3) collectgarbage('stop') redis.setresp(3) return 1"),
            ":1|");
  const std::string first = run("return tostring(math.random())");
  run("math.randomseed(7)");
  EXPECT_NE(run("return tostring(math.random())"), first);
  EXPECT_EQ(run("return cjson.encode(1.23456789)"), "$10|1.23456789|");
  EXPECT_EQ(run("return false"), "$-1|");
  run("return 1");
  for (int i = 0; i < 100; ++i) run("local t = {} for i = 1, 10000 do t[i] = {} end");
  EXPECT_LT(interpreter.memory_bytes(), 20u << 20);
}

TEST_F(Sandbox, GarbageCanBeCollectedInSmallStepsBetweenScripts) {
  lua::State& state = interpreter.state();
  run("return 1");
  EXPECT_FALSE(state.wants_collection());
  for (const char* rest : {"return 1", "error('x')", "return collectgarbage('step')"}) {
    run(std::string("local t = {} for i = 1, 300000 do t[i] = {tostring(i)} end ") + rest);
    ASSERT_GT(interpreter.memory_bytes(), 10u << 20);
    size_t steps = 0;
    while (state.wants_collection()) {
      state.collect_step();
      if (++steps == 500) {
        EXPECT_EQ(run("return redis.sha1hex('')").size(), 45U) << "scripts may run meanwhile";
      }
    }
    EXPECT_GT(steps, 1000U);
    EXPECT_LT(interpreter.memory_bytes(), 2u << 20) << rest;
  }
  run("return 1");
  EXPECT_FALSE(state.wants_collection());
}

TEST_F(Sandbox, ACollectionIncludesTheGarbageOfScriptsThatInterruptIt) {
  constexpr const char* kHeavy = "local t = {} for i = 1, 60000 do t[i] = {i} end";
  lua::State& state = interpreter.state();
  const auto collect = [&](size_t most) {
    size_t steps = 0;
    for (; steps < most && state.wants_collection(); ++steps) state.collect_step();
    return steps;
  };
  run(kHeavy);
  const size_t whole = collect(SIZE_MAX);
  for (size_t tenths = 1; tenths < 10; ++tenths) {
    run(kHeavy);
    collect(whole * tenths / 10);
    run(kHeavy);
    collect(SIZE_MAX);
    EXPECT_LT(interpreter.memory_bytes(), 2u << 20) << tenths;
  }
}

TEST_F(Sandbox, ASeedGivesTheNumbersThatRedisGives) {
  EXPECT_EQ(run("math.randomseed(5) return {math.random(1000), math.random(1000), math.random(5, 9)}"),
            "*3|:525|:273|:8|");
  EXPECT_EQ(run("math.randomseed(-1) return string.format('%.17g', math.random())"), "$18|0.3000257272739083|");
  EXPECT_EQ(run("math.randomseed(2^32 + 5.7) return math.random(-500, 499)"), ":24|");
  for (const char* call : {"0", "3, 1", "1, 2, 3"}) {
    EXPECT_EQ(run(fmt::format("return math.random({})", call)).substr(0, 5), "-ERR ") << call;
  }
}

TEST_F(Sandbox, CommandsAreOutOfReachWhenNoScriptRuns) {
  EXPECT_EQ(run("return redis.call('get', 'k')"), "+OK|");
  // Finalizers would run then: there are none.
  EXPECT_EQ(run("setmetatable({}, {__gc = function() redis.call('set', 'k', 1) end}) return 1"), ":1|");
  EXPECT_EQ(run("collectgarbage() return 1"), ":1|");
  EXPECT_EQ(commands.calls, std::vector<std::string>{"get k"});
}

}  // namespace
}  // namespace holdfast::node::scripting::testing
