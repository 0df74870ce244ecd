// Small hashes, sets and sorted sets with a long element or an expiry, and commands that search a listpack many times.
#include <gtest/gtest.h>

#include "node/collections/hash_object.h"
#include "node/formats/primitives/rdb_format.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class FlatValues : public testing::NodeTest {
 protected:
  const Entry& entry(std::string_view key) { return *node.keys().find_raw(0, key); }
  uint8_t rdb_type(std::string_view key) {
    const std::string reply = run(fmt::format("DUMP {}", key));
    return static_cast<uint8_t>(reply[reply.find('|') + 1]);
  }
  // Joins `pattern` for the numbers from `first` up to, but not including, `end`.
  static std::string series(std::string_view pattern, int first, int end) {
    std::string text;
    for (int i = first; i < end; ++i) text += fmt::format(fmt::runtime(pattern), i);
    return text;
  }
  const std::string long_text = std::string(70, 'x');
};

TEST_F(FlatValues, TakeOneSmallBlockAndLookLikeTables) {
  config.debug = NodeConfig::Allow::yes;
  node.configure(config);
  run("HSET expiring a 1 b 2 c 3");
  run("HEXPIRE expiring 100 FIELDS 1 b");
  run("HSET hash a 1 b " + long_text);
  run("SADD set 1 a " + long_text);
  run("ZADD zset 2 a 1 " + long_text);
  for (const char* key : {"expiring", "hash", "set", "zset"}) {
    EXPECT_TRUE(entry(key).is_packed()) << key;
    EXPECT_LE(entry(key).memory_bytes(), 128u) << key;
    EXPECT_EQ(entry(key).value().encoding(), entry(key).type() == ValueType::zset ? "skiplist" : "hashtable") << key;
    EXPECT_EQ(run(fmt::format("DEBUG LISTPACK {}", key)), "-ERR Not a listpack encoded object.|");
    EXPECT_NE(run(fmt::format("DEBUG HTSTATS-KEY {}", key)).find("number of elements"), std::string::npos) << key;
  }
  EXPECT_EQ(rdb_type("expiring"), rdb::kTypeHashMetadata);
  const std::string reply = run("DUMP expiring");
  EXPECT_EQ(reply[reply.size() - 11], rdb::kFieldExpiryVersion);  // before the checksum
  EXPECT_EQ(rdb_type("hash"), rdb::kTypeHash);
  EXPECT_EQ(rdb_type("set"), rdb::kTypeSet);
  EXPECT_EQ(rdb_type("zset"), rdb::kTypeZset2);
}

TEST_F(FlatValues, AHashShrinksButKeepsItsEncodingWhenItsExpiriesArePersisted) {
  for (const int fields : {3, 100}) {
    run("DEL h");
    run("HSET h" + series(" field{0} value{0}", 0, fields));
    const size_t bytes = entry("h").memory_bytes();
    const std::string names = fmt::format("FIELDS {}{}", fields, series(" field{}", 0, fields));
    run("HEXPIRE h 100 " + names);
    run("HPERSIST h " + names);
    EXPECT_EQ(run("OBJECT ENCODING h"), "$9|hashtable|");
    EXPECT_EQ(rdb_type("h"), rdb::kTypeHash);
    EXPECT_LE(entry("h").memory_bytes(), bytes + bytes / 2);
    EXPECT_FALSE(node.keys().required_features().element_expiry);
  }
}

TEST_F(FlatValues, IntegersThatOutgrowAFlatTableAsTextAreKept) {
  config.encodings.zset_entries = 256;
  node.configure(config);
  const std::string numbers = series(" 1 -922337203685477{:04}", 0, 150), words = series(" 2 {:x>60}", 0, 90);
  run("ZADD z" + numbers + words);
  ASSERT_EQ(run("OBJECT ENCODING z"), "$8|listpack|");
  EXPECT_EQ(run("ZADD z 3 " + long_text), ":1|");
  EXPECT_EQ(run("ZCOUNT z 1 3"), ":241|");
}

