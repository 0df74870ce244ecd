#include "sentinel/core/joining/member_search.h"

#include <algorithm>

#include "sentinel/core/joining/presence.h"
#include "sentinel/core/observation/node_observer.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLookUpWhileSearching{1000};
constexpr Millis kLookUpWhenComplete{10000};
constexpr Millis kProbeWhileSearching{250};
constexpr Millis kProbeWhenComplete{2000};
constexpr Millis kCallerLifetime{5000};
constexpr size_t kMaxCallers = 4 * JoinOptions::kMaxSize;
// The sentinels of a node that has another group ID have this long to report that it is theirs.
constexpr Millis kClaimWait{3000};

bool is_complete(const MonitoredPrimary& p) {
  return p.joined->has_all_nodes && p.joined->has_all_sentinels && p.has_primary() && !p.node->s_down;
}

Millis probe_period(const MonitoredPrimary& p) { return is_complete(p) ? kProbeWhenComplete : kProbeWhileSearching; }

}  // namespace

void MemberSearch::contacted_by(const Step& step, const Endpoint& sentinel) {
  if (callers_.size() >= kMaxCallers && !callers_.contains(sentinel)) return;
  callers_[sentinel] = step.now;
  Probe* probe = probes_.at(sentinel);
  if (probe != nullptr && !probe->node->command.up()) probe->node->command.retry_at = step.now;
}

void MemberSearch::search(Step& step, MonitoredPrimary& p) {
  names_.look_up(step, is_complete(p) ? kLookUpWhenComplete : kLookUpWhileSearching);
  std::erase_if(callers_, [&](const auto& caller) { return step.now - caller.second > kCallerLifetime; });
  if (is_complete(p)) remembered_.clear();

  Probes::Wanted wanted;
  listed_.clear();
  const auto list = [&](const std::vector<Endpoint>& nodes) { listed_.insert(nodes.begin(), nodes.end()); };
  list(names_.nodes());
  for (const Endpoint& address : names_.sentinels(step.setup)) wanted[address] = Probe::Kind::sentinel;
  if (!p.joined->has_all_sentinels) {
    for (const Endpoint& address : names_.balancers(step.setup)) wanted[address] = Probe::Kind::balancer;
  }
  for (const auto& [address, when] : callers_) wanted[address] = Probe::Kind::sentinel;
  for (const MemberReport& report : roll_call_.of_peers(p, step.now)) {
    for (const KnownSentinel& sentinel : report.sentinels) {
      if (sentinel.run_id == step.setup.run_id) {
        list(names_.nodes_beside(sentinel.address, step.setup));
      } else {
        wanted[sentinel.address] = Probe::Kind::sentinel;
      }
    }
    list(report.nodes);
    list(names_.nodes_beside(p.peers.at(report.sentinel).peer->address, step.setup));
  }
  for (const Endpoint& address : listed_) wanted[address] = Probe::Kind::node;
  for (const Endpoint& address : remembered_) wanted.try_emplace(address, Probe::Kind::node);

  release_strangers(step, p);
  wanted.erase(p.node->address);
  for (const auto& [address, replica] : p.replicas) wanted.erase(address);
  for (const auto& [id, view] : p.peers) {
    if (view.peer->reachable()) wanted.erase(view.peer->address);
  }
  probes_.run(step, p, wanted, probe_period(p));
}

// A node that shows another group ID is no longer monitored, but only probed until it has adopted ours. Neither is a new
// node at an address that has left the group's names, because it may belong to another group of the same name.
void MemberSearch::release_strangers(Step& step, MonitoredPrimary& p) {
  if (!p.group.id || p.failover->before_promotion()) return;
  std::vector<Node*> strangers;
  for (const auto& [address, replica] : p.replicas) {
    const auto node = as_named_node(p, *replica, step.now);
    if (!node || node->group_id == p.group.id || is_listed_by_primary(p, *replica)) continue;
    if (node->group_id || !listed_.contains(address)) strangers.push_back(replica.get());
  }
  for (Node* node : strangers) departures_.drop_node(step, p, *node, " #it does not have this group's ID");
}

