// Probes the addresses at which members of a joined group may be, and adds the nodes to the monitored group. Addresses
// come from group-members, from the peers' reports, from sentinels that contact this one, and from the saved state. A node
// that is not listed can only be a follower.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/joining/admission.h"
#include "sentinel/core/joining/departures.h"
#include "sentinel/core/joining/member_names.h"
#include "sentinel/core/joining/probes.h"
#include "sentinel/core/rules/joining_rules.h"

namespace holdfast::sentinel {

class MemberSearch {
 public:
  MemberSearch(MemberNames& names, Connections& connections, const Admission& admission, RollCall& roll_call,
               Departures& departures)
      : names_(names),
        probes_(connections, roll_call),
        connections_(connections),
        admission_(admission),
        roll_call_(roll_call),
        departures_(departures) {}

  Probes& probes() { return probes_; }
  const Probes& probes() const { return probes_; }
  // Adds the address of a node from the saved state.
  void remember(const Step& step, const Endpoint& node) { remembered_[node] = step.now; }
  // Returns whether a peer was admitted at its saved address, which shows that the saved state is not another site's.
  bool has_met_saved_peer() const { return has_met_saved_peer_; }
  // A sentinel has told us its address.
  void contacted_by(const Step& step, const Endpoint& sentinel);

  // Notes which nodes are members and which are followers, and drops those that are neither.
  void review_nodes(Step& step, MonitoredPrimary& p, const Reports& reports);
  void search(Step& step, MonitoredPrimary& p, const Reports& reports);
  void lost(Step& step, const MonitoredPrimary& p, Probe& probe, LinkEnd how);
  // Notes a node's INFO. Returns whether the node is a member or a follower.
  bool found_node(Step& step, MonitoredPrimary& p, Probe& probe, const Reply& reply);
  // Makes a probed node one of the group's replicas.
  Node& admit(Step& step, MonitoredPrimary& p, const Probe& probe);

  // Returns the present nodes at the group's addresses, whatever their group ID.
  std::vector<NamedNode> named_nodes(const Step& step, const MonitoredPrimary& p);
  // Tells nodes that have the group's name but another ID to follow the primary.
  void convert_other_ids(Step& step, MonitoredPrimary& p, Failovers& failovers);

 private:
  std::set<Endpoint> listed_nodes(const Step& step, const MonitoredPrimary& p, const Reports& reports);
  void keep_unlisted_primaries(MonitoredPrimary& p);
  void release_strangers(Step& step, MonitoredPrimary& p);
  void want_sentinels(const Step& step, MonitoredPrimary& p, const Reports& reports, Probes::Wanted& wanted);

  MemberNames& names_;
  Probes probes_;
  Connections& connections_;
  const Admission& admission_;
  RollCall& roll_call_;
  Departures& departures_;
  std::map<Endpoint, Instant> remembered_;
  bool has_met_saved_peer_ = false;
  std::map<Endpoint, RunId> unlisted_primaries_;  // their processes
  std::set<RunId> member_processes_;
  std::map<Endpoint, Instant> callers_;
};

}  // namespace holdfast::sentinel