TEST_F(FlatValues, FieldsExpireInEveryFormWhereverTheKeyHasGone) {
  for (const int fields : {3, 100, 300}) {
    SCOPED_TRACE(fields);
    run("HSET h" + series(" field{0} value{0}", 0, fields));
    run("HPEXPIRE h 20 FIELDS 1 field0");
    run("HPEXPIRE h 10 FIELDS 1 field1");
    for (const char* line : {"COPY h deleted", "DEL deleted", "COPY h overwritten", "SET overwritten x", "COPY h copy",
                             "MOVE copy 1", "SWAPDB 1 2", "RENAME h renamed", "EXPIRE renamed 1000"}) {
      ASSERT_NE(run(line)[0], '-') << line;
    }
    effects();
    clock.advance(Millis(11));
    expire_actively();
    EXPECT_EQ(effects(), (Lines{"0: HDEL renamed field1", "2: HDEL copy field1"}));
    EXPECT_EQ(run("HLEN renamed"), fmt::format(":{}|", fields - 1));
    run(fmt::format("HPEXPIRE renamed 5 FIELDS {}{}", fields, series(" field{}", 0, fields)));
    clock.advance(Millis(10));
    expire_actively();
    EXPECT_EQ(node.keys().find_raw(0, "renamed"), nullptr);
    EXPECT_FALSE(node.keys().required_features().element_expiry);
    run("FLUSHALL");
  }
}

TEST_F(FlatValues, RandomPicksAreDistinctAndSkipHiddenFields) {
  run("HSET h a 1 b 2 c 3 d 3");
  run("HPEXPIRE h 10 FIELDS 2 c d");
  run("HPEXPIRE h 1000 FIELDS 1 b");
  run("SADD s 1 2 3 " + long_text);
  clock.advance(Millis(11));
  for (int i = 0; i < 20; ++i) {
    const std::string picked = run("HRANDFIELD h 1 WITHVALUES");
    EXPECT_TRUE(picked == "*2|$1|a|$1|1|" || picked == "*2|$1|b|$1|2|") << picked;
  }
  run("SPOP s 3");
  EXPECT_EQ(run("SCARD s"), ":1|");
}

TEST_F(FlatValues, CommandsThatSearchAListpackManyTimesFindEveryElement) {
  run("SADD a" + series(" m{}", 0, 100) + series(" m{}", 0, 100));
  run("SADD b" + series(" m{}", 20, 120));
  run("ZADD z" + series(" {0} m{0}", 20, 120));
  EXPECT_EQ(run("SCARD a"), ":100|");
  EXPECT_EQ(run("SINTER a b a"), "*80|" + series("$3|m{}|", 20, 100));
  EXPECT_EQ(run("SINTERCARD 2 a b"), ":80|");
  EXPECT_EQ(run("SDIFF b none a"), "*20|" + series("$4|m{}|", 100, 120));
  EXPECT_EQ(run("SUNIONSTORE c a b a"), ":120|");
  EXPECT_EQ(run("SINTERSTORE c a b"), ":80|");
  EXPECT_EQ(run("SMISMEMBER a" + series(" m{}", 50, 150)), "*100|" + series(":1|", 0, 50) + series(":0|", 0, 50));
  EXPECT_EQ(run("ZINTERCARD 3 a z b"), ":80|");
  EXPECT_EQ(run("ZDIFF 2 z a"), "*20|" + series("$4|m{}|", 100, 120));
  EXPECT_EQ(run("ZMSCORE z" + series(" m{}", 0, 100)), "*100|" + series("$-1|", 0, 20) + series("$2|{}|", 20, 100));
  // The first hashes store their names, and the later ones have a shape.
  for (uint32_t i = 0; i < 2 * Shape::kSightings; ++i) {
    run("DEL h");
    run("HSET h" + series(" wide{0} {0}", 10, 60));
    ASSERT_EQ(run("HMGET h" + series(" wide{}", 0, 60)), "*60|" + series("$-1|", 0, 10) + series("$2|{}|", 10, 60));
  }
  EXPECT_EQ(entry("h").packed().form, ValueForm::shaped_hash);
}

}  // namespace
}  // namespace holdfast::node
