#include "tests/simulation/cluster/replication.h"

#include <utility>

#include "node/replication/psync.h"
#include "tests/simulation/cluster/member.h"

namespace holdfast::cluster_simulation {

namespace {

constexpr Millis kTransferEnds{150}, kLoadEnds{200};  // from the start of a full sync
constexpr uint64_t kBacklogBytes = 16 * 1024;

}  // namespace

void Replication::begin_process() {
  stream_.emplace(RunId::random(simulation_.random()), kBacklogBytes);
  // This decides whether a restarted primary recovers its writes from this node before it asks it to take over.
  retry_pause_ = simulation_.between(20, simulation_.chance(0.5) ? 100 : 500);
}

void Replication::end_process() {
  stop_link();
  connections_.clear();
}

void Replication::write(uint64_t number) {
  constexpr std::string_view kCommand[] = {"INCR", "k"};
  stream_->feed({0, kCommand});
  record_position();
  member_.data.add(number, member_.data.position);
}

void Replication::record_position() {
  member_.data.position = stream_->active() ? Position({stream_->id(), stream_->offset()}) : std::nullopt;
}

void Replication::identity_changed() {
  record_position();
  if (node::RoleMachine* role = member_.role()) role->identity_changed();
}

// --- As a replica.

void Replication::start_link(const Endpoint& primary) {
  full_sync_.reset();
  drop_connection();
  primary_ = primary;
  synced_ = false;
  next_attempt_ = simulation_.now();
}

void Replication::stop_link() {
  full_sync_.reset();
  drop_connection();
  primary_.reset();
  synced_ = false;
  down_since_.reset();
}

bool Replication::drop_connection() {
  if (source_ == nullptr) return false;
  std::exchange(source_, nullptr)->replication.close(connection_);
  if (std::exchange(streaming_, false) || replacing_data()) down_since_ = simulation_.now();
  if (!replacing_data()) full_sync_.reset();
  lent_ = false;
  return true;
}

node::LinkState Replication::state() const {
  using node::LinkState;
  if (!primary_) return LinkState::none;
  if (full_sync_) return LinkState::sync;
  return streaming_ ? LinkState::connected : LinkState::connect;
}

bool Replication::is_connected() const {
  return source_ != nullptr && source_->replication.connections_.contains(connection_);
}

void Replication::step(Member* source, const Endpoint& own) {
  if (source != source_ || !is_connected()) drop_connection();
  if (full_sync_) return continue_full_sync();
  if (streaming_) return read_stream();
  if (source == nullptr || simulation_.now() < next_attempt_) return;
  source_ = source;
  connection_ = ++source->replication.last_connection_;
  source->replication.connections_[connection_] = {.ip = own.host, .port = own.port};
  const node::RoleMachine::Requester self{connection_, own};
  if (greet(self) && request_stream(self)) return;
  drop_connection();
  next_attempt_ = simulation_.now() + retry_pause_;
}

// The handshake up to PSYNC. Returns whether this replica continues.
bool Replication::greet(const node::RoleMachine::Requester& self) {
  if (source_->loading || source_->replication.replacing_data()) return false;
  node::RoleMachine* role = member_.role();
  if (role == nullptr) return true;
  node::Source source{.node = member_.identify(*source_), .sends_open_slots = source_->is_ours()};
  if (node::RoleMachine* other = source_->role()) {
    const node::ProtocolReply reply = other->greeted(self, text_of(role->identity()));
    if (reply.kind == node::ProtocolReply::Kind::error) return false;
    source.identity = other->identity();
  }
  return role->source_judge().accepts(source);
}

// PSYNC. Returns whether the stream or a full sync follows.
bool Replication::request_stream(const node::RoleMachine::Requester& self) {
  Replication& other = source_->replication;
  node::RoleMachine* other_role = source_->role();
  const Position resume = stream_->resume_position();
  const int64_t wanted = resume ? resume->offset + 1 : -1;
  const std::string id = resume ? resume->id.str() : "?", offset = std::to_string(wanted);
  const std::string_view argv[] = {"PSYNC", id, offset};
  if (const auto reply = other_role != nullptr ? other_role->psync(self, argv) : std::nullopt) {
    if (reply->kind == node::ProtocolReply::Kind::error) return false;
    lent_ = true;
    begin_stream(false);
    return true;
  }
  const bool lends = other_role != nullptr && other_role->lends_to(connection_);
  if (other.stream_->is_replica() && !other.link_up() && !lends) return false;
  if (node::decide_psync(*other.stream_, id, wanted).resume) {
    if (stream_->continued_as(other.stream_->id())) disconnect_replicas();
    begin_stream(false);
    return true;
  }
  if (!other.stream_->active()) {
    other.stream_->activate(RunId::random(simulation_.random()));
    other.identity_changed();
  }
  other.record_position();
  node::RoleMachine* role = member_.role();
  if (role != nullptr && !role->source_judge().accepts_full_sync(*source_->data.position)) return false;
  other.connections_.at(connection_).state = "send_bulk";
  full_sync_ = FullSync{.data = source_->data, .since = simulation_.now()};
  return true;
}

void Replication::continue_full_sync() {
  const Nanos elapsed = simulation_.now() - full_sync_->since;
  if (elapsed < kTransferEnds) return;
  const HistoryPosition position = *full_sync_->data.position;
  node::RoleMachine* role = member_.role();
  if (role != nullptr && role->source_judge().needs_keys() && full_sync_->data.last == nullptr) {
    role->source_judge().refused_empty(position);
    drop_connection();
    return;
  }
  full_sync_->loading = true;
  if (elapsed < kLoadEnds) return;
  simulation_.note("{} has loaded a full sync at offset {}", member_.host, position.offset);
  member_.data = std::exchange(full_sync_, std::nullopt)->data;
  disconnect_replicas();
  stream_->forget_history();
  stream_->adopt(position);
  begin_stream(true);
}

void Replication::begin_stream(bool full_sync) {
  if (node::RoleMachine* role = member_.role()) role->source_judge().linked();
  identity_changed();
  synced_ = true;
  if (source_ == nullptr) return;  // the connection was lost during the load
  streaming_ = true;
  down_since_.reset();
  if (lent_) return;
  member_.stream_begun(*source_, full_sync);
  read_stream();
  source_->replication.connections_.at(connection_).state = "online";
  if (node::RoleMachine* other = source_->role()) other->replicas_changed();
}

void Replication::read_stream() {
  if (lent_) return;
  Replication& other = source_->replication;
  if (const int64_t missing = other.stream_->offset() - stream_->offset(); missing > 0) {
    stream_->forward(std::string(static_cast<size_t>(missing), '.'));
    member_.data.last = source_->data.last;
    record_position();
  }
  other.connections_.at(connection_).offset = stream_->offset();
  member_.read_open_slots(*source_);
}

// --- As a source.

std::vector<node::ReplicaRow> Replication::replicas() const {
  std::vector<node::ReplicaRow> rows;
  for (const uint64_t connection : replica_connections()) rows.push_back(connections_.at(connection));
  return rows;
}

std::vector<uint64_t> Replication::replica_connections() const {
  std::vector<uint64_t> attached;
  for (const auto& [connection, row] : connections_) {
    if (!row.state.empty()) attached.push_back(connection);
  }
  return attached;
}

void Replication::close(uint64_t connection) {
  if (connections_.erase(connection) > 0 && member_.role() != nullptr) member_.role()->connection_closed(connection);
}

void Replication::disconnect_replicas() {
  for (const uint64_t connection : replica_connections()) close(connection);
}

}  // namespace holdfast::cluster_simulation
