// Performs a failover in strict mode as the elected leader: has the record of its epoch saved, fences the voters, and promotes the
// one whose data is the newest. See docs/internals/strict-mode.md.
//
// A majority of the keepers must have the record, and so many voters must be fenced that one of them has all that was ever
// answered. Whoever stands highest then has it too. That may be the present primary, which is confirmed.
//
// If no record can be continued, founding.h decides which nodes to fence and which of them become the voters.
#pragma once

#include "common/base/result.h"
#include "sentinel/core/failover/role_orders.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class Fencing {
 public:
  Fencing(Connections& connections, RoleOrders& orders) : connections_(connections), orders_(orders) {}

  // Returns whether an operator's order can be carried out now; the error is for the operator.
  static Result<> is_possible(const MonitoredPrimary& p, ElectionCause cause, const FailoverOrder& order);
  // Returns whether the primary's disk is full, and a voter with a good one could take over.
  static bool can_relieve_full_disk(const MonitoredPrimary& p);

  // The election is won.
  static void begin(Step& step, MonitoredPrimary& p);
  // Continues the failover in the states from select_slave to wait_promotion.
  void drive(Step& step, MonitoredPrimary& p);

  // Processes a node's answer to FENCE, or to FENCE with DRAIN.
  static void answered(Step& step, MonitoredPrimary& p, const Node& node, const PendingRequest& request,
                       const Reply& reply);
  static void on_info(MonitoredPrimary& p, const Node& node);
  void repeat_order(Step& step, MonitoredPrimary& p, Node& node);
  static void on_order_answer(Step& step, MonitoredPrimary& p, const RoleOrders::Answer& answer);

 private:
  void fence(Step& step, MonitoredPrimary& p);
  void send(Step& step, MonitoredPrimary& p, Node& node, Request::Kind kind);
  size_t send_fences(Step& step, MonitoredPrimary& p);
  void drain(Step& step, MonitoredPrimary& p);
  void promote(Step& step, MonitoredPrimary& p, Node& node);
  void wait(Step& step, MonitoredPrimary& p);

  Connections& connections_;
  RoleOrders& orders_;
};

}  // namespace holdfast::sentinel
