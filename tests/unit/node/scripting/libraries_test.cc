// cjson, cmsgpack and struct: results and errors are those of redis-server 7.0.15.
#include <gtest/gtest.h>

#include "tests/unit/node/scripting/script_fixture.h"

namespace holdfast::node::scripting::testing {
namespace {

class ScriptLibraries : public ScriptTest {
 protected:
  std::string text(const std::string& expression) {
    const std::string reply = run("local result = " + expression + " return result");  // a tail call has no line
    if (!reply.starts_with('$')) return reply.substr(0, reply.find(" script: "));
    return reply.substr(reply.find('|') + 1, reply.size() - reply.find('|') - 2);
  }
  std::string hex(const std::string& expression) {
    return text("(" + expression + "):gsub('.', function(c) return string.format('%02x', c:byte()) end)");
  }
};

TEST_F(ScriptLibraries, JsonIsWritten) {
  EXPECT_EQ(text("cjson.encode({1, 'a', true, cjson.null, {x = {}}})"), R"([1,"a",true,null,{"x":{}}])");
  EXPECT_EQ(text("cjson.encode({[1] = 1, [2] = 2, [5] = 5})"), "[1,2,null,null,5]");
  EXPECT_EQ(text("cjson.encode({[1.5] = 1})"), R"({"1.5":1})");
  EXPECT_EQ(text(R"(cjson.encode('a/b\\"c\0\t\127\200'))"), R"("a\/b\\\"c\u0000\t\u007f)"
                                                            "\xc8\"");
  EXPECT_EQ(text("cjson.encode({0.1, 1e14, 1e13, 123456789012345678, -5, -1/math.huge})"),
            "[0.1,1e+14,10000000000000,1.2345678901235e+17,-5,-0]");
  EXPECT_EQ(text("cjson.encode(nil)"), "null");
  EXPECT_EQ(text("cjson.encode({[1] = 1, [20] = 5})"),
            "-ERR user_script:1: Cannot serialise table: excessively sparse array");
  EXPECT_EQ(text("cjson.encode({[true] = 1})"),
            "-ERR user_script:1: Cannot serialise boolean: table key must be a number or string");
  EXPECT_EQ(text("cjson.encode(0/0)"), "-ERR user_script:1: Cannot serialise number: must not be NaN or Inf");
  EXPECT_EQ(text("cjson.encode({[1/0] = true})"),
            "-ERR user_script:1: Cannot serialise number: must not be NaN or Inf");
  EXPECT_EQ(text("cjson.encode({print = tostring})"),
            "-ERR user_script:1: Cannot serialise function: type not supported");
  EXPECT_EQ(text("cjson.encode()"), "-ERR user_script:1: bad argument #1 to 'encode' (expected 1 argument)");
  EXPECT_EQ(error("local a = {} a[1] = a a = cjson.encode(a)"),
            "-ERR user_script:1: Cannot serialise, excessive nesting (1001)");
  EXPECT_EQ(run("local a = {} for i = 1, 999 do a = {a} end return #cjson.encode(a)"), ":2000|");
}

TEST_F(ScriptLibraries, JsonIsRead) {
  EXPECT_EQ(run(R"(return cjson.decode('[1,2.5,"x",null,true,false,{"a":[]}]'))"), "*7|:1|:2|$1|x|$-1|:1|$-1|*0|");
  EXPECT_EQ(text(R"(table.concat(cjson.decode('[0.0, -5e3, -1, 0.3e-3, 1023.2, 0e10]'), ' '))"),
            "0 -5000 -1 0.0003 1023.2 0");
  EXPECT_EQ(text(R"(cjson.decode('"\\ud83d\\ude00\\u00e9\\u20ac\\n"'))"), "\xf0\x9f\x98\x80\xc3\xa9\xe2\x82\xac|");
  EXPECT_EQ(text(R"(cjson.decode('"a\200b"'))"),
            "a\xc8"
            "b");
  EXPECT_EQ(text(R"(cjson.decode('{"a":1,"a":2}').a)"), ":2|");
  EXPECT_EQ(text("tostring(cjson.decode('null') == cjson.null)"), "true");
  const std::pair<const char*, const char*> numbers[] = {{"NaN", "nan"},
                                                         {"-Infinity", "-inf"},
                                                         {"0x10", "16"},
                                                         {"01", "1"},
                                                         {"+1", "1"},
                                                         {"5.", "5"},
                                                         {"9007199254740993", "9.007199254741e+15"},
                                                         {"-0", "-0"},
                                                         {"1e3", "1000"}};
  for (const auto& [json, number] : numbers) {
    EXPECT_EQ(text(fmt::format("tostring(cjson.decode('{}'))", json)), number) << json;
  }
  EXPECT_EQ(run("return #cjson.decode(string.rep('[', 1000) .. string.rep(']', 1000))"), ":1|");
}

TEST_F(ScriptLibraries, AZeroByteEndsJson) {
  EXPECT_EQ(run(R"(return cjson.decode('10\0'))"), ":10|");
  EXPECT_EQ(run(R"(return cjson.decode('[1,2] \0]'))"), "*2|:1|:2|");
  EXPECT_EQ(text(R"(cjson.decode('[1\0]'))"),
            "-ERR user_script:1: Expected comma or array end but found T_END at character 3");
  EXPECT_EQ(text(R"(cjson.decode('"a\0b"'))"),
            "-ERR user_script:1: Expected value but found unexpected end of string at character 3");
  EXPECT_EQ(text(R"(cjson.decode('1\0'))"), "-ERR user_script:1: JSON parser does not support UTF-16 or UTF-32");
}

TEST_F(ScriptLibraries, WrongJsonIsToldByItsPlace) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "Expected value but found T_END at character 1"},
      {"[1,", "Expected value but found T_END at character 4"},
      {"[1 2]", "Expected comma or array end but found T_NUMBER at character 4"},
      {"{1:2}", "Expected object key string but found T_NUMBER at character 2"},
      {"{\"a\" 2}", "Expected colon but found T_NUMBER at character 6"},
      {"{\"a\":2", "Expected comma or object end but found T_END at character 7"},
      {"{\"a\":2,}", "Expected object key string but found T_OBJ_END at character 8"},
      {"[1,]", "Expected value but found T_ARR_END at character 4"},
      {"[1] x", "Expected the end but found invalid token at character 5"},
      {"\"abc", "Expected value but found unexpected end of string at character 5"},
      {"\"a\\\\qc\"", "Expected value but found invalid escape code at character 3"},
      {"\"a\\\\u12\"", "Expected value but found invalid unicode escape code at character 3"},
      {"\"\\\\ud800\"", "Expected value but found invalid unicode escape code at character 2"},
      {"-", "Expected value but found invalid number at character 1"},
      {".5", "Expected value but found invalid token at character 1"},
      {"tru", "Expected value but found invalid token at character 1"},
  };
  for (const auto& [json, message] : cases) {
    EXPECT_EQ(text(fmt::format("cjson.decode('{}')", json)), fmt::format("-ERR user_script:1: {}", message));
  }
  EXPECT_EQ(text("cjson.decode(string.rep('[', 1001))"),
            "-ERR user_script:1: Found too many nested data structures (1001) at character 1001");
  EXPECT_EQ(text("cjson.decode({})"), "-ERR user_script:1: bad argument #1 to 'decode' (string expected, got table)");
}

