#include "tests/simulation/sentinel/surroundings.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/ip_address.h"
#include "tests/simulation/sentinel/sentinel_process.h"

namespace holdfast::simulation {

Surroundings::Surroundings(uint64_t seed, bool traced) : Simulation(seed, traced) {}

Surroundings::~Surroundings() = default;

SentinelProcess& Surroundings::add_sentinel(size_t host) {
  const size_t index = sentinels_.size();
  SentinelProcess& process = *sentinels_.emplace_back(std::make_unique<SentinelProcess>(*this, index));
  process.host = host;
  process.address = {fmt::format("10.0.1.{}", index + 1), 26379};
  add_server(process);
  return process;
}

void Surroundings::restart_later(SentinelProcess& process, Nanos down_for) {
  process.restart_after(events(), down_for, [this, &process] {
    note("s{} starts", process.index());
    process.start();
  });
}

Server* Surroundings::process_at(const Endpoint& address) {
  const auto found = by_address_.find(in_one_spelling(address));
  return found == by_address_.end() ? nullptr : found->second;
}

void Surroundings::client_closed(SentinelProcess& client, Server& server, sentinel::LinkId link) {
  network().send(client.host, server.host,
                 [&server, sentinel = client.index(), link, incarnation = client.incarnation] {
                   std::erase_if(server.clients, [&](const ClientLink& known) {
                     return known.sentinel == sentinel && known.link == link && known.incarnation <= incarnation;
                   });
                 });
}

void Surroundings::drop_client(Server& server, const ClientLink& client) {
  SentinelProcess& sentinel = *sentinels_[client.sentinel];
  network().send(server.host, sentinel, client.incarnation, [&sentinel, client] { sentinel.link_down(client.link); });
}

void Surroundings::server_vanished(Server& server) {
  for (const ClientLink& client : server.clients) drop_client(server, client);
  server.clients.clear();
}

void Surroundings::reply(Server& server, const ClientLink& client, sentinel::RequestId id,
                         std::vector<sentinel::Reply> replies) {
  SentinelProcess& sentinel = *sentinels_[client.sentinel];
  replying(server, sentinel, replies);
  network().send(server.host, sentinel, client.incarnation,
                 [&sentinel, link = client.link, id, replies = std::move(replies)]() mutable {
                   sentinel.replied(link, id, std::move(replies));
                 });
}

void Surroundings::tell_sentinels(Server& node, const std::string& text) {
  for (const ClientLink& subscriber : node.clients) {
    if (subscriber.kind != sentinel::LinkKind::pubsub) continue;
    SentinelProcess& sentinel = *sentinels_[subscriber.sentinel];
    network().send(node.host, sentinel, subscriber.incarnation,
                   [&sentinel, link = subscriber.link, hello = text] { sentinel.hello(link, hello); });
  }
}

}  // namespace holdfast::simulation
