#include "node/cluster/core/claims.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/cluster/core/health.h"
#include "node/cluster/core/open_slots.h"
#include "node/cluster/core/successors.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

bool has_disowned(const Shared& s, const Member& owner, unsigned slot) {
  const auto peer = s.peers.find(owner.id);
  return peer != s.peers.end() && peer->second.disowned.has(slot);
}

// Whether a slot can go from its owner to one who claims it under this epoch.
bool yields(const Shared& s, const Member& owner, unsigned slot, const Member& claimant, uint64_t epoch) {
  if (owner.config_epoch < epoch) return true;
  if (&owner != &s.myself()) return has_disowned(s, owner, slot);
  if (owner.config_epoch > epoch) return false;
  // This node took the epoch without being heard. The claimant has the newer keys if the slot was moving to it, or if it
  // was this node's replica and was elected in the same epoch.
  const NodeId* target = s.table.migrating_to(slot);
  if (target != nullptr && *target == claimant.id) return true;
  if (loses_tie(s, s.peers.at(claimant.id)) && s.imports->slots.has(slot)) return true;
  return s.health.won_epoch != epoch && s.peers.at(claimant.id).followed == owner.id;
}

// The primary before this node had ended an import without being heard, and would win the slot now. This node has gone on with
// the import, and has the newer keys.
void inherit_imports(Step& step, const SlotSet& claims, uint64_t epoch) {
  Shared& s = step.s;
  size_t inherited = 0;
  s.predecessor->imports.for_each([&](unsigned slot) {
    const Member* owner = s.table.owner(slot);
    if (!claims.has(slot) || s.table.importing_from(slot) == nullptr) return;
    if (owner != nullptr && owner->config_epoch > epoch) return;  // of two with the same, either may leave it
    s.edit.set_importing(slot, {});
    s.edit.give(slot, &s.myself());
    note_import(step, slot, nullptr);
    ++inherited;
  });
  if (inherited == 0) return;
  step.notify(Level::notice,
              fmt::format("The previous primary had imported {} slots, which this node now owns", inherited));
  step.save_now();
  step.announce();
}

// Whoever takes the last slots of this node's shard takes its nodes along, so that they are of use.
bool goes_along(const Step& step, const Member& taker, size_t taken) {
  const Shared& s = step.s;
  const NodeId& me = s.table.myself().id;
  if (s.peers.at(taker.id).followed != me && imports_keys(step)) return false;
  return s.options.allow_replica_migration || taker.slot_count == taken;
}

// A replaced primary has kept imported slots for a while, and others have them now. Returns whether it follows its successor.
bool rejoins_successor(Step& step) {
  const std::optional<NodeId> id = step.s.imports->successor;
  const Member* successor = id ? step.s.table.find(*id) : nullptr;
  if (successor == nullptr || !step.s.is_voter(*successor) || imports_keys(step)) return false;
  follow(step, *id);
  return true;
}

// Returns whether this node's shard has a new primary, which it now follows.
bool follows_new_head(Step& step) {
  const Member* head = new_head(step.s);
  if (head != nullptr) follow(step, head->id);
  return head != nullptr;
}

// Slots that a replaced primary has given away, to a node whose claim has not come here, do not go to its successor: under
// that one's epoch the node with their keys would lose them.
void drop_disowned(Step& step, const Member& primary) {
  Shared& s = step.s;
  const auto peer = s.peers.find(primary.id);
  if (peer == s.peers.end()) return;
  peer->second.disowned.for_each([&](unsigned slot) {
    if (!primary.slots.has(slot)) return;
    s.edit.give(slot, nullptr);
    step.actions.closed_slots.add(slot);
  });
}

