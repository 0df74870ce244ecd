// Owns the node's role. Every change of it, whatever the cause, passes through transition().
//
// The machine also owns what may cause or forbid a change (membership, strict mode, FAILOVER, crash recovery,
// step-down and the isolation guard), the list of sentinels that watch the node, and the write pause of a handover. It has no sockets,
// threads or clock of its own: RoleDriver and the simulators run it through a RoleEnvironment. docs/ARCHITECTURE.md has
// the state diagram.
//
// At startup, call configure() and start() before the first client connects. Once the dataset is loaded, call
// restore() if its files contain a position, and then loaded().
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "node/replication/primary_link_machine.h"
#include "node/replication/role_environment.h"
#include "node/role/crash_recovery.h"
#include "node/role/handover.h"
#include "node/role/isolation_watch.h"
#include "node/role/membership.h"
#include "node/role/role_control.h"
#include "node/role/site_durability.h"
#include "node/role/site_role.h"
#include "node/role/step_down.h"
#include "node/role/watching_sentinels.h"
#include "node/strict/strict_machine.h"

namespace holdfast::node {

enum class RoleState : uint8_t {
  loading,       // the dataset has not been loaded yet
  unconfirmed,   // the node does not act as the primary until its replicas or a supervisor have been heard
  primary,       //
  handing_over,  // FAILOVER: writes are paused until a replica has caught up and taken over
  fenced,        // strict mode: the data does not change until the sentinels name the next primary
  replica,
};
std::string_view name_of(RoleState state);

enum class RoleCause : uint8_t {
  startup,   // the config file, nodes.conf or the state file
  command,   // REPLICAOF, from an operator or from a sentinel that names no epoch
  sentinel,  // an order in strict mode, which names its epoch
  cluster,
  handover,  // FAILOVER, at either end
  step_down,
  recovery,  // an unconfirmed node has been confirmed, or has found its successor
  catch_up,  // a sentinel has this node copy another member before it promotes it
};

class RoleMachine final : public RoleControl {
 public:
  explicit RoleMachine(const RoleEnvironment& environment);

  // --- The process.
  void configure();  // the options may have changed
  // Takes the configured role, without connecting yet. A member that may be behind or replaced starts unconfirmed.
  void start(const std::optional<Endpoint>& primary);
  // Continues the history in the loaded files: a replica as it is, and a primary under a new replication ID.
  void restore(const Replication::SavedPosition& position);
  // Starts to replicate. `exact`: the data ends at the restored position, or is older than the first replica.
  // Returns true if the data begins a branch that supersedes what the replicas have.
  bool loaded(bool exact, DataOrigin origin = DataOrigin::own);
  // Call before a clean exit, after the last save. `all_saved`: the whole dataset is on disk.
  void shut_down(bool all_saved);

  // --- RoleControl.
  bool is_replica() const override { return env_.stream.is_replica(); }
  bool recovering() const override { return unconfirmed_ && !strict_.on(); }
  bool needs_pong() const override { return recovery_.needs_pong(); }
  bool link_up() const override { return is_replica() && env_.links.link().state == LinkState::connected; }
  Endpoint primary() const override { return primary_.value_or(Endpoint{}); }
  RoleReport report() const override;
  WriteStatus write_status(Instant now) override;
  Result<std::string> replicaof(std::string_view host, uint16_t port) override {
    return follow(RoleCause::command, {std::string(host), port});
  }
  Result<> replicaof_no_one() override;
  Result<> failover(std::span<const std::string_view> arguments) override;
  bool failing_over() const override { return handover_.state() != FailoverState::none; }
  bool takes_order(std::span<const std::string_view> argv) const override;
  ProtocolReply obey(std::span<const std::string_view> argv) override;
  void flushed(bool all_databases) override { membership_.flushed(all_databases); }
  void data_replaced() override;
  void restore_saved();  // follows data_replaced() once the new data is on disk, and before any replica gets it
  bool has_sent_writes_of(const RunId& id) const override { return site_.has_sent_writes_of(id); }
  std::vector<RunId> watching_sentinels() const override;
  // In strict mode, the successor would wait a second for a voter that never connects, so this waits for the link.
  bool handover_confirmed() const override { return confirmed_ && (!strict_.on() || link_up()); }
  void set_leaving(bool leaving) override;
  void durable_before_exit() override { strict_.end(); }

  // --- Cluster mode, whose core decides the role. REPLICAOF uses the first two as well.
  // A replica takes data only from the cluster node `node`, and gives up its own only for a node that it did not
  // follow before, or after permit_sync().
  Result<std::string> follow(RoleCause cause, const Endpoint& primary, const std::optional<RunId>& node = std::nullopt);
  Result<> promote(RoleCause cause);
  // Call these two before start(), as nodes.conf says.
  void set_cluster_node(const RunId& node) { membership_.set_cluster_node(node); }
  void expect_source(const RunId& node) { membership_.guard().expect_node(node); }
  void await_confirmation();  // makes a primary wait for confirm(), without a time limit
  void confirm();             // takes effect once the node has finished catching up
  // A source that does not tell its node ID may send a full sync only while `vouches` returns true.
  void identify_source_by(std::function<bool()> vouches) { membership_.identify_source_by(std::move(vouches)); }
  bool may_be_behind() const { return may_be_behind_; }  // the loaded files may be missing writes
  // Returns the offset up to which an unconfirmed node's replicas have keys that were deleted since, or -1.
  int64_t stale_up_to() const { return recovering() ? membership_.before().stale_up_to : -1; }
  bool catching_up() const { return recovery_.active(); }
  Hold hold() const { return membership_.hold(); }
  const Source& source() const { return membership_.source(); }
  void permit_sync();  // ends a hold against the expected primary
  Identity identity() { return membership_.identity(); }
  // Pauses writes and pings, so that a successor can reach this node's offset. An empty `until` ends the pause.
  void pause_writes(std::optional<Instant> until);

