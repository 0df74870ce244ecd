#include "sentinel/cli/backup_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::sentinel::cli {
namespace {

constexpr archive::Second kMidnight = 1'798'934'400;  // 2027-01-03

// The second archiver's span lies within the first one's, and must not cause a gap.
ArchiveListing sample_listing() {
  const archive::PeriodName first{.group = "shop", .id = "aaaaaaaa"}, second{.group = "shop", .id = "bbbbbbbb"};
  return {.spans = {{first, kMidnight, kMidnight + 3599},
                    {second, kMidnight + 10, kMidnight + 19},
                    {first, kMidnight + 3900, kMidnight + 3929}},
          .flushes = {{first, kMidnight + 3910}},
          .abandoned = {{first, RunId::parse(std::string(RunId::kLength, 'c')).value(), kMidnight + 60}},
          .bytes = 2048,
          .base_bytes = {{first, 1024}}};
}

TEST(CliBackupText, ShowsSpansGapsFlushesAndAbandonedWrites) {
  EXPECT_EQ(listing_text(sample_listing(), kMidnight + 3935),
            "FROM                     TO                       LENGTH  BASE    PERIOD\n"
            "2027-01-03 00:00:00 UTC  2027-01-03 00:59:59 UTC  60 min  1.0 KB  aaaaaaaa\n"
            "2027-01-03 00:00:10 UTC  2027-01-03 00:00:19 UTC  10 s    0 B     bbbbbbbb\n"
            "2027-01-03 01:00:00 UTC  2027-01-03 01:04:59 UTC  5 min           gap: cannot be restored\n"
            "2027-01-03 01:05:00 UTC  2027-01-03 01:05:29 UTC  30 s    1.0 KB  aaaaaaaa\n"
            "\nThe newest archived second is 2027-01-03 01:05:29 UTC (6 s ago). The files take 2.0 KB.\n"
            "\nFlushes, for --before-flush:\n"
            "  2027-01-03 01:05:10 UTC (25 s ago)\n"
            "\nBranches that a failover abandoned, with any writes that it discarded:\n"
            "  --branch cccccccccccc --at '2027-01-03 00:01:00 UTC'\n");
}

TEST(CliBackupText, ShowsOnlyTheLastFlushesButGivesAllAsJson) {
  ArchiveListing listing = sample_listing();
  listing.flushes.resize(25, listing.flushes.front());
  EXPECT_THAT(listing_text(listing, kMidnight), testing::HasSubstr("5 earlier ones"));
  const Json json = listing_json(listing);
  EXPECT_EQ(json.at("flushes").size(), 25U);
  EXPECT_EQ(json.at("gaps").dump(), R"([{"first":1798938000,"last":1798938299}])");
  EXPECT_EQ(
      json.at("spans").at(0).dump(),
      R"({"group":"shop","period":"aaaaaaaa","first":1798934400,"last":1798937999,"owner":"","base_bytes":1024})");
}

TEST(CliBackupText, MarksPeriodsOfAnotherGroupAndInTheFuture) {
  ArchiveListing listing = sample_listing();
  listing.spans[1].period.owner = "lost";
  listing.spans.push_back({{.id = "cccccccc"}, kMidnight + 9000, kMidnight + 9003});
  EXPECT_THAT(listing_text(listing, kMidnight + 3935),
              testing::AllOf(testing::HasSubstr("bbbbbbbb, of another group\n"),
                             testing::HasSubstr("cccccccc, dated in the future\n"),
                             testing::HasSubstr("second is 2027-01-03 01:05:29 UTC (6 s ago)")));
  EXPECT_EQ(time_and_age(kMidnight + 300, kMidnight), "2027-01-03 00:05:00 UTC (in 5 min)");
}

TEST(CliBackupText, SaysWhenNothingCanBeRestored) {
  EXPECT_THAT(listing_text({.later_formats = 1}, kMidnight),
              testing::AllOf(testing::StartsWith("No time can be restored."), testing::HasSubstr("Upgrade")));
  EXPECT_EQ(listing_json({}).dump(), R"({"spans":[],"gaps":[],"flushes":[],"abandoned":[],"bytes":0})");
}

}  // namespace
}  // namespace holdfast::sentinel::cli
