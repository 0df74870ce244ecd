#include "node/engine/visible_keys.h"

#include "common/base/random.h"

namespace holdfast::node {

bool VisibleKeys::hides_slot(unsigned slot) const {
  return hides_any_ && (node_.lost_slots().left().has(slot) || node_.foreign_migrations().hides(slot));
}

VisibleKeys::Counts VisibleKeys::hidden() const {
  const Keyspace& keys = node_.keys();
  Counts counts;
  for (unsigned slot = 0; slot < cluster::kSlots; ++slot) {
    if (keys.keys_in_slot(slot) == 0 || !hides_slot(slot)) continue;
    counts.keys += keys.keys_in_slot(slot);
    counts.expiring += keys.expiring_in_slot(slot);
  }
  return counts;
}

cluster::SlotSet VisibleKeys::slots_with_keys() const {
  cluster::SlotSet slots;
  node_.keys().slots_with_keys().for_each([&](unsigned slot) {
    if (!hides_slot(slot)) slots.add(slot);
  });
  return slots;
}

const Entry* VisibleKeys::random_visible_key() const {
  constexpr int kTries = 32;
  Keyspace& keys = node_.keys();
  for (int i = 0; i < kTries; ++i) {
    const Entry* entry = keys.random_key(0, node_.random());
    if (entry == nullptr || !hides(entry->key())) return entry;
  }
  // Nearly all keys are hidden, so this takes the first visible one after a random slot.
  const auto start = static_cast<unsigned>(node_.random().below(cluster::kSlots));
  const Entry* found = nullptr;
  for (unsigned i = 0; i < cluster::kSlots && found == nullptr; ++i) {
    const unsigned slot = (start + i) % cluster::kSlots;
    if (keys_in_slot(slot) == 0) continue;
    keys.for_slot_while(slot, [&](const Entry& entry) {
      if (!keys.is_expired(entry)) found = &entry;
      return found == nullptr;
    });
  }
  return found;
}

}  // namespace holdfast::node
