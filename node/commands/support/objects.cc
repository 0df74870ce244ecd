#include "node/commands/support/objects.h"

#include "node/engine/debug_switches.h"

namespace holdfast::node {

PopSource find_pop_source(Call& call, std::span<const std::string_view> keys, ValueType type) {
  for (const std::string_view key : keys) {
    if (call.woken && key != call.woken_by) continue;
    const Entry* entry = call.keys.find(call.db(), key);
    if (entry == nullptr) continue;
    if (entry->type() == type) return {key};
    if (call.woken) continue;
    call.reply.error(kWrongType);
    return {std::nullopt, true};
  }
  return {};
}

ListObject::Limits list_limits(const Call& call) {
  return {call.node.config().encodings.list_node, call.node.debug().packed_threshold};
}

}  // namespace holdfast::node
