#include "common/config/later_options.h"

namespace holdfast::config {

namespace {

struct Later {
  const char* version;
  std::vector<const char*> options;
};

const Later kLater[] = {
    {"Redis 7.2", {"locale-collate"}},
    {"Redis 7.4",
     {"hide-user-data-from-log", "lua-enable-deprecated-api", "max-new-connections-per-cycle",
      "max-new-tls-connections-per-cycle"}},
    {"Redis 8",
     {"aof-load-corrupt-tail-max-size",
      "array-slice-size",
      "array-sparse-kmax",
      "array-sparse-kmin",
      "auto-failover-on-shutdown",
      "hash-max-template-entries",
      "hash-min-template-entries",
      "off-cpu-tracking",
      "repl-compression",
      "slowlog-entry-max-argc",
      "slowlog-entry-max-string-len",
      "cluster-compatibility-sample-ratio",
      "cluster-slot-migration-handoff-max-lag-bytes",
      "cluster-slot-migration-sync-buffer-drain-timeout",
      "cluster-slot-migration-write-pause-timeout",
      "cluster-slot-stats-enabled",
      "key-memory-histograms",
      "lookahead",
      "repl-diskless-sync-period",
      "repl-rdb-channel",
      "replica-full-sync-buffer-limit",
      "tls-auth-clients-user",
      "vset-force-single-threaded-execution"}},
    {"Valkey 8",
     {"cluster-manual-failover-timeout", "dual-channel-replication-enabled", "enable-debug-assert",
      "events-per-io-thread", "extended-redis-compatibility", "import-mode", "log-format", "log-timestamp-format",
      "lua-enable-insecure-api", "prefetch-batch-max-size", "rdb-version-check", "rdma-bind", "rdma-completion-vector",
      "rdma-port", "rdma-rx-size", "tcp-keepalive-probes", "unixsocketgroup"}},
    {"Valkey 9",
     {"active-defrag-cycle-us", "cluster-bus-port-protected-mode", "forkless-policy", "cluster-config-save-behavior",
      "cluster-message-gossip-perc", "cluster-slot-migration-log-max-len", "hash-seed", "io-threads-always-active",
      "mptcp", "repl-mptcp", "slot-migration-max-failover-repl-bytes", "tls-auto-reload-interval"}},
};

// A cluster has one database here, whatever the file says. valkey-cli 9 asks before it moves a slot: it ends if it is not
// told, and selects as many as it is told.
void add_cluster_databases(Registry& registry) {
  static std::monostate nothing;
  registry.custom<std::monostate>("cluster-databases", nothing,
                                  {.parse = [](std::monostate&, const Words&, size_t) -> Result<> { return {}; },
                                   .get = [](const std::monostate&) { return std::string("1"); },
                                   .lines = [](const std::monostate&) { return std::vector<Option::Line>(); }},
                                  kNoEffect | kNoCommand | kPreserve | kHidden | kShownIfSet, "An option of Valkey 9.");
}

}  // namespace

void add_later_rows(Registry& registry) {
  for (const auto& [version, options] : kLater) {
    for (const char* option : options) registry.accept(option, kNoEffect, fmt::format("An option of {}.", version));
  }
  add_cluster_databases(registry);
}

}  // namespace holdfast::config
