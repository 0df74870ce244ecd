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
  Resignation resignation_{{id_of('1'), id_of('2')}, now_, Seconds(5)};
};

TEST_F(ResignationTest, EndsOnceTheNewRoleIsConfirmed) {
  const auto asked = poll(Nanos(0));
  EXPECT_EQ(asked.act, Next::ask);
  EXPECT_EQ(asked.sentinel, id_of('1'));
  EXPECT_EQ(poll(Millis(20)).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.failing_over = true}).act, Next::wait);
  EXPECT_EQ(poll(Millis(20), {.replica = true, .failing_over = true}).act, Next::wait);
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
