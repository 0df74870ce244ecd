#include "node/io/process/settings.h"

#include "common/base/version.h"
#include "common/log/log.h"

namespace holdfast::node {

namespace {

// An upgrade must not change the values that scripts store. Without redis-version, the node therefore behaves like this
// version, although it reports a later one so that clients enable newer features.
constexpr std::string_view kAnswersUnlessSet = "7.0.15";

}  // namespace

NodeConfig node_config(const NodeOptions& options) {
  NodeConfig config{options.engine};
  config.access.count_frequency = by_frequency(config.eviction_policy);
  config.max_memory_bytes = options.maxmemory.bytes;
  config.max_bulk_bytes = static_cast<int64_t>(options.proto_max_bulk_len);
  config.hz = config.configured_hz = options.hz;
  config.debug = options.enable_debug_command;
  config.serve_stale_data = options.replication.serve_stale_data;
  config.replica_read_only = options.replication.read_only;
  config.load_aside = options.repl_diskless_load == DisklessLoad::swapdb;
  config.panic_on_replicated_errors = options.propagation_error_behavior != PropagationErrors::ignore;
  config.panic_on_logged_errors = options.propagation_error_behavior == PropagationErrors::panic;
  config.routing = options.cluster.routing;
  config.preferred_endpoint = options.cluster.preferred_endpoint;
  config.cluster_uses_tls = options.tls.cluster;
  config.answers_as = version_number(options.redis_version.empty() ? kAnswersUnlessSet : options.redis_version);
  config.slowlog_slower_than_us = options.slowlog_log_slower_than.count();
  config.slowlog_max_length = static_cast<size_t>(options.slowlog_max_len);
  config.large_request_bytes = static_cast<uint64_t>(options.large_request_bytes);  // -1, off, is more than any
  config.large_reply_bytes = static_cast<uint64_t>(options.large_reply_bytes);
  config.large_requests_kept = static_cast<size_t>(options.large_requests_kept);
  config.large_replies_kept = static_cast<size_t>(options.large_replies_kept);
  config.availability_zone = options.availability_zone;
  config.latency_threshold_ms = options.latency_monitor_threshold.count();
  config.latency_tracking = options.latency_tracking;
  config.latency_percentiles = options.latency_tracking_info_percentiles;
  return config;
}

Result<> check_strict_mode(const NodeOptions& options) {
  if (!options.replication.strict) return {};
  if (options.cluster.enabled) return fail("strict-mode needs sentinels, and does not work in a cluster");
  if (options.maxmemory.bytes != 0 && options.engine.eviction_policy != EvictionPolicy::noeviction) {
    log::warning(
        "Strict mode does not prevent eviction. Set maxmemory-policy noeviction to keep every acknowledged write.");
  }
  return {};
}

ReplicationConfig replication_config(const NodeOptions& options) {
  ReplicationConfig config{options.replication};
  if (options.cluster.enabled) config.step_down_on_hello = config.strict = false;  // sentinels have no say there
  if (options.cluster.enabled) config.group_name.clear();
  config.has_log = options.appendonly;
  config.syncs_each_write = options.appendonly && options.appendfsync == FsyncPolicy::always;
  // What is written or evicted here alone is in no other copy.
  config.site_name = options.site.name;
  config.may_vote = config.priority > 0 && config.read_only && options.engine.replica_ignore_max_memory;
  const bool persistent = options.appendonly || !options.save.empty();
  config.cache = !persistent;
  if (options.repl_diskless_load == DisklessLoad::disabled && (persistent || !options.rdb_del_sync_files)) {
    config.kept_payload = options.dbfilename;
  }
  config.directory = options.dir;
  config.port = options.announced_port();
  config.other_port = config.port == options.port ? options.tls_port : options.port;
  if (config.announce_port == 0 && config.port != options.port) config.plain_port = options.port;
  config.bind_source = options.bind_source_addr;
  const auto& limit = options.output_buffer_limit(config::ClientClass::replica);
  config.output_hard_limit_bytes = limit.hard_bytes;
  config.output_soft_limit_bytes = limit.soft_bytes;
  config.output_soft_limit_period = limit.soft_period;
  return config;
}

uint16_t cluster_bus_port(const NodeOptions& options) {
  constexpr int kAboveClients = 10000;
  if (options.cluster.port != 0) return options.cluster.port;
  const int clients = options.tls.cluster || options.port == 0 ? options.tls_port : options.port;
  return static_cast<uint16_t>(clients + kAboveClients);
}

// A node announces the port of the bus's kind first, or else its only one.
cluster::Options cluster_options(const NodeOptions& options) {
  const ClusterOptions& own = options.cluster;
  const bool tls = options.tls.cluster;
  cluster::Options made;
  made.node_timeout = own.node_timeout;
  made.replica_validity_factor = own.replica_validity_factor;
  made.migration_barrier = own.migration_barrier;
  made.allow_replica_migration = own.allow_replica_migration;
  made.no_failover = own.replica_no_failover;
  made.fast_failover = own.fast_failover;
  made.require_full_coverage = own.require_full_coverage;
  made.is_cache = replication_config(options).cache;
  made.replica_ping_period = options.replication.ping_period;
  made.replication_timeout = options.replication.timeout;
  made.announce_ip = own.announce_ip;
  made.announce_hostname = own.announce_hostname;
  made.nodename = own.announce_nodename;
  made.client = own.announce_client;
  made.tls_bus = tls;
  made.tls_replication = options.tls.replication;
  made.forgotten_for = own.blacklist_ttl;
  made.bus_port = own.announce_bus_port != 0 ? own.announce_bus_port : cluster_bus_port(options);
  const auto announced = [](uint16_t instead, uint16_t port) { return instead != 0 ? instead : port; };
  if (tls && own.announce_tls_port != 0) {
    made.port = own.announce_tls_port;
    made.other_port = own.announce_port;
  } else if (tls) {
    made.port = announced(own.announce_port, options.tls_port);
    made.other_port = options.port;
  } else if (options.port == 0) {
    made.port = announced(own.announce_port, options.tls_port);
    made.other_port = announced(own.announce_tls_port, made.port);
  } else {
    made.port = announced(own.announce_port, options.port);
    made.other_port = announced(own.announce_tls_port, options.tls_port);
  }
  return made;
}

uint64_t client_memory_limit(const NodeOptions& options) {
  const config::MemoryOrPercent& limit = options.maxmemory_clients;
  if (!limit.percent) return limit.value;
  return static_cast<uint64_t>(static_cast<double>(options.maxmemory.bytes) * static_cast<double>(limit.value) / 100);
}

}  // namespace holdfast::node
