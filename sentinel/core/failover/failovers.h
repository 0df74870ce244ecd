// The interface of this folder: elects leaders, performs failovers, and corrects the roles of nodes. Only this folder
// can write the state of failovers (see FailoverWriter); monitored/failover.h lists the states.
#pragma once

#include <span>

#include "common/base/result.h"
#include "sentinel/core/failover/fencing.h"
#include "sentinel/core/failover/group_orders.h"
#include "sentinel/core/failover/promotion.h"
#include "sentinel/core/failover/record_keeping.h"
#include "sentinel/core/failover/replica_moves.h"
#include "sentinel/core/failover/role_fixer.h"
#include "sentinel/core/failover/role_orders.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class Failovers {
 public:
  explicit Failovers(Connections& connections)
      : orders_(connections),
        promotion_(connections, orders_),
        fencing_(connections, orders_),
        records_(connections),
        group_orders_(connections) {}

  // Initializes the state of a new primary with the epochs that were saved for it.
  static void begin(const Step& step, MonitoredPrimary& p, const PersistentPrimary& saved);
  // Resets the state of a primary, except epochs and votes.
  static void reset(MonitoredPrimary& p, Instant now);
  // Call before SENTINEL REMOVE drops the group.
  void removing(const MonitoredPrimary& p) { records_.suspend(p); }

  // Stands for election if that is due, and continues a failover that this sentinel leads.
  void lead(Step& step, MonitoredPrimary& p);
  // Makes nodes follow the primary where they do not.
  void place_nodes(Step& step, MonitoredPrimary& p);

  // Tells a node that is not monitored yet to follow the primary.
  void send_to_primary(Step& step, const MonitoredPrimary& p, Node& node) { orders_.follow_primary(step, p, node); }

  // Returns whether order() would accept this in a group in strict mode, if the target is a member.
  static Result<> check_strict_order(const MonitoredPrimary& p, ElectionCause cause, const FailoverOrder& order);
  // Starts a failover that an operator or the primary's condition calls for. Errors are worded as in Redis.
  Result<> order(Step& step, MonitoredPrimary& p, ElectionCause cause, FailoverOrder order);

  // Aborts all elections and failovers, because they may rely on a vote that is not on disk.
  static void save_failed(Step& step);
  // Processes INFO of a node. `new_process`: it came from another process than the INFO before.
  void on_info(Step& step, MonitoredPrimary& p, Node& node, bool new_process);
  void on_role(Step& step, MonitoredPrimary& p, const Node& node, RequestId request, const Reply& reply);
  void on_role_changed(Step& step, MonitoredPrimary& p, Node& node, RequestId request, std::span<const Reply> replies);
  // Processes a node's answer to FENCE.
  static void on_fenced(Step& step, MonitoredPrimary& p, const Node& node, const PendingRequest& request,
                        const Reply& reply) {
    Fencing::answered(step, p, node, request, reply);
  }
  void on_handover_answer(Step& step, MonitoredPrimary& p, RequestId request, const Reply& reply);
  // The command link was closed, so there will be no replies to outstanding orders.
  static void disconnected(MonitoredPrimary& p, Node& node);
  // The address of the node has changed.
  static void moved(Node& node) { RoleFixer::forget(node); }

 private:
  RoleOrders orders_;
  Promotion promotion_;
  Fencing fencing_;
  RecordKeeping records_;
  GroupOrders group_orders_;
  ReplicaMoves moves_{orders_};
  RoleFixer fixer_{orders_};
};

}  // namespace holdfast::sentinel
