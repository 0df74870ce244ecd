#include "sentinel/core/joining/member_search.h"

#include <algorithm>

#include "sentinel/core/joining/presence.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/observation/hearsay.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLookUpWhileSearching{1000};
constexpr Millis kLookUpWhenComplete{10000};
constexpr Millis kProbeWhileSearching{250};
constexpr Millis kProbeWhenComplete{2000};
constexpr Millis kCallerLifetime{5000};
constexpr Seconds kRememberedFor{600};  // a follower may start long after the members
constexpr size_t kMaxFormerPrimaries = 64;
constexpr size_t kMaxUnlistedPrimaries = 8;
constexpr size_t kMaxCallers = 4 * JoinOptions::kMaxSize;
// The sentinels of a node that has another group ID have this long to report that it is theirs.
constexpr Millis kClaimWait{3000};

bool is_complete(const MonitoredPrimary& p) {
  return p.joined->has_all_nodes && p.joined->has_all_sentinels && p.has_primary() && !p.node->s_down;
}

Millis probe_period(const MonitoredPrimary& p) { return is_complete(p) ? kProbeWhenComplete : kProbeWhileSearching; }

// A node without group-name is a member only while the group is being converted. If it replicates from elsewhere, or is a
// primary that no sentinel has promoted, an operator has taken it out of the group.
bool was_taken_out(const Step& step, const MonitoredPrimary& p, const Node& node) {
  const NodeInfo& info = node.info;
  if (!info.member || info.member->identity.joined || p.follows_group(info)) return false;
  if (is_supervised_by_others(step, p, *info.member)) return true;
  if (!p.has_primary() || p.successor() == &node) return false;
  if (p.is_strict() && info.strict && p.strict->record->has_voter(info.strict->copy)) return false;
  const Epoch epoch{epoch_of(info)};
  const bool was_promoted = p.node_at(node.address) == &node && epoch > *p.config_epoch;
  return !was_promoted && !(node.was_primary && epoch < *p.config_epoch);
}

bool has_other_majority(const Step& step, const MonitoredPrimary& p, const MemberInfo& member) {
  if (p.joined->has_all_sentinels) return false;  // the others only watch the group, as after a migration
  std::set<RunId> others;
  for (const MemberInfo::Watcher& watcher : member.watchers) {
    if (watcher.name == p.name && watcher.id != step.setup.run_id && !p.peers.contains(watcher.id))
      others.insert(watcher.id);
  }
  return Roster(p).speak_for_group(others.size());
}

bool is_attached_to_primary(const MonitoredPrimary& p, const Node& node) {
  const std::vector<Endpoint>& attached = p.node->info.replicas;
  return !p.node->s_down && std::ranges::find(attached, node.address) != attached.end();
}

// The original of a copied group does not qualify, and neither does a group that has replaced the listed nodes.
bool leads_listed_majority(const MonitoredPrimary& p, const NodeInfo& info) {
  if (info.role != Role::primary || !info.member || p.has_other_group_id(info)) return false;
  const auto attached = std::ranges::count_if(info.member->members, [&](const Endpoint& member) {
    return p.joined->listed_nodes.contains(member) && std::ranges::find(info.replicas, member) != info.replicas.end();
  });
  return Roster(p).speak_for_group(static_cast<size_t>(attached));
}

void remember_primary(JoinedGroup& joined, const Endpoint& address) {
  std::vector<Endpoint>& primaries = joined.former_primaries;
  if (std::ranges::find(primaries, address) != primaries.end()) return;
  if (primaries.size() == kMaxFormerPrimaries) primaries.erase(primaries.begin());
  primaries.push_back(address);
}

// A replica may know the primary by a host name or a virtual IP. The replication ID alone would not show that, because a
// copy of the group has it too, and the primary's list alone may be out of date.
void learn_addresses_of_primary(MonitoredPrimary& p) {
  if (!p.has_primary()) return;
  remember_primary(*p.joined, p.node->address);
  for (auto& [address, replica] : p.replicas) {
    const NodeInfo& info = replica->info;
    if (!info.link_up || p.follows_group(info) || info.replication_id != p.node->info.replication_id) continue;
    if (!is_attached_to_primary(p, *replica)) continue;
    remember_primary(*p.joined, info.primary);
    replica->info_wanted = true;  // so that its affiliation is judged again
  }
}

}  // namespace

void MemberSearch::contacted_by(const Step& step, const Endpoint& sentinel) {
  if (callers_.size() >= kMaxCallers && !callers_.contains(sentinel)) return;
  callers_[sentinel] = step.now;
  Probe* probe = probes_.at(sentinel);
  if (probe != nullptr && !probe->node->command.up()) probe->node->command.retry_at = step.now;
}

