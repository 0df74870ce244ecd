#include "sentinel/core/rules/primary_choice.h"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "sentinel/core/rules/adapter.h"
#include "sentinel/core/rules/restore_claim.h"

namespace holdfast::sentinel {

namespace {

using Kind = Decision::Kind;
using Cause = Decision::Cause;

bool can_be_compared(const Member& member) { return member.is_ours && member.answers && !member.info->loading; }
// A replica that syncs from the primary gives up its data, even if this sentinel cannot reach it.
bool is_absent(const Member& member) {
  return member.is_ours && !can_be_compared(member) && !(member.syncs && member.candidate.down);
}
bool is_about_to_answer(const Member& member) {
  return member.is_ours && !member.answers && member.candidate.connected && !member.candidate.down;
}

// Histories of nodes without an identity are too short and too coarse for an exact comparison.
bool both_have_identities(const Member& a, const Member& b) { return a.info->member && b.info->member; }

bool has_all_data_of(const Member& a, const Member& b) {
  return history_of(*a.info).descends_from(history_of(*b.info));
}

// Returns whether `source` can serve a catch-up after which the member has lost nothing.
bool can_copy(const Member& member, const Member& source) {
  if (&member == &source || !both_have_identities(member, source) || !can_be_compared(source)) return false;
  const bool lends =
      source.info->role == Role::replica || (is_unconfirmed(*source.info) && source.info->member->identity.joined);
  if (!source.has_group_data || !lends || has_restore_claim(*source.info)) return false;
  return member.info->keys == 0 || member.candidate.place == Place::empty || has_all_data_of(source, member);
}

// Returns the reachable member with the most data beyond this one's, or null.
const Member* source_for(const GroupState& group, const Member& member) {
  const Member* fullest = nullptr;
  for (const Member& other : group.replicas) {
    if (!can_copy(member, other) || !has_newer_data(*other.info, *member.info)) continue;
    if (fullest == nullptr || has_newer_data(*other.info, *fullest->info)) fullest = &other;
  }
  return fullest;
}

bool has_valid_claim(const GroupState& group, const Member& member) {
  const std::optional<MemberInfo>& primary = group.primary.info->member;
  if (group.joined || !can_be_compared(member) || !has_restore_claim(*member.info)) return false;
  if (!primary || !group.unseen_service || !group_id_of(*member.info)) return false;
  const RestoreClaim claim{*member.info->member->identity.restore_claim, member.uptime, member.reachable_for};
  return claim.wins(primary->identity.history, Millis(count_ms(*group.unseen_service)),
                    !group.failed && is_serving(*group.primary.info), group.down_after);
}

Decision promote(const Member& chosen, Cause cause, const Member* source = nullptr) {
  Decision decision{.kind = Kind::promote, .cause = cause, .chosen = chosen.candidate.address};
  if (source != nullptr) decision.source = source->candidate.address;
  return decision;
}

// Promotes the best of the replicas that are `eligible`. If a reachable member is ahead of it, that member is promoted
// instead, or copied first if it cannot be promoted.
template <class Eligible>
Decision promote_best(const GroupState& group, const SelectionLimits& limits, Cause cause, const Eligible& eligible) {
  std::vector<ReplicaCandidate> candidates = ranked_candidates(group);
  for (size_t i = 0; i < candidates.size(); ++i) candidates[i].down |= !eligible(group.replicas[i]);
  const auto best = select_replica(candidates, limits, group.now);
  if (!best) return {};
  const Member& chosen = group.replicas[*best];
  const bool counts_as_newest = cause == Cause::failure && chosen.linked_to_the_end && !chosen.candidate.lacks_data;
  const Member* source = candidates[*best].promoted_by_hand ? nullptr : source_for(group, chosen);
  if (source == nullptr) return promote(chosen, cause);
  // Passing over a replica for its site-name or its slow disk must not lose the writes that only it has received.
  if (source->candidate.outside_site && !chosen.candidate.outside_site) return promote(chosen, cause, source);
  if (counts_as_newest && !source->info->waits.disk_is_sick()) return promote(chosen, cause);
  const ReplicaCandidate& other = candidates[static_cast<size_t>(source - group.replicas.data())];
  const bool promotable = why_unsuitable(other, limits, group.now) == Unsuitable::none && !other.refused;
  return promotable && !other.disk_fails ? promote(*source, cause) : promote(chosen, cause, source);
}

SelectionLimits without_waits(SelectionLimits limits) {
  limits.takes_old_links = limits.takes_lacking = limits.takes_empty = true;
  return limits;
}

// The sentinel has lost its state, or the leader of a failover died before it announced the result.
std::optional<Decision> follow_later_epoch(const GroupState& group) {
  if (!group.epoch) return std::nullopt;
  uint64_t latest = std::max(*group.epoch, epoch_of(*group.primary.info)) + 1;
  const auto overrules = [&](const Member& member) {
    return can_be_compared(member) && member.has_group_data && epoch_of(*member.info) >= latest &&
           (member.info->role == Role::primary || has_newer_data(*member.info, *group.primary.info));
  };
  const auto rank = [](const NodeInfo& info) {
    return std::tuple(epoch_of(info), is_serving(info), info.replicas.size(), info.link_up);
  };
  const Member* newest = nullptr;
  for (const Member& member : group.replicas) {
    if (overrules(member) && (newest == nullptr || rank(*member.info) > rank(*newest->info))) newest = &member;
  }
  if (newest == nullptr) return std::nullopt;
  if (std::ranges::any_of(group.replicas, is_about_to_answer)) return Decision{};
  if (is_serving(*newest->info)) return promote(*newest, Cause::epoch);
  latest = epoch_of(*newest->info);
  if (newest->info->link_up) return Decision{};  // its primary is alive, but out of this sentinel's reach
  return promote_best(group, without_waits(group.limits), Cause::epoch, overrules);
}

bool is_ahead_of_primary(const GroupState& group, const Member& member) {
  const NodeInfo& primary = *group.primary.info;
  if (!can_be_compared(member) || !member.has_group_data || has_restore_claim(*member.info)) return false;
  // A primary has all of the branch that it writes, although its last INFO may be older than the replica's.
  if (!is_unconfirmed(primary) && history_of(*member.info).has(branch_of(primary))) return false;
  return has_newer_data(*member.info, primary);
}

// A restore continues the history in the state file. Data without a known position, as from a torn AOF, begins a new
// one. Two histories are also unrelated if the member has lost its own, or if a sync from Redis has cut one short.
bool has_lost_its_place(const Member& primary, const Member& member) {
  const History own = history_of(*primary.info);
  const bool begins_here = std::ranges::all_of(own.branches | std::views::drop(1), &Branch::supersedes);
  return begins_here && member.candidate.place != Place::lost && !own.related_to(history_of(*member.info));
}

// Returns whether the restarted primary has nothing that is worth more than this member's data.
bool gives_way_to(const GroupState& group, const Member& member) {
  const Member& primary = group.primary;
  if (!is_ahead_of_primary(group, member) || member.stale || (group.is_cache && group.established)) return false;
  if (group.standing == Standing::emptied && !group.established) return true;
  if (!both_have_identities(primary, member)) return false;
  if (!group.is_cache && primary.info->keys == 0 && history_of(*primary.info).written == 0) return true;
  const bool lost_its_place = !group.established && has_lost_its_place(primary, member);
  if (!lost_its_place && !has_all_data_of(member, primary)) return false;
  // Without its state file, a node cannot tell a backup from its own data, so the file counts as a restore.
  return is_unconfirmed(*primary.info) || (group_id_of(*primary.info) && !member.syncs);
}

// Returns nothing if no member should take the place of the restarted primary.
std::optional<Decision> recover_lost_data(const GroupState& group) {
  const Member& primary = group.primary;
  const auto has_lost_data = [&](const Member& member) { return gives_way_to(group, member); };
  if (std::ranges::none_of(group.replicas, has_lost_data)) return std::nullopt;
  const bool recovers = primary.info->member && primary.info->member->recovering;
  // A primary that is only a little behind catches up by itself, which spares the clients a failover.
  if (is_unconfirmed(*primary.info) && group.standing != Standing::emptied && (recovers || !group.recovery_is_due)) {
    return Decision{};
  }
  // Only a joined primary waits without serving. Any other one would take writes while the sentinels wait.
  SelectionLimits limits = without_waits(group.limits);
  limits.takes_lacking = !group.joined || group.is_cache || group.waited_for_absent;
  const Decision decision = promote_best(group, limits, Cause::lost_data, has_lost_data);
  if (decision.kind == Kind::promote) return decision;
  const Member* source = source_for(group, primary);
  const bool copies = source != nullptr && !recovers && (limits.takes_lacking || !source->candidate.lacks_data);
  return copies ? promote(primary, Cause::lost_data, source) : Decision{};
}

bool waits_for(const GroupState& group, const Member& member) {
  if (!is_absent(member) || group.standing == Standing::trusted) return false;
  const bool unconfirmed = is_unconfirmed(*group.primary.info), emptied = group.standing == Standing::emptied;
  if (is_about_to_answer(member)) return !group.established;
  if (group.is_cache) return false;
  if (!unconfirmed) return emptied;
  // A classic primary ends its wait by itself, after its own primary-recovery-timeout.
  if (!group.joined || emptied) return true;
  // The marks can be 10 s old, so without a replica to compare with, nothing shows that the primary has its last writes.
  const bool is_last_witness = member.stopped_with_primary && std::ranges::none_of(group.replicas, can_be_compared);
  return !group.waited_for_absent && (!member.candidate.down || member.marks > group.primary.marks || is_last_witness);
}

// A new reason to doubt a trusted primary must also be added to is_unchallenged() in primary_check.cc.
Decision judge_living_primary(const GroupState& group) {
  const auto any = [&](const auto& holds) { return std::ranges::any_of(group.replicas, holds); };
  const auto claims = [&](const Member& member) { return has_valid_claim(group, member); };
  if (const auto decision = follow_later_epoch(group)) return *decision;
  if (any(claims)) return promote_best(group, group.limits, Cause::restore, claims);

  const bool in_doubt = group.standing != Standing::trusted;
  if (const auto decision = in_doubt ? recover_lost_data(group) : std::nullopt) return *decision;
  if (any([&](const Member& member) { return waits_for(group, member); })) return {};
  const bool needs_all = group.standing == Standing::emptied && !group.is_cache;
  if (is_unconfirmed(*group.primary.info) && group.incomplete && needs_all) return {};
  // A node without an identity never holds, so there is nothing to decide for it.
  const auto would_hold = [&](const Member& member) {
    return member.info->role == Role::replica && group_id_of(*member.info) && !member.syncs &&
           is_ahead_of_primary(group, member);
  };
  if (in_doubt && any(would_hold)) return {.kind = Kind::reaffirm, .cause = Cause::lost_data};
  const auto knows_more = [&](const Member& member) {
    return group.epoch && can_be_compared(member) && epoch_of(*member.info) > *group.epoch;
  };
  const auto member_knows_more = [&](const Member& member) { return member.has_group_data && knows_more(member); };
  if (knows_more(group.primary) || any(member_knows_more)) return {.kind = Kind::reaffirm, .cause = Cause::epoch};

  if (is_unconfirmed(*group.primary.info)) return {.kind = Kind::confirm};
  const auto disputes = [&](const Member& member) { return is_absent(member) || is_ahead_of_primary(group, member); };
  return {.kind = Kind::keep, .undisputed = !in_doubt || (!group.incomplete && !any(disputes))};
}

// Accepting a primary discards what a known member has beyond it. If the primary is unconfirmed or has lost its data or
// its group ID, the same goes for members that have not been found. Nodes without an identity wait for no decision.
bool may_discard_data(const GroupState& group) {
  const NodeInfo& primary = *group.primary.info;
  const bool has_lost_its_id = group.has_id && !group_id_of(primary) && group.standing != Standing::trusted;
  if (primary.member && (is_unconfirmed(primary) || group.standing == Standing::emptied || has_lost_its_id))
    return true;
  return std::ranges::any_of(group.replicas, [&](const Member& member) {
    return group_id_of(*member.info) && !member.syncs && is_ahead_of_primary(group, member);
  });
}

}  // namespace

bool has_newer_data(const NodeInfo& node, const NodeInfo& other) {
  const History own = history_of(node), others = history_of(other);
  if (others.descends_from(own)) return false;
  if (!own.related_to(others)) return node.keys > 0;
  const bool continues = own.passes_through(others.branch(), others.written);
  return continues || !node.member || epoch_of(node) >= epoch_of(other);
}

std::vector<ReplicaCandidate> ranked_candidates(const GroupState& group) {
  std::vector<ReplicaCandidate> candidates;
  candidates.reserve(group.replicas.size());
  for (const Member& member : group.replicas) {
    ReplicaCandidate& candidate = candidates.emplace_back(member.candidate);
    if (has_valid_claim(group, member)) {
      candidate.promoted_by_hand = true;
      candidate.place = Place::current;
    }
    // After all members of a joined group have restarted, nothing but their histories tells whose data is the newest.
    const auto is_ahead = [&](const Member& other) {
      return can_be_compared(other) && has_newer_data(*other.info, *member.info);
    };
    if (group.joined && !member.linked_to_the_end && std::ranges::any_of(group.replicas, is_ahead)) {
      candidate.place = std::max(candidate.place, Place::older);
    }
    for (const Member& source : group.replicas) {
      const ReplicaCandidate& copied = source.candidate;
      const bool passed_over = copied.priority == 0 || (copied.outside_site && !candidate.outside_site);
      if (!passed_over || !candidate.lacks_data || candidate.place == Place::foreign) continue;
      if (!can_copy(member, source) || source.marks < member.marks) continue;
      candidate.place = std::min(candidate.place, copied.place);
      candidate.lacks_data = copied.lacks_data;
      candidate.marks = copied.marks;
      candidate.has_no_data &= copied.has_no_data;
      candidate.link_down_for = copied.link_down_for;
    }
  }
  return candidates;
}

Decision choose_successor(const GroupState& group) {
  return promote_best(group, group.limits, Cause::failure, [](const Member&) { return true; });
}

Decision decide(const GroupState& group) {
  const Member& primary = group.primary;
  if (group.misdirected && !primary.candidate.has_no_data) return {.kind = Kind::reaffirm, .cause = Cause::lost_data};
  if (!group.failed) {
    if (!can_be_compared(primary) || primary.info->role != Role::primary) return {};
    Decision decision = judge_living_primary(group);
    decision.may_discard = (decision.is_for_primary() || decision.kind == Kind::reaffirm) && may_discard_data(group);
    return decision;
  }
  const Decision successor = choose_successor(group);
  if (successor.kind == Kind::promote || !group.follows_member || !primary.info->member) return successor;
  // The primary was left as a replica, as by a leader that died during its catch-up, and no other node can take over.
  if (const Member* source = source_for(group, primary)) return promote(primary, Cause::failure, source);
  return primary.candidate.lacks_data ? Decision{} : Decision{.kind = Kind::reaffirm, .cause = Cause::failure};
}

}  // namespace holdfast::sentinel
