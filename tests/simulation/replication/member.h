// One incarnation of a simulated node. It runs the shipped RoleMachine and the machines of node/replication, connected as
// node/io connects them, over simulated wires and a tiny dataset. Every step is checked against the History (see world.h).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/resp/request_parser.h"
#include "node/replication/config.h"
#include "node/replication/full_sync_scheduler.h"
#include "node/replication/primary_link_machine.h"
#include "node/replication/psync.h"
#include "node/replication/replica_table.h"
#include "node/replication/replication_log.h"
#include "node/replication/stream_forwarder.h"
#include "node/role/role_machine.h"
#include "tests/simulation/kit/wires.h"
#include "tests/simulation/replication/data_set.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::replication_simulation {

using simulation::WireEnd;
using simulation::WireId;
using simulation::Wires;

class World;

// All members share one host name, and a member's port is its index.
constexpr std::string_view kHost = "member";
inline Endpoint address_of(size_t index) { return {std::string(kHost), static_cast<uint16_t>(index)}; }

// Bugs that are planted around the shipped machines, to show that the simulation finds them.
struct Faults {
  bool second_offset_short = false;    // the former id's last offset is refused
  bool second_offset_ignored = false;  // the former id is accepted at any offset
  bool keep_id_over_restart = false;   // a restarted primary writes on under the old id
  bool acknowledge_received = false;   // before it is applied
  bool forward_inside_transaction = false;
  bool keep_replicas_on_new_id = false;  // nobody is disconnected when the id changes
  bool keep_open_transaction = false;    // a lost link's half of a transaction is forwarded with the next one
  bool snapshot_of_later_data = false;   // the payload holds more than its offset says
  bool forget_select_after_snapshot = false;
  bool hand_over_unasked = false;  // FAILOVER waits for no acknowledgement
  bool replace_unkept = false;     // whatever a data set holds counts as held by its successor
  bool line_ends_unheard = false;  // a replica that loads after a payload from a file counts as silent
  bool lose_record = false;        // a primary that crashed does not find its state file
};

// A node's files, which survive its incarnations.
struct Disk {
  DataSet data;
  std::optional<node::Replication::SavedPosition> position;
  bool position_lost = false;     // the data belongs to a replication history, but the files do not say where it ends
  std::optional<size_t> follows;  // replicaof in the config file
  std::optional<std::string> state;  // the state file
  node::DataOrigin origin = node::DataOrigin::own;
};

// A snapshot for replicas: made while time passes, then sent.
struct SnapshotJob {
  bool diskless = false;
  HistoryPosition position;
  std::string bytes;
  std::string mark;
  size_t available = 0;  // so much is made; into a file: nothing is sent before all is
  bool failed = false;
  bool complete() const { return available == bytes.size(); }
};

class Member final : public WireEnd, private node::RoleHost, private node::RoleLinks, private node::StateStore {
 public:
  Member(World& world, size_t index, const node::ReplicationConfig& config, Disk& disk);
  ~Member() override;
  void boot();
  void shut_down() { role_.shut_down(true); }
  void load_slowly(Nanos longest) { longest_load_ = longest; }

  // Commands.
  void follow(size_t primary) { replicaof(primary); }
  void promote() { replicaof(std::nullopt); }
  void fail_over(const node::FailoverRequest& request);
  void abort_failover();
  void join(const RunId& group, uint64_t epoch, const RunId& branch);  // a sentinel's GROUP order
  void restore(const DataSet& backup);
  void set_cache(bool cache) {
    config_.cache = cache;
    kill_primary_link();  // the primary learns of it in the handshake
  }
  void write_something(size_t commands, bool transaction, size_t padding);
  void pause_stream(Nanos duration);
  void ask_for_acks() override;
  bool can_save() const { return !machine_.loading(); }
  void save();

