#include "tests/simulation/node/links_to_replicas.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/base/text.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

namespace {

std::string wire_form(const node::ProtocolReply& reply) {
  return fmt::format("{}{}\r\n", reply.kind == node::ProtocolReply::Kind::error ? '-' : '+', reply.text);
}

}  // namespace

void LinksToReplicas::accepted(Connection connection, HoldfastNode& from) {
  replicas_[connection] = {.connection = connection, .node = &from, .address = from.address};
  table_.enter(connection, from.address.host).port = from.address.port;
}

void LinksToReplicas::send(const Replica& replica, std::string bytes) {
  while (node_.strain.splits_messages && bytes.size() > 1 && node_.world().chance(0.5)) {
    const size_t length = 1 + node_.world().random().below(bytes.size() - 1);
    node_.send(replica.connection, bytes.substr(0, length));
    bytes.erase(0, length);
  }
  node_.send(replica.connection, std::move(bytes));
}

// A replica sends only whole commands.
void LinksToReplicas::received(Connection connection, std::string_view bytes) {
  const auto found = replicas_.find(connection);
  if (found == replicas_.end()) return;
  Replica& replica = found->second;
  if (phase_of(replica) != Phase::online || !node_.fault().has(ReplicationBug::counts_a_load_as_silence)) {
    table_.heard(connection, node_.world().now());
  }
  while (!bytes.empty() && replicas_.contains(connection) &&
         parser_.parse(bytes, {}) == resp::RequestParser::Status::request) {
    bytes.remove_prefix(parser_.consumed());
    const Argv argv = parser_.args();
    if (argv.empty()) continue;  // a sign of life during a full sync
    if (argv.size() > 2 && argv[1] == "ACK") {
      acknowledged(replica, argv);
      node_.role().replconf_received();
    } else if (argv[0] == "PING" && node_.role().recovering() && !node_.role().needs_pong()) {
      send(replica, "-LOADING This primary is not ready\r\n");
    } else if (argv.size() > 2 &&
               (argv[1] == "voter" ? !node_.commits().on() : argv[1] == "member" && node_.acts_as_redis)) {
      send(replica, "-ERR Unrecognized REPLCONF option\r\n");
    } else if (argv.size() > 2 && argv[1] == "voter") {
      greeted(replica, argv);
    } else if (argv.size() > 2 && argv[1] == "member") {
      node_.send(connection, wire_form(node_.role().greeted({connection, replica.address}, argv[2])));
    } else if (argv[0] == "PSYNC") {
      psync(replica, argv);
    } else {
      if (argv.size() > 2 && argv[argv.size() - 2] == "process") replica.process = RunId::parse(argv.back());
      send(replica, "+OK\r\n");
    }
  }
}

// REPLCONF voter <copy> epoch <promised>
void LinksToReplicas::greeted(Replica& replica, Argv argv) {
  replica.greeting = {*RunId::parse(argv[2]), *parse_uint64(argv[4]), replica.process};
  answer_greeting(replica);
}

void LinksToReplicas::answer_greeting(Replica& replica) {
  const node::ProtocolReply reply = node_.commits().greeted(
      *replica.greeting, {replica.connection, fmt::format("{}:{}", replica.address.host, replica.address.port)});
  if (reply.kind == node::ProtocolReply::Kind::none) return;
  if (reply.kind == node::ProtocolReply::Kind::error) {
    replica.greeting.reset();
  } else {
    const uint64_t promised = node_.commits().promised();
    for (const Connection replaced :
         voters_.accept(replica.connection, replica.greeting->copy, promised, node_.stream())) {
      if (table_.find(replaced)->attached()) disconnect(replaced);
    }
  }
  replica.greeting_answered = true;
  send(replica, wire_form(reply));
}

void LinksToReplicas::answer_greetings() {
  for (auto& [connection, replica] : replicas_) {
    if (replica.greeting && !replica.greeting_answered) answer_greeting(replica);
  }
}

// --- PSYNC.

void LinksToReplicas::psync(Replica& replica, Argv argv) {
  const Connection connection = replica.connection;
  const bool was_replica = node_.role().is_replica();
  if (const auto reply = node_.role().psync({connection, replica.address}, argv)) {
    return node_.send(connection, wire_form(*reply));
  }
  if (was_replica && !node_.role().is_replica()) check_takeover(replica);
  const node::ReplicationLog& stream = node_.stream();
  const bool catches_up = node_.role().lends_to(connection);
  if (node_.role().recovering() && !catches_up) node_.world().fail("{} serves a sync while unconfirmed", node_.name());
  if (stream.is_replica() && !node_.role().link_up() && !catches_up) return send(replica, "-NOMASTERLINK\r\n");
  if (const auto refused = voters_.psync_refusal(connection, node_.commits().promised())) {
    return send(replica, wire_form(node::ProtocolReply::error(*refused)));
  }
  if (const node::PsyncDecision decision = decide(argv[1], *parse_int64(argv[2])); decision.resume) {
    if (replica.node->follows_over(connection) && !begins_with(node_.entries(), replica.node->entries())) {
      node_.world().fail("{} continues the stream of {}, but has other data", replica.node->name(), node_.name());
    }
    ++node_.world().syncs.partial;
    attach(replica, Phase::online, decision.position);
    table_.acknowledge(connection, decision.position, node_.world().now());
    send(replica, fmt::format("+CONTINUE {}\r\n", stream.id().view()));
    return go_online(replica);
  }
  ++node_.world().syncs.full;
  if (!stream.active()) {
    node_.stream().activate(RunId::random(node_.world().random()));
    node_.role().identity_changed();
  }
  attach(replica, Phase::wait_snapshot_start, stream.offset());
  scheduler_.add(connection, true, node_.world().now());
  if (catches_up) scheduler_.hurry(connection);
  poll_full_syncs();
}

