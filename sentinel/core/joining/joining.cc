#include "sentinel/core/joining/joining.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/quorum/majority.h"
#include "sentinel/core/failover/primary_switch.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kWaitIsNews{5000};  // an ordinary start takes less
// When a node dies, the peers' reports list it a little longer, and that must not fail /joinedz on the healthy members.
constexpr Millis kLostNodeCounts{4000};

// A node with a full disk fails its PINGs, so it is present only for sentinels whose connection is older than that. It must
// count as reached for the others too, or /joinedz would fail on the healthy members.
size_t reached_nodes(const MonitoredPrimary& p) {
  size_t count = 0;
  for_each_member(p, [&](const Node& node) {
    if (node.command.up() && node.info_current && node.info.member && node.affiliation.may_be_member()) ++count;
  });
  return count;
}

// Returns a sentinel that is not a peer, but whose primary is one of the listed nodes.
std::optional<Endpoint> outside_supervisor(RollCall& roll_call, const Listing& own) {
  for (const auto& [address, heard] : roll_call.heard()) {
    if (heard.is_member || !heard.report.primary_answers || !heard.report.primary) continue;
    if (std::ranges::find(own.nodes, *heard.report.primary) != own.nodes.end()) return address;
  }
  return std::nullopt;
}

// Behind NAT, the sentinels must settle on one of the primary's addresses, or each would keep redirecting the replicas.
bool is_alias_of_primary(const MonitoredPrimary& p, const Probe* probe, Instant now) {
  if (probe == nullptr) return false;
  const auto alias = as_named_node(p, *probe->node, now), primary = as_named_node(p, *p.node, now);
  return alias && primary && !primary->unconfirmed && alias->process == primary->process;
}

bool follows_probed_node(const MonitoredPrimary& p, Probes& probes) {
  return std::ranges::any_of(p.replicas, [&](const auto& entry) {
    const NodeInfo& info = entry.second->info;
    return info.link_up && probes.at(info.primary) != nullptr;
  });
}

}  // namespace

Joining::Joining(JoinOptions options, Connections& connections, NodeObserver& observer, Peers& peers,
                 Failovers& failovers)
    : options_(std::move(options)),
      observer_(observer),
      peers_(peers),
      failovers_(failovers),
      names_(options_.members),
      roll_call_(connections),
      admission_(names_, connections, peers, roll_call_),
      departures_(connections, peers, roll_call_),
      search_(names_, connections, admission_, roll_call_, departures_),
      entries_(roll_call_) {}

void Joining::begin(Step& step, MonitoredPrimary& p) {
  admission_.begin(step, p);
  search_.probes().stop(step);
  p.joined = JoinedGroup{.size = options_.size, .min_voters = options_.size, .saved_primary = p.node->address};
  entries_.begin(p, options_);
  p.group.joined = p.group.knows_members = true;
  if (p.has_primary()) search_.remember(step, p.node->address);
  for (const auto& [address, replica] : p.replicas) search_.remember(step, address);
  p.replicas.clear();
  for (const auto& [id, view] : p.peers) p.joined->saved_sentinels.push_back({view.peer->address, id});
  for (const KnownSentinel& saved : p.joined->saved_sentinels) peers_.drop(step, p, saved.run_id);
  p.node = new_node(no_primary(), step.now);
  heard_majority_at_.reset();
  announced_at_ = step.now;
  count_members(step, p, {});
}

