#include "node/cluster/core/open_slots.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/cluster/core/imports.h"

namespace holdfast::cluster {

namespace {

using OpenSlotMap = std::map<uint16_t, NodeId>;

void close_slot(Shared& s, unsigned slot) {
  s.edit.set_migrating(slot, {});
  s.edit.set_importing(slot, {});
}

void add_closed(const Table& table, const OpenSlotMap& sent, SlotStates& states) {
  for (const auto& [slot, other] : sent) {
    if (table.migrating_to(slot) != nullptr || table.importing_from(slot) != nullptr) continue;
    const Member* owner = table.owner(slot);
    states.slots.push_back(owner == nullptr ? SetSlot{slot, SetSlot::To::stable, {}}
                                            : SetSlot{slot, SetSlot::To::node, owner->id});
  }
}

void add_opened(const OpenSlotMap& open, const OpenSlotMap& sent, SetSlot::To to, SlotStates& states) {
  for (const auto& [slot, other] : open) {
    const auto known = sent.find(slot);
    if (states.complete || known == sent.end() || known->second != other) states.slots.push_back({slot, to, other});
  }
}

// A replica would reply nil for every key of a slot that it still took for its primary's. The slot therefore stays open
// until the bus reports the new owner.
void end_move(Shared& s, const SetSlot& state, Instant now) {
  const bool stays = state.node == s.table.myself().primary;
  if (stays == (s.table.owner(state.slot) == s.head())) return close_slot(s, state.slot);
  stays ? s.edit.set_migrating(state.slot, {}) : s.edit.set_importing(state.slot, {});
  s.open_slots.ending[state.slot] = now + s.timeout();
}

}  // namespace

void send_open_slots(Step& step) {
  Shared& s = step.s;
  OpenSlots& open = s.open_slots;
  // Replicas compare their offsets with that of an unconfirmed or paused primary, so its stream must not grow.
  if (s.table.myself().is_replica() || !s.loaded || s.unconfirmed || s.manual.writes_held_until) return;
  // A replica that connects may have been upgraded, or may know more than this node had saved before a crash.
  const uint64_t arrivals = step.around.replica_arrivals;
  SlotStates states{.complete = std::exchange(open.replica_arrivals, arrivals) != arrivals, .slots = {}};
  add_closed(s.table, open.sent_migrating, states);
  add_closed(s.table, open.sent_importing, states);
  add_opened(s.table.migrating(), open.sent_migrating, SetSlot::To::migrating, states);
  add_opened(s.table.importing(), open.sent_importing, SetSlot::To::importing, states);
  if (!states.complete && states.slots.empty()) return;
  open.sent_migrating = s.table.migrating();
  open.sent_importing = s.table.importing();
  step.actions.open_slots = std::move(states);
}

// This mirrors is_fresh() in elections.cc. A replica does not run for election before its first sync, after a restart
// until it has reached its primary, or with old data. It counts the age from when it notices that its link is down.
size_t electable_replicas(const Shared& s, Instant now) {
  const Millis longest_absence = std::chrono::ceil<Millis>(s.oldest_data()) + s.options.replication_timeout;
  return static_cast<size_t>(std::ranges::count_if(s.peers, [&](const auto& entry) {
    const Peer& peer = entry.second;
    if (peer.member->primary != s.myself().id || peer.runs_redis) return false;
    const bool lacks_data = peer.confirmed && peer.member->offset == 0;
    return !lacks_data && !peer.refused && now - peer.heard <= longest_absence;
  }));
}

void copy_open_slots(Shared& s, const SlotStates& states, Instant now) {
  if (!s.table.myself().is_replica()) return;
  const uint64_t version = s.table.version();
  if (states.complete) s.edit.close_slots();
  for (const SetSlot& state : states.slots) {
    if (state.to != SetSlot::To::migrating && s.table.migrating_to(state.slot) != nullptr)
      release_import(s, state.slot);
    if (state.to == SetSlot::To::node) {
      end_move(s, state, now);
      continue;
    }
    s.open_slots.ending.erase(state.slot);
    close_slot(s, state.slot);
    if (state.to == SetSlot::To::migrating) s.edit.set_migrating(state.slot, state.node);
    if (state.to == SetSlot::To::importing) s.edit.set_importing(state.slot, state.node);
  }
  s.open_slots.unsaved |= s.table.version() != version;
}

void watch_open_slots(Step& step) {
  Shared& s = step.s;
  if (!s.table.myself().is_replica()) return;
  const uint64_t version = s.table.version();
  if (step.around.link_up && step.around.primary_hides_open_slots) s.edit.close_slots();
  std::erase_if(s.open_slots.ending, [&](const auto& entry) {
    const auto& [slot, until] = entry;
    const NodeId* other = s.table.owner(slot) == s.head() ? s.table.migrating_to(slot) : s.table.importing_from(slot);
    // The new owner may never claim the slot. Without its primary, this replica keeps it open for its own promotion.
    if (other != nullptr && !(step.around.link_up && step.due(until))) return false;
    close_slot(s, slot);
    return true;
  });
  if (std::exchange(s.open_slots.unsaved, false) || s.table.version() != version) step.save_soon();
}

void settle_open_slots(Shared& s) {
  const Member& me = s.table.myself();
  for (const SetSlot& open : open_slots_of(s.table)) {
    const bool migrates = open.to == SetSlot::To::migrating;
    if (migrates != me.slots.has(open.slot) || open.node == me.id) close_slot(s, open.slot);
  }
  s.open_slots.ending.clear();
}

}  // namespace holdfast::cluster