  bool is_replica() const { return role_.is_replica(); }
  bool unconfirmed() const { return role_.recovering(); }
  bool link_up() const { return role_.link_up(); }
  Result<> check_invariants() const { return role_.check_invariants(); }
  bool accepts_writes();
  const node::ReplicationLog& log() const { return stream_; }
  const DataSet& data() const { return data_; }
  std::optional<size_t> follows() const { return follows_; }
  size_t attached() const { return table_.attached(); }
  bool reads_from(WireId wire) const { return primary_wire_ == wire && !loading_; }

  void wire_connected(WireId wire) override;
  void wire_accepted(WireId wire) override;
  void wire_received(WireId wire, std::string_view bytes) override;
  void wire_closed(WireId wire) override;
  void wire_writable(WireId wire) override;

 private:
  // A connection of a replica to this node.
  struct Session {
    WireId wire = 0;
    resp::RequestParser parser;
    std::string input;
    std::string text;  // goes out before anything else
    bool attached = false;
    int64_t place = 0;
    node::StreamBacklog::HoldId hold = 0;
    std::shared_ptr<SnapshotJob> payload;
    size_t payload_at = 0;
    bool header_sent = false;
  };

  // member_role.cc: the commands that reach the RoleMachine, and its environment.
  void replicaof(std::optional<size_t> primary);
  bool admit_psync(Session& session, std::span<const std::string_view> argv);
  void check_takeover(const Session& session, const HistoryPosition& end);

  void role_changed(bool replica) override;
  void primary_changed(const std::optional<Endpoint>& primary) override;
  void identity_changed(const node::Replication::SavedPosition& position) override;
  void begin_primary_stream(int db) override { primary_session_ = StreamSession(db); }
  bool has_data() const override { return data_.digest() != DataSet().digest(); }
  int primary_stream_db() const override { return primary_session_.db(); }
  void pause_writes(std::optional<Instant> until) override;

  Link link() const override;
  void start_link(const Endpoint& primary) override;
  void stop_link() override;
  bool kill_primary_link() override;
  bool abandon_load() override;
  void retry_load_soon() override;
  std::vector<node::ReplicaRow> replicas() const override;
  void disconnect_replicas(std::string_view reason) override;
  void close_connection(uint64_t connection) override { drop(connection); }
  bool is_own_host(std::string_view host) const override { return host == kHost; }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override;
  void stop_timer(Timer timer) override { ++timer_numbers_[timer]; }
  void report(const Notice& notice) override;
  bool listens_on(std::string_view host) const override { return is_own_host(host); }
  // This simulator has no scripts, WAIT, sentinels or strict mode, which the following serve.
  bool in_command() const override { return false; }
  size_t disown_writes() override { return 0; }
  void replica_synced() override {}
  void before_drain() override {}
  void freeze_data(bool) override {}
  std::optional<int64_t> durable_replication_offset() const override { return std::nullopt; }
  int64_t recorded_replication_offset() const override { return 0; }
  void record_position() override {}
  void sync_log_soon() override {}
  void sync_each_write(bool) override {}
  void wait_for_copies(bool) override {}
  void copies_have(int64_t) override {}
  bool clients_wait() override { return false; }
  size_t disconnect_waiting() override { return 0; }
  void tell_sentinels(const std::string&) override {}
  std::vector<uint64_t> replica_connections() const override { return {}; }
  bool enough_good_replicas() const override { return true; }
  void end_waits() override {}
  std::vector<RunId> online_voters() override { return {}; }
  void voters_changed() override {}
  void answer_greetings() override {}
  std::optional<Nanos> silence_of(uint64_t) const override { return std::nullopt; }
  void ask_role(const Endpoint&, Answered) override {}
  void cancel_question() override {}

  std::optional<std::string> read(const std::string& path) override;
  void write(const std::string& path, std::string text) override;
  Result<> finish() override;
  void remove(const std::string& /*path*/) override {}

