#include "node/role/data_search.h"

#include <gtest/gtest.h>

#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

class DataSearchTest : public testing::Test {
 protected:
  DataSearchTest() {
    before.group = other.group = id_of('9');
    before.members = {source, sibling};
    before.history = other.history = {{{id_of('1')}}, 100, 100};
  }
  bool finds(std::string_view info = "db0:keys=1\r\n") const {
    return DataSearch(before, source, {}, Instant()).heard(source, other, info);
  }

  const Endpoint source{"10.0.0.1", 6379}, sibling{"10.0.0.2", 6379};
  MemberState before;
  Identity other;
};

TEST_F(DataSearchTest, OnlyAServingPrimaryOfTheGroupCounts) {
  EXPECT_TRUE(finds());
  EXPECT_TRUE(finds("NOPERM"));
  EXPECT_FALSE(finds("strict_state:starting\r\n"));
  other.role = Identity::Role::unconfirmed;
  EXPECT_FALSE(finds());
  other.role = Identity::Role::primary;
  other.group = id_of('8');
  EXPECT_FALSE(finds());
}

TEST_F(DataSearchTest, APrimaryWithLessDataCountsOnlyIfItWasElected) {
  other.history.add({id_of('2'), 50});
  EXPECT_FALSE(finds());
  other.epoch = 1;
  EXPECT_TRUE(finds());
  other.history = {{{id_of('3')}}, 500, 500};
  EXPECT_FALSE(finds());
}

TEST_F(DataSearchTest, AFormerGroupDoesNotHaveWhatWasWrittenAfterTheNodeLeftIt) {
  before.primary = true;
  other.epoch = 5;
  other.history.add({id_of('2'), 100});
  EXPECT_TRUE(DataSearch(before, std::nullopt, {}, Instant()).heard(source, other, "db0:keys=1"));
  before.history.add({id_of('3'), 80});
  EXPECT_FALSE(DataSearch(before, std::nullopt, {}, Instant()).heard(source, other, "db0:keys=1"));
}

TEST_F(DataSearchTest, ARestoreCountsButAnEmptyStartDoesNot) {
  other.history.add({.id = id_of('2'), .from = 100, .supersedes = true});
  EXPECT_TRUE(finds());
  EXPECT_FALSE(finds(""));
}

TEST_F(DataSearchTest, RedisCountsIfItHasKeysAndIsTheSourceOrHasTheHistory) {
  DataSearch search(before, source, {}, Instant());
  const std::string info = "role:master\r\ndb0:keys=1\r\n";
  EXPECT_FALSE(search.heard(source, std::nullopt, "role:master\r\n"));
  EXPECT_TRUE(search.heard(source, std::nullopt, info));
  EXPECT_FALSE(search.heard(sibling, std::nullopt, info));
  EXPECT_TRUE(search.heard(sibling, std::nullopt, info + "master_replid2:" + id_of('1').str()));
}

TEST_F(DataSearchTest, WaitsLongerIfAReplicaCouldBePromoted) {
  DataSearch search(before, std::nullopt, {}, Instant());
  EXPECT_TRUE(search.is_over(Instant(DataSearch::kStartupWait)));
  other.role = Identity::Role::replica;
  EXPECT_FALSE(search.heard(sibling, other, ""));
  EXPECT_FALSE(search.is_over(Instant(DataSearch::kStartupWait)));
  EXPECT_TRUE(search.is_over(Instant(DataSearch::kFailoverWait)));
}

TEST_F(DataSearchTest, AsksOnlyListedMembersAndNobodyWithoutASupervisor) {
  EXPECT_EQ(DataSearch(before, source, {sibling}, Instant()).members(), std::set{sibling});
  before.group.reset();
  EXPECT_TRUE(DataSearch(before, std::nullopt, {}, Instant()).is_over(Instant()));
}

}  // namespace
}  // namespace holdfast::node
