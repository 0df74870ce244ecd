#include "node/role/wait_meter.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

class WaitMeterTest : public testing::Test {
 protected:
  const WriteWaits& run_for(Nanos duration) {
    for (const Instant end = now_ + duration; now_ < end;) delay({});
    return meter_.waits();
  }
  const WriteWaits& delay(Nanos late, Nanos busy = {}, Nanos in_files = {}) {
    now_ += WaitMeter::kPeriod + late;
    work_.late = late;
    work_.busy = busy;
    work_.in_files = in_files;
    meter_.add(work_, now_);
    longest_slow_ = std::max(longest_slow_, meter_.waits().slow_for);
    prompts_ += meter_.take_prompt(now_) ? 1 : 0;
    return meter_.waits();
  }
  void complete_in(PendingWork& work, Nanos duration) {
    ++work.requested;
    run_for(duration);
    work.done = work.requested;
  }

  WaitMeter meter_;
  WaitMeter::Sample work_;
  Instant now_{Seconds(1000)};
  Millis longest_slow_{};
  int prompts_ = 0;
};

TEST_F(WaitMeterTest, WorkThatKeepsCompletingIsNoWait) {
  for (int i = 0; i < 50; ++i) complete_in(work_.aof, Millis(100));
  EXPECT_EQ(meter_.waits().longest(), Millis(0));
  EXPECT_FALSE(meter_.disk_lags());
  EXPECT_EQ(prompts_, 0);
}

TEST_F(WaitMeterTest, AHangGrowsUntilTheDiskRecovers) {
  work_.aof.requested = 1;
  EXPECT_FALSE(run_for(Millis(500)).disk_stalls);
  EXPECT_TRUE(run_for(Millis(100)).disk_stalls);
  EXPECT_FALSE(run_for(Millis(1400)).disk_hangs);
  EXPECT_TRUE(run_for(Millis(100)).disk_hangs);
  EXPECT_EQ(run_for(Seconds(8)).info(),
            "write_wait_disk_ms:10000\r\nwrite_wait_voters_ms:0\r\nwrite_wait_cpu_ms:0\r\nwrite_slow_for_ms:10000\r\n");
  EXPECT_EQ(prompts_, 10);
  work_.aof.done = 1;
  EXPECT_FALSE(run_for(Millis(100)).disk_stalls);
  EXPECT_FALSE(run_for(Millis(400)).slow());
  EXPECT_EQ(run_for(Millis(1500)).disk, Millis(0));
  EXPECT_EQ(longest_slow_, Seconds(10));
}

TEST_F(WaitMeterTest, SlowSyncsAddUpButSpikesDoNot) {
  for (int i = 0; i < 10; ++i) {
    complete_in(work_.aof, Seconds(1));
    run_for(Millis(500));
  }
  EXPECT_LE(longest_slow_, Seconds(1));
  for (int i = 0; i < 10; ++i) complete_in(work_.aof, Seconds(1));
  EXPECT_EQ(meter_.waits().slow_for, Millis(9900));
  EXPECT_EQ(meter_.waits().disk, Millis(900));
}

TEST_F(WaitMeterTest, BackgroundWorkCountsLateAndNeverHoldsWrites) {
  for (PendingWork* work : {&work_.fsync, &work_.state_file}) {
    run_for(Seconds(3));
    complete_in(*work, Seconds(2));
    EXPECT_TRUE(meter_.waits().disk_stalls);
    EXPECT_EQ(meter_.waits().disk, Millis(0));
    complete_in(*work, Millis(7100));
    EXPECT_EQ(meter_.waits().slow_for, Seconds(5));
    EXPECT_FALSE(meter_.waits().disk_hangs);
  }
}

TEST_F(WaitMeterTest, AWaitForVotersEndsWithTheEpoch) {
  work_.voters = {100, 200};
  EXPECT_EQ(run_for(Millis(3100)).voters, Seconds(3));
  EXPECT_EQ(meter_.waits().cause(), "voters");
  work_.voters = {};
  EXPECT_EQ(run_for(Seconds(2)).voters, Millis(0));
}

TEST_F(WaitMeterTest, ASlowCommandIsNoWait) {
  work_.aof.requested = work_.voters.requested = 1;
  delay({});
  EXPECT_EQ(delay(Seconds(10), Seconds(10)).longest(), WaitMeter::kPeriod);
  EXPECT_EQ(prompts_, 0);
}

TEST_F(WaitMeterTest, OnlyRepeatedPausesAreLastingSlowness) {
  EXPECT_EQ(delay(Seconds(20)).slow_for, WaitMeter::kSlow);
  EXPECT_FALSE(run_for(Seconds(2)).slow());
  for (int i = 0; i < 3; ++i) delay(Millis(900));
  delay(Seconds(5), Seconds(5));
  EXPECT_EQ(delay(Millis(900)).cpu, Millis(900));
  EXPECT_EQ(meter_.waits().slow_for, Millis(3350));
}

TEST_F(WaitMeterTest, APauseInAFileOperationIsAWaitForTheDisk) {
  EXPECT_EQ(delay(Millis(700), {}, Millis(750)).disk, Millis(700));
  EXPECT_EQ(meter_.waits().cpu, Millis(0));
}

}  // namespace
}  // namespace holdfast::node
