#include "sentinel/proxy/core/primary_progress.h"

#include <iterator>

namespace holdfast::sentinel::proxy {

bool PrimaryProgress::is_related(const link::NodeStatus& node) const {
  return is_followed_by(node) || (!former_id_.is_zero() && node.id == former_id_);
}

void PrimaryProgress::add(const link::NodeStatus& primary, Instant now) {
  if (!is_related(primary)) forget();
  id_ = primary.id;
  former_id_ = primary.former_id;
  std::erase_if(offsets_,
                [&](const auto& sample) { return sample.second > primary.offset; });  // a failover has lost writes
  offsets_[now] = primary.offset;
  offsets_.erase(offsets_.begin(), sample_at(now - max_lag_));
}

std::map<Instant, int64_t>::const_iterator PrimaryProgress::sample_at(Instant time) const {
  const auto later = offsets_.upper_bound(time);
  return later == offsets_.begin() ? later : std::prev(later);
}

bool PrimaryProgress::is_behind(const link::NodeStatus& node, bool was_behind) const {
  if (!known()) return false;
  const Instant due = offsets_.rbegin()->first - (was_behind ? max_lag_ / 2 : max_lag_);
  return !is_related(node) || node.offset < sample_at(due)->second;
}

}  // namespace holdfast::sentinel::proxy
