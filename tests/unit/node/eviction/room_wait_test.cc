#include "node/eviction/room_wait.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

constexpr uint64_t kMuchOutput = uint64_t{100} << 20;

TEST(RoomWait, FailsAtOnceIfLittleOutputWaits) { EXPECT_FALSE(RoomWait(Instant{}).begin(1000, Instant{})); }

TEST(RoomWait, MakesOneLastAttemptIfNoClientReads) {
  Instant now{};
  RoomWait wait(now);
  EXPECT_TRUE(wait.begin(kMuchOutput, now));
  EXPECT_FALSE(wait.is_over(kMuchOutput, now + Seconds(9)));
  now += RoomWait::kWithoutProgress;
  EXPECT_TRUE(wait.is_over(kMuchOutput, now));
  EXPECT_FALSE(wait.begin(kMuchOutput, now));
}

TEST(RoomWait, TriesAgainWhileClientsReadButNotForEver) {
  Instant now{};
  RoomWait wait(now);
  for (; wait.begin(kMuchOutput, now); now += Seconds(1)) ASSERT_TRUE(wait.is_over(kMuchOutput / 2, now));
  EXPECT_EQ(now, Instant{} + RoomWait::kInAll);
}

}  // namespace
}  // namespace holdfast::node
