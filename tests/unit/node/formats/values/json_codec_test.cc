// JSON documents in every version of their RDB format, and files with values of unsupported modules.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <variant>

#include "node/collections/opened.h"
#include "node/formats/rdb/dump_payload.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/formats/values/module_value.h"
#include "node/formats/values/rdb_value.h"
#include "node/json/json_object.h"
#include "node/json/parser.h"
#include "node/json/text.h"
#include "node/keyspace/keyspace.h"
#include "tests/support/golden_payloads.h"
#include "tests/support/payload_footer.h"

namespace holdfast::node {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;
using ModuleFields = std::vector<std::variant<int64_t, double, std::string>>;

std::string module_bytes(std::string_view name, unsigned version, const ModuleFields& fields) {
  StringSink sink;
  RdbEncoder encoder(sink, {});
  ModuleWriter out(encoder, name, version);
  for (const auto& field : fields) {
    if (const auto* integer = std::get_if<int64_t>(&field)) out.put_unsigned(static_cast<uint64_t>(*integer));
    if (const auto* real = std::get_if<double>(&field)) out.put_double(*real);
    if (const auto* text = std::get_if<std::string>(&field)) {
      out.begin_string(text->size());
      out.put_string_piece(*text);
    }
  }
  out.end();
  EXPECT_TRUE(encoder.flush());
  return sink.take();
}

// Returns the document's text, or the reason why it is refused.
std::string json_of(unsigned version, const ModuleFields& fields) {
  const std::string bytes = module_bytes("ReJSON-RL", version, fields);
  StringSource source(bytes);
  RdbDecoder in(source, false);
  RdbValue read;
  if (!read_rdb_value(in, *find_rdb_value_type(rdb::kTypeModule2, 10), {}, read)) return in.error().text;
  if (!read.value) return read.unsupported;
  EXPECT_EQ(in.offset(), bytes.size());
  std::string text;
  json::append_text(text, Opened<JsonObject>(*read.value)->root());
  return text;
}

std::string json_of_cbor(std::string hex) {
  std::erase(hex, ' ');
  return json_of(4, {test::from_hex(hex)});
}

TEST(JsonCodec, ReadsTheNodesOfVersion0) {
  const ModuleFields nodes = {32, 2, 128, "a\"", 64, 6, 1, 2, "12", 4, 2.0, 8, -7, 16, "1", 16, "0", 128, "", 32, 0};
  EXPECT_EQ(json_of(0, nodes), R"({"a\"":[null,"12",2.0,-7,true,false],"":{}})");
  for (auto end = nodes.begin(); end != nodes.end(); ++end) {
    EXPECT_THAT(json_of(0, ModuleFields(nodes.begin(), end)), HasSubstr("Expected"));
  }
}

TEST(JsonCodec, RefusesDamagedNodes) {
  EXPECT_THAT(json_of(0, {2, "\xff"}), HasSubstr("not valid UTF-8"));
  EXPECT_THAT(json_of(0, {4, std::nan("")}), HasSubstr("NaN"));
  EXPECT_THAT(json_of(0, {16, "yes"}), HasSubstr("neither 0 nor 1"));
  EXPECT_THAT(json_of(0, {128, "a", 1}), HasSubstr("unexpected type 128"));
  EXPECT_THAT(json_of(0, {32, 1, 1}), HasSubstr("has no name"));
  EXPECT_THAT(json_of(0, {64, INT64_MAX, 1}), HasSubstr("Expected an integer"));
  EXPECT_THAT(json_of(0, {1, 1}), HasSubstr("Expected the end marker"));
}

TEST(JsonCodec, ReadsTheTextOfVersions2And3) {
  EXPECT_EQ(json_of(2, {"[1, 2]", 0}), "[1,2]");
  EXPECT_EQ(json_of(2, {"{}", 1, "ignored", "too"}), "{}");
  EXPECT_EQ(json_of(3, {R"({"\u0061":1E2})"}), R"({"a":100.0})");
  EXPECT_EQ(json_of(3, {"42"}), "42");  // The RDB string has an integer encoding.
  for (const char* text : {"", "[1", "NaN", "1e999", "\"\xc3\""}) {
    EXPECT_THAT(json_of(3, {text}), HasSubstr("Invalid JSON document")) << text;
  }
}

