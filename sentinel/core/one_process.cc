#include "sentinel/core/one_process.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace holdfast::sentinel {

namespace {

bool is_known(const Node& node) { return node.command.up() && node.info_current && node.run_id; }

bool is_listed(const MonitoredPrimary& p, const Endpoint& address) {
  return std::ranges::find(p.node->info.replicas, address) != p.node->info.replicas.end();
}

// Returns the instance at whose address the process is to be known instead, or null. The primary's address is the one
// that clients are told; a primary that calls itself a replica may be at a virtual IP that has moved.
const Node* known_better_as(const MonitoredPrimary& p, const Node& replica) {
  if (!is_known(replica) || p.failover->promoted == &replica) return nullptr;
  const auto is_same = [&](const Node& node) { return is_known(node) && node.run_id == replica.run_id; };
  const bool here = is_loopback(replica.address.host), primary_here = is_loopback(p.node->address.host);
  const bool is_spare = p.node->info.role == Role::primary ? here || !primary_here : here && !primary_here;
  if (is_spare && is_same(*p.node)) return p.node.get();
  const auto rank = [&](const Node& node) {
    return std::tuple(p.failover->promoted != &node, is_loopback(node.address.host), !is_listed(p, node.address),
                      node.address);
  };
  const auto better = std::ranges::find_if(
      p.replicas, [&](const auto& entry) { return is_same(*entry.second) && rank(*entry.second) < rank(replica); });
  return better == p.replicas.end() ? nullptr : better->second.get();
}

// A replica that has moved to its TLS port would otherwise be promoted at the plain one, which is closed later. Once the
// primary lists it at a second address instead of the known one, that address is examined again.
void reconsider_moved_replicas(Step& step, MonitoredPrimary& p) {
  const size_t moved = std::erase_if(p.second_addresses, [&](const auto& second) {
    return !is_loopback(second.first.host) && is_listed(p, second.first) &&
           std::ranges::any_of(p.replicas, [&](const auto& entry) {
             const Node& known = *entry.second;
             return known.run_id == second.second.process && !is_listed(p, known.address) &&
                    p.failover->promoted != &known && !p.is_primary_itself(known);
           });
  });
  if (moved == 0) return;
  p.node->info_wanted = true;
  step.look_again();
}

}  // namespace

void forget_second_addresses(Step& step, Connections& connections, MonitoredPrimary& p) {
  for (auto replica = p.replicas.begin(); replica != p.replicas.end();) {
    const Node* same = known_better_as(p, *replica->second);
    if (same == nullptr) {
      ++replica;
      continue;
    }
    p.second_addresses[replica->first] = {.process = *same->run_id, .seen_at = step.now};
    if (!replica->second->announce_by) {
      step.notify(Event::slave_forgotten, p, *replica->second,
                  fmt::format(" #the same process as {}", address_text(step.shown(same->address))));
    }
    connections.close(step, *replica->second);
    replica = p.replicas.erase(replica);
    step.save_soon();
    step.touch(p);
  }
  reconsider_moved_replicas(step, p);
}

}  // namespace holdfast::sentinel
