#include "node/options/node_options.h"

#include <algorithm>
#include <limits>

#include "common/base/member_address.h"
#include "common/base/text.h"
#include "common/process/memory_limit.h"
#include "node/collections/bloom_header.h"
#include "node/options/node_codecs.h"
#include "node/options/site_rows.h"

namespace holdfast::node {

using config::kGroupWide;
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

Result<> check_redis_version(const std::string& version) {
  const auto parts = split(version, '.');
  const bool right = parts.size() == 3 && std::ranges::all_of(parts, [](std::string_view part) {
                       const auto number = parse_uint64(part);
                       return number && *number <= UINT8_MAX;
                     });
  if (!right) return fail("a version consists of three numbers from 0 to 255, such as 7.4.0");
  return {};
}

// CONFIG GET shows the reported version even if the option is unset. A config file must keep the two cases apart.
config::Codec<std::string> redis_version_codec() {
  return {.parse = [](std::string& value, const config::Words& words, size_t) -> Result<> {
            auto valid = words[0].empty() ? Result<>() : check_redis_version(words[0]);
            if (valid) value = words[0];
            return valid;
          },
          .get = [](const std::string& value) { return value.empty() ? std::string(kRedisVersion) : value; },
          .lines =
              [](const std::string& value) {
                return std::vector<config::Option::Line>{{.words = {value}, .append = !value.empty()}};
              }};
}

// Valkey 9.2 names an algorithm; ours is LZF whatever it is.
bool is_other_algorithm(std::string_view name) { return iequals(name, "lz4") || iequals(name, "zstd"); }

config::Codec<bool> compression_codec() {
  return {.parse = [](bool& value, const config::Words& words, size_t) -> Result<> {
            const bool named = is_other_algorithm(words[0]) || iequals(words[0], "lzf");
            const auto parsed = named ? Result<bool>(true) : config::parse_yes_no(words[0]);
            if (!parsed) return std::unexpected(parsed.error());
            value = *parsed;
            return {};
          },
          .get = [](const bool& value) { return std::string(value ? "yes" : "no"); }};
}

void add_snapshot_rows(Registry& r, NodeOptions& o) {
  r.integer("databases", o.databases, 1, kIntMax, kImmutable, "Number of databases.");
  r.custom<std::vector<SavePoint>>(
      "save", o.save, save_codec(), kMultiArgument,
      "Save an RDB file after <seconds> if at least <changes> writes were made; \"\" disables this.");
  r.boolean("stop-writes-on-bgsave-error", o.stop_writes_on_bgsave_error, kMutable,
            "Refuse writes after a failed save.");
  r.custom<bool>("rdbcompression", o.engine.rdb_compression, compression_codec(), kMutable,
                 "Compress strings in snapshots.")
      .caveat([](const config::Words& words) {
        return std::string(is_other_algorithm(words[0]) ? "Holdfast compresses with LZF instead" : "");
      });
  r.enumeration<RdbDialect>(
      "rdb-dialect", o.engine.rdb_dialect, {{"redis", RdbDialect::redis}, {"valkey", RdbDialect::valkey}},
      kMutable | kOwn,
      "Whether Redis or Valkey must be able to read hash field expiry and stream producer state in RDB files and "
      "DUMP payloads. Each replica is sent its own format.");
  r.boolean("rdbchecksum", o.rdbchecksum, kImmutable, "End snapshots with a checksum.");
  r.boolean("rdb-del-sync-files", o.rdb_del_sync_files, kMutable,
            "With persistence disabled, delete the RDB file of a full sync after loading it, instead of keeping it.");
  r.boolean("rdb-save-incremental-fsync", o.rdb_save_incremental_fsync, kMutable,
            "Fsync an RDB file incrementally while writing it.");
  r.text("dbfilename", o.dbfilename, kProtected, "Name of the RDB file.", config::plain_name("dbfilename", "filename"));
  r.enumeration<SanitizePayload>(
      "sanitize-dump-payload", o.sanitize_dump_payload,
      {{"no", SanitizePayload::no}, {"yes", SanitizePayload::yes}, {"clients", SanitizePayload::clients}}, kMutable,
      "Payloads are always fully validated, regardless of this setting.");
  r.enumeration<ForeignValues>(
      "load-foreign-values", o.load_foreign_values, {{"refuse", ForeignValues::refuse}, {"skip", ForeignValues::skip}},
      kMutable | kOwn,
      "What to do when an RDB file contains a module value or an unsupported type: refuse to load "
      "the file, or skip the key.");
  r.integer("kept-data-max-files", o.kept_data.files_max, 0, kIntMax, kMutable | kOwn,
            "Maximum number of kept files of each kind (replaced, cut, unnamed, dump, damaged); 0 disables kept data.");
  r.integer("kept-data-max-days", o.kept_data.days_max, 0, kIntMax, kMutable | kOwn,
            "Days after which kept data is deleted; 0 means never.");
  r.memory("kept-data-max-size", o.kept_data.bytes_max, 0, kMemoryMax, kMutable | kOwn,
           "Maximum total size of kept data; the newest file always stays. With 0, only free disk space limits it.");
  r.boolean("kept-data-without-persistence", o.kept_data.without_persistence, kMutable | kOwn,
            "Keep a replaced dataset on disk even if the node has neither an AOF nor save points.");
  r.integer("key-load-delay", o.key_load_delay, kIntMin, kIntMax, kHidden, "Microseconds to wait for each key loaded.");
  r.memory("loading-process-events-interval-bytes", o.loading_process_events_interval_bytes, 1024, kIntMax, kHidden,
           "Bytes to load before serving clients again.");
  r.integer("rdb-key-save-delay", o.rdb_key_save_delay, kIntMin, kIntMax, kHidden,
            "Microseconds to wait for each key saved.");
}

void add_append_only_rows(Registry& r, NodeOptions& o) {
  r.boolean("appendonly", o.appendonly, kNotWhileLoading, "Log every write to the append-only file (AOF).");
  r.text("appendfilename", o.appendfilename, kImmutable, "Prefix of the AOF's file names.",
         config::plain_name("appendfilename", "filename"));
  r.text("appenddirname", o.appenddirname, kImmutable, "Directory of the AOF, inside dir.",
         config::plain_name("appenddirname", "dirname"));
  r.enumeration<FsyncPolicy>(
      "appendfsync", o.appendfsync,
      {{"everysec", FsyncPolicy::everysec}, {"always", FsyncPolicy::always}, {"no", FsyncPolicy::no}}, kMutable,
      "When to fsync the AOF.");
  r.boolean("no-appendfsync-on-rewrite", o.no_appendfsync_on_rewrite, kMutable,
            "Do not fsync the AOF during a snapshot or an AOF rewrite.");
  r.integer("auto-aof-rewrite-percentage", o.auto_aof_rewrite_percentage, 0, kIntMax, kMutable,
            "Rewrite the AOF when it has grown by this percentage; 0 means never.");
  r.memory("auto-aof-rewrite-min-size", o.auto_aof_rewrite_min_size, 0, kMemoryMax, kMutable,
           "Do not rewrite an AOF that is smaller than this.");
  r.boolean("aof-load-truncated", o.aof_load_truncated, kMutable, "Load an AOF whose last command is incomplete.");
  r.boolean("aof-use-rdb-preamble", o.aof_use_rdb_preamble, kMutable, "Write the AOF base in RDB format.");
  r.boolean("aof-timestamp-enabled", o.aof_timestamp_enabled, kMutable,
            "Write timestamps to the AOF, for point-in-time recovery.");
  r.boolean("aof-rewrite-incremental-fsync", o.aof_rewrite_incremental_fsync, kMutable,
            "Fsync a new AOF base incrementally while writing it.");
  r.boolean("aof-disable-auto-gc", o.aof_disable_auto_gc, kMutable, "Keep files that a rewrite made obsolete.");
  r.boolean("aof-journal", o.aof_journal, config::kOwn,
            "With appendfsync always, fsync a journal next to the AOF, which is faster than an fsync of the AOF.");
  r.integer("shutdown-timeout", o.shutdown_timeout, 0, kIntMax, kMutable,
            "Seconds to wait for lagging replicas at shutdown.");
  r.integer("shutdown-handover-timeout", o.shutdown_handover_timeout, 0, kIntMax, kMutable | kOwn,
            "Seconds that a primary may spend handing over to a replica before it shuts down; 0 disables "
            "the handover.");
}

void add_replication_link_rows(Registry& r, NodeOptions& o) {
  r.custom<std::optional<Endpoint>>("replicaof", o.replicaof, replicaof_codec(), kImmutable | kMultiArgument,
                                    "Host and port of the primary to replicate; \"no one\" for a primary.")
      .alias("slaveof");
  r.text("masterauth", o.replication.primary_password, kSensitive, "Password for authenticating to the primary.");
  r.text("masterauth-file", o.masterauth_file, kOwn | kImmutable,
         "File with one or two passwords for the primary, in the format of requirepass-file. Both are tried.");
  r.text("masteruser", o.replication.primary_user, kSensitive, "User name for authenticating to the primary.");
  r.boolean("repl-diskless-sync", o.replication.diskless_sync, kMutable,
            "Stream a full sync without writing an RDB file first.");
  r.integer("repl-diskless-sync-delay", o.replication.diskless_delay, 0, kIntMax, kMutable,
            "Seconds to wait for more replicas before a diskless full sync.");
  r.integer("repl-diskless-sync-max-replicas", o.replication.diskless_max_replicas, 0, kIntMax, kMutable,
            "Start a diskless full sync immediately once this many replicas are waiting; 0 disables this.");
  r.enumeration<DisklessLoad>("repl-diskless-load", o.repl_diskless_load,
                              {{"disabled", DisklessLoad::disabled},
                               {"on-empty-db", DisklessLoad::on_empty_db},
                               {"flushdb", DisklessLoad::on_empty_db},
                               {"flush-before-load", DisklessLoad::on_empty_db},
                               {"swapdb", DisklessLoad::swapdb}},
                              kNotWhileLoading,
                              "How a replica loads a full sync, which it always receives completely first.");
  r.boolean("repl-disable-tcp-nodelay", o.replication.disable_tcp_nodelay, kMutable, "Send fewer, larger packets.");
  r.integer("repl-ping-replica-period", o.replication.ping_period, 1, kIntMax, kMutable,
            "Seconds between pings to replicas.")
      .alias("repl-ping-slave-period");
  r.integer("repl-timeout", o.replication.timeout, 1, kIntMax, kMutable,
            "Seconds without traffic after which a replication link is closed.");
  r.memory("repl-backlog-size", o.replication.backlog_size_bytes, 1, kMemoryMax, kMutable,
           "Size of the backlog from which reconnecting replicas get a partial sync.");
  r.memory("repl-spill-limit", o.replication.spill_limit_bytes, 0, kMemoryMax, kMutable | kOwn,
           "Disk space for buffering the replication stream of slow replicas; 0 buffers in memory, as Redis does.");
  r.integer("repl-backlog-ttl", o.replication.backlog_ttl, 0, kLongMax, kMutable,
            "Seconds without replicas after which the backlog is freed; 0 means never.");
}

void add_replica_rows(Registry& r, NodeOptions& o) {
  r.boolean("replica-serve-stale-data", o.replication.serve_stale_data, kMutable,
            "Serve reads on a replica while its link to the primary is down.")
      .alias("slave-serve-stale-data");
  r.boolean("replica-read-only", o.replication.read_only, kMutable, "Refuse writes on a replica.")
      .alias("slave-read-only");
  r.boolean("replica-announced", o.replication.announced, kMutable, "Let sentinels report this replica to clients.");
  r.boolean("replica-guard-empty-primary", o.replication.guard_empty_primary, kMutable | config::kOwn,
            "Refuse a full sync, without a time limit, from a primary that is empty or belongs to another group.");
  r.boolean(
      "replicate-settings", o.replicate_settings, kMutable | kOwn | config::kOmittedAtDefault,
      "Replicate the users and group-wide options that commands change on the primary, and store them with the data.");
  r.boolean("proxy-receipts", o.proxy_receipts, kMutable | kOwn,
            "Replicate the replies to a proxy's writes. With no, a crash disconnects clients with requests in flight.");
  r.integer("batch-max-delay-us", o.batch_max_delay_us, 0, 1000, kMutable | kOwn,
            "Microseconds for which a busy primary may let requests accumulate, to save CPU time; 0 disables this.");
  r.memory("proxy-receipts-memory", o.proxy_receipts_memory, 0, kMemoryMax, kMutable | kOwn,
           "Memory for the replies that clients of the proxy may still need after a failover.");
  r.boolean("replica-stop-on-unapplied", o.replication.stop_on_unapplied, kMutable | config::kOwn,
            "Stop replicating when a command from the primary cannot be applied.");
  r.boolean("step-down-on-hello", o.replication.step_down_on_hello, kMutable | config::kOwn,
            "Demote this primary when sentinels announce a successor and that node confirms its role.");
  r.integer("isolated-primary-timeout", o.replication.isolation_timeout, 0, 1LL << 40, kMutable | config::kOwn,
            "Refuse writes on a primary that has been isolated for almost this many milliseconds. Set it "
            "to the sentinels' down-after-milliseconds; 0 disables this.");
  r.integer("primary-recovery-timeout", o.replication.recovery_timeout, 0, 1LL << 40, kMutable | config::kOwn,
            "Milliseconds that a restarted primary waits to recover missing writes from its replicas; 0 "
            "disables this.");
  r.text("group-name", o.replication.group_name, config::kOwn,
         "Join the group of this name. The node serves nothing until that group's sentinels have given it a role.");
  r.accept("group-members", o.replication.group_members, config::kOwn,
           "The DNS names of the group's members, as in the sentinels' config files.")
      .caveat(member_list_warning);
  r.integer("group-size", o.group_size, 1, 64, config::kOwn | config::kImmutable,
            "The number of members in the group. /joinedz waits for a majority of this many sentinels.");
  r.boolean("strict-mode", o.replication.strict, kMutable | config::kOwn,
            "Acknowledge a write only when enough nodes have it to survive a failover. Requires Holdfast sentinels.");
  r.integer("replica-priority", o.replication.priority, 0, kIntMax, kMutable,
            "Replicas with a lower value are promoted first; 0 means never.")
      .alias("slave-priority");
  r.text("replica-announce-ip", o.replication.announce_ip, kMutable, "Address to announce to the primary.")
      .alias("slave-announce-ip");
  r.integer("replica-announce-port", o.replication.announce_port, 0, 65535, kMutable,
            "Port to announce to the primary.")
      .alias("slave-announce-port");
  r.integer("min-replicas-to-write", o.replication.min_replicas_to_write, 0, kIntMax, kMutable,
            "Refuse writes when fewer replicas than this are in sync.")
      .alias("min-slaves-to-write");
  r.integer("min-replicas-max-lag", o.replication.min_replicas_max_lag, 0, kIntMax, kMutable,
            "Seconds after its last acknowledgement for which a replica counts as in sync.")
      .alias("min-slaves-max-lag");
  r.boolean("replica-ignore-maxmemory", o.engine.replica_ignore_max_memory, kMutable,
            "Ignore maxmemory on a replica, leaving eviction to the primary.")
      .alias("slave-ignore-maxmemory");
  r.boolean("replica-lazy-flush", o.engine.lazyfree_replica_flush, kMutable,
            "Free the old dataset in the background during a full sync.")
      .alias("slave-lazy-flush");
  r.boolean("replica-ignore-disk-write-errors", o.replica_ignore_disk_write_errors, kMutable,
            "Keep replicating when the replica cannot write to disk.");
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

std::string policy_caveat(const config::Words& words) {
  return to_lower(words[0]).ends_with("-lrm") ? "Holdfast has no LRM policy, and uses LRU instead" : "";
}

void add_memory_rows(Registry& r, NodeOptions& o) {
  r.custom<MaxMemory>(
      "maxmemory", o.maxmemory, maxmemory_codec(process::memory_limit_bytes), kGroupWide,
      "Memory limit for the dataset, in bytes or as a percentage of the container's or machine's memory; 0 means no limit.");
  r.enumeration<EvictionPolicy>("maxmemory-policy", o.engine.eviction_policy, policies_of_all_versions(), kGroupWide,
                                "Which keys to evict when maxmemory is reached.")
      .caveat(policy_caveat);
  r.integer("maxmemory-samples", o.engine.eviction_samples, 1, kIntMax, kGroupWide,
            "Number of keys sampled for each eviction.");
  r.integer("maxmemory-eviction-tenacity", o.engine.eviction_tenacity, 0, 100, kGroupWide,
            "How long eviction may delay a command, from 0 to 100: 10 allows 0.5 ms, and 100 sets no limit.");
  r.integer("active-expire-effort", o.engine.expire_effort, 1, 10, kMutable,
            "Effort spent on finding expired keys, 1 to 10.");
  r.integer("lfu-log-factor", o.engine.access.log_factor, 0, kIntMax, kGroupWide, "How slowly the LFU counter grows.");
  r.integer("lfu-decay-time", o.engine.access.decay_minutes, 0, kIntMax, kGroupWide,
            "Minutes after which the LFU counter decays.");
  r.boolean("lazyfree-lazy-eviction", o.engine.lazyfree_eviction, kMutable, "Free evicted values in the background.");
  r.boolean("lazyfree-lazy-expire", o.engine.lazyfree_expire, kMutable, "Free expired values in the background.");
  r.boolean("lazyfree-lazy-server-del", o.engine.lazyfree_server_del, kMutable,
            "Free overwritten values in the background.");
  r.boolean("lazyfree-lazy-user-del", o.engine.lazyfree_user_del, kMutable, "DEL behaves as UNLINK.");
  r.boolean("lazyfree-lazy-user-flush", o.engine.lazyfree_user_flush, kMutable, "FLUSHALL behaves as FLUSHALL ASYNC.");
  r.custom<uint32_t>("notify-keyspace-events", o.engine.notify_events, notify_codec(), kGroupWide,
                     "Classes of keyspace events to publish.")
      .caveat(notify_caveat);
  r.integer("tracking-table-max-keys", o.engine.tracking_table_max_keys, 0, kLongMax, kGroupWide,
            "Maximum number of keys tracked for client-side caching; 0 means no limit.");
  r.integer("busy-reply-threshold", o.engine.busy_reply_threshold, 0, kLongMax, kGroupWide,
            "Milliseconds that a script may run before other clients get BUSY errors.")
      .alias("lua-time-limit");
  r.memory("script-memory-limit", o.engine.script_memory_limit, 1 << 20, kMemoryMax, kGroupWide | kOwn,
           "Memory limit for Lua scripts. A script that exceeds it fails.");
  r.custom<std::string>(
      "redis-version", o.redis_version, redis_version_codec(), kMutable | kOwn,
      "Redis version that the node reports and behaves like. If unset, it reports 7.4.0 but behaves like 7.0.");
  r.custom<uint32_t>(
      "hide-types", o.engine.hidden_types, hidden_types_codec(), kMultiArgument | kGroupWide | kOwn,
      "Types whose commands are hidden from clients: json, bloom or both. Their keys are still loaded and replicated.");
  r.enumeration<JsonDialect>(
      "json-dialect", o.engine.json_dialect, {{"redis", JsonDialect::redis}, {"valkey", JsonDialect::valkey}},
      kGroupWide | kOwn,
      "Whether JSON commands behave like RedisJSON or like valkey-json, which Valkey GLIDE expects.");
  r.boolean("value-compression", o.value_compression, kGroupWide | kOwn,
            "Compress string values that are not written often. This saves memory, but makes reading them slower.");
  r.boolean("activerehashing", o.activerehashing, kMutable, "Use idle time to resize hash tables.");
  r.boolean("activedefrag", o.compaction.enabled, kMutable, "Defragment memory in the background.");
  r.memory("active-defrag-ignore-bytes", o.compaction.ignore_bytes, 1, kMemoryMax, kMutable,
           "Minimum amount of wasted memory at which defragmentation starts.");
  r.integer("active-defrag-threshold-lower", o.compaction.lower_percent, 0, 1000, kMutable,
            "Percentage of waste at which defragmentation starts.");
  r.integer("active-defrag-threshold-upper", o.compaction.upper_percent, 0, 1000, kMutable,
            "Percentage of waste at which defragmentation uses its maximum effort.");
  r.integer("active-defrag-cycle-min", o.compaction.least_effort, 1, 99, kMutable,
            "Minimum defragmentation effort, in percent of a CPU.");
  r.integer("active-defrag-cycle-max", o.compaction.most_effort, 1, 99, kMutable,
            "Maximum defragmentation effort, in percent of a CPU.");
  r.integer("active-defrag-max-scan-fields", o.active_defrag_max_scan_fields, 1, kLongMax, kMutable | kNoEffect,
            "Members of one value defragmented at a time.");
}

void add_encoding_rows(Registry& r, NodeOptions& o) {
  r.integer("hash-max-listpack-entries", o.engine.encodings.hash_entries, 0, kLongMax, kGroupWide,
            "Maximum number of fields in a packed hash.")
      .alias("hash-max-ziplist-entries");
  r.memory("hash-max-listpack-value", o.engine.encodings.hash_value_bytes, 0, kMemoryMax, kGroupWide,
           "Maximum length of a field or value in a packed hash.")
      .alias("hash-max-ziplist-value");
  r.integer("list-max-listpack-size", o.engine.encodings.list_node, kIntMin, kIntMax, kGroupWide,
            "Maximum number of elements in a list node, or -1 to -5 for a size of 4, 8, 16, 32 or 64 KB.")
      .alias("list-max-ziplist-size");
  r.integer("list-compress-depth", o.list_compress_depth, 0, kIntMax, kGroupWide,
            "Number of uncompressed nodes at each end of a list; 0 disables compression.");
  r.integer("set-max-intset-entries", o.engine.encodings.set_intset_entries, 0, kLongMax, kGroupWide,
            "Maximum number of members in a packed set of integers.");
  r.integer("set-max-listpack-entries", o.engine.encodings.set_entries, 0, kLongMax, kGroupWide | kOwn,
            "Maximum number of members in a set that is stored as a listpack.");
  r.memory("set-max-listpack-value", o.engine.encodings.set_value_bytes, 0, kMemoryMax, kGroupWide | kOwn,
           "Maximum length of a member of a packed set.");
  r.integer("zset-max-listpack-entries", o.engine.encodings.zset_entries, 0, kLongMax, kGroupWide,
            "Maximum number of members in a packed sorted set.")
      .alias("zset-max-ziplist-entries");
  r.memory("zset-max-listpack-value", o.engine.encodings.zset_value_bytes, 0, kMemoryMax, kGroupWide,
           "Maximum length of a member of a packed sorted set.")
      .alias("zset-max-ziplist-value");
  r.memory("hll-sparse-max-bytes", o.engine.encodings.hll_sparse_bytes, 0, kMemoryMax, kGroupWide,
           "Maximum size of a sparse HyperLogLog.");
  r.memory("stream-node-max-bytes", o.engine.encodings.stream_node_bytes, 0, kMemoryMax, kGroupWide,
           "Maximum size of a stream node; 0 means no limit.");
  r.integer("stream-node-max-entries", o.engine.encodings.stream_node_entries, 0, kLongMax, kGroupWide,
            "Maximum number of entries in a stream node; 0 means no limit.");
  r.integer("stream-idmp-duration", o.engine.producer_memory.seconds, 1, ProducerMemory::kMaxSeconds, kMutable | kOwn,
            "Seconds for which a new stream remembers the idempotent IDs of XADD IDMP.");
  r.integer("stream-idmp-maxsize", o.engine.producer_memory.entries, 1, ProducerMemory::kMaxEntries, kMutable | kOwn,
            "Maximum number of idempotent IDs that a new stream remembers per producer.");
  r.custom<double>(
      "bf-error-rate", o.engine.bloom.error_rate,
      {.parse = [](double& rate, const config::Words& words, size_t) -> Result<> {
         const double parsed = parse_double(words[0]).value_or(0);
         if (parsed <= 0 || parsed >= 1) return fail("argument must be a number above 0 and below 1");
         rate = parsed;
         return {};
       },
       .get = [](const double& rate) { return fmt::to_string(rate); }},
      kGroupWide | kOwn,
      "False positive rate of a Bloom filter that is created without one. Rates above 0.25 count as 0.25.");
  r.integer("bf-initial-size", o.engine.bloom.capacity, 1, BloomHeader::kMaxCapacity, kGroupWide | kOwn,
            "Capacity of a Bloom filter that is created without one.");
  r.integer("bf-expansion-factor", o.engine.bloom.expansion, 0, BloomHeader::kMaxExpansion, kGroupWide | kOwn,
            "Default factor by which each layer of a Bloom filter exceeds the previous one; 0 means no growth.");
}

void add_monitoring_rows(Registry& r, NodeOptions& o) {
  r.text("availability-zone", o.availability_zone, kMutable | kOwn,
         "Zone of this node, shown in INFO for clients that read from the nearest replica.");
  r.integer("commandlog-request-larger-than", o.large_request_bytes, -1, kLongMax, kMutable | kOwn,
            "Size in bytes above which COMMANDLOG records a request; -1 disables this.");
  r.integer("commandlog-large-request-max-len", o.large_requests_kept, 0, kLongMax, kMutable | kOwn,
            "Number of large requests that COMMANDLOG keeps.");
  r.integer("commandlog-reply-larger-than", o.large_reply_bytes, -1, kLongMax, kMutable | kOwn,
            "Size in bytes above which COMMANDLOG records a reply; -1 disables this.");
  r.integer("commandlog-large-reply-max-len", o.large_replies_kept, 0, kLongMax, kMutable | kOwn,
            "Number of large replies that COMMANDLOG keeps.");
}

void add_cluster_rows(Registry& r, NodeOptions& o) {
  r.boolean("cluster-enabled", o.cluster.enabled, kImmutable, "Run as a node of a cluster.");
  r.text("cluster-config-file", o.cluster.config_file, kImmutable, "File for the cluster's state.");
  r.integer("cluster-node-timeout", o.cluster.node_timeout, 0, kLongMax, kMutable,
            "Milliseconds without a response after which a node is suspected to have failed.");
  r.integer("cluster-port", o.cluster.port, 0, 65535, kImmutable, "Port of the cluster bus; 0 means port + 10000.");
  r.integer("cluster-replica-validity-factor", o.cluster.replica_validity_factor, 0, kIntMax, kMutable,
            "Maximum age of a replica's data for an automatic failover, in multiples of the node timeout.")
      .alias("cluster-slave-validity-factor");
  r.integer("cluster-migration-barrier", o.cluster.migration_barrier, 0, kIntMax, kMutable,
            "Number of replicas that a primary must retain when one migrates to another primary.");
  r.boolean("cluster-allow-replica-migration", o.cluster.allow_replica_migration, kMutable,
            "Let replicas migrate to primaries that have none.");
  r.boolean("cluster-require-full-coverage", o.cluster.require_full_coverage, kMutable,
            "Refuse queries while a slot has no owner.");
  r.boolean("cluster-replica-no-failover", o.cluster.replica_no_failover, kMutable,
            "Never promote this replica automatically.")
      .alias("cluster-slave-no-failover");
  r.boolean("cluster-fast-failover", o.cluster.fast_failover, kMutable | kOwn,
            "Consider a node failed as soon as its host refuses a connection, without waiting for the node timeout.");
  r.boolean("cluster-allow-reads-when-down", o.cluster.routing.reads_when_down, kMutable,
            "Serve reads while the cluster is down.");
  r.boolean("cluster-allow-pubsubshard-when-down", o.cluster.routing.channels_when_down, kMutable,
            "Serve sharded pub/sub while the cluster is down.");
  r.memory("cluster-link-sendbuf-limit", o.cluster.link_sendbuf_limit, 0, kMemoryMax, kMutable,
           "Maximum output buffer of a cluster bus link; 0 means no limit.");
  r.text("cluster-announce-ip", o.cluster.announce_ip, kMutable, "Address to announce.", check_announced_ip);
  r.text("cluster-announce-hostname", o.cluster.announce_hostname, kMutable, "Host name to announce.", check_hostname);
  r.integer("cluster-announce-port", o.cluster.announce_port, 0, 65535, kMutable, "Port to announce.");
  r.integer("cluster-announce-tls-port", o.cluster.announce_tls_port, 0, 65535, kMutable, "TLS port to announce.");
  r.integer("cluster-announce-bus-port", o.cluster.announce_bus_port, 0, 65535, kMutable, "Bus port to announce.");
  r.text("cluster-announce-client-ipv4", o.cluster.announce_client.ipv4, kMutable | kOwn,
         "IPv4 address to give to clients instead of the one that other nodes use.", check_client_ipv4);
  r.text("cluster-announce-client-ipv6", o.cluster.announce_client.ipv6, kMutable | kOwn,
         "IPv6 address to give to clients that connect over IPv6.", check_client_ipv6);
  r.integer("cluster-announce-client-port", o.cluster.announce_client.port, 0, 65535, kMutable | kOwn,
            "Port to give to clients instead of the one that other nodes use.");
  r.integer("cluster-announce-client-tls-port", o.cluster.announce_client.tls_port, 0, 65535, kMutable | kOwn,
            "TLS port to give to clients instead of the one that other nodes use.");
  r.text("cluster-announce-human-nodename", o.cluster.announce_nodename, kMutable | kOwn,
         "Name of this node in the logs of other nodes.");
  r.integer("cluster-blacklist-ttl", o.cluster.blacklist_ttl, 0, kLongMax, kMutable | kOwn,
            "Seconds for which a forgotten node is announced to other members and cannot be added again by gossip.");
  using cluster::EndpointType;
  r.enumeration<EndpointType>(
      "cluster-preferred-endpoint-type", o.cluster.preferred_endpoint,
      {{"ip", EndpointType::ip}, {"hostname", EndpointType::hostname}, {"unknown-endpoint", EndpointType::unknown}},
      kMutable, "Kind of address that clients are redirected to.");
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
  add_site_rows(registry, options.site);
  registry.find("masterauth")->later_name("primaryauth");
  registry.find("masteruser")->later_name("primaryuser");
  // Old names that Redis 7.0 still accepts without effect.
  registry.accept("list-max-ziplist-entries", kNoEffect, "Replaced by list-max-listpack-size.");
  registry.accept("list-max-ziplist-value", kNoEffect, "Replaced by list-max-listpack-size.");
  registry.accept("lua-replicate-commands", kNoEffect, "Scripts are always replicated by their effects.");
  registry.accept("gopher-enabled", kNoEffect, "Redis 6 served Gopher.");
  registry.refuse("sentinel", "sentinel directive while not in sentinel mode");
  registry.check_rows();
}

}  // namespace holdfast::node