void Joining::look(Step& step, MonitoredPrimary& p) {
  admission_.review(step, p);
  // An excluded sentinel hears of no further failover, so it starts over rather than send clients to a former primary.
  if (!p.joined->exclusion.empty() && p.has_primary()) other_id_ = p.group.id;
  roll_call_.ask_peers(step, p);
  const Reports reports = roll_call_.of_peers(p, step.now);
  search_.review_nodes(step, p, reports);
  entries_.review(step, p, search_.probes(), reports);
  // New members that outnumber the old ones must not elect a second primary, so their search lasts until they are admitted.
  if (heard_majority_at_ && !p.has_primary() && outside_supervisor(roll_call_, admission_.listing()))
    heard_majority_at_ = step.now;
  count_members(step, p, reports);
  search_.search(step, p, reports);
  settle_group_id(step, p);
  for (const MemberReport& report : reports) step.hear_epoch(report.current_epoch, p);
  const bool hears_majority = Roster(p).prevails_with(reports.size());
  if (hears_majority && !heard_majority_at_) {
    heard_majority_at_ = step.now;
    search_.probes().want(step);
    step.look_again();
  }
  if (hears_majority || p.has_primary()) find_primary(step, p, reports);
  const std::string obstacle = p.has_primary() && p.group.id ? "" : why_not_ready(step, p, reports.size() + 1);
  p.joined->may_found = !p.group.id && obstacle.empty();
  note_missing(step, p, p.has_primary() ? "" : obstacle);
  if (step.in_tilt || p.abstains()) return;
  departures_.drop_absent(step, p, size_);
  if (hears_majority && has_majority_of_nodes_) search_.convert_other_ids(step, p, failovers_);
}

void Joining::count_members(Step& step, MonitoredPrimary& p, const Reports& reports) {
  size_ = options_.size;
  for (const MemberReport& report : reports) size_ = std::max(size_, report.group_size);
  std::vector<NamedNode> nodes = present_nodes(p, step.now);
  JoinedGroup& joined = *p.joined;
  joined.min_voters = std::min(p.voters(), joined.size);
  if (joined.min_voters == joined.size) joined.forgotten_sentinels.clear();
  const size_t reached = std::max(nodes.size(), reached_nodes(p));
  if (reached >= reached_ || step.now - reached_at_ >= kLostNodeCounts) {
    reached_ = reached;
    reached_at_ = step.now;
  }
  // A peer may reach as many nodes as this sentinel, but other ones.
  const auto was_never_reached = [&](const Endpoint& address) {
    const Node* node = p.node_at(address);
    return node != nullptr ? !node->info.member : !p.is_second_address(address, step.now);
  };
  joined.peer_reaches_more = std::ranges::any_of(reports, [&](const MemberReport& report) {
    return report.nodes.size() > reached_ || (reached_ < size_ && std::ranges::any_of(report.nodes, was_never_reached));
  });
  std::erase_if(nodes, [](const NamedNode& node) { return node.loading; });
  has_majority_of_nodes_ = Roster(p).speak_for_group(nodes.size());
  joined.has_all_nodes = nodes.size() >= size_;
  joined.had_all_nodes |= joined.has_all_nodes;
  joined.primary_has_left =
      joined.has_all_nodes && std::ranges::find(nodes, p.node->address, &NamedNode::address) == nodes.end();
  const bool search_is_over = heard_majority_at_ && step.due(*heard_majority_at_ + p.settings.down_after);
  joined.is_searching =
      !search_is_over && (!joined.has_all_nodes || (!p.has_primary() && follows_probed_node(p, search_.probes())));
  joined.has_all_sentinels = reports.size() + 1 >= size_;
  if (p.settings.quorum_is_majority) p.settings.quorum = static_cast<uint32_t>(Roster(p).majority());
  // A primary that has never answered has the mode of the other members, so that no plain failover overrules a record.
  const auto has_promised = [](const auto& entry) {
    const Node& node = *entry.second;
    return !node.affiliation.is_stranger() && node.info.strict && node.info.strict->promised > 0;
  };
  if (!p.node->info_at && std::ranges::any_of(p.replicas, has_promised)) p.node->info.strict.emplace();
  if (p.has_primary()) return;
  if (!nodes.empty()) p.group.is_cache = std::ranges::all_of(nodes, &NamedNode::is_cache);
  // The stand-in for the primary is down from the start. That is no news, so it is not announced.
  if (p.node->s_down) return;
  p.node->s_down = true;
  p.node->s_down_since = step.now;
}

void Joining::settle_group_id(Step& step, MonitoredPrimary& p) {
  const auto id = choose_group_id(p.group.id, search_.named_nodes(step, p), roll_call_.of_members(), options_.size);
  if (!id || id == p.group.id) return;
  if (!p.group.id) return set_group_id(step, p, *id);
  if (std::exchange(other_id_, id) == id) return;
  step.notify(Event::rejoin, p,
              fmt::format(" #the majority has the group ID {} instead of {}", id->view(), p.group.id->view()));
}

