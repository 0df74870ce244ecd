// Drops absent members of a joined group while more than group-size are known, after scaling down or after members
// were replaced. Absent sentinels would otherwise count against every election.
#pragma once

#include "sentinel/core/joining/roll_call.h"
#include "sentinel/core/peers/peers.h"

namespace holdfast::sentinel {

class Departures {
 public:
  Departures(Connections& connections, Peers& peers, RollCall& roll_call)
      : connections_(connections), peers_(peers), roll_call_(roll_call) {}

  // Drops at most one sentinel and one node. A majority of the known sentinels must have reported since the last drop,
  // and none may reach the member. A minority therefore never shrinks the group until it is a majority itself.
  void drop_absent(Step& step, MonitoredPrimary& p, size_t size);
  void drop_node(Step& step, MonitoredPrimary& p, Node& node, std::string reason);

 private:
  Connections& connections_;
  Peers& peers_;
  RollCall& roll_call_;
  Instant reports_since_ = kLongAgo;
};

// Returns whether the primary reports that this node is one of its live replicas. Such a node would be found again at
// once if it were dropped.
bool is_listed_by_primary(const MonitoredPrimary& p, const Node& node);

}  // namespace holdfast::sentinel
