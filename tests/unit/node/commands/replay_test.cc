// Commands that other servers write to their AOFs: which of them are applied, and which errors stop the load.
#include "node/engine/statistics.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class Replay : public testing::NodeTest {
 protected:
  Replay() {
    for (const char* line :
         {"SET text hello", "HSET h a 1", "RPUSH l a", "GEOADD geo 13 38 a", "XADD x 5 f v", "XGROUP CREATE x g 0"}) {
      run(line);
    }
  }

  // Returns whether the load continues.
  bool replay(std::string_view line) {
    const auto words = split_args(line).value();
    server::Session session(1);
    const bool continues = node.execute_from_log(session, std::vector<std::string_view>(words.begin(), words.end()));
    node.closed(session);
    return continues;
  }
  uint64_t errors() { return node.statistics().counters.unexpected_error_replies; }
};

TEST_F(Replay, ArgumentsThatAreNotUnderstoodStopTheLoad) {
  for (const char* line : {"SET text v NEW",
                           "MSETEX 1 text v NEW",
                           "DELEX text NEW v",
                           "PEXPIREAT text 4102444800000 NEW",
                           "PEXPIREAT text NEW 4102444800000",
                           "BITFIELD text OVERFLOW NEW SET u8 0 1",
                           "BITFIELD text SET f32 0 1",
                           "RESTORE other 0 payload",
                           "HPEXPIREAT h 4102444800000 NEW FIELDS 1 a",
                           "HPEXPIREAT h 4102444800000 FIELDS 1 a NEW",
                           "HPEXPIREAT h 4102444800000 NX GT FIELDS 1 a",
                           "HPEXPIREAT h NEW 4102444800000 FIELDS 1 a",
                           "HPERSIST h NEW FIELDS 1 a",
                           "HGETDEL h FIELDS 1 a NEW",
                           "HSETEX h NEW FIELDS 1 a 2",
                           "HSETEX h KEEPTTL PXAT 4102444800000 FIELDS 1 a 2",
                           "ZADD geo NEW x 1 a",
                           "ZADD geo NX GT 1 a",
                           "XADD x NEW 9 f v",
                           "XCLAIM x g c 0 5 FORCE NEW",
                           "XNACK x g NEW IDS 1 5",
                           "XDELEX x NEW IDS 1 5"}) {
    EXPECT_FALSE(replay(line)) << line;
  }
}

TEST_F(Replay, ErrorsThatDependOnTheDataAreOnlyCounted) {
  for (const char* line :
       {"INCR text", "DECRBY text 1", "INCRBYFLOAT text 1", "LPUSH text a", "RENAME none other", "LSET l 5 a",
        "GEOSEARCHSTORE near geo FROMMEMBER none BYRADIUS 1 km", "XADD x 1 f v", "XGROUP CREATE x g 0",
        "XCLAIM x none c 0 5", "XSETID x 1", R"x(EVAL "return redis.call('set', 'a', 1, 'NEW')" 0)x",
        R"x(EVAL "return redis.pcall('incr', 'text')" 0)x", R"x(EVAL "return {err = 'ERR missing user'}" 0)x"}) {
    const uint64_t before = errors();
    EXPECT_TRUE(replay(line)) << line;
    EXPECT_EQ(errors(), before + 1) << line;
  }
}

TEST_F(Replay, TheLastOfTwoExpiriesCountsEvenInAnotherUnit) {
  EXPECT_EQ(run("MSETEX 1 text v EX 100 PXAT 4102444800000"), "-ERR syntax error|");
  EXPECT_TRUE(replay("MSETEX 1 text v EX 100 PXAT 4102444800000"));
  EXPECT_EQ(run("EXPIRETIME text"), ":4102444800|");
  EXPECT_TRUE(replay("HSETEX h EX 100 PXAT 4102444800000 FIELDS 1 a 2"));
  EXPECT_EQ(run("HEXPIRETIME h FIELDS 1 a"), "*1|:4102444800|");
}

TEST_F(Replay, FormsThatOnlyClientsMayNotUseAreApplied) {
  EXPECT_EQ(run("LSET l 4294967296 b"), "-ERR index out of range|");
  EXPECT_TRUE(replay("LSET l 4294967296 b"));
  EXPECT_EQ(run("LINDEX l 0"), "$1|b|");
  EXPECT_TRUE(replay("LSET l 4294967295 a"));
  EXPECT_TRUE(run("LREM l -9223372036854775808 a").starts_with("-ERR value is out of range"));
  EXPECT_TRUE(replay("LREM l -9223372036854775808 a"));
  EXPECT_TRUE(replay("HGETDEL h FIELD 1 a"));
  EXPECT_EQ(run("EXISTS l h"), ":0|");
}

}  // namespace
}  // namespace holdfast::node
