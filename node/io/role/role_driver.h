// Replication of a running node: its role, its history, the link to a primary and the streams to replicas.
//
// Implements the interface for commands (node/replication/replication.h) on top of a ReplicationHost. Executor thread
// only. After construction, call configure(), and become_replica() if the configuration has a primary: clients see the
// role from the first connection on. After the data set is loaded, call restore() if its files contain a position, then
// begin_link().
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/random.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/io/replication/primary_link.h"
#include "node/io/replication/replica_sender.h"
#include "node/io/replication/strict_driver.h"
#include "node/io/role/isolation_driver.h"
#include "node/io/role/recovery_driver.h"
#include "node/io/role/step_down_driver.h"
#include "node/replication/host.h"
#include "node/replication/replication.h"
#include "node/replication/replication_log.h"
#include "node/role/handover.h"
#include "node/role/replication_info.h"
#include "node/role/watching_sentinels.h"

namespace holdfast::node {

class RoleDriver final : public Replication {
 public:
  RoleDriver(boost::asio::io_context& io, const Clock& clock, RandomSource& random, FileSystem& files,
             ReplicationHost& host);
  ~RoleDriver() override;

  // Makes this new node a replica of `primary`, to which it does not connect before begin_link().
  void become_replica(const Endpoint& primary);
  // Finds out whether this new node, a primary, crashed while it had replicas. If so, it is recovering() from now on.
  void prepare_recovery();
  // Restores the position from the loaded files. A replica continues that history as it is, a restarted primary under a
  // new ID.
  void restore(const SavedPosition& position);
  // For files that name a history, but not the offset. A primary begins one of its own.
  void restore_part_of(const RunId& history) {
    if (stream_.is_replica()) stream_.restore_part_of(history);
  }
  // Begins to follow the primary, or to take back from replicas what the loaded data lacks. `position_tells`: the data
  // ends at the restored position, or has none because it is older than the first replica.
  void begin_link(bool position_tells);
  // To be called before an orderly end, once everything is saved that was to be. `whole`: that is all of the data.
  void shut_down(bool whole) {
    recovery_.shut_down();
    if (whole) strict_.end();
  }
  ReplicationLog& stream() { return stream_; }
  // To be called when a snapshot other than replication's own has ended, so that full resyncs can start.
  void save_ended() { sender_.settings_changed(); }
  // Returns up to where this node has the stream's data; 0: a replica that has none yet.
  int64_t data_offset() const { return stream_.is_replica() && !stream_.resume_position() ? 0 : stream_.offset(); }
  // Returns since when a replica's link does not carry the stream; nothing while it does, and until it has done so once.
  std::optional<Instant> link_down_since() const { return link_.machine().down_since(); }
  // Returns whether this replica has had its present primary's data since it follows that.
  bool synced() const { return stream_.is_replica() && link_.machine().synced(); }
  // Returns whether this replica refuses the data of its primary, which has lost what is here.
  bool refuses_primary() const { return stream_.is_replica() && link_.refusing(); }
  const metrics::LatencyHistogram& commit_times() const { return strict_.commit_times(); }
  // To be called at the end of each turn of the event loop.
  void end_turn() {
    strict_.end_turn();
    sender_.end_turn();
    if (strict_.on()) link_.ask_commit();
  }
  // Returns where in the stream the last turn ended that changed something.
  int64_t changes_end() const { return strict_.changes_end(); }
  // Has replicas that ask for data wait for as long as `withheld` says so.
  void withhold_data(std::function<bool()> withheld) { withheld_ = std::move(withheld); }
  // To be called after CLIENT PAUSE, to continue the primary's stream.
  void pause_ended() { link_.pause_ended(); }

