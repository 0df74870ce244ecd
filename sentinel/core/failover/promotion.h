// Performs a failover as the elected leader: selects a replica, makes it the primary, and puts the new configuration in
// force.
#pragma once

#include <span>

#include "sentinel/core/failover/planned_handover.h"
#include "sentinel/core/failover/role_orders.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class Promotion {
 public:
  Promotion(Connections& connections, RoleOrders& orders) : handover_(connections), orders_(orders) {}

  // Continues the failover in the states from select_slave to wait_promotion.
  void drive(Step& step, MonitoredPrimary& p);

  // Processes the reply to ROLE, by which a hand-over is followed.
  void on_role(Step& step, MonitoredPrimary& p, const Node& node, RequestId request, const Reply& reply);
  // Processes the primary's reply to FAILOVER or FAILOVER ABORT.
  void on_handover_answer(Step& step, MonitoredPrimary& p, RequestId request, const Reply& reply);
  // Returns whether the failover is waiting for the reply to this order.
  static bool awaits(const MonitoredPrimary& p, const Node& node, RequestId order);
  void on_order_answer(Step& step, MonitoredPrimary& p, Node& node, const RoleOrders::Answer& answer);
  void repeat_order(Step& step, MonitoredPrimary& p, Node& node);

 private:
  void select(Step& step, MonitoredPrimary& p);
  void begin_handover(Step& step, MonitoredPrimary& p);
  void end_handover(Step& step, MonitoredPrimary& p);
  bool has_caught_up(Step& step, MonitoredPrimary& p);
  void order(Step& step, MonitoredPrimary& p);
  void wait(Step& step, MonitoredPrimary& p);
  // Completes the failover after the primary has handed over to the target.
  void complete_handover(Step& step, MonitoredPrimary& p);

  PlannedHandover handover_;
  RoleOrders& orders_;
};

}  // namespace holdfast::sentinel
