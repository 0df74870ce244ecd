// A simulated Holdfast node, for plain, strict and joined groups alike. It hosts the shipped RoleMachine and
// StrictMachine, as RoleDriver and ReplicationHostDriver do in a real node, and makes no decision itself. It provides a
// dataset with two databases, files, links, timers and a reply gate. After each turn of its event loop, it checks the
// machines' invariants and those of histories.h.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/role/resignation.h"
#include "node/role/role_machine.h"
#include "node/role/wait_meter.h"
#include "node/strict/voter_state_file.h"
#include "sentinel/model/reply.h"
#include "tests/simulation/node/dataset.h"
#include "tests/simulation/node/link_to_primary.h"
#include "tests/simulation/node/links_to_replicas.h"
#include "tests/simulation/node/node_fault.h"
#include "tests/simulation/sentinel/server.h"
#include "tests/support/fake_boot_memory.h"
#include "tests/support/faulty_file_system.h"
#include "tests/support/memory_state_store.h"

namespace holdfast::simulation {

class NodeWorld;

enum class Persistence : uint8_t { none, rdb, aof, aof_always };

class HoldfastNode final : public Server, private node::RoleHost, private node::RoleLinks {
 public:
  // The node's directory and config file, which a world can copy or replace while the node is down.
  struct Disk {
    test::MemoryStateStore states;
    std::optional<Aof> aof;  // empty without appendonly
    Snapshot rdb;            // used only with Persistence::rdb
    node::DataOrigin origin = node::DataOrigin::own;
    std::optional<Endpoint> primary;  // the replicaof line
    Instant busy_until{};             // no sync ends before this
    Nanos slow_by{0};                 // every sync takes this much longer

    Snapshot data() const { return aof ? Snapshot{aof->entries(), aof->on_disk()} : rdb; }
    void replace_data(const Snapshot& snapshot, node::DataOrigin how);
  };
  struct Write {
    size_t index = 0;  // in the dataset
    Entry entry;
    int64_t needs = 0;                       // the offset that the voters must have
    std::optional<uint64_t> unchanged_in{};  // see write_nothing()
  };
  enum class Crash : uint8_t { killed, power };
  // What makes replication harder. It is off in most histories, because it costs time.
  struct Strain {
    bool splits_messages = false;  // to its replicas, at any byte
    size_t padding = 0;            // of some writes, in bytes
    Millis longest_load{0};        // of a full sync; a load that takes time cannot be abandoned
    double load_failures = 0;      // their probability
  };

  // The node is alone on host `index`, apart from a sentinel. It is down until start().
  HoldfastNode(NodeWorld& world, size_t index, Persistence persistence, std::unique_ptr<NodeFault> fault);
  HoldfastNode(const HoldfastNode&) = delete;
  ~HoldfastNode() override;

  size_t group = 0;  // to which the operator has assigned it; 0 is the group that the history is about
  // Makes the node stand for a Redis among Holdfast nodes: it has no identity or state file, and never holds.
  bool acts_as_redis = false;
  bool saves_role = true;  // A joined node with state-dir does not.
  Strain strain;
  std::optional<Words> late_order;  // a command that reaches the next process as soon as it starts

  // --- Events.
  void start();
  void crash(Crash how, bool with_host);
  void shut_down();          // SIGTERM; the node stays up until it has handed over and saved its data
  void set_strict(bool on);  // CONFIG SET strict-mode
  void save();               // SAVE, or an fsync of the AOF
  void rewrite_config();
  Result<> fail_over(const Words& arguments);  // FAILOVER
  void wipe();                                 // deletes everything but the config file of a node that is down
  // The AOF takes no write until then, and the node continues from memory.
  void block_writes(Nanos duration);
  // The AOF fails at its next write, and so does the state file, until there is room again.
  void set_disk_full(bool full);
  void run_slow_command(Nanos duration);
  void run_slow_read(Nanos duration) { running_->link.read_slowly(duration); }
  // Runs the WaitMeter until this process ends. It is off at first, because its samples would slow down every history.
  void measure_waits();
  bool takes_writes();
  void write(uint64_t number);
  // Executes a write that changes nothing. `newest_epoch` is the newest one with a commit at this moment.
  void write_nothing(uint64_t newest_epoch);
  std::vector<sentinel::Reply> serve(const ClientLink& client, const sentinel::Request& request);

