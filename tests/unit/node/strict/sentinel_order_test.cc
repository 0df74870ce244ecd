#include "node/strict/sentinel_order.h"

#include <gtest/gtest.h>

#include "common/base/split_args.h"
#include "tests/unit/node/strict/ids.h"

namespace holdfast::node {
namespace {

std::optional<SentinelOrder> parse(const std::string& text) {
  const auto owned = *split_args(text);
  return parse_sentinel_order(std::vector<std::string_view>(owned.begin(), owned.end()));
}

const std::string kSentinel(RunId::kLength, 'a');
const std::string kFirstRecord = text_of(GroupRecord{7, 0, {id('1')}, {id('a')}});

TEST(SentinelOrder, ReadsEachForm) {
  const auto fence = std::get<FenceOrder>(*parse("SLAVEOF FENCE 7 " + kSentinel));
  EXPECT_EQ(fence.epoch, 7u);
  EXPECT_EQ(fence.leader, id('a'));
  EXPECT_FALSE(fence.drain);
  EXPECT_TRUE(std::get<FenceOrder>(*parse("slaveof fence 7 " + kSentinel + " drain")).drain);
  EXPECT_TRUE(std::get<FenceOrder>(*parse("SLAVEOF FENCE 7 " + kSentinel + " RECOVERY")).recovery);

  const auto promote = std::get<PromoteOrder>(*parse("SLAVEOF NO ONE 7 " + kSentinel + " 6:100 " + kFirstRecord));
  EXPECT_EQ(promote.at, (DataPosition{6, 100}));
  EXPECT_TRUE(promote.record.has_voter(id('1')));

  const auto follow = std::get<FollowOrder>(*parse("SLAVEOF 10.0.0.1 6379 7"));
  EXPECT_EQ(follow.primary, (Endpoint{"10.0.0.1", 6379}));
  EXPECT_EQ(follow.epoch, 7u);

  const std::string saved = "SLAVEOF RECORD 7 3 " + kSentinel;
  EXPECT_EQ(std::get<RecordNews>(*parse(saved)).version, 3u);
  EXPECT_EQ(std::get<RecordNews>(*parse(saved + " 9")).promised, 9u);
  EXPECT_EQ(std::get<RecordNews>(*parse(saved + " FORGET " + std::string(RunId::kLength, 'b'))).forgotten, id('b'));
}

TEST(SentinelOrder, AnyOrderMayEndWithItsGroupAndGeneration) {
  const std::string scope = " IN " + id('9').str() + " 5";
  const auto fence = std::get<FenceOrder>(*parse("SLAVEOF FENCE 7 " + kSentinel + " DRAIN" + scope));
  EXPECT_TRUE(fence.drain);
  EXPECT_EQ(fence.scope.group, id('9'));
  EXPECT_EQ(fence.scope.generation, 5u);
  EXPECT_EQ(std::get<FollowOrder>(*parse("SLAVEOF 10.0.0.1 6379 7 IN - 0")).scope.group, std::nullopt);
  EXPECT_TRUE(parse("SLAVEOF NO ONE 7 " + kSentinel + " 6:100 " + kFirstRecord + scope));
  EXPECT_EQ(std::get<RecordNews>(*parse("SLAVEOF RECORD 7 3 " + kSentinel)).scope.generation, 0u);
  for (const char* wrong : {" IN x 5", " IN - x", " IN - 8", " IN -", " IN - 5 IN - 5"}) {
    EXPECT_FALSE(parse("SLAVEOF FENCE 7 " + kSentinel + wrong)) << wrong;
  }
}

TEST(SentinelOrder, AHostMayHaveTheNameOfAnOrder) {
  EXPECT_EQ(std::get<FollowOrder>(*parse("SLAVEOF fence 6379 7")).primary.host, "fence");
  EXPECT_EQ(std::get<FollowOrder>(*parse("SLAVEOF record 6379 7")).primary.host, "record");
}

TEST(SentinelOrder, RefusesAllElse) {
  const std::string promote = "SLAVEOF NO ONE 7 " + kSentinel, saved = "SLAVEOF RECORD 7 3 " + kSentinel;
  const std::vector<std::string> wrong = {"SLAVEOF NO ONE",
                                          "SLAVEOF x FENCE 7 " + kSentinel,
                                          "SLAVEOF FENCE x " + kSentinel,
                                          "SLAVEOF FENCE 7 " + kSentinel + " now",
                                          "SLAVEOF 10.0.0.1 65536 7",
                                          "SLAVEOF 10.0.0.1 1 -7",
                                          "SLAVEOF NO ONE 8 " + kSentinel + " 6:100 " + kFirstRecord,
                                          promote + " 6 " + kFirstRecord,
                                          promote + " 6:100",
                                          "SLAVEOF RECORD 7 3 x",
                                          saved + " x",
                                          saved + " KEEP " + kSentinel};
  for (const std::string& text : wrong) {
    EXPECT_FALSE(parse(text)) << text;
  }
}

}  // namespace
}  // namespace holdfast::node
