// What a primary tells its replicas about its open slots: those that are migrating or importing.
//
// The text has an entry for each slot, and each entry ends with a comma. `5>ID` is migrating and `5<ID` is importing, as
// in Valkey's RDB files. `5=ID` is closed and belongs to that node, and `5` is just closed. `*` closes all other slots.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/cluster/core/orders.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster {

struct SlotStates {
  bool complete = false;  // no other slot is open
  std::vector<SetSlot> slots;
};

// Returns an entry for each open slot.
std::vector<SetSlot> open_slots_of(const Table& table);

std::string slot_states_text(const SlotStates& states);
// Skips the entries that it cannot read, which a later version may have written.
SlotStates parse_slot_states(std::string_view text);

}  // namespace holdfast::cluster
