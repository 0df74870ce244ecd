// Prefetches the memory of several look-ups, in any tables, so that their cache misses overlap.
#pragma once

#include <cstdint>
#include <span>

#include "node/keyspace/dict.h"

namespace holdfast::node {

struct PrefetchedLookup {
  const Dict* table;
  uint64_t hash;
  const Bucket* bucket;  // set by prefetch_lookups()
};

// For a missing key, this prefetches what its insertion will touch. It overwrites `lookups`.
inline void prefetch_lookups(std::span<PrefetchedLookup> lookups) {
  for (PrefetchedLookup& lookup : lookups) lookup.bucket = lookup.table->prefetch_bucket(lookup.hash);
  size_t displaced = 0;
  for (const PrefetchedLookup& lookup : lookups) {
    if (Dict::prefetch_entry(lookup.bucket, lookup.hash) != nullptr) continue;
    lookup.table->prefetch_vacancy(lookup.hash);
    if (Dict::may_be_displaced(lookup.bucket)) lookups[displaced++] = lookup;
  }
  for (const PrefetchedLookup& lookup : lookups.first(displaced)) lookup.table->prefetch_displaced(lookup.hash);
}

}  // namespace holdfast::node
