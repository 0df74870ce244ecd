#include "sentinel/core/joining/presence.h"

#include <algorithm>

namespace holdfast::sentinel {

// A member that is merely slow keeps its connection for half of down-after-milliseconds.
bool is_absent(const Link& link, Instant now) {
  return link.silent_since && now - *link.silent_since >= kAbsentAfter && !(link.up() && link.has_answered);
}

bool is_present(const Peer& peer, Instant now) { return peer.reachable() && !is_absent(peer.link, now); }

std::optional<NamedNode> as_named_node(const MonitoredPrimary& p, const Node& node, Instant now) {
  if (!node.command.up() || !node.info_current || is_absent(node.command, now) || !node.info.member) {
    return std::nullopt;
  }
  const MemberInfo& member = *node.info.member;
  const Identity& identity = member.identity;
  // While a group is being converted, some of its nodes know the name only from their sentinels.
  const bool is_unconverted = identity.group && !differ(identity.group, p.group.id);
  if (identity.name != p.name || (!identity.joined && !is_unconverted) || p.lists_other_members(node.info))
    return std::nullopt;
  const bool unconfirmed = member.state == MemberInfo::State::unconfirmed;
  // A node in strict mode restarts with the role of a primary, whatever it was before.
  const bool serves = node.info.strict ? node.info.strict->serves() : member.state == MemberInfo::State::primary;
  return NamedNode{.address = node.address,
                   .process = identity.run,
                   .group_id = identity.group,
                   .epoch = {identity.epoch},
                   .is_primary = unconfirmed ? member.was_primary : serves,
                   .unconfirmed = unconfirmed,
                   .loading = member.state == MemberInfo::State::loading || node.info.loading,
                   .is_cache = identity.cache,
                   .is_strict = node.info.strict.has_value(),
                   .data = node.info.keys > 0 ? &identity.history : nullptr};
}

void add_once(std::vector<NamedNode>& nodes, const NamedNode& node) {
  if (std::ranges::find(nodes, node.process, &NamedNode::process) == nodes.end()) nodes.push_back(node);
}

std::vector<NamedNode> present_nodes(const MonitoredPrimary& p, Instant now) {
  std::vector<NamedNode> nodes;
  nodes.reserve(p.replicas.size() + 1);
  const auto add = [&](const Node& node) {
    const auto named = as_named_node(p, node, now);
    if (named && !node.affiliation.is_unlisted() && !differ(named->group_id, p.group.id)) add_once(nodes, *named);
  };
  add(*p.node);
  for (const auto& [address, replica] : p.replicas) add(*replica);
  return nodes;
}

MemberReport own_configuration(const MonitoredPrimary& p, std::span<const NamedNode> present) {
  MemberReport report{.config_epoch = *p.config_epoch};
  if (p.has_primary() && is_ip_address(p.node->address.host)) report.primary = p.node->address;
  for (const NamedNode& node : present) {
    if (node.address == report.primary) report.primary_answers = node.is_primary && node.group_id;
  }
  return report;
}

MemberReport own_report(const MonitoredPrimary& p, const RunId& id, Epoch current_epoch, Instant now) {
  const std::vector<NamedNode> nodes = present_nodes(p, now);
  MemberReport report = own_configuration(p, nodes);
  report.sentinel = id;
  report.group_size = p.joined ? p.joined->size : 1;
  report.group_id = p.group.id;
  report.current_epoch = current_epoch;
  for (const auto& [peer_id, view] : p.peers) {
    const Peer& peer = *view.peer;
    if (is_present(peer, now) && is_ip_address(peer.address.host)) report.sentinels.push_back({peer.address, peer_id});
  }
  for (const NamedNode& node : nodes) {
    if (is_ip_address(node.address.host)) report.nodes.push_back(node.address);
  }
  return report;
}

}  // namespace holdfast::sentinel
