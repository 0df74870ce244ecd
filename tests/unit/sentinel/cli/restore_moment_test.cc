#include "sentinel/cli/restore_moment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::sentinel::cli {
namespace {

using archive::Second;
using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

constexpr Second kNoon = 1'798'977'600;  // 2027-01-03 12:00:00 UTC
const archive::Moment kLastFlush{.before_flush = true};

// All times are relative to kNoon, when the command is given.
archive::Span recorded(Second first, Second last, const std::string& id = "aa", const std::string& owner = "shop") {
  return {{.owner = owner, .id = id}, kNoon + first, kNoon + last};
}

ArchiveListing archive_with(std::vector<archive::Span> spans, const std::vector<Second>& flushes = {}) {
  ArchiveListing listing{.spans = std::move(spans)};
  for (const archive::Span& span : listing.spans) listing.base_bytes[span.period] = 5000;
  for (const Second time : flushes) listing.flushes.push_back({listing.spans.front().period, kNoon + time});
  return listing;
}

std::string choice(const ArchiveListing& listing, const archive::Moment& asked) {
  const auto chosen = choose_moment(listing, asked, kNoon);
  if (!chosen) return "refused: " + chosen.error().text;
  return fmt::format("{} {}", chosen->moment.at.value_or(0) - kNoon, chosen->notes);
}

TEST(CliRestoreMoment, WaitsOnlyForWhatTheArchiverIsAboutToStore) {
  const auto waits = [](const archive::Moment& moment, Second newest_age, Second waited, Second flush_age = 0) {
    const auto listing = archive_with({recorded(-9000, -newest_age), recorded(7200, 7203, "bb")}, {-flush_age});
    return awaits_archiver(listing, moment, kNoon, kNoon + waited);
  };
  EXPECT_TRUE(waits({.at = kNoon - 2}, 9, 0));
  EXPECT_TRUE(waits({.at = kNoon - 2}, 9, 15));
  EXPECT_FALSE(waits({.at = kNoon - 2}, 9, 18));
  EXPECT_FALSE(waits({.at = kNoon - 9}, 9, 0));
  EXPECT_FALSE(waits({.at = kNoon + 3600}, 9, 0));
  EXPECT_FALSE(waits({.at = kNoon - 2}, 3600, 0));  // No archiver runs.
  EXPECT_FALSE(waits({}, 9, 0));

  EXPECT_TRUE(waits(kLastFlush, 0, 0));
  EXPECT_TRUE(waits(kLastFlush, 290, 4));
  EXPECT_FALSE(waits(kLastFlush, 290, 6));
  EXPECT_TRUE(waits(kLastFlush, 2, 15, 3600));
  EXPECT_FALSE(waits(kLastFlush, -1, 2));
  EXPECT_FALSE(waits({.at = kNoon - 60, .before_flush = true}, 9, 0));
  EXPECT_TRUE(waits({.at = kNoon + 3600, .before_flush = true}, 9, 0));
}

TEST(CliRestoreMoment, TakesAnOldFlushOnlyIfNoLaterOneCanBeMissing) {
  EXPECT_EQ(choice(archive_with({recorded(-9000, 1)}, {-3600}), kLastFlush), "-3600 ");
  const auto ended = archive_with({recorded(-9000, -20)}, {-3600});
  const auto broken = archive_with({recorded(-9000, -100), recorded(-50, 1, "bb")}, {-3600});
  const auto offer = HasSubstr("--before-flush --at '2027-01-03 11:00:00 UTC'");
  EXPECT_THAT(choice(ended, kLastFlush),
              AllOf(StartsWith("refused: The archive ends at 2027-01-03 11:59:40 UTC (20 s ago)"), offer));
  EXPECT_THAT(choice(ended, {.before_flush = true, .branch = "aa"}), StartsWith("refused"));
  EXPECT_THAT(choice(broken, kLastFlush), AllOf(StartsWith("refused: The archive has a gap"), offer));
  EXPECT_EQ(choice(ended, {kNoon - 3600, true}), "-3600 ");
  EXPECT_EQ(choice(broken, {kNoon - 3600, true}), "-3600 ");
  EXPECT_THAT(choice(broken, {kNoon - 70, true}), StartsWith("-3600 The archive has a gap"));
}

TEST(CliRestoreMoment, SaysWhereTheArchiveEndsAndMentionsANearbyFlush) {
  EXPECT_THAT(choice(archive_with({recorded(-9000, -20)}, {-21}), kLastFlush), StartsWith("-21 The archive ends at"));
  EXPECT_THAT(choice(archive_with({recorded(-9000, -20)}), kLastFlush),
              AllOf(HasSubstr("no FLUSHALL"), HasSubstr("The archive ends at")));
  EXPECT_THAT(
      choice(archive_with({recorded(-9000, 1)}, {-62, -60}), kLastFlush),
      AllOf(StartsWith("-60 There was another flush 2 s earlier"), HasSubstr("--at '2027-01-03 11:58:58 UTC'")));
  EXPECT_EQ(choice(archive_with({recorded(-9000, 1)}, {-5000, -60}), kLastFlush), "-60 ");
}

TEST(CliRestoreMoment, TakesASecondInTheFutureOnlyIfItIsNamed) {
  const auto corrected = archive_with({recorded(-9000, -5), recorded(7200, 7203, "bb")}, {-30, 7201});
  EXPECT_THAT(choice(corrected, {}), StartsWith("-5 Some periods are dated in the future"));
  EXPECT_THAT(choice(corrected, kLastFlush), StartsWith("-30 Some periods are dated in the future"));
  EXPECT_EQ(choice(corrected, {.at = kNoon + 7202}), "7202 ");
  EXPECT_THAT(choice(archive_with({recorded(-9000, -4000), recorded(-400, 3600, "bb")}), {}),
              AllOf(StartsWith("refused"), HasSubstr("13:00:00 UTC' --branch bb"), HasSubstr("--branch aa")));
  EXPECT_THAT(choice(archive_with({recorded(-9000, 3600)}), {}), StartsWith("refused"));
  EXPECT_EQ(choice(archive_with({recorded(-9000, 30)}), {}), "30 ");
}

TEST(CliRestoreMoment, DoesNotTakeTheGroupThatReplacedALostOneForTheLatest) {
  ArchiveListing listing = archive_with({recorded(-9000, -600), recorded(-60, -30, "bb", "new")});
  EXPECT_THAT(choice(listing, {}), AllOf(StartsWith("refused"), HasSubstr("--at '2027-01-03 11:50:00 UTC' --branch aa"),
                                         HasSubstr("--at '2027-01-03 11:59:30 UTC' --branch bb")));
  for (const char* branch : {"aa", "sho"}) EXPECT_EQ(choice(listing, {.branch = branch}), "-600 ");
  listing.spans.push_back(recorded(-29, -2, "cc", "new"));  // DATASET RESTORE has begun another period.
  listing.base_bytes[listing.spans.back().period] = 4000;
  EXPECT_EQ(choice(listing, {}), "-2 ");
}

TEST(CliRestoreMoment, DoesNotTakeAGroupThatCameBackEmptyForTheLatest) {
  ArchiveListing listing = archive_with({recorded(-9000, -600), recorded(-90, -61, "bb"), recorded(-60, -30, "cc")});
  listing.base_bytes[listing.spans[1].period] = listing.base_bytes[listing.spans[2].period] = 2000;
  EXPECT_THAT(choice(listing, {}), AllOf(StartsWith("refused"), HasSubstr("--branch aa")));
  for (auto& [period, bytes] : listing.base_bytes) bytes = 171;  // The lost data came after its base.
  EXPECT_THAT(choice(listing, {}), StartsWith("refused"));
}

TEST(CliRestoreMoment, ASecondArchiverIsNoSignOfALoss) {
  EXPECT_EQ(choice(archive_with({recorded(-9000, -8), recorded(-600, -3, "bb", "other")}), {}), "-3 ");
}

}  // namespace
}  // namespace holdfast::sentinel::cli
