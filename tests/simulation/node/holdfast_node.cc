#include "tests/simulation/node/holdfast_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

// Owns the node's sockets. It continues to run while the process is stalled, and queues their events in order.
class HoldfastNode::Kernel final : public SocketProcess {
 public:
  explicit Kernel(HoldfastNode& node) : node_(node) {}

  void accepted(Connection connection, size_t from) override {
    deliver([=, this](Running& running) { running.replicas.accepted(connection, node_.world_.node(from)); });
  }
  void opened(Connection connection) override {
    deliver([=](Running& running) {
      if (running.link.uses(connection)) running.link.opened();
    });
  }
  void ended(Connection connection, bool /*refused*/) override {
    deliver([=](Running& running) {
      running.link.uses(connection) ? running.link.ended() : running.replicas.ended(connection);
    });
  }
  void received(Connection connection, const Bytes& bytes) override {
    deliver([=](Running& running) {
      running.link.uses(connection) ? running.link.received(*bytes) : running.replicas.received(connection, *bytes);
    });
  }
  void process_crashed(bool with_host) {
    mark_crashed(with_host);
    queue_.clear();
    node_.world_.sockets().crashed(*this);
  }

 private:
  template <class Event>
  void deliver(Event event) {
    if (queue_.empty() && node_.is_running(node_.world_.now())) {
      event(*node_.running_);
      return node_.end_turn();
    }
    queue_.emplace_back(std::move(event));
    node_.execute(node_.world_.events(), node_.incarnation, [this] {
      for (; !queue_.empty(); queue_.pop_front()) {
        queue_.front()(*node_.running_);
        node_.end_turn();
      }
    });
  }

  HoldfastNode& node_;
  std::deque<std::function<void(Running&)>> queue_;
};

// --- The process.

HoldfastNode::HoldfastNode(NodeWorld& world, size_t index, Persistence persistence, std::unique_ptr<NodeFault> fault)
    : world_(world), persistence_(persistence), fault_(std::move(fault)), kernel_(std::make_unique<Kernel>(*this)) {
  up = kernel_->up = false;
  host = kernel_->host = index;
  address = {fmt::format("10.0.0.{}", index), config_.port};
  world.sockets().add(kernel_.get());
  config_.cache = persistence == Persistence::none;
  config_.has_log = persistence >= Persistence::aof;
  config_.syncs_each_write = persistence == Persistence::aof_always;
  config_.directory = "/data";
  config_.timeout = Seconds(10);  // a handshake with a host that has vanished must end well before a history does
  config_.ping_period = Seconds(3);
  config_.diskless_delay = Seconds(0);
  (void)files_.make_directory(config_.directory);
  if (config_.has_log) disk_.aof.emplace();
}

HoldfastNode::~HoldfastNode() = default;

HoldfastNode::Running::Running(HoldfastNode& node)
    : run_id(RunId::random(node.random_)),
      stream(RunId::random(node.random_), node.config_.backlog_size_bytes),
      member_file(node.disk_.states, node.config_),
      role({node.world_.clock(), node.random_, node.files_, node.config_, stream, node, node, member_file}),
      link(node, node.config_, node.acts_as_redis ? nullptr : &role.source_judge()),
      replicas(node) {}

void HoldfastNode::start() {
  world_.note("{} starts at {}", name(), address.host);
  config_.announce_ip = address.host;
  if (acts_as_redis || fault_->has(ReplicationBug::loses_its_state_file)) disk_.states.files.clear();
  mark_started();
  kernel_->mark_started();
  stalled_until = Instant{};
  fault_->before_start(*this);
  random_ = SeededRandom(world_.random().next());
  running_ = std::make_unique<Running>(*this);
  running_->data_since = world_.now();
  random_ = SeededRandom(fault_->seed_of_voter_id(*this, random_.next()));
  role().configure();
  random_ = SeededRandom(world_.random().next());
  role().start(disk_.primary);
  load();
  in_turn_after(Seconds(1), [this] { each_second(); });
  fault_->after_start(*this);
  end_turn();
  if (const auto order = std::exchange(late_order, std::nullopt)) {
    obey(*order);
    rewrite_config();
  }
}

