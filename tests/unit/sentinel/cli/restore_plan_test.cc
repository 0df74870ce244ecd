#include "sentinel/cli/restore_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"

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

TEST(CliRestorePlan, RefusesKeysThatDoNotFitIntoMaxmemory) {
  const std::string info =
      "holdfast_version:1\r\nused_memory:900\r\nmaxmemory:1000\r\nmem_not_counted_for_evict:100\r\nmaxmemory_policy:";
  EXPECT_TRUE(check_memory_room(info + "allkeys-lru", 200));
  EXPECT_THAT(check_memory_room(info + "allkeys-lru", 201).error().text, testing::HasSubstr("--ignore-maxmemory"));
  EXPECT_THAT(check_memory_room(info + "noeviction", 201).error().text, testing::EndsWith("with --keys."));
  EXPECT_TRUE(check_memory_room("used_memory:900\r\nmaxmemory:0\r\n", 201));
  EXPECT_FALSE(check_memory_room("used_memory:800\r\nmaxmemory:1000\r\n", 101));  // Redis needs more.
  EXPECT_TRUE(check_memory_room("used_memory:900\r\nmaxmemory:800\r\n", -1));
}

TEST(CliRestorePlan, LeavesThisHostAReserveOfMemory) {
  EXPECT_TRUE(check_host_memory(51, 1000, 0));
  EXPECT_TRUE(check_host_memory(51, 1000, -300));
  EXPECT_THAT(check_host_memory(50, 1000, 0).error().text, testing::HasSubstr("running out of memory"));
  EXPECT_TRUE(check_host_memory(450, 1000, 400));
  EXPECT_THAT(check_host_memory(450, 1000, 401).error().text, testing::HasSubstr("only 400 B"));
}

TEST(CliRestorePlan, CountsTheEvictionsOfOneProcess) {
  EXPECT_EQ(evictions_between("run_id:a\nevicted_keys:3", "run_id:a\nevicted_keys:10"), 7U);
  EXPECT_EQ(evictions_between("run_id:a\nevicted_keys:3", "run_id:b\nevicted_keys:10"), 0U);
  EXPECT_EQ(evictions_between("run_id:a\nevicted_keys:3", "run_id:a\nevicted_keys:0"), 0U);
}

TEST(CliRestorePlan, SkipsOnlyAValueThatTheTargetCannotTake) {
  for (const char* error : {"ERR DUMP payload version or checksum are wrong", "ERR Bad data format",
                            "ERR Protocol error: invalid bulk length",
                            "ERR Restoring this value is not supported with active-active replication"}) {
    EXPECT_TRUE(is_refusal_of_value(error)) << error;
  }
  for (const char* error : {"OOM command not allowed", "MOVED 1 a:1",
                            "NOPERM No permissions to access the 'Bad data format' key", "ERR unknown command"}) {
    EXPECT_FALSE(is_refusal_of_value(error)) << error;
  }
}

}  // namespace
}  // namespace holdfast::sentinel::cli
