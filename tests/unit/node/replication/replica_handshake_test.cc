#include "node/replication/replica_handshake.h"

#include <gtest/gtest.h>

#include "common/resp/writer.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

using Verdict = HandshakeStep::Verdict;

std::string command(std::initializer_list<std::string_view> argv) {
  std::string out;
  resp::Writer(out).command(std::span(argv.begin(), argv.size()));
  return out;
}

// A handshake that has come to PSYNC.
ReplicaHandshake at_psync(std::optional<HistoryPosition> resume) {
  ReplicaHandshake handshake({.listening_port = 6380, .resume = resume});
  handshake.start();
  handshake.line("+PONG");
  handshake.line("+OK");
  handshake.line("+OK");
  handshake.line("-ERR Unrecognized REPLCONF option: version");
  if (resume) handshake.line("-ERR Unrecognized REPLCONF option: rdb-channel");
  return handshake;
}

TEST(ReplicaHandshake, AsksInRedissOrder) {
  ReplicaHandshake handshake({.login = {"repl", "secret"},
                              .listening_port = 6380,
                              .announce_ip = "10.0.0.9",
                              .resume = HistoryPosition{id_of('a'), 41}});
  EXPECT_EQ(handshake.start().send, command({"PING"}));
  EXPECT_EQ(handshake.line("-NOAUTH Authentication required.").send,
            command({"AUTH", "repl", "secret"}) + command({"REPLCONF", "listening-port", "6380"}) +
                command({"REPLCONF", "ip-address", "10.0.0.9"}) +
                command({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "proxy-reads", "capa", "json-bloom",
                         "capa", "settings"}) +
                command({"REPLCONF", "version", "9.0.0", "plain-port", "0", "version", "7.4.0"}));
  EXPECT_EQ(handshake.line("+OK").send, "");
  EXPECT_EQ(handshake.line("+OK").send, "");
  EXPECT_EQ(handshake.line("+OK").send, "");
  EXPECT_EQ(handshake.line("+OK").send, "");
  EXPECT_EQ(handshake.line("+OK").send, command({"PSYNC", std::string(40, 'a'), "42"}));
}

// The answer to what a replica in strict mode says of its copy.
HandshakeStep greeted(std::string_view answer, uint64_t promised) {
  ReplicaHandshake handshake({.listening_port = 6380, .greeting = CopyGreeting{id_of('c'), promised}});
  handshake.start();
  const auto options = handshake.line("+PONG").send;
  EXPECT_TRUE(
      options.ends_with(command({"REPLCONF", "voter", std::string(40, 'c'), "epoch", std::to_string(promised)})));
  for (int i = 0; i < 3; ++i) handshake.line("+OK");
  HandshakeStep step = handshake.line(answer);
  if (!step.psync_sent) return step;
  return handshake.line("+FULLRESYNC " + std::string(40, 'd') + " 7");
}

TEST(ReplicaHandshake, FollowsNoPrimaryOfALowerEpoch) {
  const auto followed = greeted("+VOTER 7 300", 7);
  EXPECT_EQ(followed.verdict, Verdict::full_resync);
  ASSERT_TRUE(followed.upstream);
  EXPECT_EQ(followed.upstream->kind, Upstream::Kind::primary);
  EXPECT_EQ(followed.upstream->epoch, 7u);
  EXPECT_EQ(followed.upstream->marker_end, 300);
  EXPECT_EQ(greeted("+VOTER 6 300", 7).verdict, Verdict::retry_later);
  EXPECT_EQ(greeted("-NOMASTERLINK a failover is on", 0).verdict, Verdict::retry_later);
}

TEST(ReplicaHandshake, ReportsThatAnotherNodeHasItsVoterId) {
  const auto refused = greeted("-TWIN Another node has this voter ID", 0);
  EXPECT_EQ(refused.verdict, Verdict::retry_later);
  EXPECT_TRUE(refused.voter_id_taken);
}