// A present peer's host counts as listed, because DNS may not have its new address yet. An absent peer's address may have
// gone to another group.
std::set<Endpoint> MemberSearch::listed_nodes(const Step& step, const MonitoredPrimary& p, const Reports& reports) {
  std::set<Endpoint> listed;
  const auto list = [&](const std::vector<Endpoint>& nodes) { listed.insert(nodes.begin(), nodes.end()); };
  list(admission_.listing().nodes);
  for (const MemberReport& report : reports) {
    if (report.listing && report.listing->nodes != admission_.listing().nodes) list(report.listing->nodes);
  }
  if (listed.empty()) {  // DNS has been down since these sentinels started
    for (const auto& [address, since] : remembered_) {
      const Probe* probe = probes_.at(address);
      const Node* node = probe != nullptr ? probe->node.get() : p.node_at(address);
      if (node == nullptr || !node->info.member || !node->info.member->identity.joined) continue;
      // A copy remembers the original's nodes, and one of its hosts may have the address of its original.
      if (node->info.member->identity.lists_none_of(p.joined->sentinel_entries)) continue;
      if (has_met_saved_peer_ || (names_.has_looked_up() && node->command.local_ip == address.host))
        listed.insert(address);
    }
  }
  for (const MemberReport& report : reports) {
    list(names_.nodes_beside(p.peers.at(report.sentinel).peer->address, step.setup));
    const auto self = std::ranges::find(report.sentinels, step.setup.run_id, &KnownSentinel::run_id);
    if (self != report.sentinels.end()) list(names_.nodes_beside(self->address, step.setup));
  }
  // An entry without a port names a host. If nothing is at the default port, the host's node may have another one.
  const auto list_by_host = [&](const Node& node) {
    const Endpoint usual{node.address.host, MemberName().node_port};
    if (node.address == usual || !listed.contains(usual) || !node.info.member || node.info.priority == 0) return;
    const Probe* probe = probes_.at(usual);
    const Node* occupant = probe != nullptr ? probe->node.get() : p.node_at(usual);
    const Identity& identity = node.info.member->identity;
    const bool is_ours = identity.joined && identity.name == p.name && !differ(identity.group, p.group.id);
    if (is_ours && (occupant == nullptr || !occupant->command.up())) listed.insert(node.address);
  };
  for_each_member(p, list_by_host);
  for (const auto& [address, probe] : probes_) list_by_host(*probe.node);
  return listed;
}

// A primary that is removed from group-members remains a member until it has been demoted, or it would go on taking writes.
// After a restart, the sentinel recognizes it by its replicas.
void MemberSearch::keep_unlisted_primaries(MonitoredPrimary& p) {
  std::set<Endpoint>& listed = p.joined->listed_nodes;
  const Node& primary = *p.node;
  if (primary.info.member && !primary.s_down && !primary.affiliation.is_stranger()) {
    unlisted_primaries_[primary.address] = primary.info.member->identity.run;
  }
  for (const auto& [address, probe] : probes_) {
    const Node& node = *probe.node;
    if (!p.has_primary() && node.command.up() && leads_listed_majority(p, node.info))
      unlisted_primaries_[address] = node.info.member->identity.run;
  }
  std::erase_if(unlisted_primaries_, [&](const auto& entry) {
    const Probe* probe = probes_.at(entry.first);
    const Node* node = probe != nullptr ? probe->node.get() : p.node_at(entry.first);
    if (listed.contains(entry.first)) return true;
    if (node == nullptr || !node->info.role) return false;
    const bool still_leads =
        node->info.role == Role::primary && node->info.member && node->info.member->identity.run == entry.second;
    if (still_leads) listed.insert(entry.first);
    return !still_leads;
  });
  if (unlisted_primaries_.size() > kMaxUnlistedPrimaries) unlisted_primaries_.erase(unlisted_primaries_.begin());
}