  // member.cc: as a replica.
  template <class Event>
  void run(Event event);
  void perform(node::LinkActions& actions);
  void perform(node::link_action::Connect& action);
  void perform(node::link_action::Close& action);
  void perform(node::link_action::Send& action);
  void perform(node::link_action::Acknowledge& action);
  void perform(node::link_action::BeginSpool& action);
  void perform(node::link_action::Spool& action);
  void perform(node::link_action::Load& action);
  void perform(node::link_action::Resume& action);
  void perform(node::link_action::Takeover& action) { role_.takeover_progressed(action); }
  void perform(node::link_action::ChangeVoterId&) { role_.strict().voter_id_taken(); }
  void perform(Notice& action) { report(action); }
  void check_replacement(const HistoryPosition& position);
  void begin_load(const HistoryPosition& position);
  void finish_load(const HistoryPosition& position, bool succeeds, bool lost);
  void process_primary();
  bool execute_stream();
  void execute(std::string_view raw, std::span<const std::string_view> argv);
  void arm_link_timer();
  void check_against_history(std::string_view when);

  // member_feed.cc: as a primary.
  void serve(Session& session, std::span<const std::string_view> argv);
  void replconf(Session& session, std::span<const std::string_view> argv);
  void psync(Session& session, std::string_view id, int64_t offset);
  node::PsyncDecision decide(std::string_view id, int64_t offset);
  void attach(Session& session, int64_t place);
  void detach(Session& session);
  void drop(WireId wire);
  void forget(Session& session);
  void drop_replicas();
  void pump(Session& session);
  void pump_payload(Session& session);
  void pump_all();
  void go_online(Session& session);
  void poll_full_syncs();
  void start_snapshot(const node::FullSyncScheduler::Start& start);
  void join(Session& session);
  void make_snapshot(std::shared_ptr<SnapshotJob> job);
  void arm_sync_timer();
  void cron();
  void feed(int db, std::span<const std::string_view> argv, std::optional<uint64_t> before,
            std::optional<uint64_t> after);
  void stream_grew();

  // Later, in this incarnation only.
  template <class Action>
  void after(Nanos delay, Action action);

  World& world_;
  const size_t index_;
  node::ReplicationConfig config_;
  Disk& disk_;
  test::FaultyFileSystem files_;  // only strict mode uses it
  node::ReplicationLog stream_;
  node::MemberFile member_file_;
  node::RoleMachine role_;
  node::PrimaryLinkMachine machine_;
  node::ReplicaTable table_;
  node::FullSyncScheduler scheduler_;

  std::map<Timer, uint64_t> timer_numbers_;  // only the latest start of each timer fires
  std::optional<std::string> unwritten_state_;
  bool writes_paused_ = false;
  bool leads_ = false;    // this node writes its own history
  bool feeding_ = false;  // a client's write is being appended to the stream

  DataSet data_;
  StreamSession primary_session_;  // the primary's
  node::StreamForwarder forwarder_;
  node::StreamClassifier classifier_;
  std::optional<size_t> follows_;
  WireId primary_wire_ = 0;
  resp::RequestParser parser_;
  std::string input_;  // of the primary
  std::string spool_;
  bool loading_ = false;
  Nanos longest_load_ = Millis(60);
  bool replaces_data_ = false;  // by the payload, which was only being checked before
  uint64_t load_number_ = 0;
  std::optional<std::optional<size_t>> after_load_;  // a change of role that was refused is asked for again then
  Instant paused_until_{};
  Instant link_timer_ = Instant::max();

  std::map<WireId, Session> sessions_;
  std::shared_ptr<SnapshotJob> job_;
  std::set<WireId> job_members_;
  Instant failover_began_{};
  Instant forced_from_ = Instant::max();  // when FAILOVER ... FORCE stops waiting for its target
  bool handed_over_whole_ = false;        // the handover was not forced
  Instant data_since_{};                  // this node's data has only grown since
  int64_t former_until_ = -1;             // where the id was changed: the former id holds up to here
  Instant last_ping_{};
  std::optional<Instant> alone_since_;
};

}  // namespace holdfast::replication_simulation
