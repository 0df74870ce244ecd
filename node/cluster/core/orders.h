// What CLUSTER's subcommands ask of the core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include "node/cluster/slots/slot_set.h"
#include "node/cluster/wire/message.h"

namespace holdfast::cluster {

struct Meet {
  std::string host;  // a numeric address, or a name
  uint16_t port = 0, bus_port = 0;
};
struct Forget {
  NodeId id;
};
struct AddSlots {
  SlotSet slots;
};
struct DeleteSlots {  // also FLUSHSLOTS, with all that are ours
  SlotSet slots;
};
struct SetSlot {
  enum class To : uint8_t { migrating, importing, stable, node };
  uint16_t slot = 0;
  To to = To::stable;
  NodeId node;
  size_t keys = 0;  // that this node has in the slot
};
struct Replicate {
  NodeId primary;
};
struct TakeOver {  // CLUSTER FAILOVER
  enum class How : uint8_t { agreed, force, takeover };
  How how = How::agreed;
};
struct Reset {
  bool hard = false;
};
struct SetConfigEpoch {
  int64_t epoch = 0;
};
struct BumpEpoch {};
struct SaveConfig {};

using Order = std::variant<Meet, Forget, AddSlots, DeleteSlots, SetSlot, Replicate, TakeOver, Reset, SetConfigEpoch,
                           BumpEpoch, SaveConfig>;

// Whether an order is refused unless it is on the disk of `me`, because others act on the answer: a slot's former owner forgets
// it; the keys of a migrating slot leave; and a node that takes over in silence would undo later what its primary writes meanwhile.
inline bool must_be_saved(const Order& order, const NodeId& me) {
  if (const auto* slot = std::get_if<SetSlot>(&order)) {
    return slot->to == SetSlot::To::migrating || (slot->to == SetSlot::To::node && slot->node == me);
  }
  const auto* takeover = std::get_if<TakeOver>(&order);
  return std::holds_alternative<SaveConfig>(order) || (takeover != nullptr && takeover->how == TakeOver::How::takeover);
}

}  // namespace holdfast::cluster