// Membership belongs to the process, because a node can have several addresses. DNS may omit a member for a while, so it
// loses its place only to a listed node.
void MemberSearch::review_nodes(Step& step, MonitoredPrimary& p, const Reports& reports) {
  JoinedGroup& joined = *p.joined;
  learn_addresses_of_primary(p);
  std::set<Endpoint> foreign = admission_.nodes_of_other_groups();
  for (const auto& [address, replica] : p.replicas) {
    // Hearsay adds a node without the check in found_node().
    if (!replica->affiliation.is_unproven() || !replica->info.member || !remembered_.contains(address)) continue;
    if (has_other_majority(step, p, *replica->info.member)) foreign.insert(address);
  }
  joined.listed_nodes = listed_nodes(step, p, reports);
  keep_unlisted_primaries(p);
  for (const Endpoint& address : foreign) joined.listed_nodes.erase(address);

  std::set<RunId> members;
  for (const Endpoint& address : joined.listed_nodes) {
    const Probe* probe = probes_.at(address);
    const Node* node = probe != nullptr ? probe->node.get() : p.node_at(address);
    if (const auto named = node != nullptr ? as_named_node(p, *node, step.now) : std::nullopt)
      members.insert(named->process);
  }
  const bool has_vacancy = members.size() < joined.size;
  p.node->affiliation.set_listed(true);
  if (p.node->info.member) members.insert(p.node->info.member->identity.run);
  for (auto& [address, replica] : p.replicas) {
    const std::optional<MemberInfo>& member = replica->info.member;
    if (!member) {
      replica->affiliation.set_listed(!replica->info_at && joined.listed_nodes.contains(address));
      continue;
    }
    const RunId& process = member->identity.run;
    const bool keeps_place = has_vacancy && member_processes_.contains(process) && !foreign.contains(address) &&
                             !replica->affiliation.is_stranger();
    if (keeps_place || joined.listed_nodes.contains(address)) members.insert(process);
    replica->affiliation.set_listed(members.contains(process));
  }
  member_processes_ = std::move(members);
  release_strangers(step, p);
}

// A node that shows another group ID is no longer monitored, but only probed until it has adopted ours.
void MemberSearch::release_strangers(Step& step, MonitoredPrimary& p) {
  if (p.failover->before_promotion()) return;
  for (auto entry = p.replicas.begin(); entry != p.replicas.end();) {
    Node& replica = *(entry++)->second;
    if (!replica.command.up() || !replica.info_current || replica.affiliation.is_unproven()) continue;
    const auto named = as_named_node(p, replica, step.now);
    const bool may_follow = p.follows_group(replica.info) || is_attached_to_primary(p, replica);
    if (replica.affiliation.is_unlisted() ? !may_follow : was_taken_out(step, p, replica)) {
      departures_.drop_node(step, p, replica, " #it is not a member, and does not follow the group");
    } else if (named && differ(named->group_id, p.group.id) && !is_listed_by_primary(p, replica)) {
      departures_.drop_node(step, p, replica, " #it does not have this group's ID");
    }
  }
}

void MemberSearch::want_sentinels(const Step& step, MonitoredPrimary& p, const Reports& reports,
                                  Probes::Wanted& wanted) {
  JoinedGroup& joined = *p.joined;
  std::erase_if(joined.saved_sentinels, [&](const KnownSentinel& saved) {
    const auto view = p.peers.find(saved.run_id);
    has_met_saved_peer_ |= view != p.peers.end() && view->second.peer->address == saved.address;
    return view != p.peers.end() || joined.has_all_sentinels;
  });
  const Listing& own = admission_.listing();
  std::set<Endpoint> addresses(own.sentinels.begin(), own.sentinels.end());
  for (const KnownSentinel& saved : joined.saved_sentinels) {
    if (!names_.is_exhaustive(joined.size)) addresses.insert(saved.address);
  }
  joined.unfound_sentinels.clear();
  for (const Endpoint& address : addresses) {
    if (!roll_call_.heard().contains(address) && !joined.forgotten_sentinels.contains(address))
      joined.unfound_sentinels.insert(address);
  }
  for (const auto& [id, view] : p.peers) joined.unfound_sentinels.erase(view.peer->address);
  for (const auto& [address, when] : callers_) addresses.insert(address);
  for (const MemberReport& report : reports) {
    for (const KnownSentinel& sentinel : report.sentinels) {
      if (sentinel.run_id != step.setup.run_id) addresses.insert(sentinel.address);
    }
  }
  for (const auto& [id, view] : p.peers) {
    if (view.peer->reachable()) addresses.erase(view.peer->address);
  }
  if (!joined.has_all_sentinels) {
    for (const Endpoint& address : own.balancers) wanted[address] = Probe::Kind::balancer;
  }
  for (const Endpoint& address : addresses) wanted[address] = Probe::Kind::sentinel;
}

