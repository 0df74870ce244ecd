#include "sentinel/proxy/core/waiting_room.h"

#include <gtest/gtest.h>

namespace holdfast::sentinel::proxy {
namespace {

using Outcome = WaitingRoom::Outcome;

TEST(WaitingRoom, OneClientProbesAPrimaryThatDoesNotServe) {
  Instant now;
  WaitingRoom room(now);
  room.enter(1, true);
  room.enter(2, false);
  EXPECT_EQ(room.admit(now), 1);
  EXPECT_EQ(room.admit(now), std::nullopt);
  room.attempt_ended(Outcome::failed, now);
  room.enter(1, true);
  EXPECT_EQ(room.admit(now), std::nullopt);
  EXPECT_EQ(room.deadline(), now + WaitingRoom::kRetryPause);
  now += WaitingRoom::kRetryPause;
  EXPECT_EQ(room.admit(now), 2) << "each gets its turn";
  room.attempt_ended(Outcome::failed, now);
  room.primary_changed();
  EXPECT_EQ(room.admit(now), 1) << "a new primary is tried at once";
}

TEST(WaitingRoom, ClientsThatWaitForAReplyGoFirstAndNotAllAtOnce) {
  const Instant now;
  WaitingRoom room(now);
  for (uint64_t client = 0; client < 1000; ++client) room.enter(client, client >= 500);
  room.leave(room.enter(1000, true));
  ASSERT_TRUE(room.admit(now));
  room.attempt_ended(Outcome::served, now);
  EXPECT_EQ(room.down_since(), std::nullopt);
  for (uint64_t i = 0; i < WaitingRoom::kMaxAttempts; ++i) EXPECT_EQ(room.admit(now), 500 + i);
  EXPECT_EQ(room.admit(now), std::nullopt);
  room.attempt_ended(Outcome::abandoned, now);
  EXPECT_TRUE(room.admit(now));
}

TEST(WaitingRoom, RequestsAndSubscribersOvertakeIdleClients) {
  WaitingRoom room({});
  room.enter(1, false);
  room.enter(2, false);
  room.enter(4, false, true);
  WaitingRoom::Ticket ticket = room.enter(3, false);
  ASSERT_EQ(room.admit({}), 1);
  room.attempt_ended(Outcome::served, {});
  room.make_urgent(ticket);
  EXPECT_EQ(room.admit({}), 3);
  EXPECT_EQ(room.admit({}), 4);
  EXPECT_EQ(room.admit({}), 2);
  EXPECT_EQ(room.admit({}), std::nullopt);
}

// Connects 1,000 clients in rounds of handshakes that share one CPU. Returns the size of the largest round.
int most_handshakes(Nanos cpu_time, Nanos latency) {
  WaitingRoom room({}, true);
  for (uint64_t client = 0; client < 1000; ++client) room.enter(client, false);
  for (int most = 0;;) {
    int round = 0;
    while (room.admit({})) ++round;
    if (round == 0) return most;
    most = std::max(most, round);
    for (int i = 0; i < round; ++i) {
      room.connected(latency + round * cpu_time);
      room.attempt_ended(Outcome::served, {});
    }
  }
}

TEST(WaitingRoom, HandshakesAreLimitedByTheCpuButNotByTheDistance) {
  EXPECT_LT(most_handshakes(Millis(20), Millis(1)) * Millis(20), Seconds(1));
  EXPECT_EQ(most_handshakes(Micros(500), Millis(400)), WaitingRoom::kMaxAttempts);
}

TEST(WaitingRoom, AHostIsUnreachableOnlyIfItHasNotRefusedAConnectionDuringTheOutage) {
  WaitingRoom room({});
  Instant now;
  const auto is_unreachable_after = [&](Outcome outcome) {
    room.enter(1, true);
    EXPECT_TRUE(room.admit(now += Seconds(1)));
    room.attempt_ended(outcome, now);
    return room.is_unreachable();
  };
  EXPECT_FALSE(is_unreachable_after(Outcome::refused));
  EXPECT_FALSE(is_unreachable_after(Outcome::unreachable)) << "the server stopped before its host did";
  EXPECT_FALSE(is_unreachable_after(Outcome::served));
  EXPECT_FALSE(room.keeps_clients_waiting());
  EXPECT_TRUE(is_unreachable_after(Outcome::unreachable));
  EXPECT_TRUE(is_unreachable_after(Outcome::abandoned));
  EXPECT_FALSE(is_unreachable_after(Outcome::failed));
  EXPECT_TRUE(is_unreachable_after(Outcome::unreachable)) << "a partition can begin with a broken greeting";
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
