#include "sentinel/core/observation/hearsay.h"

#include <algorithm>
#include <utility>

#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Seconds kHearsayIsAwaited{600};
// A rejected node's sentinels may turn out to be peers, or to be dead. So it is asked again a few times.
constexpr Seconds kAskRejectedAfter{1};
constexpr int kMostRejections = 8;

// A fenced primary lists no replicas, and the first node that a sentinel without state meets may know only some members.
bool may_miss_voters(const MonitoredPrimary& p, const Node& node) {
  if (!node.info.strict || node.info.strict->promised == 0 || p.failover->before_promotion()) return false;
  if (!p.is_strict() || !p.node->info.strict || !p.node->info.strict->serves()) return true;
  return !Roster(p).may_save(*p.strict->record);
}

// A replica that attaches to the old primary around a failover would stay behind that node, and never become a candidate or
// a voter. One that attaches later is part of a chain that an operator wants.
bool may_have_unseen_replicas(const Step& step, const MonitoredPrimary& p, const Node& node) {
  if (p.joined || !p.predecessor || p.predecessor->address != node.address) return false;
  return node.info.role == Role::replica && step.now - node.role_reported_since < 2 * step.timings.info_period;
}

// A list may be older than SENTINEL FORGET, so only an attempt to replicate brings a forgotten node back.
enum class Evidence : uint8_t { list, replication };

void ask_by_hearsay(Step& step, MonitoredPrimary& p, const Endpoint& given, const Endpoint& reporter,
                    Evidence evidence = Evidence::list) {
  if (!is_usable(given, step.globals)) return;
  const Endpoint address = step.known(given, reporter);
  if (evidence == Evidence::list && p.forgotten.contains(address)) return;
  if (p.node_at(address) != nullptr || p.is_second_address(address, step.now)) return;
  p.replicas.emplace(address, new_node(address, step.now)).first->second->affiliation.set_proven(false);
}

// A primary that is down or has lost its state file reports no members, but a peer that has kept its files does.
void learn_members_from_peers(Step& step, MonitoredPrimary& p) {
  if (!p.node->info_current && !p.node->s_down) return;
  const NodeInfo& primary = p.node->info;
  const bool is_needed = primary.role ? primary.member && !group_id_of(primary) : !p.group.knows_members;
  for (auto& [id, view] : p.peers) {
    const std::vector<Endpoint> reported = std::exchange(view.replicas_to_ask, {});
    if (p.joined || !is_needed) continue;
    for (const Endpoint& address : reported) ask_by_hearsay(step, p, address, view.peer->address);
  }
}

bool is_proven_member(const Step& step, const MonitoredPrimary& p, const Endpoint& address) {
  const Node* node = p.node_at(address);
  if (node == nullptr) return p.is_second_address(address, step.now);
  return !node->affiliation.is_unproven() && (node == p.node.get() || !node->affiliation.is_stranger());
}

// Replication is configured, so it shows where an operator or a sentinel wants the node to be.
bool replicates_with_group(const Step& step, const MonitoredPrimary& p, const Node& node) {
  if (node.info.role == Role::replica && is_proven_member(step, p, node.info.primary)) return true;
  if (p.node->affiliation.is_stranger()) return false;
  const NodeInfo& primary = p.node->info;
  return (primary.role == Role::replica && primary.primary == node.address && group_id_of(node.info)) ||
         std::ranges::find(primary.replicas, node.address) != primary.replicas.end();
}

// Returns whether the node's group has continued without any of the members that this sentinel knows.
bool has_parted_from_us(Step& step, const MonitoredPrimary& p, const Node& node) {
  const auto source = p.group.rejected.find(node.info.primary);
  if (node.info.role == Role::replica && source != p.group.rejected.end() && source->second.has_group) return true;
  const std::vector<Endpoint>& members = node.info.member->members;
  return !members.empty() && std::ranges::none_of(members, [&](const Endpoint& member) {
    return is_usable(member, step.globals) && is_proven_member(step, p, step.known(member, node.address));
  });
}

// A member that is down may return as a replica of the old primary, where nothing else would find it. In strict mode it
// may be a voter that a rebuild needs, so there is no time limit.
bool is_no_longer_awaited(Step& step, const MonitoredPrimary& p, const Node& node) {
  const bool is_needed = p.speaks_strict() && !p.forgotten.contains(node.address);
  return node.s_down && p.decision.kind == Decision::Kind::keep && !is_needed &&
         step.due(node.s_down_since + kHearsayIsAwaited);
}