TEST(JsonCodec, NamesUnknownVersions) {
  EXPECT_EQ(json_of(1, {"1"}), "of the module ReJSON-RL in encoding version 1");
  EXPECT_EQ(json_of(259, {"1"}), "of the module ReJSON-RL in encoding version 259");
}

TEST(JsonCodec, EveryVersionAllows128Levels) {
  for (const size_t levels : {128U, 129U, 100'000U}) {
    const std::string text = std::string(levels, '[') + "7" + std::string(levels, ']');
    ModuleFields nodes;
    for (size_t i = 0; i < levels; ++i) nodes.insert(nodes.end(), {64, 1});
    nodes.insert(nodes.end(), {8, 7});
    for (const std::string& result :
         {json_of(0, nodes), json_of(3, {text}), json_of(4, {std::string(levels, '\x81') + "\x07"}),
          json_of(4, {std::string(levels - 1, '\x81') + "\xd8\x40\x41\x07"})}) {
      EXPECT_THAT(result, HasSubstr(levels == 128 ? text : "Invalid JSON document"));
    }
  }
}

TEST(JsonCodec, WritesVersion3AndJsonSet) {
  const Value value = Value::object(std::make_unique<JsonObject>(json::parse("[1, true]").value()));
  EXPECT_EQ(dump_payload(value, true), test::sealed(test::from_hex("078145e25238df912c030508") + "[1,true]\0"s, 10));
  StringSink sink;
  CommandOutput out(sink);
  put_value_commands(out, "k", value);
  ASSERT_TRUE(out.flush());
  EXPECT_EQ(sink.text(), "*4\r\n$8\r\nJSON.SET\r\n$1\r\nk\r\n$1\r\n.\r\n$8\r\n[1,true]\r\n");
}

TEST(JsonCodec, WritesLongTextsWhetherOrNotTheyAreCompressed) {
  for (const size_t size : {32U << 10, (32U << 10) + 1, 64U << 10, (16U << 20) + 1}) {
    const std::string text(size - 2, 'x');
    const std::string payload =
        dump_payload(Value::object(std::make_unique<JsonObject>(json::Document::string(text))), true);
    EXPECT_EQ(payload.size() < size, size <= 16U << 20);
    const Value value = restore_payload(payload, {}).value();
    EXPECT_TRUE(Opened<JsonObject>(value)->root().escaped() == text) << size;
  }
}

TEST(JsonCbor, ReadsScalarsAndContainers) {
  EXPECT_EQ(json_of_cbor("86 f4 f5 f6 60 80 a0"), R"([false,true,null,"",[],{}])");
  EXPECT_EQ(json_of_cbor("85 17 1818 190100 1a00010000 1bffffffffffffffff"), "[23,24,256,65536,18446744073709551615]");
  EXPECT_EQ(json_of_cbor("82 20 3b7fffffffffffffff"), "[-1,-9223372036854775808]");
  EXPECT_EQ(json_of_cbor("84 f98000 f92e66 fa3dcccccd fb3fb999999999999a"),
            "[-0.0,0.0999755859375,0.10000000149011612,0.1]");
  EXPECT_EQ(json_of_cbor("a3 6162 01 610a 63c3a922 6162 02"), R"({"b":2,"\n":"é\""})");
}

TEST(JsonCbor, ReadsTypedArrays) {
  const std::pair<const char*, const char*> arrays[] = {
      {"d840 40", "[]"},
      {"d840 42 01ff", "[1,255]"},
      {"d845 42 feff", "[65534]"},
      {"d846 44 feffffff", "[4294967294]"},
      {"d847 48 feffffffffffffff", "[18446744073709551614]"},
      {"d848 42 7f80", "[127,-128]"},
      {"d84d 42 feff", "[-2]"},
      {"d84e 44 feffffff", "[-2]"},
      {"d84f 48 0000000000000080", "[-9223372036854775808]"},
      {"d854 44 662e ff7b", "[0.1,65504.0]"},
      {"d855 44 cdcccc3d", "[0.1]"},
      {"d856 48 9a9999999999b93f", "[0.1]"},
      {"da00010000 44 cd3d 80bf", "[0.1,-1.0]"},
  };
  for (const auto& [hex, text] : arrays) EXPECT_EQ(json_of_cbor(hex), text);
}

