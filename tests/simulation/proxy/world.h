// Three nodes, two pipelining clients behind a proxy, and a client that writes and publishes directly.
//
// ProxiedClient, NodeEnd, TrunkEnd, ReceiptTable, RecentMessages and judge_resume() are the shipped code, and exchange real bytes in
// pieces of any size. The dataset and replication are a model. Strict mode is modelled by its guarantee: a successor has
// everything that was committed, and a replaced primary commits nothing more.
//
// The invariants:
// - No write is applied twice, and each reply arrives once and in order.
// - A request runs with its client's login, database and transaction, and sees exactly the client's answered writes.
// - In strict mode, no reply or message arrives before it is committed, and no message arrives twice.
// - A reproduced reply has the bytes of the original. In strict mode, no request sees newer data than a later one.
// - A subscriber that stays connected misses no message.
// - No password enters a receipt, and a link's entry in the table stays bounded.
// - The primary deletes a receipt once the proxy has reported its frames as delivered.
// - Within the promise, no client is disconnected. Beyond it (`rough`), one may be, but is never misled.
// - A request that a primary has named takes down no other. Any other request is rejected only after two failovers with it
//   in flight, and never if it is quick.
// - With deferred receipts, a crash may also disconnect a client with a request in flight, but a planned failover may not.
// - A client that a new process takes over is unchanged. One that is drained gets the reply to each applied write.
// - Once the faults end, every client finishes.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/link/node_end.h"
#include "node/proxy/deferred_receipts.h"
#include "node/proxy/quiet_period.h"
#include "node/proxy/recent_messages.h"
#include "node/proxy/resume_verdict.h"
#include "sentinel/proxy/core/drain.h"
#include "sentinel/proxy/core/proxied_client.h"
#include "tests/simulation/kit/simulation.h"
#include "tests/simulation/proxy/model_trunk.h"

namespace holdfast::simulation::proxy {

// Each distorts what the shipped code is given or what is done with its results.
enum class Mistake : uint8_t {
  none,
  no_receipts,         // unanswered requests are simply sent again
  receipt_apart,       // the receipt follows its write, outside the transaction
  writes_only,         // the reads before a write are executed again
  read_at_resume,      // the same, but only for data that the client itself does not change
  notes_left_out,      // a receipt lacks the notes of its frames
  trim_when_sent,      // frames are dropped when they are sent instead of when they are acknowledged
  no_window,           // writes never wait for an acknowledgement
  old_link_lives,      // a resume does not close the link that it succeeds
  links_outlive_role,  // a primary that becomes a replica keeps its links
  no_horizon,          // a link that was evicted from the table counts as one without writes
  bare_snapshot,       // a snapshot without a table does not raise the horizon
  large_is_absent,     // a reply that was too large to record counts as not executed
  any_history,         // the replication ID is not compared
  loss_hidden,         // a client whose answered write was lost is resumed
  resume_skips_gate,   // recorded frames are sent before they are committed
  multi_forgotten,     // an open transaction is not queued again
  always_refuse,       // every client with a request in flight is disconnected
  login_recorded,      // a frame with a password is recorded
  released_early,      // a delivery also deletes the receipts of later frames
  messages_skipped,    // a resumed subscriber does not get what it has missed
  no_alias,            // a link with deferred receipts is welcomed with the real replication ID
  no_handover,         // a planned failover does not hand the table over
  no_withdrawal,       // the replicas do not learn that receipts are deferred again
  always_quiet,        // a message does not end the quiet period
};

struct Settings {
  bool strict = false;
  bool rough = false;
  bool deferred = false;  // proxy-receipts no
  bool trunks = false;
  Mistake mistake = Mistake::none;
};

struct Outcome : BasicOutcome {
  uint64_t failovers = 0, resumes = 0, recorded_frames = 0, repeated_messages = 0, waits = 0, disconnects = 0,
           rejections = 0, abridged = 0;
};

Outcome run_world(uint64_t seed, const Settings& settings, bool traced);

// --- The parts, for world.cc and model_node.cc.

using sentinel::proxy::ProxiedClient;

// The first byte of a request, which is one line.
enum Request : char {
  kPush = 'p',
  kLargePush = 'P',  // its reply is too large for a receipt
  kPop = 'o',
  kBlockingPop = 'b',
  kRead = 'r',
  kLargeRead = 'R',
  kPublish = 'u',
  kSelect = 's',
  kLogin = 'a',
  kSubscribe = 'c',
  kMulti = 'm',
  kExec = 'x',
  kEndless = 'e',  // its primary names it, and serves no more
  kFatal = 'f',    // its primary dies without a notice
};

inline bool is_quick(char request) {
  return request != kEndless && request != kFatal && request != kExec && request != kLargeRead;
}

// What a request met when it was executed. The reply on the wire is its index in World::replies.
struct Reply {
  size_t request = 0;
  bool wrote = false, rejected = false;
  std::vector<size_t> own_writes;
  int db = 0, queued = -1;
  bool logged_in = false;
  size_t length = 0;  // of the stream that it depends on
  uint64_t last_entry = 0;
  uint64_t executed_at = 0;
  size_t direct_writes = 0;
  std::string value = {};  // of a large read
};

// One transaction of the replication stream. Entry i spans the offsets from 2i to 2i + 2.
struct Entry {
  struct Write {
    int client;  // -1: the direct one
    size_t request;
    int db, change;
  };
  uint64_t id = 0;
  std::vector<Write> writes = {};
  std::vector<uint64_t> messages = {};
  std::string abridged = {}, receipt = {};
  std::string deliveries = {};
  bool logged = true;                                    // the AOF has the receipt
  std::optional<std::string> handover = {}, quiet = {};  // the bodies of these records
};

class ModelNode;
class World;

// Either end may close it, and what is on its way may still arrive.
struct Connection {
  int client = 0;
  ModelNode* node = nullptr;
  std::string up, down;
  bool proxy_open = true, node_open = true;

