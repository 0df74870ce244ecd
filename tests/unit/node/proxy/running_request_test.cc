#include "node/proxy/running_request.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using link::RunningNotice;

class SampledRequest : public testing::Test {
 protected:
  static constexpr Millis kPeriod = RunningRequest::kNoticePeriod;

  std::optional<RunningNotice> after(Millis elapsed, uint64_t growth = 0, bool crashed = false) {
    return running.sample({elapsed, resident += growth, crashed});
  }

  RunningRequest running;
  uint64_t resident = 1 << 30;
};

TEST_F(SampledRequest, ASlowRequestIsReportedPeriodicallyUntilItEnds) {
  running.begin(7, 0, false);
  EXPECT_FALSE(after(kPeriod));
  running.begin(7, 20, false);
  EXPECT_FALSE(after(kPeriod));
  EXPECT_FALSE(after(kPeriod / 2));
  EXPECT_EQ(after(kPeriod / 2), (RunningNotice{7, 20, kPeriod}));
  EXPECT_FALSE(after(kPeriod / 2));
  EXPECT_EQ(after(kPeriod / 2), (RunningNotice{7, 20, 2 * kPeriod}));
  EXPECT_EQ(after(Seconds(9)), (RunningNotice{7, 20, 3 * kPeriod})) << "the whole process was paused";
  running.end();
  EXPECT_EQ(after(kPeriod), (RunningNotice{7, 20, 3 * kPeriod, false, true}));
  EXPECT_FALSE(after(kPeriod));
  EXPECT_FALSE(after(kPeriod, RunningRequest::kGrowth, true));
}

TEST_F(SampledRequest, AQuickOneIsReportedForACrashButNotForItsDuration) {
  running.begin(7, 20, true);
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(after(kPeriod));
  EXPECT_TRUE(after(kPeriod, 0, true).value_or(RunningNotice()).crashed);
}

TEST_F(SampledRequest, GrowthIsReportedAtTheFirstSample) {
  EXPECT_FALSE(after(Millis(10)));
  EXPECT_FALSE(after(Millis(10), RunningRequest::kGrowth));
  running.begin(7, 0, false);
  EXPECT_FALSE(after(Millis(10), RunningRequest::kGrowth - 1)) << "earlier growth does not count";
  running.begin(7, 20, false);
  EXPECT_EQ(after(Millis(10), RunningRequest::kGrowth), (RunningNotice{.tag = 7, .position = 20, .grew = true}));
  running.end();
  EXPECT_FALSE(after(Millis(10), RunningRequest::kGrowth)) << "it has not ended while the growth continues";
  running.begin(7, 40, false);
  EXPECT_TRUE(after(Millis(10)).value_or(RunningNotice()).ended);
}

TEST_F(SampledRequest, GrowthCountsForAQuickOneFromItsSecondSample) {
  EXPECT_FALSE(after(Millis(10)));
  running.begin(7, 0, true);
  EXPECT_FALSE(after(Millis(10), RunningRequest::kGrowth));
  EXPECT_TRUE(after(Millis(10)).value_or(RunningNotice()).grew);
}

}  // namespace
}  // namespace holdfast::node
