#include "sentinel/proxy/core/waiting_room.h"

#include <gtest/gtest.h>

namespace holdfast::sentinel::proxy {
namespace {

using Outcome = WaitingRoom::Outcome;

TEST(WaitingRoom, OneClientProbesAPrimaryThatDoesNotServe) {
  Instant now;
  WaitingRoom room(now);
  room.enter(1, true);
  room.enter(2, false);
  EXPECT_EQ(room.admit(now), 1);
  EXPECT_EQ(room.admit(now), std::nullopt);
  room.attempt_ended(Outcome::failed, now);
  room.enter(1, true);
  EXPECT_EQ(room.admit(now), std::nullopt);
  EXPECT_EQ(room.deadline(), now + WaitingRoom::kRetryPause);
  now += WaitingRoom::kRetryPause;
  EXPECT_EQ(room.admit(now), 2) << "each gets its turn";
  room.attempt_ended(Outcome::failed, now);
  room.primary_changed();
  EXPECT_EQ(room.admit(now), 1) << "a new primary is tried at once";
}

TEST(WaitingRoom, ClientsThatWaitForAReplyGoFirstAndNotAllAtOnce) {
  const Instant now;
  WaitingRoom room(now);
  for (uint64_t client = 0; client < 1000; ++client) room.enter(client, client >= 500);
  room.leave(room.enter(1000, true));
  ASSERT_TRUE(room.admit(now));
  room.attempt_ended(Outcome::served, now);
  EXPECT_EQ(room.down_since(), std::nullopt);
  for (uint64_t i = 0; i < WaitingRoom::kMaxAttempts; ++i) EXPECT_EQ(room.admit(now), 500 + i);
  EXPECT_EQ(room.admit(now), std::nullopt);
  room.attempt_ended(Outcome::abandoned, now);
  EXPECT_TRUE(room.admit(now));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
