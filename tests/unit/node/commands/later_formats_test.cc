// Files and payloads of Redis after 7.2 and of Valkey: what each record and type becomes here. The payloads of streams,
// arrays, vector sets and hashes come from real servers; the others are made from the formats' descriptions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "node/formats/rdb/dump_payload.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/persistence/rdb_check.h"
#include "tests/support/golden_payloads.h"
#include "tests/support/payload_footer.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

using namespace std::string_literals;
using test::from_hex;
using test::sealed;
using ::testing::HasSubstr;

// Redis 8.6: three entries and one that the producer "prod" added as "id1"; a group with two pending entries.
constexpr std::string_view kStream4 =
    "1a011000000000000000010000000000000001404343000000190004010001010181610200010201000100010101040102010101000102010401"
    "020102010001030104010201f40c7850a0a201000009dfff0204010401ff0481000001a2a050780d000101000004010167020102020000000000"
    "00000100000000000000010c7850a0a201000001000000000000000200000000000000010c7850a0a2010000010101630c7850a0a20100000c78"
    "50a0a201000002000000000000000100000000000000010000000000000002000000000000000140644064010470726f64010369643181000001"
    "a2a050780d000100";
// Redis 8.8: the same, after XNACK of the first entry.
constexpr std::string_view kStream5 =
    "1b011000000000000000010000000000000001404343000000190004010001010181610200010201000100010101040102010101000102010401"
    "020102010001030104010201f4937850a0a201000009dfff0204010401ff0481000001a2a0507894000101000004010167020102020000000000"
    "0000010000000000000001000000000000000001000000000000000200000000000000018d7850a0a2010000010101638d7850a0a20100008d78"
    "50a0a20100000100000000000000020000000000000001010000000000000001000000000000000140644064010470726f640103696431810000"
    "01a2a0507894000100";
constexpr std::string_view kRedisArray =
    "1c0401000003017a010107000000000000000202000000000000f83f0300147878787878787878787878787878787878787878";
constexpr std::string_view kVectorSet =
    "0781bde72da2bb1eb40002020201025001020005016505027f000206020102800100000002000220020002813f8000003f80000000";
// {a: 1, b: 2, c: 3}, where a expires in 2096.
constexpr std::string_view kExpiringHash =
    "1900409452a3030000242400000009008161020101f400409452a3030000098162020201000181630203010001ff";
constexpr std::string_view kValkeyHash = "16030161c00100409452a30300000162c002ffffffffffffffff0163c003ffffffffffffffff";

// Returns the string encoding of up to 63 bytes.
std::string short_text(const std::string& bytes) { return static_cast<char>(bytes.size()) + bytes; }

std::string packed_texts(std::initializer_list<std::string_view> elements) {
  Listpack pack;
  for (const std::string_view element : elements) pack.append(element);
  return short_text(std::string(pack.bytes()));
}

std::string key_record(std::string_view key, const std::string& payload) {
  return payload[0] + short_text(std::string(key)) + payload.substr(1);
}

std::string rdb_file(std::string_view header, const std::string& records) {
  std::string file = std::string(header) + records + "\xff";
  const uint64_t crc = crc64(0, file);
  for (int i = 0; i < 8; ++i) file += static_cast<char>(crc >> (8 * i));
  return file;
}

const std::string kModuleId = from_hex("814d20c1f9360f1003");  // the id of TSDB-TYPE, version 3
const std::string kValuesOfModule =
    "\x01\x05\x02\x40\x80\x03"
    "abcd"
    "\x04"
    "abcdefgh"
    "\x05\x03xyz\x00"s;
const std::string kTemplate =
    "\xf2\x07\x03\x01"
    "a"
    "\x01"
    "b"
    "\x02"
    "cc"s;  // 7: a, b, cc

class LaterFormats : public NodeTest {
 protected:
  Result<RdbLoad> load(std::string_view file, bool leave_out = false) {
    node.keys().flush(-1);
    StringSource source(file);
    RdbLoadOptions terms;
    terms.leave_out_foreign = leave_out;
    return load_rdb(source, node.keys(), terms);
  }
  // No part of a file may crash the node, nor pass for the whole.
  void expect_refused_in_part(const std::string& file) {
    for (size_t size = 0; size < file.size(); ++size) {
      const auto loaded = load(std::string_view(file).substr(0, size), true);
      ASSERT_FALSE(loaded) << size;
      EXPECT_FALSE(loaded.error().text.empty());
    }
  }
  std::string restore(std::string_view key, const std::string& payload) {
    const std::string_view words[] = {"RESTORE", key, "0", payload, "REPLACE"};
    (void)node.handle(client, words);
    return shown(std::exchange(client.reply().buffer(), {}));
  }
};