void take_claims(Step& step, Member& claimant, const SlotSet& claims, uint64_t epoch, Heard heard) {
  Shared& s = step.s;
  if (s.is_predecessor(claimant.id) && epoch < s.myself().config_epoch) inherit_imports(step, claims, epoch);
  if (claimant.slots == claims) return;
  SlotSet won;
  (claims - claimant.slots - outdated_claims(step, claimant, epoch)).for_each([&](unsigned slot) {
    const Member* owner = s.table.owner(slot);
    if (owner == nullptr || yields(s, *owner, slot, claimant, epoch)) won.add(slot);
  });
  if (s.imports) {
    const SlotSet claimed = won;
    keep_imports(step, claimant, epoch, heard, won);
    postpone(s, claimant, claimed - won);
  }
  const size_t taken = won.count();
  const std::optional<NodeId>& followed = s.peers.at(claimant.id).followed;
  if (const Member* former = followed ? s.table.find(*followed) : nullptr;
      former != nullptr && claimant.slot_count == 0)
    note_replacement(s, former->id, claimant.id, epoch, won & former->slots);
  Member* const head = s.head();
  SlotSet lost;  // by this node's shard
  won.for_each([&](unsigned slot) {
    const Member* owner = s.table.owner(slot);
    if (owner == head && owner != nullptr) lost.add(slot);
    // Else a start would serve it. Of a migrating one it sends clients to the right place.
    if (owner == &s.myself() && s.table.migrating_to(slot) == nullptr) step.save_now();
    s.edit.give(slot, &claimant);
    if (s.table.importing_from(slot) == nullptr) return;
    if (&claimant == head) note_import(step, slot, nullptr);
    // Redis leaves such a slot with its former owner, and serves nothing any more if that is dead.
    s.edit.set_importing(slot, claimant.id);
  });
  if (taken == 0) return;
  step.save_soon();
  step.look_again();
  if (lost.empty()) return;
  // A reshard moves thousands, one after the other.
  step.notify(
      lost.count() == 1 ? Level::debug : Level::notice,
      fmt::format("{} has taken over {} slots of this shard, in epoch {}", shown(claimant), lost.count(), epoch));
  bool is_unexpected = false;
  lost.for_each([&](unsigned slot) {
    is_unexpected |= s.table.migrating_to(slot) == nullptr;
    step.actions.closed_slots.add(slot);
  });
  note_lost_slots(s, *head, claimant, lost);
  if (s.peers.at(claimant.id).followed == head->id && claimant.slot_count == taken) {
    drop_disowned(step, *head);
    // If this node keeps a slot and took a new epoch, Redis would tell the successor that all are this node's in that one.
    if (head == &s.myself()) s.health.keeps_epoch_until = step.now + quarantine(s);
    if (head == &s.myself() && is_unexpected) s.health.replaced_at = step.now;
  }
  if (follows_new_head(step)) return;  // the successor continues the migrations
  lost.for_each([&](unsigned slot) { s.edit.set_migrating(slot, {}); });
  if (head->slot_count == 0 && s.imports && s.imports->successor != claimant.id && rejoins_successor(step)) return;
  if (head->slot_count == 0 && goes_along(step, claimant, lost.count())) return follow(step, claimant.id);
  if (head != &s.myself()) return;
  lost.for_each([&](unsigned slot) { step.actions.lost_slots.add(slot); });
  // Redis tells of one owner at a time: the next may be a replica that was elected, and cannot say so itself.
  const bool returns = !s.health.in_place || s.health.resumed_at;
  if (is_unexpected && returns && s.is_voter(*head) && replicas_since_absence(s) == Replicas::away)
    doubt_own_place(step);
}

// This node may have missed that a replica moved on to its primary's successor, and then replaced that one.
void note_primary(Shared& s, Member& member) {
  std::optional<NodeId>& followed = s.peers.at(member.id).followed;
  for (size_t hops = 0; member.is_replica() && followed && hops < s.table.members().size(); ++hops) {
    const Member* former = s.table.find(*followed);
    if (former == nullptr || !former->primary || former->primary == member.id) break;
    followed = former->primary;
  }
  s.edit.become_primary(member);
}

void take_news(Step& step, Member& owner, const SlotSet& slots, uint64_t epoch) {
  if (owner.is_replica() || owner.config_epoch < epoch) {
    note_epoch(step, owner, epoch, slots);
    note_primary(step.s, owner);
  }
  take_claims(step, owner, slots, epoch, Heard::otherwise);
}

// A voter has become a replica, and its header shows the claims of its primary. Without these its slots would have no owner
// here until that one is heard, and too few votes would make a majority.
void hear_of_successor(Step& step, const Header& header) {
  Shared& s = step.s;
  Member* successor = s.edit.find(*header.primary);
  if (successor == nullptr || successor == &s.myself() || successor->has(node_flag::kHandshake)) return;
  if (successor->id == header.sender || header.config_epoch < successor->config_epoch || header.slots.empty()) return;
  SlotSet orphans;  // of the others the sender may know less than this node
  header.slots.for_each([&](unsigned slot) {
    if (s.table.owner(slot) == nullptr) orphans.add(slot);
  });
  take_news(step, *successor, orphans, header.config_epoch);
}

