// The options of cluster mode.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "node/cluster/routing/endpoint.h"
#include "node/cluster/routing/route.h"

namespace holdfast::node {

struct ClusterOptions {
  bool enabled = false;
  std::string config_file = "nodes.conf";
  uint16_t port = 0;  // of the bus; 0: the clients' + 10000
  std::chrono::milliseconds node_timeout{15000};
  int replica_validity_factor = 10, migration_barrier = 1;
  bool allow_replica_migration = true, require_full_coverage = true;
  bool replica_no_failover = false, fast_failover = false;
  uint64_t link_sendbuf_limit = 0;  // bytes; 0: no limit
  // Empty and 0: one's own.
  std::string announce_ip, announce_hostname, announce_nodename;
  uint16_t announce_port = 0, announce_tls_port = 0, announce_bus_port = 0;
  cluster::ClientAddress announce_client;
  std::chrono::seconds blacklist_ttl{60};

  cluster::RoutingOptions routing;
  cluster::EndpointType preferred_endpoint = cluster::EndpointType::ip;
};

}  // namespace holdfast::node
