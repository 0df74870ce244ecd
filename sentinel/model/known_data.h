// How far the data of a group had come when its primary was looked at. The driver keeps it over restarts, so that a sentinel
// knows after a power cut which node has the newest data. Losing it is no harm but that.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/time/clock.h"

namespace holdfast::sentinel {

struct DataMark {
  RunId history;
  uint64_t offset = 0;
  uint64_t keys = 0;
  Instant seen_at;
  bool same_data = false;  // as the mark before: only the history's id has changed
  bool operator==(const DataMark&) const = default;
};

// What shows writes even while nobody replicates, when some servers do not count the offset.
struct WriteCounts {
  std::optional<RunId> process;
  std::optional<uint64_t> changes, last_save;
  bool operator==(const WriteCounts&) const = default;
};

struct KnownData {
  struct InStep {
    Endpoint replica;
    Instant until;  // it had received all writes then
    bool operator==(const InStep&) const = default;
  };
  std::string primary;          // the monitored primary's name
  std::vector<DataMark> marks;  // the oldest first
  std::vector<InStep> in_step;
  WriteCounts writes{};  // at the last look
  // These are not in the config file, which 0.6.0 and redis-sentinel must still be able to read. The nodes
  // report them again if they are lost.
  std::optional<RunId> group_id{};
  Endpoint group_primary{};  // the group ID is void if the config file no longer knows this address
  bool is_cache = false;
  bool operator==(const KnownData&) const = default;
};

}  // namespace holdfast::sentinel
