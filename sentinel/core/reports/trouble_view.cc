#include "sentinel/core/reports/trouble_view.h"

namespace holdfast::sentinel {

NodeTroubles troubles_of(const Node& node, Instant now) {
  if (node.s_down) return {};
  NodeTroubles troubles{.differences = node.differences};
  if (node.busy) troubles.busy = NodeTroubles::Busy{now - node.busy->since, node.busy->command, node.busy->client};
  if (node.sick) troubles.sick = NodeTroubles::Sick{now - node.sick->since, *node.sick};
  return troubles;
}

}  // namespace holdfast::sentinel
