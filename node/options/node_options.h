// Every option of the data node: what redis.conf of Redis 7.0 knows, and our own.
//
// A plain struct, owned and read by the node's main thread; its initialisers are the defaults. Durations carry their
// unit, sizes are in bytes, an empty string is an option that is not set. add_node_rows() binds a registry to it.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/version.h"
#include "common/config/server_options.h"
#include "node/background/compaction_policy.h"
#include "node/options/cluster_options.h"
#include "node/options/engine_options.h"
#include "node/options/notify_events.h"
#include "node/options/site_settings.h"
#include "node/persistence/fsync_policy.h"
#include "node/persistence/kept_data.h"
#include "node/persistence/save_policy.h"
#include "node/replication/config.h"

namespace holdfast::node {

enum class DisklessLoad : uint8_t { disabled, on_empty_db, swapdb };
enum class ForeignValues : uint8_t { refuse, skip };
enum class SanitizePayload : uint8_t { no, yes, clients };
enum class PropagationErrors : uint8_t { ignore, panic, panic_on_replicas };

// The value of `maxmemory`.
struct MaxMemory {
  uint64_t bytes = 0;    // 0: no limit
  uint64_t percent = 0;  // of the process's memory limit, if `bytes` was computed from that
  // A percentage remains the same setting when the limit changes.
  bool operator==(const MaxMemory& other) const {
    return percent == other.percent && (percent != 0 || bytes == other.bytes);
  }
};

struct NodeOptions : config::ServerOptions {
  // Options that only one part uses are in a struct of that part.
  EngineOptions engine;
  ReplicationOptions replication;
  CompactionConfig compaction;
  KeptDataOptions kept_data;
  ClusterOptions cluster;
  SiteSettings site;

  std::string redis_version;  // empty: the node reports kRedisVersion, but behaves like Redis 7.0
  int databases = 16;
  MaxMemory maxmemory;
  bool replicate_settings = false;
  bool proxy_receipts = true;
  int batch_max_delay_us = 250;
  uint64_t proxy_receipts_memory = 32ULL << 20;
  bool value_compression = false;

  // Snapshots.
  std::vector<SavePoint> save = {
      {std::chrono::seconds(3600), 1}, {std::chrono::seconds(300), 100}, {std::chrono::seconds(60), 10000}};
  bool stop_writes_on_bgsave_error = true, rdbchecksum = true;
  bool rdb_del_sync_files = false, rdb_save_incremental_fsync = true;
  std::string dbfilename = "dump.rdb";
  SanitizePayload sanitize_dump_payload = SanitizePayload::no;
  ForeignValues load_foreign_values = ForeignValues::refuse;
  std::chrono::microseconds key_load_delay{0}, rdb_key_save_delay{0};  // for tests; negative: once in so many keys
  uint64_t loading_process_events_interval_bytes = 2ULL << 20;

  // Append-only file.
  bool appendonly = false;
  std::string appendfilename = "appendonly.aof", appenddirname = "appendonlydir";
  FsyncPolicy appendfsync = FsyncPolicy::everysec;
  bool no_appendfsync_on_rewrite = false;
  int auto_aof_rewrite_percentage = 100;
  uint64_t auto_aof_rewrite_min_size = 64ULL << 20;
  bool aof_load_truncated = true, aof_use_rdb_preamble = true, aof_timestamp_enabled = false;
  bool aof_rewrite_incremental_fsync = true, aof_disable_auto_gc = false, aof_journal = true;
  std::chrono::seconds shutdown_timeout{10};
  std::chrono::seconds shutdown_handover_timeout{5};

  // Replication.
  int group_size = 3;
  std::optional<Endpoint> replicaof;  // none: a primary
  DisklessLoad repl_diskless_load = DisklessLoad::disabled;
  bool replica_ignore_disk_write_errors = false;
  PropagationErrors propagation_error_behavior = PropagationErrors::ignore;

  // Memory and the keyspace.
  bool activerehashing = true;
  uint64_t active_defrag_max_scan_fields = 1000;
  int list_compress_depth = 0;

  // What operators see.
  std::string availability_zone;
  int64_t large_request_bytes = 1 << 20, large_reply_bytes = 1 << 20;  // COMMANDLOG; -1: off
  int64_t large_requests_kept = 128, large_replies_kept = 128;
};

// Adds all rows of the node, including the common ones. `options` must hold the defaults and outlive the registry.
void add_node_rows(config::Registry& registry, NodeOptions& options);

}  // namespace holdfast::node
