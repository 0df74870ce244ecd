// Corrects the role of nodes outside of failovers: makes a replica that reports to be a primary (an old primary that
// returned), or follows another node, follow the primary, once it is certain that no newer configuration is the cause.
#pragma once

#include "sentinel/core/failover/role_orders.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class RoleFixer {
 public:
  explicit RoleFixer(RoleOrders& orders) : orders_(orders) {}

  void fix(Step& step, MonitoredPrimary& p);
  // Checks by the replica's last INFO whether its role is as configured.
  void on_info(Step& step, MonitoredPrimary& p, Node& node);
  // Forgets what the node has reported, because its connection is closed or its address has changed.
  static void forget(Node& node);

 private:
  RoleOrders& orders_;
};

}  // namespace holdfast::sentinel
