// What a data node says of itself in INFO, for the HTTP API and the live pages: memory, disk, saves, and how far its replicas are. Pure.
// Reads the INFO of Redis and of Holdfast nodes; a field that is missing keeps its default.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/metrics/site_condition.h"

namespace holdfast::metrics {

struct NodeCondition {
  struct Replica {
    Endpoint address;
    uint64_t behind_bytes = 0;
  };

  std::string version;  // "Redis 7.0.15", "Holdfast 0.1.0"
  bool loading = false;
  std::optional<double> loading_progress;  // 0 to 1
  // A replica's link to its primary.
  bool link_up = false;
  bool syncing = false;
  std::optional<int64_t> link_down_seconds;

  uint64_t used_memory = 0;
  uint64_t max_memory = 0;   // 0: no limit
  bool memory_full = false;  // and it refuses writes for that
  uint64_t clients = 0;
  uint64_t proxy_clients = 0;
  uint64_t commands_per_second = 0;
  uint16_t http_port = 0;  // 0: it serves no page
  bool http_tls = false;

  bool saving = false;  // a dump, or a new base of the log
  std::optional<double> save_progress;
  bool last_save_ok = true;
  int64_t last_save_unix = 0;  // 0: unknown
  uint64_t changes_since_save = 0;
  bool logs_writes = false;
  bool log_ok = true;
  bool aof_base_missing = false;  // the AOF is on, but does not hold the dataset yet
  bool last_rewrite_ok = true;
  std::optional<uint64_t> disk_free_bytes;
  std::optional<int64_t> archived_until_unix_ms;  // as an archiver has reported; 0: it has stored nothing yet

  std::string write_obstacle = "none";  // INFO's field of that name, or a guess for servers without it
  std::vector<Replica> replicas;        // of a primary, as it lists them
  std::optional<SiteCondition> site{};

  // Returns why clients cannot write to this node if it is the primary, or "" if they can.
  std::string refuses_writes() const;
};

std::string_view explain_write_obstacle(std::string_view name);

NodeCondition condition_of(std::string_view info);

}  // namespace holdfast::metrics
