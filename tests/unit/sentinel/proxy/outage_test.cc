#include "sentinel/proxy/core/outage.h"

#include <gtest/gtest.h>

#include "common/link/delivery.h"

namespace holdfast::sentinel::proxy {
namespace {

class Outages : public ::testing::Test {
 protected:
  void pass(Seconds time, const Outage::Observation& observation) {
    outage.observe(observation, now);
    outage.observe(observation, now += time);
  }
  bool keeps_linked_client() const { return !outage.ends_wait(began, true, now); }

  const Instant began{Seconds(1000)};
  Instant now = began;
  Outage outage{Seconds(30)};
};

TEST_F(Outages, NewClientsAreRefusedFromTheHoldTimeUntilANodeServes) {
  pass(Seconds(29), {.waiting = true});
  const Instant arrived = now;
  EXPECT_FALSE(outage.refuses_clients() || outage.ends_wait(arrived, false, now));
  pass(Seconds(1), {.waiting = true});
  EXPECT_TRUE(outage.refuses_clients() && outage.ends_wait(arrived, false, now));
  EXPECT_FALSE(keeps_linked_client());
  outage.end();
  EXPECT_FALSE(outage.refuses_clients());
  pass(Seconds(100), {});
  EXPECT_FALSE(outage.refuses_clients());
}

TEST_F(Outages, ABusyPrimaryIsNoOutage) {
  pass(Seconds(100), {.waiting = true, .busy_at = began + Seconds(90)});
  EXPECT_FALSE(outage.refuses_clients() || outage.wants_probe());
}

TEST_F(Outages, ALinkedClientOutlastsAPartitionAsADirectConnectionWould) {
  pass(link::kLongestPartition - Seconds(1), {.waiting = true, .unreachable = true});
  EXPECT_TRUE(outage.refuses_clients() && keeps_linked_client());
  pass(Seconds(1), {.waiting = true, .unreachable = true});
  EXPECT_FALSE(keeps_linked_client());
}

TEST_F(Outages, TheHoldTimeStartsAgainAfterAPartition) {
  pass(Seconds(100), {.waiting = true, .unreachable = true});
  pass(Seconds(29), {.waiting = true});
  EXPECT_TRUE(keeps_linked_client());
  pass(Seconds(1), {.waiting = true});
  EXPECT_FALSE(keeps_linked_client());
}

TEST_F(Outages, TheNodeIsProbedBeforeClientsAreRefused) {
  pass(Seconds(1), {.waiting = true});
  EXPECT_FALSE(outage.wants_probe());
  pass(Seconds(14), {});  // The client has left.
  EXPECT_TRUE(outage.wants_probe() && !outage.refuses_clients());
}

TEST_F(Outages, AFrozenNodeIsNoticedWithoutAClient) {
  pass(Seconds(7), {.heard_at = began});
  pass(Seconds(30), {.heard_at = began});
  EXPECT_TRUE(outage.refuses_clients());
}

TEST_F(Outages, AHeartbeatEndsAnOutageOnlyIfNobodyWaits) {
  pass(Seconds(29), {.waiting = true});
  pass(Seconds(1), {.waiting = true, .heard_at = now});
  outage.observe({.heard_at = now - Seconds(1)}, now);
  EXPECT_TRUE(outage.refuses_clients());
  now += Seconds(1);
  outage.observe({.heard_at = now}, now);
  EXPECT_FALSE(outage.refuses_clients());
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
