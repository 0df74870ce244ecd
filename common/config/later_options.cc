#include "common/config/later_options.h"

#include <algorithm>
#include <string_view>

#include "common/base/text.h"

namespace holdfast::config {

namespace {

struct Later {
  const char* version;
  std::vector<const char*> options;
};

const Later kLater[] = {
    {"Redis 7.0", {"use-exit-on-panic", "watchdog-period"}},
    {"Redis 7.2", {"cluster-ping-interval", "locale-collate"}},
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
      "cluster-slot-migration-max-archived-tasks",
      "cluster-slot-migration-sync-buffer-drain-timeout",
      "cluster-slot-migration-write-pause-timeout",
      "cluster-slot-stats-enabled",
      "key-memory-histograms",
      "lazyexpire-nested-arbitrary-keys",
      "lookahead",
      "repl-diskless-sync-period",
      "repl-rdb-channel",
      "replica-full-sync-buffer-limit",
      "vset-force-single-threaded-execution"}},
    {"Redis 8.10",
     {"backup-sealed-ttl", "backupdirname", "hash-rdb-load-max-template-entries", "hash-rdb-load-min-template-entries",
      "hash-rdb-load-template-disassembly-threshold", "repl-compression-max-latency"}},
    {"Redis 8.12", {"bitmap-default-roaring", "io-threads-client-types", "stream-stats", "tls-groups"}},
    {"Valkey 8",
     {"cluster-manual-failover-timeout", "debug-context", "dual-channel-replication-enabled", "enable-debug-assert",
      "events-per-io-thread", "extended-redis-compatibility", "import-mode", "lua-enable-insecure-api",
      "min-io-threads-avoid-copy-reply", "min-string-size-avoid-copy-reply",
      "min-string-size-avoid-copy-reply-threaded", "prefetch-batch-max-size", "rdb-version-check", "rdma-bind",
      "rdma-completion-vector", "rdma-port", "rdma-rx-size", "tcp-keepalive-probes", "unixsocketgroup"}},
    {"Valkey 9",
     {"active-defrag-cycle-us", "cluster-bus-port-protected-mode", "forkless-policy", "cluster-config-save-behavior",
      "cluster-message-gossip-perc", "cluster-slot-migration-log-max-len", "hash-seed", "io-threads-always-active",
      "mptcp", "repl-mptcp", "slot-migration-max-failover-repl-bytes", "tls-auto-reload-interval"}},
    {"Valkey 9.2",
     {"cluster-replica-priority", "forkless-infrastructure-enabled", "hotkeys-sampling-percentage", "hotkeys-top-k",
      "hotkeys-window-seconds", "maxclients-reserved", "maxmemory-scripts", "priority-preemptive-poll-interval-us",
      "priority-subnets", "repl-throttling-enabled", "tls-alt-cert-file", "tls-alt-key-file", "tls-alt-key-file-pass"}},
};

// An option that restricts access or makes a promise, unless it has the value `off`. Naming it among the options without
// effect is not enough, so it gets a warning of its own. A config file that has it still loads.
struct Promise {
  std::string_view option, off;
  Flags flags;
  std::string_view consequence;
};

constexpr Promise kPromises[] = {
    {"cluster-bus-port-protected-mode", "no", kSafeguard,
     "Holdfast does not support this, and accepts any host on the cluster bus. Use tls-cluster or a firewall"},
    {"hash-seed", "", kSafeguard,
     "Holdfast does not support this, so a SCAN cursor from another node starts the scan over"},
    // Redis and Valkey suggest this one to everyone, and it changes nothing for clients.
    {"hide-user-data-from-log", "no", kMutable,
     "Holdfast does not support this, so errors in the server log can name keys"},
    {"import-mode", "no", kSafeguard, "Holdfast does not support this, so keys still expire and are evicted"},
    {"tls-alt-key-file-pass", "", kSensitive, "Holdfast does not support a second certificate"},
    {"tls-groups", "", kSafeguard, "Holdfast does not support this, and offers OpenSSL's default key exchanges"},
    {"unixsocketgroup", "", kSafeguard,
     "Holdfast does not support this, so the unix socket keeps the group that it is created with"},
};

// Without one of these options, the server would load other data or admit other peers than its file says. Any value is
// therefore an error.
constexpr std::pair<const char*, const char*> kRefused[] = {
    {"preload-file", "Load the file with DATASET RESTORE or copy it into dir"},
    {"role", "Add the role's rules to its users"},
    {"tls-expected-peer-name", "Set tls-verify-names and tls-peer-names instead"},
};

void add_refused_option(Registry& registry, const char* name, const char* remedy) {
  static std::monostate nothing;
  const auto parse = [remedy](std::monostate&, const Words& words, size_t) -> Result<> {
    if (std::ranges::all_of(words, &std::string::empty)) return {};
    return fail("Holdfast does not support this option, and cannot safely ignore it. {}, and delete this line", remedy);
  };
  registry.custom<std::monostate>(name, nothing,
                                  {.parse = parse,
                                   .get = [](const std::monostate&) { return std::string(); },
                                   .lines = [](const std::monostate&) { return std::vector<Option::Line>(); }},
                                  kNoCommand | kPreserve | kHidden | kRaw, "An option of a later version.");
}

void add_later_option(Registry& registry, std::string_view name, std::string_view version) {
  const Promise* promise = std::ranges::find(kPromises, name, &Promise::option);
  const bool promises = promise != std::end(kPromises);
  Option& option = registry.ignore(std::string(name), promises ? promise->flags : kMutable,
                                   fmt::format("An option of {}.", version));
  if (!promises) return;
  option.caveat([promise](const Words& words) {
    return iequals(words[0], promise->off) ? std::string() : std::string(promise->consequence);
  });
}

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
    for (const char* option : options) add_later_option(registry, option, version);
  }
  for (const auto& [name, remedy] : kRefused) add_refused_option(registry, name, remedy);
  add_cluster_databases(registry);
}

}  // namespace holdfast::config
