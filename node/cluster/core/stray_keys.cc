#include "node/cluster/core/stray_keys.h"

#include <fmt/format.h>

namespace holdfast::cluster {

SlotSet drop_stray_keys(Step& step, const SlotSet& keys_in) {
  const Table& table = step.s.table;
  if (table.myself().is_replica()) return keys_in;
  SlotSet strays;
  (keys_in - table.myself().slots).for_each([&](unsigned slot) {
    if (table.owner(slot) != nullptr && table.importing_from(slot) == nullptr) strays.add(slot);
  });
  if (strays.count() <= kMostInterruptedSlots) return keys_in;
  strays.for_each([&](unsigned slot) { step.actions.lost_slots.add(slot); });
  step.actions.keep_data = true;
  step.notify(
      Notice::Level::warning,
      fmt::format("The data files have keys in {} slots that other nodes own. This node deletes those keys, and "
                  "first saves the whole dataset as kept data if that is enabled",
                  strays.count()));
  return keys_in - strays;
}

}  // namespace holdfast::cluster
