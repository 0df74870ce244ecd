// What the proxy shows on its HTTP port: metrics, health checks and a live page. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "common/base/endpoint.h"
#include "common/http/snapshot.h"
#include "common/metrics/metric_set.h"
#include "common/time/clock.h"
#include "common/time/wall_span.h"
#include "sentinel/proxy/core/disconnect.h"
#include "sentinel/proxy/read_report.h"

namespace holdfast::sentinel::proxy {

class Fields;

struct ProxyFacts {
  std::string group;
  std::optional<Endpoint> primary;
  bool serving = false;           // the primary accepts links
  bool given_up = false;          // it has not for longer than the hold time
  bool outage_confirmed = false;  // most sentinels have no primary either
  bool stopping = false;
  std::optional<bool> site_behind;  // nothing if the primary has not said
  std::string problem;              // with the primary
  size_t sentinels_up = 0;
  std::optional<WallSpan> certificate_validity;  // nothing without TLS

  size_t linked = 0, relayed = 0, held = 0;  // clients
  size_t trunks = 0;
  uint64_t buffer_bytes = 0;
  uint64_t connections = 0, rejected_connections = 0;
  uint64_t resumes = 0, recorded_replies = 0;
  uint64_t blamed = 0, gave_up = 0;  // clients
  std::array<uint64_t, kDisconnects.size()> disconnects{};
  metrics::LatencyHistogram pauses;
  ReadFacts reads;

  struct Event {
    int64_t unix_ms = 0;
    std::string text;

    void describe(Fields& field);
  };
  std::deque<Event> events;  // the newest first

  void describe(Fields& field);  // see saved_facts.cc
};

metrics::MetricSet proxy_metrics(const ProxyFacts& facts);
std::shared_ptr<const http::Snapshot> proxy_snapshot(std::shared_ptr<const ProxyFacts> facts);

}  // namespace holdfast::sentinel::proxy