void HoldfastNode::crash(Crash how, bool with_host) {
  fault_->before_crash(*this);
  stop_site();
  const bool had_durable_vote = is_kept();
  if (disk_.aof) disk_.aof->crash(how == Crash::power);
  world_.crashing(*this, had_durable_vote);
  mark_crashed(with_host);
  kernel_->process_crashed(with_host);
  running_.reset();
  if (!with_host) world_.server_vanished(*this);
  clients.clear();
  if (how == Crash::power) memory_.erase();
}

void HoldfastNode::set_strict(bool on) {
  const bool appends_marker = list() != nullptr;
  config_.strict = on;
  running_->waiting.clear();  // switching the mode off releases them, without any guarantee
  role().configure();
  if (appends_marker) add_marker(0, stream().offset());
  end_turn();
}

void HoldfastNode::each_second() {
  forget_closed_clients();
  running_->replicas.each_second();
  in_turn_after(Seconds(1), [this] { each_second(); });
}

void HoldfastNode::in_turn_after(Nanos delay, std::function<void()> action) {
  after(world_.events(), delay, [this, action = std::move(action)] {
    action();
    end_turn();
  });
}

void HoldfastNode::start_timer(Timer timer, Nanos delay, std::function<void()> due) {
  uint64_t& number = running_->timers[static_cast<size_t>(timer)];
  in_turn_after(delay, [&number, meant = ++number, due = std::move(due)] {
    if (number == meant) due();
  });
}

void HoldfastNode::end_turn() {
  flush_aof();
  role().strict().end_turn();
  flush_aof();  // a real node does this in its next turn
  running_->replicas.end_turn();
  running_->link.end_turn();
  if (const auto checked = role().check_invariants(); !checked) world_.fail("{}: {}", name(), checked.error().text);
  world_.histories().check(*this);
  world_.turn_ended(*this);
  for (const Write& write : running_->released) world_.acknowledged(*this, write);
  running_->released.clear();
  fault_->after_turn(*this);
}

// --- Writes and the reply gate.

// A client whose write would be delayed tries again later.
bool HoldfastNode::takes_writes() {
  if (!is_running(world_.now()) || is_paused() || running_->aof_has_failed) return false;
  if (role().is_replica() && !role().recovering()) return false;
  using enum node::Obstacle;
  const node::WriteStatus status = role().write_status(world_.now());
  return !status.refused() && !status.has(fenced, draining, recovering);
}

void HoldfastNode::write_nothing(uint64_t newest_epoch) {
  if (fault_->confirms_unchanged_write()) role().strict().confirm();
  role().strict().end_turn();
  running_->waiting.push_back(
      {.entry = {.epoch = epoch_of(entries())}, .needs = role().strict().changes_end(), .unchanged_in = newest_epoch});
  release_replies();
  end_turn();
}

node::WriteStatus HoldfastNode::write_status() {
  return role().write_status(world_.now()).add(node::Obstacle::paused, is_paused());
}

int64_t HoldfastNode::gate_offset() {
  role().strict().end_turn();
  return role().strict().changes_end();
}

// A few consecutive writes share a database, so that a replica often continues a stream without a SELECT.
void HoldfastNode::feed(uint64_t number, bool in_transaction) {
  if (role().failing_over()) world_.fail("{} accepts a write during its FAILOVER", name());
  world_.histories().check(*this);  // This turn may have begun a history.
  const int db = static_cast<int>(number / 8 % 2);
  const std::string text = std::to_string(number), padding(number % 10 == 0 ? strain.padding : 0, 'p');
  const std::string_view multi[] = {"MULTI"}, set[] = {"SET", text, padding}, exec[] = {"EXEC"};
  stream().feed({.db = db, .argv = in_transaction ? std::span<const std::string_view>(multi) : set});
  const int64_t open_from = stream().offset();
  if (in_transaction) {
    stream().feed({.db = db, .argv = set});
    stream().feed({.db = db, .argv = exec});
  }
  add_write(number, db);
  world_.histories().wrote(*this, open_from);
}

void HoldfastNode::append(uint64_t number) { feed(number, false); }

void HoldfastNode::write(uint64_t number) {
  feed(number, number % 5 == 0);
  running_->waiting.push_back({entries().size() - 1, entries().back(), gate_offset()});
  release_replies();
  end_turn();
}

