#include "sentinel/core/save_plan.h"

#include <gtest/gtest.h>

namespace holdfast::sentinel {
namespace {

using namespace std::chrono_literals;

constexpr Instant kPlanStart{1h};

Actions with(Request::Kind kind) {
  Actions actions;
  actions.after_persist.push_back(SendRequest{.link = 1, .id = 1, .request = {.kind = kind}});
  return actions;
}

TEST(SavePlan, FindsAreGatheredUntilSomethingStandsOnThem) {
  SavePlan plan;
  EXPECT_FALSE(plan.take(kPlanStart, {}, false));
  plan.save_finds_soon(kPlanStart, 10);
  plan.save_finds_soon(kPlanStart + 3ms, 10);
  EXPECT_EQ(plan.next_due(), kPlanStart + 5ms);
  EXPECT_FALSE(plan.take(kPlanStart + 4ms, with(Request::Kind::publish_hello), false));
  EXPECT_TRUE(plan.take(kPlanStart + 4ms, with(Request::Kind::change_role), false));
  EXPECT_FALSE(plan.take(kPlanStart + 1s, {}, false)) << "they are saved";
  plan.save_finds_soon(kPlanStart, 10);
  EXPECT_TRUE(plan.take(kPlanStart, {}, true)) << "a vote counts sentinels that are known";
}

TEST(SavePlan, AFailedSaveIsTriedAgainAndHoldsBackWhatStandsOnIt) {
  SavePlan plan;
  plan.save_now();
  EXPECT_TRUE(plan.take(kPlanStart, {}, false));
  plan.failed(kPlanStart);
  EXPECT_FALSE(plan.take(kPlanStart + 999ms, {}, false));
  EXPECT_EQ(plan.next_due(), kPlanStart + 1s);
  EXPECT_TRUE(plan.take(kPlanStart + 999ms, with(Request::Kind::publish_hello), false));
  plan.failed(kPlanStart);
  EXPECT_TRUE(plan.take(kPlanStart + 1s, {}, false));
  EXPECT_EQ(plan.next_due(), Instant::max());
}

}  // namespace
}  // namespace holdfast::sentinel
