#include "node/metrics/join_check.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

class JoinCheckTest : public testing::Test {
 protected:
  std::string after(Nanos later) { return check_.update(facts_, now_ += later); }

  NodeHealth facts_{
      .role = NodeHealth::Role::replica, .started = true, .link_up = true, .sentinels = 2, .sentinels_needed = 2};
  Instant now_{Seconds(1000)};
  JoinCheck check_;
};

TEST_F(JoinCheckTest, AReplicaNeedsItsLinkAMajorityAndItsVote) {
  facts_.link_up = false;
  facts_.sentinels = 1;
  facts_.awaits_vote = true;
  EXPECT_EQ(after(Seconds(1)), "the link to the primary is down");
  facts_.link_up = true;
  EXPECT_EQ(after(Seconds(1)), "1 sentinels reach this node and agree with it, and 2 are needed");
  facts_.sentinels = 2;
  EXPECT_EQ(after(Seconds(1)), "this node is not a voter yet");
  facts_.awaits_vote = false;
  EXPECT_EQ(after(Seconds(1)), "");
}

TEST_F(JoinCheckTest, ANodeThatOnlyCallsItselfAPrimaryHasNotJoined) {
  facts_.role = NodeHealth::Role::primary;
  for (const Obstacle obstacle :
       {Obstacle::loading, Obstacle::recovering, Obstacle::fenced, Obstacle::isolated, Obstacle::partitioned}) {
    facts_.writes = WriteStatus().add(obstacle);
    EXPECT_NE(after(Seconds(1)), "");
  }
  facts_.writes = WriteStatus().add(Obstacle::memory).add(Obstacle::paused);
  EXPECT_EQ(after(Seconds(1)), "") << "a full primary must not stall the update that raises maxmemory";
}

TEST_F(JoinCheckTest, AReplicaStaysJoinedThroughALongFailover) {
  ASSERT_EQ(after(Seconds(1)), "");
  facts_.link_up = false;
  EXPECT_EQ(after(Seconds(600)), "");
  facts_.writes.add(Obstacle::fenced);
  facts_.sentinels = 0;
  EXPECT_EQ(after(Seconds(600)), "");
}

TEST_F(JoinCheckTest, TheSentinelsMayBeAwayOnlyForAMoment) {
  ASSERT_EQ(after(Seconds(1)), "");
  facts_.sentinels = 1;
  EXPECT_EQ(after(JoinCheck::kGrace - Millis(1)), "");
  EXPECT_NE(after(Millis(1)), "");
}

TEST_F(JoinCheckTest, AFullSyncOrAHoldEndsItUntilTheLinkIsUp) {
  for (const bool holds : {false, true}) {
    facts_.link_up = true;
    ASSERT_EQ(after(Seconds(1)), "");
    facts_.link_up = false;
    facts_.holding = holds;
    if (!holds) facts_.sync_read_bytes = 0;
    EXPECT_NE(after(Millis(1)), "");
    facts_.holding = false;
    facts_.sync_read_bytes.reset();
    EXPECT_EQ(after(Millis(1)), "the link to the primary is down");
  }
}

}  // namespace
}  // namespace holdfast::node