struct LaterRow {
  std::string_view name, header;
  std::string records;
  std::vector<std::pair<std::string, std::string>> answers;
};

TEST_F(LaterFormats, LoadsEachRecordAndType) {
  const std::string plain = key_record("k", "\0\x01v"s);
  const std::vector<std::pair<std::string, std::string>> there = {{"GET k", "$1|v|"}};
  const std::vector<std::pair<std::string, std::string>> by_template = {
      {"HGETALL h", "*6|$1|a|$1|1|$1|b|$1|2|$2|cc|$3|xyz|"}};
  const std::vector<std::pair<std::string, std::string>> expiring = {
      {"HMGET h a b c", "*3|$1|1|$1|2|$1|3|"}, {"HPEXPIRETIME h FIELDS 2 a b", "*2|:4000000000000|:-1|"}};
  const std::vector<LaterRow> rows = {
      {"a key that is not to be evicted", "REDIS0017", "\xf1"s + plain, there},
      {"metadata of a key", "REDIS0013",
       "\xf3\x02"
       "1234"s +
           kValuesOfModule + "abcd" + kValuesOfModule + plain,
       there},
      {"data of a module before and behind the keys", "REDIS0012",
       "\xf7"s + kModuleId + "\x02\x01" + kValuesOfModule + plain + "\xf7" + kModuleId + "\x02\x02" + kValuesOfModule,
       there},
      {"facts about a slot", "REDIS0012", "\xf4\x01\x02\x03"s + plain, there},
      {"a stream of 8.6",
       "REDIS0013",
       key_record("s", from_hex(kStream4)),
       {{"XLEN s", ":4|"},
        {"XRANGE s 2 2", "*1|*2|$3|2-1|*2|$1|a|$1|2|"},
        {"XPENDING s g", "*4|:2|$3|1-1|$3|2-1|*1|*2|$1|c|$1|2|"}}},
      {"a stream of 8.8 with a released entry",
       "REDIS0014",
       key_record("s", from_hex(kStream5)),
       {{"XLEN s", ":4|"},
        {"XPENDING s g", "*4|:2|$3|1-1|$3|2-1|*1|*2|$1|c|$1|1|"},
        {"XAUTOCLAIM s g d 3600000 0 COUNT 1 JUSTID", "*3|$3|2-1|*1|$3|1-1|*0|"}}},
      {"a packed hash by template", "REDIS0015",
       kTemplate + key_record("h", "\x1e"s + packed_texts({"7", "1", "2", "xyz"})), by_template},
      {"a hash by template", "REDIS0015",
       kTemplate + key_record("h",
                              "\x20\x07\x01"
                              "1"
                              "\x01"
                              "2"
                              "\x03xyz"s),
       by_template},
      {"a hash whose fields expire", "REDIS0014", key_record("h", from_hex(kExpiringHash)), expiring},
      {"such a hash of Valkey", "VALKEY080", key_record("h", from_hex(kValkeyHash)), expiring},
      {"a newer file of Valkey", "VALKEY081", plain, there},
  };
  for (const LaterRow& row : rows) {
    SCOPED_TRACE(row.name);
    const std::string file = rdb_file(row.header, row.records);
    const auto loaded = load(file);
    ASSERT_TRUE(loaded) << loaded.error().text;
    for (const auto& [command, answer] : row.answers) EXPECT_EQ(run(command), answer) << command;
    expect_refused_in_part(file);
    StringSource source(file);
    std::string report;
    const RdbCheck check = check_rdb(source, "f", clock.wall_now(), [&](std::string_view line) { report += line; });
    EXPECT_TRUE(check.sound) << report;
  }
}

