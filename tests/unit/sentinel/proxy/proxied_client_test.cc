// The simulator in tests/simulation/proxy covers resumes. These are the cases that its nodes never produce.
#include "sentinel/proxy/core/proxied_client.h"

#include <gtest/gtest.h>

#include "common/link/node_end.h"

namespace holdfast::sentinel::proxy {
namespace {

using State = ProxiedClient::State;

class Proxied : public ::testing::Test {
 protected:
  void answer(std::string_view text, bool may_relay = true) {
    client.greet({.origin = "10.0.0.9:1", .may_relay = may_relay}, now);
    client.to_node().clear();
    client.take_output(text, now);
  }
  void link(bool resumed) {
    std::string text = "+LINKED\r\n";
    link::NodeEnd(1, resumed).welcome(text, RunId(), 0);
    answer(text);
  }
  void receive(link::Frame frame, std::string payload = "") {
    link::wrap_frame(payload, 0, frame);
    client.take_output(payload, now);
  }

  Instant now;
  ProxiedClient client{now};
};

TEST_F(Proxied, ARelayPassesOnWhatCameBeforeIt) {
  client.take_input("PING\r\n", now);
  answer("-ERR unknown command 'PROXY'\r\n");
  EXPECT_EQ(client.state(), State::relayed);
  EXPECT_EQ(client.to_node().view(), "PING\r\n");
}

TEST_F(Proxied, ARelayDoesNotGetARemoteClientPastProtectedMode) {
  answer("-ERR unknown command 'PROXY'\r\n", false);
  EXPECT_EQ(client.state(), State::ended);
  EXPECT_TRUE(client.to_client().view().starts_with("-DENIED"));
}

TEST_F(Proxied, AFullPrimaryRefusesANewClientButALinkedOneKeepsTrying) {
  constexpr std::string_view kFull = "-ERR max number of clients reached\r\n";
  answer(kFull);
  EXPECT_EQ(client.to_client().view(), kFull);
  client = ProxiedClient(now);
  link(false);
  client.link_lost(false, now);
  answer(kFull);
  EXPECT_EQ(client.state(), State::held);
  EXPECT_TRUE(client.to_client().empty());
}

TEST_F(Proxied, ALinkedClientIsNotRelayed) {
  link(false);
  client.link_lost(true, now);
  answer("-ERR unknown command 'PROXY'\r\n");
  EXPECT_EQ(client.disconnect(), Disconnect::relayed);
}

TEST_F(Proxied, APrimaryThatDropsEachResumeDoesNotExtendTheHoldTime) {
  link(false);
  for (int i = 0; i < 3; ++i) {
    client.link_lost(false, now);
    client.check_hold_time(Seconds(3), now);
    link(true);
    now += Seconds(1);
  }
  client.link_lost(false, now);
  client.check_hold_time(Seconds(3), now);
  EXPECT_EQ(client.disconnect(), Disconnect::hold_time);
}

TEST_F(Proxied, TheSetupSaysHowLongTheRequestHasWaited) {
  link(false);
  client.take_input("BLPOP l 5\r\n", now);
  client.to_node().clear();
  client.link_lost(false, now);
  now += Seconds(2);
  link(true);
  const std::string_view sent = client.to_node().view();
  const size_t body = link::parse_chunk_head(sent.substr(0, link::ChunkHead::kBytes))->body_bytes;
  EXPECT_EQ(link::parse_setup(sent.substr(link::ChunkHead::kBytes, body))->waited_ms, 2000);
}

TEST_F(Proxied, AFrameThatCannotBeTrueEndsTheClient) {
  for (const link::Frame& frame : {link::Frame{.number = 2},
                                   {.number = 1, .answered = 7},
                                   {.number = 1, .notes = "\x05"},
                                   {.flags = link::Frame::kWelcome},
                                   {.number = 0}}) {
    client = ProxiedClient(now);
    link(false);
    client.take_input("PING\r\n", now);
    client.to_node().clear();
    receive(frame, "+PONG\r\n");
    EXPECT_EQ(client.disconnect(), Disconnect::protocol);
    EXPECT_TRUE(client.to_client().empty());
  }
}

TEST_F(Proxied, AFullClientStopsMessagesButNotReplies) {
  link(false);
  receive({.number = 1}, std::string(1 << 20, 'm'));
  EXPECT_FALSE(client.takes_output());
  client.take_input("PING\r\n", now);
  EXPECT_TRUE(client.takes_output());
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