TEST(ReplicaHandshake, FollowsAnotherServerUntilItHasPromisedAnEpoch) {
  constexpr std::string_view kUnknown = "-ERR Unrecognized REPLCONF option: voter";
  EXPECT_EQ(greeted(kUnknown, 0).upstream->kind, Upstream::Kind::other);
  EXPECT_EQ(greeted(kUnknown, 1).verdict, Verdict::retry_later);
  EXPECT_EQ(greeted("+FOLLOWER 3", 2).upstream->kind, Upstream::Kind::replica);
}

TEST(ReplicaHandshake, RecognizesTheServerOfAPartialResync) {
  const auto inferred = [](std::initializer_list<std::string_view> replies) {
    ReplicaHandshake handshake({.listening_port = 6380, .resume = HistoryPosition{id_of('a'), 41}});
    handshake.start();
    for (const std::string_view reply : {"+PONG", "+OK", "+OK"}) handshake.line(reply);
    for (const std::string_view reply : replies) handshake.line(reply);
    const HandshakeStep step = handshake.line("+CONTINUE");
    EXPECT_EQ(step.verdict, Verdict::resumed);
    return step.dialect.inferred;
  };
  constexpr std::string_view kRedis = "-ERR Unrecognized REPLCONF option: version";
  EXPECT_EQ(inferred({kRedis, "+OK"}), CommandDialect::redis_8);
  EXPECT_EQ(inferred({kRedis, "-ERR Unrecognized REPLCONF option: rdb-channel"}), CommandDialect::common);
  EXPECT_EQ(inferred({"-ERR Unrecognized REPLCONF option: plain-port"}), CommandDialect::valkey);
  EXPECT_EQ(inferred({"+OK"}), std::nullopt);
}

TEST(ReplicaHandshake, ReadsTheDialectsThatHoldfastReports) {
  const std::string id(40, 'b');
  for (const std::string& reply : {"+CONTINUE " + id, "+FULLRESYNC " + id + " 41"}) {
    const HandshakeStep step = at_psync(HistoryPosition{id_of('a'), 41}).line(reply + " 41:valkey,90:common");
    EXPECT_NE(step.verdict, Verdict::failed);
    ASSERT_TRUE(step.dialect.reported);
    EXPECT_EQ(step.dialect.reported->text_from(50), "50:valkey,90:common");
  }
}

TEST(ReplicaHandshake, AsksAReplicaToTakeOver) {
  ReplicaHandshake handshake({.listening_port = 6380, .resume = HistoryPosition{id_of('a'), 41}, .takeover = true});
  handshake.start();
  handshake.line("+PONG");
  handshake.line("+OK");
  handshake.line("+OK");
  const auto asked = handshake.line("+OK");
  EXPECT_EQ(asked.send, command({"PSYNC", std::string(40, 'a'), "42", "FAILOVER"}));
  EXPECT_TRUE(asked.psync_sent);
  const auto refused = handshake.line("-ERR PSYNC FAILOVER can't be sent to a master.");
  EXPECT_EQ(refused.verdict, Verdict::failed);
  EXPECT_TRUE(refused.psync_refused);
  EXPECT_EQ(refused.answer, "-ERR PSYNC FAILOVER can't be sent to a master.");
}

TEST(ReplicaHandshake, AsksForEverythingWithoutAHistory) {
  ReplicaHandshake handshake({.listening_port = 6380});
  handshake.start();
  handshake.line("+PONG");
  handshake.line("+OK");
  handshake.line("+OK");
  EXPECT_EQ(handshake.line("+OK").send, command({"PSYNC", "?", "-1"}));
}

TEST(ReplicaHandshake, OneOfTwoPasswordsIsEnough) {
  const access::Passwords passwords{"old", "new"};
  const auto verdict_after = [&](std::string_view first, std::string_view second) {
    ReplicaHandshake handshake({.login = {"", "", &passwords}, .listening_port = 1});
    handshake.start();
    EXPECT_TRUE(handshake.line("+PONG").send.starts_with(command({"AUTH", "old"}) + command({"AUTH", "new"})));
    EXPECT_EQ(handshake.line(first).verdict, Verdict::going_on);
    return handshake.line(second).verdict;
  };
  EXPECT_EQ(verdict_after("+OK", "-WRONGPASS invalid"), Verdict::going_on);
  EXPECT_EQ(verdict_after("-WRONGPASS invalid", "+OK"), Verdict::going_on);
  EXPECT_EQ(verdict_after("-WRONGPASS invalid", "-WRONGPASS invalid"), Verdict::failed);
}

