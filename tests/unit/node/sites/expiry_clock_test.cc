#include "node/sites/store/expiry_clock.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

TEST(SiteExpiryClock, RunsBetweenPacketsForALimitedTime) {
  const WallTime peer = from_unix_ms(1'000'000);
  const Instant start = Instant() + Millis(5'000'000);
  ExpiryClock clock;
  EXPECT_EQ(clock.read(peer, start), peer);
  clock.adjust(peer, start);
  EXPECT_EQ(clock.read(peer, start + Millis(1000)), peer + Millis(970));
  clock.adjust(peer + Millis(100), start + Millis(1000));  // A delayed packet does not set it back.
  EXPECT_EQ(clock.read(peer + Millis(100), start + Millis(1000)), peer + Millis(970));
  EXPECT_EQ(clock.read(peer + Millis(100), start + Millis(9000)), peer + Millis(2100));
}

TEST(SiteExpiryClock, LosesItsLeadAfterAClockIsCorrected) {
  WallTime wall = from_unix_ms(1'000'000);
  Instant now;
  ExpiryClock clock;
  clock.adjust(wall + Millis(3'600'000), now);
  for (int second = 0; second < 70; ++second) clock.adjust(wall += Millis(1000), now += Millis(1000));
  EXPECT_EQ(clock.read(wall + Millis(500), now + Millis(500)), wall + Millis(500));
}

}  // namespace
}  // namespace holdfast::node
