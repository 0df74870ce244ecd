// Adds up the nodes' replies to HOTKEYS LIVE, and makes the document that `holdfast top` shows. Pure.
// docs/reference/hot-keys.md describes both.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "common/resp/reply.h"
#include "common/time/clock.h"
#include "sentinel/cli/target.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

// What one node has reported since the last report.
struct NodeLoad {
  struct Cost {
    double calls = 0, nanos = 0, bytes = 0;
    void add(const Cost& more, double factor = 1);
  };
  struct Subject {
    std::string name, address;   // Only a client has an address.
    int64_t length = 0, db = 0;  // of a key
    auto operator<=>(const Subject&) const = default;
  };
  struct Row {
    Cost cost;
    std::map<Subject, double> clients;  // the calls of those that have dominated a key in some interval
  };
  using List = std::map<Subject, Row>;
  enum ListName : uint8_t { keys, commands, clients };

  static constexpr size_t kMostRows = 2048, kMostClientsOfKey = 16;

  // Adds a reply and returns its cursor, or nothing if it has another form.
  std::optional<int64_t> add(const resp::Reply& reply);

  Server server;
  std::string role{}, problem{};
  double nanos = 0, main_thread_nanos = 0;  // the time that the intervals cover, and the main thread's CPU time in them
  Cost total{};
  std::array<List, 3> lists{};
};

struct TopOptions {
  std::string group;
  std::string sort;  // "cpu", "bytes", or "" for the larger of a row's shares of the two
  size_t count = 10;
};

// `elapsed` is the time since the last report. All names in the result are safe for a terminal.
Json top_report(std::span<const NodeLoad> nodes, const TopOptions& options, Nanos elapsed, int64_t now_unix_ms);

}  // namespace holdfast::sentinel::cli
