#include "tests/simulation/node/node_world.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "common/log/log.h"

namespace holdfast::simulation {

NodeWorld::NodeWorld(uint64_t seed, bool traced) : Surroundings(seed, traced) {
  log::set_level(log::Level::nothing);  // VoterStateFile writes to the server log
  timings_.tilt_period = Millis(4000);
}

HoldfastNode& NodeWorld::add_node(Persistence persistence, std::unique_ptr<NodeFault> fault) {
  nodes_.push_back(std::make_unique<HoldfastNode>(*this, nodes_.size(), persistence, std::move(fault)));
  add_server(*nodes_.back());
  return *nodes_.back();
}

void NodeWorld::serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) {
  if (server.is_sentinel) return static_cast<SentinelProcess&>(server).serve(client, request);
  reply(server, client, request.id, static_cast<HoldfastNode&>(server).serve(client, request.request));
}

Nanos NodeWorld::sync_time() {
  if (slow_disks_ && chance(0.05)) return between(100, 1500);
  return Micros(200 + random().below(4000));
}

void NodeWorld::partition(size_t hosts) {
  std::vector<int> side(hosts);
  const size_t alone = random().below(hosts);
  const bool one = chance(0.5), bridge = chance(0.2), one_way = chance(0.2);
  for (size_t i = 0; i < hosts; ++i) side[i] = one ? i == alone : chance(0.5);
  std::string names;
  for (size_t a = 0; a < hosts; ++a) {
    if (side[a] != 0) names += fmt::format(" {}", a);
    for (size_t b = 0; b < hosts; ++b) {
      if (side[a] == 0 || side[b] != 0 || (bridge && (a == alone || b == alone))) continue;
      network().cut(a, b, true);
      if (!one_way) network().cut(b, a, true);
    }
  }
  note("a partition{}{}:{}", one_way ? " (one way)" : "", bridge ? " (with a bridge)" : "", names);
}

HoldfastNode* NodeWorld::node_at(const Endpoint& address) {
  Server* found = process_at(address);
  return found == nullptr || found->is_sentinel ? nullptr : static_cast<HoldfastNode*>(found);
}

void NodeWorld::noticed(SentinelProcess& process, const sentinel::Notice& notice) {
  if (traced()) note("s{} {}", process.index(), notice.log_line());
}

void NodeWorld::sending(SentinelProcess& process, Server& server, const sentinel::Request& request) {
  using Kind = sentinel::Request::Kind;
  const bool routine = request.kind == Kind::ping || request.kind == Kind::info || request.kind == Kind::publish_hello;
  if (!traced() || routine || server.is_sentinel) return;
  std::string text;
  for (const auto& command : commands_of(request)) text += fmt::format(" {};", fmt::join(command, " "));
  note("s{} -> {}:{}", process.index(), static_cast<HoldfastNode&>(server).name(), text);
}

}  // namespace holdfast::simulation
