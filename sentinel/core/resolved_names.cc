#include "sentinel/core/resolved_names.h"

#include <algorithm>
#include <utility>

#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/observation/node_observer.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLookUpWhileUnreachable{1000};

// Moves replicas to their new addresses in the map. Removes those that turn out to be the primary or another replica.
void replace_replicas(Step& step, Connections& connections, MonitoredPrimary& p) {
  std::vector<std::unique_ptr<Node>> moved;
  for (auto replica = p.replicas.begin(); replica != p.replicas.end();) {
    if (replica->second->address == replica->first) {
      ++replica;
      continue;
    }
    moved.push_back(std::move(replica->second));
    replica = p.replicas.erase(replica);
  }
  for (std::unique_ptr<Node>& node : moved) {
    const Endpoint address = node->address;
    const bool in_use = p.failover->promoted == node.get();
    if (!in_use && (address == p.node->address || p.replicas.contains(address))) {
      connections.close(step, *node);
      continue;
    }
    auto& place = p.replicas[address];
    if (place) connections.close(step, *place);
    place = std::move(node);
  }
  step.touch(p);
}

// Returns whether the name now means another node of the group, which it does where somebody moves it to the new primary
// after a failover. The old primary is still at its address then, and must be demoted.
bool stays(const MonitoredPrimary& p, const Node& node, const Endpoint& address) {
  if (!is_ip_address(node.address.host)) return false;  // this is the name's first answer
  return &node == p.node.get() ? p.replicas.contains(address) : address == p.node->address;
}

}  // namespace

// A primary that has only moved must be found before it is voted down, however short down-after-milliseconds is.
void hurry_names(Step& step, const MonitoredPrimary& p) {
  if (!step.globals.resolve_hostnames) return;
  const auto hurry = [&](const Endpoint& address, const Link& link, Millis period) {
    const bool is_silent = link.silent_since && step.now - *link.silent_since >= period;
    if (!link.up() || is_silent) step.names.hurry(address, period);
  };
  const Millis before_vote = std::clamp(p.settings.down_after / 4, Millis(50), kLookUpWhileUnreachable);
  hurry(p.node->address, p.node->command, p.node->s_down ? kLookUpWhileUnreachable : before_vote);
  for (const auto& [address, replica] : p.replicas) hurry(address, replica->command, kLookUpWhileUnreachable);
  for (const auto& [id, view] : p.peers) hurry(view.peer->address, view.peer->link, kLookUpWhileUnreachable);
}

void move_to_resolved(Step& step, Connections& connections, Peers& peers, const std::string& name,
                      const std::vector<std::string>& addresses) {
  std::vector<std::pair<MonitoredPrimary*, Node*>> nodes;
  for (auto& [primary_name, p] : step.primaries) {
    if (step.names.named(p->node->address, name)) nodes.emplace_back(p.get(), p->node.get());
    for (auto& [address, replica] : p->replicas) {
      if (step.names.named(address, name)) nodes.emplace_back(p.get(), replica.get());
    }
  }
  const std::vector<Peer*> named = peers.named(step.names, name);
  const bool wanted = step.globals.resolve_hostnames;  // else it was turned off meanwhile: the last answer is kept
  const std::string host = step.names.answered(name, wanted ? addresses : std::vector<std::string>(), step.now);
  if (host.empty()) return;
  for (Peer* peer : named) peers.move(step, *peer, step.known({name, peer->address.port}));
  for (const auto& [p, node] : nodes) {
    if (stays(*p, *node, {host, node->address.port})) continue;
    connections.close(step, *node);
    node->address = step.known({name, node->address.port});
    node->info_wanted = true;
    Failovers::moved(*node);
  }
  for (auto& [primary_name, p] : step.primaries) {
    replace_replicas(step, connections, *p);
    // The last INFO of a node may be older than the answer.
    NodeObserver::read_addresses(step, *p->node);
    for (auto& [address, replica] : p->replicas) NodeObserver::read_addresses(step, *replica);
  }
  step.save();
}

}  // namespace holdfast::sentinel
