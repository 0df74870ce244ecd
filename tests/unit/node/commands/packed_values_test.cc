// Values that lie in their key's block, strings in a second block, and the shapes of hashes: what they take, and that nothing
// else shows them.
#include <gtest/gtest.h>

#include "node/types/shape.h"
#include "tests/unit/node/commands/node_fixture.h"
#include "tests/unit/node/keyspace/test_movers.h"

namespace holdfast::node {
namespace {

class PackedValues : public testing::NodeTest {
 protected:
  const Entry& entry(std::string_view key) { return *node.keys().find_raw(0, key); }
  bool shaped(std::string_view key) {
    return entry(key).is_packed() && entry(key).packed().form == ValueForm::shaped_hash;
  }
  // Has many hashes made with these fields and values. Shapes outlive a test, so each test has names of its own.
  void teach(std::string_view pairs) {
    for (uint32_t i = 0; i < 2 * Shape::kSightings; ++i) run(fmt::format("HSET teacher {}", pairs)), run("DEL teacher");
  }
  void expect_exact_count() {
    size_t bytes = node.keys().index_bytes(0);
    node.keys().for_each_key(0, [&](const Entry& each) { bytes += each.memory_bytes(); });
    EXPECT_EQ(bytes, node.keys().memory_bytes(0));
  }
};

TEST_F(PackedValues, SmallCollectionsTakeOneBlock) {
  run("RPUSH list a b c d e");
  run("SADD set a b c d e");
  run("SADD intset 1 2 3 4 5");
  run("ZADD zset 1 a 2 b 3 c");
  run("HSET hash 1 a 2 b 3 c");
  for (const char* key : {"list", "set", "intset", "zset", "hash"}) {
    EXPECT_TRUE(entry(key).is_packed()) << key;
    EXPECT_LE(entry(key).memory_bytes(), 48u) << key;
  }
  EXPECT_EQ(run("OBJECT ENCODING list"), "$8|listpack|");
  EXPECT_EQ(run("OBJECT ENCODING intset"), "$6|intset|");
  EXPECT_EQ(run("OBJECT ENCODING zset"), "$8|listpack|");
  EXPECT_EQ(run("OBJECT ENCODING hash"), "$8|listpack|");
  EXPECT_EQ(run("GET list").substr(0, 10), "-WRONGTYPE");
}

TEST_F(PackedValues, ResultsOfCommandsArePackedToo) {
  run("SADD set b a");
  run("SUNIONSTORE united set set");
  run("ZUNIONSTORE scored 1 set");
  run("SORT set ALPHA STORE sorted");
  run("COPY sorted copied");
  run("RENAME copied renamed");
  run("EXPIRE renamed 100");
  for (const char* key : {"united", "scored", "sorted", "renamed"}) EXPECT_TRUE(entry(key).is_packed()) << key;
  EXPECT_EQ(run("LRANGE renamed 0 -1"), "*2|$1|a|$1|b|");
  expect_exact_count();
}

TEST_F(PackedValues, ACollectionThatOutgrowsItsBlockKeepsElementsAndExpiry) {
  for (const std::string_view add :
       {"RPUSH k e{}", "LPUSH k e{}", "SADD k e{}", "SADD k {}", "ZADD k 1 e{}", "HSET k e{} v"}) {
    run("DEL k");
    run(fmt::format(fmt::runtime(add), 0));
    run("EXPIRE k 100");
    for (int i = 1; i < 300; ++i) run(fmt::format(fmt::runtime(add), i));
    ASSERT_FALSE(entry("k").is_packed()) << add;
    EXPECT_EQ(entry("k").object()->size(), 300u) << add;
    EXPECT_EQ(run("TTL k"), ":100|") << add;
    expect_exact_count();
  }
}

TEST_F(PackedValues, OneCommandMayAddMoreThanTheRoomOnTheStackHolds) {
  const std::string element(PackRoom::kBytes / 2, 'x');
  for (const char* push : {"LPUSH", "RPUSH"}) {
    run("DEL k");
    run("RPUSH k first");
    EXPECT_EQ(run(fmt::format("{0} k {1} {1} {1} {1} {1}", push, element)), ":6|");
    EXPECT_EQ(run(fmt::format("LREM k 0 {}", element)), ":5|");
    EXPECT_EQ(run("LRANGE k 0 -1"), "*1|$5|first|");
  }
}

TEST_F(PackedValues, AFieldThatGetsAnExpiryIsExpiredActively) {
  teach("lease_owner a lease_term b");
  run("HSET h lease_owner a lease_term b");
  ASSERT_TRUE(shaped("h"));
  run("HPEXPIRE h 10 FIELDS 1 lease_term");
  clock.advance(Millis(20));
  (void)effects();
  expire_actively();
  EXPECT_EQ(effects(), Lines{"0: HDEL h lease_term"});
  EXPECT_EQ(run("HGETALL h"), "*2|$11|lease_owner|$1|a|");
}

TEST_F(PackedValues, HashesWithTheSameNamesKeepTheirValuesAlone) {
  const std::string pairs = "first_name Ada last_name Lovelace born 1815 balance -12345678901 note ''";
  run("HSET early " + pairs);
  teach(pairs);
  run("HSET later " + pairs);
  ASSERT_FALSE(shaped("early"));
  ASSERT_TRUE(shaped("later"));
  EXPECT_EQ(entry("early").memory_bytes(), 96u);
  EXPECT_EQ(entry("later").memory_bytes(), 48u);
  for (const char* command :
       {"HGETALL {}", "DUMP {}", "OBJECT ENCODING {}", "HMGET {} born none note balance", "HLEN {}", "HSCAN {} 0",
        "DEBUG DIGEST-VALUE {}", "HINCRBY {} born 70000", "HSET {} note longer", "DUMP {}", "HSETNX {} born 1",
        "HSET {} died 1852", "DUMP {}", "HDEL {} last_name", "DUMP {}"}) {
    EXPECT_EQ(run(fmt::format(fmt::runtime(command), "later")), run(fmt::format(fmt::runtime(command), "early")))
        << command;
  }
}

TEST_F(PackedValues, AHashThatIsWrittenFieldByFieldGetsItsShape) {
  for (uint32_t i = 0; i <= 4 * Shape::kSightings; ++i) {
    run("DEL h");
    for (const char* field : {"street", "town", "country"}) run(fmt::format("HSET h {} {}", field, i));
  }
  EXPECT_TRUE(shaped("h"));
  EXPECT_EQ(run("HKEYS h"), "*3|$6|street|$4|town|$7|country|");
  run("HDEL h country");
  EXPECT_TRUE(shaped("h"));
  EXPECT_EQ(run("HKEYS h"), "*2|$6|street|$4|town|");
}

TEST_F(PackedValues, NamesThatVaryMakeNoShapes) {
  const size_t before = Shape::known();
  for (int i = 0; i < 20'000; ++i) run(fmt::format("HSET cart{0} item{0} 1 item{1} 2", i, i + 1));
  run("HSET counter visits_of_one_page 0");
  for (int i = 0; i < 1000; ++i) run("HINCRBY counter visits_of_one_page 1");
  EXPECT_EQ(Shape::known(), before);
}

TEST_F(PackedValues, ShapedValuesMayGrowBeyondTheBlock) {
  config.encodings.hash_value_bytes = 10'000;
  node.configure(config);
  teach("title a body b");
  for (const size_t length : {Packed::kMaxHashBytes / 2, Packed::kMaxHashBytes, PackRoom::kBytes}) {
    const std::string body(length, 'b');
    run("DEL h");
    run("HSET h title a body b");
    run("HSET h body " + body);
    EXPECT_EQ(shaped("h"), length < Packed::kMaxHashBytes);
    EXPECT_EQ(run("HVALS h"), fmt::format("*2|$1|a|${}|{}|", length, body));
    EXPECT_EQ(run("OBJECT ENCODING h"), "$8|listpack|");
    expect_exact_count();
  }
}

TEST_F(PackedValues, AStringThatFillsASizeClassGetsABlockOfItsOwn) {
  const std::string session(1024, 's'), other(1024, 'o');
  run("SET session:0123456789 " + session + " EX 100");
  EXPECT_EQ(entry("session:0123456789").memory_bytes(), 48u + 1024);
  run("SET a " + std::string(900, 'a'));
  EXPECT_EQ(entry("a").memory_bytes(), 1024u);

  run("PERSIST session:0123456789");
  run("RENAME session:0123456789 k");
  testing::DiceMover mover(random, 100);
  CompactionCount count;
  while (!node.keys().compact(mover, count)) {
  }
  EXPECT_EQ(run("GETSET k " + other), "$1024|" + session + "|");
  EXPECT_EQ(run("APPEND k !"), ":1025|");
  EXPECT_EQ(run("GET k"), "$1025|" + other + "!|");
  expect_exact_count();
}

}  // namespace
}  // namespace holdfast::node
