// Chooses the next key to evict: samples the databases into a pool of the best candidates, or picks a random key.
//
// Approximates as Redis does: samples a few keys of each database that has eligible ones, keeps the best of all rounds
// in the pool, and chooses the best one that still exists. Pure: reads the keyspace and `now_ms`, changes nothing.
// Executor thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/random.h"
#include "node/eviction/policy.h"
#include "node/eviction/pool.h"
#include "node/keyspace/keyspace.h"

namespace holdfast::node {

class EvictionChooser {
 public:
  struct Victim {
    int db = 0;
    std::string key;
  };

  // Returns nothing if no key may be evicted. `samples` is maxmemory-samples.
  std::optional<Victim> choose(const Keyspace& keys, EvictionPolicy policy, int samples, int64_t now_ms,
                               RandomSource& random);

 private:
  // Offers a sample to the pool. Returns false if the sample is empty.
  bool fill(const Keyspace& keys, int samples, int64_t now_ms, RandomSource& random);
  std::optional<Victim> choose_by_chance(const Keyspace& keys, RandomSource& random);

  EvictionPolicy policy_ = EvictionPolicy::noeviction;  // the policy that the pool was filled for
  EvictionPool pool_;
  int next_db_ = 0;  // random policies take the databases in turn
};

}  // namespace holdfast::node
