#include "node/cluster/core/replica_migration.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "node/cluster/core/claims.h"

namespace holdfast::cluster {

namespace {

constexpr Nanos kBetweenLooks = Millis(500);
constexpr Nanos kPatience = Seconds(5);

struct Replicas {
  size_t all = 0, living = 0;
  const Member* first = nullptr;  // of the living ones, by id
};
using ByPrimary = std::map<NodeId, Replicas>;

ByPrimary count_replicas(const Shared& s) {
  ByPrimary counts;
  for (const auto& [id, member] : s.table.members()) {
    if (!member.is_replica() || !member.primary) continue;
    Replicas& of = counts[*member.primary];
    ++of.all;
    if (s.is_down(member)) continue;
    ++of.living;
    if (of.first == nullptr) of.first = &member;
  }
  return counts;
}

// Replicas may move to a primary that has had some, or got its first slots while others have some. A last replica that
// leaves takes this with it, one that dies does not.
void note_targets(Step& step, const ByPrimary& counts) {
  Shared& s = step.s;
  for (auto& [id, member] : s.edit.members()) {
    if (member.is_replica()) continue;
    const bool has = counts.contains(id);
    bool& had = id == s.table.myself().id ? s.had_replicas : s.peers.at(id).had_replicas;
    bool& owned = id == s.table.myself().id ? s.had_slots : s.peers.at(id).had_slots;
    const bool first_slots = member.slot_count > 0 && !owned && !counts.empty();
    // The flag also shows a replaced primary without slots that this node is its successor (successors.cc).
    const bool first_import = id == s.table.myself().id && member.slot_count == 0 && !s.table.importing().empty();
    if (has || first_slots || first_import) {
      s.edit.set_flag(member, node_flag::kTakesReplicas, true);
    } else if (had) {
      s.edit.set_flag(member, node_flag::kTakesReplicas, false);
    }
    had = has;
    owned = member.slot_count > 0;
  }
}

// The primary that has been without living replicas for long enough; null: none.
const Member* find_orphan(Step& step, const ByPrimary& counts) {
  Shared& s = step.s;
  const Member* orphan = nullptr;
  for (auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    const auto of = counts.find(id);
    const bool alone = s.is_voter(member) && !s.is_down(member) && member.has(node_flag::kTakesReplicas) &&
                       (of == counts.end() || of->second.living == 0);
    if (!alone) {
      peer.orphaned_since.reset();
      continue;
    }
    if (!peer.orphaned_since) peer.orphaned_since = step.now;
    if (orphan == nullptr && *peer.orphaned_since + kPatience <= step.now) orphan = &member;
  }
  return orphan;
}

// Whether this replica is the one to go: of a primary with the most, the first by id.
bool is_chosen(const Shared& s, const ByPrimary& counts) {
  const Member& me = s.table.myself();
  size_t most = 0;
  const Member* chosen = nullptr;
  for (const auto& [id, of] : counts) {
    const Member* primary = s.table.find(id);
    if (primary == nullptr || !s.is_voter(*primary) || of.living < most) continue;
    if (of.living > most || chosen == nullptr || of.first->id < chosen->id) chosen = of.first;
    most = of.living;
  }
  return chosen == &me && most >= 2 && most > static_cast<size_t>(std::max(s.options.migration_barrier, 0));
}

}  // namespace

void watch_replicas(Step& step) {
  Shared& s = step.s;
  if (s.peers.empty() || !step.due(s.next_replica_look)) return;
  s.next_replica_look = step.now + kBetweenLooks;
  step.due(s.next_replica_look);
  const ByPrimary counts = count_replicas(s);
  note_targets(step, counts);
  const Member* orphan = find_orphan(step, counts);
  const Member& me = s.table.myself();
  if (orphan == nullptr || !me.is_replica() || !s.table.ok() || !s.options.allow_replica_migration) return;
  if (step.loading() || s.manual.ends || s.candidacy.wanted_since || !is_chosen(s, counts)) return;
  step.notify(Notice::Level::notice, fmt::format("{} has no replica left", shown(*orphan)));
  follow(step, orphan->id);
}

}  // namespace holdfast::cluster