TEST_F(LaterFormats, RandomDamageNeverCrashes) {
  const std::string good = rdb_file(
      "REDIS0017", "\xf7"s + kModuleId + "\x02\x01" + kValuesOfModule + kTemplate +
                       key_record("packed", "\x1e"s + packed_texts({"7", "1", "2", "xyz"})) +
                       key_record("plain", "\x20\x07\x01x\x01y\x01z"s) + key_record("4", from_hex(kStream4)) +
                       key_record("5", from_hex(kStream5)) + key_record("array", from_hex(kRedisArray)) +
                       key_record("vectors", from_hex(kVectorSet)) + key_record("hash", from_hex(kExpiringHash)));
  RdbLoadOptions terms;
  terms.verify_checksum = false;
  terms.leave_out_foreign = true;
  size_t refused = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string file = good;
    if (random.chance(0.2)) file.replace(0, 9, "VALKEY080");
    for (uint64_t hits = random.below(4); hits > 0; --hits) {
      file[9 + random.below(file.size() - 9)] = static_cast<char>(random.next());
    }
    node.keys().flush(-1);
    StringSource source(file);
    refused += !load_rdb(source, node.keys(), terms);
    for (const char* command : {"XPENDING 5 g", "XRANGE 4 - +", "HGETALL hash"}) run(command);
  }
  EXPECT_GT(refused, 5000U);
  EXPECT_LT(refused, 19'000U);
}

TEST_F(LaterFormats, TellsOfEachModuleOnce) {
  const std::string data = "\xf7"s + kModuleId + "\x02\x01" + kValuesOfModule;
  const auto loaded = load(rdb_file("REDIS0012", data + data));
  ASSERT_TRUE(loaded) << loaded.error().text;
  ASSERT_EQ(loaded->warnings.size(), 1U);
  EXPECT_THAT(loaded->warnings[0], HasSubstr("module TSDB-TYPE"));
}

TEST_F(LaterFormats, RefusesOrLeavesOutValuesThatItDoesNotHave) {
  struct Foreign {
    std::string_view header;
    std::string value;
    std::string_view name;
    bool can_skip;
  };
  const std::vector<Foreign> rows = {
      {"REDIS0012", "\x07"s + kModuleId + kValuesOfModule, "of the module TSDB-TYPE", true},
      {"REDIS0014", from_hex(kVectorSet), "of the module vectorset", true},
      {"REDIS0014", from_hex(kRedisArray), "an array", true},
      {"REDIS0017", "\x21\x01x"s, "a roaring bitmap", false},
      {"REDIS0017", "\x22"s + std::string(8, '\x01') + packed_texts({"member", "0"}), "a set whose members expire",
       true},
      {"REDIS0017",
       "\x23"s + std::string(8, '\x01') +
           "\x02\x00\x01"
           "a"
           "\x01\x01"
           "b"s,
       "a set whose members expire", true},
      {"VALKEY081", "\x17\x01x"s, "a path hash", false},
      {"VALKEY081", "\x18\x01x"s, "a set whose members expire", false},
  };
  for (const Foreign& row : rows) {
    SCOPED_TRACE(row.name);
    const std::string expiry = "\xfc\x00\x40\x94\x52\xa3\x03\x00\x00"s;
    const std::string file =
        rdb_file(row.header, expiry + key_record("foreign", row.value) + key_record("k", "\0\x01v"s));
    const auto refused = load(file);
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().text, HasSubstr("Key \"foreign\" in DB 0 is " + std::string(row.name)));
    EXPECT_EQ(refused.error().text.find("load-foreign-values") != std::string::npos, row.can_skip);
    RdbLoadOptions expired;
    expired.drop_expired_at = from_unix_ms(4'000'000'000'000);
    StringSource source(file);
    const auto without = load_rdb(source, node.keys(), expired);
    ASSERT_EQ(without.has_value(), row.can_skip);
    if (without) {
      EXPECT_EQ(without->keys_expired, 1U);
      EXPECT_EQ(without->keys_foreign, 0U);
    }
    const auto loaded = load(file, true);
    ASSERT_EQ(loaded.has_value(), row.can_skip);
    expect_refused_in_part(file);
    if (!row.can_skip) continue;
    ASSERT_TRUE(load(file, true));
    EXPECT_EQ(loaded->keys_foreign, 1U);
    ASSERT_EQ(loaded->warnings.size(), 1U);
    EXPECT_THAT(loaded->warnings[0], HasSubstr(std::string(row.name)));
    EXPECT_EQ(run("KEYS *"), "*1|$1|k|");
    EXPECT_EQ(run("TTL k"), ":-1|");
  }
}

TEST_F(LaterFormats, ReadsUnfinishedSlotImports) {
  const std::string valkey = rdb_file("VALKEY080", "\xf3\x01n\x02\x00\x41\x90\x41\xf4\x41\xf4"s);
  EXPECT_EQ(load(valkey).value().parts.slot_records,
            (SlotRecords{{"CLUSTER", "SYNCSLOTS", "ESTABLISH", "SOURCE", std::string(40, '0'), "NAME", "n",
                          "SLOTSRANGE", "0", "400", "500", "500"}}));
  expect_refused_in_part(valkey);
  const auto redis = [&](const std::string& task) {
    return load(rdb_file("REDIS0014", "\xfa" + short_text("cluster-asm-task") + short_text(task)))
        .value()
        .parts.slot_records;
  };
  EXPECT_EQ(redis(""), SlotRecords());
  EXPECT_EQ(redis("n:a:b:import:connecting:0-9"),
            (SlotRecords{{"CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", "n:a:b:import:connecting:0-9"}}));
}

