#include "common/quorum/group_record.h"

#include <gtest/gtest.h>

#include <string>

namespace holdfast {
namespace {

RunId id(char digit) { return *RunId::parse(std::string(RunId::kLength, digit)); }

GroupRecord sample() {
  return {.epoch = 7, .version = 2, .voters = {id('1'), id('a')}, .keepers = {id('2'), id('3'), id('b')}};
}

TEST(GroupRecord, AcksAndFencesAlwaysShareAVoter) {
  for (size_t voters = 1; voters <= GroupRecord::kMaxMembers; ++voters) {
    EXPECT_GT(1 + acks_needed(voters) + fences_needed(voters), voters);  // with the primary's own copy
    EXPECT_GE(fences_needed(voters), 1u);
  }
  EXPECT_EQ(acks_needed(3), 1u);
  EXPECT_EQ(fences_needed(3), 2u);
}

TEST(GroupRecord, ReadsWhatItWrites) {
  EXPECT_EQ(parse_group_record(text_of(sample())), sample());
  GroupRecord large{.epoch = UINT64_MAX, .version = UINT64_MAX, .voters = {id('0')}, .keepers = {id('f')}};
  EXPECT_EQ(parse_group_record(text_of(large)), large);
}

TEST(GroupRecord, RefusesEverythingElse) {
  const std::string good = text_of(sample());
  const size_t first_keeper_ends = good.rfind(':') + 1 + RunId::kLength;
  for (size_t length = 0; length < first_keeper_ends; ++length) {
    EXPECT_FALSE(parse_group_record(good.substr(0, length)));
  }
  EXPECT_FALSE(parse_group_record(good + ","));
  EXPECT_FALSE(parse_group_record("3" + good.substr(1)));  // a later format
  for (const char* generation : {"", ":0", ":8", ":x", ":7:7"}) {
    EXPECT_FALSE(parse_group_record("2" + good.substr(1) + generation)) << generation;
  }
  GroupRecord unsorted = sample();
  std::swap(unsorted.voters[0], unsorted.voters[1]);
  EXPECT_FALSE(parse_group_record(text_of(unsorted)));
  GroupRecord nobody = sample();
  nobody.voters.clear();
  EXPECT_FALSE(parse_group_record(text_of(nobody)));
}

TEST(GroupRecord, IsNewerByEpochThenVersion) {
  GroupRecord later = sample(), changed = sample();
  later.epoch = 8;
  later.version = 0;
  changed.version = 3;
  EXPECT_TRUE(later.newer_than(changed));
  EXPECT_TRUE(changed.newer_than(sample()));
  EXPECT_FALSE(sample().newer_than(sample()));
}

TEST(GroupRecord, UsesFormat2OnlyOnceItHasBeenRebuilt) {
  GroupRecord rebuilt = sample();
  rebuilt.generation = 5;
  EXPECT_TRUE(text_of(sample()).starts_with("1:"));
  EXPECT_EQ(text_of(rebuilt), "2" + text_of(sample()).substr(1) + ":5");
  EXPECT_EQ(parse_group_record(text_of(rebuilt)), rebuilt);
}

TEST(GroupRecord, ALaterGenerationIsNewerWhateverTheEpoch) {
  GroupRecord rebuilt = sample(), of_old_keepers = sample();
  rebuilt.generation = 7;
  of_old_keepers.epoch = 9;
  EXPECT_TRUE(rebuilt.newer_than(of_old_keepers));
  EXPECT_FALSE(of_old_keepers.newer_than(rebuilt));
}

TEST(LastRecords, ReadsWhatItWrites) {
  LastRecords last{sample(), sample()};
  EXPECT_EQ(text_of(last), text_of(sample()));
  EXPECT_EQ(parse_last_records(text_of(last)), last);
  ++last.published.version;
  EXPECT_EQ(parse_last_records(text_of(last)), last);
  EXPECT_FALSE(parse_last_records(text_of(sample()) + "/"));
  EXPECT_FALSE(parse_last_records(""));
}

TEST(DataPosition, ReadsWhatItWrites) {
  const DataPosition position{3, 12345};
  EXPECT_EQ(parse_data_position(text_of(position)), position);
  for (const char* wrong : {"", "3", "3:", ":1", "3:-1", "3:1:2", "x:1", "3: 1"})
    EXPECT_FALSE(parse_data_position(wrong));
  EXPECT_LT((DataPosition{3, 500}), (DataPosition{4, 1}));
}

}  // namespace
}  // namespace holdfast
