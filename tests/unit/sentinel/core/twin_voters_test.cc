// Nodes that report the voter ID of another, because they were started from a copy of its directory.
#include <gmock/gmock.h>

#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

// The primary and the first replica are the voters, so fencing either is enough for a failover.
struct TwinVoters : testing::Test, StrictHarness {
  TwinVoters() {
    nodes[kPrimary].record = record_of(4, 3, {id('1'), id('2')}, kKeepers);
    server(kReplica2).link_up = false;
    tell();
  }
  void start_copy_of(const Endpoint& original) {
    server(kReplica2).run_id = std::string(40, '9');
    nodes[kReplica2].copy = nodes[original].copy;
    tell();
  }
  void lose_both_voters() {
    kill(kReplica1);
    kill_primary();
  }
  bool promotes(const Endpoint& node) {
    return run_until([&] { return current() == node; }, 20s);
  }
};

TEST_F(TwinVoters, ACopyDoesNotStandInForAnUnreachableReplica) {
  begin();
  lose_both_voters();
  start_copy_of(kReplica1);
  EXPECT_FALSE(promotes(kReplica2));
  EXPECT_EQ(times_noticed("+duplicate-voter slave 10.0.0.3"), 1u);
  server(kReplica1).run_id = std::string(40, '8');
  server(kReplica1).refuses = server(kReplica1).link_up = false;
  EXPECT_TRUE(promotes(kReplica1)) << "the original keeps its ID across a restart";
  EXPECT_THAT(orders, testing::Not(testing::Contains(testing::StartsWith("10.0.0.3 FENCE"))));
}

TEST_F(TwinVoters, ACopyOfThePrimaryIsPromotedOnlyWithAcceptLoss) {
  begin();
  lose_both_voters();
  start_copy_of(kPrimary);
  EXPECT_FALSE(promotes(kReplica2));
  perform(core.failover("mymaster", {.target = kReplica2, .accepts_loss = true}, now).actions);
  EXPECT_TRUE(promotes(kReplica2));
}

TEST_F(TwinVoters, AReplicaThatHasMovedVotesOnceItsFormerAddressIsForgotten) {
  begin();
  lose_both_voters();
  start_copy_of(kReplica1);
  EXPECT_FALSE(promotes(kReplica2));
  const auto quorum = core.check_quorum("mymaster");
  EXPECT_THAT(quorum ? *quorum : quorum.error().text, testing::HasSubstr("SENTINEL FORGET mymaster 10.0.0.2 6379"));
  perform(core.forget("mymaster", kReplica1.host, "6379", now).actions);
  EXPECT_TRUE(promotes(kReplica2));
}

TEST_F(TwinVoters, AReplicaThatHasMovedVotesOnceThePrimaryHasAdmittedIt) {
  begin();
  kill(kReplica1);
  start_copy_of(kReplica1);
  server(kReplica2).link_up = true;
  run_for(2s);
  kill_primary();
  EXPECT_TRUE(promotes(kReplica2));
}

TEST_F(TwinVoters, ACopyThatRanBesideItsOriginalDoesNotInheritTheId) {
  start_copy_of(kReplica1);
  begin();
  nodes[kReplica1].copy = id('8');
  tell();
  kill_primary();
  EXPECT_FALSE(promotes(kReplica2));
}

TEST_F(TwinVoters, TwinsThatWereNeverSeenInUseAreBothFencedAndTheNewerIsPromoted) {
  server(kReplica1).link_up = false;
  nodes[kReplica1].position.offset = 900;
  start_copy_of(kReplica1);
  begin();
  kill_primary();
  EXPECT_TRUE(promotes(kReplica2));
  EXPECT_THAT(orders, testing::Contains(testing::StartsWith("10.0.0.2 FENCE")));
}

TEST_F(TwinVoters, OneOfThoseTwinsIsNotEnough) {
  server(kReplica1).link_up = false;
  start_copy_of(kReplica1);
  begin();
  lose_both_voters();
  EXPECT_FALSE(promotes(kReplica2));
}

TEST_F(TwinVoters, TwinsAreNotTwoVoters) {
  nodes[kPrimary].record = kRecord;
  server(kReplica1).link_up = false;
  start_copy_of(kReplica1);
  begin();
  kill_primary();
  run_for(20s);
  EXPECT_EQ(current(), kPrimary);
  const auto candidates = core.candidates("mymaster", now);
  for (const CandidateVerdict& each : *candidates) EXPECT_NE(each.verdict, "chosen");
}

}  // namespace
}  // namespace holdfast::sentinel::test