// A node that has restarted or synced since the handover began may have less than it acknowledged.
void LinksToReplicas::check_takeover(const Replica& former_primary) const {
  const HoldfastNode& from = *former_primary.node;
  if (!from.follows_over(former_primary.connection) || !from.role().failing_over()) return;
  if (from.unforced_handover_since() <= node_.data_since() || begins_with(node_.entries(), from.entries())) return;
  node_.world().fail("{} takes over without all the writes of {}", node_.name(), from.name());
}

node::PsyncDecision LinksToReplicas::decide(std::string_view id, int64_t next_offset) const {
  const node::ReplicationLog& stream = node_.stream();
  const int64_t offset = next_offset - 1;
  const auto asked = RunId::parse(id);
  const bool is_covered = asked && offset >= 0 && stream.active() && stream.stream().covers(offset);
  const bool is_former = is_covered && !asked->is_zero() && asked == stream.id2();
  node::PsyncDecision decision = node::decide_psync(stream, id, next_offset);
  if (is_former && node_.fault().has(ReplicationBug::ignores_the_second_offset)) decision = {true, offset};
  if (is_former && offset == node_.forked_at() && node_.fault().has(ReplicationBug::refuses_the_second_offset)) {
    decision = {};
  }
  Histories& histories = node_.world().histories();
  histories.check(node_);  // This turn may have begun a history.
  if (decision.resume && !histories.is_prefix(stream.id(), *asked, decision.position)) {
    node_.world().fail("{} grants a partial resync from a place that is not in its history", node_.name());
  }
  if (!decision.resume && is_covered && (asked == stream.id() || (is_former && offset <= node_.forked_at()))) {
    node_.world().fail("{} refuses a partial resync that its backlog allows", node_.name());
  }
  return decision;
}

void LinksToReplicas::attach(Replica& replica, Phase phase, int64_t offset) {
  node::StreamBacklog& backlog = node_.stream().stream();
  if (replica.hold) backlog.release(*replica.hold);
  replica.hold = backlog.hold(offset);
  replica.sent = offset;
  table_.find(replica.connection)->phase = phase;
  table_.heard(replica.connection, node_.world().now());
  alone_for_ = Seconds(0);
}

void LinksToReplicas::poll_full_syncs() {
  const Instant now = node_.world().now();
  if (const auto start = scheduler_.poll(now, node_.config(), false)) {
    for (const Connection connection : start->members) send_snapshot(replicas_.at(connection), start->diskless);
  } else if (!scheduler_.empty()) {
    node_.in_turn_after(scheduler_.deadline(node_.config()) - now, [this] { poll_full_syncs(); });
  }
}

// The payload is a line with the stream's database and the former history, and then the bytes of the entries.
void LinksToReplicas::send_snapshot(Replica& replica, bool diskless) {
  node::ReplicationLog& stream = node_.stream();
  const bool forgets_database = node_.fault().has(ReplicationBug::sends_no_database);
  const int db = forgets_database ? 0 : std::max(0, node_.role().saved_position()->stream_db);
  if (!stream.is_replica() && !forgets_database) stream.select_again();
  const bool keeps_offset = node_.fault().has(ReplicationBug::sends_later_data);
  attach(replica, Phase::wait_ack, keeps_offset ? replica.sent : stream.offset());
  const Dataset& data = node_.entries();
  const std::string payload =
      fmt::format("{} {} {}\n{}", db, stream.former().id.view(), stream.former().offset,
                  std::string_view(reinterpret_cast<const char*>(data.data()), data.size() * sizeof(Entry)));
  send(replica, fmt::format("+FULLRESYNC {} {}\r\n", stream.id().view(), replica.sent));
  if (diskless) {
    const RunId end_mark = RunId::random(node_.world().random());
    return send(replica, fmt::format("$EOF:{0}\r\n{1}{0}", end_mark.view(), payload));
  }
  send(replica, fmt::format("${}\r\n{}", payload.size(), payload));
  go_online(replica);
}

