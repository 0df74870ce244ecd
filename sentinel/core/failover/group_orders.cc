#include "sentinel/core/failover/group_orders.h"

#include <algorithm>
#include <memory>
#include <set>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/observation/affiliation.h"
#include "sentinel/core/peers/backing.h"
#include "sentinel/core/peers/configuration_survey.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kRepeatGroupOrder{500};
constexpr int kMostGroupDoublings = 6;  // a node may refuse the order for good, as by an ACL
constexpr Millis kRepeatSurvey{500};
constexpr Millis kFreshSurvey{1000};

// Rebuilt hosts look like a new deployment, and with an ID of their own they would take the surviving host for a stranger.
// The quorum is usually a majority, so it shows whether a host is missing. The primary serves meanwhile, and the wait
// ends once it would no longer yield to older data.
bool awaits_surviving_host(Step& step, const MonitoredPrimary& p) {
  const NodeInfo& primary = p.node->info;
  if (p.speaks_strict() || p.group.is_cache || !has_loaded_nothing(primary) || !p.tenure.serving_since) return false;
  const auto has_replied = [](const auto& entry) { return entry.second.configuration_asked != kLongAgo; };
  const size_t sentinels = 1 + static_cast<size_t>(std::ranges::count_if(p.peers, has_replied));
  if (sentinels >= 2 * size_t{p.settings.quorum} - 1) return false;
  return primary.keys == 0 || !step.due(*p.tenure.serving_since + Tenure::kProbation);
}

// A replica that has not answered may know the ID of an existing group. And a sentinel that is partitioned with the
// primary must not found one, because the majority is about to promote a replica, which would draw another ID.
bool may_found_group(Step& step, MonitoredPrimary& p) {
  if (p.joined) return p.joined->may_found;
  const bool has_replica = !p.node->info.replicas.empty() || p.config_epoch->value > 0;
  if (!has_replica || !step.due(p.group.listens_until())) return false;
  const auto has_answered = [](const auto& entry) { return entry.second->info_at && !entry.second->info.loading; };
  if (!std::ranges::all_of(p.replicas, has_answered) && !step.due(p.group.watched_since + Tenure::kProbation))
    return false;
  return has_backing(step, p, step.now - kFreshSurvey) && !awaits_surviving_host(step, p);
}

// The primary may have been replaced while it was away.
bool may_confirm(Step& step, MonitoredPrimary& p) {
  const Instant since = std::max(p.tenure.since, p.node->command.connect_started);
  if (ConfigurationSurvey::is_newest_by_answers(p, since)) return true;
  if (p.configurations_asked < since || step.due(p.configurations_asked + kRepeatSurvey)) {
    ConfigurationSurvey::want(step, p);
  }
  return false;
}

bool has_obeyed(const MemberInfo& member, const GroupTerms& terms) {
  return terms.id && member.identity.group == terms.id && member.identity.epoch >= terms.epoch.value &&
         member.state != MemberInfo::State::unconfirmed && member.state != MemberInfo::State::holding;
}

// A member of a joined group withholds its vote if a sentinel with older DNS answers has taken it for a follower.
bool takes_itself_for_follower(const MonitoredPrimary& p, const Node& node) {
  return p.joined && !node.affiliation.is_unlisted() && node.info.member->members.empty();
}

// A sentinel that has just started may have a DNS answer without this voter, which must not lose its vote for that.
bool may_be_missing_member(const MonitoredPrimary& p, const Node& node) {
  return p.joined && !p.joined->has_all_nodes && p.is_strict() && counts_as_voter(p, node, *p.strict->record);
}

bool inherits_entries(const MonitoredPrimary& p, const Node& node) {
  return p.joined && node.info_current && node.info.member && node.info.member->identity.inherits;
}

// Returns whether only a link to the primary can show that the replica is this group's. A node without an ID accepts any,
// and an operator may be moving it to another group. A follower with other entries may be about to hold against our
// primary, and the order would end that hold.
bool is_known_only_by_link(const MonitoredPrimary& p, const Node& replica) {
  if (!p.joined) return !group_id_of(replica.info);
  return replica.affiliation.is_unlisted() && replica.info.member &&
         replica.info.member->identity.lists_none_of(p.joined->entries);
}

}  // namespace