void HoldfastNode::add_write(uint64_t number, int db) {
  running_->data.push_back(next_write(entries(), number, db, stream().offset()));
  running_->records = true;
  ++running_->changes;
}

void HoldfastNode::add_marker(uint64_t epoch, int64_t end) {
  if (epoch != epoch_of(entries())) running_->data.push_back({epoch, 0, end, digest_of(entries())});
}

void HoldfastNode::wait_for_copies(bool on) {
  running_->gated = on;
  if (on) running_->committed = 0;
  release_replies();
}

void HoldfastNode::copies_have(int64_t offset) {
  running_->committed = fault_->committed(*this, offset);
  if (role().is_replica()) world_.allows_reads(*this, offset);
  release_replies();
}

void HoldfastNode::release_replies() {
  Running& gate = *running_;
  while (!gate.waiting.empty() && has_passed_gate(gate.waiting.front().needs)) {
    gate.released.push_back(gate.waiting.front());
    gate.waiting.pop_front();
  }
}

size_t HoldfastNode::disconnect_waiting() { return std::exchange(running_->waiting, {}).size(); }

// --- The links.

void HoldfastNode::send(Connection connection, std::string bytes) {
  world_.sockets().send(connection, host, std::make_shared<const std::string>(std::move(bytes)));
}

node::RoleLinks::Link HoldfastNode::link() const {
  const node::PrimaryLinkMachine& machine = running_->link.machine();
  return {.state = machine.state(), .loading = machine.loading(), .last_io = machine.last_io()};
}

void HoldfastNode::stop_link() {
  if (fault_->stops_link(*this)) running_->link.stop();
}

void HoldfastNode::disconnect_replicas(std::string_view reason) {
  if (reason.ends_with("ID changed") && fault_->has(ReplicationBug::keeps_its_replicas)) return;
  running_->replicas.disconnect_all();
}

void HoldfastNode::role_changed(bool replica) {
  if (!replica) running_->forked_at = stream().offset();
}

std::vector<RunId> HoldfastNode::online_voters() {
  running_->replicas.disconnect_syncing();
  return running_->replicas.online_copies();
}

void HoldfastNode::tell_sentinels(const std::string& message) { world_.tell_sentinels(*this, message); }

std::optional<Nanos> HoldfastNode::silence_of(uint64_t connection) const {
  const auto sentinel = running_->sentinels_heard.find(connection);
  if (sentinel != running_->sentinels_heard.end()) return world_.now() - sentinel->second;
  return running_->replicas.silence_of(connection);
}

void HoldfastNode::ask_role(const Endpoint& other, Answered done) {
  in_turn_after(2 * world_.network().delay(), [this, other, done = std::move(done), meant = ++running_->questions] {
    if (running_->questions != meant) return;
    const HoldfastNode* asked = world_.node_at(other);
    if (asked == nullptr || !asked->is_running(world_.now()) || !world_.network().connected(host, asked->host)) {
      return done(fail("it does not reply"));
    }
    using Type = resp::Reply::Type;
    std::vector<resp::Reply> replies{{Type::array}, {Type::bulk, asked->info()}};
    replies.front().items.push_back({Type::bulk, asked->role_reply().elements.front().text});
    done(std::span<const resp::Reply>(replies));
  });
}

// --- Reports.

void HoldfastNode::start_site(bool complete) { world_.site_started(*this, complete); }

void HoldfastNode::stop_site() { world_.site_stopped(*this); }

const node::VoterList* HoldfastNode::list() const {
  return is_strict_member() && role().strict().voters() ? &*role().strict().voters() : nullptr;
}

void HoldfastNode::report(const Notice& notice) { world_.note("{}: {}", name(), notice.text); }

std::string HoldfastNode::summary() const {
  if (!up) return name() + " is down";
  std::string text = role().info();
  std::erase(text, '\r');
  std::ranges::replace(text, '\n', ' ');
  return fmt::format("{}: {} writes, follows '{}' ({}); {}", name(), count_writes(entries()), role().primary().host,
                     node::link_state_name(link().state), text);
}

}  // namespace holdfast::simulation
