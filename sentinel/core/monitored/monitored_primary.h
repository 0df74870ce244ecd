// A monitored primary with its replicas, and what the other sentinels say of it. Holds data and answers questions about
// it; the other folders of the core act on it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sentinel/core/monitored/data_wait.h"
#include "sentinel/core/monitored/failover.h"
#include "sentinel/core/monitored/instance.h"
#include "sentinel/core/monitored/joined_group.h"
#include "sentinel/core/monitored/tenure.h"
#include "sentinel/core/monitored/twin.h"
#include "sentinel/core/rules/group_history.h"
#include "sentinel/core/rules/newest_data.h"
#include "sentinel/core/rules/replica_selection.h"
#include "sentinel/core/rules/sick_watch.h"

namespace holdfast::sentinel {

struct MonitoredPrimary {
  uint32_t id = 0;  // identifies it in links and requests
  std::string name;
  Settings settings;
  std::unique_ptr<Node> node;
  std::map<Endpoint, std::unique_ptr<Node>> replicas;
  std::map<RunId, PeerView> peers;
  std::optional<JoinedGroup> joined;
  std::optional<Twin> twin;
  // Addresses that lead to a process which is known by another one (one_process.h).
  struct SecondAddress {
    RunId process;
    Instant seen_at;
  };
  std::map<Endpoint, SecondAddress> second_addresses;

  // Replicas that an operator wanted to be forgotten, and when.
  std::map<Endpoint, Instant> forgotten;

  GroupHistory lineage;
  NewestData data;
  GroupIdentity group;
  Tenure tenure;
  Decision decision;  // as of the last look
  bool o_down = false;
  Instant o_down_since;
  bool seen_as_primary = false;      // the node has called itself one, or a newer configuration has named it
  std::optional<Instant> served_at;  // when the last PING that the primary answered with +PONG was sent
  // The primary before, as a replica may still follow it when its successor dies.
  struct Predecessor {
    Endpoint address;
    Instant replaced_at;
    std::optional<Instant> served_at;
  };
  std::optional<Predecessor> predecessor;
  SickWatch sick_watch;
  std::optional<Instant> handover_wanted_since;  // since then, sick_watch has named a successor

  WrittenBy<Failover, FailoverWriter> failover;
  WrittenBy<Candidacy, FailoverWriter> candidacy;
  WrittenBy<Epoch, FailoverWriter> config_epoch;  // of the configuration in force
  WrittenBy<DataWait, FailoverWriter> data_wait;
  WrittenBy<StrictGroup, FailoverWriter> strict;

  Instant configurations_asked;  // of all peers
  Instant catch_up_until;        // after a start: the peers' configurations are waited for no longer

  Instant deadline;  // the earliest moment at which something is due here

  Millis ping_period(const Timings& timings) const { return ping_period_of(settings.down_after, timings); }
  // How long a failed attempt, or another sentinel's, keeps us from trying: min(election timeout, failover-timeout).
  Millis election_timeout(const Timings& timings) const {
    return std::min(timings.election_timeout, settings.failover_timeout);
  }

  bool catching_up(Instant now) const;

  // Returns whether the group is in strict mode: positions and the record decide, and what guards plain groups does not apply.
  bool is_strict() const { return strict->record.has_value(); }
  // Returns whether strict mode is on or about to be.
  bool speaks_strict() const;

  // Returns false while `node` only stands in for the unknown primary of a joined group.
  bool has_primary() const { return node->address.port != 0; }
  // Returns whether a joined group is not ready to elect a primary, and no election is under way or ordered.
  bool waits_for_members() const {
    return joined && !joined->missing.empty() && !failover->before_promotion() && !candidacy->pending_order;
  }

  size_t voters() const { return std::max(peers.size() + 1, joined ? joined->min_voters : 0); }
  // Returns whether this sentinel only watches: it neither votes nor sends commands to the nodes.
  bool abstains() const { return (twin && twin->prevails) || (joined && !joined->exclusion.empty()); }
  // Operators pause automatic failovers by setting a quorum that cannot be reached.
  bool failovers_are_paused() const { return settings.quorum > voters(); }
  size_t usable_sentinels() const;
  size_t usable_replicas() const;
  // Returns whether this replica can be told now to follow the primary: not if that would lead it to its own host,
  // or to itself.
  bool can_be_followed_by(const Node& replica) const;
  // Returns whether this is the primary's process, at a second address.
  bool is_primary_itself(const Node& replica) const;
  // Returns whether the process at this address is an instance that is known by another one.
  bool is_second_address(const Endpoint& address, Instant now) const;
  // Returns whether this replica reports that it follows the primary.
  bool follows_primary(const Node& replica) const;
  // Returns whether the node is a replica of a member or of a former primary. Requires a joined group.
  bool follows_group(const NodeInfo& info) const;
  // Makes the node at this address the primary, and the primary a replica. The node objects are moved with their links
  // open. Forgets what peers said of the old primary, and the roles that the nodes have reported.
  void exchange_primary(const Endpoint& address, Instant now);

