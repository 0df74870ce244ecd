#include "node/io/cluster/cluster_bus.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

#include "common/log/log.h"
#include "common/net/socket.h"

namespace holdfast::node {

using cluster::LinkEnd;
using cluster::LinkId;

namespace {

constexpr Nanos kToldAgain = Seconds(60);

// "host" of "host:port" or "[host]:port".
std::string host_of_endpoint(const std::string& name) {
  const std::string host = name.substr(0, name.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace

ClusterBus::ClusterBus(boost::asio::io_context& io, const Clock& clock, Handler& handler)
    : io_(io), clock_(clock), handler_(handler), told_(clock.now() - kToldAgain) {}

ClusterBus::~ClusterBus() {
  *alive_ = false;
  for (const auto& [id, link] : links_) link->close();
}

Result<> ClusterBus::listen(const std::vector<std::string>& addresses, uint16_t port, int backlog) {
  auto listeners = net::Listener::all(io_, addresses, port, backlog, [this](int fd) { accept(fd); });
  if (!listeners) return std::unexpected(listeners.error());
  listeners_ = std::move(*listeners);
  return {};
}

void ClusterBus::accept(int fd) {
  if (options_.encryption == nullptr) return introduce(std::make_unique<net::SocketTransport>(fd));
  options_.encryption->accept_member(fd, [this, alive = alive_](Result<std::unique_ptr<net::Transport>> transport) {
    if (transport && *alive) introduce(std::move(*transport));
  });
}

void ClusterBus::introduce(std::unique_ptr<net::Transport> transport) {
  const int fd = transport->fd();
  const LinkId id = handler_.accepted(host_of_endpoint(net::peer_name(fd)), host_of_endpoint(net::local_name(fd)));
  ClusterLink::Owner& owner = *this;
  const auto link = std::make_shared<ClusterLink>(io_, id, owner);
  links_[id] = link;
  link->adopt(std::move(transport));
}

void ClusterBus::connect(LinkId id, const std::string& host, uint16_t port) {
  ClusterLink::Owner& owner = *this;
  const auto link = std::make_shared<ClusterLink>(io_, id, owner);
  links_[id] = link;
  link->connect(host, port, options_.source_ip, options_.encryption);
}

std::shared_ptr<ClusterLink> ClusterBus::find(LinkId id) const {
  const auto link = links_.find(id);
  return link == links_.end() ? nullptr : link->second;
}

void ClusterBus::close(LinkId id) {
  const auto link = find(id);
  if (link == nullptr) return;
  link->flush();
  link->close();
  links_.erase(id);
}

void ClusterBus::link_down(ClusterLink& link, LinkEnd how) {
  const LinkId id = link.id();
  links_.erase(id);
  handler_.link_down(id, how);
}

void ClusterBus::send(LinkId id, std::shared_ptr<const std::string> bytes) {
  const auto link = find(id);
  if (link == nullptr) return;
  link->send(std::move(bytes));
  to_flush_.push_back(id);
  if (to_flush_.size() > 1) return;
  boost::asio::post(io_.get_executor(), [this, alive = alive_] {
    if (*alive) flush();
  });
}

void ClusterBus::flush() {
  for (const LinkId id : std::exchange(to_flush_, {})) {
    if (const auto link = find(id)) link->flush();
  }
}

void ClusterBus::tick() {
  std::vector<std::shared_ptr<ClusterLink>> links;
  for (const auto& [id, link] : links_) links.push_back(link);
  for (const auto& link : links) {
    link->look_for_end();
    if (options_.most_unsent_bytes == 0 || link->unsent_bytes() <= options_.most_unsent_bytes) continue;
    if (find(link->id()) == nullptr) continue;
    log::warning(
        "Closing a cluster bus link that has {} bytes waiting to be sent, more than cluster-link-sendbuf-limit",
        link->unsent_bytes());
    ++closed_over_limit_;
    link->close();
    link_down(*link, LinkEnd::lost);
  }
}

void ClusterBus::no_message(const std::string& peer) {
  if (clock_.now() - told_ < kToldAgain) return;
  told_ = clock_.now();
  log::notice("Disconnecting {}, which sent an invalid message to the cluster bus", peer);
}

ClusterBus::Buffer ClusterBus::buffer(LinkId id) const {
  const auto link = find(id);
  return link == nullptr ? Buffer{} : Buffer{link->unsent_bytes(), link->memory_bytes()};
}

size_t ClusterBus::memory_bytes() const {
  size_t sum = 0;
  for (const auto& [id, link] : links_) sum += link->memory_bytes();
  return sum;
}

}  // namespace holdfast::node