// Returns false if the node is to be dropped.
bool judge_hearsay(Step& step, MonitoredPrimary& p, Node& node) {
  if (!node.affiliation.is_stranger() && (!node.info_current || node.info.loading)) {
    return !is_no_longer_awaited(step, p, node);
  }
  if (proves_membership(step, p, node)) {
    node.affiliation.set_proven(true);
    p.forgotten.erase(node.address);
    step.notify(Event::slave, p, node);
    step.save_soon();
    return true;
  }
  // Each INFO of another node may name this one again. If it entered and left the list of members each time, every change
  // would cause another command and another INFO, without a pause.
  GroupIdentity::Rejection& rejection = p.group.rejected[node.address];
  const bool has_our_id = p.group.id && group_id_of(node.info) == p.group.id;
  rejection.has_group = has_our_id || p.has_other_group_id(node.info);
  if (has_our_id) {
    rejection.count = std::min(rejection.count + 1, kMostRejections);
    if (rejection.count < kMostRejections) rejection.ask_at = step.now + kAskRejectedAfter;
  }
  return false;
}

}  // namespace

bool is_supervised_by_others(const Step& step, const MonitoredPrimary& p, const MemberInfo& member) {
  const auto is_ours = [&](const MemberInfo::Watcher& watcher) {
    return watcher.name == p.name && (watcher.id == step.setup.run_id || p.peers.contains(watcher.id));
  };
  return !member.watchers.empty() && std::ranges::none_of(member.watchers, is_ours);
}

void learn_members(Step& step, MonitoredPrimary& p, const Node& node) {
  if (!node.info.member || node.affiliation.is_stranger()) return;
  const auto ask = [&](const Endpoint& given) { ask_by_hearsay(step, p, given, node.address); };
  const auto ask_linked = [&](const Endpoint& given) {
    ask_by_hearsay(step, p, given, node.address, Evidence::replication);
  };
  const MemberInfo& member = *node.info.member;
  // A replica without a group ID may have been the primary before its host was rebuilt.
  if (&node == p.node.get() || !member.identity.group) std::ranges::for_each(member.holding_replicas, ask_linked);
  if (may_have_unseen_replicas(step, p, node)) std::ranges::for_each(node.info.replicas, ask);
  if (may_miss_voters(p, node)) {
    std::ranges::for_each(member.members, ask);
    if (node.info.role == Role::replica) ask_linked(node.info.primary_as_called);
  }
  // Later on, the list could bring back members that an operator has removed.
  if (p.group.knows_members || !p.group.id || member.identity.group != p.group.id || member.members.empty()) return;
  p.group.knows_members = true;
  if (member.identity.name == p.name) std::ranges::for_each(member.members, ask);
}

bool proves_membership(Step& step, const MonitoredPrimary& p, const Node& node) {
  if (node.affiliation.is_stranger() || p.has_other_group_id(node.info)) return false;
  if (!group_id_of(node.info)) return replicates_with_group(step, p, node);
  const MemberInfo& member = *node.info.member;
  const bool has_our_name = member.identity.name == p.name;
  if (replicates_with_group(step, p, node)) return p.group.id || has_our_name;
  const bool has_left_strict_group = p.is_strict() && !node.info.strict && node.info.role == Role::primary;
  if (p.forgotten.contains(node.address) || has_left_strict_group) return false;
  return has_our_name && !is_supervised_by_others(step, p, member) && !has_parted_from_us(step, p, node);
}

void check_hearsay(Step& step, MonitoredPrimary& p, Connections& connections) {
  for (auto entry = p.replicas.begin(); entry != p.replicas.end();) {
    Node& node = *entry->second;
    if (node.affiliation.is_unproven() && !judge_hearsay(step, p, node) && p.failover->promoted != &node) {
      connections.close(step, node);
      entry = p.replicas.erase(entry);
    } else {
      ++entry;
    }
  }
  std::erase_if(p.group.rejected, [&](const auto& entry) { return is_proven_member(step, p, entry.first); });
  for (auto& [address, rejection] : p.group.rejected) {
    if (!step.due(rejection.ask_at)) continue;
    rejection.ask_at = kNever;
    ask_by_hearsay(step, p, address, {});
  }
  learn_members_from_peers(step, p);
}

}  // namespace holdfast::sentinel