  // Returns how many sentinels see it down, including this one. Answers older than `answer_lifetime` do not count.
  size_t sentinels_seeing_down(Instant now, Nanos answer_lifetime) const;
  std::vector<PeerBallot> ballots() const;

  // `ordered`: for a failover that an operator orders.
  SelectionLimits selection_limits(Instant now, const Timings& timings, bool ordered = false) const;
  ReplicaCandidate candidate(const Node& replica, const Timings& timings) const;
  // Returns whose data the replica has. Redis makes up a new replication id when it loads an append-only file, so a new
  // id does not make data foreign at a node that had the group's data before.
  Place place_of(const Node& replica) const;
  // Returns whether the replica's data is the group's. To be checked before each order: the replica may have been
  // restarted with other data since it was chosen.
  bool may_promote(const Node& replica) const;
  // As may_promote(), and also whether it lacks no data that is waited for.
  bool may_promote_now(const Node& replica, Instant now, const Timings& timings) const;
  // Returns what the replica lacks of the data that another known node has, dead or alive. Returns nothing if that is only
  // what the newest holder wrote in its last moments, within a look at a normal pace.
  std::optional<Lack> lack_of(const Node& replica, const Timings& timings) const;
  // Returns the node with the newest data other than this replica, as far as known; the primary if it may have all.
  const Node& holder_for(const Node& replica) const;
  // Returns whether the primary, which follows this replica, has not copied its data yet and would lose some by that. A
  // hand-over never does that, but a restart with a conf file that names an earlier primary may.
  bool would_lose_data_to(const Node& heir, const Timings& timings) const;
  // Returns when newer data has been waited for long enough; nothing if nobody waits.
  std::optional<Instant> data_wait_ends() const;

  // Returns the replica to promote now, or null if none is suitable.
  Node* best_replica(Instant now, const Timings& timings, bool ordered = false) const;
  // Returns the one to promote if nobody waited for newer data.
  Node* best_replica_now(Instant now, const Timings& timings) const;

  // Returns the replica at this address if it may be promoted by order, else null.
  Node* suitable_replica(const Endpoint& address, Instant now, const Timings& timings) const;
  // Returns the replica that the primary itself reports to follow, at the end of the chain if that follows another, or
  // null.
  Node* successor() const;

  // For fast-down. Returns whether all reachable replicas, and at least one, have reported that they lost their link to
  // the primary since it refuses connections.
  bool replicas_lost_it() const;

  // Returns whether both the node and this sentinel have a group ID, and they differ.
  bool has_other_group_id(const NodeInfo& info) const;
  // Returns whether the node's group-members shows that it belongs to another joined group, such as a copy of this one.
  // DNS may still list the address that it has taken over.
  bool lists_other_members(const NodeInfo& info) const;
  // Returns false if the nodes take their epoch from sentinels that monitor them under another name.
  bool names_the_nodes() const;
  // A primary that does not have this ID may be a wiped node that was taken for a new group's, so it is judged again.
  void take_group_id(const RunId& group_id);
  // A new configuration has named the primary's address, so the process there is judged again.
  void begin_tenure();
  // Returns the node at this address, or null.
  Node* node_at(const Endpoint& address) const;

  // Returns whether an instance of this group is at this address, or one of its replicas calls the primary so.
  bool knows(const Endpoint& address) const;
  // Returns how many marks of `data` the node has.
  size_t reached_by(const Node& node) const;
  // Returns until when the replica has received the primary's writes, as far as known. A process that has died may be connected
  // still, but answers no PING.
  std::optional<Instant> in_step_until(const Node& replica, Instant now, const Timings& timings) const;
  // Returns whether the replica's link to the primary lasted until the primary was gone, or until the one before was, if this
  // one did not live long enough to be followed.
  bool was_linked_to_the_end(const Node& replica, const Timings& timings) const;

  // Returns whether all is well: the primary is up, its channel is open to us, and there is no failover.
  bool quiet() const;

  // Returns whether the primary is up and has lately reported that it is one, so that replicas can be sent to it.
  bool looks_sane(Instant now, const Timings& timings) const;

 private:
  std::optional<Lack> lack_by_marks(const Node& replica, const Timings& timings) const;
};

}  // namespace holdfast::sentinel
