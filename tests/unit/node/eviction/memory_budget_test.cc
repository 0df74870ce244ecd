#include "node/eviction/memory_budget.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

constexpr uint64_t kMb = 1 << 20;

class MemoryBudgetTest : public testing::Test {
 protected:
  MemoryBudgetTest() { budget.configure(1000 * kMb, 1000 * kMb, 750 * kMb); }

  void measure(uint64_t resident, bool recovering = true, uint64_t output = 0) {
    budget.measured({.resident = resident * kMb, .output = output * kMb, .recovering = recovering}, now);
  }
  int delay_ms_at(uint64_t resident) {
    int waited = 0;
    for (measure(resident); budget.delays_writes(); measure(resident), ++waited) now += Millis(1);
    return waited;
  }
  // Returns the eviction limit in megabytes after a full cache has been in this state for kPatience.
  uint64_t limit_after(uint64_t resident, bool recovering, uint64_t output = 0, bool may_evict = true) {
    const uint64_t counted = budget.eviction_limit();
    for (int i = 0; i < 2; ++i) {
      now += MemoryBudget::kPatience;
      measure(resident, recovering, output);
      budget.adjust_eviction(counted, may_evict, now);
    }
    return budget.eviction_limit() / kMb;
  }

  MemoryBudget budget;
  Instant now{};
};

TEST_F(MemoryBudgetTest, SiteMetadataStopsWritesButDoesNotLowerTheEvictionLimit) {
  for (int i = 0; i < 3; ++i, now += MemoryBudget::kPatience) {
    budget.measured({.resident = 950 * kMb, .site_metadata = 180 * kMb}, now);
    budget.adjust_eviction(750 * kMb, true, now);
  }
  EXPECT_EQ(budget.eviction_limit(), 750 * kMb);
  EXPECT_TRUE(budget.refuses_writes());
}

TEST_F(MemoryBudgetTest, KeepsRequestedRoomUntilItIsTakenOrNoLongerWanted) {
  EXPECT_FALSE(budget.request_room(400 * kMb, now));
  EXPECT_TRUE(budget.request_room(300 * kMb, now));
  EXPECT_EQ(limit_after(500, false), 450);
  budget.take_room(100 * kMb);
  EXPECT_EQ(budget.eviction_limit(), 550 * kMb);
  now += MemoryBudget::kRoomPeriod;
  budget.request_room(50 * kMb, now);  // A smaller request must not prolong the larger one.
  EXPECT_EQ(limit_after(500, false), 750);
}

TEST_F(MemoryBudgetTest, IsOffUnlessMaxmemoryIsBelowTheLimit) {
  for (const uint64_t max_memory : {0, 1000, 2000}) {
    budget.configure(1000 * kMb, 1000 * kMb, max_memory * kMb);
    EXPECT_EQ(budget.pressure_at(5000 * kMb), MemoryPressure::none);
    EXPECT_EQ(budget.eviction_limit(), max_memory * kMb);
  }
}

TEST_F(MemoryBudgetTest, ThresholdsLieAboveMaxmemory) {
  budget.configure(1000 * kMb, 1000 * kMb, 100 * kMb);
  EXPECT_EQ(budget.pressure_at(839 * kMb), MemoryPressure::none);
  EXPECT_EQ(budget.pressure_at(840 * kMb), MemoryPressure::moderate);
  EXPECT_EQ(budget.pressure_at(880 * kMb), MemoryPressure::high);
  EXPECT_EQ(budget.pressure_at(930 * kMb), MemoryPressure::critical);
  budget.configure(1000 * kMb, 1000 * kMb, 950 * kMb);
  EXPECT_EQ(budget.pressure_at(960 * kMb), MemoryPressure::none);
  EXPECT_EQ(budget.pressure_at(990 * kMb), MemoryPressure::critical);
}

TEST_F(MemoryBudgetTest, OnlyGrowthDelaysWritesAndOnlyWhileWaitingHelps) {
  EXPECT_EQ(delay_ms_at(879), 0);
  EXPECT_EQ(delay_ms_at(890), 50);
  EXPECT_EQ(delay_ms_at(890), 0);
  EXPECT_EQ(delay_ms_at(920), 200);
  measure(925, false);
  EXPECT_FALSE(budget.delays_writes());
}

TEST_F(MemoryBudgetTest, WritesWaitBeforeTheyAreRefused) {
  EXPECT_EQ(delay_ms_at(935), 2000);
  EXPECT_TRUE(budget.refuses_writes());
  EXPECT_TRUE(budget.delays_stream());
  EXPECT_TRUE(budget.cancels_snapshot(50 * kMb, true));
  EXPECT_FALSE(budget.cancels_snapshot(kMb, true));
  measure(935, false);
  EXPECT_FALSE(budget.delays_stream());
  EXPECT_EQ(delay_ms_at(925), 0);
  EXPECT_FALSE(budget.refuses_writes());
}