// A voter has become this primary's replica. What it had here and shows as this node's now, the others give to this node.
void adopt(Step& step, const SlotSet& slots) {
  Shared& s = step.s;
  if (slots.empty() || s.myself().is_replica()) return;
  slots.for_each([&](unsigned slot) {
    if (s.table.importing_from(slot) != nullptr) note_import(step, slot, nullptr);
    s.edit.set_importing(slot, {});
    s.edit.give(slot, &s.myself());
  });
  step.save_now();
  step.announce();
  step.look_again();
}

// Redis gives a member the epoch that it shows as a replica, and may tell of the slots that it had before under that one.
bool has_borrowed_epoch(const Shared& s, const SlotsNews& news) {
  if (s.table.find(news.owner)->primary == s.table.myself().id) return false;  // it may be this node's successor
  return std::ranges::any_of(s.table.members(), [&](const auto& entry) {
    return entry.first != news.owner && s.is_voter(entry.second) && entry.second.config_epoch == news.config_epoch;
  });
}

// The slots of a member that it is known to claim under its present epoch.
SlotSet sure_slots(const Shared& s, const Member& owner) {
  const auto peer = s.peers.find(owner.id);
  return peer == s.peers.end() ? owner.slots : owner.slots - peer->second.disowned - peer->second.unshown;
}

// The sender claims slots that others own with a higher epoch: it is told of each of these.
void correct(Step& step, const Member& sender, const Header& header) {
  Shared& s = step.s;
  const Peer& peer = s.peers.at(sender.id);
  const NodeId& claimant = header.primary.value_or(header.sender);
  if (const Member* head = s.table.find(claimant); head != nullptr && (header.slots - head->slots).empty()) return;
  for (const auto& [id, owner] : s.table.members()) {
    if (id == claimant || owner.slot_count == 0 || owner.config_epoch <= header.config_epoch) continue;
    // What this node has not saved yet leaves after the save.
    const SlotsNews news{.config_epoch = owner.config_epoch, .owner = id, .slots = sure_slots(s, owner)};
    if ((news.slots & header.slots).empty()) continue;
    if (!step.tell(peer, MessageType::update, news)) step.tell_back(peer, MessageType::update, news);
    if (&owner == &s.myself())
      step.notify(Level::debug, fmt::format("{} still claims slots of this node", shown(sender)));
  }
}

// A node that took in slots of this one, and has been replaced, has a successor with what had come.
void go_on_moving(Step& step, const Member& sender) {
  Shared& s = step.s;
  const std::optional<NodeId>& target = s.peers.at(sender.id).followed;
  if (!target || s.table.migrating().empty()) return;
  const Member* before = s.table.find(*target);
  if (before == nullptr || before->slot_count > 0) return;
  if (sender.slot_count == 0 && !before->has(node_flag::kFailed) && successor_of(s, *before) != &sender) return;
  SlotSet moving;
  for (const auto& [slot, to] : s.table.migrating()) {
    if (to == *target) moving.add(slot);
  }
  if (moving.empty()) return;
  moving.for_each([&](unsigned slot) { s.edit.set_migrating(slot, sender.id); });
  step.notify(Level::notice, fmt::format("{} slots are moving to {} now", moving.count(), shown(sender)));
  step.save_soon();
}

// Whether `primary` has taken the place of the primary that this replica follows, whose data it had then.
bool succeeds(const Shared& s, const NodeId& primary) {
  const Member& me = s.table.myself();
  const auto peer = s.peers.find(primary);
  if (!me.is_replica() || !me.primary || peer == s.peers.end()) return false;
  const Member* before = s.table.find(*me.primary);
  return peer->second.followed == me.primary && (before == nullptr || before->slot_count == 0);
}

// Whether this node stays in its shard if it follows `primary`.
bool leads_own_shard(const Shared& s, const NodeId& primary) {
  const Member& me = s.table.myself();
  const NodeId head = me.primary.value_or(me.id);
  const auto peer = s.peers.find(primary);
  return primary == head || s.is_predecessor(primary) || (peer != s.peers.end() && peer->second.followed == head);
}

