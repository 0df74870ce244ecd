#include "node/commands/support/objects.h"

#include "node/engine/debug_switches.h"

namespace holdfast::node {

ListObject::Limits list_limits(const Call& call) {
  return {call.node.config().encodings.list_node, call.node.debug().packed_threshold};
}

}  // namespace holdfast::node
