#include "node/cluster/core/imports.h"

#include <algorithm>
#include <utility>

#include "node/cluster/core/health.h"

namespace holdfast::cluster {

namespace {

using Place = Imports::Place;

void end_the_minute(Step& step) {
  std::optional<Imports>& imports = step.s.imports;
  if (!imports || !step.due(imports->last + Imports::kKeptFor)) return;
  imports.reset();
  step.look_again();
}

void note_replicas(Shared& s) {
  for (const auto& [id, peer] : s.peers) {
    if (peer.member->primary == s.table.myself().id) {
      s.imports->replicas.insert(id);
    } else if (peer.member->primary) {
      s.imports->has_lost_replica |= s.imports->replicas.erase(id) > 0;
    }
  }
}

// A promoted replica takes the slots that its predecessor had imported, when it hears that one claim them. The claim may be
// older than their move to this node.
void note_heirs(Shared& s) {
  for (const auto& [id, peer] : s.peers) {
    const Member* predecessor = peer.followed ? s.table.find(*peer.followed) : nullptr;
    if (peer.member->is_replica() || (predecessor != nullptr && !predecessor->is_replica()))
      s.imports->heirs.insert(id);
  }
}

// Whether a member that wins these slots of this node takes its place.
bool succeeds(const Shared& s, const Member& claimant, const SlotSet& won) {
  const Imports& imports = *s.imports;
  if (claimant.id == imports.successor || imports.replicas.contains(claimant.id)) return true;
  if (claimant.slot_count > 0) return false;  // it leads another shard
  return s.peers.at(claimant.id).followed == s.table.myself().id || !(won - imports.slots).empty();
}

// Another shard can get an older slot of this node from its successor, but also from an operator. Assuming a successor
// would then give the imported slots back to their sources, so the replicas are asked whether they still follow this node.
// A node without replicas gives in, because an operator replaces such a node by assigning its slots to others.
void judge_unexpected_loss(Step& step) {
  const Shared& s = step.s;
  Imports& imports = *step.s.imports;
  if (!imports.lost_slot_at) return;
  const bool all_follow = std::ranges::all_of(imports.replicas, [&](const NodeId& id) {
    const auto peer = s.peers.find(id);
    return peer != s.peers.end() && peer->second.confirmed >= imports.lost_slot_at;
  });
  if (!all_follow && !imports.has_lost_replica && !step.due(*imports.lost_slot_at + quarantine(s))) return;
  if (!all_follow || imports.has_lost_replica) imports.place = Place::maybe_lost;
  imports.lost_slot_at.reset();
  step.look_again();
}

void ping_replicas(Shared& s) {
  for (auto& [id, peer] : s.peers) peer.ping_now |= s.imports->replicas.contains(id);
}

Place judge_place(const Shared& s) {
  const Imports& imports = *s.imports;
  const auto leads = [&](const NodeId& id) {
    const Member* member = s.table.find(id);
    return member != nullptr && s.is_voter(*member);
  };
  if (imports.place == Place::maybe_lost || std::ranges::any_of(imports.replicas, leads)) return Place::maybe_lost;
  if (imports.lost_slot_at) return Place::unsure;
  if (s.health.reached_since && imports.place == Place::held) return Place::held;
  // Whoever has replaced it has taken its older slots too, and a node that is in place has heard of that.
  if ((s.table.myself().slots - imports.slots).empty()) return Place::maybe_lost;
  return s.health.in_place ? Place::held : Place::unsure;
}

void note_rival(Step& step, const Member& claimant, uint64_t epoch) {
  Shared& s = step.s;
  std::optional<Imports::Rival>& rival = s.imports->rival;
  if (!rival) {
    rival = {.id = claimant.id, .epoch = epoch, .since = step.now};
    ping_replicas(s);
  } else if (rival->epoch < epoch) {
    rival = {.id = claimant.id, .epoch = epoch, .since = rival->since};
  }
}

}  // namespace

void note_import(Step& step, unsigned slot, const Member* source) {
  Shared& s = step.s;
  Imports& imports = s.imports ? *s.imports : s.imports.emplace();
  // An operator takes this node for the owner of its slots.
  if (s.health.in_place) {
    imports = {.slots = imports.slots,
               .last = step.now,
               .offered = imports.offered,
               .rival = imports.rival,
               .heirs = imports.heirs};
  }
  imports.slots.add(slot);
  imports.offered.remove(slot);
  imports.last = step.now;
  imports.known_on.clear();
  note_replicas(s);
  note_heirs(s);
  if (source != nullptr) s.peers.at(source->id).ping_now = true;  // behind the announcement
}

void release_import(Shared& s, unsigned slot) {
  if (!s.imports) return;
  s.imports->slots.remove(slot);
  s.imports->offered.add(slot);
}

void recall_imports(Shared& s, const SlotSet& slots, const SlotSet& offered, Instant last) {
  s.imports = Imports{.slots = slots, .last = last, .offered = offered, .place = Place::unsure};
  note_replicas(s);
  note_heirs(s);
}

void take_over_imports(Shared& s) {
  const std::optional<Imports> noted = std::exchange(s.imports, std::nullopt);
  if (!noted || (noted->slots & s.myself().slots).empty()) return;
  recall_imports(s, noted->slots & s.myself().slots, noted->offered, noted->last);
  s.imports->place = Place::held;
}

bool loses_tie(const Shared& s, const Peer& claimant) {
  return s.imports && s.imports->successor && s.imports->tied_on.contains(claimant.link);
}

void hear_answer_to_imports(Step& step, const Member& sender, const Header& header) {
  Shared& s = step.s;
  if (!s.imports) return;
  Imports& imports = *s.imports;
  Peer& peer = s.peers.at(sender.id);
  if (const auto postponed = s.postponed.find(sender.id); postponed != s.postponed.end()) {
    postponed->second = header.primary ? SlotSet() : postponed->second & header.slots & s.table.myself().slots;
    if (postponed->second.empty()) s.postponed.erase(postponed);
  }
  const bool claims_none = (header.slots & imports.slots & s.table.myself().slots).empty();
  // What a replica knows of its primary's slots may be outdated by the time that it takes over.
  if (claims_none && !header.primary && !imports.heirs.contains(sender.id) && peer.confirmed >= imports.last) {
    imports.known_on.insert(peer.link);
  } else {
    imports.known_on.erase(peer.link);
  }
  if (!claims_none && !header.primary && header.config_epoch == s.myself().config_epoch &&
      peer.confirmed >= imports.last) {
    peer.ping_now |= imports.tied_on.insert(peer.link).second;
  } else {
    imports.tied_on.erase(peer.link);
  }
  const bool is_rival = imports.rival && imports.rival->id == sender.id;
  if (claims_none && is_rival && imports.place != Place::held) imports.rival.reset();
}

void hear_gossip_of_replicas(Shared& s, const Gossip& gossip) {
  if (!s.imports || s.imports->place != Place::unsure) return;
  for (const GossipEntry& entry : gossip.entries) {
    const auto replica = s.peers.find(entry.id);
    if (!s.imports->replicas.contains(entry.id) || replica == s.peers.end()) continue;
    const bool has_answered = replica->second.confirmed && replica->second.confirmed >= s.health.lost_at;
    if (!has_answered && (entry.flags & node_flag::kPrimary) != 0) s.imports->place = Place::maybe_lost;
  }
}

void keep_imports(Step& step, const Member& claimant, uint64_t epoch, Heard heard, SlotSet& won) {
  Shared& s = step.s;
  end_the_minute(step);  // this process may have stood still
  if (!s.imports) return;
  Imports& imports = *s.imports;
  const SlotSet mine = won & s.table.myself().slots;
  if (mine.empty()) return;
  SlotSet staying = mine - imports.offered;
  for (const auto& [slot, target] : s.table.migrating()) staying.remove(slot);
  if (succeeds(s, claimant, staying)) {
    imports.successor = claimant.id;
    imports.place = Place::maybe_lost;
    return;
  }
  if (!(staying - imports.slots).empty() && imports.place != Place::maybe_lost) {
    imports.place = imports.replicas.empty() ? Place::maybe_lost : Place::unsure;
    imports.lost_slot_at = step.now;
    ping_replicas(s);
  }
  Peer& peer = s.peers.at(claimant.id);
  const bool is_believed = imports.place == Place::maybe_lost || imports.known_on.contains(peer.link);
  const SlotSet contested = mine & imports.slots, defended = is_believed ? SlotSet() : contested & staying;
  const bool has_answered = heard == Heard::in_answer && peer.confirmed >= imports.last;
  const SlotSet kept = has_answered ? defended : contested;
  won = won - kept;
  if (kept != defended) {
    peer.ping_now = true;
    if (imports.place == Place::held) return;  // under a new epoch of this node the answer would win nothing
  }
  if (!(kept & staying).empty()) note_rival(step, claimant, epoch);
}

void postpone(Shared& s, const Member& claimant, const SlotSet& kept) {
  if (!s.imports || s.imports->place == Place::held) return;
  SlotSet staying = kept;
  for (const auto& [slot, target] : s.table.migrating()) staying.remove(slot);
  staying.for_each([&](unsigned slot) { s.postponed[claimant.id].add(slot); });
}

bool may_outbid_rival(Step& step) {
  const Shared& s = step.s;
  if (!s.imports || !s.imports->rival || s.imports->place != Place::held) return false;
  const Instant since = s.imports->rival->since;
  const auto may_have_taken_over = [&](const auto& entry) {
    return s.imports->replicas.contains(entry.first) && s.owes_answer(entry.second, since);
  };
  return std::ranges::none_of(s.peers, may_have_taken_over) || step.due(since + quarantine(s));
}

bool imports_are_in_doubt(const Shared& s) {
  if (!s.postponed.empty()) return true;
  if (!s.imports || s.imports->place == Place::held) return false;
  if (std::ranges::any_of(s.peers, [&](const auto& entry) { return loses_tie(s, entry.second); })) return true;
  if (!s.imports->rival) return false;
  const Member* rival = s.table.find(s.imports->rival->id);
  return rival != nullptr && !rival->has(node_flag::kFailed);
}

void watch_imports(Step& step) {
  Shared& s = step.s;
  end_the_minute(step);
  if (!s.imports || s.myself().is_replica()) return;
  note_replicas(s);
  judge_unexpected_loss(step);
  const Place place = judge_place(s);
  if (place == Place::held) s.postponed.clear();  // the rival is outbid
  if (std::exchange(s.imports->place, place) != place) step.look_again();
}

}  // namespace holdfast::cluster