TEST_F(MemoryBudgetTest, EvictsOnlyForLastingOverhead) {
  EXPECT_EQ(limit_after(900, true), 750U);
  EXPECT_EQ(limit_after(900, false, 100), 750U);
  EXPECT_EQ(limit_after(900, false, 0, false), 750U);
  EXPECT_EQ(limit_after(900, false), 690U);
  EXPECT_EQ(limit_after(850, false), 690U);
  EXPECT_EQ(limit_after(820, false), 710U);
  EXPECT_EQ(limit_after(700, false), 750U);
}

TEST_F(MemoryBudgetTest, ACacheEvictsOnceBeforeItRefusesWrites) {
  for (int tick = 0; tick < 10; ++tick, now += Millis(100)) {
    measure(940, false);
    budget.adjust_eviction(budget.eviction_limit(), true, now);
    EXPECT_EQ(budget.eviction_limit(), 650 * kMb);
  }
}

TEST_F(MemoryBudgetTest, NeverEvictsMoreThanHalfOfTheCache) {
  for (int i = 0; i < 20; ++i) limit_after(920, false);
  EXPECT_EQ(budget.eviction_limit(), 375 * kMb);
}

TEST_F(MemoryBudgetTest, ReadersWaitOnlyIfOutputIsPartOfTheProblem) {
  measure(870, false, 100);
  EXPECT_FALSE(budget.delays_reader(100 * kMb, 0));
  measure(900, false, 5);
  EXPECT_FALSE(budget.delays_reader(5 * kMb, 0));
  measure(900, false, 100);
  EXPECT_TRUE(budget.delays_reader(kMb, 0));
  EXPECT_FALSE(budget.delays_reader(1000, 0));
}

TEST_F(MemoryBudgetTest, ClientsAndSnapshotsAreGivenUpLast) {
  measure(920, true, 100);
  EXPECT_FALSE(budget.output_limit());
  EXPECT_FALSE(budget.delays_reader(2 * kMb, 2 * kMb));
  EXPECT_TRUE(budget.drops_reader(Seconds(11), 0));
  measure(950, true, 100);
  EXPECT_TRUE(budget.output_limit());
  EXPECT_FALSE(budget.drops_reader(Seconds(1), 50 * kMb));
  EXPECT_FALSE(budget.cancels_snapshot(100 * kMb, false));
  measure(965, true, 100);
  EXPECT_TRUE(budget.drops_reader(Seconds(1), 50 * kMb));
  EXPECT_TRUE(budget.cancels_snapshot(100 * kMb, false));
  EXPECT_FALSE(budget.cancels_snapshot(kMb, false));
}

TEST_F(MemoryBudgetTest, WhatTheKernelChargesLowersEveryThreshold) {
  for (const uint64_t max_memory : {0, 750}) {
    budget.configure(1000 * kMb, 1000 * kMb, max_memory * kMb);
    budget.set_kernel_memory(200 * kMb, 0);
    EXPECT_TRUE(budget.fits_request(735 * kMb, false));
    EXPECT_FALSE(budget.fits_request(745 * kMb, false));
    EXPECT_FALSE(budget.fits_small_request(795 * kMb));
    EXPECT_FALSE(budget.fits_value(735 * kMb));
  }
  EXPECT_EQ(budget.pressure_at(635 * kMb), MemoryPressure::none);
  EXPECT_EQ(budget.pressure_at(735 * kMb), MemoryPressure::critical);
  budget.set_kernel_memory(2000 * kMb, 0);
  EXPECT_EQ(budget.pressure_at(0), MemoryPressure::critical);
}

TEST_F(MemoryBudgetTest, FullSocketsDelayReadersButEvictNothing) {
  budget.set_kernel_memory(150 * kMb, 150 * kMb);
  EXPECT_EQ(limit_after(750, false), 750U);
  EXPECT_TRUE(budget.delays_reader(kMb, 0));
  budget.set_kernel_memory(150 * kMb, 0);
  EXPECT_LT(limit_after(750, false), 750U) << "the kernel's other memory lasts";
}

TEST_F(MemoryBudgetTest, SocketsAreFreedBeforeWritesAreRefused) {
  budget.set_kernel_memory(190 * kMb, 190 * kMb);
  measure(750, false);
  EXPECT_EQ(budget.socket_excess(750 * kMb, now), 0U);
  now += MemoryBudget::kPatience / 2;
  measure(750, false);
  EXPECT_FALSE(budget.refuses_writes());
  EXPECT_EQ(budget.socket_excess(750 * kMb, now) / kMb, 60U);
}

