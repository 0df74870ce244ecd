#include "node/sites/recent_reads.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

void RecentReads::add(Key key) {
  if (reads_ >= keys_) begin_generation();
  const uint64_t hash = KeyFilter::hash_of(key);
  if (newer_.may_contain_hash(hash)) return;
  newer_.add_hash(hash);
  ++reads_;
}

bool RecentReads::keeps(Key key) {
  const uint64_t hash = KeyFilter::hash_of(key);
  if (!newer_.may_contain_hash(hash) && !older_.may_contain_hash(hash)) return false;
  if (kept_ >= std::max(store_.key_count(), kFewestKeys)) return false;
  ++kept_;
  return true;
}

void RecentReads::evicted() {
  kept_ -= std::min(kept_, kKeptPerEviction);
  if (keys_ > 0 && ++evictions_ >= keys_ / 2) begin_generation();
}

void RecentReads::begin_generation() {
  constexpr uint64_t kBytesPerKey = 4;  // The filter rounds this down by up to half, and then matches 1% of other keys.
  keys_ = std::max(store_.key_count(), kFewestKeys);
  reads_ = evictions_ = 0;
  older_ = std::exchange(newer_, KeyFilter(std::min(keys_ * kBytesPerKey, KeyFilter::kMostBytes)));
  newer_.index();
}

}  // namespace holdfast::node::sites
