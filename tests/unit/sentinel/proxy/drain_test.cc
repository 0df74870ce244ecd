#include "sentinel/proxy/core/drain.h"

#include <gtest/gtest.h>

#include "common/link/node_end.h"

namespace holdfast::sentinel::proxy {
namespace {

class Draining : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string welcome = "+LINKED\r\n";
    link::NodeEnd(1, false).welcome(welcome, RunId(), 0);
    client.greet({.origin = "10.0.0.9:1"}, now);
    client.take_output(welcome, now);
  }
  void send(std::string_view input) {
    client.take_input(input, now);
    client.to_node().clear();
    sent += input.size();
  }
  void answer_all() {
    std::string frame = "+OK\r\n";
    link::wrap_frame(frame, 0, {.number = ++frames, .answered = sent, .keep = sent});
    client.take_output(frame, now);
  }
  void pass(Nanos time, bool more_input = false) { drain.advance(client, more_input, now += time); }
  bool ended() const { return client.state() == ProxiedClient::State::ended; }

  Instant now{Seconds(100)};
  ProxiedClient client{now};
  Drain drain{now};
  uint64_t sent = 0, frames = 0;
};

TEST_F(Draining, AClientBetweenTwoRequestsIsServedUntilItIsIdle) {
  pass(Millis(500));
  send("PING\r\n");
  answer_all();
  pass(Drain::kIdle - Millis(1));
  EXPECT_FALSE(drain.discards_input());
  pass(Millis(1));
  EXPECT_TRUE(ended());
}

TEST_F(Draining, ForwardingStopsOutsideRequestsTransactionsAndPipelines) {
  now += Drain::kGrace;
  for (const std::string_view input : {"MUL", "TI\r\n", "INCR n\r\n"}) {
    send(input);
    pass(Millis(1));
  }
  send("EXEC\r\n");
  pass(Millis(1), true);
  EXPECT_FALSE(drain.discards_input());
  pass(Millis(1));
  EXPECT_TRUE(drain.discards_input());
}

TEST_F(Draining, ASlowRequestIsAwaited) {
  send("INCR n\r\n");
  pass(Seconds(20));
  EXPECT_FALSE(ended() || client.sends_no_more());
  answer_all();
  pass(Millis(1));
  EXPECT_TRUE(ended());
}

TEST_F(Draining, OnlyTheNodeEndsABlockedClient) {
  send("BLPOP jobs 0\r\n");
  pass(Drain::kLimit);
  EXPECT_TRUE(client.sends_no_more());
  client.link_lost(false, now);
  pass(Seconds(10));
  EXPECT_FALSE(ended());
}

TEST_F(Draining, RequestsThatNoNodeHasSeenDoNotWaitForAPrimary) {
  client.link_lost(false, now);
  send("INCR n\r\n");
  pass(Drain::kLimit);
  EXPECT_TRUE(ended());
}

TEST_F(Draining, TheSocketStaysOpenWhileTheClientReadsOrWrites) {
  pass(Drain::kIdle);
  EXPECT_FALSE(drain.may_close(200, now));
  EXPECT_FALSE(drain.may_close(200, now += Drain::kStalled));
  EXPECT_FALSE(drain.may_close(100, now += Drain::kUnread));
  EXPECT_TRUE(drain.may_close(100, now += Drain::kStalled));
  drain.input_discarded(now);
  EXPECT_FALSE(drain.may_close(0, now));
  EXPECT_TRUE(drain.may_close(0, now += Drain::kIdle));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