TEST_F(MemoryBudgetTest, SocketsAreFreedImmediatelyCloseToTheLimitIfTheyExceedTheirRoom) {
  for (const uint64_t max_memory : {0, 750}) {
    budget.configure(1000 * kMb, 1000 * kMb, max_memory * kMb);
    budget.set_kernel_memory(40 * kMb, 40 * kMb);
    EXPECT_EQ(budget.socket_allowance(880 * kMb) / kMb, 10U);
    EXPECT_EQ(budget.socket_excess(915 * kMb, now), 0U);
    EXPECT_EQ(budget.socket_excess(925 * kMb, now) / kMb, 85U);
    budget.set_kernel_memory(40 * kMb, 30 * kMb);
    EXPECT_EQ(budget.socket_excess(950 * kMb, now), 0U);
  }
}

TEST_F(MemoryBudgetTest, OneRequestIsLimitedWithAndWithoutMaxmemory) {
  for (const uint64_t max_memory : {750, 0, 2000}) {
    budget.configure(1000 * kMb, 1000 * kMb, max_memory * kMb);
    EXPECT_TRUE(budget.fits_request(935 * kMb, false));
    EXPECT_FALSE(budget.fits_request(945 * kMb, false));
    EXPECT_TRUE(budget.fits_request(985 * kMb, true));
    EXPECT_FALSE(budget.fits_request(995 * kMb, true));
    EXPECT_TRUE(budget.fits_small_request(992 * kMb));
    EXPECT_FALSE(budget.fits_small_request(995 * kMb));
    EXPECT_TRUE(budget.fits_value(925 * kMb));
    EXPECT_FALSE(budget.fits_value(935 * kMb));
  }
}

TEST_F(MemoryBudgetTest, ASoftLimitEvictsButFailsNothing) {
  budget.configure(1000 * kMb, 4000 * kMb, 750 * kMb);
  EXPECT_EQ(limit_after(900, false), 690U);
  for (int i = 0; i < 3; ++i, now += MemoryBudget::kPatience) measure(2000, true, 500);
  EXPECT_EQ(budget.pressure(), MemoryPressure::high);
  EXPECT_FALSE(budget.refuses_writes());
  EXPECT_FALSE(budget.output_limit());
  EXPECT_FALSE(budget.delays_reader(100 * kMb, 0));
  EXPECT_FALSE(budget.cancels_snapshot(500 * kMb, true));
  EXPECT_TRUE(budget.fits_request(3700 * kMb, false));
  EXPECT_TRUE(budget.fits_value(3700 * kMb));
  measure(3800, false);
  EXPECT_TRUE(budget.refuses_writes());
}

TEST_F(MemoryBudgetTest, TheHardLimitAppliesIfMaxmemoryIsAboveTheSoftOne) {
  budget.configure(500 * kMb, 1000 * kMb, 750 * kMb);
  EXPECT_EQ(budget.pressure_at(839 * kMb), MemoryPressure::none);
  EXPECT_EQ(budget.pressure_at(930 * kMb), MemoryPressure::critical);
}

TEST_F(MemoryBudgetTest, RefusesImmediatelyIfNothingWillFreeMemory) {
  measure(935, false);
  EXPECT_TRUE(budget.refuses_writes());
  EXPECT_FALSE(budget.delays_writes());
  EXPECT_FALSE(budget.delays_stream());
}

TEST_F(MemoryBudgetTest, ABriefReliefDoesNotStartANewWait) {
  EXPECT_EQ(delay_ms_at(935), 2000);
  for (int i = 0; i < 50; ++i, now += Millis(100)) {
    measure(929);
    EXPECT_EQ(delay_ms_at(935), 0);
    EXPECT_TRUE(budget.refuses_writes());
  }
  measure(900);
  now += MemoryBudget::kPatience;
  EXPECT_EQ(delay_ms_at(935), 2000);
}

TEST_F(MemoryBudgetTest, HoldsOnlyWhatMakesTheNodeGrow) {
  using enum MemoryBudget::Growth;
  measure(935);
  EXPECT_TRUE(budget.delays(certain, 0));
  EXPECT_FALSE(budget.delays(unknown, 100 * kMb));
  EXPECT_FALSE(budget.delays(by_snapshot, 100 * kMb));
  measure(965);
  EXPECT_TRUE(budget.delays(unknown, 0));
  EXPECT_FALSE(budget.delays(by_snapshot, kMb));
  EXPECT_TRUE(budget.delays(by_snapshot, 100 * kMb));
  EXPECT_FALSE(budget.delays(none, 100 * kMb));
}

}  // namespace
}  // namespace holdfast::node