  // --- The state. Most of it exists only while the node is up.
  std::string name() const { return "n" + std::to_string(host); }
  Disk& disk() { return disk_; }
  const Disk& disk() const { return disk_; }
  node::ReplicationConfig& config() { return config_; }
  bool is_stranger() const { return group != 0; }
  bool is_strict_member() const { return up && !is_stranger() && role().strict().on(); }
  const Dataset& entries() const { return running_->data; }
  Snapshot snapshot() const { return {entries(), place()}; }
  const node::RoleMachine& role() const { return running_->role; }
  const RunId& copy() const { return role().strict().copy(); }
  DataPosition position() const { return role().strict().position(); }
  bool has_unapplied_stream() const { return running_->link.has_unapplied_stream(); }
  Dataset received_data() const { return running_->link.received_data(); }  // includes that stream
  int64_t committed() const { return running_->committed; }
  const node::VoterList* list() const;  // null unless it is the running primary of an epoch
  // Returns where this voter would be after a power failure. Empty if it would restart as a new voter.
  std::optional<DataPosition> position_on_disk() const;
  const std::optional<node::VoterState>& saved_voter() const;  // in the state file
  bool is_kept() const { return position_on_disk().has_value(); }
  // Returns whether the AOF has been written up to the last change, and boot memory has this voter's promises.
  bool survives_kill() const;
  test::FakeBootMemory& memory() { return memory_; }
  bool follows_over(Connection connection) const { return up && running_->link.uses(connection); }
  std::string info() const;
  std::string summary() const;  // for the report of a failure

  // --- For a site's primary, which has its own clients.
  node::WriteStatus write_status();
  void append(uint64_t number);  // a write without a reply
  int64_t gate_offset();         // for which the output of this turn must wait
  bool has_passed_gate(int64_t offset) const { return !running_->gated || offset <= running_->committed; }
  void restore(uint64_t number);  // replaces the dataset with one write, and saves it
  void end_turn();

  // --- For the links and the planted faults.
  NodeWorld& world() const { return world_; }
  NodeFault& fault() { return *fault_; }
  node::RoleMachine& role() { return running_->role; }
  node::CommitListener& commits() { return running_->role.strict(); }
  node::ReplicationLog& stream() { return running_->stream; }
  const LinksToReplicas& replica_links() const { return running_->replicas; }
  int64_t countable() { return fault_->countable(*this, commits().countable()); }
  node::ProtocolReply obey(const Words& words);
  void add_write(uint64_t number, int db);                     // call once it is in the stream
  int& stream_db() { return running_->stream_db; }             // that the primary's stream has selected
  int64_t& forked_at() { return running_->forked_at; }         // the offset at which the replication ID last changed
  Instant data_since() const { return running_->data_since; }  // Its dataset has only grown since.
  Instant unforced_handover_since() const { return running_->unforced_handover_since; }
  void add_marker(uint64_t epoch, int64_t end);
  void save_voter(const node::VoterState& state);
  void replace_data(Dataset data, const Aof::Place& at = {});
  void send(Connection connection, std::string bytes);
  // Runs `action` in a turn of the event loop, unless the process has crashed by then.
  void in_turn_after(Nanos delay, std::function<void()> action);
  void disconnect_replicas(std::string_view reason) override;
  bool kill_primary_link() override { return running_->link.kill(); }
  void tell_sentinels(const std::string& message) override;
  void report(const Notice& notice) override;

 private:
  class Kernel;
  // What a crash destroys.
  struct Running {
    explicit Running(HoldfastNode& node);

    RunId run_id;
    node::ReplicationLog stream;
    node::MemberFile member_file;
    node::RoleMachine role;
    LinkToPrimary link;
    LinksToReplicas replicas;
    Dataset data;
    int stream_db = 0;
    int64_t forked_at = -1;
    Instant data_since{}, unforced_handover_since{};
    size_t keys_loaded = 0, changes = 0;
    std::array<uint64_t, static_cast<size_t>(Timer::count)> timers{};  // how often each was started or stopped
    uint64_t questions = 0;                                            // the same for ask_role()
    std::map<uint64_t, Instant> sentinels_heard;                       // by connection

    Instant busy_until;
    std::vector<std::pair<ClientLink, PulseRequest>> pulse_links;  // each with its last request

    int64_t recorded = 0;  // the offset that the AOF was last given
    int recorded_db = 0;
    bool records = false;  // this turn gives it the current one
    Instant writes_blocked_until{};
    bool aof_has_failed = false;

    std::optional<node::WaitMeter> meter;
    node::PendingWork syncs;

    std::optional<node::Resignation> resignation;
    bool paused_for_handover = false, paused_for_shutdown = false;

    // The reply gate.
    bool gated = false;
    int64_t committed = 0;
    std::deque<Write> waiting;
    std::vector<Write> released;  // in this turn
  };