TEST_F(LaterFormats, RefusesWhatIsOfAClusterOrDamaged) {
  const auto error = [&](std::string_view header, const std::string& records) {
    const auto loaded = load(rdb_file(header, records));
    return loaded ? std::string() : loaded.error().text;
  };
  EXPECT_THAT(error("VALKEY080", "\xf3\x01n\x01\x05\x80\x00\x00\x40\x00"s), HasSubstr("Invalid slot"));
  EXPECT_THAT(error("VALKEY081", "\xf2*1"), HasSubstr("Unexpected command between keys"));
  EXPECT_THAT(error("REDIS0015", key_record("h",
                                            "\x20\x07\x01"
                                            "1"s)),
              HasSubstr("template 7"));
  EXPECT_THAT(error("REDIS0013", "\xf3\x08"s), HasSubstr("Too many kinds of metadata"));
  EXPECT_THAT(error("REDIS0012", "\xf7"s + kModuleId + "\x06"), HasSubstr("Unknown kind 6"));
  EXPECT_THAT(error("VCS\1\1\1\1\1\1", ""), HasSubstr("rdbcompression yes"));
  EXPECT_THAT(error("REDIS0018", ""), HasSubstr("Can't handle RDB format version 18"));
  EXPECT_THAT(error("VALKEY082", ""), HasSubstr("Can't handle RDB format version 82 of Valkey"));
  EXPECT_THAT(error("VALKEY011", ""), HasSubstr("Can't handle RDB format version 11 of Valkey"));
}

TEST_F(LaterFormats, RestoresPayloadsOfLaterServers) {
  const std::string values = packed_texts({"7", "1", "2", "xyz"});
  const std::string by_template = "*6|$1|a|$1|1|$1|b|$1|2|$2|cc|$3|xyz|";
  struct Payload {
    int version;
    std::string body;
    std::string_view command;
    std::string answer;
  };
  const std::vector<Payload> rows = {
      {13, from_hex(kStream4), "XLEN k", ":4|"},
      {14, from_hex(kStream5), "XLEN k", ":4|"},
      {14, from_hex(kExpiringHash), "HGET k b", "$1|2|"},
      {80, from_hex(kValkeyHash), "HPEXPIRETIME k FIELDS 2 a b", "*2|:4000000000000|:-1|"},
      {15, "\x1d\x00"s + packed_texts({"a", "b", "cc"}) + values, "HGETALL k", by_template},
      {15,
       "\x1d\x01\x03\x01"
       "a"
       "\x01"
       "b"
       "\x02"
       "cc"s +
           values,
       "HGETALL k", by_template},
      {15,
       "\x1f\x01\x03\x01"
       "a"
       "\x01"
       "b"
       "\x02"
       "cc"
       "\x01"
       "1"
       "\x01"
       "2"
       "\x03xyz"s,
       "HGETALL k", by_template},
  };
  for (const Payload& row : rows) {
    SCOPED_TRACE(fmt::format("type {} of version {}", int{row.body[0]}, row.version));
    (void)effects();
    ASSERT_EQ(restore("k", sealed(row.body, row.version)), "+OK|");
    EXPECT_EQ(run(row.command), row.answer);
    // Replicas may be older: they get the value in a form that they read.
    const auto logged = effects();
    const bool expiring = run("HPEXPIRETIME k FIELDS 1 a") == "*1|:4000000000000|";
    ASSERT_EQ(logged.size(), expiring ? 4U : 1U);  // with the expiry in a command of its own
    if (!expiring) {
      EXPECT_THAT(logged[0], HasSubstr(dump_payload(node.keys().find_raw(0, "k")->value(), true)));
    }
    for (size_t size = 0; size < row.body.size(); ++size) {
      const std::string answer = restore("part", sealed(row.body.substr(0, size), row.version));
      EXPECT_TRUE(answer == "+OK|" || answer == "-ERR Bad data format|") << answer;
    }
  }
  for (const int version : {18, 79, 82}) {
    EXPECT_EQ(restore("k", sealed("\0\x01v"s, version)), "-ERR DUMP payload version or checksum are wrong|") << version;
  }
  // Where a template's names are missing, or the type is not here.
  EXPECT_EQ(restore("k", sealed("\x1e"s + values, 15)), "-ERR Bad data format|");
  EXPECT_EQ(restore("k", sealed(from_hex(kRedisArray), 14)), "-ERR Bad data format|");
}

