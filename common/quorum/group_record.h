// The record of a group in strict mode: which copies of the data count, and which sentinels keep the record.
//
// Sentinels save it, data nodes publish it. The newest one that a majority of its keepers has saved is in force. See
// docs/internals/strict-mode.md. Pure values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "common/base/run_id.h"

namespace holdfast {

// Returns how many voters must have a write besides the primary, and how many must be fenced before a new epoch begins.
// Any so many of the one and of the other have a voter in common.
constexpr size_t acks_needed(size_t voters) { return voters / 2; }
constexpr size_t fences_needed(size_t voters) { return voters - acks_needed(voters); }

struct GroupRecord {
  static constexpr size_t kMaxMembers = 64;  // of each list

  uint64_t epoch = 0;          // of the failover that made the primary
  uint64_t version = 0;        // counts the changes of the lists in this epoch
  std::vector<RunId> voters;   // copies of the data, by their ids; sorted, never empty
  std::vector<RunId> keepers;  // keeper IDs of sentinels; sorted, never empty
  uint64_t generation = 0;     // the epoch in which the record was last rebuilt, or 0 if it never was

  bool operator==(const GroupRecord&) const = default;
  bool newer_than(const GroupRecord& other) const {
    return std::tie(generation, epoch, version) > std::tie(other.generation, other.epoch, other.version);
  }
  bool has_voter(const RunId& id) const;
  bool has_keeper(const RunId& id) const;
};

// The text in commands, INFO and files: "1:<epoch>:<version>:<voter>,<voter>:<keeper>,<keeper>,<keeper>". The first number
// is the format. Format 2 appends ":<generation>", and is written only if that is not 0.
// parse_group_record() accepts exactly what text_of() writes, and returns nothing for any other text.
std::string text_of(const GroupRecord& record);
std::optional<GroupRecord> parse_group_record(std::string_view text);

// The records that a voter had when it was last a primary. Sentinels rebuild a lost record from them.
struct LastRecords {
  GroupRecord in_force;
  GroupRecord published;  // the same, or the next version
  bool operator==(const LastRecords&) const = default;
};

// "<record in force>", or "<record in force>/<published record>" if they differ.
std::string text_of(const LastRecords& records);
std::optional<LastRecords> parse_last_records(std::string_view text);

// Where a copy of the data stands: the epoch of the last marker in it, and the replication offset. Two copies at one
// position are equal; the higher position has all that was ever answered in the lower one's epoch.
struct DataPosition {
  uint64_t epoch = 0;
  int64_t offset = 0;
  auto operator<=>(const DataPosition&) const = default;
};

// "<epoch>:<offset>"
std::string text_of(const DataPosition& position);
std::optional<DataPosition> parse_data_position(std::string_view text);

}  // namespace holdfast
