#include "node/background/snapshot_pace.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace holdfast::node {
namespace {

class SnapshotPaceTest : public testing::Test {
 protected:
  SnapshotPaceTest() { pace_.begin(now_, busy_); }
  // So long goes by, of which the executor works for its clients, and for the snapshot or sleeps for its writer.
  void pass(Nanos time, Nanos clients, Nanos snapshot, Nanos slept = Nanos(0)) {
    now_ += time;
    busy_ += clients + snapshot;
    pace_.worked(snapshot + slept, slept);
    pace_.measure(now_, busy_);
  }
  // Tenths of a second in which the snapshot takes what it may and clients the rest, up to `wanted` of the time.
  void settle(double wanted) {
    for (int i = 0; i < 50; ++i) {
      const auto of_100_ms = [](double part) { return Micros(static_cast<int64_t>(part * 100'000)); };
      pass(Millis(100), of_100_ms(std::min(wanted, 1 - share())), of_100_ms(share() / 2), of_100_ms(share() / 2));
    }
  }
  double share() const { return pace_.share(false); }

  SnapshotPace pace_;
  Instant now_{};
  Nanos busy_{};
};

TEST_F(SnapshotPaceTest, IsSlowBesideABusyExecutorAndFastBesideAnIdleOne) {
  EXPECT_EQ(share(), SnapshotPace::kMin);
  settle(1);
  EXPECT_EQ(share(), SnapshotPace::kMin);
  settle(0.5);
  EXPECT_NEAR(share(), 0.35, 0.001);
  settle(0);
  EXPECT_EQ(share(), SnapshotPace::kMax);
  settle(0.88);
  EXPECT_EQ(share(), SnapshotPace::kMin);
}

// They leave more the more it takes; it must not take that for its own.
TEST_F(SnapshotPaceTest, DoesNotDriveClientsOutThatWaitForTheirReplies) {
  for (int i = 0; i < 50; ++i) pass(Millis(100), Millis(60), Millis(30));
  EXPECT_LT(share(), 0.3);
}

TEST_F(SnapshotPaceTest, TakesHalfOfTheTimeWhereHandedOverDataPilesUp) {
  settle(1);
  EXPECT_EQ(pace_.share(true), SnapshotPace::kPressed);
}

TEST_F(SnapshotPaceTest, DoesNotTakeAStandstillForTimeLeft) {
  settle(1);
  pass(Seconds(3), Millis(95), Millis(5));
  EXPECT_EQ(share(), SnapshotPace::kMin);
  pass(Millis(100), Millis(5), Millis(10));
  EXPECT_GT(share(), 0.5) << "it measures again from then on";
}

}  // namespace
}  // namespace holdfast::node
