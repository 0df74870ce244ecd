// What a node tells about itself over HTTP, as plain values that the main loop fills in and publishes.
//
// A NodeFacts is made on the main loop's thread and only read afterwards, by the HTTP thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/config/server_options.h"
#include "common/metrics/latency_histogram.h"
#include "common/time/wall_span.h"
#include "node/metrics/cluster_facts.h"
#include "node/replication/write_status.h"
#include "node/replication/write_waits.h"

namespace holdfast::node {

struct NodeHealth {
  enum class Role : uint8_t { primary, replica };
  Role role = Role::primary;
  bool started = false;   // the load at start-up is over (it stays true)
  bool stopping = false;  // SHUTDOWN has begun
  bool link_up = false;   // a replica's link to its primary
  WriteStatus writes;
  WriteWaits waits{};
  std::optional<uint64_t> lag_bytes;       // a replica's distance behind its primary; nullopt if unknown
  std::optional<double> loading_progress;  // 0 to 1, while loading
  // While a full sync is received: the bytes that have come, and their total if the primary tells it.
  std::optional<uint64_t> sync_read_bytes, sync_total_bytes;
  bool holding = false;  // a replica keeps its data instead of syncing
  // In a group that was joined by name:
  size_t sentinels = 0;         // that reach this node, and know no later epoch than it does
  size_t sentinels_needed = 0;  // a majority of group-size
  bool awaits_vote = false;     // strict mode: it could be a voter, and is none
  std::string not_joined{};     // the verdict of JoinCheck
  // At a site:
  bool site_behind = false;
  bool site_waiting = false;  // Data commands wait for the peers.
  bool site_unnamed = false;  // Writes are refused, because site-name does not match the data.

  bool loading() const { return writes.has(Obstacle::loading, Obstacle::recovering); }
};

// The last time that an event took longer than latency-monitor-threshold.
struct LatencySpike {
  std::string event;
  int64_t unix_seconds = 0;
  int64_t milliseconds = 0;
};

// How many calls of a command took at most so long, for each of kBoundsMicros.
struct CommandLatencies {
  static constexpr std::array<uint64_t, 16> kBoundsMicros = {1,   2,   4,    8,    16,    32,    64,     128,
                                                             256, 512, 1024, 4096, 16384, 65536, 262144, 1048576};
  std::string command;
  uint64_t calls = 0;
  uint64_t microseconds = 0;
  std::vector<uint64_t> counts;
};

struct NodeFacts {
  NodeHealth health;
  std::string info;   // the text of INFO everything, and of CLUSTER INFO in a cluster
  std::string group;  // group-name, or ""
  std::string host_name;
  int databases = 16;  // redis_db_keys has a series for each
  std::optional<int64_t> slowlog_length;
  std::optional<int64_t> slowlog_last_id;
  double slowlog_last_seconds = 0;  // how long its newest entry took
  std::vector<LatencySpike> latency_spikes;
  std::shared_ptr<const std::vector<CommandLatencies>> command_latencies;  // null: not told
  int io_threads = 1;
  config::OutputBufferLimits output_buffer_limits;

  metrics::LatencyHistogram aof_fsync;
  metrics::LatencyHistogram event_loop_stall;    // turns of the event loop that took 1 ms or more
  metrics::LatencyHistogram strict_commit;       // strict mode: from a write to its confirmation by enough copies
  uint64_t state_save_errors = 0;                // failed saves, log writes and config rewrites
  std::optional<WallSpan> certificate_validity;  // of the first to expire; nothing: no TLS
  // The running saves and their progress, 0 to 1: {"rdb", 0.4}, {"aof", ...}, {"sync", ...}.
  std::vector<std::pair<std::string, double>> snapshot_progress;
  std::optional<ClusterFacts> cluster;  // nothing: cluster mode is off
};

}  // namespace holdfast::node
