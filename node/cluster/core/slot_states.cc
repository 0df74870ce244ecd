#include "node/cluster/core/slot_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "common/base/text.h"

namespace holdfast::cluster {

namespace {

using StateSign = std::pair<SetSlot::To, char>;
constexpr StateSign kStateSigns[] = {
    {SetSlot::To::migrating, '>'}, {SetSlot::To::importing, '<'}, {SetSlot::To::node, '='}};

std::optional<SetSlot> parse_slot_state(std::string_view entry) {
  const size_t digits = entry.find_first_not_of("0123456789");
  const auto slot = parse_uint64(entry.substr(0, digits));
  if (!slot || *slot >= kSlots) return std::nullopt;
  SetSlot state{.slot = static_cast<uint16_t>(*slot), .to = SetSlot::To::stable, .node = {}};
  if (digits == std::string_view::npos) return state;
  const auto* const sign = std::ranges::find(kStateSigns, entry[digits], &StateSign::second);
  const auto node = NodeId::parse(entry.substr(digits + 1));
  if (sign == std::end(kStateSigns) || !node) return std::nullopt;
  state.to = sign->first;
  state.node = *node;
  return state;
}

}  // namespace

std::vector<SetSlot> open_slots_of(const Table& table) {
  std::vector<SetSlot> open;
  for (const auto& [slot, target] : table.migrating()) open.push_back({slot, SetSlot::To::migrating, target});
  for (const auto& [slot, source] : table.importing()) open.push_back({slot, SetSlot::To::importing, source});
  return open;
}

std::string slot_states_text(const SlotStates& states) {
  std::string text = states.complete ? "*," : "";
  for (const SetSlot& state : states.slots) {
    const auto* const sign = std::ranges::find(kStateSigns, state.to, &StateSign::first);
    text += sign == std::end(kStateSigns) ? fmt::format("{},", state.slot)
                                          : fmt::format("{}{}{},", state.slot, sign->second, state.node.view());
  }
  return text;
}

SlotStates parse_slot_states(std::string_view text) {
  SlotStates states;
  for (const std::string_view entry : split(text, ',')) {
    states.complete |= entry == "*";
    if (const auto state = parse_slot_state(entry)) states.slots.push_back(*state);
  }
  return states;
}

}  // namespace holdfast::cluster
