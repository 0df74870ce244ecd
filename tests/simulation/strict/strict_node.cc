#include "tests/simulation/strict/strict_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "node/role/replication_info.h"
#include "tests/simulation/strict/strict_world.h"

namespace holdfast::simulation {

using node::ProtocolReply;
using sentinel::Reply;

// Owns the node's sockets. It continues to run while the process is stalled, and queues their events in order.
class StrictNode::Kernel final : public SocketProcess {
 public:
  explicit Kernel(StrictNode& node) : node_(node) {}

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

  StrictNode& node_;
  std::deque<std::function<void(Running&)>> queue_;
};

// --- The process.

StrictNode::StrictNode(StrictWorld& world, size_t index, bool has_aof, bool syncs_always,
                       std::unique_ptr<NodeFault> fault)
    : world_(world), fault_(std::move(fault)), kernel_(std::make_unique<Kernel>(*this)) {
  host = kernel_->host = index;
  address = {fmt::format("10.0.0.{}", index + 1), config_.port};
  world.sockets().add(kernel_.get());
  config_.strict = true;
  config_.has_log = has_aof;
  config_.syncs_each_write = syncs_always;
  config_.announce_ip = address.host;
  config_.directory = "/data";
  config_.timeout = Seconds(10);  // a handshake with a host that has vanished must end well before a history does
  (void)disk_.files.make_directory(config_.directory);
  if (has_aof) disk_.aof.emplace();
}

StrictNode::~StrictNode() = default;

StrictNode::Running::Running(StrictNode& node)
    : run_id(RunId::random(node.random_)),
      stream(RunId::random(node.random_), node.config_.backlog_size_bytes),
      member_file(node.disk_.states, node.config_),
      role({node.world_.clock(), node.random_, node.disk_.files, node.config_, stream, node, node, member_file}),
      link(node, node.config_, role.source_judge()),
      replicas(node) {}

void StrictNode::start() {
  mark_started();
  kernel_->mark_started();
  stalled_until = Instant{};
  fault_->before_start(*this);
  random_ = SeededRandom(world_.random().next());
  running_ = std::make_unique<Running>(*this);
  random_ = SeededRandom(fault_->seed_of_voter_id(*this, random_.next()));
  role().configure();
  random_ = SeededRandom(world_.random().next());
  role().start(disk_.primary);
  if (disk_.aof && !disk_.aof->on_disk().id.is_zero()) {
    running_->data = disk_.aof->entries();
    running_->recorded = disk_.aof->on_disk().offset;
    role().restore({disk_.aof->on_disk().id, disk_.aof->on_disk().offset});
  }
  role().loaded(true);
  fault_->after_start(*this);
  end_turn();
  if (const auto order = std::exchange(late_order_, std::nullopt)) {
    obey(*order);
    rewrite_config();
  }
}

void StrictNode::crash(Crash how, bool with_host) {
  fault_->before_crash(*this);
  mark_crashed(with_host);
  kernel_->process_crashed(with_host);
  running_.reset();
  how == Crash::power ? disk_.files.crash() : disk_.files.restart();
  if (disk_.aof) disk_.aof->crash(how == Crash::power);
}

void StrictNode::set_strict(bool on) {
  const bool appends_marker = list() != nullptr;
  config_.strict = on;
  running_->waiting.clear();  // switching the mode off releases them, without any guarantee
  role().configure();
  if (appends_marker) add_marker(0, stream().offset());
  end_turn();
}

StrictNode::Files StrictNode::take_files() {
  Files files{.states = std::exchange(disk_.states.files, {}), .aof = disk_.aof, .primary = disk_.primary};
  for (const std::string& path : disk_.files.paths()) {
    files.plain[path] = disk_.files.content(path);
    (void)disk_.files.remove(path);
  }
  (void)disk_.files.sync_directory(config_.directory);
  if (disk_.aof) disk_.aof.emplace();
  late_order_.reset();
  return files;
}

void StrictNode::wipe() { take_files(); }

// The other group has the same name and has had more failovers.
void StrictNode::lend_address() {
  own_files_ = take_files();
  disk_.primary.reset();
  start();
  const RunId sentinel = RunId::random(random_);
  const GroupRecord record{.epoch = 1000, .voters = {copy()}, .keepers = {sentinel}};
  for (const Words& words :
       {Words{"SLAVEOF", "FENCE", "1000", sentinel.str()},
        Words{"SLAVEOF", "NO", "ONE", "1000", sentinel.str(), text_of(position()), text_of(record)},
        Words{"SLAVEOF", "GROUP", "-", "1000", stream().id().str(), "g", "-"}}) {
    const ProtocolReply reply = role().obey(std::vector<std::string_view>(words.begin(), words.end()));
    if (reply.kind == ProtocolReply::Kind::error) world_.fail("the stranger cannot start: {}", reply.text);
  }
  end_turn();
}

void StrictNode::return_address() {
  take_files();
  Files own = *std::exchange(own_files_, std::nullopt);
  for (auto& [path, content] : own.plain) disk_.files.put(path, std::move(content));
  disk_.states.files = std::move(own.states);
  disk_.aof = std::move(own.aof);
  disk_.primary = own.primary;
}

void StrictNode::in_turn_after(Nanos delay, std::function<void()> action) {
  after(world_.events(), delay, [this, action = std::move(action)] {
    action();
    end_turn();
  });
}

void StrictNode::start_timer(Timer timer, Nanos delay, std::function<void()> due) {
  uint64_t& number = running_->timers[static_cast<size_t>(timer)];
  in_turn_after(delay, [&number, meant = ++number, due = std::move(due)] {
    if (number == meant) due();
  });
}

void StrictNode::end_turn() {
  flush_aof();
  role().strict().end_turn();
  flush_aof();  // a real node does this in its next turn
  running_->replicas.end_turn();
  running_->link.end_turn();
  inspect();
  fault_->after_turn(*this);
}

void StrictNode::inspect() {
  if (!is_member()) return;
  Invariants& invariants = world_.invariants();
  Running& running = *running_;
  invariants.check_copy(*this);
  if (const node::VoterList* voters = list()) {
    const uint64_t in_force = voters->record().version, published = voters->published().version;
    if (std::exchange(running.version_in_force, in_force) != in_force) invariants.in_force(voters->record());
    invariants.commits(*this, running.committed);
    if (std::exchange(running.version_published, published) != published) invariants.publishes(*this);
  }
  for (const Waiting& reply : running.released) {
    if (reply.unchanged_in) {
      invariants.confirms(*this, reply.write.epoch, *reply.unchanged_in);
      continue;
    }
    invariants.acknowledges(*this, reply.index, reply.write);
    world_.acknowledged();
  }
  running.released.clear();
}

// --- Writes and the reply gate.

// A client whose write would be held tries again later.
bool StrictNode::takes_writes() {
  // A primary that has just been switched on gives no guarantee yet.
  if (role().is_replica() || !is_member() || !role().strict().has_record()) return false;
  const node::WriteStatus status = role().write_status(world_.now());
  return !status.refused() && !status.has(node::Obstacle::fenced, node::Obstacle::draining);
}

void StrictNode::write_nothing() {
  if (fault_->confirms_unchanged_write()) role().strict().confirm();
  role().strict().end_turn();
  running_->waiting.push_back({.write = {.epoch = epoch_of(entries())},
                               .needs = role().strict().changes_end(),
                               .unchanged_in = world_.invariants().newest_epoch_with_commits()});
  release_replies();
  end_turn();
}

void StrictNode::write(uint64_t number) {
  if (number % 7 == 0) return write_nothing();
  const std::string text = std::to_string(number);
  const std::string_view argv[] = {"SET", text};
  stream().feed({.argv = argv});
  add_write(number);
  role().strict().end_turn();
  running_->waiting.push_back({entries().size() - 1, entries().back(), role().strict().changes_end()});
  release_replies();
  end_turn();
}

void StrictNode::add_write(uint64_t number) {
  running_->data.push_back({epoch_of(entries()), number, stream().offset()});
  running_->records = true;
}

void StrictNode::add_marker(uint64_t epoch, int64_t end) {
  if (epoch != epoch_of(entries())) running_->data.push_back({epoch, 0, end});
}

void StrictNode::wait_for_copies(bool on) {
  running_->gated = on;
  if (on) running_->committed = 0;
  release_replies();
}

void StrictNode::copies_have(int64_t offset) {
  running_->committed = fault_->committed(*this, offset);
  if (role().is_replica()) world_.invariants().allows_reads(*this, offset);
  release_replies();
}

void StrictNode::release_replies() {
  Running& gate = *running_;
  while (!gate.waiting.empty() && (!gate.gated || gate.waiting.front().needs <= gate.committed)) {
    gate.released.push_back(gate.waiting.front());
    gate.waiting.pop_front();
  }
}

size_t StrictNode::disconnect_waiting() { return std::exchange(running_->waiting, {}).size(); }

// --- The disk.

Aof::Place StrictNode::place() const {
  const node::ReplicationLog& stream = running_->stream;
  return stream.active() ? Aof::Place{stream.id(), stream.offset(), running_->recorded} : Aof::Place{};
}

Nanos StrictNode::sync_delay() { return std::max<Nanos>(world_.sync_time(), disk_.busy_until - world_.now()); }

// Syncs overlap, and they complete even while the process is stalled.
void StrictNode::flush_aof() {
  if (std::exchange(running_->records, false)) running_->recorded = stream().offset();
  const auto version = disk_.aof ? disk_.aof->append(entries(), place()) : std::nullopt;
  if (!version) return;
  world_.events().after(sync_delay(), [this, meant = incarnation, version = *version] {
    if (!is_alive(meant)) return;
    disk_.aof->synced(version);
    execute(world_.events(), meant, [this] {
      aof_synced();
      end_turn();
    });
  });
}

void StrictNode::aof_synced() {
  role().strict().aof_synced();
  running_->link.aof_synced();
}

// As in a real node, the AOF is turned off before the dataset is replaced, and rewritten afterwards.
void StrictNode::replace_data(Dataset data) {
  if (disk_.aof) {
    in_turn_after(sync_delay(), [this, rewrite = disk_.aof->begin_rewrite()] {
      running_->recorded = stream().offset();
      disk_.aof->end_rewrite(rewrite, entries(), place());
      aof_synced();
    });
    aof_synced();
  }
  running_->data = std::move(data);
}

std::optional<int64_t> StrictNode::durable_replication_offset() const {
  const bool whole = disk_.aof && !disk_.aof->rewriting() && role().state() != node::RoleState::loading;
  return fault_->durable(whole ? std::optional(disk_.aof->on_disk().offset) : std::nullopt, running_->stream.offset());
}

const std::optional<node::VoterState>& StrictNode::saved_voter() const {
  if (disk_.states.files == state_files_) return state_;
  state_files_ = disk_.states.files;
  test::MemoryStateStore store = disk_.states;
  node::MemberFile file(store, config_);
  file.load();
  return state_ = node::parse_voter_state(file.section(node::VoterState::kSection));
}

void StrictNode::save_voter(const node::VoterState& state) {
  node::MemberFile file(disk_.states, config_);
  file.load();
  (running_ ? running_->member_file : file).put_section(node::VoterState::kSection, text_of(state));
}

std::optional<DataPosition> StrictNode::position_on_disk() const {
  if (!disk_.aof || !saved_voter()) return std::nullopt;
  const int64_t offset = disk_.aof->on_disk().recorded;
  if (offset < saved_voter()->synced) world_.fail("{} claims to have synced more than its AOF has", name());
  const auto promise = saved_voter()->copy.at(offset);
  return promise ? std::optional(DataPosition{promise->marked, offset}) : std::nullopt;
}

void StrictNode::rewrite_config() {
  disk_.primary = role().is_replica() ? std::optional(role().primary()) : std::nullopt;
}

// --- The links.

void StrictNode::send(Connection connection, std::string bytes) {
  world_.sockets().send(connection, host, std::make_shared<const std::string>(std::move(bytes)));
}

node::RoleLinks::Link StrictNode::link() const {
  const node::PrimaryLinkMachine& machine = running_->link.machine();
  return {.state = machine.state(), .loading = machine.loading(), .last_io = machine.last_io()};
}

void StrictNode::stop_link() {
  if (fault_->stops_link(*this)) running_->link.stop();
}

bool StrictNode::abandon_load() {
  running_->link.abandon_load();
  return true;
}

std::vector<RunId> StrictNode::online_voters() {
  running_->replicas.disconnect_syncing();
  return running_->replicas.online_copies();
}

void StrictNode::tell_sentinels(const std::string& message) { world_.tell_sentinels(*this, message); }

// --- The sentinels' commands.

std::vector<Reply> StrictNode::serve(const sentinel::Request& request) {
  std::vector<Reply> replies, executed;
  bool queues = false;
  for (const Words& words : commands_of(request)) {
    if (words[0] == "MULTI") {
      queues = true;
      replies.push_back(Reply::status("OK"));
    } else if (words[0] == "EXEC") {
      queues = false;
      replies.push_back(Reply::array(std::exchange(executed, {})));
    } else if (words[0] == "ROLE") {
      replies.push_back(role_reply());
    } else {
      if (words[0] == "CONFIG") rewrite_config();
      (queues ? executed : replies).push_back(words[0] == "SLAVEOF" ? slaveof(words) : Reply::status("OK"));
      if (queues) replies.push_back(Reply::status("QUEUED"));
    }
  }
  return replies;
}

Reply StrictNode::slaveof(const Words& words) {
  if (is_stranger()) {
    world_.fail("a sentinel sends an order to the node of another group");
    return Reply::error("ERR not expected");
  }
  if (!role().takes_order(std::vector<std::string_view>(words.begin(), words.end()))) {
    const auto reply_to = [this](const auto& done) {
      end_turn();
      return done ? Reply::status("OK") : Reply::error(done.error().text);
    };
    if (words.size() != 3) return Reply::error("ERR wrong number of arguments for 'slaveof' command");
    if (words[1] == "NO") return reply_to(role().replicaof_no_one());
    return reply_to(role().replicaof(words[1], static_cast<uint16_t>(*parse_uint64(words[2]))));
  }
  // The power may fail just before or just after a promotion, and the order then reaches the next process as well.
  const bool unsynced = disk_.aof && disk_.aof->on_disk().offset < stream().offset();
  if (words[1] == "NO" && world_.loses_power(*this, unsynced ? 0.6 : 0.3)) {
    late_order_ = words;
    if (world_.chance(0.5)) return Reply::error("ERR no power");
  }
  const ProtocolReply reply = obey(words);
  return reply.kind == ProtocolReply::Kind::error ? Reply::error(reply.text) : Reply::status(reply.text);
}

ProtocolReply StrictNode::obey(const Words& words) {
  if (!is_member()) return fault_->NodeFault::obey(*this, words);
  const DataPosition before = position();
  const ProtocolReply reply = fault_->obey(*this, words);
  if (const auto order = order_in(words); order && reply.kind == ProtocolReply::Kind::status) {
    const auto* fence = std::get_if<node::FenceOrder>(&*order);
    if (fence != nullptr && role().strict().fenced() && role().strict().promised() == fence->epoch) {
      world_.invariants().fenced(copy(), fence->epoch, position());
    }
    if (const auto* promotion = std::get_if<node::PromoteOrder>(&*order)) {
      world_.begins(*this, before, *promotion);
      add_marker(promotion->epoch, list()->marker_end());
      running_->version_in_force = running_->version_published = promotion->record.version;
    }
  }
  end_turn();
  return reply;
}

void StrictNode::forget_keeper(const RunId& keeper) {
  if (list() == nullptr || list()->published().keepers.size() < 3) return;
  Words order = record_news(list()->published(), keeper);
  order.insert(order.end(), {"FORGET", keeper.str()});
  obey(order);
}

// --- Reports.

const node::VoterList* StrictNode::list() const {
  return is_member() && role().strict().voters() ? &*role().strict().voters() : nullptr;
}

void StrictNode::report(const Notice& notice) { world_.note("{}: {}", name(), notice.text); }

Reply StrictNode::role_reply() const {
  const node::RoleReport report = role().report();
  if (!report.replica) return Reply::array({Reply::bulk("master"), Reply::number(report.offset), Reply::array({})});
  return Reply::array({Reply::bulk("slave"), Reply::bulk(report.primary.host), Reply::number(report.primary.port),
                       Reply::bulk(std::string(node::link_state_name(report.link))), Reply::number(report.offset)});
}

std::string StrictNode::info() const {
  std::optional<node::ReplicaFacts> facts;
  if (role().is_replica()) {
    facts = {.primary = role().primary(), .link_up = role().link_up(), .read_offset = running_->stream.offset()};
    if (const auto since = running_->link.machine().down_since()) {
      facts->down_since_s = count_ms(world_.now() - *since) / 1000;
    }
  }
  return fmt::format(
      "# Server\r\nredis_version:7.0.15\r\nrun_id:{}\r\n# Persistence\r\naof_enabled:{}\r\n# Replication\r\n{}{}"
      "# Keyspace\r\ndb0:keys=1000,expires=0,avg_ttl=0\r\n",
      running_->run_id.view(), disk_.aof ? 1 : 0,
      node::replication_info(running_->stream, config_, facts, replicas(), 0), role().info());
}

std::string StrictNode::summary() const {
  if (!up) return name() + " is down";
  std::string text = role().strict().info();
  std::erase(text, '\r');
  std::ranges::replace(text, '\n', ' ');
  return fmt::format("{}: {} entries, kept {}, follows '{}' ({}); {}", name(), entries().size(), is_kept(),
                     role().primary().host, node::link_state_name(link().state), text);
}

}  // namespace holdfast::simulation
