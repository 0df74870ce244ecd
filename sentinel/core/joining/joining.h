// The interface of this folder: lets a sentinel join a group by name (docs/internals/sentinel.md).
//
// A joined group is an ordinary monitored group that begins without a primary. This class finds its members, agrees on
// the group ID and the configuration with the other sentinels, and drops departed members. If there is no configuration
// to adopt, it only decides when an ordinary failover may elect the primary.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sentinel/core/joining/departures.h"
#include "sentinel/core/joining/group_entries.h"
#include "sentinel/core/joining/member_search.h"
#include "sentinel/core/joining/roll_call.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/new_configuration.h"

namespace holdfast::sentinel {

class Joining {
 public:
  Joining(JoinOptions options, Connections& connections, NodeObserver& observer, Peers& peers, Failovers& failovers);

  const std::string& name() const { return options_.name; }
  const MemberNames& names() const { return names_; }
  const RollCall& roll_call() const { return roll_call_; }
  const Probes& probes() const { return search_.probes(); }

  // Turns a group that was just created from its saved state into a joined one.
  void begin(Step& step, MonitoredPrimary& p);
  // Does what is due. It must be the first part to look at the group.
  void look(Step& step, MonitoredPrimary& p);
  // Returns the ID that the majority has, if the group has a different one or has excluded this sentinel.
  // Everything that this sentinel knows about the
  // group is void then, so the caller must recreate the group and call begin().
  std::optional<RunId> take_other_id() { return std::exchange(other_id_, std::nullopt); }
  // Returns whether a configuration from a hello or a survey may be adopted. Those carry no group ID.
  bool accepts(Step& step, const NewConfiguration& news);
  // An operator wants this node to be the primary. If the group has no ID yet, it takes the node's.
  void prefer(Step& step, MonitoredPrimary& p, const Endpoint& node);
  // Completes SENTINEL FORGET, which would otherwise not lower the majority. `had_peers` is their number before the
  // command. Returns whether a sentinel was forgotten, which may be one that has not been found since the start.
  static bool forget(Step& step, MonitoredPrimary& p, const Endpoint& address, size_t had_peers);

  void resolved(Step& step, MonitoredPrimary& p, const std::string& name, const std::vector<std::string>& addresses);
  // Returns this sentinel's report for the sentinel at that address.
  std::string report(Step& step, MonitoredPrimary& p, const Endpoint& caller);
  void replied_by_peer(Step& step, MonitoredPrimary& p, const Peer& peer, const PendingRequest& request,
                       const Reply& reply);

  // The connections of probes belong to nodes that are not monitored.
  bool is_probe(const Node* node) { return search_.probes().of(node) != nullptr; }
  void probe_lost(Step& step, MonitoredPrimary& p, const Node& node, LinkEnd how);
  // Returns whether the node has become a member, so that the reply must be processed like any other.
  bool probe_replied(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request, const Reply& reply);

 private:
  void count_members(Step& step, MonitoredPrimary& p, const Reports& reports);
  void settle_group_id(Step& step, MonitoredPrimary& p);
  void set_group_id(Step& step, MonitoredPrimary& p, const RunId& id);
  void find_primary(Step& step, MonitoredPrimary& p, const Reports& reports);
  std::string why_not_ready(const Step& step, const MonitoredPrimary& p, size_t sentinels);
  void note_missing(Step& step, MonitoredPrimary& p, std::string missing);

  const JoinOptions options_;
  NodeObserver& observer_;
  Peers& peers_;
  Failovers& failovers_;
  MemberNames names_;
  RollCall roll_call_;
  Admission admission_;
  Departures departures_;
  MemberSearch search_;
  GroupEntries entries_;
  // While the group is being resized, its sentinels have different sizes. This is the largest, so that no member is
  // dropped or overlooked too early.
  size_t size_ = 0;
  size_t reached_ = 0;  // the most nodes that this sentinel has reached recently
  Instant reached_at_;
  bool has_majority_of_nodes_ = false;
  std::optional<Instant> heard_majority_at_;
  std::optional<RunId> other_id_;
  std::string announced_missing_;
  Instant announced_at_;
};

}  // namespace holdfast::sentinel
