#include "node/options/node_options.h"

#include <algorithm>
#include <limits>

#include "common/base/text.h"
#include "node/options/node_codecs.h"

namespace holdfast::node {

using config::kHidden;
using config::kImmutable;
using config::kMultiArgument;
using config::kMutable;
using config::kNoEffect;
using config::kNotWhileLoading;
using config::kOwn;
using config::kProtected;
using config::kSensitive;
using config::Registry;

namespace {

constexpr int64_t kIntMax = std::numeric_limits<int32_t>::max();
constexpr int64_t kIntMin = std::numeric_limits<int32_t>::min();
constexpr int64_t kLongMax = std::numeric_limits<int64_t>::max();
constexpr uint64_t kMemoryMax = std::numeric_limits<int64_t>::max();
constexpr uint64_t kUnsignedMax = std::numeric_limits<uint64_t>::max();

Result<> check_redis_version(const std::string& version) {
  const auto parts = split(version, '.');
  const bool right = parts.size() == 3 && std::ranges::all_of(parts, [](std::string_view part) {
                       const auto number = parse_uint64(part);
                       return number && *number <= UINT8_MAX;
                     });
  if (!right) return fail("a version has three numbers up to 255, such as 7.4.0");
  return {};
}

// Valkey 9.2 names an algorithm; ours is LZF whatever it is.
config::Codec<bool> compression_codec() {
  return {.parse = [](bool& value, const config::Words& words, size_t) -> Result<> {
            const bool named = iequals(words[0], "lz4") || iequals(words[0], "zstd") || iequals(words[0], "lzf");
            const auto parsed = named ? Result<bool>(true) : config::parse_yes_no(words[0]);
            if (!parsed) return std::unexpected(parsed.error());
            value = *parsed;
            return {};
          },
          .get = [](const bool& value) { return std::string(value ? "yes" : "no"); }};
}

void add_snapshot_rows(Registry& r, NodeOptions& o) {
  r.integer("databases", o.databases, 1, kIntMax, kImmutable, "Number of databases.");
  r.custom<std::vector<SavePoint>>("save", o.save, save_codec(), kMultiArgument,
                                   "Save after so many seconds with so many changes; lines add up; \"\" is never.");
  r.boolean("stop-writes-on-bgsave-error", o.stop_writes_on_bgsave_error, kMutable,
            "Refuse writes after a failed save.");
  r.custom<bool>("rdbcompression", o.engine.rdb_compression, compression_codec(), kMutable,
                 "Compress strings in snapshots.");
  r.enumeration<RdbDialect>("rdb-dialect", o.engine.rdb_dialect,
                            {{"redis", RdbDialect::redis}, {"valkey", RdbDialect::valkey}}, kMutable | kOwn,
                            "Who is to read snapshots and payloads of DUMP if fields of hashes expire: Redis 7.4 and "
                            "later, or Valkey 9 and later. Replicas get what they read.");
  r.boolean("rdbchecksum", o.rdbchecksum, kImmutable, "End snapshots with a checksum.");
  r.boolean(
      "rdb-del-sync-files", o.rdb_del_sync_files, kMutable,
      "Without persistence, remove the file of a full synchronisation once it is loaded (no: it becomes dbfilename).");
  r.boolean("rdb-save-incremental-fsync", o.rdb_save_incremental_fsync, kMutable,
            "Sync a snapshot piece by piece while writing it.");
  r.text("dbfilename", o.dbfilename, kProtected, "File name of the snapshot.",
         config::plain_name("dbfilename", "filename"));
  r.enumeration<SanitizePayload>(
      "sanitize-dump-payload", o.sanitize_dump_payload,
      {{"no", SanitizePayload::no}, {"yes", SanitizePayload::yes}, {"clients", SanitizePayload::clients}}, kMutable,
      "Packed values are always checked deeply, whatever this says.");
  r.enumeration<ForeignValues>("load-foreign-values", o.load_foreign_values,
                               {{"refuse", ForeignValues::refuse}, {"skip", ForeignValues::skip}}, kMutable | kOwn,
                               "What to do at a key in a file whose value is of a module or a type that is not here: "
                               "refuse the file, or leave the key out.");
  r.integer(
      "kept-data-max-files", o.kept_data.files_max, 0, kIntMax, kMutable | kOwn,
      "Keep so many files of each kind of data that was replaced or cut off, in the folder kept-data; 0 keeps none.");
  r.integer("kept-data-max-days", o.kept_data.days_max, 0, kIntMax, kMutable | kOwn,
            "Remove kept data after so many days; 0 never.");
  r.memory("kept-data-max-size", o.kept_data.bytes_max, 0, kMemoryMax, kMutable | kOwn,
           "Disk for kept data, of which the newest file always stays; 0 is what the disk has room for.");
  r.integer("key-load-delay", o.key_load_delay, kIntMin, kIntMax, kHidden, "Microseconds to wait for each key loaded.");
  r.memory("loading-process-events-interval-bytes", o.loading_process_events_interval_bytes, 1024, kIntMax, kHidden,
           "Bytes loaded between two looks at the clients.");
  r.integer("rdb-key-save-delay", o.rdb_key_save_delay, kIntMin, kIntMax, kHidden,
            "Microseconds to wait for each key saved.");
}

void add_append_only_rows(Registry& r, NodeOptions& o) {
  r.boolean("appendonly", o.appendonly, kNotWhileLoading, "Log every write to the append-only file.");
  r.text("appendfilename", o.appendfilename, kImmutable, "Base name of the append-only files.",
         config::plain_name("appendfilename", "filename"));
  r.text("appenddirname", o.appenddirname, kImmutable, "Folder of the append-only files, inside dir.",
         config::plain_name("appenddirname", "dirname"));
  r.enumeration<FsyncPolicy>(
      "appendfsync", o.appendfsync,
      {{"everysec", FsyncPolicy::everysec}, {"always", FsyncPolicy::always}, {"no", FsyncPolicy::no}}, kMutable,
      "When the append-only file is synced to disk.");
  r.boolean("no-appendfsync-on-rewrite", o.no_appendfsync_on_rewrite, kMutable,
            "Do not sync while a snapshot or a rewrite is being written.");
  r.integer("auto-aof-rewrite-percentage", o.auto_aof_rewrite_percentage, 0, kIntMax, kMutable,
            "Rewrite when the file has grown by this percentage; 0 never.");
  r.memory("auto-aof-rewrite-min-size", o.auto_aof_rewrite_min_size, 0, kMemoryMax, kMutable,
           "Do not rewrite files smaller than this.");
  r.boolean("aof-load-truncated", o.aof_load_truncated, kMutable, "Load a file whose last record is torn.");
  r.boolean("aof-use-rdb-preamble", o.aof_use_rdb_preamble, kMutable, "Write the base file as a snapshot.");
  r.boolean("aof-timestamp-enabled", o.aof_timestamp_enabled, kMutable, "Record times in the file.");
  r.boolean("aof-rewrite-incremental-fsync", o.aof_rewrite_incremental_fsync, kMutable,
            "Sync a rewrite piece by piece while writing it.");
  r.boolean("aof-disable-auto-gc", o.aof_disable_auto_gc, kMutable, "Keep files that a rewrite made obsolete.");
  r.boolean("aof-journal", o.aof_journal, config::kOwn,
            "Under appendfsync always: sync a journal beside the file, which is faster.");
  r.integer("shutdown-timeout", o.shutdown_timeout, 0, kIntMax, kMutable,
            "Seconds to wait for lagging replicas at shutdown.");
  r.integer("shutdown-handover-timeout", o.shutdown_handover_timeout, 0, kIntMax, kMutable | kOwn,
            "Seconds for a primary to hand over before it shuts down, if sentinels watch it; 0 is off.");
}

void add_replication_link_rows(Registry& r, NodeOptions& o) {
  r.custom<std::optional<Endpoint>>("replicaof", o.replicaof, replicaof_codec(), kImmutable | kMultiArgument,
                                    "Host and port of the primary to copy; \"no one\" for a primary.")
      .alias("slaveof");
  r.text("masterauth", o.replication.primary_password, kSensitive, "Password to give to the primary.");
  r.text("masteruser", o.replication.primary_user, kSensitive, "User to log in as at the primary.");
  r.boolean("repl-diskless-sync", o.replication.diskless_sync, kMutable, "Send a full copy without a file on disk.");
  r.integer("repl-diskless-sync-delay", o.replication.diskless_delay, 0, kIntMax, kMutable,
            "Seconds to wait for more replicas before a diskless full copy.");
  r.integer("repl-diskless-sync-max-replicas", o.replication.diskless_max_replicas, 0, kIntMax, kMutable,
            "Start the copy at once when so many replicas wait; 0 is off.");
  r.enumeration<DisklessLoad>("repl-diskless-load", o.repl_diskless_load,
                              {{"disabled", DisklessLoad::disabled},
                               {"on-empty-db", DisklessLoad::on_empty_db},
                               {"flushdb", DisklessLoad::on_empty_db},
                               {"swapdb", DisklessLoad::swapdb}},
                              kNotWhileLoading,
                              "What becomes of a full copy, which is received whole before it is loaded.");
  r.boolean("repl-disable-tcp-nodelay", o.replication.disable_tcp_nodelay, kMutable, "Send fewer, larger packets.");
  r.integer("repl-ping-replica-period", o.replication.ping_period, 1, kIntMax, kMutable,
            "Seconds between pings to replicas.")
      .alias("repl-ping-slave-period");
  r.integer("repl-timeout", o.replication.timeout, 1, kIntMax, kMutable,
            "Seconds of silence that end a replication link.");
  r.memory("repl-backlog-size", o.replication.backlog_size_bytes, 1, kMemoryMax, kMutable,
           "History kept for replicas that come back.");
  r.memory("repl-spill-limit", o.replication.spill_limit_bytes, 0, kMemoryMax, kMutable | kOwn,
           "Disk for what slow replicas have not taken yet; 0 keeps it in memory, as Redis.");
  r.integer("repl-backlog-ttl", o.replication.backlog_ttl, 0, kLongMax, kMutable,
            "Seconds without replicas after which the history is freed; 0 never.");
}

void add_replica_rows(Registry& r, NodeOptions& o) {
  r.boolean("replica-serve-stale-data", o.replication.serve_stale_data, kMutable,
            "A replica without its primary still answers.")
      .alias("slave-serve-stale-data");
  r.boolean("replica-read-only", o.replication.read_only, kMutable, "Replicas refuse writes.").alias("slave-read-only");
  r.boolean("replica-announced", o.replication.announced, kMutable, "Sentinels report this replica.");
  r.boolean("replica-guard-empty-primary", o.replication.guard_empty_primary, kMutable | config::kOwn,
            "A replica keeps its data from a primary that came back without any.");
  r.boolean("replica-stop-on-unapplied", o.replication.stop_on_unapplied, kMutable | config::kOwn,
            "A replica that cannot apply a command of its primary follows it no further.");
  r.boolean("step-down-on-hello", o.replication.step_down_on_hello, kMutable | config::kOwn,
            "A primary follows the successor that sentinels announce, once that confirms it.");
  r.integer(
      "isolated-primary-timeout", o.replication.isolation_timeout, 0, 1LL << 40, kMutable | config::kOwn,
      "The sentinels' down-after-milliseconds: a primary cut off for almost that long refuses writes; 0 is never.");
  r.integer("primary-recovery-timeout", o.replication.recovery_timeout, 0, 1LL << 40, kMutable | config::kOwn,
            "After a crash, a primary waits so many ms for its replicas, to take back what it lacks; 0 is never.");
  r.boolean("strict-mode", o.replication.strict, kMutable | config::kOwn,
            "Answer writes once enough nodes have them, so that no failover loses any; needs Holdfast's sentinels.");
  r.integer("replica-priority", o.replication.priority, 0, kIntMax, kMutable,
            "Lower is promoted sooner; 0 is never promoted.")
      .alias("slave-priority");
  r.text("replica-announce-ip", o.replication.announce_ip, kMutable, "Address to announce to the primary.")
      .alias("slave-announce-ip");
  r.integer("replica-announce-port", o.replication.announce_port, 0, 65535, kMutable,
            "Port to announce to the primary.")
      .alias("slave-announce-port");
  r.integer("min-replicas-to-write", o.replication.min_replicas_to_write, 0, kIntMax, kMutable,
            "Refuse writes with fewer good replicas than this.")
      .alias("min-slaves-to-write");
  r.integer("min-replicas-max-lag", o.replication.min_replicas_max_lag, 0, kIntMax, kMutable,
            "Seconds since its last word within which a replica is good.")
      .alias("min-slaves-max-lag");
  r.boolean("replica-ignore-maxmemory", o.engine.replica_ignore_max_memory, kMutable,
            "Replicas leave eviction to the primary.")
      .alias("slave-ignore-maxmemory");
  r.boolean("replica-lazy-flush", o.engine.lazyfree_replica_flush, kMutable, "Free the old data set in the background.")
      .alias("slave-lazy-flush");
  r.boolean("replica-ignore-disk-write-errors", o.replica_ignore_disk_write_errors, kMutable,
            "A replica that cannot save still follows.");
  r.enumeration<PropagationErrors>("propagation-error-behavior", o.propagation_error_behavior,
                                   {{"ignore", PropagationErrors::ignore},
                                    {"panic", PropagationErrors::panic},
                                    {"panic-on-replicas", PropagationErrors::panic_on_replicas}},
                                   kMutable, "What to do when a replicated command fails.");
}

// LRM, of Redis 8.6, lets reads count for nothing; LRU is the nearest that we have.
config::EnumNames<EvictionPolicy> policies_of_all_versions() {
  config::EnumNames<EvictionPolicy> names(std::begin(kEvictionPolicies), std::end(kEvictionPolicies));
  names.emplace_back("volatile-lrm", EvictionPolicy::volatile_lru);
  names.emplace_back("allkeys-lrm", EvictionPolicy::allkeys_lru);
  return names;
}

void add_memory_rows(Registry& r, NodeOptions& o) {
  r.memory("maxmemory", o.engine.max_memory_bytes, 0, kUnsignedMax, kMutable,
           "Memory for the data set at most; 0 is no limit.");
  r.enumeration<EvictionPolicy>("maxmemory-policy", o.engine.eviction_policy, policies_of_all_versions(), kMutable,
                                "Which keys go when memory is full.");
  r.integer("maxmemory-samples", o.engine.eviction_samples, 1, kIntMax, kMutable, "Keys looked at for each eviction.");
  r.integer("maxmemory-eviction-tenacity", o.engine.eviction_tenacity, 0, 100, kMutable,
            "How long eviction may hold up a command, 0 to 100: 10 are 0.5 ms, 100 is until memory suffices.");
  r.integer("active-expire-effort", o.engine.expire_effort, 1, 10, kMutable,
            "Effort spent on finding expired keys, 1 to 10.");
  r.integer("lfu-log-factor", o.engine.access.log_factor, 0, kIntMax, kMutable,
            "How slowly the frequency counter grows.");
  r.integer("lfu-decay-time", o.engine.access.decay_minutes, 0, kIntMax, kMutable,
            "Minutes after which the counter decays.");
  r.boolean("lazyfree-lazy-eviction", o.engine.lazyfree_eviction, kMutable, "Free evicted values in the background.");
  r.boolean("lazyfree-lazy-expire", o.engine.lazyfree_expire, kMutable, "Free expired values in the background.");
  r.boolean("lazyfree-lazy-server-del", o.engine.lazyfree_server_del, kMutable,
            "Free overwritten values in the background.");
  r.boolean("lazyfree-lazy-user-del", o.engine.lazyfree_user_del, kMutable, "DEL behaves as UNLINK.");
  r.boolean("lazyfree-lazy-user-flush", o.engine.lazyfree_user_flush, kMutable, "FLUSHALL behaves as FLUSHALL ASYNC.");
  r.custom<uint32_t>("notify-keyspace-events", o.engine.notify_events, notify_codec(), kMutable,
                     "Classes of keyspace events to publish.");
  r.integer("tracking-table-max-keys", o.engine.tracking_table_max_keys, 0, kLongMax, kMutable,
            "Keys remembered for client-side caching; 0 is no limit.");
  r.integer("busy-reply-threshold", o.engine.busy_reply_threshold, 0, kLongMax, kMutable,
            "Milliseconds after which a running script makes us answer BUSY.")
      .alias("lua-time-limit");
  r.memory("script-memory-limit", o.engine.script_memory_limit, 1 << 20, kMemoryMax, kMutable | kOwn,
           "Memory of Lua scripts; one that needs more fails.");
  r.text("redis-version", o.redis_version, kMutable | kOwn,
         "Version of Redis that clients are told; some use, or refuse, what depends on it.", check_redis_version);
  r.boolean("value-compression", o.value_compression, kMutable | kOwn,
            "Keep strings compressed that are not written all the time; reading one takes longer.");
  r.boolean("activerehashing", o.activerehashing, kMutable, "Spend idle time on growing tables.");
  r.boolean("activedefrag", o.compaction.enabled, kMutable,
            "Move keys out of sparsely used memory, which then is freed.");
  r.memory("active-defrag-ignore-bytes", o.compaction.ignore_bytes, 1, kMemoryMax, kMutable,
           "Waste below which nothing is defragmented.");
  r.integer("active-defrag-threshold-lower", o.compaction.lower_percent, 0, 1000, kMutable,
            "Percentage of waste at which defragmentation starts.");
  r.integer("active-defrag-threshold-upper", o.compaction.upper_percent, 0, 1000, kMutable,
            "Percentage of waste at which it works hardest.");
  r.integer("active-defrag-cycle-min", o.compaction.least_effort, 1, 99, kMutable,
            "Least effort of defragmentation in percent of a CPU.");
  r.integer("active-defrag-cycle-max", o.compaction.most_effort, 1, 99, kMutable,
            "Most effort of defragmentation in percent of a CPU.");
  r.integer("active-defrag-max-scan-fields", o.active_defrag_max_scan_fields, 1, kLongMax, kMutable | kNoEffect,
            "Members of one value defragmented at a time.");
}

void add_encoding_rows(Registry& r, NodeOptions& o) {
  r.integer("hash-max-listpack-entries", o.engine.encodings.hash_entries, 0, kLongMax, kMutable,
            "Fields of a hash that is stored packed, at most.")
      .alias("hash-max-ziplist-entries");
  r.memory("hash-max-listpack-value", o.engine.encodings.hash_value_bytes, 0, kMemoryMax, kMutable,
           "Length of a field or value in a packed hash, at most.")
      .alias("hash-max-ziplist-value");
  r.integer("list-max-listpack-size", o.engine.encodings.list_node, kIntMin, kIntMax, kMutable,
            "Elements in one piece of a list, or -1 to -5 for 4, 8, 16, 32 or 64 kb.")
      .alias("list-max-ziplist-size");
  r.integer("list-compress-depth", o.list_compress_depth, 0, kIntMax, kMutable,
            "Pieces at both ends of a list that are not compressed; 0 compresses none.");
  r.integer("set-max-intset-entries", o.engine.encodings.set_intset_entries, 0, kLongMax, kMutable,
            "Members of a set of integers that is stored packed, at most.");
  r.integer("set-max-listpack-entries", o.engine.encodings.set_entries, 0, kLongMax, kMutable | kOwn,
            "Members of another set that is stored packed, at most.");
  r.memory("set-max-listpack-value", o.engine.encodings.set_value_bytes, 0, kMemoryMax, kMutable | kOwn,
           "Length of a member of a packed set, at most.");
  r.integer("zset-max-listpack-entries", o.engine.encodings.zset_entries, 0, kLongMax, kMutable,
            "Members of a sorted set that is stored packed, at most.")
      .alias("zset-max-ziplist-entries");
  r.memory("zset-max-listpack-value", o.engine.encodings.zset_value_bytes, 0, kMemoryMax, kMutable,
           "Length of a member of a packed sorted set, at most.")
      .alias("zset-max-ziplist-value");
  r.memory("hll-sparse-max-bytes", o.engine.encodings.hll_sparse_bytes, 0, kMemoryMax, kMutable,
           "Size of a HyperLogLog in sparse form, at most.");
  r.memory("stream-node-max-bytes", o.engine.encodings.stream_node_bytes, 0, kMemoryMax, kMutable,
           "Size of one piece of a stream, at most; 0 is no limit.");
  r.integer("stream-node-max-entries", o.engine.encodings.stream_node_entries, 0, kLongMax, kMutable,
            "Entries in one piece of a stream, at most; 0 is no limit.");
  r.integer("stream-idmp-duration", o.engine.producer_memory.seconds, 1, ProducerMemory::kMaxSeconds, kMutable | kOwn,
            "Seconds for which a new stream remembers what XADD IDMP has added.");
  r.integer("stream-idmp-maxsize", o.engine.producer_memory.entries, 1, ProducerMemory::kMaxEntries, kMutable | kOwn,
            "Entries of each producer that a new stream remembers, at most.");
}

void add_monitoring_rows(Registry& r, NodeOptions& o) {
  r.text("availability-zone", o.availability_zone, kMutable | kOwn,
         "Where this node runs; INFO shows it to clients that read from the nearest one.");
  r.integer("commandlog-request-larger-than", o.large_request_bytes, -1, kLongMax, kMutable | kOwn,
            "Bytes from which COMMANDLOG notes a request; -1 notes none.");
  r.integer("commandlog-large-request-max-len", o.large_requests_kept, 0, kLongMax, kMutable | kOwn,
            "Large requests kept by COMMANDLOG.");
  r.integer("commandlog-reply-larger-than", o.large_reply_bytes, -1, kLongMax, kMutable | kOwn,
            "Bytes from which COMMANDLOG notes a reply; -1 notes none.");
  r.integer("commandlog-large-reply-max-len", o.large_replies_kept, 0, kLongMax, kMutable | kOwn,
            "Large replies kept by COMMANDLOG.");
}

void add_cluster_rows(Registry& r, NodeOptions& o) {
  r.boolean("cluster-enabled", o.cluster.enabled, kImmutable, "Run as a node of a cluster.");
  r.text("cluster-config-file", o.cluster.config_file, kImmutable, "File for the cluster's state.");
  r.integer("cluster-node-timeout", o.cluster.node_timeout, 0, kLongMax, kMutable,
            "Milliseconds of silence after which a node is failing.");
  r.integer("cluster-port", o.cluster.port, 0, 65535, kImmutable, "Port of the bus; 0 is port + 10000.");
  r.integer("cluster-replica-validity-factor", o.cluster.replica_validity_factor, 0, kIntMax, kMutable,
            "How old a replica's data may be for it to stand for election.")
      .alias("cluster-slave-validity-factor");
  r.integer("cluster-migration-barrier", o.cluster.migration_barrier, 0, kIntMax, kMutable,
            "Replicas a primary must keep before one moves to another.");
  r.boolean("cluster-allow-replica-migration", o.cluster.allow_replica_migration, kMutable,
            "Replicas move to primaries that have none.");
  r.boolean("cluster-require-full-coverage", o.cluster.require_full_coverage, kMutable,
            "Refuse queries while a slot has no owner.");
  r.boolean("cluster-replica-no-failover", o.cluster.replica_no_failover, kMutable,
            "This replica does not stand for election.")
      .alias("cluster-slave-no-failover");
  r.boolean(
      "cluster-fast-failover", o.cluster.fast_failover, kMutable | kOwn,
      "Take a node for failed as soon as its host refuses a connection, without waiting for cluster-node-timeout.");
  r.boolean("cluster-allow-reads-when-down", o.cluster.routing.reads_when_down, kMutable,
            "Answer reads while the cluster is down.");
  r.boolean("cluster-allow-pubsubshard-when-down", o.cluster.routing.channels_when_down, kMutable,
            "Carry sharded pub/sub while the cluster is down.");
  r.memory("cluster-link-sendbuf-limit", o.cluster.link_sendbuf_limit, 0, kMemoryMax, kMutable,
           "Output waiting on a bus link, at most; 0 is no limit.");
  r.text("cluster-announce-ip", o.cluster.announce_ip, kMutable, "Address to announce.", check_announced_ip);
  r.text("cluster-announce-hostname", o.cluster.announce_hostname, kMutable, "Host name to announce.", check_hostname);
  r.integer("cluster-announce-port", o.cluster.announce_port, 0, 65535, kMutable, "Port to announce.");
  r.integer("cluster-announce-tls-port", o.cluster.announce_tls_port, 0, 65535, kMutable, "TLS port to announce.");
  r.integer("cluster-announce-bus-port", o.cluster.announce_bus_port, 0, 65535, kMutable, "Bus port to announce.");
  using cluster::EndpointType;
  r.enumeration<EndpointType>(
      "cluster-preferred-endpoint-type", o.cluster.preferred_endpoint,
      {{"ip", EndpointType::ip}, {"hostname", EndpointType::hostname}, {"unknown-endpoint", EndpointType::unknown}},
      kMutable, "What clients are told to connect to.");
}

}  // namespace

void add_node_rows(Registry& registry, NodeOptions& options) {
  config::add_server_rows(registry, options);
  add_snapshot_rows(registry, options);
  add_append_only_rows(registry, options);
  add_replication_link_rows(registry, options);
  add_replica_rows(registry, options);
  add_memory_rows(registry, options);
  add_encoding_rows(registry, options);
  add_monitoring_rows(registry, options);
  add_cluster_rows(registry, options);
  registry.find("masterauth")->later_name("primaryauth");
  registry.find("masteruser")->later_name("primaryuser");
  // Old names that Redis 7.0 still accepts without effect.
  registry.accept("list-max-ziplist-entries", kNoEffect, "Replaced by list-max-listpack-size.");
  registry.accept("list-max-ziplist-value", kNoEffect, "Replaced by list-max-listpack-size.");
  registry.accept("lua-replicate-commands", kNoEffect, "Scripts always replicate what they did.");
  registry.accept("gopher-enabled", kNoEffect, "Redis 6 served Gopher.");
  registry.refuse("sentinel", "sentinel directive while not in sentinel mode");
  registry.check_rows();
}

}  // namespace holdfast::node
