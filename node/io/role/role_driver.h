// Runs RoleMachine in a real node: gives it the link to the primary, the replicas' connections and timers, and passes it
// their events. It makes no decisions of its own. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/io/replication/primary_link.h"
#include "node/io/replication/replica_sender.h"
#include "node/io/role/state_writer.h"
#include "node/io/role/step_down_driver.h"
#include "node/replication/backup_reports.h"
#include "node/role/replication_info.h"
#include "node/role/role_machine.h"

namespace holdfast::node {

class RoleDriver final : public Replication, private RoleLinks {
 public:
  RoleDriver(boost::asio::io_context& io, const Clock& clock, RandomSource& random, FileSystem& files,
             ReplicationHost& host);

  RoleMachine& role() { return role_; }
  const RoleMachine& role() const { return role_; }
  Acknowledgements& acknowledgements() { return sender_; }
  MemberFile& member_file() { return member_file_; }
  ReplicationLog& stream() { return stream_; }
  const ReplicaSender& sender() const { return sender_; }
  const PrimaryLink& primary_link() const { return link_; }
  PrimaryLink& primary_link() { return link_; }
  StateWriter& state_writer() { return state_writer_; }
  const UnappliedCommands& unapplied() const { return unapplied_; }
  RoleMachine::Requester requester_of(const server::Session& session);
  std::optional<ReplicaFacts> replica_facts() const;  // empty for a primary

  void configure(const ReplicationConfig& config);
  const ReplicationConfig& config() const { return config_; }
  void set_bound_addresses(std::vector<std::string> bind) { bind_ = std::move(bind); }
  void set_max_memory(uint64_t bytes) { max_memory_bytes_ = bytes; }  // takes effect in configure()
  void end_turn(Nanos took = Nanos(0));                               // call at the end of each turn of the event loop
  void save_ended() { sender_.settings_changed(); }  // another snapshot has ended, so full syncs can start
  void pause_ended() { link_.pause_ended(); }        // continues the primary's stream after CLIENT PAUSE

  // --- Replication.
  ProtocolReply replconf(server::Session& session, std::span<const std::string_view> argv) override;
  ProtocolReply psync(server::Session& session, std::span<const std::string_view> argv) override;
  bool is_attached_replica(const server::Session& session) const override { return sender_.is_attached(session); }
  void heard_hello(server::Session& session, std::string_view message) override;
  void session_closed(server::Session& session) override;
  bool kill_primary_link() override { return link_.kill(); }
  void command_not_applied(std::string_view name, std::string_view error) override;
  void request_full_sync(std::string_view reason) override { link_.request_full_sync(reason); }
  int64_t offset() const override { return stream_.offset(); }
  std::optional<SavedPosition> saved_position() const override { return role_.saved_position(); }
  void change_id() override;
  void aof_synced(std::optional<AofOffset> offset) override;
  std::string info() const override;
  ReplicationStats stats() const override { return stats_; }
  void reset_stats() override { stats_ = {}; }
  ReplicationMemory memory() const override;

 private:
  void resize_backlog();

  // --- RoleLinks.
  Link link() const override { return {link_.state(), link_.loading(), link_.halted(), link_.machine().last_io()}; }
  void start_link(const Endpoint& primary) override;
  void stop_link() override;
  bool abandon_load() override { return link_.abandon_load(); }
  void retry_load_soon() override { link_.retry_load_soon(); }
  std::vector<ReplicaRow> replicas() const override { return sender_.rows(); }
  std::vector<uint64_t> replica_connections() const override { return sender_.connections(); }
  bool enough_good_replicas() const override { return sender_.enough_good(); }
  void disconnect_replicas(std::string_view reason) override { sender_.disconnect_all(reason); }
  void ask_for_acks() override { sender_.ask_for_acks(); }
  void end_waits() override { sender_.end_waits(); }
  std::vector<RunId> online_voters() override { return sender_.copies(); }
  void voters_changed() override { sender_.refresh_voters(); }
  void answer_greetings() override { sender_.answer_greetings(); }
  std::optional<Nanos> silence_of(uint64_t connection) const override;
  void close_connection(uint64_t connection) override;
  bool is_own_host(std::string_view host) const override;
  bool listens_on(std::string_view host) const override;
  void ask_role(const Endpoint& node, Answered done) override { step_down_.ask(node, std::move(done)); }
  void cancel_question() override { step_down_.cancel(); }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override {
    timers_.try_emplace(timer, io_).first->second.start(delay, std::move(due));
  }
  void stop_timer(Timer timer) override { timers_.try_emplace(timer, io_).first->second.stop(); }
  void report(const Notice& notice) override;

  boost::asio::io_context& io_;
  const Clock& clock_;
  RandomSource& random_;
  ReplicationConfig config_;  // with the effective size of the backlog
  uint64_t configured_backlog_bytes_ = config_.backlog_size_bytes;
  uint64_t max_memory_bytes_ = 0;
  std::vector<std::string> bind_{"*", "::*"};
  ReplicationStats stats_;
  UnappliedCommands unapplied_;
  ReplicationLog stream_;
  StateWriter state_writer_;
  MemberFile member_file_;
  RoleMachine role_;
  ReplicaSender sender_;
  PrimaryLink link_;
  StepDownDriver step_down_;
  std::map<Timer, net::Timer> timers_;
  std::map<uint64_t, server::Session*> peers_;  // the clients that have sent PSYNC, an identity or a hello, by ID
  BackupReports backups_;
};

}  // namespace holdfast::node