  // At the proxy. On a trunk, `up` and `down` are the node's side of the channel.
  std::string& proxy_output() { return trunk == nullptr ? up : to_trunk; }
  std::string& proxy_input() { return trunk == nullptr ? down : from_trunk; }
  bool seems_closed() const { return trunk == nullptr ? !node_open : channel_reset; }
  ModelTrunk* trunk = nullptr;
  std::string to_trunk, from_trunk;
  bool channel_reset = false;

  // At the node.
  std::optional<link::NodeEnd> end;
  RunId history;
  std::optional<int64_t> resumed_from;
  std::string input, payload;
  struct Output {
    size_t needs;  // the length of the stream that must be committed
    std::string bytes;
    uint64_t number;
  };
  std::deque<Output> output;
  size_t needs = 0;
  uint64_t sent_frames = 0;
  int db = 0, queued = -1;
  bool logged_in = false, subscribed = false, closing = false;
};

class ModelNode {
 public:
  explicit ModelNode(World& world);

  void append(const Entry& entry);
  void become_primary();
  void restart(size_t length);
  void follow(const ModelNode& source, bool full, bool bare);
  void evict();
  void hand_over();
  void withdraw_handover();
  void begin_quiet_period();

  void take_deliveries(std::string_view deliveries);
  void receive(Connection& connection);
  void execute_batch(Connection& connection);
  void send(Connection& connection);
  void heartbeat(Connection& connection);
  void publish(Entry& entry, uint64_t message);
  int length(int db) const;

  bool primary = false, stuck = false;
  RunId id;
  History history;  // without its offsets
  size_t fork = 0;
  std::vector<Entry> stream;

 private:
  int64_t offset() const { return 2 * static_cast<int64_t>(stream.size()); }
  void open(Connection& connection);
  std::expected<node::Resumption, link::Refusal> judge(link::Claim claim);
  void finish_replay(Connection& connection);
  bool execute(Connection& connection, std::string_view line, Entry& envelope);
  bool take_rejection(Connection& connection, std::string_view line);
  void seal(Connection& connection, Entry& envelope, bool for_reads = false);
  std::string large_value(const Entry& envelope) const;
  void close_frame(Connection& connection, bool always);
  void queue_frame(Connection& connection);
  std::string distorted(link::Receipt receipt, const Connection& connection) const;
  std::vector<size_t> writes_of(int client, const Entry& envelope) const;
  void close_links();
  bool defers() const;
  void load_other_records();