void MemberSearch::search(Step& step, MonitoredPrimary& p, const Reports& reports) {
  std::erase_if(callers_, [&](const auto& caller) { return step.now - caller.second > kCallerLifetime; });
  const std::vector<Endpoint>& listed = admission_.listing().sentinels;
  const bool has_applicant = std::ranges::any_of(callers_, [&](const auto& caller) {
    return probes_.at(caller.first) != nullptr && std::ranges::find(listed, caller.first) == listed.end();
  });
  names_.look_up(step, is_complete(p) && !has_applicant ? kLookUpWhenComplete : kLookUpWhileSearching);
  std::erase_if(remembered_, [&](const auto& entry) {
    const Probe* probe = probes_.at(entry.first);
    const bool has_answered = probe == nullptr || (probe->node->info_current && !p.follows_group(probe->node->info));
    return is_complete(p) && (has_answered || step.now - entry.second > kRememberedFor);
  });

  Probes::Wanted wanted;
  want_sentinels(step, p, reports, wanted);
  for (const Endpoint& address : p.joined->listed_nodes) wanted[address] = Probe::Kind::node;
  for (const auto& [address, since] : remembered_) wanted.try_emplace(address, Probe::Kind::node);
  for (const auto& [address, process] : unlisted_primaries_) wanted.try_emplace(address, Probe::Kind::node);
  wanted.erase(p.node->address);
  for (const auto& [address, replica] : p.replicas) wanted.erase(address);
  probes_.run(step, p, wanted, probe_period(p));
}

void MemberSearch::lost(Step& step, const MonitoredPrimary& p, Probe& probe, LinkEnd how) {
  connections_.lost(step, probe.node->command, how, probe_period(p));
}

bool MemberSearch::found_node(Step& step, MonitoredPrimary& p, Probe& probe, const Reply& reply) {
  Node& node = *probe.node;
  node.info_current = reply.type == Reply::Type::bulk;
  node.info = node.info_current ? parse_info(reply.text, step.setup.encrypted) : NodeInfo();
  probe.info = reply;
  node.info.primary = step.known(node.info.primary, node.address);
  const auto named = as_named_node(p, node, step.now);
  probe.found_at = named ? std::optional(probe.found_at.value_or(step.now)) : std::nullopt;
  const auto is_same_process = [&](const Node& known) {
    return known.command.up() && known.info_current && known.run_id && known.run_id == node.info.run_id;
  };
  const bool is_second_address = is_same_process(*p.node) || std::ranges::any_of(p.replicas, [&](const auto& entry) {
                                   return is_same_process(*entry.second);
                                 });
  if (is_second_address || p.node_at(node.address) != nullptr) return false;
  node.affiliation.set_listed(named && p.joined->listed_nodes.contains(node.address));
  if (node.affiliation.is_unlisted()) {
    // The primary has failed while this sentinel was down, so it cannot confirm the name by which a saved follower knows it.
    const bool is_orphan =
        named && node.info.role == Role::replica && !node.info.link_up && named->group_id == p.group.id;
    if (is_orphan && has_met_saved_peer_ && !is_ip_address(node.info.primary.host))
      remember_primary(*p.joined, node.info.primary);
    const bool may_be_member_elsewhere = named && node.info.member->identity.joined && node.info.priority != 0;
    return p.has_primary() && !may_be_member_elsewhere && p.follows_group(node.info) &&
           !p.has_other_group_id(node.info);
  }
  // Replaced hosts that boot again must not take over a node of the group that has continued without them. Sentinels that
  // have lost their files are exempt, because a node still reports their predecessors for a few seconds.
  if (remembered_.contains(node.address) && has_other_majority(step, p, *node.info.member)) return false;
  return (!named->group_id || named->group_id == p.group.id) && !was_taken_out(step, p, node);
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
  nodes.reserve(p.joined->size);
  const auto add = [&](const Node& node) {
    const auto named = as_named_node(p, node, step.now);
    if (named && (p.joined->listed_nodes.contains(node.address) || member_processes_.contains(named->process)))
      add_once(nodes, *named);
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
  for (auto& entry : probes_) {
    const Endpoint& address = entry.first;
    Probe& probe = entry.second;
    const auto node = as_named_node(p, *probe.node, step.now);
    if (!node || node->loading || !differ(node->group_id, p.group.id) || !p.joined->listed_nodes.contains(address))
      continue;
    const auto claims = [&](const auto& heard) {
      const MemberReport& report = heard.second.report;
      return differ(report.group_id, p.group.id) && std::ranges::find(report.nodes, address) != report.nodes.end();
    };
    if (!probe.found_at || !step.due(std::max(*probe.found_at, probe.ordered_at) + kClaimWait)) continue;
    if (std::ranges::any_of(roll_call_.heard(), claims)) continue;
    probe.ordered_at = step.now;
    step.notify(Event::convert_to_slave, p, *probe.node, " #it has another group ID");
    failovers.send_to_primary(step, p, *probe.node);
  }
}

}  // namespace holdfast::sentinel
