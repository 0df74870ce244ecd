// The facts that metrics, health checks and the HTTP API are made from, out of the core's views and the nodes' INFO.
// Executor thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sentinel/commands/host.h"
#include "sentinel/core/sentinel.h"
#include "sentinel/metrics/sentinel_facts.h"

namespace holdfast::sentinel {

class FactsCollector {
 public:
  // Returns the last INFO of the node at this address; null: none.
  using InfoOf = std::function<const CachedInfo*(const Endpoint&)>;

  // `complete` adds what only the driver knows about a group.
  explicit FactsCollector(std::function<void(MonitoredPrimaryFacts&)> complete = {}) : complete_(std::move(complete)) {}

  // What has been collected so far. Very many groups take long, so that the caller may let others have their turn between
  // two of them.
  struct Collection {
    std::vector<std::string> left;  // names of groups, the next one last
    std::set<Endpoint> instances;   // where each one seen is
    SentinelFacts facts;
  };
  static Collection begin(const Sentinel& core);
  // Adds what the core and the nodes tell of the next group. Returns whether there are more.
  bool add_next(Collection& collection, const Sentinel& core, const InfoOf& info_of, Instant now, WallTime wall);
  // Adds what is told of the sentinel as a whole. The process's own counters are the caller's.
  void end(Collection& collection, const Sentinel& core, Instant now, WallTime wall);
  // Adds all that is left at once, and ends.
  SentinelFacts finish(Collection collection, const Sentinel& core, const InfoOf& info_of, Instant now, WallTime wall);

  // Forgets what all other nodes have said.
  void keep_conditions(const std::set<Endpoint>& nodes);

 private:
  struct Condition {
    std::shared_ptr<const metrics::NodeCondition> parsed;
    Instant received;
  };
  // Whether clients could write to a group when it was last looked at, and since when. The time of day is computed once for
  // each change, so that the facts of a group that stays as it is stay the same.
  struct Service {
    bool writable = false;
    Endpoint address;
    int64_t since_unix_ms = 0;  // 0: not looked at yet
  };

  struct Samples {
    Instant taken_at;
    std::shared_ptr<const std::vector<LoadSample>> all;
  };

  std::shared_ptr<const metrics::NodeCondition> condition_of_node(const Endpoint& address, const CachedInfo* info);
  ServiceFacts service_of(const MonitoredPrimaryFacts& primary, const WriteService& service, Instant now,
                          WallTime wall);

  std::shared_ptr<const std::vector<LoadSample>> samples_of(const MonitoredPrimaryFacts& group, Instant now,
                                                            WallTime wall);

  std::function<void(MonitoredPrimaryFacts&)> complete_;
  std::map<Endpoint, Condition> conditions_;
  std::map<std::string, Samples> samples_;
  std::map<std::string, Service> services_;
};

}  // namespace holdfast::sentinel
