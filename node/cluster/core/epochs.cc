#include "node/cluster/core/epochs.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/cluster/core/health.h"
#include "node/cluster/core/imports.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

// Two nodes may both have imported a slot. The earlier one has the lower epoch, so it begins to outbid and gives up first.
constexpr unsigned kMaxOutbid = 8;

void take_next_epoch(Step& step) {
  Shared& s = step.s;
  s.edit.raise_epoch(s.table.current_epoch() + 1);
  s.myself().config_epoch = s.table.current_epoch();
  s.health.taken_epoch = s.table.current_epoch();
  step.save_now();
}

bool must_differ(const Shared& s, const Member& other) {
  const Member& me = s.table.myself();
  return !me.is_replica() && !other.is_replica() && other.config_epoch == me.config_epoch && me.id < other.id;
}

// The primary that has shown this node's epoch, if it is for this node to take another.
const Member* sharer_of_epoch(Shared& s) {
  const Member* other = s.health.same_epoch ? s.table.find(*s.health.same_epoch) : nullptr;
  if (other != nullptr && must_differ(s, *other)) return other;
  s.health.same_epoch.reset();
  return nullptr;
}

void leave_shared_epoch(Step& step, const Member& other) {
  take_next_epoch(step);
  step.notify(Level::notice, fmt::format("{} has the same epoch: this node takes {}", shown(other),
                                         step.s.table.myself().config_epoch));
  if (step.s.is_voter(other)) step.announce();  // both may serve a slot that they both claim
}

void defend_imports(Step& step) {
  Shared& s = step.s;
  if (!may_outbid_rival(step)) return;
  const auto rival = std::exchange(s.imports->rival, std::nullopt);
  if (rival->epoch < s.table.myself().config_epoch) return;
  s.edit.raise_epoch(rival->epoch);
  take_next_epoch(step);
  step.notify(Level::notice, fmt::format("{} could win slots that were moved here: this node takes epoch {}",
                                         rival->id.view(), s.table.myself().config_epoch));
  step.announce();
  if (++s.imports->outbid == kMaxOutbid) s.imports.reset();
}

// A replica may have won an election and died before it said so. It must not come back and undo what is written from now on.
const Member* replica_to_outbid(Step& step) {
  Shared& s = step.s;
  Health& health = s.health;
  if (!health.resumed_at) return nullptr;
  bool all_follow = true;
  const Member* lost = nullptr;
  for (const auto& [id, peer] : s.peers) {
    if (peer.member->primary != s.table.myself().id || peer.confirmed >= health.resumed_at) continue;
    all_follow = false;
    if (peer.refused || s.is_down(*peer.member)) lost = peer.member;
  }
  if (all_follow) health.resumed_at.reset();
  return lost != nullptr && step.due(*health.reached_since + quarantine(s)) ? lost : nullptr;
}

void outbid_replica(Step& step, const Member& lost) {
  step.s.health.resumed_at.reset();
  take_next_epoch(step);
  step.notify(Level::notice, fmt::format("{} may have been elected before it went away: this node takes epoch {}",
                                         shown(lost), step.s.table.myself().config_epoch));
  step.announce();
}

// An operator may have made a replica take over while this node stood still for a moment. Asks them, and returns whether those that
// can have answered.
bool replicas_have_answered(Step& step) {
  Shared& s = step.s;
  const bool begins = !s.health.replicas_asked;
  if (begins) s.health.replicas_asked = step.now;
  bool waits = false;
  for (auto& [id, peer] : s.peers) {
    if (peer.member->primary != s.table.myself().id || !s.owes_answer(peer, *s.health.replicas_asked)) continue;
    peer.ping_now |= begins;
    waits = true;
  }
  if (begins && waits) step.look_again();
  return !waits || step.due(*s.health.replicas_asked + quarantine(s));
}

}  // namespace

uint64_t successors_epoch(const Shared& s) { return s.table.current_epoch() + 2; }

bool might_outbid_successor(const Shared& s) {
  if (!s.is_replaceable() || s.health.in_place) return false;
  if (s.unconfirmed) return true;
  const Replicas replicas = replicas_since_absence(s);
  // Without a majority it learns nothing, and an operator must be able to repair the cluster.
  const bool suspects_successor = replicas == Replicas::away || s.health.doubted_until;
  return replicas == Replicas::awaited || (suspects_successor && s.health.reached_since);
}

bool take_epoch(Step& step) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  for (const auto& [id, member] : s.table.members()) s.edit.raise_epoch(member.config_epoch);
  if (me.config_epoch != 0 && me.config_epoch == s.table.current_epoch()) return false;
  take_next_epoch(step);
  return true;
}

void hear_epoch(Step& step, const Member& sender) {
  if (must_differ(step.s, sender)) step.s.health.same_epoch = sender.id;
}

void watch_epoch(Step& step) {
  Shared& s = step.s;
  const Member* lost = nullptr;
  if (s.is_replaceable()) {
    // Else it may have a successor itself, which it would outbid.
    if (!s.health.in_place || s.manual.successor || !step.due(s.health.keeps_epoch_until) || imports_are_in_doubt(s)) {
      return s.health.replicas_asked.reset();
    }
    defend_imports(step);
    lost = replica_to_outbid(step);
  }
  const Member* sharer = sharer_of_epoch(s);
  const bool needs_one = lost != nullptr || sharer != nullptr;
  if (needs_one && s.is_replaceable() && !replicas_have_answered(step)) return;
  s.health.replicas_asked.reset();
  if (lost != nullptr) return outbid_replica(step, *lost);
  if (sharer != nullptr) leave_shared_epoch(step, *sharer);
}

}  // namespace holdfast::cluster
