// A group in strict mode in which several voters have lost their votes: when it recovers, and what an operator is told.
#include <gmock/gmock.h>

#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

// All three nodes have lost their power.
struct StrictRecovery : testing::Test, StrictHarness {
  void SetUp() override {
    begin();
    set("newest-data-timeout", "30000");
    kill(kReplica1);
    kill(kReplica2);
    kill_primary();
    run_for(3s);
  }
  void set(const std::string& option, const std::string& value) {
    const std::string words[] = {option, value};
    auto outcome = core.set("mymaster", words, now);
    ASSERT_TRUE(outcome.result);
    perform(std::move(outcome.actions));
  }
  void come_back(const Endpoint& address, char new_id, holdfast::DataPosition position, const RunId& former) {
    nodes[address] = {.copy = id(new_id),
                      .state = address == kPrimary ? "starting" : "following",
                      .promised = 4,
                      .position = position,
                      .identity = "strict_former_copies:" + former.str() + "\r\nstrict_complete_until:86400\r\n"};
    server(address).run_id = id(new_id).str();
    server(address).refuses = false;
    tell();
  }
  void replicas_come_back() {
    come_back(kReplica1, '5', {4, 900}, kVoters[1]);
    come_back(kReplica2, '6', {4, 950}, kVoters[2]);
  }
  bool has_elected() const { return noticed("+promoted-slave"); }
  std::string advice() const { return core.view("mymaster", now)->strict->missing; }
  Result<> accept_loss(const Endpoint& target) {
    auto outcome = core.failover("mymaster", {.target = target, .accepts_loss = true}, now);
    perform(std::move(outcome.actions));
    return outcome.result;
  }
};

TEST_F(StrictRecovery, TheNewestIsPromotedAsSoonAsAllAreBack) {
  replicas_come_back();
  run_for(10s);
  EXPECT_FALSE(noticed("+try-failover")) << "an election could not succeed";
  come_back(kPrimary, '4', {4, 800}, kVoters[0]);
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  EXPECT_EQ(current(), kReplica2);
  EXPECT_EQ(nodes[kReplica2].record->voters, std::vector{id('6')}) << "the others are missing some of its writes";
  EXPECT_EQ(nodes[kReplica2].record->keepers, kKeepers);
}

TEST_F(StrictRecovery, AllNodesWithTheNewestDataBecomeVoters) {
  replicas_come_back();
  come_back(kPrimary, '4', {4, 950}, kVoters[0]);
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  EXPECT_EQ(nodes[current()].record->voters, (std::vector{id('4'), id('6')}));
}

TEST_F(StrictRecovery, AMajorityWaitsForNewestDataTimeout) {
  replicas_come_back();
  run_for(29s);
  EXPECT_FALSE(has_elected());
  EXPECT_THAT(advice(), HasSubstr("2 of the 3 voters are back"));
  EXPECT_THAT(advice(), HasSubstr("recovers by itself when the other voters are back, or in "));
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 4s));
  EXPECT_EQ(current(), kReplica2);
  EXPECT_EQ(nodes[kReplica2].record->voters, std::vector{id('6')});
}

TEST_F(StrictRecovery, ANodeThatHasLostItsFilesIsNotWaitedFor) {
  replicas_come_back();
  come_back(kPrimary, '4', {0, 0}, kVoters[0]);
  nodes[kPrimary].identity.clear();
  tell();
  run_for(10s);
  EXPECT_FALSE(has_elected()) << "its files may have been repaired";
  EXPECT_THAT(advice(), HasSubstr("without the data of a node whose files were changed"));
  server(kPrimary).keys = 0;
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  EXPECT_EQ(current(), kReplica2);
}

// Each order of another sentinel to a stand-in ends with CLIENT KILL.
TEST_F(StrictRecovery, AClosedConnectionDoesNotPostponeIt) {
  replicas_come_back();
  for (int i = 0; i < 7; ++i) {
    run_for(4s);
    disconnect(kReplica1);
  }
  EXPECT_TRUE(run_until([&] { return has_elected(); }, 6s));
}

TEST_F(StrictRecovery, TheNewestIsAwaitedIfItIsCutOffAfterItsFence) {
  replicas_come_back();
  come_back(kPrimary, '4', {4, 800}, kVoters[0]);
  // The first replica replies late, and by then the others are known to be a majority that needs no further node.
  auto& orders_of_slow_node = server(kReplica1).strict_orders;
  const auto obey = std::exchange(orders_of_slow_node, [](const Request& request) {
    return request.kind == Request::Kind::fence ? std::optional(std::vector{Reply::error("TRYAGAIN")}) : std::nullopt;
  });
  ASSERT_TRUE(run_until([&] { return nodes[kReplica2].state == "fenced"; }, 2s));
  // It returns without the writes that it had when it was fenced.
  come_back(kReplica2, '7', {4, 850}, kVoters[2]);
  disconnect(kReplica2);
  orders_of_slow_node = obey;
  run_for(500ms);
  EXPECT_FALSE(has_elected());
}

TEST_F(StrictRecovery, ANodeWithOlderDataIsNotWaitedFor) {
  replicas_come_back();
  come_back(kPrimary, '4', {4, 940}, id('9'));
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  EXPECT_EQ(current(), kReplica2);
}

// It has changed its voter ID, and crashed before a record named the new one.
TEST_F(StrictRecovery, ANodeOutsideTheRecordIsPromotedIfItHasTheNewestData) {
  replicas_come_back();
  come_back(kPrimary, '4', {4, 960}, id('9'));
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  EXPECT_EQ(current(), kPrimary);
  EXPECT_EQ(nodes[kPrimary].record->voters, std::vector{id('4')});
}