TEST_F(ScriptLibraries, JsonOptionsHold) {
  EXPECT_EQ(run("cjson.encode_max_depth(1) return {pcall(cjson.encode, {{1}})}").substr(0, 7), "*2|$-1|");
  EXPECT_EQ(run("cjson.decode_max_depth(1) return {pcall(cjson.decode, '[[1]]')}").substr(0, 7), "*2|$-1|");
  EXPECT_EQ(run("cjson.encode_sparse_array(true) return cjson.encode({[20] = 1})"), "$8|{\"20\":1}|");
  EXPECT_EQ(run("cjson.encode_invalid_numbers(true) return cjson.encode({1/0})"), "$5|[inf]|");
  EXPECT_EQ(run("return {cjson.encode_sparse_array()}"), "*3|$-1|:2|:10|");
  EXPECT_EQ(run("return {cjson.encode_sparse_array(false, 0/0, 0/0)}"), "*3|$-1|:0|:0|");
  // Depth may be allowed, the process's own stack stays.
  EXPECT_TRUE(run("cjson.decode_max_depth(1e9) return cjson.decode(string.rep('[', 1e6))").starts_with("-ERR "));
  EXPECT_TRUE(run("cjson.encode_max_depth(1e9) local a = {} a[1] = a return cjson.encode(a)").starts_with("-ERR "));
  interpreter.limit_memory(16 << 20);
  EXPECT_TRUE(run("cjson.encode_sparse_array(false, 0) return cjson.encode({[2^31 - 1] = 1})").starts_with("-ERR "));
}

