// What must hold in every history, checked as it happens, of our nodes:
//   - a node votes once in an epoch, over its restarts, and only after it has saved that it did;
//   - no epoch, no configuration epoch and no slot is claimed before it is saved;
//   - an epoch has one winner, for whom a majority of the voters has voted;
//   - no slot is served by two for longer than it takes to hear of it;
//   - no node comes back as a primary and undoes what another has written for long in its absence.
// That a healed history ends with one owner for each slot, on whom all agree, and with the primaries' open slots on
// their replicas, is World::agreed. That operational events
// lose no acknowledged write and undo no restore is checked in world_operations.cc.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/time/clock.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster_simulation {

using cluster::NodeId;
using cluster::SlotSet;

class Invariants {
 public:
  using Fail = std::function<void(const std::string&)>;
  Invariants(size_t voters, Fail fail) : voters_(voters), fail_(std::move(fail)) {}

  // What the table shows is on the node's disk.
  void saved(const NodeId& node, const cluster::Table& table);
  // Any message leaves, to `to` (zeros: it has not said who it is).
  void sent(const NodeId& node, cluster::MessageType type, const std::string& bytes, const NodeId& to);
  // A vote leaves, of anybody.
  void voted(const NodeId& voter, const NodeId& candidate, uint64_t epoch);
  // Somebody has become a primary in an epoch by votes. Redis may believe for a moment that there are fewer voters.
  void elected(const NodeId& node, uint64_t epoch, bool ours);
  // These serve the slot at this moment.
  void serving(unsigned slot, const std::vector<std::string>& who, Instant now, Nanos grace);
  // A node that has been a primary since then takes a write for the shard.
  void writes(size_t shard, size_t host, Instant primary_since, Instant now, Nanos grace, bool beside_redis);

 private:
  struct Reign {
    size_t host = 0;
    Instant first_write, last_write;
  };
  struct Saved {
    uint64_t current_epoch = 0, config_epoch = 0, last_vote = 0;
    SlotSet slots, slots_before;
  };

  const size_t voters_;
  const Fail fail_;
  std::map<NodeId, Saved> saved_;
  std::map<std::pair<uint64_t, NodeId>, NodeId> votes_;  // epoch, voter -> candidate
  std::map<uint64_t, NodeId> winners_;
  std::map<unsigned, Instant> doubly_served_;
  std::map<size_t, Reign> reigns_;  // by shard
};

}  // namespace holdfast::cluster_simulation
