#include "tests/simulation/strict/links_to_replicas.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/base/text.h"
#include "node/replication/psync.h"
#include "tests/simulation/strict/strict_world.h"

namespace holdfast::simulation {

// A replica sends only whole commands.
void LinksToReplicas::received(Connection connection, std::string_view bytes) {
  const auto found = replicas_.find(connection);
  if (found == replicas_.end()) return;
  Replica& replica = found->second;
  while (!bytes.empty() && parser_.parse(bytes, {}) == resp::RequestParser::Status::request) {
    bytes.remove_prefix(parser_.consumed());
    const Argv argv = parser_.args();
    if (argv.empty()) continue;  // a sign of life during a full sync
    if (argv.size() > 2 && argv[1] == "ACK") {
      acknowledged(replica, argv);
    } else if (argv.size() > 2 && argv[1] == "voter") {
      greeted(connection, replica, argv);
    } else if (argv.size() > 2 && argv[1] == "member") {
      const node::ProtocolReply reply = node_.role().greeted({connection, replica.node->address}, argv[2]);
      node_.send(connection,
                 fmt::format("{}{}\r\n", reply.kind == node::ProtocolReply::Kind::error ? '-' : '+', reply.text));
    } else if (argv[0] == "PSYNC") {
      psync(connection, replica, argv);
    } else {
      node_.send(connection, "+OK\r\n");
    }
  }
}

// REPLCONF voter <copy> epoch <promised>
void LinksToReplicas::greeted(Connection connection, Replica& replica, Argv argv) {
  const node::CopyGreeting greeting{*RunId::parse(argv[2]), *parse_uint64(argv[4])};
  // The end of its previous connection may not have reached this node.
  disconnect_if([&](const Replica& other) { return other.greeting && other.greeting->copy == greeting.copy; });
  replica.greeting = greeting;
  answer_greeting(connection, replica);
}

void LinksToReplicas::answer_greeting(Connection connection, Replica& replica) {
  const node::ProtocolReply reply = node_.commits().greeted(*replica.greeting);
  if (reply.kind == node::ProtocolReply::Kind::none) return;
  replica.greeting_answered = true;
  replica.greeted_in = node_.commits().promised();
  node_.send(connection, fmt::format("+{}\r\n", reply.text));
}

void LinksToReplicas::answer_greetings() {
  for (auto& [connection, replica] : replicas_) {
    if (replica.greeting && !replica.greeting_answered) answer_greeting(connection, replica);
  }
}

void LinksToReplicas::psync(Connection connection, Replica& replica, Argv argv) {
  const node::ReplicationLog& stream = node_.stream();
  if (const auto reply = node_.role().psync({connection, replica.node->address}, argv)) {
    return node_.send(connection, fmt::format("-{}\r\n", reply->text));
  }
  const bool greeting_outdated = replica.greeting && replica.greeted_in != node_.commits().promised();
  if ((stream.is_replica() && !node_.role().link_up()) || greeting_outdated) {
    return node_.send(connection, "-NOMASTERLINK\r\n");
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
  replica.sent = stream.offset();
  // The payload ends with a line feed, because it must not be empty.
  const std::string_view payload(reinterpret_cast<const char*>(data.data()), data.size() * sizeof(Entry));
  node_.send(connection,
             fmt::format("+FULLRESYNC {} {}\r\n${}\r\n", stream.id().view(), stream.offset(), payload.size() + 1));
  node_.send(connection, std::string(payload) + "\n");
}

void LinksToReplicas::go_online(Replica& replica) {
  if (node_.is_stranger()) node_.world().fail("{} replicates from another group", replica.node->name());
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
    if (const node::VoterList* list = node_.list(); list != nullptr && offset >= list->marker_end()) {
      node_.world().invariants().counts(replica.greeting->copy, node_, offset);
    }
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
  node_.role().connection_closed(connection);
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
  for (const Connection connection : chosen) {
    node_.world().sockets().close(connection, node_.host);
    ended(connection);
  }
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
    rows.push_back({.ip = replica.node->address.host,
                    .port = replica.node->address.port,
                    .state = replica.phase == Phase::online ? "online" : "send_bulk",
                    .offset = replica.acked});
  }
  return rows;
}

}  // namespace holdfast::simulation