void MemberSearch::lost(Step& step, const MonitoredPrimary& p, Probe& probe, LinkEnd how) {
  connections_.lost(step, probe.node->command, how, probe_period(p));
}

void MemberSearch::found_sentinel(Step& step, MonitoredPrimary& p, const Probe& probe, const MemberReport& report) {
  if (probe.kind == Probe::Kind::balancer) return;  // that is not the sentinel's own address
  if (report.sentinel == step.setup.run_id || differ(report.group_id, p.group.id)) return;
  const auto known = p.peers.find(report.sentinel);
  if (known != p.peers.end() && is_present(*known->second.peer, step.now)) return;
  hellos_.meet(step, p, report.sentinel, probe.node->address);
}

bool MemberSearch::found_node(Step& step, MonitoredPrimary& p, Probe& probe, const Reply& reply) {
  Node& node = *probe.node;
  node.info_current = reply.type == Reply::Type::bulk;
  node.info = node.info_current ? parse_info(reply.text, step.setup.encrypted) : NodeInfo();
  probe.info = reply;
  const auto named = as_named_node(p, node, step.now);
  if (!named) {
    probe.found_at.reset();
    return false;
  }
  if (!probe.found_at) probe.found_at = step.now;
  if (named->group_id ? named->group_id != p.group.id : !listed_.contains(node.address)) return false;
  const std::vector<NamedNode> members = present_nodes(p, step.now);
  const bool is_second_address = std::ranges::find(members, named->process, &NamedNode::process) != members.end();
  return !is_second_address && node.address != p.node->address && !p.replicas.contains(node.address);
}

Node& MemberSearch::admit(Step& step, MonitoredPrimary& p, const Probe& probe) {
  std::unique_ptr<Node> node = probes_.take(probe);
  node->info = {};  // the observer reads it again
  node->info_current = false;
  node->was_up = true;
  const Endpoint address = node->address;
  p.forgotten.erase(address);
  NodeObserver::introduce(step, p, *node);
  step.save_soon();
  return *p.replicas.emplace(address, std::move(node)).first->second;
}

std::vector<NamedNode> MemberSearch::named_nodes(const Step& step, const MonitoredPrimary& p) {
  std::vector<NamedNode> nodes;
  const auto add = [&](const Node& node) {
    const auto named = as_named_node(p, node, step.now);
    if (named && (listed_.contains(node.address) || named->group_id == p.group.id)) add_once(nodes, *named);
  };
  add(*p.node);
  for (const auto& [address, replica] : p.replicas) add(*replica);
  for (const auto& [address, probe] : probes_) add(*probe.node);
  return nodes;
}

// Stale DNS can lead to a node of another group that has the same name. That group's sentinels still report the node, so
// it is left alone. Sentinels that are merely in the minority adopt our ID, and then no longer do.
void MemberSearch::convert_other_ids(Step& step, MonitoredPrimary& p, Failovers& failovers) {
  if (!p.group.id || p.decision.kind != Decision::Kind::keep || !p.looks_sane(step.now, step.timings)) return;
  const std::vector<MemberReport> reports = roll_call_.all();
  for (auto& entry : probes_) {
    const Endpoint& address = entry.first;
    Probe& probe = entry.second;
    const auto node = as_named_node(p, *probe.node, step.now);
    if (!node || node->loading || !differ(node->group_id, p.group.id) || !listed_.contains(address)) continue;
    const auto claims = [&](const MemberReport& report) {
      return differ(report.group_id, p.group.id) && std::ranges::find(report.nodes, address) != report.nodes.end();
    };
    if (!probe.found_at || !step.due(std::max(*probe.found_at, probe.ordered_at) + kClaimWait)) continue;
    if (std::ranges::any_of(reports, claims)) continue;
    probe.ordered_at = step.now;
    step.notify(Event::convert_to_slave, p, *probe.node, " #it has another group ID");
    failovers.send_to_primary(step, p, *probe.node);
  }
}

}  // namespace holdfast::sentinel