TEST(JsonCbor, RefusesWhatIsNotJson) {
  const std::pair<const char*, const char*> items[] = {
      {"", "truncated"},
      {"1901", "truncated"},
      {"7bffffffffffffffff 61", "truncated"},
      {"9bffffffffffffffff 01", "truncated"},
      {"bbffffffffffffffff 6161", "truncated"},
      {"01 01", "bytes follow"},
      {"3b8000000000000000", "out of range"},
      {"f97c00", "infinite or NaN"},
      {"d855 44 0000c07f", "infinite or NaN"},
      {"63 eda080", "not valid UTF-8"},
      {"a1 61ff 01", "not valid UTF-8"},
      {"a1 01 01", "name is not a string"},
      {"41 00", "has no tag"},
      {"9f ff", "no definite length"},
      {"f7", "simple value 23"},
      {"c2 41 01", "tag 2"},
      {"d840 d840 40", "not a byte string"},
      {"d845 43 000000", "inside an element"},
  };
  for (const auto& [hex, reason] : items) EXPECT_THAT(json_of_cbor(hex), HasSubstr(reason)) << hex;
}

TEST(ModuleValues, ALongStringIsReadInPiecesIfItHasTheExpectedSize) {
  SeededRandom random(1);
  std::string noise(600'000, ' ');
  for (char& byte : noise) byte = static_cast<char>(random.next());
  for (const std::string& text : {noise, std::string(1000, 'x'), "12345678"s, ""s}) {
    const std::string bytes = module_bytes("something", 0, {text, text});
    StringSource source(bytes);
    RdbDecoder decoder(source, false);
    uint64_t id = 0;
    ASSERT_TRUE(decoder.read_length(id));
    ModuleReader in(decoder, id);
    std::string joined;
    const auto take = [&](std::string_view piece) {
      EXPECT_LT(piece.size(), noise.size());
      joined += piece;
    };
    EXPECT_TRUE(in.read_string_in_pieces(text.size(), take));
    EXPECT_FALSE(in.read_string_in_pieces(text.size() + 1, take));
    EXPECT_TRUE(joined == text);
  }
}

class ModuleFiles : public ::testing::Test {
 protected:
  static std::string key(char name, std::string_view module, unsigned version) {
    return "\x07\x01"s + name + module_bytes(module, version, {"[]"});
  }
  Result<RdbLoad> load(const std::string& records, bool skip = false) {
    const std::string file = "REDIS0012" + records + "\xff" + std::string(8, '\0');
    StringSource source(file);
    RdbLoadOptions options;
    options.verify_checksum = false;
    options.leave_out_foreign = skip;
    return load_rdb(source, keys, options);
  }

  SeededRandom random{1};
  Keyspace keys{16, random};
  const std::string mixed = key('a', "TSDB-TYPE", 6) + key('b', "ReJSON-RL", 3) + key('c', "bloomfltr", 1) +
                            key('d', "TSDB-TYPE", 6) + key('e', "ReJSON-RL", 5);
  const std::string counts =
      "a filter of valkey-bloom (bloomfltr) (1), of the module ReJSON-RL in encoding version 5 (1), of the module TSDB-TYPE (2)";
};

TEST_F(ModuleFiles, ARefusalCountsTheKeysOfEveryUnsupportedType) {
  const auto refused = load(mixed);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().text, HasSubstr("Key \"a\" in DB 0 is of the module TSDB-TYPE"));
  EXPECT_THAT(refused.error().text, HasSubstr("Unsupported keys in the file: " + counts));
  EXPECT_EQ(keys.key_count(0), 0U);
}

TEST_F(ModuleFiles, ARefusalSaysWhenItsCountsAreIncomplete) {
  const auto refused = load(key('a', "TSDB-TYPE", 6) + "\x21\x01z");
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().text,
              HasSubstr("readable part of the file: a roaring bitmap (1), of the module TSDB-TYPE (1)"));
  EXPECT_THAT(refused.error().text, ::testing::Not(HasSubstr("load-foreign-values")));
}

TEST_F(ModuleFiles, SkippingUnsupportedKeysKeepsTheOthers) {
  EXPECT_THAT(load(mixed, true).value().warnings, ::testing::ElementsAre(HasSubstr(counts)));
  EXPECT_EQ(keys.key_count(0), 1U);
}

TEST_F(ModuleFiles, AuxiliaryDataOfSupportedModulesCausesNoWarning) {
  for (const char* module : {"ReJSON-RL", "MBbloom--"}) {
    EXPECT_THAT(load("\xf7" + module_bytes(module, 4, {1})).value().warnings, ::testing::IsEmpty());
  }
}

}  // namespace
}  // namespace holdfast::node
