// The read port's part of the proxy's metrics and live page. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/metrics/metric_set.h"
#include "common/page/html.h"
#include "sentinel/proxy/core/replica_chooser.h"

namespace holdfast::sentinel::proxy {

struct ReadFacts {
  struct Node {
    Endpoint address;
    Standing standing = Standing::down;
    std::string zone;
    size_t clients = 0;
  };

  bool enabled = false;
  size_t held = 0;  // clients
  uint64_t moves = 0;
  std::vector<Node> nodes = {};

  // Returns whether reads are served although the replicas have lost their primary too.
  bool outlast_primary() const;
};

void add_read_metrics(metrics::MetricSet& set, const ReadFacts& facts, const std::string& group);
page::Html read_section(const ReadFacts& facts);

}  // namespace holdfast::sentinel::proxy
