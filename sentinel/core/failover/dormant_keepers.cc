#include "sentinel/core/failover/dormant_keepers.h"

#include <algorithm>
#include <utility>

namespace holdfast::sentinel {

void DormantKeepers::add(Keeper keeper) {
  constexpr size_t kMaxKeepers = 4096;
  keepers_.push_front(std::move(keeper));
  if (keepers_.size() > kMaxKeepers) keepers_.pop_back();
}

std::optional<DormantKeepers::Keeper> DormantKeepers::take(const StrictInfo& node) {
  const auto found = std::ranges::find_if(keepers_, [&](const Keeper& keeper) {
    return keeper.record.has_voter(node.copy) || (node.record && node.record->has_keeper(keeper.id));
  });
  if (found == keepers_.end()) return std::nullopt;
  Keeper keeper = std::move(*found);
  keepers_.erase(found);
  return keeper;
}

}  // namespace holdfast::sentinel
