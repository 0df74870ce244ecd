// Tells Holdfast nodes their group ID, epoch and members with SLAVEOF GROUP. The same order founds a group, confirms a
// restarted primary, and names the source for which a holding replica may give up its data. It is therefore sent only
// while the primary is known to have the newest data.
#pragma once

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class GroupOrders {
 public:
  explicit GroupOrders(Connections& connections) : connections_(connections) {}

  // Sends the order to each node that needs it.
  void give(Step& step, MonitoredPrimary& p);
  // Returns the terms of the configuration in force.
  static GroupTerms terms_for(const Step& step, const MonitoredPrimary& p, const Node& node);
  // Returns the group's ID, or the one with which a primary founds the group. Empty if the primary is to draw one.
  static std::optional<RunId> id_for_primary(const Step& step, const MonitoredPrimary& p);

 private:
  void tell(Step& step, const MonitoredPrimary& p, Node& node, const GroupTerms& terms);

  Connections& connections_;
};

}  // namespace holdfast::sentinel
