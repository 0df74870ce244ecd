#include "sentinel/proxy/io/listeners.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/config/exit_code.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "common/process/open_files.h"
#include "common/process/process.h"
#include "sentinel/proxy/core/primary_locator.h"
#include "sentinel/proxy/core/replica_chooser.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr Seconds kToldAgain{60};
constexpr std::string_view kTooManyClients = "-ERR max number of clients reached\r\n";

// Each client takes two descriptors.
size_t clients_that_fit(const ProxyOptions& options) {
  const uint32_t wanted = options.maxclients;
  const uint64_t spare = process::kOwnFiles + 2 * PrimaryLocator::kMaxLearned +
                         (options.has_read_port() ? 2 * ReplicaChooser::kMaxReplicas : 0);
  rlimit limit{};
  const uint64_t most = ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? std::min<uint64_t>(limit.rlim_max, UINT32_MAX) : 1024;
  const auto clients = std::min<uint64_t>(wanted, (std::max<uint64_t>(most, spare + 2) - spare) / 2);
  process::fit_open_files(static_cast<uint32_t>(2 * clients + spare - process::kOwnFiles));
  if (clients < wanted) {
    log::warning(
        "The limit of {} open files leaves room for {} clients, although maxclients is {}. Each client needs two, so raise "
        "'ulimit -n' to {}.",
        most, clients, wanted, 2 * uint64_t{wanted} + spare);
  }
  return clients;
}

}  // namespace

Listeners::Listeners(boost::asio::io_context& io, const Clock& clock, const ProxyOptions& options, tls::Service& tls,
                     Owner& owner)
    : io_(io), clock_(clock), options_(options), tls_(tls), owner_(owner), max_clients_(clients_that_fit(options)) {}

Result<> Listeners::open(net::InheritedSockets* inherited) {
  for (const ProxyOptions::ClientPort& port : options_.client_ports()) {
    if (port.number == 0 || options_.bind.empty()) continue;
    auto opened = net::Listener::all(
        io_, options_.bind, port.number, options_.tcp_backlog,
        [this, port](int fd) { accept(fd, port.encrypted, port.read_only); }, options_.share_port, inherited);
    if (!opened)
      return fail("Failed listening on port {} ({}), aborting.", port.number, port.encrypted ? "TLS" : "TCP");
    std::ranges::move(*opened, std::back_inserter(ports_for(port.read_only).listeners));
  }
  if (!options_.unixsocket.empty()) {
    auto opened = net::Listener::unix_socket(
        io_, options_.unixsocket, options_.unixsocketperm, options_.tcp_backlog,
        [this](int fd) { accept(fd, false, false); }, inherited);
    if (!opened) return fail("Failed opening Unix socket: {}", opened.error().text);
    ports_for(false).listeners.push_back(std::move(*opened));
  }
  if (all().empty()) return std::unexpected(Error{"Configured to not listen anywhere, exiting.", config::kMistake});
  return {};
}

std::vector<net::Listener*> Listeners::all() const {
  std::vector<net::Listener*> listeners;
  for (const Ports& ports : ports_) {
    for (const auto& listener : ports.listeners) listeners.push_back(listener.get());
  }
  return listeners;
}

void Listeners::refuse(bool main, bool reads) {
  set_refusing(false, main);
  set_refusing(true, reads);
}

void Listeners::set_refusing(bool read_only, bool refusing) {
  Ports& ports = ports_for(read_only);
  if (std::exchange(ports.refusing, refusing) != refusing && !ports.listeners.empty()) {
    const std::string_view clients = read_only ? "clients of the read port" : "clients";
    refusing ? log::warning("Refusing new {} until a {} serves them, because the outage has outlasted proxy-hold-time.",
                            clients, read_only ? "node" : "primary")
             : log::notice("Accepting new {} again.", clients);
  }
  for (const auto& listener : ports.listeners) {
    if (refusing) {
      listener->pause();
    } else if (const auto resumed = listener->resume(options_.tcp_backlog);
               !resumed && !std::exchange(told_of_lost_port_, true)) {
      log::warning("Cannot accept clients on port {} again, and will keep trying: {}", listener->port(),
                   resumed.error().text);
    }
  }
}

void Listeners::close() {
  // The kernel would reset the connections in the queue instead of giving them to another process on the port.
  for (net::Listener* listener : all()) listener->accept_all();
  ports_ = {};
}

std::vector<int> Listeners::sockets() const {
  std::vector<int> sockets;
  for (net::Listener* listener : all()) sockets.push_back(listener->fd());
  return sockets;
}

void Listeners::abandon() {
  for (net::Listener* listener : all()) listener->set_removes_file(false);
  ports_ = {};
}

void Listeners::adopt(uint64_t rejected_connections) {
  for (net::Listener* listener : all()) listener->set_removes_file(true);
  rejected_connections_ = rejected_connections;
}

void Listeners::accept(int fd, bool encrypted, bool read_only) {
  if (ports_for(read_only).refusing) return void(::close(fd));  // A unix socket cannot be paused.
  const size_t clients = owner_.client_count();
  if (clients >= max_clients_) {
    net::SocketTransport refused(fd);
    if (!encrypted) (void)refused.write_some(kTooManyClients);
    ++rejected_connections_;
    if (told_of_limit_ && clock_.now() - *told_of_limit_ < kToldAgain) return;
    told_of_limit_ = clock_.now();
    return log::warning("Refusing new clients, because {} are connected. Raise maxclients to accept more.", clients);
  }
  net::set_no_delay(fd, true);
  net::set_keepalive(fd, static_cast<int>(options_.tcp_keepalive.count()));
  if (!encrypted) return owner_.add_client(std::make_unique<net::SocketTransport>(fd), read_only);
  ++handshakes_;
  tls_.accept(fd, {}, max_clients_ - clients, [this, read_only](Result<std::unique_ptr<net::Transport>> transport) {
    --handshakes_;
    if (transport) owner_.add_client(std::move(*transport), read_only);
  });
}

}  // namespace holdfast::sentinel::proxy