void Joining::set_group_id(Step& step, MonitoredPrimary& p, const RunId& id) {
  p.group.id = id;
  step.keep_data(p);
  search_.probes().want(step);
  step.look_again();
}

// The leader of a failover is about to make a later configuration than any of these.
void Joining::find_primary(Step& step, MonitoredPrimary& p, const Reports& reports) {
  if (p.failover->before_promotion()) return;
  const std::vector<NamedNode> nodes = present_nodes(p, step.now);
  const MemberReport own = own_configuration(p, nodes);
  Epoch latest = own.config_epoch;
  for (const MemberReport& report : reports) latest = std::max(latest, report.config_epoch);

  // In a handover, the successor reports the old epoch for a moment. It is not unconfirmed, and must be left to the leader.
  const NamedNode* node = has_majority_of_nodes_ ? primary_of_latest_epoch(nodes, latest) : nullptr;
  if (node != nullptr && node->address != p.node->address) {
    const bool has_moved = node->unconfirmed && !own.primary_answers;
    if (!p.has_primary() || has_moved || node->epoch > own.config_epoch) {
      return adopt_primary(step, p, node->address, node->epoch);
    }
  }
  // A peer's report can be seconds old. Within an epoch, it does not overrule what the nodes themselves show.
  const auto is_outdated = [&](const MemberReport& report) {
    if (is_alias_of_primary(p, search_.probes().at(*report.primary), step.now)) return false;
    const auto named = std::ranges::find(nodes, *report.primary, &NamedNode::address);
    return node != nullptr && node->address == p.node->address && report.config_epoch == own.config_epoch &&
           (named == nodes.end() || !named->is_primary);
  };
  if (const MemberReport* better = better_configuration(own, reports); better != nullptr && !is_outdated(*better)) {
    return adopt_primary(step, p, *better->primary, better->config_epoch);
  }
  // Peers that have an older configuration would not vote for us, and they learn ours only once we have a primary.
  const auto has_primary = [](const MemberReport& report) { return report.primary.has_value(); };
  const Endpoint saved = p.joined->saved_primary;
  if (p.has_primary() || saved == no_primary() || std::ranges::none_of(reports, has_primary)) return;
  if (p.joined->listed_nodes.contains(saved) || search_.has_met_saved_peer())
    return adopt_primary(step, p, saved, own.config_epoch);
  // The saved configuration may be a copy of another group's, so this sentinel continues as if it had lost it.
  const MemberReport* best = better_configuration({}, reports);
  adopt_primary(step, p, *best->primary, best->config_epoch);
}

std::string Joining::why_not_ready(const Step& step, const MonitoredPrimary& p, size_t sentinels) {
  if (!p.joined->exclusion.empty()) return p.joined->exclusion;
  if (const auto outsider = outside_supervisor(roll_call_, admission_.listing()))
    return fmt::format("{} does not admit this sentinel, so check its group-members", address_text(*outsider));
  std::string reason;
  if (const size_t needed = Roster(p).majority(); sentinels < needed) {
    reason = fmt::format("{} of {} sentinels have replied, and {} are needed", sentinels, p.voters(), needed);
    for (const auto& [address, heard] : roll_call_.heard()) {
      if (heard.is_admitted && !heard.is_member)
        reason += fmt::format("; {} does not admit this sentinel, so check its group-members", address_text(address));
    }
  } else {
    const auto nodes = p.group.id ? present_nodes(p, step.now) : search_.named_nodes(step, p);
    // A node that has an ID and is not admitted yet may be the one with the data.
    const bool admitted = present_nodes(p, step.now).size() == nodes.size();
    // In strict mode, the record says which nodes are enough.
    reason = p.group.id && p.is_strict() ? "" : why_no_election(p.group.id, nodes, size_, !p.joined->is_searching);
    if (reason.empty() && !admitted) reason = "a node has just been found";
    if (reason.empty() && p.joined->is_searching) reason = "the search for the primary is not over";
  }
  const std::string unresolved = reason.empty() ? "" : names_.unresolved();
  return unresolved.empty() ? reason : fmt::format("{}; DNS has no address for {}", reason, unresolved);
}

