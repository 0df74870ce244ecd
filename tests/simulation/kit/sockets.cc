#include "tests/simulation/kit/sockets.h"

#include <algorithm>

namespace holdfast::simulation {

namespace {

constexpr Millis kSocketRetransmit{100};

}  // namespace

Connection Sockets::connect(size_t client, size_t server) {
  const Connection connection = ++last_;
  Pair& pair = pairs_[connection];
  pair.ends[0] = {.host = client, .incarnation = processes_[client]->incarnation, .open = true, .to_it = {}};
  pair.ends[1] = {.host = server, .incarnation = 0, .open = false, .to_it = {}};
  events_.after(network_.delay(), [this, connection] { handshake(connection); });
  return connection;
}

void Sockets::handshake(Connection connection) {
  const auto it = pairs_.find(connection);
  if (it == pairs_.end()) return;
  End& client = it->second.ends[0];
  End& server = it->second.ends[1];
  if (!client.open || is_gone(client)) {
    pairs_.erase(it);
    return;
  }
  SocketProcess& target = *processes_[server.host];
  if (!network_.connected(client.host, server.host) || target.vanished || blocked_.contains(server.host)) {
    events_.after(kSocketRetransmit * 2, [this, connection] { handshake(connection); });
    return;
  }
  if (!target.up) return end(connection, 0, true);
  server.incarnation = target.incarnation;
  server.open = true;
  target.execute(events_, server.incarnation, [this, connection, &target, from = client.host] {
    if (pairs_.contains(connection)) target.accepted(connection, from);
  });
  SocketProcess& source = *processes_[client.host];
  events_.after(network_.delay(), [this, connection, &source, incarnation = client.incarnation] {
    source.execute(events_, incarnation, [this, connection, &source] {
      const auto pair = pairs_.find(connection);
      if (pair != pairs_.end() && pair->second.ends[0].open) source.opened(connection);
    });
  });
}

void Sockets::send(Connection connection, size_t from, Bytes bytes) {
  const auto it = pairs_.find(connection);
  if (it == pairs_.end()) return;
  const int to = it->second.ends[0].host == from ? 1 : 0;
  if (it->second.ends[1 - to].open) push(connection, to, std::move(bytes));
}

void Sockets::close(Connection connection, size_t by) {
  const auto it = pairs_.find(connection);
  if (it == pairs_.end()) return;
  const int which = it->second.ends[0].host == by ? 0 : 1;
  it->second.ends[which].open = false;
  push(connection, 1 - which, nullptr);
}

void Sockets::push(Connection connection, int to, Bytes bytes) {
  End& end = pairs_.at(connection).ends[to];
  Instant when = events_.now() + network_.delay();
  if (!end.to_it.empty()) when = std::max(when, end.to_it.back().first);
  end.to_it.emplace_back(when, std::move(bytes));
  if (end.pumped) return;
  end.pumped = true;
  events_.at(when, [this, connection, to] { pump(connection, to); });
}

void Sockets::pump(Connection connection, int to) {
  const auto it = pairs_.find(connection);
  if (it == pairs_.end()) return;
  End& target = it->second.ends[to];
  End& source = it->second.ends[1 - to];
  target.pumped = false;
  if (target.to_it.empty()) return;
  const bool is_blocked = to == 1 && blocked_.contains(target.host);
  if (is_blocked || !network_.reaches(source.host, target.host) || processes_[target.host]->vanished) {
    target.pumped = true;
    events_.after(kSocketRetransmit, [this, connection, to] { pump(connection, to); });
    return;
  }
  if (target.incarnation != 0 && is_gone(target)) {
    // Its kernel answers that there is no such connection.
    return end(connection, 1 - to, false);
  }
  const Bytes bytes = std::move(target.to_it.front().second);
  target.to_it.pop_front();
  if (!target.to_it.empty()) {
    target.pumped = true;
    events_.at(target.to_it.front().first, [this, connection, to] { pump(connection, to); });
  }
  if (bytes == nullptr) return end(connection, to, false);
  if (!target.open) return;
  SocketProcess& process = *processes_[target.host];
  process.execute(events_, target.incarnation, [this, connection, to, &process, bytes] {
    const auto pair = pairs_.find(connection);
    if (pair != pairs_.end() && pair->second.ends[to].open) process.received(connection, bytes);
  });
}

// One end hears that the connection is over, if it is still there.
void Sockets::end(Connection connection, int which, bool refused) {
  const auto it = pairs_.find(connection);
  if (it == pairs_.end()) return;
  const End end = it->second.ends[which];
  pairs_.erase(it);
  if (!end.open || is_gone(end)) return;
  SocketProcess& process = *processes_[end.host];
  process.execute(events_, end.incarnation, [connection, &process, refused] { process.ended(connection, refused); });
}

void Sockets::crashed(const Process& process) {
  if (process.vanished) return;
  for (auto& [connection, pair] : pairs_) {
    for (int which = 0; which < 2; ++which) {
      End& end = pair.ends[which];
      if (end.host != process.host || !end.open) continue;
      end.open = false;
      push(connection, 1 - which, nullptr);
    }
  }
}

void Sockets::reset_any() {
  if (pairs_.empty()) return;
  auto it = pairs_.begin();
  std::advance(it, static_cast<int64_t>(random_.below(pairs_.size())));
  const Connection connection = it->first;
  const Pair pair = it->second;
  pairs_.erase(it);
  for (const End& end : pair.ends) {
    if (!end.open || is_gone(end)) continue;
    SocketProcess& process = *processes_[end.host];
    process.execute(events_, end.incarnation, [connection, &process] { process.ended(connection, false); });
  }
}

}  // namespace holdfast::simulation
