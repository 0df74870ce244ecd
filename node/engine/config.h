// The configuration that commands read: options bound to them, and values that follow from others. The owner of the
// option registry fills this at start and after each CONFIG SET.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/double_format.h"
#include "common/config/values.h"
#include "node/cluster/routing/route.h"
#include "node/options/engine_options.h"

namespace holdfast::node {

struct NodeConfig : EngineOptions {
  int64_t max_bulk_bytes = 512 * 1024 * 1024;  // proto-max-bulk-len
  uint64_t max_memory_bytes = 0;               // maxmemory; 0: no limit
  int hz = 10, configured_hz = 10;
  std::string availability_zone;  // that INFO tells clients, for those that read from the nearest node

  // enable-debug-command. DEBUG SLEEP is allowed from loopback whatever this says.
  using Allow = config::Allow;
  Allow debug = Allow::no;

  // The version of Redis whose answers are given where they have changed since 7.0.
  int answers_as = 0x070400;
  DoubleFormat double_format() const {
    return answers_as >= 0x070200 ? DoubleFormat::shortest : DoubleFormat::seventeen_digits;
  }
  // Whether scripts may call blocking commands, which then reply immediately, as in a transaction.
  bool scripts_call_blocking_commands() const { return answers_as >= 0x070200; }

  // Roles: see ReplicationConfig for the rest.
  bool serve_stale_data = true;  // replica-serve-stale-data
  bool replica_read_only = true;
  bool load_aside = false;                                                  // repl-diskless-load swapdb
  bool panic_on_replicated_errors = false, panic_on_logged_errors = false;  // propagation-error-behavior

  // Cluster mode.
  cluster::RoutingOptions routing;
  cluster::EndpointType preferred_endpoint = cluster::EndpointType::ip;
  bool cluster_uses_tls = false;

  int64_t slowlog_slower_than_us = 10000;  // -1: off
  size_t slowlog_max_length = 128;
  // Requests and replies of so many bytes are noted; UINT64_MAX: none.
  uint64_t large_request_bytes = 1 << 20, large_reply_bytes = 1 << 20;
  size_t large_requests_kept = 128, large_replies_kept = 128;
  int64_t latency_threshold_ms = 0;  // latency-monitor-threshold; 0: off
  bool latency_tracking = true;
  std::vector<double> latency_percentiles = {50, 99, 99.9};  // latency-tracking-info-percentiles
};

}  // namespace holdfast::node