  // --- Events of the links.
  struct Requester {
    uint64_t connection = 0;
    Endpoint address;       // where it listens
    bool attached = false;  // it already receives the stream
    bool observer = false;  // it does not keep the dataset
  };
  // Sees a PSYNC or SYNC first. Returns its reply, or nullopt if the request is to be served as usual.
  std::optional<ProtocolReply> psync(const Requester& replica, std::span<const std::string_view> argv);
  ProtocolReply greeted(const Requester& replica, std::string_view identity);  // REPLCONF member
  // Returns whether the requester catches up with this replica, which then serves it without a link of its own.
  bool lends_to(uint64_t connection) const { return membership_.lends_to(connection); }
  SourceJudge& source_judge() { return membership_; }
  void replconf_received();
  void replicas_changed();  // a replica has come online; also called every second
  void identity_changed();  // the stream has a new replication ID
  bool wants_takeover() const { return handover_.wants_takeover(); }  // whether to send PSYNC ... FAILOVER
  void takeover_progressed(const link_action::Takeover& news);
  void heard_hello(uint64_t connection, std::string_view message);
  void connection_closed(uint64_t connection);
  bool may_acknowledge() { return isolation_.may_acknowledge(); }  // whether the reply to a write may leave now

  Result<> check_invariants() const;  // for the simulators, which call it between two turns of the event loop
  RoleState state() const;
  StrictMachine& strict() { return strict_; }
  const StrictMachine& strict() const { return strict_; }
  const SiteRole& site() const { return site_; }
  SiteDurability& site_durability() { return site_durability_; }
  FailoverState failover_state() const { return handover_.state(); }
  bool leaving() const { return leaving_; }
  // Returns whether a handover before a shutdown is worth its whole timeout: Holdfast sentinels and a replica are
  // connected, or are about to reconnect.
  bool handover_may_succeed() const;
  bool joined() const { return membership_.joined(); }
  // Returns how many sentinels reach this node at present, and know no later epoch of its group than it does.
  size_t agreeing_sentinels() const;
  std::optional<Replication::SavedPosition> saved_position() const;
  std::string info() const;  // our own INFO fields

 private:
  struct Change {
    RoleState to;
    RoleCause cause;
    Endpoint primary{};  // for `replica`
    uint64_t epoch = 0;  // of a sentinel's order
    uint64_t generation = 0;
    RunId leader{};         // for `fenced`: the sentinel that leads the failover
    bool complete = false;  // for a handover: the node has all that was written under its replication ID
  };
  Result<> transition(const Change& change);
  void start_site(bool complete);  // does nothing unless the node is a confirmed primary
  void announce_site();
  void become_replica(RoleCause cause, const Endpoint& primary);
  bool has_unused_branch() const;
  void become_primary();
  void set_primary(const std::optional<Endpoint>& primary);
  Permit permit_for(RoleCause cause, const Endpoint& primary) const;
  void begin_recovery(bool exact, bool restored);
  void retry_if_holding();
  void recovery_ended(const std::optional<Endpoint>& successor);
  void update_isolation() { isolation_.update(!is_replica() && !strict_.has_record()); }
  bool listens_at(const Endpoint& address) const;
  bool is_this_node(const Endpoint& address) const;

  Result<std::string> obey(const GroupOrder& order);
  Result<std::string> obey(const CatchUpOrder& order);
  Result<std::string> obey(const FenceOrder& order);
  Result<std::string> obey(const PromoteOrder& order);
  Result<std::string> obey(const FollowOrder& order);
  Result<std::string> obey(const RecordNews& news);

  void poll_handover();
  void perform(const Handover::Step& step);
  void end_handover();
  Result<> take_over(std::string_view replication_id, std::string_view next_offset);

  RoleState reported_state() const;
  bool may_step_down() const { return reported_state() == RoleState::primary && !env_.host.in_command(); }
  void consider_step_down(const Hello& hello, bool names_us);

  RoleEnvironment env_;
  bool unconfirmed_ = false;
  StrictMachine strict_;
  Handover handover_;
  CrashRecovery recovery_;
  StepDown step_down_;
  IsolationWatch isolation_;
  WatchingSentinels sentinels_;
  Membership membership_;
  SiteRole site_{env_, membership_, strict_};
  SiteDurability site_durability_{env_, membership_, strict_};
  std::optional<Endpoint> primary_;
  std::optional<Replication::SavedPosition> restored_;  // where the loaded files end
  std::optional<Instant> promoted_at_;
  bool loaded_ = false;
  bool may_be_behind_ = false;
  bool awaits_supervisor_ = false;  // only a sentinel or the cluster can confirm this node
  bool confirmed_ = false;          // see handover_confirmed()
  bool leaving_ = false;
};

}  // namespace holdfast::node
