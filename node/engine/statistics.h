// The node's statistics: INFO's counters and rates, latencies, and the logs of slow and large commands. Executor thread
// only.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "common/command/command_table.h"
#include "common/handlers/dispatcher.h"
#include "common/time/clock.h"
#include "node/engine/command_log.h"
#include "node/engine/latency.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

struct Call;
class HotKeys;
class Node;

// The rate of a growing counter over the last samples (16, as INFO's instantaneous_* fields).
class RateMeter {
 public:
  void sample(Instant now, uint64_t counter);
  double per_second() const;
  void reset() { *this = RateMeter(); }

 private:
  static constexpr size_t kSamples = 16;
  std::array<double, kSamples> rates_{};
  size_t next_ = 0;
  Instant last_{};
  uint64_t last_counter_ = 0;
  bool started_ = false;
};

struct NodeStats : server::CommandCounters {
  uint64_t unexpected_error_replies = 0;
  uint64_t expired_fields = 0;  // of hashes
  uint64_t evicted_scripts = 0;
  Nanos expire_cycle_time{0};
  uint64_t peak_allocated_bytes = 0;
  void note_used_memory(uint64_t bytes) { peak_allocated_bytes = std::max(peak_allocated_bytes, bytes); }
  RateMeter commands, input, output, replication_input, replication_output;
};

// The state and the totals of memory compaction, for INFO.
struct CompactionState {
  int running_percent = 0;  // of the executor's time; 0: idle
  CompactionCount count;
  Nanos total_time{0};    // from the beginning of a run to its end, summed up
  Nanos current_time{0};  // since this run began
};

class Statistics {
 public:
  explicit Statistics(Node& node);
  ~Statistics();

  // Records an executed command. Its reply begins at `reply_begin` in the session's buffer.
  void executed(const Call& call, command::CommandInfo& command, Nanos taken, size_t reply_begin);
  // Counts an error reply: "-ERR ...".
  void count_error(std::string_view reply) { counters.count_error(reply); }
  // Adds an event to the latency monitor if it took at least latency-monitor-threshold.
  void note_latency(std::string_view event, Nanos taken);
  // Takes a sample for INFO's rates per second. To be called now and then.
  void sample_rates(Instant now);
  void reset();  // CONFIG RESETSTAT: keeps the logs of commands and the latency monitor's events
  // Must be called when the configuration has changed, and when the tracking of hot keys begins or ends.
  void update_threshold();
  HotKeys& hot_keys() { return *hot_keys_; }

  NodeStats counters;
  CommandLog slowlog, large_requests, large_replies;
  LatencyMonitor latency;

 private:
  void inspect(const Call& call, Nanos taken, size_t reply_bytes);
  void note_large(const Call& call, size_t reply_bytes);

  Node& node_;
  std::unique_ptr<HotKeys> hot_keys_;
  // Commands with a reply of this size get a closer look. It is 0 while hot keys are tracked, so that commands need no check of their
  // own for that.
  uint64_t inspected_reply_bytes_ = 0;
};

}  // namespace holdfast::node