void Joining::note_missing(Step& step, MonitoredPrimary& p, std::string missing) {
  p.joined->missing = std::move(missing);
  if (p.joined->missing.empty() || p.joined->missing == announced_missing_) return;
  if (!step.due(announced_at_ + kWaitIsNews)) return;
  announced_missing_ = p.joined->missing;
  announced_at_ = step.now;
  step.notify(Event::join_wait, p, " #" + announced_missing_);
}

bool Joining::accepts(Step& step, const NewConfiguration& news) {
  const MonitoredPrimary& p = *news.of;
  if (!p.joined) return true;
  const MemberReport* report = roll_call_.of(news.from->id);
  if (p.has_primary() && p.group.id && report != nullptr && report->group_id == p.group.id) return true;
  roll_call_.want();
  step.touch(*news.of);
  return false;
}

void Joining::prefer(Step& step, MonitoredPrimary& p, const Endpoint& address) {
  const Probe* probe = search_.probes().at(address);
  if (probe == nullptr || p.group.id || !heard_majority_at_ || p.replicas.contains(address)) return;
  const auto named = as_named_node(p, *probe->node, step.now);
  if (!named || !named->group_id || probe->node->affiliation.is_unlisted()) return;
  set_group_id(step, p, *named->group_id);
  const Reply info = probe->info;
  observer_.on_info(step, p, search_.admit(step, p, *probe), {.sent = kLongAgo}, info);
}

bool Joining::forget(Step& step, MonitoredPrimary& p, const Endpoint& address, size_t had_peers) {
  JoinedGroup& joined = *p.joined;
  if (p.peers.size() == had_peers && joined.unfound_sentinels.erase(address) == 0) return false;
  joined.min_voters = std::min(std::max(had_peers + 1, joined.min_voters) - 1, joined.size);
  joined.forgotten_sentinels.insert(address);
  step.touch(p);
  return true;
}

void Joining::resolved(Step& step, MonitoredPrimary& p, const std::string& name,
                       const std::vector<std::string>& addresses) {
  if (!names_.answered(step, name, addresses)) return;
  admission_.names_resolved();
  step.touch(p);
}

std::string Joining::report(Step& step, MonitoredPrimary& p, const Endpoint& caller) {
  if (caller.port != 0 && is_ip_address(caller.host)) search_.contacted_by(step, step.known(caller));
  step.touch(p);
  MemberReport report = own_report(p, step.setup.run_id, step.current_epoch(), step.now);
  report.listing = admission_.listing();
  return format_member_report(report);
}

void Joining::replied_by_peer(Step& step, MonitoredPrimary& p, const Peer& peer, const PendingRequest& request,
                              const Reply& reply) {
  roll_call_.answered(step, peer.address, peer.link, request, reply);
  step.touch(p);
}

void Joining::probe_lost(Step& step, MonitoredPrimary& p, const Node& node, LinkEnd how) {
  search_.lost(step, p, *search_.probes().of(&node), how);
  step.touch(p);
}

bool Joining::probe_replied(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request,
                            const Reply& reply) {
  Probe& probe = *search_.probes().of(&node);
  node.command.answered(step.now);
  // A probe sends no PING, whose reply would otherwise show that the login is accepted again.
  if (!reply.is_error() || !reply.text.starts_with("NOAUTH")) node.refusals.note(Refusals::Of::connection, "");
  step.touch(p);
  if (request.kind == Request::Kind::ask_member) {
    // A balancer's address is not that of the sentinel which has replied.
    if (probe.kind != Probe::Kind::balancer) roll_call_.answered(step, node.address, node.command, request, reply);
    return false;
  }
  // No node is monitored before a majority has been heard, so that none can be taken for the primary.
  if (request.kind != Request::Kind::info || !search_.found_node(step, p, probe, reply) || !heard_majority_at_) {
    return false;
  }
  search_.admit(step, p, probe);
  return true;
}

}  // namespace holdfast::sentinel
