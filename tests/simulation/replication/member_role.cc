// A simulated node's side of the RoleMachine: the process and the commands that drive the machine, and the host, links
// and state file that it acts on. This corresponds to node/io/role, and makes no decision about the role.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "tests/simulation/replication/member.h"
#include "tests/simulation/replication/world.h"

namespace holdfast::replication_simulation {

using namespace node;

// --- The process.

void Member::boot() {
  role_.configure();
  role_.start(disk_.follows ? std::optional(address_of(*disk_.follows)) : std::nullopt);
  leads_ = !is_replica();
  data_ = disk_.data;
  if (const auto& position = disk_.position) {
    role_.restore(*position);
    if (leads_) {
      if (world_.faults().keep_id_over_restart) stream_.change_id(position->id);
      former_until_ = position->offset;
      world_.history().branch(stream_.id(), position->id, position->offset, data_.digest());
    }
    check_against_history("the start from its files");
  }
  role_.loaded(!disk_.position_lost, std::exchange(disk_.origin, DataOrigin::own));
  if (role_.recovering()) ++world_.outcome().recoveries;
}

void Member::save() {
  disk_.data = data_;
  disk_.position = role_.saved_position();
  disk_.position_lost = false;
}

// --- Commands.

// The command's handler refuses REPLICAOF during a FAILOVER. After -LOADING, the operator tries again.
void Member::replicaof(std::optional<size_t> primary) {
  if (role_.failing_over()) return;
  after_load_.reset();
  const auto check = [&](const auto& done) {
    if (done) return;
    if (done.error().text.starts_with("LOADING")) return void(after_load_.emplace(primary));
    world_.fail("member {} refuses REPLICAOF: {}", index_, done.error().text);
  };
  primary ? check(role_.replicaof(kHost, address_of(*primary).port)) : check(role_.replicaof_no_one());
}

void Member::fail_over(const FailoverRequest& request) {
  std::vector<std::string> arguments;
  if (request.target) arguments = {"TO", request.target->host, std::to_string(request.target->port)};
  if (request.timeout) arguments.insert(arguments.end(), {"TIMEOUT", std::to_string(request.timeout->count())});
  if (request.force) arguments.emplace_back("FORCE");
  if (!role_.failover(std::vector<std::string_view>(arguments.begin(), arguments.end()))) return;
  failover_began_ = world_.now();
  forced_from_ = request.force ? failover_began_ + *request.timeout : Instant::max();
  if (world_.faults().hand_over_unasked) after(Nanos(1), [this] { role_.replconf_received(); });
}

// After epoch 0, the sentinel stays connected, so that a replica would hold for a minute.
void Member::join(const RunId& group, uint64_t epoch, const RunId& branch) {
  constexpr uint64_t kSentinelConnection = UINT64_MAX;
  const std::string order = fmt::format("SLAVEOF GROUP {} {} {} group -", group.view(), epoch, branch.view());
  const ProtocolReply reply = role_.obey(split(order, ' '));
  if (reply.text != "OK") return world_.fail("member {} refuses GROUP: {}", index_, reply.text);
  if (epoch == 0) return;
  role_.heard_hello(kSentinelConnection, format_hello({{"sentinel", 1}, group, epoch, "group", {"primary", 1}, epoch}));
}

void Member::restore(const DataSet& backup) {
  data_ = backup;
  role_.data_replaced();
  role_.restore_saved();
  former_until_ = -1;
  world_.history().begin(stream_.id(), stream_.offset(), data_.digest());
}

void Member::abort_failover() {
  const std::string_view arguments[] = {"ABORT"};
  (void)role_.failover(arguments);  // fails if there is no FAILOVER to abort
}

// Adds the obstacles that Admission adds in a real node.
bool Member::accepts_writes() {
  return role_.write_status(world_.now())
      .add(Obstacle::loading, loading_)
      .add(Obstacle::read_only, is_replica() && !role_.recovering())
      .add(Obstacle::paused, writes_paused_)
      .accepted();
}

// Shows a PSYNC to the machine. Returns false if the machine has replied, so that the request must not be served.
bool Member::admit_psync(Session& session, std::span<const std::string_view> argv) {
  const bool was_replica = is_replica();
  const RunId former = stream_.id();
  const Endpoint address = address_of(table_.enter(session.wire, kHost).port);
  if (const auto reply = role_.psync({session.wire, address, session.attached}, argv)) {
    session.text += fmt::format("{}{}\r\n", reply->kind == ProtocolReply::Kind::error ? '-' : '+', reply->text);
    return false;
  }
  if (was_replica && !is_replica()) check_takeover(session, {former, parse_int64(argv[2]).value_or(0) - 1});
  return true;
}

// A handover that was not forced loses no write, unless this node has lost data since the handover began.
void Member::check_takeover(const Session& session, const HistoryPosition& end) {
  const Member* from = world_.peer(session.wire, *this);
  if (!from || !from->handed_over_whole_ || from->role_.failover_state() != FailoverState::in_progress) return;
  if (data_since_ >= from->failover_began_ || world_.history().digest_at(end.id, end.offset) == data_.digest()) return;
  world_.fail("member {} takes over at {} without all that was written until {}", index_, stream_.offset(), end.offset);
}

// --- RoleHost.

// The writes of a primary without a stream leave no trace, so its history begins only when a stream starts.
void Member::role_changed(bool replica) {
  const bool led = std::exchange(leads_, !replica);
  if (replica) {
    if (led) world_.history().begin(stream_.id(), stream_.offset(), data_.digest());
    handed_over_whole_ = world_.now() < forced_from_;
    return;
  }
  former_until_ = stream_.offset();
  if (stream_.active()) world_.history().branch(stream_.id(), stream_.id2(), former_until_, data_.digest());
}

void Member::primary_changed(const std::optional<Endpoint>& primary) {
  follows_ = primary ? std::optional<size_t>(primary->port) : std::nullopt;
}

// The files change only in save(), so this is just traced.
void Member::identity_changed(const Replication::SavedPosition& position) {
  world_.note(index_, "is at {}:{}", position.id.view().substr(0, 6), position.offset);
}

// As in a real node, the pause also holds back the stream from the new primary.
void Member::pause_writes(std::optional<Instant> until) {
  const bool was_paused = std::exchange(writes_paused_, until.has_value());
  if (writes_paused_ || !was_paused) return;
  if (is_replica()) ++world_.outcome().failovers;
  after(Nanos(0), [this] { process_primary(); });
}

// --- RoleLinks.

RoleLinks::Link Member::link() const {
  return {.state = machine_.state(), .loading = loading_, .last_io = machine_.last_io()};
}

void Member::start_link(const Endpoint& primary) {
  if (loading_) return world_.fail("member {} starts a link while a full sync is loading", index_);
  if (role_.recovering()) ++world_.outcome().recovery_links;
  run([&](LinkActions& actions) { machine_.start(primary, world_.now(), actions); });
}

void Member::stop_link() {
  if (loading_) return world_.fail("member {} stops its link while a full sync is loading", index_);
  run([&](LinkActions& actions) { machine_.stop(actions); });
}

bool Member::kill_primary_link() {
  if (primary_wire_ == 0 || machine_.loading()) return false;
  run([&](LinkActions& actions) { machine_.connection_lost(world_.now(), "killed", actions); });
  return true;
}

bool Member::abandon_load() {
  if (loading_ && replaces_data_) return false;
  loading_ = false;
  ++load_number_;
  return true;
}

void Member::retry_load_soon() {
  run([&](LinkActions&) { machine_.retry_load_soon(world_.now()); });
}

std::vector<ReplicaRow> Member::replicas() const {
  std::vector<ReplicaRow> rows = table_.rows(world_.now());
  if (world_.faults().hand_over_unasked) {
    for (ReplicaRow& row : rows) row.offset = stream_.offset();
  }
  return rows;
}

void Member::disconnect_replicas(std::string_view) {
  if (!world_.faults().keep_replicas_on_new_id) drop_replicas();
}

void Member::start_timer(Timer timer, Nanos delay, std::function<void()> due) {
  after(delay, [this, timer, number = ++timer_numbers_[timer], due = std::move(due)] {
    if (number != timer_numbers_[timer]) return;
    due();
    pump_all();
  });
}

void Member::report(const Notice& notice) { world_.note(index_, "{}", notice.text); }

// --- StateStore.

std::optional<std::string> Member::read(const std::string& path) {
  return path.ends_with(".state") && !world_.faults().lose_record ? disk_.state : std::nullopt;
}

// Like StateWriter, this creates the file at once. A crash can lose any later change.
void Member::write(const std::string&, std::string text) {
  unwritten_state_ = std::move(text);
  if (!disk_.state) return void(finish());
  after(world_.between(1, 200), [this] { (void)finish(); });
}

Result<> Member::finish() {
  if (unwritten_state_) disk_.state = std::exchange(unwritten_state_, std::nullopt);
  return {};
}

}  // namespace holdfast::replication_simulation
