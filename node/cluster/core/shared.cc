#include "node/cluster/core/shared.h"

#include <algorithm>

namespace holdfast::cluster {

namespace {

constexpr Nanos kShortestTimeout = Millis(100);
constexpr Millis kLongestTimeout = std::chrono::days(365);  // a sum of some is a time, too
constexpr Nanos kShortestInterval = Millis(20);
constexpr Nanos kLongestInterval = Seconds(1);

}  // namespace

Nanos Shared::timeout() const {
  return std::max<Nanos>(std::min(options.node_timeout, kLongestTimeout), kShortestTimeout);
}

Nanos Shared::oldest_data() const {
  constexpr Nanos kAnyAge = kLongestTimeout * 10;
  const double factor = options.replica_validity_factor + 1.0;
  if (static_cast<double>(timeout().count()) * factor >= static_cast<double>(kAnyAge.count())) return kAnyAge;
  return timeout() * (options.replica_validity_factor + 1) + std::min(options.replica_ping_period, kLongestTimeout);
}

Nanos Shared::watch_interval() const { return std::clamp<Nanos>(timeout() / 10, kShortestInterval, kLongestInterval); }

Member* Shared::head() { return head_of(edit.myself()); }

Member* Shared::head_of(Member& member) {
  if (!member.is_replica()) return &member;
  return member.primary ? edit.find(*member.primary) : nullptr;
}

size_t Shared::voters() const {
  if (voters_at_ != table.version()) {
    voters_ = static_cast<size_t>(
        std::ranges::count_if(table.members(), [&](const auto& entry) { return is_voter(entry.second); }));
    voters_at_ = table.version();
  }
  return voters_;
}

void Shared::leave_place() {
  health.doubted_until.reset();
  health.resumed_at.reset();
  health.replaced_at.reset();
  predecessor.reset();
  imports.reset();
  postponed.clear();
}

size_t Shared::living_replicas(const NodeId& primary) const {
  return static_cast<size_t>(std::ranges::count_if(table.members(), [&](const auto& entry) {
    const Member& member = entry.second;
    return member.is_replica() && member.primary == primary && !member.has(node_flag::kFailed);
  }));
}

}  // namespace holdfast::cluster
