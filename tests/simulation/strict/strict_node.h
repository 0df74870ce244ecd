// A simulated data node in strict mode. It hosts the shipped RoleMachine and StrictMachine, as RoleDriver and
// ReplicationHostDriver do in a real node, and makes no decision itself. It provides a dataset, an AOF, files, links,
// timers and a reply gate, and after each turn of its event loop it shows the invariants what the machines have done.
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

#include "node/role/role_machine.h"
#include "node/strict/voter_state_file.h"
#include "sentinel/model/reply.h"
#include "tests/simulation/sentinel/server.h"
#include "tests/simulation/strict/dataset.h"
#include "tests/simulation/strict/link_to_primary.h"
#include "tests/simulation/strict/links_to_replicas.h"
#include "tests/simulation/strict/mistakes.h"
#include "tests/support/faulty_file_system.h"
#include "tests/support/memory_state_store.h"

namespace holdfast::simulation {

class StrictWorld;

class StrictNode final : public Server, private node::RoleHost, private node::RoleLinks {
 public:
  // What the node has when its process starts.
  struct Disk {
    test::FaultyFileSystem files;
    test::MemoryStateStore states;
    std::optional<Aof> aof;           // empty without appendonly
    std::optional<Endpoint> primary;  // in the config file
    Instant busy_until{};             // no sync ends before this
  };
  enum class Crash : uint8_t { killed, power };

  // The node is alone on host `index`, apart from a sentinel.
  StrictNode(StrictWorld& world, size_t index, bool has_aof, bool syncs_always, std::unique_ptr<NodeFault> fault);
  StrictNode(const StrictNode&) = delete;
  ~StrictNode() override;

  // --- Events.
  void start();
  void crash(Crash how, bool with_host);
  void set_strict(bool on);  // CONFIG SET strict-mode
  // For a crashed node. wipe() deletes everything but its config file.
  void wipe();
  // Starts the primary of another group at this address. After its crash, return_address() brings the node's files back.
  void lend_address();
  void return_address();
  bool takes_writes();
  void write(uint64_t number);
  std::vector<sentinel::Reply> serve(const sentinel::Request& request);
  void forget_keeper(const RunId& keeper);  // an operator has removed this sentinel

  // --- The state. Most of it exists only while the node is up.
  const std::string& name() const { return address.host; }
  Disk& disk() { return disk_; }
  bool is_stranger() const { return own_files_.has_value(); }
  bool is_member() const { return up && !is_stranger() && role().strict().on(); }  // of the group, in strict mode
  const Dataset& entries() const { return running_->data; }
  const node::RoleMachine& role() const { return running_->role; }
  const RunId& copy() const { return role().strict().copy(); }
  DataPosition position() const { return role().strict().position(); }
  const node::VoterList* list() const;  // null unless it is the running primary of an epoch
  // Returns where this voter would be after a power failure. Empty if it would restart as a new voter.
  std::optional<DataPosition> position_on_disk() const;
  const std::optional<node::VoterState>& saved_voter() const;  // in the state file
  bool is_kept() const { return position_on_disk().has_value(); }
  bool follows_over(Connection connection) const { return up && running_->link.uses(connection); }
  std::string info() const;
  std::string summary() const;  // for the report of a failure

  // --- For the links and the planted faults.
  StrictWorld& world() const { return world_; }
  NodeFault& fault() { return *fault_; }
  node::RoleMachine& role() { return running_->role; }
  node::CommitListener& commits() { return running_->role.strict(); }
  node::ReplicationLog& stream() { return running_->stream; }
  const LinksToReplicas& replica_links() const { return running_->replicas; }
  int64_t countable() { return fault_->countable(*this, commits().countable()); }
  bool has_late_order() const { return late_order_.has_value(); }
  node::ProtocolReply obey(const Words& words);
  void add_write(uint64_t number);  // call once it is in the stream
  void add_marker(uint64_t epoch, int64_t end);
  void save_voter(const node::VoterState& state);
  void replace_data(Dataset data);
  void send(Connection connection, std::string bytes);
  // Runs `action` in a turn of the event loop, unless the process has crashed by then.
  void in_turn_after(Nanos delay, std::function<void()> action);
  void disconnect_replicas(std::string_view) override { running_->replicas.disconnect_all(); }
  void report(const Notice& notice) override;