// Two links connect a pair, so what was sent first may come last. A new primary must not lose its slots again because of what
// it said as a replica.
bool is_late(const Step& step, const Member& sender, const Header& header) {
  const Peer& peer = step.s.peers.at(sender.id);
  const bool undoes_promotion = !sender.is_replica() && header.primary && header.primary == peer.followed;
  return (sender.slot_count > 0 || undoes_promotion) && header.config_epoch < sender.config_epoch &&
         step.now < peer.epoch_since + step.s.timeout();
}

// Then its successor claims what is to be claimed.
bool is_replaced(const Shared& s, const Member& member) {
  const auto succeeds_it = [&](const auto& entry) {
    const Member& other = *entry.second.member;
    return entry.second.followed == member.id && s.is_voter(other) && other.config_epoch > member.config_epoch;
  };
  return member.is_replica() || (member.slot_count == 0 && std::ranges::any_of(s.peers, succeeds_it));
}

}  // namespace

bool imports_keys(const Step& step) {
  const Table& table = step.s.table;
  return !table.myself().is_replica() && (step.around.has_keys || !step.s.loaded) && !table.importing().empty();
}

void note_epoch(Step& step, Member& member, uint64_t epoch, const SlotSet& shown_slots) {
  Peer& peer = step.s.peers.at(member.id);
  member.config_epoch = epoch;
  peer.epoch_since = step.now;  // what it said before may still be on its way
  peer.unshown = member.slots - shown_slots;
  step.save_soon();
}

void hear_claims(Step& step, Member& sender, const Header& header, Heard heard) {
  Shared& s = step.s;
  if (is_late(step, sender, header)) return;
  // An operator may give it these slots again, but its earlier claims can still arrive on its other link.
  std::optional<Replacement>& replacement = s.peers.at(sender.id).replacement;
  if (replacement && (header.primary || (header.slots & replacement->slots).empty()))
    replacement->until = std::min(replacement->until, step.now + s.timeout());
  s.edit.set_flag(sender, node_flag::kNoFailover, (header.node_flags & node_flag::kNoFailover) != 0);
  const Member* before = s.head();
  if (header.primary) {
    if (!sender.is_replica() || sender.primary != header.primary) {
      // After a restart, this node waits only for the replicas that it has saved.
      header.primary == s.myself().id ? step.save_at_once() : step.save_soon();
      s.peers.at(sender.id).got_vote.reset();
    }
    s.peers.at(sender.id).followed = header.primary;
    s.peers.at(sender.id).took_over = false;
    forget_successors(s, sender.id);
    const bool was_voter = s.is_voter(sender);
    const SlotSet handed_on = sender.slots & header.slots;
    note_replacement(s, sender.id, *header.primary, header.config_epoch, handed_on);
    s.edit.become_replica(sender, header.primary);
    if (header.primary == s.myself().id) adopt(step, handed_on);
    if (was_voter) hear_of_successor(step, header);
    if (s.is_predecessor(sender.id)) s.predecessor.reset();
  } else {
    const bool promoted = sender.is_replica();
    if (promoted) {
      step.notify(Level::notice, fmt::format("{} is a primary now", shown(sender)));
      sender.config_epoch = header.config_epoch;  // it may be lower than the one that it had of its primary
      step.save_soon();
    }
    note_primary(s, sender);
    if (promoted) note_promotion(s, sender, header);
    s.edit.set_flag(sender, node_flag::kTakesReplicas, (header.node_flags & node_flag::kTakesReplicas) != 0);
    take_claims(step, sender, header.slots, header.config_epoch, heard);
    go_on_moving(step, sender);
    Peer& peer = s.peers.at(sender.id);
    peer.disowned = sender.slots - header.slots;
    peer.unshown = SlotSet();
  }
  if (heard == Heard::in_answer) hear_answer_to_imports(step, sender, header);
  if (before != s.head()) step.look_again();
  correct(step, sender, header);
}

void hear_news(Step& step, const SlotsNews& news) {
  Shared& s = step.s;
  Member* owner = s.edit.find(news.owner);
  if (owner == nullptr || owner == &s.myself() || owner->has(node_flag::kHandshake)) return;
  if (has_borrowed_epoch(s, news)) return;
  if (news.config_epoch > owner->config_epoch) return take_news(step, *owner, news.slots, news.config_epoch);
  // That takes nothing from this node, but who says so will not give it these slots under its present epoch.
  if (news.config_epoch <= s.table.myself().config_epoch) return;
  SlotSet contested = news.slots & (s.imports ? s.imports->slots : SlotSet());
  keep_imports(step, *owner, news.config_epoch, Heard::otherwise, contested);
}

