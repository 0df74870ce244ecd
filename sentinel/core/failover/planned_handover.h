// Has a living primary hand over to the selected replica by its own FAILOVER command, without losing a write: it holds
// writes back until the replica has everything, makes it the primary, and follows it. The elected sentinel orders that,
// polls until it has happened, and puts the new configuration in force.
//
// Once ordered, the hand-over does not depend on the sentinel any more. So if a sentinel sees that a primary follows
// one of its replicas, and no other sentinel announces a new configuration, it adopts the outcome itself
// (consider_election).
#pragma once

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class PlannedHandover {
 public:
  explicit PlannedHandover(Connections& connections) : connections_(connections) {}

  // Returns whether both nodes are there and know how. What else it takes may have changed since their last INFO.
  static bool is_supported(const MonitoredPrimary& p, const Node& target);
  // Returns whether it can begin. Requires that INFO is fresh.
  static bool is_possible(const MonitoredPrimary& p, const Node& target);

  // Sends the order, once the primary is identified. The target is the replica that the failover has selected.
  void begin(Step& step, MonitoredPrimary& p);
  // Polls the target's role. Returns false once the hand-over has failed for good; Handover has the reason.
  bool goes_on(Step& step, MonitoredPrimary& p);
  // Processes the primary's reply to the order.
  void answered(Step& step, MonitoredPrimary& p, const Reply& reply);

 private:
  void send_order(Step& step, MonitoredPrimary& p);
  void ask_target(Step& step, MonitoredPrimary& p);
  void give_up(Step& step, MonitoredPrimary& p, std::string why);

  Connections& connections_;
};

}  // namespace holdfast::sentinel
