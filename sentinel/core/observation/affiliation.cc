#include "sentinel/core/observation/affiliation.h"

#include <algorithm>
#include <ranges>

#include "sentinel/core/observation/hearsay.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kJoining{30000};  // within this a replica's first sync begins, and a primary has its first replica

// Returns whether a replica seems to have restarted from an AOF, which does not say whose data it is, and to be a primary
// since: by an operator's order, or, if it has about as many keys as before, because its config file has no replicaof.
bool has_forgotten_its_role(const Node& replica) {
  const NodeInfo& info = replica.info;
  const uint64_t difference = std::max(info.keys, replica.our_keys) - std::min(info.keys, replica.our_keys);
  if (!replica.had_our_data || info.role != Role::primary || !info.has_made_up_id() || !info.replicas.empty())
    return false;
  return info.previous_id || (info.keys > 0 && difference <= replica.our_keys / 10);
}

// A new process in strict mode makes up a history, so that says nothing.
bool has_our_record(const MonitoredPrimary& p, const NodeInfo& info) {
  if (!p.is_strict() || !info.strict || info.role != Role::primary) return false;
  const auto is_ours = [&](const RunId& voter) { return p.strict->record->has_voter(voter); };
  return !info.strict->record || std::ranges::any_of(info.strict->record->voters, is_ours);
}

// The node's data is from no history of this group, and it follows, or is followed by, unknown nodes. For a while, a new
// process also counts if it waits for a stranger's data, or if it is a primary that has loaded foreign data.
bool seems_to_have_joined_others(const MonitoredPrimary& p, const Node& replica, Instant now) {
  const NodeInfo& info = replica.info;
  if (has_our_record(p, info)) return false;
  const bool foreign =
      p.lineage.place(info) >= Place::empty || (replica.affiliation.is_stranger() && !p.lineage.continued_by(info));
  if (!foreign) return false;
  const bool is_new = replica.other_process_at && now - *replica.other_process_at < kJoining;
  const auto is_ours = [&](const Endpoint& address) { return p.node_at(address) != nullptr; };
  if (info.role == Role::replica) {
    return (info.link_up || info.syncing || is_new || replica.affiliation.was_seen_with_strangers()) &&
           !is_ours(info.primary);
  }
  if (replica.affiliation.was_seen_with_strangers()) return true;  // their own failover has promoted it
  if (has_forgotten_its_role(replica)) return false;
  const bool shows_history = info.previous_id || info.loaded_id;  // that of its files
  const bool may_be_theirs =
      is_new && (!replica.was_primary || shows_history) && p.lineage.place(info) == Place::foreign;
  // Our own replicas may still follow the address, whoever is there.
  if (info.replicas.empty() || (may_be_theirs && shows_history)) return may_be_theirs;
  return std::none_of(info.replicas.begin(), info.replicas.end(), is_ours);
}

// A node at the primary's address shows another group by a history from before its start, by the primary that it follows,
// or by its replicas. A node that shows nothing, as Redis with an AOF, passes for the group's own.
bool shows_other_group(const MonitoredPrimary& p, const NodeInfo& info) {
  if (has_our_record(p, info)) return false;
  if (!p.lineage.known() || !info.replication_id || p.lineage.continued_by(info)) return false;
  const auto is_ours = [&](const Endpoint& address) { return p.node_at(address) != nullptr; };
  if (info.role == Role::replica) return !info.primary.host.empty() && !is_ours(info.primary);
  return info.previous_id || info.loaded_id || (!info.replicas.empty() && std::ranges::none_of(info.replicas, is_ours));
}

bool can_compare_group_ids(const MonitoredPrimary& p, const NodeInfo& info) {
  return p.group.joined || (p.group.id && group_id_of(info));
}

// A sentinel that has seen no earlier process has only the node's own history and the data marks to go by.
Standing standing_at_first_sight(const MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  if (!info.member) return Standing::trusted;
  const bool knows_epoch = group_id_of(info) ? epoch_of(info) >= p.config_epoch->value : p.lineage.continued_by(info);
  if (p.node->run_id == p.tenure.elected && knows_epoch && !is_unconfirmed(info)) return Standing::trusted;
  // A new server begins a second branch when its first replica connects, which does not show that it ever had data.
  const std::vector<Branch>& branches = info.member->identity.history.branches;
  const bool is_new_server =
      !group_id_of(info) && std::ranges::all_of(branches | std::views::drop(1), &Branch::supersedes);
  const bool began_empty = has_loaded_nothing(info) && (branches.size() <= 1 || is_new_server);
  const bool is_followed = group_id_of(info) && !info.replicas.empty() && info.member->holding_replicas.empty();
  // Unlike the lineage, the marks survive a restart of the sentinel.
  const bool has_known_data = p.lineage.continued_by(info) || p.data.reached(info) > 0;
  const bool is_new_to_group = group_id_of(info) ? !has_known_data : p.group.id.has_value();
  return began_empty && !is_followed && is_new_to_group ? Standing::emptied : Standing::restarted;
}

Standing standing_of_primary(const MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  if (p.has_other_group_id(info)) return Standing::stranger;
  if (p.tenure.process && !can_compare_group_ids(p, info) && shows_other_group(p, info)) return Standing::stranger;
  if (p.is_strict() || !info.replication_id) return Standing::trusted;
  if (!p.tenure.process) return standing_at_first_sight(p);
  if (p.lineage.continued_by(info)) return Standing::restarted;
  // Unrelated data that the node has accepted as a restore is served at once, so an unconfirmed node's is not one.
  return has_loaded_nothing(info) || (is_unconfirmed(info) && p.lineage.known() && !info.has_made_up_id())
             ? Standing::emptied
             : Standing::restarted;
}

