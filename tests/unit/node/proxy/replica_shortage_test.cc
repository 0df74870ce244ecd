#include "node/proxy/replica_shortage.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

TEST(ReplicaShortage, TheWaitCountsFromItsBeginningOrFromAPromotion) {
  constexpr Seconds kHoldTime{30};
  ReplicaShortage shortage;
  Instant now;
  const auto has_outlasted_after = [&](Seconds time, bool lacks_replicas, bool leads) {
    shortage.observe(lacks_replicas, leads, now);
    return shortage.has_outlasted(kHoldTime, now += time);
  };
  EXPECT_FALSE(has_outlasted_after(Seconds(29), true, true));
  EXPECT_TRUE(has_outlasted_after(Seconds(1), true, false));
  EXPECT_FALSE(has_outlasted_after(Seconds(29), true, true)) << "it has been promoted";
  EXPECT_TRUE(has_outlasted_after(Seconds(1), true, true));
  EXPECT_FALSE(has_outlasted_after(Seconds(60), false, true));
  EXPECT_FALSE(has_outlasted_after(Seconds(1), true, true));
}

}  // namespace
}  // namespace holdfast::node
