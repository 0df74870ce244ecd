// The records are those that Redis 8.8.0 and Valkey 9.1.0 write, with shorter IDs.
#include "node/cluster/slots/slot_records.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/base/split_args.h"

namespace holdfast::cluster {
namespace {

std::optional<SlotRecord> record_of(std::string_view line) {
  const std::vector<std::string> words = split_args(line).value();
  return parse_slot_record(std::vector<std::string_view>(words.begin(), words.end()));
}

template <class Record>
Record record_as(std::string_view line) {
  return std::get<Record>(record_of(line).value());
}

TEST(SlotRecords, ReadsAndWritesAnImportOfRedis) {
  const auto job =
      record_as<SlotImport>("CLUSTER SYNCSLOTS CONF ASM-TASK 'n:a:b:import:accumulate-buffer:0-400 500-500'");
  EXPECT_EQ(job.slots.count(), 402U);
  EXPECT_EQ(begin_record(job), split_args("CLUSTER SYNCSLOTS CONF ASM-TASK 'n:a:b:import:connecting:0-400 500-500'"));
  EXPECT_EQ(end_record(job, false).back(), "n:a:b:import:failed:0-400 500-500");
  EXPECT_EQ(end_record(job, true).back(), "n:a:b:import:completed:0-400 500-500");
  for (const std::string_view state : {"completed", "failed"}) {
    EXPECT_EQ(record_as<ImportEnd>(fmt::format("CLUSTER SYNCSLOTS CONF ASM-TASK n:a:b:import:{}:0-9", state)).name,
              "n");
  }
}

TEST(SlotRecords, ReadsAndWritesAnImportOfValkey) {
  constexpr std::string_view kBegin = "CLUSTER SYNCSLOTS ESTABLISH SOURCE a NAME n SLOTSRANGE 0 400 16383 16383";
  const auto job = record_as<SlotImport>(kBegin);
  EXPECT_EQ(job.slots.count(), 402U);
  EXPECT_EQ(begin_record(job), split_args(kBegin));
  EXPECT_EQ(end_record(job, true), split_args("CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME n MESSAGE ''"));
  EXPECT_EQ(end_record(job, false).at(4), "FAILED");
  EXPECT_EQ(record_as<ImportEnd>("CLUSTER SYNCSLOTS FINISH STATE FAILED NAME n MESSAGE 'Data was flushed'").name, "n");
}

TEST(SlotRecords, ReadsAndWritesDeletions) {
  constexpr std::string_view kTrim = "TRIMSLOTS RANGES 3 0 400 500 500 600 1000";
  EXPECT_EQ(trim_record(record_as<SlotTrim>(kTrim).slots), split_args(kTrim));
  EXPECT_EQ(trim_record(record_as<SlotTrim>("CLUSTER FLUSHSLOT 7 ASYNC").slots), split_args("TRIMSLOTS RANGES 1 7 7"));
}

TEST(SlotRecords, IgnoresWhatConcernsOnlyThePrimaries) {
  for (const std::string_view rest : {"ACK", "SNAPSHOT-EOF", "PAUSED", "FAILOVER-GRANTED", "CONF SLOT-INFO 325:1:0",
                                      "CONF ASM-TASK n:a:b:migrate:wait-rdbchannel:0-1000"}) {
    EXPECT_EQ(record_of(fmt::format("CLUSTER SYNCSLOTS {}", rest)).value().index(), 0U) << rest;
  }
}

TEST(SlotRecords, RejectsMalformedRecords) {
  for (const std::string_view line :
       {"TRIMSLOTS", "TRIMSLOTS RANGES 0", "TRIMSLOTS RANGES 2 0 1", "TRIMSLOTS SLOTS 1 0 1", "TRIMSLOTS RANGES 1 2 1",
        "TRIMSLOTS RANGES 1 0 16384", "TRIMSLOTS RANGES 1 -1 1", "TRIMSLOTS RANGES 1 0 1 2", "CLUSTER FLUSHSLOT 16384",
        "CLUSTER FLUSHSLOT 1 LATER", "CLUSTER SYNCSLOTS FINISH STATE FAILED", "CLUSTER SYNCSLOTS ESTABLISH SOURCE",
        "CLUSTER SYNCSLOTS ESTABLISH SOURCE a NAME n SLOTSRANGE",
        "CLUSTER SYNCSLOTS ESTABLISH SOURCE a NAME n SLOTSRANGE 0 1 2",
        "CLUSTER SYNCSLOTS ESTABLISH SOURCE a NAME n,m SLOTSRANGE 0 1", "CLUSTER SYNCSLOTS CONF ASM-TASK n:a:b:import",
        "CLUSTER SYNCSLOTS CONF ASM-TASK n:a:b:import:connecting:",
        "CLUSTER SYNCSLOTS CONF ASM-TASK n:a:b:import:connecting:5"}) {
    EXPECT_FALSE(record_of(line).has_value()) << line;
  }
}

}  // namespace
}  // namespace holdfast::cluster
