#include "common/metrics/node_condition.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/metrics/info_text.h"

namespace holdfast::metrics {

namespace {

uint64_t count(const InfoText& info, std::string_view field) {
  return parse_uint64(info.find(field).value_or("")).value_or(0);
}

bool is_set(const InfoText& info, std::string_view field) { return count(info, field) != 0; }
bool failed(const InfoText& info, std::string_view field) { return info.find(field) == "err"; }

std::optional<double> share(double done, double all) {
  if (!(all > 0)) return std::nullopt;
  return std::clamp(done / all, 0.0, 1.0);
}

std::string version_of(const InfoText& info) {
  const auto ours = info.find("holdfast_version");
  const auto text = ours ? ours : info.find("redis_version");
  return text ? (ours ? "Holdfast " : "Redis ") + std::string(*text) : "";
}

// slave0:ip=127.0.0.1,port=6380,state=online,offset=14,lag=0
std::vector<NodeCondition::Replica> replicas_of(const InfoText& info) {
  std::vector<NodeCondition::Replica> replicas;
  const uint64_t offset = count(info, "master_repl_offset");
  info.each_with_prefix("slave", [&](std::string_view, std::string_view value) {
    const auto host = InfoText::part(value, "ip");
    const auto port = parse_uint64(InfoText::part(value, "port").value_or(""));
    const auto reached = parse_uint64(InfoText::part(value, "offset").value_or(""));
    if (!host || !port || *port > 65535 || !reached || InfoText::part(value, "state") != "online") return;
    replicas.push_back({{std::string(*host), static_cast<uint16_t>(*port)}, offset - std::min(offset, *reached)});
  });
  return replicas;
}

// Redis and Valkey do not report whether they accept writes.
std::string_view guess_write_obstacle(const InfoText& info, const NodeCondition& node) {
  if (node.loading) return "loading";
  if (info.find("strict_state") == "starting" || info.find("strict_state") == "fenced") return "fenced";
  if (is_set(info, "isolated_primary")) return "isolated";
  if (node.memory_full) return "memory";
  return info.find("min_slaves_good_slaves") == "0" ? "min_replicas" : "none";
}

}  // namespace

std::string_view explain_write_obstacle(std::string_view name) {
  static constexpr std::pair<std::string_view, std::string_view> kExplanations[] = {
      {"loading", "it is loading its data"},
      {"unconfirmed", "it has restarted and is not confirmed yet"},
      {"read_only", "it is a replica"},
      {"fenced", "it is waiting for the sentinels to name a primary (strict-mode)"},
      {"too_few_voters", "too few voters can confirm a write (strict-mode)"},
      {"partitioned", "too few voters are reachable (strict-mode)"},
      {"min_replicas", "too few replicas are in sync (min-replicas-to-write)"},
      {"disk", "its last save or AOF write failed"},
      {"hung_disk", "its disk is not responding"},
      {"isolated", "it is isolated"},
      {"memory", "its memory is full"},
      {"site_limit", "its site metadata is at the limit (site-metadata-limit)"},
      {"site_name", "it has the data of a site, but not its name (site-name)"},
      {"cluster_down", "the cluster is down"},
      {"busy", "it is busy running a script"},
      {"paused", "writes are paused"},
  };
  for (const auto& [known, explanation] : kExplanations) {
    if (known == name) return explanation;
  }
  return "see write_obstacle in its INFO";
}

std::string NodeCondition::refuses_writes() const {
  // The last INFO of a new primary may be from before its promotion.
  if (write_obstacle == "none" || write_obstacle == "read_only") return "";
  const std::string explanation(explain_write_obstacle(write_obstacle));
  return write_obstacle == "loading" || write_obstacle == "paused" ? explanation : "it refuses writes: " + explanation;
}

NodeCondition condition_of(std::string_view text) {
  const InfoText info(text);
  NodeCondition node;
  node.version = version_of(info);
  node.loading = is_set(info, "loading");
  if (const auto percent = info.number("loading_loaded_perc")) node.loading_progress = share(*percent, 100);
  node.link_up = info.find("master_link_status") == "up";
  node.syncing = is_set(info, "master_sync_in_progress");
  const auto down = parse_int64(info.find("master_link_down_since_seconds").value_or(""));
  if (down && *down >= 0) node.link_down_seconds = down;

  node.used_memory = count(info, "used_memory");
  node.max_memory = count(info, "maxmemory");
  node.memory_full = node.max_memory > 0 && info.find("maxmemory_policy") == "noeviction" &&
                     node.used_memory > node.max_memory + count(info, "mem_not_counted_for_evict");
  node.clients = count(info, "connected_clients");
  // Each proxy has one link of its own, and one watcher.
  node.proxy_clients = count(info, "proxy_links") - std::min(count(info, "proxy_links"), count(info, "proxy_watchers"));
  node.commands_per_second = count(info, "instantaneous_ops_per_sec");
  if (const uint64_t port = count(info, "http_port"); port <= UINT16_MAX) node.http_port = static_cast<uint16_t>(port);
  node.http_tls = info.find("http_tls") == "yes";

  node.saving = is_set(info, "rdb_bgsave_in_progress") || is_set(info, "aof_rewrite_in_progress");
  if (node.saving) {
    node.save_progress = share(info.number("current_save_keys_processed").value_or(0),
                               info.number("current_save_keys_total").value_or(0));
  }
  node.last_save_ok = !failed(info, "rdb_last_bgsave_status");
  node.last_save_unix = static_cast<int64_t>(std::min<uint64_t>(count(info, "rdb_last_save_time"), uint64_t{1} << 40));
  node.changes_since_save = count(info, "rdb_changes_since_last_save");
  node.logs_writes = is_set(info, "aof_enabled");
  node.log_ok = !failed(info, "aof_last_write_status");
  node.aof_base_missing = is_set(info, "aof_base_missing");
  node.last_rewrite_ok = !failed(info, "aof_last_bgrewrite_status");
  node.disk_free_bytes = parse_uint64(info.find("disk_free_bytes").value_or(""));
  const auto archived = parse_int64(info.find("backup_archived_until_ms").value_or(""));
  if (archived && *archived >= 0) node.archived_until_unix_ms = archived;
  node.write_obstacle = info.find("write_obstacle").value_or(guess_write_obstacle(info, node));
  if (node.write_obstacle == "memory") node.memory_full = true;
  node.replicas = replicas_of(info);
  node.site = site_condition_of(info);
  return node;
}

}  // namespace holdfast::metrics
