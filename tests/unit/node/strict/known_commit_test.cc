#include "node/strict/known_commit.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

constexpr Instant kFirstLook{Seconds(100)};

TEST(KnownCommit, EvenEmptyDataWaitsForAMarker) {
  KnownCommit known(0, kFirstLook);
  EXPECT_TRUE(known.behind());
  EXPECT_FALSE(known.committed(0, kFirstLook)) << "the first marker of an epoch is not committed itself";
  EXPECT_FALSE(known.knows_any());
  EXPECT_TRUE(known.committed(40, kFirstLook));
  EXPECT_FALSE(known.behind());
  EXPECT_EQ(known.stalls_at(), Instant::max());
}

TEST(KnownCommit, StallsASecondAfterTheFirstWriteOrTheLastNews) {
  KnownCommit known(10, kFirstLook);
  known.committed(10, kFirstLook);
  known.executed(20, kFirstLook + Seconds(5));
  known.executed(30, kFirstLook + Seconds(6));
  EXPECT_EQ(known.stalls_at(), kFirstLook + Seconds(6));
  EXPECT_FALSE(known.committed(10, kFirstLook + Seconds(7)));
  EXPECT_EQ(known.stalls_at(), kFirstLook + Seconds(6));
  EXPECT_TRUE(known.committed(20, kFirstLook + Seconds(7)));
  EXPECT_EQ(known.stalls_at(), kFirstLook + Seconds(8));
  EXPECT_EQ(known.end(), 30);
}

}  // namespace
}  // namespace holdfast::node