  void configure(const ReplicationConfig& config) override;
  bool is_replica() const override { return stream_.is_replica(); }
  bool recovering() const override { return recovery_.active(); }
  bool link_up() const override { return stream_.is_replica() && link_.state() == LinkState::connected; }
  Endpoint primary() const override { return primary_.value_or(Endpoint{}); }
  Result<std::string> replicaof(std::string_view host, uint16_t port) override;
  Result<> replicaof_no_one() override;
  Result<> failover(std::span<const std::string_view> arguments) override;
  bool failing_over() const override { return handover_.state() != FailoverState::none; }
  bool takes_order(size_t words) const override { return strict_.on() && may_be_sentinel_order(words); }
  ProtocolReply obey(std::span<const std::string_view> argv) override;
  WriteStatus write_status(Instant now) override;
  RoleReport role() const override;
  std::string info() const override;
  std::optional<ReplicaFacts> replica_facts() const;  // empty for a primary
  ReplicationStats stats() const override { return stats_; }
  void reset_stats() override { stats_ = {}; }
  ReplicationMemory memory() const override;
  EffectSink& sink() override { return stream_; }
  int64_t offset() const override { return stream_.offset(); }
  RunId replication_id() const override { return stream_.id(); }
  void command_not_applied(std::string_view name, std::string_view error) override;
  void change_id() override;
  void flushed_all() override { recovery_.flushed_all(); }
  std::optional<SavedPosition> saved_position() const override;
  bool may_acknowledge() { return isolation_.may_acknowledge(); }
  size_t acked(int64_t offset) const override { return sender_.acked(offset); }
  size_t acked_synced(int64_t offset) const override { return sender_.acked_synced(offset); }
  bool asks_anew() const override { return strict_.leads() || strict_.fenced(); }
  WaitToken wait(const AckTarget& target, std::optional<Millis> timeout,
                 std::function<void(std::optional<size_t>)> done) override;
  void aof_synced(std::optional<uint64_t> offset) override {
    sender_.aof_synced(offset);
    strict_.aof_synced();
    link_.aof_synced();
  }
  void cancel_wait(WaitToken token) override { sender_.cancel_wait(token); }
  ProtocolReply replconf(server::Session& session, std::span<const std::string_view> argv) override;
  ProtocolReply psync(server::Session& session, std::span<const std::string_view> argv) override;
  bool is_attached_replica(const server::Session& session) const override { return sender_.is_attached(session); }
  void session_closed(server::Session& session) override {
    sender_.session_closed(session);
    isolation_.closed(session);
    sentinels_.closed(session.id);
    recovery_.session_closed(session);
  }
  void heard_hello(const server::Session& session, std::string_view message) override;
  std::vector<RunId> watching_sentinels() const override;
  // In strict mode the successor waits a second for a copy that it has never seen, and a tenth for one that has left.
  bool handover_confirmed() const override { return confirmed_ && (!strict_.on() || link_up()); }
  void set_leaving(bool leaving) override { leaving_ = leaving; }
  bool kill_primary_link() override { return link_.kill(); }

 private:
  void set_primary(const std::optional<Endpoint>& primary);
  // Makes this node a replica of `target`, or the primary. The one way to another role, whoever wants it. Fails if strict
  // mode forbids it. `epoch`: of a sentinel's order, else 0.
  Result<> change_role(RoleCause cause, const std::optional<Endpoint>& target, uint64_t epoch = 0);
  void follow(const Endpoint& primary);
  void become_primary();
  ProtocolReply obey(const FenceOrder& order);
  ProtocolReply obey(const PromoteOrder& order);
  ProtocolReply obey(const FollowOrder& order);
  ProtocolReply obey(const RecordNews& news);
  void identity_changed();
  // FAILOVER
  void poll_failover();
  void perform(const Handover::Step& step);
  void end_failover();
  void on_takeover(const link_action::Takeover& news);
  std::optional<ProtocolReply> take_over(const server::Session& session, std::span<const std::string_view> argv);

  const Clock& clock_;
  RandomSource& random_;
  ReplicationHost& host_;
  ReplicationConfig config_;
  ReplicationStats stats_;
  UnappliedCommands unapplied_;
  ReplicationLog stream_;
  std::optional<Endpoint> primary_;
  StrictDriver strict_;
  ReplicaSender sender_;
  PrimaryLink link_;
  Handover handover_;
  boost::asio::steady_timer failover_timer_;
  StepDownDriver step_down_;
  IsolationDriver isolation_;
  RecoveryDriver recovery_;
  WatchingSentinels sentinels_;
  bool confirmed_ = false;                                      // see handover_confirmed()
  bool leaving_ = false;                                        // see set_leaving()
  std::function<bool()> withheld_;                              // see withhold_data()
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // checked by pending handlers
};

}  // namespace holdfast::node