void LinksToReplicas::go_online(Replica& replica) {
  table_.find(replica.connection)->phase = Phase::online;
  node_.role().replicas_changed();
  if (replica.greeting) node_.commits().attached(replica.greeting->copy);
}

// --- The stream.

// REPLCONF ACK <offset> [WANT <offset>]
void LinksToReplicas::acknowledged(Replica& replica, Argv argv) {
  if (phase_of(replica) < Phase::wait_ack) return;
  const int64_t offset = *parse_int64(argv[2]);
  if (offset > node_.stream().offset()) {
    return node_.world().fail("{} is ahead of {} on its link", replica.node->name(), node_.name());
  }
  table_.acknowledge(replica.connection, offset, node_.world().now());
  if (phase_of(replica) == Phase::wait_ack) go_online(replica);
  if (replica.greeting) {
    node_.world().voter_acknowledged(node_, *replica.node, replica.greeting->copy, offset);
    node_.commits().acknowledged(replica.greeting->copy, offset, offset);
  }
  if (argv.size() == 5) node_.commits().wanted_by_replica(*parse_int64(argv[4]));
}

void LinksToReplicas::end_turn() {
  node::StreamBacklog& backlog = node_.stream().stream();
  for (auto& [connection, replica] : replicas_) {
    if (replica.sent == backlog.end() || phase_of(replica) != Phase::online) continue;
    std::string bytes;
    while (replica.sent < backlog.end()) {
      const std::span<const char> piece = std::as_const(backlog).at(replica.sent);
      bytes.append(piece.data(), piece.size());
      replica.sent += static_cast<int64_t>(piece.size());
    }
    backlog.move_hold(*replica.hold, replica.sent);
    send(replica, std::move(bytes));
  }
}

void LinksToReplicas::each_second() {
  const Instant now = node_.world().now();
  const node::ReplicationConfig& config = node_.config();
  node::ReplicationLog& stream = node_.stream();
  node_.role().replicas_changed();
  for (const Connection connection : table_.silent(now, config.timeout)) disconnect(connection);
  for (const auto& [connection, replica] : replicas_) {
    if (phase_of(replica) == Phase::wait_snapshot_start) send(replica, "\n");
  }
  if (table_.attached() > 0) {
    if (now - pinged_at_ < config.ping_period) return;
    pinged_at_ = now;
    stream.feed_ping();
  } else if (++alone_for_ > config.backlog_ttl && stream.active() && !stream.is_replica()) {
    node_.world().note("{} frees its backlog", node_.name());
    stream.deactivate(RunId::random(node_.world().random()));
    node_.role().identity_changed();
  }
}

// --- Closing connections.

void LinksToReplicas::ended(Connection connection) {
  const auto gone = replicas_.extract(connection);
  const bool was_online = gone && phase_of(gone.mapped()) == Phase::online;
  if (gone && gone.mapped().hold) node_.stream().stream().release(*gone.mapped().hold);
  table_.erase(connection);
  scheduler_.remove(connection);
  voters_.closed(connection);
  node_.role().connection_closed(connection);
  node_.commits().connection_closed(connection);
  if (was_online && gone.mapped().greeting) node_.commits().detached(gone.mapped().greeting->copy);
}

void LinksToReplicas::disconnect(Connection connection) {
  node_.world().sockets().close(connection, node_.host);
  ended(connection);
}

void LinksToReplicas::disconnect_all() {
  for (const Connection connection : connections()) disconnect(connection);
}

void LinksToReplicas::disconnect_syncing() {
  for (const Connection connection : connections()) {
    const node::AttachedReplica* replica = table_.find(connection);
    if (replica != nullptr && replica->phase != Phase::online) disconnect(connection);
  }
}

// --- Reports.

std::vector<uint64_t> LinksToReplicas::connections() const {
  std::vector<uint64_t> attached;
  for (const auto& [connection, replica] : table_.all()) {
    if (replica.attached()) attached.push_back(connection);
  }
  return attached;
}

std::optional<Nanos> LinksToReplicas::silence_of(Connection connection) const {
  const node::AttachedReplica* replica = table_.find(connection);
  return replica == nullptr ? std::nullopt : std::optional(node_.world().now() - replica->last_sign);
}

std::vector<RunId> LinksToReplicas::online_copies() const {
  std::vector<RunId> copies;
  for (const auto& [connection, replica] : replicas_) {
    if (replica.greeting && phase_of(replica) == Phase::online) copies.push_back(replica.greeting->copy);
  }
  return copies;
}

std::vector<node::ReplicaRow> LinksToReplicas::rows() const {
  std::vector<node::ReplicaRow> rows = table_.rows(node_.world().now());
  if (node_.fault().has(ReplicationBug::hands_over_unasked)) {
    for (node::ReplicaRow& row : rows) row.offset = node_.stream().offset();
  }
  return rows;
}

}  // namespace holdfast::simulation
