#include "common/archive/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::archive {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

RunId branch_of(char digit) { return RunId::parse(std::string(RunId::kLength, digit)).value(); }

class CatalogTest : public testing::Test {
 protected:
  void base(char branch, int64_t offset) { add(text_of(BaseName{100, branch_of(branch), offset})); }
  void segment(char branch, Second begin, Second end, int64_t from, int64_t to, std::optional<Flush> flush = {}) {
    add(text_of(SegmentName{++number_, begin, end, branch_of(branch), from, to, flush}));
  }
  void add(const std::string& name) { files_.push_back({text_of(period_) + "/" + name, 1}); }
  void another_period() {
    period_.id = "eeeeeeee";
    number_ = 0;
  }

  std::vector<std::pair<Second, Second>> spans() const {
    std::vector<std::pair<Second, Second>> all;
    for (const Span& span : Catalog(files_).spans()) all.emplace_back(span.first, span.last);
    return all;
  }
  RestorePlan plan(const Moment& moment) const { return Catalog(files_).plan(moment).value(); }
  std::string refusal(const Moment& moment) const { return Catalog(files_).plan(moment).error().text; }

  PeriodName period_{"shop", 100, "0123456789abcdef", "dddddddd"};
  uint64_t number_ = 0;
  std::vector<StoredFile> files_;
};

