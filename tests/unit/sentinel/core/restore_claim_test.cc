#include "sentinel/core/rules/restore_claim.h"

#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

bool claim_wins(int64_t stopped_ms, int64_t last_ms, RestoreClaim claim = {}, bool primary_serves = true) {
  claim.branch = id('1');
  const History history{{{id('1')}, {id('2'), 0, stopped_ms}, {id('3'), 0, last_ms}}};
  return claim.wins(history, Millis(0), primary_serves, Millis(1000));
}

TEST(RestoreClaims, SuccessorsThatWereStoppedSoonHaveNotCarriedOn) {
  EXPECT_TRUE(claim_wins(30'000, 900));
  EXPECT_TRUE(claim_wins(30'000, 20'000, {}, false));
  EXPECT_FALSE(claim_wins(0, 1000));
  EXPECT_FALSE(claim_wins(60'000, 0));
  EXPECT_FALSE(claim_wins(30'000, 30'000, {}, false));
  EXPECT_FALSE(claim_wins(Branch::kUnknown, 0));
}

TEST(RestoreClaims, TheTimeAfterTheClaimantsReturnDoesNotCount) {
  EXPECT_TRUE(claim_wins(0, 20'500, {.uptime = Seconds(20)}));
  EXPECT_FALSE(claim_wins(0, 21'000, {.uptime = Seconds(20)}));
  EXPECT_TRUE(claim_wins(0, 600'000, {.reachable_for = Seconds(600)}));
  EXPECT_FALSE(claim_wins(0, 600'000, {.uptime = Seconds(600)}));
  EXPECT_FALSE(claim_wins(600'000, 0, {.reachable_for = Seconds(600)}));
}

}  // namespace
}  // namespace holdfast::sentinel::test
