// A node's place in its group: the group ID and epoch, the history of its data, and the members that it knows. It keeps
// them in the state file, tells them to its peers, and judges a replica's source with them. RoleMachine owns this, and
// docs/internals/replication.md explains the rules.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/replication/role_environment.h"
#include "node/replication/source_judge.h"
#include "node/role/group_order.h"
#include "node/role/source_guard.h"
#include "node/role/watching_sentinels.h"

namespace holdfast::node {

// Returns the value of group-members.
std::string members_line(const ReplicationConfig& config);

class Membership final : public SourceJudge {
 public:
  Membership(const RoleEnvironment& environment, const WatchingSentinels& sentinels);

  // --- The process.
  void start();  // reads the state file
  // Returns what the previous process left. Without a state file, that is the state of a node that was stopped.
  const MemberState& before() const { return before_; }
  // Completes the history of the loaded data. Returns true if that supersedes what the replicas have, as a backup does.
  bool loaded(DataOrigin origin);
  // Updates the state file. `wait`: and waits for the disk.
  void save(bool wait = false);
  void shut_down(bool all_saved);
  // While a restore is not on disk, the file keeps the old history. After a crash, the node could otherwise not recover
  // the writes that its old files are missing.
  void set_restoring(bool restoring) { restoring_ = restoring; }

  // --- The role.
  void await_confirmation() { role_ = Identity::Role::unconfirmed; }
  void lead();
  // `handing_over`: a primary is shutting down. `catching_up`: the node copies a member in order to be promoted.
  struct Following {
    Permit permit = Permit::none;
    bool handing_over = false;
    bool catching_up = false;
  };
  void follow(const Endpoint& primary, const Following& how);
  bool has_followed(const Endpoint& primary) const;
  // Begins a branch that takes the place of all that the previous process wrote, up to `offset` as far as is known.
  void supersede(int64_t offset = 0);
  bool is_stale() const { return env_.stream.offset() <= state_.stale_up_to; }  // keys were deleted after this offset

  // --- The group.
  bool joined() const { return !env_.config.group_name.empty(); }
  // Returns whether this replica follows a joined group without being a member. Such a replica does not vote. During a
  // conversion, a member without group-name still gets the list of members, which a follower does not.
  bool is_follower() const {
    return (joined() ? is_told_to_abstain_ : state_.members.empty()) && source_.identity && source_.identity->joined;
  }
  // Returns whether group-members has changed since this node was last a member, as on a copy or a reused host.
  bool lists_other_members() const;
  // Returns whether this replica has followed a joined group without its sentinels listing it as a member.
  bool is_unlisted() const;
  Result<> obey(const GroupOrder& order);
  Result<> check_group(const std::optional<RunId>& group) const;  // fails for an order that is meant for another group
  void leave_group();
  void monitored_as(const std::string& name, bool as_primary);  // call for each hello
  void forget_members() { state_.members.clear(); }
  void set_cluster_node(const RunId& node) { cluster_node_ = node; }
  void identify_source_by(std::function<bool()> vouches) { vouches_ = std::move(vouches); }
  // Returns whether no member is known to have an AOF or save points. In a cluster, only this node's options count.
  bool is_cache() const { return env_.config.cache && (!state_.others_persist || cluster_node_); }
  std::optional<uint64_t> group_epoch() const { return state_.group ? std::optional(state_.epoch) : std::nullopt; }
  bool supervised() const { return state_.group || cluster_node_; }
  SourceGuard& guard() { return guard_; }
  const Source& source() const { return source_; }  // of the latest handshake
  Hold hold() const { return guard_.hold(); }

  // --- The replicas.
  void greeted(uint64_t connection, const Endpoint& address, Identity identity);
  const Identity* peer(uint64_t connection) const;
  const Identity* peer_at(const Endpoint& address) const;  // of the latest connection from that replica
  size_t known_replicas() const;                           // Returns how many the group has, connected or not.
  void closed(uint64_t connection) { peers_.erase(connection); }
  // Returns whether the peer may copy this node's data although this node has no stream to offer.
  bool lends_to(uint64_t connection) const;
  void note_replicas();  // call when one has come online, and every second
  void flushed(bool all_databases);

  // --- SourceJudge.
  Identity identity() override;
  Identity introduce() override;
  bool needs_node_id() const override { return guard_.expected_node().has_value(); }
  bool rejects_as_copy(const Source& source) const override { return guard_.rejects_as_copy(describe(), source); }
  bool accepts(const Source& source) override;
  bool accepts_full_sync(const HistoryPosition& payload) override;
  bool needs_keys() const override { return needs_keys_; }
  History source_history() const override { return source_.identity ? source_.identity->history : History{}; }
  void refused_empty(const HistoryPosition& payload) override;
  void linked() override;

  // Returns whether the source must learn that site-name or replica-priority has changed since the handshake.
  bool has_news_for_source() const;

  Identity describe() const;  // identity(), without updating the serving time
  std::string info() const;   // lines for INFO replication, each with CRLF

 private:
  struct Peer {
    Endpoint address;
    Identity identity;
    bool told_of_site = false;  // This node had a site-name at the handshake.
  };
  struct SeenReplica {
    Instant at;
    bool foreign = false;
  };
  SourceGuard::Self self() const { return {describe(), env_.host.has_data(), !sentinels_.all().empty()}; }
  bool inherits_entries() const { return joined() && entries_.empty(); }
  bool report(const SourceGuard::Verdict& verdict);
  void count_serving_time();
  void announce_replicas(const std::vector<ReplicaRow>& rows);
  void tell_replicas_of_site(const std::vector<ReplicaRow>& rows);
  void note_persistence_of(const Identity& member);
  void note_stale_replicas(const std::vector<ReplicaRow>& rows);

  const RoleEnvironment& env_;
  const WatchingSentinels& sentinels_;
  const RunId run_;
  MemberState before_{.end = MemberState::End::stopped}, state_;
  SourceGuard guard_;
  Identity::Role role_ = Identity::Role::primary;
  std::optional<RunId> cluster_node_, claim_;
  bool loaded_ = false, catching_up_ = false;
  bool restoring_ = false;
  bool is_told_to_abstain_ = false;
  MemberEntries entries_;  // of group-members
  Instant counted_until_;
  std::optional<Instant> other_name_since_;  // since when no hello has had the group's name

  Source source_;           // of the present connection
  History before_sync_;     // this node's history when that connection was made
  bool overruled_ = false;  // a wait has expired
  bool needs_keys_ = false;
  std::string introduced_site_;
  bool introduced_as_unpromotable_ = false;
  std::function<bool()> vouches_;  // for a cluster node that does not tell its ID

  std::map<uint64_t, Peer> peers_;        // by connection
  std::map<Endpoint, SeenReplica> seen_;  // the replicas that have been online
  std::map<Endpoint, Instant> holding_;   // the replicas that hold against this node, and when they last said so
  std::set<Endpoint> announced_;          // the connected replicas that the sentinels have been notified of
  int64_t written_last_second_ = 0;
};

}  // namespace holdfast::node
