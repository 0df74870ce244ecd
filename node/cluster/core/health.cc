#include "node/cluster/core/health.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/quorum/majority.h"
#include "node/cluster/core/imports.h"
#include "node/cluster/core/successors.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

constexpr Nanos kShortestQuarantine = Millis(500);
constexpr Nanos kLongestQuarantine = Seconds(5);

// Returns the voters whose place may have gone to a replica that has not heard from this node within the timeout. That replica
// would cast its shard's vote against this node, which takes a third shard to complete a majority.
std::set<NodeId> doubtful_voters(Step& step) {
  const Shared& s = step.s;
  std::set<NodeId> doubtful;
  if (!s.is_replaceable() || s.voters() < 3) return doubtful;
  for (const auto& [id, peer] : s.peers) {
    if (s.may_be_elected(peer) && step.due(*std::max(peer.got_vote, peer.confirmed) + s.timeout())) {
      doubtful.insert(*peer.member->primary);
    }
  }
  return doubtful;
}

// Whether a majority of voters is in reach. A primary that can be replaced must know that they have heard from it.
bool reaches_majority(Step& step) {
  Shared& s = step.s;
  const bool needs_lease = s.is_replaceable();
  const std::set<NodeId> doubtful = doubtful_voters(step);
  const auto counts = [&](const Member& member) { return s.is_voter(member) && !doubtful.contains(member.id); };
  size_t reached = counts(s.table.myself()) ? 1 : 0;
  for (const auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (!counts(member)) continue;
    const bool has_answered = peer.confirmed >= s.health.ready_since;
    if (needs_lease ? has_answered && !step.due(*peer.confirmed + s.timeout()) : !s.is_down(member)) ++reached;
  }
  return reached >= majority_of(s.voters());
}

// Whether each member has said what it claims, since this node was out of reach.
bool has_heard_all(const Step& step) {
  const Shared& s = step.s;
  return std::ranges::all_of(s.peers, [&](const auto& entry) {
    const std::optional<Instant>& confirmed = entry.second.confirmed;
    return confirmed && confirmed >= s.health.lost_at && *confirmed + s.timeout() > step.now;
  });
}

// Returns whether a replica may be asking for votes without being able to tell this node. Redis and Valkey would grant them
// although they have just answered this node, because they keep a primary marked FAIL for a while after it has returned.
bool has_unheard_replica(const Shared& s) {
  return s.health.lost_at && std::ranges::any_of(s.peers, [&](const auto& entry) {
           const Peer& peer = entry.second;
           return peer.member->primary == s.table.myself().id && !peer.refused && peer.confirmed < s.health.lost_at;
         });
}

// Whether nobody can have been elected in this node's place without its hearing of it.
bool can_trust(Step& step) {
  Shared& s = step.s;
  Health& health = s.health;
  if (health.trusted || (s.voters() == 1 && s.is_voter(s.table.myself()))) return true;
  const bool no_election =
      s.table.current_epoch() == health.trusted_epoch && health.trusted_epoch != health.taken_epoch;
  if (no_election && !has_unheard_replica(s)) return true;
  if (!has_heard_all(step) && !step.due(*health.reached_since + quarantine(s))) return false;
  health.resumed_at = step.now;
  return true;
}

bool is_covered(const Shared& s) {
  if (!s.options.require_full_coverage) return true;
  size_t covered = 0;
  for (const auto& [id, member] : s.table.members()) {
    if (!member.has(node_flag::kFailed)) covered += member.slot_count;
  }
  return covered == kSlots;
}

bool is_in_place(Step& step) {
  Shared& s = step.s;
  Health& health = s.health;
  if (!reaches_majority(step)) {
    if (health.reached_since) health.lost_at = step.now;
    health.reached_since.reset();
    health.trusted = false;
    return false;
  }
  if (!health.reached_since) {
    health.reached_since = step.now;
    step.look_again();
  }
  if (s.unconfirmed || s.claims_in_doubt || doubts_remaining_slots(s)) return false;
  if (s.is_replaceable()) {
    if (health.doubted_until && !step.due(*health.doubted_until)) return false;
    if (std::exchange(health.doubted_until, std::nullopt)) health.resumed_at = step.now;
    if (!can_trust(step)) return false;
  }
  health.trusted = true;
  health.trusted_epoch = s.table.current_epoch();
  return true;
}

}  // namespace

Nanos quarantine(const Shared& s) { return std::clamp<Nanos>(s.timeout(), kShortestQuarantine, kLongestQuarantine); }

Replicas replicas_since_absence(const Shared& s) {
  const Instant since = s.health.lost_at.value_or(Instant::min());
  Replicas replicas = Replicas::follow;
  for (const auto& [id, peer] : s.peers) {
    if (peer.member->primary != s.table.myself().id || peer.confirmed >= since) continue;
    if (s.owes_answer(peer, since)) return Replicas::awaited;
    replicas = Replicas::away;
  }
  return replicas;
}

void doubt_own_place(Step& step) {
  step.s.health.doubted_until = step.now + quarantine(step.s);
  step.save_at_once();
}

Instant replaceable_until(const Shared& s) {
  const Instant held = s.manual.successor ? s.manual.writes_held_until.value_or(Instant()) : Instant();
  return std::max(held, s.health.doubted_until.value_or(Instant()));
}

void judge_health(Step& step, bool saved) {
  step.s.health.in_place = saved && is_in_place(step);
  const bool ok = step.s.health.in_place && is_covered(step.s) && !imports_are_in_doubt(step.s);
  if (ok == step.s.table.ok()) return;
  step.notify(Level::notice, ok ? "Cluster state changed: ok" : "Cluster state changed: fail");
  step.s.edit.set_ok(ok);
  step.look_again();
}

}  // namespace holdfast::cluster
