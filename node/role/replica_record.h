// What a primary notes on disk while it has replicas: the history of its data, and who has copies. The file exists only
// between the first replica and an orderly end, so one that is found at start tells of a crash. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"

namespace holdfast::node {

struct ReplicaRecord {
  static constexpr size_t kMaxParts = 64;
  static constexpr int64_t kOpen = std::numeric_limits<int64_t>::max();

  // A replication id, and up to which offset the data set belongs to it.
  struct Part {
    RunId id;
    int64_t until = kOpen;
    bool operator==(const Part&) const = default;
  };
  std::vector<Part> history;  // the newest part last
  std::vector<Endpoint> replicas;
  int64_t emptied_at = -1;  // no data of before this offset is wanted back (FLUSHALL)

  // Returns whether this data set has ever had this id.
  bool knows(const RunId& id) const { return std::ranges::find(history, id, &Part::id) != history.end(); }
  // Returns whether data at this offset of this history is an earlier or a later state of this data set. A replica of a
  // branch that was left is neither.
  bool covers(const RunId& id, int64_t offset) const {
    const auto part = std::ranges::find(history, id, &Part::id);
    return part != history.end() && offset <= part->until;
  }
  // The data set goes on under `id`, from `former_until` of the history `former`; -1 if it continues nothing.
  void go_on_as(const RunId& id, const RunId& former, int64_t former_until);
  bool operator==(const ReplicaRecord&) const = default;

  std::string text() const;
  // Returns nothing if the text names no replica. Ignores lines that this version does not know.
  static std::optional<ReplicaRecord> parse(std::string_view text);
};

}  // namespace holdfast::node