TEST_F(StrictRecovery, ANodeOutsideTheRecordIsNotWaitedForIfItCrashedInAFullSync) {
  replicas_come_back();
  come_back(kPrimary, '4', {0, 960}, id('9'));
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  EXPECT_EQ(current(), kReplica2);
}

TEST_F(StrictRecovery, ANodeOutsideTheRecordDoesNotMakeAMajority) {
  come_back(kReplica1, '5', {4, 900}, kVoters[1]);
  come_back(kReplica2, '6', {4, 950}, id('8'));
  come_back(kPrimary, '4', {4, 960}, id('9'));
  run_for(60s);
  EXPECT_FALSE(has_elected());
}

TEST(PossibleLoss, ALaterOneIncludesAnEarlierOneThatIsStillShown) {
  constexpr int64_t kTime = 1'700'000'000;
  const PossibleLoss first{5, kTime - 9, kTime};
  EXPECT_EQ(combined({}, first).since, first.since);
  EXPECT_EQ(combined(first, {}).since, first.since);
  EXPECT_EQ(combined(first, {6, kTime + 50, kTime + 60}).since, first.since);
  EXPECT_EQ(combined({6, kTime + 50, kTime + 60}, first).epoch, 6);
  EXPECT_EQ(combined(first, {6, kTime + 50, kTime + PossibleLoss::kShownSeconds}).since, kTime + 50);
}

TEST_F(StrictRecovery, AMinorityWaitsForAnOperator) {
  come_back(kReplica1, '5', {4, 900}, kVoters[1]);
  come_back(kReplica2, '6', {0, 950}, kVoters[2]);  // Its AOF is from before a full sync.
  run_for(60s);
  EXPECT_FALSE(has_elected());
  EXPECT_THAT(advice(), HasSubstr("ACCEPT-LOSS"));
  EXPECT_TRUE(accept_loss(kReplica1));
}

TEST_F(StrictRecovery, ACopyDoesNotStandInForAVoterThatMayBeRunning) {
  come_back(kReplica1, '5', {4, 900}, kVoters[0]);
  come_back(kReplica2, '6', {4, 950}, kVoters[2]);
  run_for(60s);
  EXPECT_FALSE(has_elected());
}

TEST_F(StrictRecovery, AnOptionLeavesTheDecisionToAnOperator) {
  set("auto-accept-loss", "no");
  replicas_come_back();
  come_back(kPrimary, '4', {4, 800}, kVoters[0]);
  run_for(60s);
  EXPECT_FALSE(has_elected());
  EXPECT_THAT(advice(), HasSubstr("auto-accept-loss is off"));
  set("auto-accept-loss", "yes");
  EXPECT_TRUE(run_until([&] { return has_elected(); }, 2s));
}

TEST_F(StrictRecovery, NoCommandIsOfferedThatWouldBeRefused) {
  EXPECT_THAT(advice(), Not(HasSubstr("ACCEPT-LOSS"))) << "no node can be reached";
  replicas_come_back();
  run_for(3s);
  EXPECT_THAT(advice(), HasSubstr("ACCEPT-LOSS"));
  kill(kPeer1);
  kill(kPeer2);
  run_for(3s);
  EXPECT_THAT(advice(), Not(HasSubstr("ACCEPT-LOSS")));
  EXPECT_FALSE(accept_loss(kReplica2));
}

TEST_F(StrictRecovery, AcceptLossCancelsAnElectionThatCannotSucceed) {
  replicas_come_back();
  come_back(kPrimary, '4', {4, 800}, kVoters[0]);
  server(kPrimary).strict_orders = [](const Request& request) -> std::optional<std::vector<Reply>> {
    if (request.kind != Request::Kind::fence) return std::nullopt;
    return {{Reply::error("TRYAGAIN")}};
  };
  ASSERT_TRUE(run_until([&] { return noticed("+elected-leader"); }, 2s));
  kill(kPrimary);
  ASSERT_TRUE(accept_loss(kReplica2));
  EXPECT_TRUE(run_until([&] { return current() == kReplica2; }, 2s));
}

TEST_F(StrictRecovery, EachPossibleLossIsAnnouncedOnce) {
  replicas_come_back();
  come_back(kPrimary, '4', {4, 800}, kVoters[0]);
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  nodes[kReplica2].identity = fmt::format(
      "strict_loss_epoch:{}\r\nstrict_loss_since:90000\r\nstrict_loss_time:90060\r\n", nodes[kReplica2].promised);
  nodes[kReplica1].identity += fmt::format(
      "strict_loss_epoch:{}\r\nstrict_loss_since:86400\r\nstrict_loss_time:90060\r\n", nodes[kReplica2].promised);
  tell();
  run_for(10s);
  EXPECT_EQ(times_noticed("+possible-loss"), 1);
  EXPECT_EQ(describe(core.view("mymaster", now)->strict->loss),
            "Writes since 1970-01-02 00:00:00 UTC may have been lost in a crash of several nodes, from which the group "
            "recovered at 1970-01-02 01:01:00 UTC");
}

TEST_F(StrictRecovery, ALossDoesNotDateFromTheCrashOfANodeThatWasNoVoter) {
  replicas_come_back();
  come_back(kPrimary, '4', {3, 100}, id('9'));
  ASSERT_TRUE(run_until([&] { return has_elected(); }, 2s));
  nodes[kReplica1].identity.clear();
  tell();
  run_for(10s);
  nodes[kReplica2].identity = fmt::format(
      "strict_loss_epoch:{}\r\nstrict_loss_since:90000\r\nstrict_loss_time:90060\r\n", nodes[kReplica2].promised);
  tell();
  run_for(10s);
  EXPECT_EQ(core.view("mymaster", now)->strict->loss.since, 90000);
}

}  // namespace
}  // namespace holdfast::sentinel::test