TEST_F(ScriptLibraries, JsonSwitchesMayBeWords) {
  for (const char* name : {"decode_invalid_numbers", "encode_invalid_numbers", "encode_sparse_array",
                           "encode_keep_buffer", "decode_array_with_array_mt"}) {
    EXPECT_EQ(run(fmt::format("return {{(cjson.{0}('on')), (cjson.{0}('off'))}}", name)), "*2|:1|$-1|") << name;
  }
}

// The results are those of Redis 8.8.
TEST_F(ScriptLibraries, MarkedJsonArraysStayArrays) {
  const std::string marking = "cjson.decode_array_with_array_mt(true) ";
  EXPECT_EQ(run(marking + "return cjson.encode(cjson.decode('[[],{}]'))"), "$7|[[],{}]|");
  EXPECT_EQ(run("return cjson.encode(cjson.decode('[[],{}]'))"), "$7|[{},{}]|");
  EXPECT_EQ(run(marking + "local t = cjson.decode('[1]') t.x = 2 return cjson.encode(t)"), "$3|[1]|");
  EXPECT_EQ(run(marking + "return cjson.encode(setmetatable(cjson.decode('[]'), nil))"), "$2|{}|");
  EXPECT_EQ(run(marking + "return getmetatable(cjson.decode('[]')).__is_cjson_array"), ":1|");
  EXPECT_EQ(error(marking + "getmetatable(cjson.decode('[]')).__index = {}"),
            "-ERR user_script:1: Attempt to modify a readonly table");
  EXPECT_EQ(text("cjson.encode(setmetatable({}, {__is_cjson_array = true}))"), "[]");
  EXPECT_EQ(text("cjson.encode(setmetatable({}, {__is_cjson_array = false}))"), "{}");
}

TEST_F(ScriptLibraries, ANewJsonInstanceHasItsOwnOptions) {
  EXPECT_EQ(run("local own = cjson.new() own.encode_number_precision(3) collectgarbage() "
                "return {own.encode(1/3), cjson.encode(1/3), own.new().encode(1/3), own.null == cjson.null}"),
            "*4|$5|0.333|$16|0.33333333333333|$16|0.33333333333333|:1|");
}

TEST_F(ScriptLibraries, MessagePackIsWritten) {
  EXPECT_EQ(hex("cmsgpack.pack(-1, 200, 70000, 5e9, -200, -70000, -5e9, 0.5, 0.1, -32, -33, 127, 128, 256)"),
            "ffccc8ce00011170cf000000012a05f200d1ff38d2fffeee90d3fffffffed5fa0e00ca3f000000cb3fb999999999999ae0d0df7fcc"
            "80cd0100");
  EXPECT_EQ(hex("cmsgpack.pack('a', true, false, nil, {}, {1, 2}, {a = 1}, {[3] = 3})"),
            "a161c3c2c09092010281a16101810303");
  EXPECT_EQ(hex("cmsgpack.pack(string.rep('x', 32)):sub(1, 2)"), "d920");
  EXPECT_EQ(hex("cmsgpack.pack(1e300, 1/0)"), "cb7e37e43c8800759cca7f800000");
  EXPECT_EQ(run("local a = {} a[1] = a return cmsgpack.pack(a)"),
            "$17|\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\xc0|");
  EXPECT_EQ(text("cmsgpack.pack()"), "-ERR user_script:1: bad argument #0 to 'pack' (MessagePack pack needs input.)");
}

