#include "sentinel/cli/restore_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::sentinel::cli {
namespace {

TEST(CliRestorePlan, OverwritesAKeyOnlyWithReplace) {
  using enum LiveValue;
  for (const OnConflict conflict : {OnConflict::keep, OnConflict::replace, OnConflict::suffix}) {
    EXPECT_EQ(fate_of(conflict, absent, different), KeyFate::create);
  }
  EXPECT_EQ(fate_of(OnConflict::keep, different, absent), KeyFate::keep);
  EXPECT_EQ(fate_of(OnConflict::replace, different, absent), KeyFate::replace);
  EXPECT_EQ(fate_of(OnConflict::suffix, different, absent), KeyFate::put_beside);
  EXPECT_EQ(fate_of(OnConflict::suffix, different, different), KeyFate::suffix_is_taken);
  EXPECT_FALSE(is_written(KeyFate::suffix_is_taken));
}

TEST(CliRestorePlan, DoesNotDuplicateWhatAnEarlierRunHasRestored) {
  EXPECT_EQ(fate_of(OnConflict::suffix, LiveValue::same, LiveValue::absent), KeyFate::already_there);
  EXPECT_EQ(fate_of(OnConflict::suffix, LiveValue::different, LiveValue::same), KeyFate::already_there);
  EXPECT_FALSE(is_written(KeyFate::already_there));
}

TEST(CliRestorePlan, NamesAFewKeysAsPlainText) {
  RestoreTally tally;
  tally.add(KeyFate::create, 3, "\x1b[2J");
  for (int i = 0; i < 25; ++i) tally.add(KeyFate::keep, 0, std::to_string(i));
  EXPECT_EQ(tally.written(), 1U);
  EXPECT_EQ(tally.total(), 26U);
  EXPECT_EQ(tally.preview_text("key"),
            "  Create 1 key: \\x1b[2J (database 3)\n  Keep 25 keys that the target has: 0, 1, 2, ...\n");
  EXPECT_THAT(tally.result_text("library"),
              testing::AllOf(testing::StartsWith("Created 1 library.\nKept 25 libraries that the target has:\n  0\n"),
                             testing::EndsWith("  19\n  and 5 more\n")));
}

TEST(CliRestorePlan, SendsALargeValueAlone) {
  const std::vector<uint64_t> sizes = {100, 100, 50'000'000, 100};
  EXPECT_EQ(restore_batch_length(sizes), 2U);
  EXPECT_EQ(restore_batch_length(std::span(sizes).subspan(2)), 1U);
  EXPECT_EQ(restore_batch_length(std::vector<uint64_t>(1000, 100)), 1000U);
  EXPECT_EQ(restore_batch_length({}), 0U);
}

TEST(CliRestorePlan, IgnoresThePayloadsFooter) {
  EXPECT_TRUE(is_same_payload("valueV1checksum", "valueV2CHECKSUM"));
  EXPECT_FALSE(is_same_payload("valueV1checksum", "otherV1checksum"));
  EXPECT_FALSE(is_same_payload("valueV1checksum", "valuesV1checksum"));
}

TEST(CliRestorePlan, RetriesOnlyWhatAFailoverExplains) {
  EXPECT_TRUE(is_passing_refusal("READONLY You can't write against a read only replica."));
  EXPECT_TRUE(is_passing_refusal("NOREPLICAS Not enough good replicas to write."));
  EXPECT_FALSE(is_passing_refusal("BUSYKEY Target key name already exists."));
  EXPECT_FALSE(is_passing_refusal("OOM command not allowed"));
}

TEST(CliRestorePlan, ReadsInfo) {
  constexpr std::string_view kInfo =
      "master_replid2:b\r\nmaster_replid:a\r\ndb0:keys=7,expires=1\r\ndb12:keys=30,expires=0\r\n";
  EXPECT_EQ(info_value(kInfo, "master_replid"), "a");
  EXPECT_EQ(info_value(kInfo, "role"), "");
  EXPECT_THAT(databases_in(kInfo), testing::ElementsAre(0, 12));
  EXPECT_EQ(keys_in(kInfo), 37U);
}

}  // namespace
}  // namespace holdfast::sentinel::cli