  // --- RoleHost.
  bool has_data() const override { return count_writes(entries()) > 0; }
  void role_changed(bool replica) override;
  void save_role() override { rewrite_config(); }
  void identity_changed(const node::Replication::SavedPosition&) override { record(); }
  void begin_primary_stream(int db) override { running_->stream_db = db; }
  int primary_stream_db() const override { return running_->stream_db; }
  void pause_writes(std::optional<Instant> until) override { running_->paused_for_handover = until.has_value(); }
  size_t disown_writes() override { return disconnect_waiting(); }
  std::optional<int64_t> durable_replication_offset() const override;
  int64_t recorded_replication_offset() const override { return disk_.aof ? disk_.aof->on_disk().recorded : 0; }
  std::optional<int64_t> flushed_replication_offset() const override {
    return running_->records ? std::nullopt : std::optional(fault_->flushed(*this, running_->recorded));
  }
  node::BootMemory* boot_memory() override { return &memory_; }
  void record_position() override { running_->records |= fault_->records_position(); }
  void wait_for_copies(bool on) override;
  void copies_have(int64_t offset) override;
  bool clients_wait() override { return !running_->waiting.empty(); }
  size_t disconnect_waiting() override;
  void start_site(bool complete) override;
  void stop_site() override;
  std::optional<AofProgress> aof_progress() const override;
  // The node has no expiry, no scripts and no blocked clients, and it starts an fsync after every turn.
  void primary_changed(const std::optional<Endpoint>&) override {}
  bool in_command() const override { return false; }
  void replica_synced() override {}
  void before_drain() override {}
  void freeze_data(bool) override {}
  void sync_log_soon() override {}
  void sync_each_write(bool) override {}

  // --- RoleLinks.
  Link link() const override;
  void start_link(const Endpoint& primary) override { running_->link.follow(primary); }
  void stop_link() override;
  bool abandon_load() override { return running_->link.abandon_load(); }
  void retry_load_soon() override { running_->link.retry_load_soon(); }
  std::vector<node::ReplicaRow> replicas() const override { return running_->replicas.rows(); }
  std::vector<uint64_t> replica_connections() const override { return running_->replicas.connections(); }
  void ask_for_acks() override { stream().feed_getack(false); }
  std::vector<RunId> online_voters() override;
  void answer_greetings() override { running_->replicas.answer_greetings(); }
  std::optional<Nanos> silence_of(uint64_t connection) const override;
  void close_connection(uint64_t connection) override { running_->replicas.disconnect(connection); }
  bool is_own_host(std::string_view other) const override { return other == address.host; }
  bool listens_on(std::string_view other) const override { return is_own_host(other); }
  void ask_role(const Endpoint& other, Answered done) override;
  void cancel_question() override { ++running_->questions; }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override;
  void stop_timer(Timer timer) override { ++running_->timers[static_cast<size_t>(timer)]; }
  // The node has neither WAIT nor min-replicas-to-write.
  bool enough_good_replicas() const override { return true; }
  void end_waits() override {}
  void voters_changed() override {}

  bool is_paused() const { return running_->paused_for_handover || running_->paused_for_shutdown; }
  void each_second();
  void feed(uint64_t number, bool in_transaction);
  void release_replies();

  // node_disk.cc
  void load();
  Aof::Place place() const;
  void record();  // gives the AOF the present offset
  Nanos sync_delay();
  void flush_aof();
  void aof_synced();
  void sample_waits(Instant due);

  // node_commands.cc
  sentinel::Reply run_command(const ClientLink& client, const Words& words);
  sentinel::Reply publish_hello(const ClientLink& client, const std::string& hello);
  sentinel::Reply slaveof(const ClientLink& client, const Words& words);
  sentinel::Reply role_reply() const;
  void forget_closed_clients();

  // node_pulse.cc
  sentinel::Reply pulse(const ClientLink& client, const Words& words);
  std::vector<PulseRequest> pulse_requests() const override;

  // node_shutdown.cc
  void continue_handover();
  void wait_for_replicas();
  void exit_once_replicas_have(int64_t offset, Instant deadline);

  NodeWorld& world_;
  const Persistence persistence_;
  const std::unique_ptr<NodeFault> fault_;
  const std::unique_ptr<Kernel> kernel_;
  node::ReplicationConfig config_;
  SeededRandom random_{0};
  test::FaultyFileSystem files_;  // the machines use it only for the files of earlier versions
  Disk disk_;
  test::FakeBootMemory memory_;
  std::unique_ptr<Running> running_;

  // The state file as it was last parsed.
  mutable std::map<std::string, std::string> state_files_;
  mutable std::optional<node::VoterState> state_;
};

}  // namespace holdfast::simulation