void note_service(const Step& step, MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  if (p.tenure.serving_since || !is_serving(info)) return;
  const History history = history_of(info);
  // Until its first write, a primary that has lost its data has nothing to weigh against a member that returns.
  const bool is_unwritten = info.member && info.keys == 0 && history.written == 0;
  if (is_unwritten && p.tenure.standing == Standing::emptied && !p.group.is_cache) return;
  const int64_t served = history.empty() ? 0 : history.branches.back().served_ms;
  p.tenure.serving_since = step.now - Millis(std::clamp<int64_t>(served, 0, Tenure::kProbation.count()));
}

// A replica that an operator moves between groups has the old group's ID until it has synced, and then the new one's. If
// this group's primary had lost its data instead, the replica would hold. A voter in strict mode cannot be moved.
bool is_moving_between_groups(const MonitoredPrimary& p, const Node& replica) {
  const NodeInfo& info = replica.info;
  if (info.role != Role::replica || p.node->info.role != Role::primary || p.lineage.continued_by(info)) return false;
  if (info.strict && info.strict->promised > 0) return false;
  return p.follows_primary(replica) ? info.member->state != MemberInfo::State::holding
                                    : p.node_at(info.primary) == nullptr;
}

// One member that persists shows that the operator wants to keep the data. The INFO of a node without an identity does
// not show its save points, so such a primary is assumed to have some. Until all have replied, the last result stands.
bool is_cache_group(const MonitoredPrimary& p) {
  const NodeInfo& primary = p.node->info;
  bool knows_all = primary.role && !p.node->affiliation.is_stranger();
  if (knows_all && (!primary.member || !primary.member->identity.cache)) return false;
  for (const auto& [address, replica] : p.replicas) {
    if (!replica->affiliation.may_be_member()) continue;
    const NodeInfo& info = replica->info;
    if (info.member ? !info.member->identity.cache : info.logs_writes) return false;
    knows_all &= info.role.has_value();
  }
  return knows_all || p.group.is_cache;
}

}  // namespace

bool may_command(const Node& node) { return node.command.up() && node.identified && node.affiliation.is_ours(); }

void note_affiliation(Step& step, const MonitoredPrimary& p, Node& replica) {
  const NodeInfo& info = replica.info;
  const bool has_left =
      can_compare_group_ids(p, info) ? p.has_other_group_id(info) : seems_to_have_joined_others(p, replica, step.now);
  const bool is_linked = info.role == Role::replica && (info.link_up || info.syncing);
  const Affiliation before = replica.affiliation;
  replica.affiliation.judge(has_left || (before.is_unlisted() && !p.follows_group(info)), is_linked);
  if (!before.is_unproven() || !group_id_of(info) || proves_membership(step, p, replica)) return;
  replica.affiliation.judge(true, is_linked || before.was_seen_with_strangers());
}

// A process is judged once, when it has loaded its data. Only a stranger can still turn out to be the group's own.
bool note_tenure(Step& step, MonitoredPrimary& p) {
  Node& node = *p.node;
  Tenure& tenure = p.tenure;
  if (!node.run_id) return false;
  const bool is_known = node.run_id == tenure.process;
  if (is_known && tenure.standing != Standing::stranger) {
    note_service(step, p);
    return false;
  }
  const bool has_other_id = p.has_other_group_id(node.info);
  if (!has_other_id && (node.info.loading || (!tenure.process && node.info.role != Role::primary))) return false;
  const Standing standing = standing_of_primary(p);
  if (standing == Standing::emptied && p.lineage.continued_by(node.info)) {  // all that is known stems from this node
    p.lineage = {};
    p.data = {};
  }
  const bool was_stranger = tenure.standing == Standing::stranger;
  node.affiliation.judge_anew(standing == Standing::stranger);
  if (node.affiliation.is_stranger() && was_stranger) {
    tenure.process = node.run_id;
    return false;
  }
  tenure = Tenure{.process = node.run_id,
                  .standing = standing,
                  .since = standing == Standing::trusted ? kLongAgo : step.now,
                  .served_before = p.served_at,
                  .branch = tenure.branch};
  note_service(step, p);
  if (node.affiliation.is_stranger()) step.notify(Event::address_reused, p);
  return standing != Standing::trusted;
}

void learn_group(Step& step, MonitoredPrimary& p, const Node& node) {
  const bool is_primary = &node == p.node.get();
  const bool serves = is_primary && node.info.role == Role::primary && !node.info.loading;
  if (node.affiliation.is_stranger()) return;
  if (is_primary && !node.info.loading && !p.group.primary_reached_at) p.group.primary_reached_at = step.now;
  if (const bool is_cache = is_cache_group(p); is_cache != p.group.is_cache) {
    p.group.is_cache = is_cache;
    step.keep_data(p);
  }
  if (!node.info.member) return;
  const Identity& identity = node.info.member->identity;
  // A replica's address may have been reused, so its word counts only if it knows the group by the same name.
  const bool is_believed = p.group.id ? serves && identity.name == p.name
                                      : is_primary || (identity.name == p.name && !is_moving_between_groups(p, node));
  if (identity.group && identity.group != p.group.id && is_believed && !p.group.joined) {
    p.take_group_id(*identity.group);
    step.keep_data(p);
  }
  if (!identity.group || identity.group == p.group.id || is_primary) step.hear_epoch(Epoch{identity.epoch}, p);
}

}  // namespace holdfast::sentinel
