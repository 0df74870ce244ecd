#include "common/server/server.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <functional>
#include <utility>

#include "common/log/log.h"
#include "common/net/encryption.h"
#include "common/net/listener.h"
#include "common/net/socket.h"
#include "common/net/transport.h"
#include "common/server/client_line.h"
#include "common/server/connection.h"
#include "common/server/turn.h"

namespace holdfast::server {

namespace {

constexpr std::string_view kTooManyClients = "-ERR max number of clients reached\r\n";
constexpr std::string_view kTooManyWithCluster = "-ERR max number of clients + cluster connections reached\r\n";
constexpr int kHousekeepingSteps = 10;  // each second
constexpr size_t kFewClients = 200;     // can all be looked at for one request
constexpr Nanos kLongStall = Millis(500);
constexpr Nanos kToldAgain = Seconds(60);

// Tells a client why it is refused; it may be gone already.
void refuse(net::Transport& client, std::string_view text) { (void)client.write_some(text); }

}  // namespace

const std::string_view Server::kProtectedModeReply =
    "-DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the "
    "default user. In this mode connections are only accepted from the loopback interface. If you want to connect from "
    "external computers to Redis you may adopt one of the following solutions: 1) Just disable protected mode sending "
    "the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis from the same host "
    "the server is running, however MAKE SURE Redis is not publicly accessible from internet if you do so. Use CONFIG "
    "REWRITE to make this change permanent. 2) Alternatively you can just disable the protected mode by editing the "
    "Redis configuration file, and setting the protected mode option to 'no', and then restarting the server. 3) If "
    "you "
    "started the server manually just for testing, restart it with the '--protected-mode no' option. 4) Setup an "
    "authentication password for the default user. NOTE: You only need to do one of the above things in order for the "
    "server to start accepting connections from the outside.\r\n";

Server::Server(boost::asio::io_context& io, const Clock& clock, RequestHandler& handler)
    : io_(io),
      clock_(clock),
      handler_(handler),
      now_(clock.now()),
      turn_began_(now_),
      turn_(std::make_unique<Turn>(*this, [this](Connection& connection) { closed(connection); })),
      pauses_(io, clock, [this] { release_held(); }),
      housekeeping_timer_(io) {
  start_housekeeping();
}

Server::~Server() {
  for (const auto& [id, connection] : connections_) {
    pubsub.forget(*connection);
    delete connection;
  }
}

Instant Server::refresh_now() { return now_ = clock_.now(); }

Result<> Server::open_tcp(const TcpAddresses& where, net::Encryption* encryption, Listeners& opened) {
  if (where.port == 0 || where.addresses.empty()) return {};
  auto listeners = net::Listener::all(io_, where.addresses, where.port, where.backlog, [this, encryption](int fd) {
    if (encryption != nullptr) return accept_encrypted(fd, {}, *encryption);
    adopt(std::make_unique<net::SocketTransport>(fd));
  });
  if (!listeners) return std::unexpected(listeners.error());
  opened = std::move(*listeners);
  return {};
}

Result<> Server::listen_tcp(const std::vector<std::string>& addresses, uint16_t port, int backlog) {
  return listen(tcp_, {addresses, port, backlog});
}

Result<> Server::listen_tls(const std::vector<std::string>& addresses, uint16_t port, int backlog,
                            net::Encryption& encryption) {
  tls_.encryption = &encryption;
  return listen(tls_, {addresses, port, backlog});
}

Result<> Server::listen(TcpPort& on, const TcpAddresses& where) {
  // New addresses of the same port may overlap with those in use, so these are closed first, and opened again if the
  // new ones fail.
  const bool same_port = where.port == on.where.port && !on.listeners.empty();
  if (same_port) on.listeners.clear();
  Listeners opened;
  if (auto done = open_tcp(where, on.encryption, opened); !done) {
    opened.clear();
    if (same_port && !open_tcp(on.where, on.encryption, on.listeners)) {
      log::warning(
          "Could not listen on the previous addresses again either. Set bind and port to accept new connections.");
    }
    return done;
  }
  on.listeners = std::move(opened);
  on.where = where;
  return {};
}

Result<> Server::listen_unix(const std::string& path, unsigned permissions, int backlog) {
  auto listener = net::Listener::unix_socket(
      io_, path, permissions, backlog, [this](int fd) { accepted(std::make_unique<net::SocketTransport>(fd), true); });
  if (!listener) return std::unexpected(listener.error());
  unix_listener_ = std::move(*listener);
  return {};
}

void Server::stop_listening() {
  tcp_.listeners.clear();
  tls_.listeners.clear();
  unix_listener_.reset();
}

void Server::adopt(std::unique_ptr<net::Transport> transport) { accepted(std::move(transport), false); }

bool Server::detach(Session& session, std::function<void(std::unique_ptr<net::Transport>)> receiver) {
  if (find(session.id) != &session || session.link != nullptr || session.type != ClientType::normal) return false;
  Connection& connection = *connections_.at(session.id);
  if (connection.is_channel()) return false;
  connection.detach(std::move(receiver));
  return true;
}

bool Server::make_trunk(Session& session) {
  return !session.from_unix_socket() && detach(session, [this](std::unique_ptr<net::Transport> transport) {
    turn_->trunks().add(std::move(transport));
  });
}

size_t Server::trunk_count() const { return turn_->trunks().count(); }
uint64_t Server::channel_buffer_bytes() const { return turn_->trunks().windows.buffer_bytes; }
void Server::limit_channel_windows(uint64_t bytes) { turn_->trunks().windows.limit = bytes; }

// A trunk with channels takes no place of its own, because they need no descriptors.
size_t Server::places_taken() const { return connections_.size() - departed_.size() + turn_->trunks().count_idle(); }

// After a slow command, a new client is accepted before the turn in which those that left meanwhile are closed.
void Server::find_departed() {
  constexpr Millis kPeriod{50};  // This looks at all clients.
  if (places_taken() < settings.max_clients || refresh_now() < find_departed_at_) return;
  find_departed_at_ = now() + kPeriod;
  std::vector<pollfd> sockets;
  std::vector<uint64_t> ids;
  for (const auto& [id, connection] : connections_) {
    if (connection->leaving) departed_.insert(id);
    if (connection->suspended || connection->output_bytes() > 0) continue;  // It may stay for a long time.
    sockets.push_back({.fd = connection->file_descriptor(), .events = POLLRDHUP, .revents = 0});
    ids.push_back(id);
  }
  if (::poll(sockets.data(), sockets.size(), 0) <= 0) return;
  for (size_t i = 0; i < ids.size(); ++i) {
    if (sockets[i].revents != 0) departed_.insert(ids[i]);
  }
}

// Clients in their handshake have the room that connected ones leave.
void Server::accept_encrypted(int fd, std::string_view received, net::Encryption& encryption) {
  find_departed();
  const size_t taken = places_taken();
  if (taken >= settings.max_clients) {  // a reply would need the handshake
    ++stats.rejected_connections;
    ::close(fd);
    return;
  }
  encryption.accept(fd, received, settings.max_clients - taken,
                    [this](Result<std::unique_ptr<net::Transport>> transport) {
                      if (transport) adopt(std::move(*transport));
                    });
}

bool Server::accept_encrypted(int fd, std::string_view received) {
  if (tls_.listeners.empty()) return false;
  const int copy = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return false;
  accept_encrypted(copy, received, *tls_.encryption);
  return true;
}

void Server::accepted(std::unique_ptr<net::Transport> transport, bool unix_socket) {
  refresh_now();
  find_departed();
  if (places_taken() >= settings.max_clients) {
    ++stats.rejected_connections;
    return refuse(*transport, handler_.mode() == "cluster" ? kTooManyWithCluster : kTooManyClients);
  }
  if (!unix_socket) {
    const int fd = transport->fd();
    if (protects() && !net::peer_is_loopback(fd)) {
      ++stats.rejected_connections;
      return refuse(*transport, kProtectedModeReply);
    }
    if (transport->shared() == nullptr) {
      net::set_no_delay(fd, true);
      net::set_keepalive(fd, settings.tcp_keepalive_seconds);
    }
  }
  ++stats.connections_received;
  auto certificate = transport->peer_certificate();
  const bool is_channel = transport->shared() != nullptr;
  auto* connection = new Connection(*this, *turn_, std::move(transport), unix_socket, next_client_id());
  connection->certificate = std::move(certificate);
  log_out(*connection);
  connections_.emplace_hint(connections_.end(), connection->id, connection);
  // The clients on a trunk must not get the permissions of their proxy.
  if (connection->certificate != nullptr && !is_channel) certificate_logins.log_in(*connection);
  socket_memory.client_added(connections_.size());
  connection->start();
}

void Server::closed(Connection& connection) {
  pubsub.forget(connection);
  client_memory.forget(connection);
  connections_.erase(connection.id);
  departed_.erase(connection.id);
  ids_by_client_id_.erase(connection.client_id);
  delete &connection;
}

Session* Server::find(uint64_t id) {
  const auto found = connections_.find(id);
  return found == connections_.end() || found->second->closing ? nullptr : found->second;
}

Session* Server::find_by_client_id(uint64_t client_id) {
  const auto found = ids_by_client_id_.find(client_id);
  Session* session = find(found == ids_by_client_id_.end() ? client_id : found->second);
  return session != nullptr && session->client_id == client_id ? session : nullptr;
}

bool Server::set_client_id(Session& session, uint64_t client_id) {
  if (const auto taken = ids_by_client_id_.find(client_id); taken != ids_by_client_id_.end()) {
    Session& owner = *connections_.at(taken->second);
    if (!owner.closing) return false;
    owner.client_id = owner.id;
  }
  ids_by_client_id_.erase(session.client_id);
  ids_by_client_id_[client_id] = session.id;
  session.client_id = client_id;
  return true;
}

ClientTotals Server::client_totals() const {
  ClientTotals totals;
  if (connections_.size() <= kFewClients) {
    for (const auto& [id, connection] : connections_) {
      if (!connection->closing) totals.add(*connection);
    }
    return totals;
  }
  totals = last_totals_;
  totals.clients = connections_.size() - std::min(connections_.size(), totals.replicas);
  return totals;
}

const OutputLimit& Server::output_limit(ClientType type) const {
  static constexpr OutputLimit kUnlimited{};
  switch (type) {
    case ClientType::replica:
      return settings.replica;
    case ClientType::pubsub:
      return settings.pubsub;
    case ClientType::site:
      return kUnlimited;
    default:
      return settings.normal;
  }
}

void Server::refuse_http(Session& session) {
  session.close_now();
  if (http_told_ && now_ - *http_told_ < kToldAgain) return;
  http_told_ = now_;
  log::warning(
      "Possible SECURITY ATTACK detected: this port received an HTTP request (POST or Host:), which"
      " may be an attempt to run commands through a web page or another service. No commands were "
      "run. Connection from {} aborted.",
      session.remote_address());
}

void Server::tell_of_tls(const Session& session) {
  if (tls_told_ && now_ - *tls_told_ < kToldAgain) return;
  tls_told_ = now_;
  log::warning("{} attempted a TLS handshake on a plaintext port. Point the client at tls-port.",
               session.remote_address());
}

void Server::on_turn_end(std::function<void()> hook) { turn_->on_end(std::move(hook)); }
void Server::request_turn_end() { turn_->request_end(); }
void Server::serve_meanwhile() { turn_->serve_meanwhile(); }
void Server::report_to(Activity& activity) { turn_->report_to(activity); }
void Server::use_io_threads(unsigned threads) { turn_->use_io_threads(threads); }
bool Server::io_threads_active() const { return turn_->io_threads() != nullptr; }
std::vector<size_t> Server::io_thread_clients() const { return turn_->io_thread_clients(); }
void Server::release_gate(uint64_t offset) { turn_->release_gate(offset); }
size_t Server::disconnect_waiting() { return turn_->disconnect_waiting(); }
void Server::mark_output() { turn_->mark_output(); }

bool Server::any_at_gate() const { return turn_->any_at_gate(); }

size_t Server::disown_writes() {
  size_t count = 0;
  for (const auto& [id, connection] : connections_) {
    if (!connection->write_unanswered || connection->output_bytes() == 0 || connection->leaving) continue;
    connection->drop();
    ++count;
  }
  return count;
}

void Server::release_held() {
  refresh_now();
  std::vector<uint64_t> held;
  held.swap(held_by_pause_);
  for (const uint64_t id : held) {
    Session* session = find(id);
    if (session == nullptr) continue;
    session->blocked = false;
    session->resume();
  }
  // CLIENT UNPAUSE may run inside of a transaction, where nothing else may run: so the hook waits for the event loop.
  go_on_after_hold();
}

bool Server::stopped() const { return io_.stopped(); }

void Server::go_on_after_hold() {
  if (paused() == Pause::none && unpause_hook_) boost::asio::post(io_.get_executor(), [this] { unpause_hook_(); });
}

void Server::hold_until_unpaused(Session& session) {
  session.blocked = true;
  held_by_pause_.push_back(session.id);
}

void Server::defer(Session& session) {
  session.deferred = true;
  deferred_.push_back(session.id);
}

void Server::release_deferred(uint64_t last) {
  std::vector<uint64_t> ids = std::exchange(deferred_, {});
  if (std::erase(ids, last) > 0) ids.push_back(last);
  for (const uint64_t id : ids) {
    Session* session = find(id);
    if (session == nullptr) continue;
    session->deferred = false;
    session->resume();
  }
}

void Server::limit_client_memory(uint64_t bytes) {
  const bool was_limited = client_memory.limited();
  if (was_limited && bytes == 0) {  // forgets also those that may not be evicted
    for (const auto& [id, connection] : connections_) client_memory.forget(*connection);
  }
  client_memory.set_limit(bytes);
  if (!client_memory.limited()) return;
  if (!was_limited) {
    for (const auto& [id, connection] : connections_) client_memory.count(*connection);
  }
  evict_clients(nullptr);
}

void Server::recount_memory(Session& session) {
  client_memory.count(session);
  if (client_memory.exceeded(output_memory.all_counted_again())) evict_clients(&session);
}

// Frees the clients' memory at once, or keys would be evicted for it.
void Server::evict_clients(const Session* executing) {
  while (client_memory.exceeded(output_memory.all_counted_again())) {
    Session* session = client_memory.largest();
    if (session == nullptr) return;
    log::notice("Evicting client: {}", client_line(*this, *session));
    ++stats.evicted_clients;
    client_memory.forget(*session);
    session->close_now();
    auto& connection = static_cast<Connection&>(*session);  // no other session is counted
    connection.free_buffers(session != executing && !connection.in_request());
  }
}

void Server::shed_output(size_t most) {
  turn_->send_now();
  if (output_memory.all_waiting() <= most) return;
  std::vector<Connection*> still;
  for (const auto& [id, connection] : connections_) {
    const bool may_go = connection->type != ClientType::replica && !connection->no_evict && !connection->closing;
    if (may_go && connection->output_blocks() > 0 && connection->stands_still()) still.push_back(connection);
  }
  std::ranges::sort(still, std::greater{}, &Connection::output_block_bytes);
  for (Connection* connection : still) {
    if (output_memory.all_waiting() <= most) return;
    ++stats.output_limit_disconnections;
    log::warning("Closing a client that does not read its replies, because its output buffer would force evictions: {}",
                 client_line(*this, *connection));
    connection->close_now();
    connection->free_buffers(false);
  }
}

void Server::start_housekeeping() {
  constexpr Nanos kPeriod = Nanos(Seconds(1)) / kHousekeepingSteps;
  housekeeping_timer_.start(kPeriod, [this, due = now_ + kPeriod] {
    if (refresh_now() - due > kLongStall) {
      if (due - stall_ended_ > kLongStall) stall_began_ = due;
      stall_ended_ = now_;
    }
    housekeep(connections_.size() / kHousekeepingSteps + 1);
    start_housekeeping();
  });
}

// Looks at each client about once a second: idle time, soft output limit, buffers. Works in steps, so that many clients
// do not cause a pause.
void Server::housekeep(size_t most) {
  auto next = connections_.upper_bound(housekept_);
  for (size_t i = 0; i < most; ++i, ++next) {
    if (next == connections_.end()) {
      housekept_ = 0;
      last_totals_ = std::exchange(gathered_, {});
      return;
    }
    Connection* connection = next->second;
    housekept_ = connection->id;
    connection->tend();
    count_memory(*connection);
    if (!connection->closing) gathered_.add(*connection);
    if (settings.idle_timeout.count() == 0 || connection->closing || connection->blocked) continue;
    if (connection->type == ClientType::replica || connection->type == ClientType::pubsub) continue;
    if (connection->monitor || connection->type == ClientType::site) continue;
    // A client that waits for a slow command, its own or another's, is not idle.
    if (connection->in_request()) connection->last_interaction = now_;
    const Nanos stalled = std::max(stall_ended_ - std::max(stall_began_, connection->last_interaction), Nanos(0));
    if (now_ - connection->last_interaction - stalled > settings.idle_timeout) {
      log::verbose("Closing idle client");
      connection->close_now();
    }
  }
}

}  // namespace holdfast::server
