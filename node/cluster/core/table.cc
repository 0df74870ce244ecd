#include "node/cluster/core/table.h"

namespace holdfast::cluster {

NodeId Table::shard_of(const Member& member) const {
  const Member* head = &member;
  // While a change of roles spreads, replicas can form a chain or a cycle.
  for (size_t hops = 0; head->primary && hops < members_.size(); ++hops) {
    const Member* above = find(*head->primary);
    if (above == nullptr) break;
    head = above;
  }
  if (!head->shard.is_zero()) return head->shard;
  const std::string_view id = head->id.view();
  return NodeId::parse(std::string(id.rbegin(), id.rend())).value_or(NodeId());
}

}  // namespace holdfast::cluster