  World& world_;
  std::shared_ptr<link::FrameBudget> budget_ = std::make_shared<link::FrameBudget>();
  link::ReceiptAssembler assembler_;
  node::ReceiptTable receipts_;
  node::RecentMessages messages_;
  size_t snapshot_length_ = 0;
  std::string snapshot_, snapshot_handovers_, snapshot_quiet_;
  node::DeferredReceipts deferred_;
  node::QuietPeriod quiet_;
};

class World final : public Simulation {
 public:
  World(uint64_t seed, const Settings& settings, bool traced);
  Outcome run();

  bool makes(Mistake mistake) const { return settings.mistake == mistake; }
  uint64_t fresh() { return ++count_; }
  // Takes a piece from the front of `pipe`; often all of it.
  std::string take_piece(std::string& pipe);
  void took_down(const Connection& connection, size_t request, bool named);

  const Settings settings;
  const bool wide_windows = chance(0.5);
  Outcome outcome;
  std::vector<Reply> replies;
  std::deque<Connection> connections;
  std::map<RunId, size_t> commits;  // by replication ID: the length of the stream
  std::set<int> without_messages;   // clients whose missed messages a node no longer had

 private:
  struct Client {
    explicit Client(Instant now) : core(now) {}
    struct Expected {
      char request;
      int db, queued;
      bool logged_in;
    };
    ProxiedClient core;
    std::optional<sentinel::proxy::Drain> drain;
    Connection* connection = nullptr;
    std::string unsent, received;
    std::vector<Expected> program;
    size_t answered = 0, direct_writes = 0;
    std::vector<size_t> writes;
    std::optional<uint64_t> subscribed_at;
    std::set<uint64_t> messages;
    RunId history;  // of its last link
    // So many requests had been begun when it came to each of the last new primaries, the latest first.
    std::array<size_t, 2> resent{};
    std::set<size_t> named;  // requests
    bool lost_while_streaming = false;
    bool was_linked = false, ended = false;
    bool done() const { return ended || answered == program.size(); }
  };

  void write_program(Client& client);
  void proxy_step();
  void open_channel(Connection& connection);
  void carry_trunks();
  void follow_state(Client& client);
  void read_replies(Client& client);
  void check(Client& client, const Reply& reply);
  void check_message(Client& client, uint64_t message);
  void check_disconnect(Client& client);
  bool has_all_messages(const Client& client) const;
  int number_of(const Client& client) const { return static_cast<int>(&client - clients_.data()); }

  void node_step() { serve(true); }
  void late_input() { serve(false); }
  void serve(bool proxy_open);
  void replicate();
  void direct_write();
  void heartbeat();
  void report_deliveries();
  void hear() { named_ = leader_; }

  void take_over();
  void begin_drain();
  void check_drained(const Client& client);

  void cut_link();
  void run_out_of_memory();
  void leave(Client& client, bool switched);
  bool may_switch();
  void replace_stuck_primary();
  void failover();
  void restart_primary();
  void add_record();
  void full_sync();
  void evict();

  ModelNode& any_node() { return nodes_[random().below(nodes_.size())]; }
  Client& any_client() { return clients_[random().below(clients_.size())]; }

  uint64_t count_ = 0;
  std::deque<ModelNode> nodes_;
  ModelNode *leader_, *named_;  // the newest primary, and the one that the proxy has heard of
  std::vector<Client> clients_;
  std::deque<ModelTrunk> trunks_;
  std::map<const ModelNode*, ModelTrunk*> current_trunks_;
  std::vector<Entry> committed_;
  std::set<RunId> crashed_;  // replication IDs that ended without a handover
  std::string deliveries_;   // on their way to the primary
  bool healed_ = false;
};

}  // namespace holdfast::simulation::proxy
