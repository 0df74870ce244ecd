// Orders nodes to become the primary or to follow it.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class RoleOrders {
 public:
  explicit RoleOrders(Connections& connections) : connections_(connections) {}

  // These orders are sent after this event's save, because they rely on a vote or a configuration.
  RequestId promote(Step& step, const MonitoredPrimary& p, Node& node);
  RequestId follow_primary(Step& step, const MonitoredPrimary& p, Node& node);
  // Like promote(), but for a node that has taken over already. It sends no SLAVEOF NO ONE, which could arrive after the
  // next handover and create a second primary.
  void confirm_takeover(Step& step, const MonitoredPrimary& p, Node& node);

  // Has the node copy the data of another member, whose own link may be down.
  void catch_up(Step& step, const MonitoredPrimary& p, Node& node, const Node& source);

  // In strict mode: makes the node the primary of this failover's epoch, if it still is at `position`. Its clients are disconnected
  // unless it has been the primary all along.
  RequestId promote_in_epoch(Step& step, const MonitoredPrimary& p, Node& node, const DataPosition& position);
  // Returns what an order to this node does besides, as promote_in_epoch() has it.
  static RoleExtras extras_for(const MonitoredPrimary& p, const Node& node);

  // Makes the node's clients connect again, and so ask for the primary. The node keeps its role.
  void close_clients(Step& step, const MonitoredPrimary& p, Node& node);

  struct Answer {
    bool accepted = false;
    bool is_primary = false;  // by its own account, after the order
    std::string refusal{};    // why SLAVEOF was not accepted, if it says so
  };
  static Answer read(std::span<const Reply> replies);

 private:
  RequestId send(Step& step, const MonitoredPrimary& p, Node& node, Endpoint target,
                 std::shared_ptr<const StrictTerms> strict = nullptr, bool already_primary = false);

  Connections& connections_;
};

}  // namespace holdfast::sentinel