void take_over(Step& step, uint64_t epoch) {
  Shared& s = step.s;
  Member& me = s.myself();
  Member* old = s.head();
  if (old != nullptr) drop_disowned(step, *old);
  const SlotSet slots = old == nullptr || old == &me ? SlotSet() : old->slots;
  if (me.primary) {
    s.predecessor = {.id = *me.primary, .imports = {}};
    note_replacement(s, *me.primary, me.id, epoch, slots);
  }
  s.edit.become_primary(me);
  slots.for_each([&](unsigned slot) { s.edit.give(slot, &me); });
  settle_open_slots(s);
  take_over_imports(s);
  me.config_epoch = epoch;
  s.health.won_epoch = epoch;
  s.edit.raise_epoch(epoch);
  // Its predecessor may have cast the shard's vote in this epoch.
  s.edit.set_last_vote(std::max(s.table.last_vote_epoch(), epoch));
  s.edit.set_flag(me, node_flag::kTakesReplicas, true);
  s.manual = {};
  s.candidacy = {};
  step.save_now();
  step.announce();
  step.look_again();
}

void follow(Step& step, const NodeId& primary) {
  Shared& s = step.s;
  Member& me = s.myself();
  if (primary == me.id) return;
  const Member* member = s.table.find(primary);
  step.notify(Level::notice, fmt::format("This node becomes a replica of {}", member ? shown(*member) : primary.str()));
  if (!me.is_replica() || me.primary != primary) {
    // After a handover, this node has exactly the data with which its successor began.
    const bool handed_over = s.manual.successor == primary && !s.unconfirmed;
    s.data = handed_over || (s.data != DataOf::other && succeeds(s, primary)) ? DataOf::former : DataOf::other;
    if (handed_over) {
      s.primary_heard = s.handed_over_at = step.now;
      for (auto& [id, peer] : s.peers) peer.ping_now = true;
    }
    if (s.data == DataOf::other) {
      s.primary_heard.reset();
      s.edit.set_offset(me, 0);
    }
    step.around.link_up = step.around.synced = false;  // these were of the link to the primary before
    step.around.hold = Hold::none;
    s.holding = {};
  }
  const bool stays_in_shard = leads_own_shard(s, primary);
  if (!stays_in_shard) s.edit.close_slots();
  const std::optional<Imports> imports = stays_in_shard ? s.imports : std::nullopt;
  const SlotSet foreign = SlotSet::all() - (member != nullptr ? member->slots : SlotSet());
  foreign.for_each([&](unsigned slot) { step.actions.closed_slots.add(slot); });
  s.edit.become_replica(me, primary);
  forget_successors(s, me.id);
  s.leave_place();
  if (imports) recall_imports(s, imports->slots, imports->offered, imports->last);
  s.manual = {};
  s.candidacy = {};
  step.save_now();
  step.look_again();
}

void watch_postponed(Step& step) {
  Shared& s = step.s;
  std::erase_if(s.postponed, [&](const auto& entry) {
    const Member* claimant = s.table.find(entry.first);
    return claimant == nullptr || is_replaced(s, *claimant) || (entry.second & s.myself().slots).empty();
  });
  while (!s.imports && !s.postponed.empty()) {
    const auto entry = s.postponed.extract(s.postponed.begin());
    Member& claimant = *s.edit.find(entry.key());
    take_claims(step, claimant, entry.mapped() & s.myself().slots, claimant.config_epoch, Heard::otherwise);
  }
}

void watch_primary(Step& step) {
  Shared& s = step.s;
  Member& me = s.myself();
  if (follows_new_head(step) || !me.is_replica() || !me.primary) return;
  const Member* primary = s.table.find(*me.primary);
  if (primary == nullptr || !primary->is_replica() || !primary->primary || *primary->primary == me.id) return;
  const Member* above = s.table.find(*primary->primary);
  if (above == nullptr || above->is_replica()) return;
  follow(step, above->id);
}

}  // namespace holdfast::cluster
