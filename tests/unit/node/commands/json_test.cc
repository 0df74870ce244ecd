#include "tests/unit/node/commands/json_fixture.h"

namespace holdfast::node {
namespace {

class JsonCommands : public testing::JsonTest {};

TEST_F(JsonCommands, LegacyReadsReportTheFirstMatchAndWritesTheLastAcceptedOne) {
  store(R"({"x":[6],"y":[6,7,8],"z":"no"})");
  EXPECT_EQ(send("JSON.ARRLEN k $.*"), "*3|:1|:3|$-1|");
  EXPECT_EQ(send("JSON.ARRLEN k .*"), ":1|");
  EXPECT_EQ(send("JSON.ARRLEN k ['z','x']"), "-ERR Path does not exist or not an array|");
  EXPECT_EQ(send("JSON.ARRAPPEND k .* 9"), ":4|");
  EXPECT_EQ(document(), R"({"x":[6,9],"y":[6,7,8,9],"z":"no"})");
  EXPECT_EQ(send("JSON.ARRLEN k $.w"), "*0|");
  EXPECT_EQ(send("JSON.ARRLEN k w"), "-ERR Path does not exist|");
  EXPECT_EQ(unchanged("JSON.ARRAPPEND k w 1"), "-ERR Path does not exist or not an array|");
  EXPECT_EQ(unchanged("JSON.ARRAPPEND k $.z 1"), "*1|$-1|");
}

TEST_F(JsonCommands, MissingKeysHaveRepliesByCommandAndPath) {
  for (const std::string name : {"GET", "TYPE", "RESP", "STRLEN", "ARRLEN", "OBJLEN", "OBJKEYS"}) {
    EXPECT_EQ(send("JSON." + name + " k"), "$-1|");
  }
  for (const std::string line : {"STRLEN k $", "ARRLEN k $", "OBJKEYS k $", "CLEAR k", "ARRPOP k", "NUMINCRBY k . 1"}) {
    EXPECT_EQ(unchanged("JSON." + line), "-ERR could not perform this operation on a key that doesn't exist|");
  }
  EXPECT_EQ(send("JSON.OBJLEN k $"), "-ERR Path does not exist or not an object|");
  EXPECT_EQ(send("JSON.ARRINDEX k $ 4"), "-ERR Path does not exist|");
  EXPECT_EQ(unchanged("JSON.DEL k"), ":0|");
  EXPECT_EQ(send("JSON.DEBUG MEMORY k"), ":0|");
  EXPECT_EQ(send("JSON.DEBUG MEMORY k $"), "*0|");
}

TEST_F(JsonCommands, EveryCommandRefusesOtherTypesAndInvalidPaths) {
  store("[4]");
  run("RPUSH list x");
  for (const char* form : {"GET {}",           "SET {} 1",      "MSET {} 1",      "MERGE {} 1",     "DEL {}",
                           "FORGET {}",        "CLEAR {}",      "TYPE {}",        "TOGGLE {}",      "NUMINCRBY {} 1",
                           "NUMMULTBY {} 1",   "NUMPOWBY {} 1", "STRAPPEND {} 1", "STRLEN {}",      "ARRAPPEND {} 1",
                           "ARRINSERT {} 0 1", "ARRINDEX {} 1", "ARRLEN {}",      "ARRPOP {}",      "ARRTRIM {} 0 0",
                           "OBJKEYS {}",       "OBJLEN {}",     "RESP {}",        "DEBUG MEMORY {}"}) {
    SCOPED_TRACE(form);
    EXPECT_EQ(unchanged("JSON." + fmt::format(fmt::runtime(form), "list $")), "-Existing key has wrong Redis type|");
    EXPECT_TRUE(unchanged("JSON." + fmt::format(fmt::runtime(form), "k $[0")).starts_with("-ERR invalid JSON path"));
  }
  EXPECT_EQ(send("JSON.MGET list k none $[0]"), "*3|$-1|$3|[4]|$-1|");
  EXPECT_EQ(send("JSON.MGET k $[0"), "*1|$-1|");
  EXPECT_EQ(send("JSON.MGET k [1]"), "*1|$-1|");
}

TEST_F(JsonCommands, BadArgumentsChangeNothing) {
  store(R"([4,"s"])");
  for (const std::string line : {"DEL k $[0] $[1]", "CLEAR k $ $", "ARRPOP k $ 0 0", "MSET k $ 1 k $", "GET k SPACE",
                                 "SET k $ 1 FPHA", "STRAPPEND k $ 1 2", "ARRINDEX k $ 1 2 3 4"}) {
    EXPECT_TRUE(unchanged("JSON." + line).starts_with("-ERR wrong number of arguments"));
  }
  EXPECT_EQ(unchanged("JSON.SET k $ 1 XX NX"), "-ERR syntax error|");
  EXPECT_EQ(unchanged("JSON.MERGE k $ 1 NX"), "-ERR syntax error|");
  EXPECT_EQ(unchanged("JSON.GET k FORMAT EXPAND $"), "-ERR the FORMAT argument is not supported|");
  EXPECT_TRUE(unchanged("JSON.ARRAPPEND k $ 1 {").starts_with("-ERR invalid JSON: "));
  EXPECT_EQ(unchanged("JSON.ARRINDEX k $ 4 1.5"), "-Couldn't parse as integer|");
  EXPECT_EQ(unchanged("JSON.NUMINCRBY k $[0] true"), "-bad input number|");
  EXPECT_EQ(unchanged("JSON.STRAPPEND k $[1] []"), "-WRONGTYPE wrong type of path value - expected string|");
}

TEST_F(JsonCommands, GetCombinesAndFormatsPaths) {
  store(R"({"x":[6],"y":{}})");
  EXPECT_EQ(text_of(R"(JSON.GET k y ["x"] y)"), R"({"y":{},"[\"x\"]":[6]})");
  EXPECT_EQ(text_of("JSON.GET k y $.x w"), R"({"y":[{}],"$.x":[[6]],"w":[]})");
  EXPECT_EQ(send("JSON.GET k y w"), "-ERR Path does not exist|");
  EXPECT_EQ(text_of("JSON.GET k $.x indent - $.w newline ; space ~ noescape"),
            R"({;-"$.x":~[;--[;---6;--];-],;-"$.w":~[];})");
}

TEST_F(JsonCommands, SetCreatesOnlyTheLastMemberOfASingularPath) {
  EXPECT_EQ(unchanged("JSON.SET k x 1"), "-ERR new objects must be created at the root|");
  EXPECT_EQ(unchanged("JSON.SET k $ 1 XX"), "$-1|");
  EXPECT_EQ(send(R"(JSON.SET k $ {"x":[{}]} NX)"), "+OK|");
  EXPECT_EQ(send(R"(JSON.SET k x[0]['q"'] 2 NX)"), "+OK|");
  EXPECT_EQ(document(), R"({"x":[{"q\"":2}]})");
  EXPECT_EQ(unchanged("JSON.SET k x 1 NX"), "$-1|");
  EXPECT_EQ(unchanged("JSON.SET k y 1 XX"), "$-1|");
  EXPECT_EQ(unchanged("JSON.SET k y.z 1"), "$-1|");
  EXPECT_EQ(unchanged("JSON.SET k x.z 1"), "$-1|");
  EXPECT_EQ(unchanged("JSON.SET k x[1] 1"), "-ERR array index out of range|");
  EXPECT_EQ(unchanged("JSON.SET k x[*].z 1"), "-Err wrong static path|");
}

TEST_F(JsonCommands, FphaRoundsArraysOfDoublesOnce) {
  EXPECT_EQ(send(R"(JSON.SET k $ {"v":[[1.00001,2.5]],"x":1.00001,"n":[4097]} fpha fp16)"), "+OK|");
  EXPECT_EQ(document(), R"({"v":[[1.0,2.5]],"x":1.00001,"n":[4097]})");
  EXPECT_EQ(text_of("JSON.NUMMULTBY k v[0][0] 1.00001"), "1.00001");
  EXPECT_EQ(send("JSON.SET k $ [0,1.00001] FPHA FP16"), "+OK|");
  EXPECT_EQ(document(), "[0.0,1.0]");
  EXPECT_TRUE(unchanged("JSON.SET k $ [70000.5] FPHA FP16").starts_with("-ERR value out of range"));
}

TEST_F(JsonCommands, MsetSeesItsEarlierAssignments) {
  store(R"({"x":1})");
  EXPECT_EQ(send("JSON.MSET k y {} other $ 1 k y.z [0] k y.z[0] 5 other $ 2 k no.where 1"), "+OK|");
  EXPECT_EQ(document(), R"({"x":1,"y":{"z":[5]}})");
  EXPECT_EQ(text_of("JSON.GET other"), "2");
  EXPECT_EQ(send("JSON.MSET k $ [0,0] k $[*] {} k $[1].a 3"), "+OK|");
  EXPECT_EQ(document(), R"([{},{"a":3}])");
}

TEST_F(JsonCommands, AFailingMsetChangesNoKey) {
  for (const size_t size : {2, 5000}) {
    store(R"({"x":)" + array_of(size, "77") + "}");
    EXPECT_EQ(unchanged("JSON.MSET fresh $ 1 k y 2 k x[*] 3 k x [] k x[1] 4"), "-ERR array index out of range|");
    EXPECT_EQ(unchanged("JSON.MSET k $ {} k y 2 fresh y 1"), "-ERR new objects must be created at the root|");
    EXPECT_EQ(send("EXISTS fresh"), ":0|");
  }
}

TEST_F(JsonCommands, MergeAppliesAPatch) {
  store(R"({"x":{"p":1,"q":2},"y":[1],"z":3})");
  EXPECT_EQ(send(R"(JSON.MERGE k $ {"x":{"p":null,"r":{"s":null}},"y":{"t":[null]},"z":null,"w":null})"), "+OK|");
  EXPECT_EQ(document(), R"({"x":{"q":2,"r":{}},"y":{"t":[null]}})");
  EXPECT_EQ(unchanged(R"(JSON.MERGE k $ {"x":{},"w":null})"), "+OK|");
  EXPECT_EQ(send("JSON.MERGE k x null"), "+OK|");
  EXPECT_EQ(send(R"(JSON.MERGE k z {"p":null})"), "+OK|");
  EXPECT_EQ(document(), R"({"x":null,"y":{"t":[null]},"z":{"p":null}})");
}

TEST_F(JsonCommands, DelAndClearCountEachOutermostValueOnce) {
  store(R"([[1,2],5,0,"s",true,{},6.5])");
  EXPECT_EQ(send("JSON.DEL k $[1,1,-6]"), ":1|");
  EXPECT_EQ(send("JSON.CLEAR k $..*"), ":2|");
  EXPECT_EQ(document(), R"([[],0,"s",true,{},0])");
  EXPECT_EQ(unchanged("JSON.CLEAR k $.*"), ":0|");
  EXPECT_EQ(send("JSON.CLEAR k"), ":1|");
  EXPECT_EQ(unchanged("JSON.DEL k $.*"), ":0|");
  EXPECT_EQ(send("JSON.FORGET k"), ":1|");
  EXPECT_EQ(send("EXISTS k"), ":0|");
}

TEST_F(JsonCommands, ArrayIndexesAreRoundedExceptForInsertion) {
  store(R"([5,6.0,6,{"a":1,"b":2},5])");
  EXPECT_EQ(send("JSON.ARRINDEX k . 6"), ":2|");
  EXPECT_EQ(send(R"(JSON.ARRINDEX k . {"b":2,"a":1} -99 99)"), ":3|");
  EXPECT_EQ(send("JSON.ARRINDEX k . 5 1 0"), ":4|");
  EXPECT_EQ(send("JSON.ARRINDEX k . 5 1 -1"), ":-1|");
  EXPECT_EQ(send("JSON.ARRINDEX k . 6 3 1"), ":-1|");
  EXPECT_EQ(unchanged("JSON.ARRINSERT k . 6 0"), "-ERR index out of bounds|");
  EXPECT_EQ(unchanged("JSON.ARRINSERT k . -6 0"), "-ERR index out of bounds|");
  EXPECT_EQ(send("JSON.ARRINSERT k . -5 3 4"), ":7|");
  EXPECT_EQ(text_of("JSON.ARRPOP k . -9223372036854775808"), "3");
  EXPECT_EQ(text_of("JSON.ARRPOP k . 9223372036854775807"), "5");
  EXPECT_EQ(unchanged("JSON.ARRTRIM k . -99 99"), ":5|");
  EXPECT_EQ(send("JSON.ARRTRIM k . 1 -3"), ":2|");
  EXPECT_EQ(document(), "[5,6.0]");
  EXPECT_EQ(send("JSON.ARRTRIM k . 2 9"), ":0|");
  EXPECT_EQ(unchanged("JSON.ARRPOP k"), "$-1|");
  store("[[1],[],[1]]");
  EXPECT_EQ(unchanged("JSON.ARRINSERT k $.* 1 0"), "-ERR index out of bounds|");
}

TEST_F(JsonCommands, ArithmeticIsExactOrFails) {
  store("[-2,18446744073709551614,0.25,null]");
  EXPECT_EQ(unchanged("JSON.NUMINCRBY k $.* 2"), "-ERR numeric overflow|");
  EXPECT_EQ(unchanged("JSON.NUMMULTBY k [1] 18446744073709551615"), "-ERR numeric overflow|");
  EXPECT_EQ(unchanged("JSON.NUMPOWBY k [0] 18446744073709551615"), "-ERR numeric overflow|");
  EXPECT_EQ(unchanged("JSON.NUMPOWBY k [0] -1"), "-ERR numeric overflow|");
  EXPECT_EQ(unchanged("JSON.NUMPOWBY k $.* 0.5"), "-ERR result is not a number|");
  EXPECT_EQ(text_of("JSON.NUMPOWBY k [0] 63"), "-9223372036854775808");
  EXPECT_EQ(unchanged("JSON.NUMMULTBY k [0] -1"), "-ERR numeric overflow|");
  EXPECT_EQ(text_of("JSON.NUMINCRBY k $[1:] 1"), "[18446744073709551615,1.25,null]");
  EXPECT_EQ(text_of("JSON.NUMMULTBY k [2] 4"), "5.0");
}

TEST_F(JsonCommands, StringsAndNamesAreUnescapedInReplies) {
  store(R"({"a\"":"ü\\","b":false})");
  EXPECT_EQ(send(R"(JSON.STRAPPEND k $.* "\u0041\"")"), "*2|:5|$-1|");
  EXPECT_EQ(send("JSON.STRLEN k .*"), ":5|");
  EXPECT_EQ(send("JSON.OBJKEYS k"), R"(*2|$2|a"|$1|b|)");
  EXPECT_EQ(send("JSON.OBJLEN k"), ":2|");
  EXPECT_EQ(send("JSON.RESP k"), R"(*5|+{|$2|a"|$5|ü\A"|$1|b|+false|)");
  EXPECT_EQ(text_of("JSON.TOGGLE k b"), "true");
  EXPECT_EQ(send("JSON.TOGGLE k $.*"), "*2|$-1|:0|");
}

TEST_F(JsonCommands, Resp3HasNumbersAndWrapsTypes) {
  store(R"([4,0.5,"s",18446744073709551615])");
  run("HELLO 3");
  EXPECT_EQ(send("JSON.NUMMULTBY k [0:3] 3"), "*3|:12|,1.5|_|");
  EXPECT_EQ(send("JSON.NUMINCRBY k [1] 0.2"), "*1|,1.7|");
  EXPECT_EQ(send("JSON.NUMINCRBY k [1] 1"), "*1|,2.7|");
  EXPECT_EQ(send("JSON.NUMMULTBY k x 3"), "*0|");
  EXPECT_EQ(send("JSON.RESP k [3]"), "(18446744073709551615|");
  EXPECT_EQ(send("JSON.TYPE k $[0,1]"), "*1|*2|$7|integer|$6|number|");
  EXPECT_EQ(send("JSON.TYPE k"), "*1|$5|array|");
  EXPECT_EQ(send("JSON.TYPE none"), "*1|_|");
}

TEST_F(JsonCommands, OnlyChangesAbortATransactionThatWatches) {
  store(R"({"x":[]})");
  server::Session& watcher = connect();
  const auto aborts = [&](std::string_view line) {
    run(watcher, "WATCH k");
    send(line);
    run(watcher, "MULTI");
    return run(watcher, "EXEC") == "*-1|";
  };
  EXPECT_FALSE(aborts("JSON.ARRTRIM k x 0 1"));
  EXPECT_FALSE(aborts("JSON.MSET k y 1 k x[0] 1"));
  EXPECT_TRUE(aborts("JSON.ARRAPPEND k x 1"));
}

TEST_F(JsonCommands, KeysAreDeclaredCountedAndExpired) {
  EXPECT_EQ(send("COMMAND GETKEYS JSON.MGET p q r ."), "*3|$1|p|$1|q|$1|r|");
  EXPECT_EQ(send("COMMAND GETKEYS JSON.MSET p . 1 q . 2"), "*2|$1|p|$1|q|");
  EXPECT_EQ(send("COMMAND GETKEYS JSON.DEBUG MEMORY p ."), "*1|$1|p|");
  store("[1]");
  run("PEXPIRE k 10");
  send("JSON.ARRAPPEND k . 2");
  send("JSON.MGET k none k .");
  EXPECT_EQ(node.keys().stats().hits, 2u);
  EXPECT_EQ(node.keys().stats().misses, 1u);
  clock.advance(Millis(11));
  EXPECT_EQ(send("JSON.SET k . 3 NX"), "+OK|");
  EXPECT_EQ(send("TTL k"), ":-1|");
}

TEST_F(JsonCommands, EventsAreNamedAfterTheCommand) {
  config.notify_events = kNotifyKeyspace | kNotifyModule;
  node.configure(config);
  server::Session& listener = connect();
  run(listener, "SUBSCRIBE __keyspace@0__:k");
  const auto event_of = [&](std::string_view line) {
    send(line);
    const std::string message = shown(std::exchange(listener.reply().buffer(), {}));
    return message.empty() ? message : message.substr(message.find("json."));
  };
  EXPECT_EQ(event_of("JSON.MSET k $ [true]"), "json.mset|");
  EXPECT_EQ(event_of("JSON.TOGGLE k $"), "");
  EXPECT_EQ(event_of("JSON.TOGGLE k $[0]"), "json.toggle|");
  EXPECT_EQ(event_of("JSON.FORGET k $[0]"), "json.del|");
}

}  // namespace
}  // namespace holdfast::node
