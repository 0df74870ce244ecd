#include "tests/simulation/node/links_to_replicas.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/base/text.h"
#include "node/replication/psync.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

namespace {

std::string wire_form(const node::ProtocolReply& reply) {
  return fmt::format("{}{}\r\n", reply.kind == node::ProtocolReply::Kind::error ? '-' : '+', reply.text);
}

}  // namespace

void LinksToReplicas::accepted(Connection connection, HoldfastNode& from) {
  replicas_[connection] = {.node = &from, .address = from.address};
}

// A replica sends only whole commands.
void LinksToReplicas::received(Connection connection, std::string_view bytes) {
  const auto found = replicas_.find(connection);
  if (found == replicas_.end()) return;
  Replica& replica = found->second;
  replica.heard = node_.world().now();
  while (!bytes.empty() && replicas_.contains(connection) &&
         parser_.parse(bytes, {}) == resp::RequestParser::Status::request) {
    bytes.remove_prefix(parser_.consumed());
    const Argv argv = parser_.args();
    if (argv.empty()) continue;  // a sign of life during a full sync
    if (argv.size() > 2 && argv[1] == "ACK") {
      acknowledged(replica, argv);
      node_.role().replconf_received();
    } else if (argv[0] == "PING" && node_.role().recovering() && !node_.role().needs_pong()) {
      node_.send(connection, "-LOADING This primary is not ready\r\n");
    } else if (argv.size() > 2 &&
               (argv[1] == "voter" ? !node_.commits().on() : argv[1] == "member" && node_.acts_as_redis)) {
      node_.send(connection, "-ERR Unrecognized REPLCONF option\r\n");
    } else if (argv.size() > 2 && argv[1] == "voter") {
      greeted(connection, replica, argv);
    } else if (argv.size() > 2 && argv[1] == "member") {
      node_.send(connection, wire_form(node_.role().greeted({connection, replica.address}, argv[2])));
    } else if (argv[0] == "PSYNC") {
      psync(connection, replica, argv);
    } else {
      if (argv.size() > 2 && argv[argv.size() - 2] == "process") replica.process = RunId::parse(argv.back());
      node_.send(connection, "+OK\r\n");
    }
  }
}

// REPLCONF voter <copy> epoch <promised>
void LinksToReplicas::greeted(Connection connection, Replica& replica, Argv argv) {
  replica.greeting = {*RunId::parse(argv[2]), *parse_uint64(argv[4]), replica.process};
  answer_greeting(connection, replica);
}

void LinksToReplicas::answer_greeting(Connection connection, Replica& replica) {
  const node::ProtocolReply reply = node_.commits().greeted(
      *replica.greeting, {connection, fmt::format("{}:{}", replica.address.host, replica.address.port)});
  if (reply.kind == node::ProtocolReply::Kind::none) return;
  if (reply.kind == node::ProtocolReply::Kind::error) {
    replica.greeting.reset();
  } else {
    const uint64_t promised = node_.commits().promised();
    for (const Connection replaced : voters_.accept(connection, replica.greeting->copy, promised, node_.stream())) {
      if (replicas_.at(replaced).phase != Phase::handshake) disconnect(replaced);
    }
  }
  replica.greeting_answered = true;
  node_.send(connection, wire_form(reply));
}

void LinksToReplicas::answer_greetings() {
  for (auto& [connection, replica] : replicas_) {
    if (replica.greeting && !replica.greeting_answered) answer_greeting(connection, replica);
  }
}

void LinksToReplicas::psync(Connection connection, Replica& replica, Argv argv) {
  const node::ReplicationLog& stream = node_.stream();
  if (const auto reply = node_.role().psync({connection, replica.address}, argv)) {
    return node_.send(connection, wire_form(*reply));
  }
  const bool catches_up = node_.role().lends_to(connection);
  if (stream.is_replica() && !node_.role().link_up() && !catches_up) return node_.send(connection, "-NOMASTERLINK\r\n");
  if (const auto refused = voters_.psync_refusal(connection, node_.commits().promised())) {
    return node_.send(connection, wire_form(node::ProtocolReply::error(*refused)));
  }
  const Dataset& data = node_.entries();
  if (const node::PsyncDecision decision = node::decide_psync(stream, argv[1], *parse_int64(argv[2]));
      decision.resume) {
    if (replica.node->follows_over(connection) && !begins_with(data, replica.node->entries())) {
      node_.world().fail("{} continues the stream of {}, but has other data", replica.node->name(), node_.name());
    }
    replica.sent = replica.acked = decision.position;
    node_.send(connection, fmt::format("+CONTINUE {}\r\n", stream.id().view()));
    return go_online(replica);
  }
  replica.phase = Phase::syncing;
  if (!stream.active()) {
    node_.stream().activate(RunId::random(node_.world().random()));
    node_.role().identity_changed();
  }
  if (catches_up || node_.config().diskless_delay == Seconds(0)) return send_snapshot(connection);
  node_.in_turn_after(node_.config().diskless_delay, [this, connection] { send_snapshot(connection); });
}

