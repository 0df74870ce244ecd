#include "node/role/resignation.h"

#include <gtest/gtest.h>

#include "node/role/watching_sentinels.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

using Next = Resignation::Act;

class ResignationTest : public testing::Test {
 protected:
  Resignation::Step poll(Nanos later, const Resignation::State& state = {}) {
    now_ += later;
    return resignation_.poll(now_, state);
  }

  Instant now_{Seconds(1000)};
  std::vector<RunId> watching_{id_of('1'), id_of('2')};
  Resignation resignation_{[this] { return watching_; }, now_, Seconds(5)};
};

TEST_F(ResignationTest, EndsOnceTheNewRoleIsConfirmed) {
  const auto asked = poll(Nanos(0));
  EXPECT_EQ(asked.act, Next::ask);
  EXPECT_EQ(asked.sentinel, id_of('1'));
  EXPECT_EQ(poll(Millis(20)).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.failing_over = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.replica = true, .failing_over = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.replica = true, .failing_over = true, .confirmed = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.replica = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.replica = true, .confirmed = true}).act, Next::end);
}

TEST_F(ResignationTest, WaitsLongerForAConfirmationThanForTheHandoverButNotForEver) {
  poll(Nanos(0));
  EXPECT_EQ(poll(Millis(4990), {.replica = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(1990), {.replica = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(10), {.replica = true}).act, Next::end);
}

TEST_F(ResignationTest, DoesNotAbortWhatAReplicaWasAskedToTakeOver) {
  poll(Nanos(0));
  EXPECT_EQ(poll(Millis(4000), {.replica = true, .failing_over = true}).act, Next::wait);
  const auto last = poll(Resignation::kConfirmation, {.replica = true, .failing_over = true});
  EXPECT_EQ(last.act, Next::end);
  EXPECT_EQ(last.reason, "a replica was asked to take over, and has not answered");
}

TEST_F(ResignationTest, AsksTheNextSentinelIfOneIsSilentOrFails) {
  poll(Nanos(0));
  EXPECT_EQ(poll(Resignation::kResponse - Millis(1)).act, Next::wait);
  EXPECT_EQ(poll(Millis(1)).sentinel, id_of('2'));
  EXPECT_EQ(poll(Millis(10), {.failing_over = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(10)).act, Next::end) << "that failed, and nobody else can be asked";
}

TEST_F(ResignationTest, KeepsAskingUntilTheDeadlineWhileThereIsHope) {
  std::string asked;
  Resignation::Step step = poll(Nanos(0), {.may_succeed = true});
  for (int ms = 0; step.act != Next::end; ms += 100, step = poll(Millis(100), {.may_succeed = true})) {
    if (step.act == Next::ask) asked += std::to_string(ms) + ":" + step.sentinel.view().front() + " ";
    if (ms == 2500) watching_ = {id_of('3')};
  }
  EXPECT_EQ(asked, "0:1 500:2 1000:1 2000:2 3000:3 4000:3 ");
  EXPECT_EQ(step.reason, "no replica took over in time");
}

TEST_F(ResignationTest, EndsImmediatelyOnceAllSentinelsHaveRefused) {
  const Resignation::State state{.may_succeed = true, .has_replica = true};
  poll(Nanos(0), state);
  resignation_.refused(parse_handover_refusal(format_handover_refusal({id_of('1'), true})).value());
  EXPECT_EQ(poll(Millis(1), state).sentinel, id_of('2'));
  resignation_.refused({id_of('1'), true});
  EXPECT_EQ(poll(Millis(1), state).act, Next::wait);
  resignation_.refused({id_of('2'), false});
  EXPECT_EQ(poll(Millis(1), state).act, Next::wait) << "it has yet to find the replica";
  resignation_.refused({id_of('2'), false});
  EXPECT_EQ(poll(Millis(1), {.may_succeed = true}).reason, "no replica is running");
}

TEST_F(ResignationTest, WaitsForSentinelsThatAreReconnecting) {
  watching_.clear();
  EXPECT_EQ(poll(Nanos(0), {.may_succeed = true}).act, Next::wait);
  watching_ = {id_of('1')};
  EXPECT_EQ(poll(Millis(5), {.may_succeed = true}).act, Next::ask);
}

TEST_F(ResignationTest, DoesNotRepeatAFailedHandoverImmediately) {
  watching_ = {id_of('1')};
  poll(Nanos(0), {.may_succeed = true});
  poll(Millis(10), {.failing_over = true, .may_succeed = true});
  EXPECT_EQ(poll(Millis(10), {.may_succeed = true}).act, Next::wait);
  EXPECT_EQ(poll(Resignation::kResponse, {.may_succeed = true}).act, Next::ask);
}

TEST_F(ResignationTest, DoesNotDisturbAStrictFailover) {
  poll(Nanos(0));
  EXPECT_EQ(poll(Seconds(4), {.fenced = true}).act, Next::wait);
  EXPECT_EQ(poll(Seconds(1), {.fenced = true}).act, Next::end);
}

TEST_F(ResignationTest, WaitsForTheConfirmationUntilTheDeadlineWhileSentinelsWatch) {
  poll(Nanos(0));
  poll(Millis(100), {.replica = true, .may_succeed = true});
  EXPECT_EQ(poll(Millis(4899), {.replica = true, .may_succeed = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(1), {.replica = true, .may_succeed = true}).act, Next::end);
}

TEST_F(ResignationTest, EndsAFailoverThatTakesTooLong) {
  poll(Nanos(0));
  EXPECT_EQ(poll(Millis(4999), {.failing_over = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(1), {.failing_over = true}).act, Next::abort);
  EXPECT_EQ(poll(Millis(1)).act, Next::end);
}

TEST(WatchingSentinelsTest, KnowsEachOnceWhileItsConnectionIsOpen) {
  WatchingSentinels sentinels;
  const Hello one{.sentinel = {"10.0.0.1", 26379}, .run_id = id_of('1')}, two{.run_id = id_of('2')};
  sentinels.heard(7, one);
  sentinels.heard(8, one);
  sentinels.heard(9, two);
  EXPECT_EQ(sentinels.all().size(), 2u);
  sentinels.closed(9);
  ASSERT_EQ(sentinels.all().size(), 1u);
  EXPECT_EQ(sentinels.all()[0].address.host, "10.0.0.1");
}

}  // namespace
}  // namespace holdfast::node
