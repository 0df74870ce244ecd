#include "sentinel/core/joining/group_entries.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

constexpr Seconds kRefusalIsNews{5};
constexpr Seconds kOwnSentinelsConnect{3};  // to a node that has started

bool has_nothing_newer(const MonitoredPrimary& p, const MemberInfo& member) {
  const std::optional<MemberInfo>& primary = p.node->info.member;
  return primary && member.state != MemberInfo::State::loading && member.identity.epoch <= p.config_epoch->value &&
         primary->identity.history.descends_from(member.identity.history);
}

// The sentinels of a copy have the same IDs as the originals, so a peer is recognized by its address.
bool has_other_sentinels(Step& step, const MonitoredPrimary& p, const MemberInfo& member) {
  return std::ranges::any_of(member.watchers, [&](const MemberInfo::Watcher& watcher) {
    const auto view = p.peers.find(watcher.id);
    return view == p.peers.end() || view->second.peer->address != step.known(watcher.address);
  });
}

}  // namespace

void GroupEntries::begin(MonitoredPrimary& p, const JoinOptions& options) {
  peer_names_.clear();
  claims_.clear();
  for (const MemberName& member : options.members) add_entries(own_, address_text({member.host, member.node_port}));
  p.joined->sentinel_entries = own_;
}

void GroupEntries::review(Step& step, MonitoredPrimary& p, Probes& probes, const Reports& reports) {
  ListedNodes nodes;
  const auto add = [&](const Node& node) {
    if (node.info.member && node.command.up() && node.info_current && p.joined->listed_nodes.contains(node.address))
      nodes.push_back({&node, &*node.info.member});
  };
  for_each_member(p, add);
  for (const auto& [address, probe] : probes) add(*probe.node);
  learn_from_peers(*p.joined, reports);
  learn_from_nodes(p, nodes);
  recognize_heirs(step, p, nodes);
  report_strangers(step, p, nodes);
}

void GroupEntries::learn_from_peers(JoinedGroup& joined, const Reports& reports) {
  for (const MemberReport& report : reports) {
    if (!report.listing) continue;
    for (const std::string& name : report.listing->names) {
      if (peer_names_.size() < 2 * Identity::kMostEntries && peer_names_.insert(name).second)
        add_entries(joined.sentinel_entries, name);
    }
  }
}

// A report from an earlier connection proves nothing, because a copy of that peer may have taken its address.
bool GroupEntries::is_beside_member(const MonitoredPrimary& p, const Node& node) {
  if (node.command.local_ip == node.address.host) return true;
  return std::ranges::any_of(roll_call_.heard(), [&](const auto& entry) {
    const auto view = p.peers.find(entry.second.report.sentinel);
    return entry.first.host == node.address.host && entry.second.is_member && view != p.peers.end() &&
           view->second.peer->link.id == entry.second.link;
  });
}

// The nodes' entries may differ from the sentinels', as while an operator changes them. So the reference is the nodes that
// are certainly members: the serving primary, those on the host of a member sentinel, and those that have inherited ours.
void GroupEntries::learn_from_nodes(MonitoredPrimary& p, const ListedNodes& nodes) {
  MemberEntries& entries = p.joined->entries;
  const bool had_none = entries.empty();
  for (const auto& [node, member] : nodes) {
    const Identity& identity = member->identity;
    if (std::ranges::includes(entries, identity.entries)) continue;
    if (identity.inherits) {
      if (!identity.lists_none_of(p.joined->sentinel_entries)) entries.insert(own_.begin(), own_.end());
      continue;
    }
    const bool is_recognized = entries.empty() ? node == p.node.get() && p.decision.kind == Decision::Kind::keep
                                               : identity.group && !p.has_other_group_id(node->info);
    if (is_recognized || is_beside_member(p, *node)) entries.insert(identity.entries.begin(), identity.entries.end());
  }
  if (!had_none || entries.empty()) return;
  entries.insert(own_.begin(), own_.end());
  for (auto& [address, replica] : p.replicas) {
    if (p.lists_other_members(replica->info)) replica->affiliation.judge(true);
  }
  if (!p.lists_other_members(p.node->info)) return;
  p.begin_tenure();  // so that the process at the primary's address is judged again
  p.node->info_wanted = true;
}

// Inherited entries are out of date when a copy first starts, or when all sentinels get a new list at once. In a copy, they
// are the original's and must not be learned, so only the process is recognized, until an order has replaced them.
// Two groups that both took a node would mix their data, so the sentinels whose entries it has get time to find it first.
void GroupEntries::recognize_heirs(Step& step, MonitoredPrimary& p, const ListedNodes& nodes) {
  JoinedGroup& joined = *p.joined;
  const auto has_other_entries = [&](const ListedNode& listed) {
    const Identity& identity = listed.member->identity;
    return identity.inherits && identity.name == p.name && identity.lists_none_of(joined.sentinel_entries);
  };
  const bool is_new_list =
      joined.entries.empty() &&
      Roster(p).speak_for_group(static_cast<size_t>(std::ranges::count_if(nodes, has_other_entries)));
  for (const ListedNode& listed : nodes) {
    if (!has_other_entries(listed)) {
      claims_.erase(listed.node->address);
      continue;
    }
    const MemberInfo& member = *listed.member;
    Claim& claim = claims_[listed.node->address];
    if (claim.process != member.identity.run) claim = {.process = member.identity.run};
    claim.from = has_other_sentinels(step, p, member) ? kNever : std::min(claim.from, step.now + kOwnSentinelsConnect);
    // A node reports its former members only if it is still at the address that it had among them.
    const bool is_latecomer = !member.members.empty() && has_nothing_newer(p, member);
    claim.is_made |= (is_new_list || is_latecomer || is_beside_member(p, *listed.node)) && step.due(claim.from);
  }
  std::erase_if(claims_, [&](const auto& entry) { return !joined.listed_nodes.contains(entry.first); });
  joined.heirs.clear();
  for (const auto& [address, claim] : claims_) {
    if (claim.is_made) joined.heirs.insert(claim.process);
  }
}

void GroupEntries::report_strangers(Step& step, const MonitoredPrimary& p, const ListedNodes& nodes) {
  std::map<RunId, Instant> report_at;
  for (const auto& [node, member] : nodes) {
    if (member->identity.name != p.name || !p.lists_other_members(node->info)) continue;
    const auto known = report_at_.try_emplace(member->identity.run, step.now + kRefusalIsNews).first;
    if (step.due(known->second)) {
      known->second = kNever;
      step.notify(
          Event::join_wait, p,
          fmt::format(
              " #the node {} seems to belong to a copy of this group; if it is a member, restart it with this sentinel's group-members",
              address_text(node->address)));
    }
    report_at.insert(*known);
  }
  report_at_ = std::move(report_at);
}

}  // namespace holdfast::sentinel
