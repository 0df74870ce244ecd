#include "sentinel/core/monitored/group_state.h"

#include <algorithm>

#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kUsualLag{1000};

// The sentinel's marks and the restarted primary's own memory can each show it.
bool is_known_to_be_stale(const MonitoredPrimary& p, const Node& replica, size_t reached) {
  const std::optional<MemberInfo>& primary = p.node->info.member;
  if (primary && primary->lost_write &&
      !history_of(replica.info).passes_through(primary->lost_write->branch, primary->lost_write->offset)) {
    return true;
  }
  return p.group.is_cache && reached < p.data.count() && p.tenure.served_before &&
         p.data.marks()[reached].seen_at + kUsualLag < *p.tenure.served_before;
}

Member member_of(const MonitoredPrimary& p, const Node& node, const Timings& timings) {
  const NodeInfo& info = node.info;
  const bool is_primary = &node == p.node.get();
  const bool down = is_primary ? p.tenure.failed && p.successor() == nullptr : node.s_down;
  Member member{.candidate = p.candidate(node, timings),
                .info = &info,
                .is_ours = !node.affiliation.is_stranger() && !(node.affiliation.is_unlisted() && down),
                .answers = node.command.up() && node.info_current && !down && node.info_at >= p.tenure.since,
                .linked_to_the_end = p.was_linked_to_the_end(node, timings),
                .marks = p.reached_by(node)};
  if (is_primary) return member;
  // The primary has resumed since its last INFO, so the replica's new writes are its own.
  if (is_unconfirmed(p.node->info) && node.info_at > p.node->info_at && p.follows_primary(node) && info.link_up &&
      branch_of(info) != p.tenure.branch) {
    member.answers = false;
  }
  const bool has_our_id = p.group.id && group_id_of(info) == p.group.id;
  member.has_group_data = member.candidate.place != Place::foreign && (has_our_id || p.lineage.continued_by(info));
  const bool listed = std::ranges::find(p.node->info.replicas, node.address) != p.node->info.replicas.end();
  const std::optional<RunId> named = info.member ? info.member->identity.named : std::nullopt;
  const bool is_named = named && history_of(p.node->info).has(*named) && !history_of(info).has(*named);
  member.syncs = is_serving(p.node->info) && (listed || (p.follows_primary(node) && (info.syncing || is_named)));
  member.stopped_with_primary = p.tenure.served_before && node.in_step_until >= *p.tenure.served_before - kUsualLag;
  member.stale = p.tenure.standing != Standing::trusted && is_known_to_be_stale(p, node, member.marks);
  return member;
}

// A config file that names an earlier primary restarts the primary as a replica, and a late order of a sentinel can send
// it to one of its own replicas. An operator's REPLICAOF is left alone, unless the group waits for this node's data.
bool is_misdirected(const MonitoredPrimary& p, const Node& source, const Timings& timings) {
  const Node& node = *p.node;
  const Instant since = node.role_reported_since;
  const bool since_its_start = node.other_process_at ? *node.other_process_at == since : !p.seen_as_primary;
  if ((!since_its_start && !p.data_wait->since) || has_restore_claim(node.info)) return false;
  if (p.would_lose_data_to(source, timings)) return true;
  const bool holds = node.info.member && node.info.member->state == MemberInfo::State::holding;
  return holds && p.tenure.has_group_data() && source.info_at >= since &&
         epoch_of(source.info) <= epoch_of(node.info) && has_newer_data(node.info, source.info);
}

}  // namespace

GroupState state_of_group(const MonitoredPrimary& p, Instant now, const Timings& timings, bool ordered) {
  const Tenure& tenure = p.tenure;
  GroupState group{.primary = member_of(p, *p.node, timings),
                   .replicas = {},
                   .limits = p.selection_limits(now, timings, ordered),
                   .now = now,
                   .standing = tenure.standing,
                   .failed = tenure.failed,
                   .established = tenure.is_established(now),
                   .recovery_is_due = now >= tenure.since + Tenure::kRecoveryBegins,
                   .waited_for_absent = now >= tenure.since + p.settings.waits_for_data(),
                   .down_after = p.settings.down_after,
                   .has_id = p.group.id.has_value(),
                   .is_cache = p.group.is_cache,
                   .joined = p.group.joined,
                   .incomplete = p.joined && !p.joined->has_all_nodes};
  group.replicas.reserve(p.replicas.size());
  for (const auto& [address, replica] : p.replicas) {
    Member& member = group.replicas.emplace_back(member_of(p, *replica, timings));
    if (!member.answers) continue;
    member.uptime = replica->info.uptime + Millis(count_ms(now - replica->info_at.value_or(now)));
    member.reachable_for = Millis(count_ms(now - replica->command.connect_started));
  }
  if (p.names_the_nodes()) group.epoch = p.config_epoch->value;
  if (p.node->info_at && (p.served_at || group.primary.answers)) {
    group.unseen_service = std::max<Nanos>(Nanos(0), p.served_at.value_or(kLongAgo) - *p.node->info_at);
  }
  const Node* source = p.successor();
  group.follows_member = source != nullptr && p.node->info_current && source->info_current &&
                         !p.node->affiliation.is_stranger() && !p.has_other_group_id(p.node->info);
  group.misdirected = group.follows_member && is_misdirected(p, *source, timings);
  return group;
}

}  // namespace holdfast::sentinel
