// The keys that this site's clients have read recently, whose eviction by another site it cancels.
//
// A site's LRU and LFU see only its own reads, but its evictions reach all sites. Sending the reads to the peers would not
// help in a partition, so the reading site decides when the eviction arrives. Restoring the key makes it new at the peers.
#pragma once

#include <cstdint>

#include "node/sites/key_filter.h"
#include "node/sites/site_store.h"

namespace holdfast::node::sites {

class RecentReads {
 public:
  // So many evictions can be cancelled for each one that is not, apart from a burst as large as the dataset. Otherwise
  // sites that read all their keys would keep restoring each other's evictions, and never free any memory.
  static constexpr uint64_t kKeptPerEviction = 3;
  static constexpr uint64_t kFewestKeys = 1024;  // A smaller dataset is treated as if it had this many.

  explicit RecentReads(const SiteStore& store) : store_(store) {}

  void add(Key key);
  // Returns whether a peer's eviction of this key is to be cancelled, and counts that.
  bool keeps(Key key);
  // Counts a key that this site has lost by any site's eviction.
  void evicted();
  size_t bytes() const { return older_.bytes() + newer_.bytes(); }

 private:
  void begin_generation();

  const SiteStore& store_;
  // A generation ends when half of the keys have been evicted, so a read counts for about as long as it would in an LRU
  // cache. It also ends when its filter is full.
  KeyFilter older_{0}, newer_{0};
  uint64_t keys_ = 0;  // in the dataset when the generation began
  uint64_t reads_ = 0, evictions_ = 0;
  uint64_t kept_ = 0;  // cancellations that other evictions have not yet made up for
};

}  // namespace holdfast::node::sites
