#include "common/quorum/history.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/quorum/identity.h"

namespace holdfast {
namespace {

RunId branch_id(char digit) { return RunId::parse(std::string(RunId::kLength, digit)).value_or(RunId()); }
const RunId kFirst = branch_id('a'), kSecond = branch_id('b'), kThird = branch_id('c');

History history_at(std::vector<Branch> branches, int64_t written, int64_t pings = 0) {
  return {std::move(branches), written + pings, written};
}

TEST(HistoryTest, ALaterStateDescendsFromAnEarlierOne) {
  const History early = history_at({{kFirst}}, 100), late = history_at({{kFirst}, {kSecond, 150}}, 200);
  EXPECT_TRUE(late.descends_from(early));
  EXPECT_FALSE(early.descends_from(late));
  EXPECT_TRUE(early.descends_from(early));
  EXPECT_TRUE(early.descends_from(History()));
  EXPECT_FALSE(History().descends_from(early));
}

TEST(HistoryTest, WritesAfterAForkAreMissingOnTheOtherBranch) {
  const History old_primary = history_at({{kFirst}}, 151), promoted = history_at({{kFirst}, {kSecond, 150}}, 900);
  EXPECT_FALSE(promoted.descends_from(old_primary));
  EXPECT_FALSE(old_primary.descends_from(promoted));
  EXPECT_TRUE(promoted.related_to(old_primary));
  EXPECT_FALSE(promoted.related_to(history_at({{kThird}}, 0)));
}

TEST(HistoryTest, PingsAndBranchesWithoutWritesDoNotCount) {
  const History idle = history_at({{kFirst}, {kSecond, 150}}, 100, 400);
  EXPECT_TRUE(history_at({{kFirst}}, 100).descends_from(idle));
  EXPECT_TRUE(history_at({{kFirst}, {kThird, 120}}, 900).descends_from(idle));
  EXPECT_FALSE(history_at({{kFirst}}, 99).descends_from(idle));
}

TEST(HistoryTest, AReplicaThatLearnedOfAForkEarlyHasOnlyWhatItReceived) {
  const History promoted = history_at({{kFirst}, {kSecond, 150}, {kThird, 120}}, 300);
  EXPECT_TRUE(promoted.passes_through(kFirst, 120));
  EXPECT_FALSE(promoted.passes_through(kFirst, 121));
}

TEST(HistoryTest, ARestoreSupersedesTheWholeBranchOfItsPrimaryButNoOther) {
  const History restored = history_at({{kFirst}, {kSecond, 150}, {.id = kThird, .from = 200, .supersedes = true}}, 201);
  const History replica = history_at({{kFirst}, {kSecond, 150}}, 5000);
  EXPECT_TRUE(restored.descends_from(replica));
  EXPECT_FALSE(replica.descends_from(restored));
  EXPECT_FALSE(restored.descends_from(history_at({{kFirst}}, 151)));
}

TEST(HistoryTest, RedisHasTwoBranchesAtMost) {
  EXPECT_EQ(History::of_redis(kSecond, kFirst, 151, 200), history_at({{kFirst}, {kSecond, 150}}, 200));
  EXPECT_EQ(History::of_redis(kSecond, RunId(), -1, 200), history_at({{kSecond}}, 200));
}

TEST(HistoryTest, ServingTimesAddUpUnlessOneIsUnknown) {
  History history = history_at({{kFirst}, {kSecond, 1, 300}, {kThird, 2, 40}}, 3);
  EXPECT_EQ(history.served_since(kFirst), 340);
  EXPECT_EQ(history.served_since(kThird), 0);
  EXPECT_EQ(history.served_since(branch_id('d')), std::nullopt);
  history.branches[1].served_ms = Branch::kUnknown;
  EXPECT_EQ(history.served_since(kFirst), std::nullopt);
}

TEST(HistoryTest, ItInheritsThePastOfItsNewestCommonBranch) {
  History loaded = history_at({{kSecond}, {kThird, 170}}, 170);
  loaded.inherit(history_at({{kFirst}, {kSecond, 150}, {branch_id('d'), 400}}, 500));
  const History whole = history_at({{kFirst}, {kSecond, 150}, {kThird, 170}}, 170);
  EXPECT_EQ(loaded, whole);
  loaded.inherit(history_at({{kThird}}, 500));
  EXPECT_EQ(loaded, whole);
}

TEST(HistoryTest, TheLongestIdentitySurvivesItsText) {
  SeededRandom random(1);
  Identity identity{.run = kFirst,
                    .role = Identity::Role::unconfirmed,
                    .group = kSecond,
                    .name = "a;=, \r\n%\xff" + std::string(Identity::kLongestName - 9, ' '),
                    .joined = true,
                    .epoch = UINT64_MAX,
                    .node = kThird,
                    .restore_claim = kFirst,
                    .named = kSecond,
                    .holding = true};
  for (int i = 0; i < 100; ++i) identity.history.add({RunId::random(random), int64_t{1} << 55, int64_t{1} << 40, true});
  EXPECT_EQ(identity.history.branches.size(), History::kMaxBranches);
  EXPECT_EQ(text_of(identity).find_first_of(" ,\r\n"), std::string::npos);
  EXPECT_EQ(parse_identity(text_of(identity) + ";later=field"), identity);
}

TEST(HistoryTest, MalformedTextIsRefused) {
  const auto with_id = [](const char* pattern) { return fmt::format(fmt::runtime(pattern), kFirst.view()); };
  for (const char* text : {"", "1", "-1/0", "1/1/{0}", "1/1/{0}@", "1/1/{0}@1~", "1/1/{0}@1/{0}@2"}) {
    EXPECT_EQ(parse_history(with_id(text)), std::nullopt) << text;
  }
  for (const char* text : {"", "run={0};name=%4", "run={0};role=x", "group={0}"}) {
    EXPECT_EQ(parse_identity(with_id(text)), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace holdfast