TEST_F(ScriptLibraries, MessagePackIsRead) {
  EXPECT_EQ(run("return {cmsgpack.unpack(cmsgpack.pack(1, 'a', {1, {x = 2}}, -70000, 5e9))}"),
            "*5|:1|$1|a|*2|:1|*0|:-70000|:5000000000|");
  EXPECT_EQ(run("return {cmsgpack.unpack('')}"), "*0|");
  EXPECT_EQ(run("return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 1)}"), "*2|:2|:2|");
  EXPECT_EQ(run("return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 2)}"), "*2|:-1|:3|");
  EXPECT_EQ(run("return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 3)}"), "*1|:-1|");
  EXPECT_EQ(run("return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}"), "*3|:2|:1|:2|");
  EXPECT_EQ(run("return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 0)}"), "*3|:1|:2|:3|");
  EXPECT_EQ(run("return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 0, 1)}"), "*1|:1|");
  const std::pair<const char*, const char*> wrong[] = {
      {"unpack('\\199')", "Bad data format in input."},
      {"unpack('\\146\\1')", "Missing bytes in input."},
      {"unpack('\\221\\255\\255\\255\\255')", "Missing bytes in input."},
      {"unpack('\\219\\255\\255\\255\\255x')", "Missing bytes in input."},
      {"unpack_one('\\1\\2\\3', 9)", "Start offset 9 greater than input length 3."},
      {"unpack_one('\\1\\2\\3', -1)", "Invalid request to unpack with offset of -1 and limit of 3."},
  };
  for (const auto& [call, message] : wrong) {
    EXPECT_EQ(text(fmt::format("{{cmsgpack.{}}}", call)), fmt::format("-ERR user_script:1: {}", message));
  }
  EXPECT_TRUE(run("return cmsgpack.unpack(string.rep('\\145', 1e6))").starts_with("-ERR "));
  EXPECT_TRUE(run("return {cmsgpack.unpack(string.rep('\\1', 1e6))}").starts_with("-ERR "));
}

TEST_F(ScriptLibraries, StructuresArePacked) {
  EXPECT_EQ(hex("struct.pack('>bBhHlLTfd', -1, 255, -2, 65535, -3, 4294967295, 7, 1.5, 2.5)"),
            "fffffffeffff"
            "fffffffffffffffd"
            "00000000ffffffff"
            "0000000000000007"
            "3fc00000"
            "4004000000000000");
  EXPECT_EQ(hex("struct.pack('i3I9', 5, 5)"),
            "050000"
            "050000000000000000");
  EXPECT_EQ(hex("struct.pack('sc2c0x', 'ab', 'cde', 'fg')"),
            "616200"
            "6364"
            "6667"
            "00");
  EXPECT_EQ(hex("struct.pack('!4bi', 1, 2)"), "0100000002000000");
  EXPECT_EQ(hex("struct.pack('iIbi', 1e300, -1, 300, -1.7)"), "00000000ffffffff2cffffffff");
  EXPECT_EQ(text("struct.pack('I33', 5)"), "-ERR user_script:1: integral size 33 is larger than limit of 32");
  EXPECT_EQ(text("struct.pack('c5', 'abc')"), "-ERR user_script:1: bad argument #3 to 'pack' (string too short)");
  EXPECT_EQ(text("struct.pack('!3b', 1)"), "-ERR user_script:1: alignment 3 is not a power of 2");
  EXPECT_EQ(text("struct.pack('q', 1)"), "-ERR user_script:1: bad argument #1 to 'pack' (invalid format option 'q')");
  EXPECT_EQ(run("return struct.size('!bdc5')"), ":21|");
  EXPECT_EQ(text("struct.size('s')"), "-ERR user_script:1: bad argument #1 to 'size' (option 's' has no fixed size)");
  EXPECT_EQ(text("struct.size('i9999999999')"), "-ERR user_script:1: integral size overflow");
}