 private:
  class Kernel;
  struct Waiting {
    size_t index;  // in the dataset
    Entry write;
    int64_t needs;                           // the offset that the voters must have
    std::optional<uint64_t> unchanged_in{};  // of a write that changed nothing: the newest epoch with a commit by then
  };
  struct Files {
    std::map<std::string, std::string> plain, states;
    std::optional<Aof> aof;
    std::optional<Endpoint> primary;
  };
  // What a crash destroys.
  struct Running {
    explicit Running(StrictNode& node);

    RunId run_id;
    node::ReplicationLog stream;
    node::MemberFile member_file;
    node::RoleMachine role;
    LinkToPrimary link;
    LinksToReplicas replicas;
    Dataset data;
    std::array<uint64_t, static_cast<size_t>(Timer::count)> timers{};  // how often each was started or stopped

    int64_t recorded = 0;  // the offset that the AOF was last given
    bool records = false;  // this turn gives it the current one

    // The reply gate.
    bool gated = false;
    int64_t committed = 0;
    std::deque<Waiting> waiting;
    std::vector<Waiting> released;  // in this turn

    uint64_t version_in_force = 0, version_published = 0;  // at the end of the last turn
  };

  // --- RoleHost. The AOF notes the replication ID at the end of each turn, and the offset after each write.
  bool has_data() const override { return !running_->data.empty(); }
  void role_changed(bool) override {}
  void identity_changed(const node::Replication::SavedPosition&) override {}
  void begin_primary_stream(int) override {}
  int primary_stream_db() const override { return 0; }
  void pause_writes(std::optional<Instant>) override {}
  std::optional<int64_t> durable_replication_offset() const override;
  int64_t recorded_replication_offset() const override { return disk_.aof ? disk_.aof->on_disk().recorded : 0; }
  void record_position() override { running_->records |= fault_->records_position(); }
  void wait_for_copies(bool on) override;
  void copies_have(int64_t offset) override;
  bool clients_wait() override { return !running_->waiting.empty(); }
  size_t disconnect_waiting() override;
  void tell_sentinels(const std::string& message) override;

  // --- RoleLinks.
  Link link() const override;
  void start_link(const Endpoint& primary) override { running_->link.follow(primary); }
  void stop_link() override;
  bool kill_primary_link() override { return running_->link.kill(); }
  bool abandon_load() override;
  std::vector<node::ReplicaRow> replicas() const override { return running_->replicas.rows(); }
  std::vector<RunId> online_voters() override;
  void answer_greetings() override { running_->replicas.answer_greetings(); }
  bool is_own_host(std::string_view other) const override { return other == address.host; }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override;
  void stop_timer(Timer timer) override { ++running_->timers[static_cast<size_t>(timer)]; }

  // --- The parts of both interfaces that have nothing to do in this node.
  void primary_changed(const std::optional<Endpoint>&) override {}
  bool in_command() const override { return false; }
  size_t disown_writes() override { return 0; }
  void freeze_data(bool) override {}
  void sync_log_soon() override {}
  void sync_each_write(bool) override {}
  void retry_load_soon() override {}
  std::vector<uint64_t> replica_connections() const override { return {}; }
  bool enough_good_replicas() const override { return true; }
  void ask_for_acks() override {}
  void end_waits() override {}
  void voters_changed() override {}
  std::optional<Nanos> silence_of(uint64_t) const override { return std::nullopt; }
  void close_connection(uint64_t) override {}
  bool listens_on(std::string_view other) const override { return is_own_host(other); }
  void ask_role(const Endpoint&, Answered) override {}
  void cancel_question() override {}

  void write_nothing();
  Files take_files();
  void end_turn();
  void inspect();
  void release_replies();
  Aof::Place place() const;
  Nanos sync_delay();
  void flush_aof();
  void aof_synced();
  sentinel::Reply slaveof(const Words& words);
  sentinel::Reply role_reply() const;
  void rewrite_config();

  StrictWorld& world_;
  const std::unique_ptr<NodeFault> fault_;
  const std::unique_ptr<Kernel> kernel_;
  node::ReplicationConfig config_;
  SeededRandom random_{0};
  Disk disk_;
  std::optional<Files> own_files_;  // while a stranger has the address
  std::unique_ptr<Running> running_;
  std::optional<Words> late_order_;  // a promotion that also reaches the next process

  // The state file as it was last parsed.
  mutable std::map<std::string, std::string> state_files_;
  mutable std::optional<node::VoterState> state_;
};

}  // namespace holdfast::simulation