// Eight zero bytes say that no checksum was computed.
TEST_F(LaterFormats, TakesPayloadsWithoutAChecksum) {
  std::string payload = sealed("\0\x01v"s, 15);
  payload.replace(payload.size() - 8, 8, 8, '\0');
  EXPECT_EQ(restore("k", payload), "+OK|");
  EXPECT_EQ(run("GET k"), "$1|v|");
  EXPECT_EQ(effects().at(0), "0: RESTORE k 0 " + sealed("\0\x01v"s) + " REPLACE");
}

// An element of 16383 bytes, with the length behind it as Redis 8.8 writes it: Redis 7.0 would misread the payload.
TEST_F(LaterFormats, GivesReplicasListsThatTheyCanRead) {
  const std::string element(16378, 'x');
  Listpack pack;
  pack.append(element);
  std::string block(pack.bytes());
  block.erase(block.size() - 4, 1);
  block[block.size() - 3] = 127;
  block[0] = static_cast<char>(block[0] - 1);
  const std::string length = {static_cast<char>(0x80), 0, 0, static_cast<char>(block.size() >> 8),
                              static_cast<char>(block.size())};
  ASSERT_EQ(restore("list", sealed("\x12\x01\x02"s + length + block)), "+OK|");
  EXPECT_EQ(run("STRLEN list").substr(0, 10), "-WRONGTYPE");
  const auto logged = effects();
  EXPECT_EQ(logged.at(0),
            "0: RESTORE list 0 " + dump_payload(node.keys().find_raw(0, "list")->value(), true) + " REPLACE");
  EXPECT_EQ(run("RPOP list"), fmt::format("${}|{}|", element.size(), element));
}

// Valkey takes seconds where milliseconds are due, and keeps them.
TEST_F(LaterFormats, TakesTheLatestTimeForLaterOnesOfValkey) {
  const std::string hash = from_hex("16010161c00100001a93fa350e00");
  ASSERT_TRUE(load(rdb_file("VALKEY080", key_record("h", hash))));
  EXPECT_EQ(run("HPEXPIRETIME h FIELDS 1 a"), "*1|:70368744177663|");
  EXPECT_FALSE(load(rdb_file("VALKEY080", key_record("h", from_hex("16010161c00100001a93fa350e80")))));
}

TEST_F(LaterFormats, TellsOfExpiringFieldsInWordsThatEachDialectReads) {
  run("HSET plain a 1");
  const std::string plain = dump_payload(node.keys().find_raw(0, "plain")->value(), true);
  for (const auto dialect : {RdbDialect::redis, RdbDialect::valkey}) {
    config.rdb_dialect = dialect;
    node.configure(config);
    effects();
    ASSERT_EQ(restore("k", sealed(from_hex("16010161c00100409452a3030000"), 80)), "+OK|");
    EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: RESTORE k 0 " + plain + " REPLACE",
                                "0: HPEXPIREAT k 4000000000000 FIELDS 1 a", "-1: EXEC"}));
    EXPECT_EQ(run("HPEXPIRETIME k FIELDS 1 a"), "*1|:4000000000000|");
  }
}

TEST_F(LaterFormats, WritesExpiringFieldsForValkeyIfToldSo) {
  ASSERT_EQ(restore("k", sealed(from_hex(kExpiringHash), 12)), "+OK|");
  const std::string payload = dump_payload(node.keys().find_raw(0, "k")->value(), true, RdbDialect::valkey);
  EXPECT_EQ(payload.size(), from_hex(kValkeyHash).size() + test::kFooterBytes);
  EXPECT_EQ(payload[0], 22);
  EXPECT_EQ(payload[payload.size() - test::kFooterBytes], 80);
  ASSERT_EQ(restore("copy", payload), "+OK|");
  EXPECT_EQ(run("HPEXPIRETIME copy FIELDS 3 a b c"), "*3|:4000000000000|:-1|:-1|");

  config.rdb_dialect = RdbDialect::valkey;
  node.configure(config);
  EXPECT_EQ(run("DUMP k"), shown(fmt::format("${}\r\n{}\r\n", payload.size(), payload)));
}

}  // namespace
}  // namespace holdfast::node::testing
