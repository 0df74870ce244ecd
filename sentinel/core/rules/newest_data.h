// Remembers how far a group's data had come at each look at its primary, so that a sentinel can tell what a replica lacks
// once the primary is gone. Pure.
//
// Each INFO of the primary that shows new writes leaves a mark. A node has the data of a mark if it is of the mark's
// history, or continues it, and has come at least as far. PINGs and hellos move the offset too, but leave no mark, so a
// replica of an idle group lacks nothing after it was away. Servers that report no history (before Redis 4) leave none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/core/rules/info_parser.h"
#include "sentinel/model/known_data.h"

namespace holdfast::sentinel {

// What a node lacks of the newest data.
struct Lack {
  std::optional<uint64_t> bytes;  // of the replication stream; nothing if the histories cannot be compared
  Nanos time{0};                  // written within this time, at most
  uint64_t keys = 0;              // it has so many
  uint64_t newest_keys = 0;       // the newest data had so many
  bool has_none = false;          // it has no data at all, and the group had some
  bool unobserved = false;        // no sentinel saw the primary's end, so it may have written anything
};

class NewestData {
 public:
  static constexpr size_t kMarks = 24;

  NewestData() = default;
  explicit NewestData(std::vector<DataMark> marks, WriteCounts writes = {})
      : marks_(std::move(marks)), writes_(std::move(writes)) {
    if (!marks_.empty()) looked_at_ = marks_.back().seen_at;
  }

  // Learns from INFO of the primary. Returns whether it shows new data.
  bool learn(const NodeInfo& primary, Instant now);
  // Learns another sentinel's newest mark, if that has looked at the primary later than we have.
  void hear(const DataMark& mark, Instant now);
  // Another node is the primary now. What it turns out to lack, once it is looked at, is not the group's.
  void switched() { switched_ = true; }

  // Marks are counted from the oldest. reached() returns how many of them the node has; 0: none.
  size_t count() const { return marks_.size(); }
  size_t reached(const NodeInfo& node) const;
  // As reached(), of a node that received all writes until then.
  size_t reached(Instant in_step_until) const;

  // Returns what a node lacks that has reached `has` marks, where another has reached `newest`. Requires has < newest.
  Lack lack(const NodeInfo& node, size_t has, size_t newest) const;
  // Returns how long before the newest mark the first one was seen that the node lacks.
  Nanos behind_for(size_t has, size_t newest) const { return marks_[newest - 1].seen_at - marks_[has].seen_at; }

  const std::vector<DataMark>& marks() const { return marks_; }
  const WriteCounts& writes() const { return writes_; }

 private:
  void add(const DataMark& mark, Instant now);
  void thin_out(Instant now);

  std::vector<DataMark> marks_;  // the oldest first
  bool switched_ = false;        // since the last look
  WriteCounts writes_;           // as of the last look
  std::optional<Instant> looked_at_;
};

// Returns the newest mark as SENTINEL MASTER tells it, for operators and other sentinels: "<history> <offset> <keys> <ms ago>",
// or "" if there is none.
std::string newest_data_text(const NewestData& data, Instant now);
std::optional<DataMark> parse_newest_data(std::string_view text, Instant now);

}  // namespace holdfast::sentinel