TEST_F(ScriptLibraries, StructuresAreUnpacked) {
  EXPECT_EQ(run("return {struct.unpack('iI', struct.pack('iI', -77, 88))}"), "*3|:-77|:88|:9|");
  EXPECT_EQ(run("return {struct.unpack('i3I3', struct.pack('i3I3', -77, -77))}"), "*3|:-77|:16777139|:7|");
  EXPECT_EQ(run("return {struct.unpack('sbc0xc2', 'ab\\0\\3cdefgh')}"), "*4|$2|ab|$3|cde|$2|gh|:11|");
  EXPECT_EQ(run("return {struct.unpack('i', struct.pack('ii', 7, 8), 5)}"), "*2|:8|:9|");
  EXPECT_EQ(run("return struct.unpack('!bd', struct.pack('!bd', 1, 2.5))"), ":1|");
  EXPECT_EQ(text("struct.unpack('s', 'abc')"), "-ERR user_script:1: unfinished string in data");
  EXPECT_EQ(text("struct.unpack('c0', 'abc')"), "-ERR user_script:1: format 'c0' needs a previous size");
  EXPECT_EQ(text("struct.unpack('i', 'abcd', 0)"),
            "-ERR user_script:1: bad argument #3 to 'unpack' (offset must be 1 or greater)");
  for (const char* call : {"'i', 'ab'", "'bc0', '\\9abc'", "'bc0', '\\255abc'", "'c2147483647', 'a'", "'i', 'abcd', -1",
                           "'i', 'abcd', 100", "'b', 'a', 2", "'i', 'abcd', 2^63"}) {
    EXPECT_EQ(text(fmt::format("struct.unpack({})", call)),
              "-ERR user_script:1: bad argument #2 to 'unpack' (data string too short)")
        << call;
  }
}

TEST_F(ScriptLibraries, PositionsAreTruncatedAndMayBeFarOutside) {
  EXPECT_EQ(run("return {('abc'):sub(2, 1e10), ('abc'):sub(-1e10, 2.9), ('abc'):sub(2^53), ('abc'):byte(1, 1e10)}"),
            "*6|$2|bc|$2|ab|$0||:97|:98|:99|");
  EXPECT_EQ(run("local t = {3, 1, 2} return {table.remove(t, 2.5), table.remove(t, 9) or 'none', unpack(t)}"),
            "*4|:1|$4|none|:3|:2|");
  EXPECT_EQ(run("local t = {3, 1, 2} table.insert(t, 1/0, 7) table.insert(t, 2.5, 8) return {t[0], t[2]}"),
            "*2|:7|:8|");
}

TEST_F(ScriptLibraries, BitOperationsRoundTheirArgumentsOnEveryArchitecture) {
  EXPECT_EQ(text("table.concat({bit.band(255/2, 255), bit.bor(0, 0, 2.5), bit.bxor('3.5'), bit.tobit(-1.5)}, ' ')"),
            "128 2 4 -2");
  EXPECT_EQ(text("table.concat({bit.lshift(1.5, 1.5), bit.bnot(0.75, {}), bit.tobit(2^32 + 0.75)}, ' ')"), "8 -2 1");
}

TEST_F(ScriptLibraries, HexadecimalTextsHaveEightDigitsAtMost) {
  EXPECT_EQ(text("table.concat({bit.tohex(171), bit.tohex(171, '100'), bit.tohex(171, -100), bit.tohex(171, 4)}, ' ')"),
            "000000ab 000000ab 000000AB 00ab");
  EXPECT_EQ(text("table.concat({bit.tohex(171, 2^31), bit.tohex(171, 2^32 + 3), bit.tohex(171, 2^32 - 1), "
                 "bit.tohex(171, 1e300)}, ' ')"),
            "000000AB 0ab B 000000AB");
}

}  // namespace
}  // namespace holdfast::node::scripting::testing