void LinksToReplicas::send_snapshot(Connection connection) {
  const auto found = replicas_.find(connection);
  if (found == replicas_.end()) return;
  const node::ReplicationLog& stream = node_.stream();
  const Dataset& data = node_.entries();
  found->second.sent = stream.offset();
  // The payload ends with a line feed, because it must not be empty.
  const std::string_view payload(reinterpret_cast<const char*>(data.data()), data.size() * sizeof(Entry));
  node_.send(connection,
             fmt::format("+FULLRESYNC {} {}\r\n${}\r\n", stream.id().view(), stream.offset(), payload.size() + 1));
  node_.send(connection, std::string(payload) + "\n");
}

void LinksToReplicas::go_online(Replica& replica) {
  replica.phase = Phase::online;
  node_.role().replicas_changed();
  if (replica.greeting) node_.commits().attached(replica.greeting->copy);
}

// REPLCONF ACK <offset> [WANT <offset>]
void LinksToReplicas::acknowledged(Replica& replica, Argv argv) {
  if (replica.phase == Phase::handshake) return;
  const int64_t offset = *parse_int64(argv[2]);
  if (offset > node_.stream().offset()) {
    return node_.world().fail("{} is ahead of {} on its link", replica.node->name(), node_.name());
  }
  replica.acked = std::max(replica.acked, offset);
  if (replica.phase == Phase::syncing) go_online(replica);
  if (replica.greeting) {
    node_.world().voter_acknowledged(node_, replica.greeting->copy, offset);
    node_.commits().acknowledged(replica.greeting->copy, offset, offset);
  }
  if (argv.size() == 5) node_.commits().wanted_by_replica(*parse_int64(argv[4]));
}

// The backlog is larger than the stream of any history.
void LinksToReplicas::end_turn() {
  const node::ReplicationLog& stream = node_.stream();
  const int64_t end = stream.offset();
  for (auto& [connection, replica] : replicas_) {
    if (replica.phase != Phase::online || replica.sent == end) continue;
    std::string bytes;
    while (replica.sent < end) {
      const std::span<const char> piece = stream.stream().at(replica.sent);
      bytes.append(piece.data(), piece.size());
      replica.sent += static_cast<int64_t>(piece.size());
    }
    node_.send(connection, std::move(bytes));
  }
}

void LinksToReplicas::ended(Connection connection) {
  const auto gone = replicas_.extract(connection);
  voters_.closed(connection);
  node_.role().connection_closed(connection);
  node_.commits().connection_closed(connection);
  if (gone && gone.mapped().greeting && gone.mapped().phase == Phase::online) {
    node_.commits().detached(gone.mapped().greeting->copy);
  }
}

// Only considers the replicas that have completed the handshake.
template <class Predicate>
void LinksToReplicas::disconnect_if(Predicate predicate) {
  std::vector<Connection> chosen;
  for (const auto& [connection, replica] : replicas_) {
    if (replica.phase != Phase::handshake && predicate(replica)) chosen.push_back(connection);
  }
  for (const Connection connection : chosen) disconnect(connection);
}

void LinksToReplicas::disconnect(Connection connection) {
  node_.world().sockets().close(connection, node_.host);
  ended(connection);
}

void LinksToReplicas::each_second() {
  const Instant now = node_.world().now();
  node_.role().replicas_changed();
  disconnect_if([&](const Replica& replica) { return now - replica.heard > node_.config().timeout; });
  if (now - pinged_at_ < node_.config().ping_period || connections().empty()) return;
  pinged_at_ = now;
  node_.stream().feed_ping();
}

std::vector<uint64_t> LinksToReplicas::connections() const {
  std::vector<uint64_t> attached;
  for (const auto& [connection, replica] : replicas_) {
    if (replica.phase != Phase::handshake) attached.push_back(connection);
  }
  return attached;
}

std::optional<Nanos> LinksToReplicas::silence_of(Connection connection) const {
  const auto found = replicas_.find(connection);
  return found == replicas_.end() ? std::nullopt : std::optional(node_.world().now() - found->second.heard);
}

void LinksToReplicas::disconnect_all() {
  disconnect_if([](const Replica&) { return true; });
}

void LinksToReplicas::disconnect_syncing() {
  disconnect_if([](const Replica& replica) { return replica.phase == Phase::syncing; });
}

std::vector<RunId> LinksToReplicas::online_copies() const {
  std::vector<RunId> copies;
  for (const auto& [connection, replica] : replicas_) {
    if (replica.greeting && replica.phase == Phase::online) copies.push_back(replica.greeting->copy);
  }
  return copies;
}

std::vector<node::ReplicaRow> LinksToReplicas::rows() const {
  std::vector<node::ReplicaRow> rows;
  for (const auto& [connection, replica] : replicas_) {
    if (replica.phase == Phase::handshake) continue;
    rows.push_back({.ip = replica.address.host,
                    .port = replica.address.port,
                    .state = replica.phase == Phase::online ? "online" : "send_bulk",
                    .offset = replica.acked,
                    .lag_s = count_ms(node_.world().now() - replica.heard) / 1000});
  }
  return rows;
}

}  // namespace holdfast::simulation