GroupTerms GroupOrders::terms_for(const Step& step, const MonitoredPrimary& p, const Node& node) {
  GroupTerms terms{.id = p.group.id, .epoch = *p.config_epoch, .branch = p.tenure.branch, .name = p.name};
  // A member behind NAT would not recognize its address in the list, so a follower is told by getting no list at all.
  if (node.affiliation.is_unlisted() && &node != p.node.get() && !may_be_missing_member(p, node)) return terms;
  if (inherits_entries(p, node)) terms.entries = p.joined->sentinel_entries;
  terms.members.push_back(step.shown(p.node->address));
  for (const auto& [address, replica] : p.replicas) {
    // After the sentinels have lost their files, this list may be the only trace of an unreachable member.
    if (replica->affiliation.may_be_member() && !p.group.rejected.contains(address))
      terms.members.push_back(step.shown(address));
  }
  std::ranges::sort(terms.members);
  return terms;
}

// An order that founds the group can arrive late, or its result can go unseen, while another node is promoted. With two
// IDs, the old primary would then pass for another group's. So the ID follows from what all sentinels of this group know,
// and no others do. A joined group adopts its majority's ID instead.
std::optional<RunId> GroupOrders::id_for_primary(const Step& step, const MonitoredPrimary& p) {
  if (p.group.id || p.group.joined) return p.group.id;
  RunId first_sentinel = step.setup.run_id;
  for (const auto& [id, view] : p.peers) first_sentinel = std::min(first_sentinel, id);
  std::set<Endpoint> members{p.node->address};
  std::set<RunId> voters;
  for_each_member(p, [&](const Node& node) {
    if (!node.affiliation.is_ours()) return;
    members.insert(node.address);
    if (node.info.strict) voters.insert(node.info.strict->copy);
  });
  std::string text = first_sentinel.str() + p.name;
  // A group that is recreated from the same config files must not trust the records on its predecessor's volumes.
  if (!voters.empty()) text += voters.begin()->str();
  for (const Endpoint& member : members) text += ' ' + address_text(member);
  uint64_t seed = 0;
  for (const char c : text) seed = SeededRandom(seed ^ static_cast<unsigned char>(c)).next();
  SeededRandom digits(seed);
  return RunId::random(digits);
}

void GroupOrders::give(Step& step, MonitoredPrimary& p) {
  if (!p.decision.is_for_primary() || p.failover->before_promotion() || p.tenure.branch.is_zero()) return;
  if (!p.names_the_nodes() || (!p.group.id && !p.node->info.member)) return;
  const bool confirms = p.decision.kind == Decision::Kind::confirm;
  if (!p.group.id && !may_found_group(step, p)) return;
  if (confirms && !may_confirm(step, p)) return;
  GroupTerms terms = terms_for(step, p, *p.node);
  terms.id = id_for_primary(step, p);
  tell(step, p, *p.node, terms);
  if (confirms || !p.group.id) return;
  for (auto& [address, replica] : p.replicas) {
    if (p.is_primary_itself(*replica) || (!replica->info.link_up && is_known_only_by_link(p, *replica))) continue;
    // The decision has not taken a replica into account whose INFO is older than the primary's restart.
    if (!p.follows_primary(*replica) || replica->info_at < p.tenure.since) continue;
    if (replica->affiliation.is_unlisted() || inherits_entries(p, *replica) != inherits_entries(p, *p.node)) {
      tell(step, p, *replica, terms_for(step, p, *replica));
    } else {
      tell(step, p, *replica, terms);
    }
  }
}

// Sentinels may know different members, so each reports its list once and does not insist on it.
void GroupOrders::tell(Step& step, const MonitoredPrimary& p, Node& node, const GroupTerms& terms) {
  if (!node.info.member || !may_command(node) || !node.info_current || node.s_down || node.info.loading) return;
  if (!Connections::takes_more(node.command)) return;
  RoleChange& change = FailoverWriter::role_change(node);
  if (change.group_told != terms) {
    change.group_repeats = 0;
  } else if (has_obeyed(*node.info.member, terms) && !takes_itself_for_follower(p, node)) {
    change.group_repeats = 0;
    return;
  } else if (!step.due(change.group_told_at + (1 << change.group_repeats) * kRepeatGroupOrder)) {
    return;
  } else {
    change.group_repeats = std::min(change.group_repeats + 1, kMostGroupDoublings);
  }
  change.group_told = terms;
  change.group_told_at = step.now;
  connections_.send_after_save(step, node.command,
                               Request{.kind = Request::Kind::name_group,
                                       .renames = p.settings.renames,
                                       .group = std::make_shared<const GroupTerms>(terms)},
                               p.id);
}

}  // namespace holdfast::sentinel
