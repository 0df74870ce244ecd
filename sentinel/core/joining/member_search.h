// Finds the nodes and sentinels of a joined group, and adds them to the monitored group. Addresses come from DNS, from
// the other sentinels' reports, from sentinels that contact this one, and from the config file.
#pragma once

#include <map>
#include <set>
#include <span>
#include <vector>

#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/joining/departures.h"
#include "sentinel/core/joining/member_names.h"
#include "sentinel/core/joining/probes.h"
#include "sentinel/core/peers/hello_exchange.h"
#include "sentinel/core/rules/joining_rules.h"

namespace holdfast::sentinel {

class MemberSearch {
 public:
  MemberSearch(const JoinOptions& options, Connections& connections, HelloExchange& hellos, RollCall& roll_call,
               Departures& departures)
      : names_(options.members),
        probes_(connections, roll_call),
        connections_(connections),
        hellos_(hellos),
        roll_call_(roll_call),
        departures_(departures) {}

  MemberNames& names() { return names_; }
  Probes& probes() { return probes_; }
  // Adds the address of a node from the config file.
  void remember(const Endpoint& node) { remembered_.insert(node); }
  // A sentinel has told us its address.
  void contacted_by(const Step& step, const Endpoint& sentinel);

  void search(Step& step, MonitoredPrimary& p);
  void lost(Step& step, const MonitoredPrimary& p, Probe& probe, LinkEnd how);
  void found_sentinel(Step& step, MonitoredPrimary& p, const Probe& probe, const MemberReport& report);
  // Notes a node's INFO. Returns whether the node is a member.
  bool found_node(Step& step, MonitoredPrimary& p, Probe& probe, const Reply& reply);
  // Makes a probed node one of the group's replicas.
  Node& admit(Step& step, MonitoredPrimary& p, const Probe& probe);

  // Returns the present nodes at the group's addresses, whatever their group ID.
  std::vector<NamedNode> named_nodes(const Step& step, const MonitoredPrimary& p);
  // Tells nodes that have the group's name but another ID to follow the primary.
  void convert_other_ids(Step& step, MonitoredPrimary& p, Failovers& failovers);

 private:
  void release_strangers(Step& step, MonitoredPrimary& p);

  MemberNames names_;
  Probes probes_;
  Connections& connections_;
  HelloExchange& hellos_;
  RollCall& roll_call_;
  Departures& departures_;
  std::set<Endpoint> remembered_;
  std::set<Endpoint> listed_;  // addresses of nodes according to DNS and to the peers
  std::map<Endpoint, Instant> callers_;
};

}  // namespace holdfast::sentinel
