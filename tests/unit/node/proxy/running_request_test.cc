#include "node/proxy/running_request.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using link::RunningNotice;

TEST(RunningRequest, IsReportedFromItsSecondSampleUntilItEnds) {
  RunningRequest running;
  running.begin(7, 0, false);
  EXPECT_FALSE(running.sample(false));
  running.begin(7, 20, false);
  EXPECT_FALSE(running.sample(false));
  EXPECT_EQ(running.sample(false), (RunningNotice{7, 20, RunningRequest::kSamplePeriod}));
  EXPECT_EQ(running.sample(false), (RunningNotice{7, 20, 2 * RunningRequest::kSamplePeriod}));
  running.end();
  EXPECT_EQ(running.sample(false), (RunningNotice{7, 20, 2 * RunningRequest::kSamplePeriod, false, true}));
  EXPECT_FALSE(running.sample(false));
  EXPECT_FALSE(running.sample(true));
}

TEST(RunningRequest, AQuickOneIsReportedOnlyForACrash) {
  RunningRequest running;
  running.begin(7, 20, true);
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(running.sample(false));
  EXPECT_TRUE(running.sample(true).value_or(RunningNotice()).crashed);
}

}  // namespace
}  // namespace holdfast::node
