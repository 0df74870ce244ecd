// A primary in strict mode admits one process for each voter ID.
#include "tests/unit/node/role/role_fixture.h"

namespace holdfast::node {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class TwinGreetings : public RoleMachineTest {
 protected:
  void SetUp() override {
    config_.strict = true;
    start_as_primary();
    elect(1);
    ASSERT_THAT(greet(id_of('1'), {1, "home"}), StartsWith("VOTER"));
  }
  void elect(uint64_t epoch) {
    order_fence(epoch);
    ASSERT_EQ(order_promote(epoch), "OK");
  }
  std::string greet(const std::optional<RunId>& process, const Greeter& from, uint64_t promised = 1) {
    return role_.strict().greeted({id_of('c'), promised, process}, from).text;
  }
  void acknowledge_after(Nanos pause) {
    env_.run_for(pause);
    role_.strict().acknowledged(id_of('c'), 0, 0);
  }
};

TEST_F(TwinGreetings, ASecondProcessIsRefusedAndReported) {
  EXPECT_THAT(greet(id_of('2'), {2, "away"}), StartsWith("TWIN"));
  EXPECT_THAT(greet(id_of('2'), {3, "home"}), StartsWith("LOADING"));
  acknowledge_after(Seconds(1));
  EXPECT_THAT(greet(id_of('2'), {3, "home"}), StartsWith("TWIN")) << "both may be behind one NAT";
  EXPECT_THAT(greet(id_of('1'), {4, "away"}), StartsWith("TWIN")) << "the memory may have been copied too";
  EXPECT_THAT(role_.info(), HasSubstr("strict_twins_refused:3\r\n"));
}

TEST_F(TwinGreetings, TheOwnerReconnectsAndRestarts) {
  EXPECT_THAT(greet(id_of('1'), {2, "home"}), StartsWith("VOTER"));
  role_.strict().connection_closed(2);
  EXPECT_THAT(greet(id_of('2'), {3, "home"}), StartsWith("VOTER"));
}

TEST_F(TwinGreetings, ARebootedReplicaReplacesItsHalfOpenConnectionAtOnce) {
  env_.run_for(Seconds(3));
  EXPECT_THAT(greet(id_of('2'), {2, "home"}), StartsWith("VOTER"));
  EXPECT_THAT(role_.info(), HasSubstr("strict_twins_refused:0\r\n"));
}

TEST_F(TwinGreetings, ALateAcknowledgementOfADeadProcessProvesNothing) {
  EXPECT_THAT(greet(id_of('2'), {2, "home"}), StartsWith("LOADING"));
  acknowledge_after(Millis(300));
  EXPECT_THAT(greet(id_of('2'), {3, "home"}), StartsWith("LOADING"));
  env_.run_for(Seconds(3));
  EXPECT_THAT(greet(id_of('2'), {4, "home"}), StartsWith("VOTER"));
}

TEST_F(TwinGreetings, TwoSilentProcessesDoNotTakeTurns) {
  env_.run_for(Seconds(3));
  ASSERT_THAT(greet(id_of('2'), {2, "home"}), StartsWith("VOTER"));
  env_.run_for(Seconds(3));
  EXPECT_THAT(greet(id_of('1'), {3, "home"}), StartsWith("TWIN"));
}

TEST_F(TwinGreetings, ACopyDoesNotStandInForAnOwnerThatIsDisconnected) {
  role_.strict().connection_closed(1);
  elect(2);
  EXPECT_THAT(greet(id_of('2'), {2, "away"}), StartsWith("TWIN"));
  EXPECT_THAT(role_.info(), HasSubstr("strict_twins_refused:0\r\n")) << "it may simply have moved";
}

TEST_F(TwinGreetings, ACopyOfThePrimaryIsRefused) {
  EXPECT_THAT(role_.strict().greeted({role_.strict().copy(), 1, id_of('2')}, {2, "away"}).text, StartsWith("TWIN"));
}

TEST_F(TwinGreetings, AReplacedPrimaryTakesNoIdAway) {
  EXPECT_THAT(greet(id_of('2'), {2, "away"}, 2), StartsWith("VOTER 1 "));
}

TEST_F(TwinGreetings, ARefusedReplicaKeepsItsDataAndItsPromiseUnderANewId) {
  ASSERT_EQ(order_follow(kPeer, 2), "OK");
  const RunId before = role_.strict().copy();
  role_.strict().voter_id_taken();
  EXPECT_NE(role_.strict().copy(), before);
  EXPECT_EQ(role_.strict().promised(), 2u);
  EXPECT_TRUE(stream_.resume_position());
}

}  // namespace
}  // namespace holdfast::node
