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
  void link(bool resumed, char history = '0', uint64_t tag = 0) {
    std::string text = "+LINKED\r\n";
    link::NodeEnd(1, resumed)
        .welcome(text, RunId::parse(std::string(RunId::kLength, history)).value_or(RunId()), 0, tag);
    answer(text);
  }
  void receive(link::Frame frame, std::string payload = "") {
    link::wrap_frame(payload, 0, frame);
    client.take_output(payload, now);
  }
  void send(std::string_view input) {
    client.take_input(input, now);
    client.to_node().clear();
  }
  // Returns what the proxy sends on the next link.
  std::string resume(char history, uint64_t tag = 9) {
    client.link_lost(true, now);
    link(true, history, tag);
    return std::string(client.to_node().view());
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

TEST_F(Proxied, AnOptionDisconnectsAClientOnlyWhileItUsesTracking) {
  const auto note_tracking = [&](uint64_t frame, std::string_view command) {
    std::string notes;
    link::put_note(notes, {"j", command});
    receive({.number = frame, .notes = notes});
  };
  link(false);
  note_tracking(1, "CLIENT TRACKING ON\r\n");
  EXPECT_TRUE(client.survives_link_loss());
  client.pin_while_tracking();
  EXPECT_FALSE(client.survives_link_loss());
  note_tracking(2, "");
  EXPECT_TRUE(client.survives_link_loss());
  note_tracking(3, "CLIENT TRACKING ON\r\n");
  client.link_lost(true, now);
  EXPECT_EQ(client.disconnect(), Disconnect::pinned);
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

TEST_F(Proxied, ANewLinkWithAnotherReplicationIdShowsThatOlderOnesHaveEnded) {
  link(false, '1');
  const ProxiedClient older = std::exchange(client, ProxiedClient(now));
  EXPECT_FALSE(older.is_outdated_by(client));
  link(false, '1');
  EXPECT_FALSE(older.is_outdated_by(client));
  client = ProxiedClient(now);
  link(false, '2');
  EXPECT_TRUE(older.is_outdated_by(client));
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
    client.check_hold_time(Outage(Seconds(3)), now);
    link(true);
    now += Seconds(1);
  }
  client.link_lost(false, now);
  client.check_hold_time(Outage(Seconds(3)), now);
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

TEST_F(Proxied, ANamedRequestIsRejectedOnlyByAnotherPrimary) {
  link(false, 'a', 7);
  send("PING\r\nKEYS *\r\n");
  EXPECT_FALSE(client.take_notice({8, 0})) << "it names another link";
  EXPECT_TRUE(client.take_notice({7, 6}));
  EXPECT_FALSE(resume('a').contains("PROXY"));
  EXPECT_TRUE(resume('b').contains("PROXY REJECT 6\r\n"));
  EXPECT_TRUE(client.take_notice({9, 6}));
  resume('c');
  EXPECT_EQ(client.disconnect(), Disconnect::repeated);
}

TEST_F(Proxied, InputIsSuspectedAfterTwoUnexplainedFailoversAndGivenUpAfterThree) {
  link(false, 'a', 7);
  send("KEYS *\r\n");
  EXPECT_FALSE(resume('b').contains("PROXY"));
  client.take_notice({8, 0});
  EXPECT_FALSE(resume('c').contains("PROXY")) << "another client's request explains that failover";
  EXPECT_TRUE(resume('d').contains("PROXY SUSPECT 8\r\n"));
  resume('e');
  EXPECT_EQ(client.disconnect(), Disconnect::repeated);
}

TEST_F(Proxied, ASupersededRequestIsBlamedOnlyIfItTookMuchOfTheTimeout) {
  link(false, 'a', 7);
  send("KEYS a\r\nKEYS b\r\n");
  for (const link::RunningNotice notice : {link::RunningNotice{7, 0, Seconds(14)}, {7, 8, Seconds(1)}}) {
    client.take_notice(notice);
    client.supersede(notice, Seconds(15));
  }
  const std::string sent = resume('b');
  EXPECT_TRUE(sent.contains("PROXY REJECT 0\r\n"));
  EXPECT_FALSE(sent.contains("PROXY REJECT 8\r\n"));
}

TEST_F(Proxied, ANodeThatSendsATagLearnsOfAQuarantineAndOfItsEnd) {
  Quarantine quarantine;
  link(false, 'a', 7);
  send("KEYS a\r\n");
  ASSERT_TRUE(client.take_notice({7, 0}));
  client.report_suspect({7, 0}, quarantine);
  quarantine.take_notice({7, 0, Seconds(14)}, Seconds(15), now);
  client = ProxiedClient(now);
  link(false, 'b');
  EXPECT_FALSE(client.enforce(quarantine, now));
  resume('c');
  link::NodeEnd end(1, true);
  for (const size_t count : {1U, 0U}) {
    EXPECT_TRUE(client.enforce(quarantine, now));
    EXPECT_FALSE(client.enforce(quarantine, now));
    std::string bytes(client.to_node().view());
    client.to_node().clear();
    ASSERT_TRUE(end.unwrap(bytes));
    EXPECT_EQ(end.quarantined().size(), count);
    now += Quarantine::kDuration;
  }
}

TEST(Blame, OnlyACrashOrALongRequestIsEvidence) {
  EXPECT_FALSE(is_evidence({.duration = Millis(480)}, Seconds(1)));
  EXPECT_TRUE(is_evidence({.duration = Millis(520)}, Seconds(1)));
  EXPECT_FALSE(is_evidence({.duration = Millis(520)}, Seconds(0)));
  EXPECT_TRUE(is_evidence({.duration = Seconds(2)}, Seconds(30)));
  EXPECT_TRUE(is_evidence({.crashed = true}, Seconds(30)));
}

TEST(Blame, ABriefRequestIsFatalIfTheProcessEndedOrWasGrowing) {
  const link::RunningNotice slow{.tag = 7, .duration = Millis(40)}, growing{.tag = 7, .grew = true};
  EXPECT_TRUE(may_be_fatal(slow, Loss::process_ended));
  EXPECT_FALSE(may_be_fatal(slow, Loss::replaced));
  EXPECT_TRUE(may_be_fatal(growing, Loss::replaced));
  EXPECT_FALSE(may_be_fatal({.tag = 7, .ended = true, .grew = true}, Loss::process_ended));
  EXPECT_FALSE(may_be_fatal({}, Loss::process_ended));
}

TEST_F(Proxied, APipelineThatFillsTheMemoryOfTwoPrimariesIsNotSentToAThird) {
  link(false, 'a', 7);
  send("KEYS a\r\nKEYS b\r\nKEYS c\r\n");
  EXPECT_TRUE(client.take_fatal_request({7, 0}));
  EXPECT_TRUE(resume('b').contains("PROXY REJECT 0\r\n"));
  EXPECT_TRUE(client.take_fatal_request({9, 8}));
  EXPECT_TRUE(resume('c').contains("PROXY SUSPECT 24\r\n"));
}

TEST_F(Proxied, OnlyANodeThatSendsATagGetsTheBusyPatience) {
  link(false);
  EXPECT_FALSE(client.set_busy_patience(Seconds(70)));
  std::string bytes = resume('b');
  client.to_node().clear();
  EXPECT_TRUE(client.set_busy_patience(Seconds(70)));
  EXPECT_FALSE(client.set_busy_patience(Seconds(70)));
  bytes += client.to_node().view();
  link::NodeEnd end(1, true);
  ASSERT_TRUE(end.unwrap(bytes));
  EXPECT_EQ(end.busy_patience(), Seconds(70));
}

TEST_F(Proxied, ABusyPeriodDoesNotCountTowardTheHoldTime) {
  Outage outage(Seconds(3));
  outage.observe({.busy_at = now + Seconds(58)}, now + Seconds(60));
  client.check_hold_time(outage, now + Seconds(60));
  EXPECT_EQ(client.state(), State::held);
  client.check_hold_time(outage, now + Seconds(61));
  EXPECT_EQ(client.disconnect(), Disconnect::hold_time);
  EXPECT_TRUE(client.to_client().empty()) << "a library would take a reply for the error of a command";
}

TEST_F(Proxied, TheLinkOfAClientThatHasLeftIsReportedOnce) {
  link(false);
  send("BLPOP jobs 0\r\n");
  client.link_lost(false, now);
  std::string deliveries, expected;
  client.collect_deliveries(deliveries);
  EXPECT_EQ(deliveries, "") << "the client may still resume";
  client.end_input(now);
  client.collect_deliveries(deliveries);
  client.collect_deliveries(deliveries);
  link::put_delivery(expected, {1, link::Delivery::kAbandoned});
  EXPECT_EQ(deliveries, expected);
}

TEST_F(Proxied, APauseBeginsWithTheOldestRequestThatExpectsAPromptReply) {
  for (const auto& [input, prompt] : {std::pair{"INCR n\r\n", true},
                                      {"XREAD STREAMS s 0\r\n", true},
                                      {"blpop l 0\r\n", false},
                                      {"XREAD BLOCK 0 STREAMS s $\r\n", false},
                                      {"*2\r\n$3\r\nGET\r\n", false}}) {
    client = ProxiedClient(now);
    link(false);
    send(input);
    now += Seconds(5);
    client.link_lost(true, now);
    EXPECT_EQ(now - client.paused_since(), Seconds(prompt ? 5 : 0)) << input;
    client.end_input(now);
    EXPECT_EQ(client.gave_up_after().has_value(), prompt) << input;
  }
}

TEST_F(Proxied, ASitesDialNeitherGivesUpNorCountsAsDisconnected) {
  for (const auto& [input, counts] : {std::pair{"AUTH old\r\nAUTH user new\r\nSITE HELLO ''\r\n", false},
                                      {"SITE HELLO greeting\r\n", false},
                                      {"AUTH secret\r\n", true},
                                      {"AUTH secret\r\nSITE WAIT 0\r\n", true},
                                      {"INCR n\r\nSITE HELLO ''\r\n", true}}) {
    client = ProxiedClient(now);
    client.take_input(input, now);
    now += Seconds(5);
    client.end_input(now);
    EXPECT_EQ(client.gave_up_after().has_value(), counts) << input;
    client.check_hold_time(Outage(Seconds(1)), now);
    EXPECT_EQ(client.disconnect().has_value(), counts) << input;
  }
}

TEST_F(Proxied, AClientThatSendsAndLeavesHasNotGivenUp) {
  link(false);
  send("INCR n\r\n");
  client.end_input(now);
  client.end_input(now + Seconds(5));
  EXPECT_FALSE(client.gave_up_after());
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
