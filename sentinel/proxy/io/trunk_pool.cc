#include "sentinel/proxy/io/trunk_pool.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <utility>

#include "common/net/socket.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr Seconds kRefusalLifetime{60};
constexpr uint64_t kWindowShare = 8;  // The windows may grow by an eighth of proxy-max-memory.

}  // namespace

TrunkPool::TrunkPool(boost::asio::io_context& io, const Clock& clock, uint64_t max_memory,
                     std::function<void()> request_turn)
    : io_(io), clock_(clock), trunks_(io, std::move(request_turn)) {
  trunks_.windows.limit = max_memory / kWindowShare;
}

TrunkPool::Request TrunkPool::request(const Key& key, const net::Connector::Options& options, Done done) {
  auto request = std::make_shared<Done>(std::move(done));
  Entry& entry = entries_[key];
  if (entry.waiting.empty()) {
    entry.options = options;
    boost::asio::post(io_.get_executor(), [this, key] { answer(key); });
    if (!entry.current.expired()) follow_name(key.node, entry);
  }
  entry.waiting.push_back(request);
  return request;
}

// New links must go where the name points now, as they would if each of them connected. None waits for this lookup.
void TrunkPool::follow_name(const Endpoint& node, Entry& entry) {
  boost::system::error_code is_name;
  (void)boost::asio::ip::make_address(node.host, is_name);
  if (!is_name) return;
  if (entry.resolver == nullptr) entry.resolver = std::make_unique<net::Resolver>(io_);
  entry.resolver->locate(node.host, [&entry, port = node.port](const net::Resolver::Addresses& addresses) {
    const auto trunk = entry.current.lock();
    if (!addresses || trunk == nullptr) return;
    const std::string peer = net::peer_name(trunk->fd());
    const auto is_peer = [&](const boost::asio::ip::address& address) {
      return peer ==
             fmt::format("{}:{}", address.is_v6() ? '[' + address.to_string() + ']' : address.to_string(), port);
    };
    if (std::ranges::none_of(*addresses, is_peer)) retire(entry);
  });
}

void TrunkPool::answer(const Key& key) {
  const auto found = entries_.find(key);
  if (found == entries_.end() || found->second.dial != nullptr) return;
  Entry& entry = found->second;
  const auto trunk = entry.current.lock();
  for (const std::weak_ptr<Done>& waiting : std::exchange(entry.waiting, {})) {
    const Request request = waiting.lock();
    if (request == nullptr) continue;
    if (trunk != nullptr && trunk->takes_channels()) {
      (*request)(trunk->open_channel());
    } else if (entry.refused_at) {
      (*request)(nullptr);
    } else {
      entry.waiting.push_back(waiting);
      if (entry.dial != nullptr) continue;
      entry.dial = std::make_unique<TrunkDial>(io_, entry.options,
                                               [this, key](auto transport) { dialled(key, std::move(transport)); });
    }
  }
}

void TrunkPool::dialled(const Key& key, Result<std::unique_ptr<net::Transport>> transport) {
  Entry& entry = entries_.at(key);
  entry.dial.reset();
  if (!transport) {
    for (const std::weak_ptr<Done>& waiting : std::exchange(entry.waiting, {})) {
      if (const Request request = waiting.lock()) (*request)(std::unexpected(transport.error()));
    }
    return;
  }
  if (*transport == nullptr || !add(key, std::move(*transport), true)->is_open()) entry.refused_at = clock_.now();
  answer(key);
}

std::shared_ptr<trunk::Trunk> TrunkPool::add(const Key& key, std::unique_ptr<net::Transport> transport,
                                             bool takes_channels) {
  auto trunk = trunks_.add(std::move(transport));
  Entry& entry = entries_[key];
  if (takes_channels) {
    retire(entry);
    entry.current = trunk;
  } else {
    trunk->retire();
    entry.retired.push_back(trunk);
  }
  return trunk;
}

void TrunkPool::retire(Entry& entry) {
  const auto trunk = std::exchange(entry.current, {}).lock();
  if (trunk == nullptr) return;
  trunk->retire();
  entry.retired.push_back(trunk);
}

void TrunkPool::distrust(const Endpoint& node, bool for_reads) {
  for (auto& [key, entry] : entries_) {
    if (key.node == node && key.for_reads == for_reads) retire(entry);
  }
  forget_refusal(node);
}

void TrunkPool::forget_refusal(const Endpoint& node) {
  for (auto& [key, entry] : entries_) {
    if (key.node == node) entry.refused_at.reset();
  }
}

void TrunkPool::sweep() {
  const auto expired = [](const auto& pointer) { return pointer.expired(); };
  for (auto& [key, entry] : entries_) {
    std::erase_if(entry.retired, expired);
    std::erase_if(entry.waiting, expired);
    if (entry.waiting.empty()) entry.dial.reset();
    if (entry.dial != nullptr) entry.dial->check_silence();
    if (entry.refused_at && clock_.now() - *entry.refused_at > kRefusalLifetime) entry.refused_at.reset();
  }
  std::erase_if(entries_, [](const auto& item) {
    const Entry& entry = item.second;
    return entry.current.expired() && entry.retired.empty() && entry.waiting.empty() && !entry.refused_at;
  });
}

std::vector<TrunkPool::Passed> TrunkPool::passable() const {
  std::vector<Passed> passed;
  for (const auto& [key, entry] : entries_) {
    if (key.stays) continue;
    std::vector<std::weak_ptr<trunk::Trunk>> all = entry.retired;
    all.push_back(entry.current);
    for (const auto& pointer : all) {
      if (auto trunk = pointer.lock(); trunk != nullptr && trunk->is_open()) passed.push_back({key, std::move(trunk)});
    }
  }
  return passed;
}

}  // namespace holdfast::sentinel::proxy
