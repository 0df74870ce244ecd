#include "node/sites/recent_reads.h"

#include <gtest/gtest.h>

#include "tests/simulation/sites/memory_store.h"

namespace holdfast::node::sites {
namespace {

TEST(RecentReads, AReadCountsForHalfOfATurnoverAtLeastAndForOneAtMost) {
  const simulation::sites::MemoryStore store;
  RecentReads reads(store);
  reads.add({0, "session"});
  for (uint64_t evictions = 0; evictions < RecentReads::kFewestKeys / 2; ++evictions) reads.evicted();
  EXPECT_TRUE(reads.keeps({0, "session"}));
  EXPECT_FALSE(reads.keeps({1, "session"}));
  for (uint64_t evictions = 0; evictions < RecentReads::kFewestKeys / 2; ++evictions) reads.evicted();
  EXPECT_FALSE(reads.keeps({0, "session"}));
}

TEST(RecentReads, EvictionsMakeProgressEvenIfEveryKeyIsRead) {
  constexpr uint64_t kAttempts = 10'000;
  const simulation::sites::MemoryStore store;
  RecentReads reads(store);
  uint64_t evicted = 0;
  for (uint64_t attempt = 0; attempt < RecentReads::kFewestKeys + kAttempts; ++attempt) {
    reads.add({0, "hot"});
    if (reads.keeps({0, "hot"})) continue;
    reads.evicted();
    ++evicted;
  }
  EXPECT_EQ(evicted, kAttempts / (RecentReads::kKeptPerEviction + 1));
}

}  // namespace
}  // namespace holdfast::node::sites
