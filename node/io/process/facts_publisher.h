// Collects what the HTTP thread needs for metrics, health checks and the status page. Executor thread only.
#pragma once

#include <memory>
#include <vector>

#include "common/http/server.h"
#include "common/tls/service.h"
#include "node/engine/node.h"
#include "node/io/persistence/persistence_driver.h"
#include "node/io/persistence/snapshot_runner.h"
#include "node/io/role/role_driver.h"
#include "node/metrics/join_check.h"
#include "node/metrics/node_facts.h"
#include "node/options/node_options.h"

namespace holdfast::node {

class FactsPublisher {
 public:
  struct Sources {
    const NodeOptions& options;
    Node& node;
    const RoleDriver& replication;
    const PersistenceDriver& persistence;
    const SnapshotRunner& snapshots;
    tls::Service& tls;
  };

  explicit FactsPublisher(const Sources& sources) : from_(sources) {}

  void note_stall(Nanos duration) { stalls_.observe(duration); }
  void publish(http::Server& http, bool started, bool stopping);

 private:
  void add_health(NodeHealth& health);
  void add_latencies(NodeFacts& facts);

  Sources from_;
  JoinCheck join_check_;
  metrics::LatencyHistogram stalls_;
  // Counting the commands' histograms walks through all of them, so it is done at most once a second.
  std::shared_ptr<const std::vector<CommandLatencies>> commands_;
  Instant counted_;
};

}  // namespace holdfast::node
