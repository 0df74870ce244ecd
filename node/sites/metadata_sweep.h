// The background scan that frees settled metadata.
//
// Every reader ignores settled parts, so freeing them is not a change. It is not propagated: each node of a site,
// whether primary or replica, runs its own sweep.
#pragma once

#include <cstdint>
#include <vector>

#include "node/sites/site_store.h"

namespace holdfast::node::sites {

class MetadataSweep {
 public:
  // Does one step of a scan of the store. Returns false if there is nothing to do until the horizon changes.
  bool step(SiteStore& store, Round horizon);

 private:
  void sweep_last_candidate(SiteStore& store, Round horizon);

  Round swept_ = 0;  // the horizon at which the last scan began
  uint64_t key_cursor_ = 0;
  uint64_t cell_cursor_ = 0;          // within the last candidate
  std::vector<OwnedKey> candidates_;  // keys with metadata for their cells
  std::vector<OwnedKey> settled_;     // empty between steps
};

}  // namespace holdfast::node::sites