TEST(ReplicaHandshake, OnlyPingAndAuthMustSucceed) {
  ReplicaHandshake options({.login = {"", "x"}, .listening_port = 1});
  options.start();
  options.line("+PONG");
  options.line("+OK");
  EXPECT_EQ(options.line("-ERR unknown").verdict, Verdict::going_on);
  EXPECT_EQ(options.line("-ERR unknown").verdict, Verdict::going_on);
  EXPECT_TRUE(options.line("-ERR unknown").psync_sent);

  ReplicaHandshake auth({.login = {"", "x"}, .listening_port = 1});
  auth.start();
  auth.line("+PONG");
  EXPECT_EQ(auth.line("-WRONGPASS invalid").verdict, Verdict::failed);

  ReplicaHandshake ping({.listening_port = 1});
  ping.start();
  EXPECT_EQ(ping.line("-MASTERDOWN Link with MASTER is down").verdict, Verdict::failed);
}

TEST(ReplicaHandshake, TakesAFullResync) {
  auto handshake = at_psync(std::nullopt);
  EXPECT_EQ(handshake.line("").verdict, Verdict::going_on);
  const auto step = handshake.line("+FULLRESYNC " + std::string(40, 'b') + " 1234");
  EXPECT_EQ(step.verdict, Verdict::full_resync);
  EXPECT_EQ(step.position.id, id_of('b'));
  EXPECT_EQ(step.position.offset, 1234);
}

TEST(ReplicaHandshake, TakesAContinuationWithAndWithoutANewId) {
  const HistoryPosition position{id_of('a'), 41};
  auto same = at_psync(position);
  EXPECT_EQ(same.line("+CONTINUE").verdict, Verdict::resumed);
  auto renamed = at_psync(position);
  const auto step = renamed.line("+CONTINUE " + std::string(40, 'd'));
  EXPECT_EQ(step.verdict, Verdict::resumed);
  EXPECT_EQ(step.new_id, id_of('d'));
}

TEST(ReplicaHandshake, RefusesMalformedAnswers) {
  const HistoryPosition position{id_of('a'), 41};
  for (const char* bad : {"+FULLRESYNC", "+FULLRESYNC abc 12", "+CONTINUE xyz", "+WHAT", "-ERR unknown command", "x"}) {
    auto handshake = at_psync(position);
    EXPECT_EQ(handshake.line(bad).verdict, Verdict::failed) << bad;
  }
  auto negative = at_psync(position);
  EXPECT_EQ(negative.line("+FULLRESYNC " + std::string(40, 'b') + " -5").verdict, Verdict::failed);
  auto unasked = at_psync(std::nullopt);
  EXPECT_EQ(unasked.line("+CONTINUE").verdict, Verdict::failed);
}

TEST(ReplicaHandshake, ComesBackLaterWhenToldSo) {
  for (const char* text : {"-LOADING Redis is loading the dataset in memory", "-NOMASTERLINK Can't SYNC"}) {
    auto handshake = at_psync(std::nullopt);
    EXPECT_EQ(handshake.line(text).verdict, Verdict::retry_later);
  }
}

TEST(ReplicaHandshake, DoesNotCallItselfByTheAddressThatMeansAll) {
  ReplicaHandshake handshake({.listening_port = 6380, .announce_ip = "0.0.0.0", .resume = {}});
  handshake.start();
  EXPECT_EQ(handshake.line("+PONG").send,
            command({"REPLCONF", "listening-port", "6380"}) +
                command({"REPLCONF", "capa", "eof", "capa", "psync2", "capa", "proxy-reads", "capa", "json-bloom",
                         "capa", "settings"}) +
                command({"REPLCONF", "version", "9.0.0", "plain-port", "0", "version", "7.4.0"}));
}

}  // namespace
}  // namespace holdfast::node
