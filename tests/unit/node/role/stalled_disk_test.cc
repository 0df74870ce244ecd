// A voter with saved state neither waits for a stalled disk, nor lets others rely on a promise that is not saved.
#include "tests/unit/node/role/role_fixture.h"

namespace holdfast::node {
namespace {

class StalledDisk : public RoleMachineTest {
 protected:
  void SetUp() override {
    config_.strict = config_.syncs_each_write = true;
    env_.durable_offset = INT64_MAX;
    start_as_primary();
    order_fence(1);
    ASSERT_EQ(order_promote(1), "OK");
    ASSERT_EQ(saved_promise(), 1);
    role_.strict().set_disk_stalls(true);
  }
  uint64_t saved_promise() {
    return parse_voter_state(member_file_.section(VoterState::kSection)).value_or(VoterState()).copy.promise.promised;
  }
};

TEST_F(StalledDisk, AFenceIsRefusedUntilTheDiskResponds) {
  EXPECT_THAT(order_fence(2), testing::StartsWith("TRYAGAIN"));
  EXPECT_EQ(role_.state(), RoleState::primary);
  role_.strict().set_disk_stalls(false);
  EXPECT_THAT(order_fence(2), testing::StartsWith("FENCED"));
  EXPECT_EQ(saved_promise(), 2);
}

TEST_F(StalledDisk, AnIdleVoterProbesADiskThatResponds) {
  const auto writes_in = [&](Seconds duration) {
    const size_t before = store_.writes;
    env_.run_for(duration);
    return store_.writes - before;
  };
  writes_in(Seconds(2));
  EXPECT_EQ(writes_in(Seconds(10)), 0);
  role_.strict().set_disk_stalls(false);
  writes_in(Seconds(2));
  EXPECT_EQ(writes_in(Seconds(10)), 5);
  config_.syncs_each_write = false;
  EXPECT_EQ(writes_in(Seconds(10)), 0);
}

TEST_F(StalledDisk, APrimaryStepsDownAndSavesItsPromiseInTheHandshake) {
  const RunId voter = role_.strict().copy();
  EXPECT_EQ(order_follow(kPeer, 2), "OK");
  expect_follows(kPeer);
  EXPECT_EQ(saved_promise(), 1);
  role_.strict().primary_answered({.kind = Upstream::Kind::primary, .epoch = 2});
  EXPECT_EQ(saved_promise(), 2);
  EXPECT_EQ(role_.strict().copy(), voter);
}

}  // namespace
}  // namespace holdfast::node