TEST(ArchiveNames, ReadBackWhatWasWritten) {
  const PeriodName period{"-a/b_c.d é", 1'800'000'000, "0123456789abcdef", "89abcdef"};
  EXPECT_EQ(text_of(period), "=2da=2fb=5fc=2ed=20=c3=a9_20270115T080000Z_0123456789abcdef_89abcdef.v1");
  EXPECT_EQ(parse_period_name(text_of(period)), period);
  const BaseName base{1'800'000'000, branch_of('a'), 12, 0xffffffffffffffff};
  EXPECT_EQ(parse_base_name(text_of(base)), base);
  const SegmentName segment{123'456'789, 1000, 1010, branch_of('b'), 5, 50, Flush{1009, 20}, 7};
  EXPECT_EQ(parse_segment_name(text_of(segment)), segment);
}

TEST(ArchiveNames, OtherNamesAreIgnored) {
  const std::string good = text_of(SegmentName{1, 1000, 1010, branch_of('b'), 5, 50});
  for (const std::string& name : {std::string(), good + ".tmp", "0" + good, good.substr(1), std::string("_._"),
                                  std::string("base_.rdb"), std::string("1_x_99999999999999999999_flush.zst")}) {
    EXPECT_FALSE(parse_segment_name(name) || parse_base_name(name) || parse_period_name(name)) << name;
  }
}

TEST_F(CatalogTest, AShortAbsenceIsRestorableAndALongOneIsAGap) {
  base('a', 0);
  segment('a', 100, 110, 0, 10);
  segment('a', 170, 180, 10, 20);
  segment('a', 241, 250, 20, 30);
  EXPECT_THAT(spans(), ElementsAre(Pair(101, 180), Pair(242, 250)));
  EXPECT_EQ(plan({150}).as_of(), 110);
  EXPECT_EQ(plan({150}).target({}), 10);
  EXPECT_THAT(refusal({200}), HasSubstr("'1970-01-01 00:03:00 UTC' and '1970-01-01 00:04:02 UTC'"));
  EXPECT_THAT(refusal({251}), HasSubstr("newest time that can be restored is '1970-01-01 00:04:10 UTC'"));
  EXPECT_THAT(refusal({100}), HasSubstr("oldest time that can be restored is '1970-01-01 00:01:41 UTC'"));
}

TEST_F(CatalogTest, AMissingSegmentEndsASpanUntilTheNextBase) {
  base('a', 0);
  base('a', 25);
  segment('a', 100, 110, 0, 10);
  ++number_;
  segment('a', 120, 130, 20, 30);
  segment('a', 130, 140, 30, 40);
  EXPECT_THAT(spans(), ElementsAre(Pair(101, 110), Pair(131, 140)));
  EXPECT_EQ(plan({}).base.name.offset, 25);
  EXPECT_EQ(Catalog(files_).missing_files().size(), 1U);
}

TEST_F(CatalogTest, RestoresFollowTheSurvivingBranchUnlessAnotherIsNamed) {
  base('a', 0);
  base('a', 18);
  segment('a', 100, 110, 0, 20, Flush{109, 16});
  segment('b', 111, 120, 15, 30);
  segment('b', 120, 130, 30, 40);
  const std::vector<IndexEntry> index{{105, 12}, {110, 20}};
  EXPECT_EQ(plan({104}).target(index), 0);
  EXPECT_EQ(plan({109}).target(index), 12);
  EXPECT_EQ(plan({110}).target(index), 15);
  EXPECT_EQ(plan({110, false, "AA"}).target(index), 20);
  EXPECT_EQ(plan({130}).base.name.offset, 0);
  EXPECT_EQ(Catalog(files_).abandoned_branches().at(0).branch, branch_of('a'));
  EXPECT_TRUE(Catalog(files_).flushes().empty());
  EXPECT_THAT(refusal({110, false, "c"}), HasSubstr("no branch"));
}

TEST_F(CatalogTest, ATimeSelectsAmongTheFlushes) {
  base('a', 0);
  segment('a', 100, 106, 0, 10, Flush{105, 4});
  segment('a', 106, 109, 10, 20, Flush{108, 13});
  EXPECT_EQ(plan({.before_flush = true}).target({}), 13);
  EXPECT_EQ(plan({107, true}).target({}), 4);
  EXPECT_THAT(refusal({104, true}), HasSubstr("no FLUSHALL or FLUSHDB up to"));
}

TEST_F(CatalogTest, TwoArchiversOfOneGroupAgree) {
  base('a', 0);
  segment('a', 100, 110, 0, 10);
  another_period();
  base('a', 5);
  segment('a', 103, 110, 5, 10);
  EXPECT_EQ(plan({108}).period.id, "eeeeeeee");
}

TEST_F(CatalogTest, DifferentDatasetsForOneTimeNeedABranch) {
  base('a', 0);
  segment('a', 100, 110, 0, 10);
  another_period();
  base('b', 5);
  segment('b', 103, 110, 5, 10);
  EXPECT_THAT(refusal({108}), testing::AllOf(HasSubstr("--branch dddddddd"), HasSubstr("--branch eeeeeeee")));
  EXPECT_EQ(plan({108, false, "dddddddd"}).base.name.offset, 0);
  EXPECT_EQ(plan({102}).period.id, "dddddddd");
}

TEST_F(CatalogTest, GroupsThatWereRecordedAtTheSameTimeAreNeverMixedUp) {
  period_.owner = "1111111111111111";  // a lost group
  base('c', 0);
  segment('c', 10, 20, 0, 10);
  another_period();
  period_.owner = "2222222222222222";
  base('a', 0);
  segment('a', 100, 110, 0, 10, Flush{109, 5});
  EXPECT_EQ(plan({}).time, 110);
  another_period();
  period_.owner = "3333333333333333";
  base('b', 0);
  segment('b', 103, 130, 0, 10, Flush{129, 5});
  for (const Moment& moment : {Moment{}, Moment{120}, Moment{.before_flush = true}}) {
    EXPECT_THAT(refusal(moment), HasSubstr("--branch 2222222222222222"));
  }
  EXPECT_EQ(plan({.branch = "2222"}).time, 110);
  Catalog own(files_);
  own.drop_rivals_of("2222222222222222");
  EXPECT_EQ(own.plan({.before_flush = true}).value().time, 109);
  EXPECT_TRUE(own.plan({15}));
}

TEST_F(CatalogTest, OtherGroupsAndLaterFormatsAreLeftOut) {
  base('a', 0);
  files_.push_back({"shop_later.v2/file", 1});
  EXPECT_TRUE(Catalog(files_, "other").periods().empty());
  EXPECT_EQ(Catalog(files_, "shop").periods().size(), 1U);
  EXPECT_EQ(Catalog(files_).later_formats(), 1U);
}

}  // namespace
}  // namespace holdfast::archive
