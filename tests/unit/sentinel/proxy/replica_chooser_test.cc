#include "sentinel/proxy/core/replica_chooser.h"

#include <gtest/gtest.h>

#include <set>

#include "sentinel/proxy/core/saved_state.h"

namespace holdfast::sentinel::proxy {
namespace {

using Reported = link::NodeStatus::State;

// Node 0 is the primary, and nodes 1 and 2 are its replicas.
class Chooser : public ::testing::Test {
 protected:
  static Endpoint at(size_t node) { return {"node", static_cast<uint16_t>(node)}; }
  static RunId id(char digit) { return *RunId::parse(std::string(RunId::kLength, digit)); }

  void pass(Millis time = Millis(250)) {
    for (const Instant end = now + time; now < end;) {
      now += Millis(250);
      if (listing) chooser.listed(at(primary), *listing, now);
      chooser.forget_unlisted();
      for (const auto& [address, node] : chooser.nodes()) {
        link::NodeStatus& status = nodes.at(address.port);
        if (!stuck.contains(address.port)) status.offset += 10;
        chooser.asked(address, now);
        if (!silent.contains(address.port)) chooser.heard(address, status, now, now);
      }
      chooser.update(Seconds(1), now);
    }
  }
  // Returns the nodes of that many new clients, in ascending order.
  std::string place(int count) {
    std::multiset<char> chosen;
    for (; count > 0; --count) {
      const auto node = chooser.choose(now);
      if (node) chooser.add_client(*node);
      chosen.insert(node ? static_cast<char>('0' + node->port) : '-');
    }
    return {chosen.begin(), chosen.end()};
  }
  int rebalance(size_t node, Instant placed_at) {
    int moves = 0;
    for (; chooser.nodes().at(at(node)).clients > 0; ++moves) {
      const auto target = chooser.rebalance(at(node), placed_at, now);
      if (!target) break;
      chooser.remove_client(at(node));
      chooser.add_client(*target);
    }
    return moves;
  }
  Standing standing(size_t node) const { return chooser.nodes().at(at(node)).standing; }

  Instant now;
  ReplicaChooser chooser{"here", Seconds(4), 1};
  std::vector<link::NodeStatus> nodes{
      {Reported::primary, id('a')}, {Reported::replica, id('a')}, {Reported::replica, id('a')}};
  size_t primary = 0;
  std::optional<std::vector<Endpoint>> listing = std::vector{at(1), at(2)};
  std::set<size_t> silent, stuck;
};

TEST_F(Chooser, SpreadsClientsEvenIfTheyComeOneAtATime) {
  pass();
  const std::string first = place(1);
  chooser.remove_client(at(first == "1" ? 1 : 2));
  EXPECT_NE(place(1), first);
  EXPECT_EQ(place(1), first);
  EXPECT_EQ(place(4), "1122");
}

TEST_F(Chooser, PrefersItsZoneThenAnyReplicaThenThePrimary) {
  nodes[0].zone = nodes[2].zone = "here";
  pass();
  EXPECT_EQ(place(2), "22");
  nodes[2].state = Reported::unavailable;
  pass();
  EXPECT_EQ(place(2), "11");
  nodes[1].state = Reported::detached;
  pass();
  EXPECT_EQ(place(2), "00");
}

TEST_F(Chooser, TheFirstClientsWaitBrieflyForAllNodes) {
  silent = {1, 2};
  pass();
  EXPECT_EQ(place(1), "-");
  pass(ReplicaChooser::kFirstReplies);
  EXPECT_EQ(place(1), "0");
}

TEST_F(Chooser, AReplicaLeavesAtTheLimitAndReturnsAtHalfOfIt) {
  pass(Seconds(10));
  stuck = {1};
  pass(Seconds(4));
  EXPECT_EQ(standing(1), Standing::in_sync);
  pass();
  EXPECT_TRUE(chooser.must_leave(at(1), true, now));
  stuck = {};
  nodes[1].offset = nodes[0].offset - 90;
  pass();
  EXPECT_EQ(standing(1), Standing::behind);
  nodes[1].offset += 10;
  pass();
  EXPECT_EQ(standing(1), Standing::in_sync);
}

TEST_F(Chooser, WithoutAPrimaryOnlyRecentDataOfThisGroupIsServed) {
  stuck = {2};
  pass(Seconds(10));
  silent = {0};
  stuck = {1, 2};
  nodes[1].offset -= 5;
  nodes[1].state = nodes[2].state = Reported::detached;
  pass(Seconds(100));
  EXPECT_EQ(place(2), "11");
  nodes[2] = {Reported::replica, id('f'), {}, 1'000'000};
  pass();
  EXPECT_EQ(place(2), "11");
}

TEST_F(Chooser, AfterAStartWithoutAPrimaryOnlyTheNewestDataIsServed) {
  silent = {0};
  nodes[1].state = nodes[2].state = Reported::detached;
  nodes[2].offset = 1;
  pass(Seconds(2));
  EXPECT_EQ(place(2), "22");
}

TEST_F(Chooser, AFailoverMovesOnlyTheClientsOfThePromotedReplica) {
  pass(Seconds(10));
  const Instant placed_at = now;
  place(4);
  silent = {0};
  primary = 1;
  nodes[1] = {Reported::primary, id('b'), id('a'), nodes[1].offset - 30};
  pass(Seconds(1));
  EXPECT_EQ(standing(2), Standing::detached);
  EXPECT_FALSE(chooser.must_leave(at(2), false, now));
  EXPECT_EQ(rebalance(2, placed_at), 0);
  nodes[2].id = id('b');
  pass(Seconds(3));
  EXPECT_EQ(rebalance(1, placed_at), 2);
}

TEST_F(Chooser, OnlyClientsThatCameWhileAReplicaWasAwayMoveToIt) {
  silent = {2};
  pass(Seconds(5));
  const Instant placed_at = now;
  place(10);
  silent = {};
  pass();
  EXPECT_EQ(rebalance(1, placed_at), 0);
  pass(ReplicaChooser::kSettled);
  EXPECT_EQ(rebalance(1, now), 0);
  EXPECT_EQ(rebalance(1, placed_at), 5);
}

TEST_F(Chooser, ClientsLeaveASilentNodeOnlyForABetterOne) {
  pass();
  silent = {0, 1, 2};
  pass(Seconds(2));
  EXPECT_FALSE(chooser.must_leave(at(1), false, now));
  silent = {1, 2};
  pass();
  EXPECT_TRUE(chooser.must_leave(at(1), false, now));
  EXPECT_FALSE(chooser.must_leave(at(1), true, now));
}

TEST_F(Chooser, NewClientsAvoidASilentReplicaBeforeItIsDown) {
  pass();
  chooser.asked(at(1), now);
  now += ReplicaChooser::kLate;
  EXPECT_EQ(place(2), "22");
}

TEST_F(Chooser, NoClientIsMovedToASilentNodeThatIsNotDownYet) {
  pass();
  place(2);
  nodes[1].state = nodes[2].state = Reported::detached;
  pass();
  chooser.asked(at(0), now);
  now += ReplicaChooser::kLate;
  EXPECT_EQ(rebalance(1, now), 0);
  pass();
  EXPECT_EQ(rebalance(1, now), 1);
}

TEST_F(Chooser, SlowReadsDoNotSpillOverToThePrimary) {
  pass();
  silent = {1, 2};
  pass(Seconds(2));
  chooser.runs_slow_read(at(1), now);
  pass();
  EXPECT_EQ(place(1), "1");
  EXPECT_FALSE(chooser.must_leave(at(1), false, now));
  pass(Seconds(1));
  EXPECT_EQ(place(1), "0");
}

TEST_F(Chooser, OnlyALaterQuestionShowsWhetherANodeHasSurvived) {
  pass();
  const Instant lost_at = now + Millis(1);
  EXPECT_EQ(chooser.survived(at(1), lost_at), std::nullopt);
  pass();
  EXPECT_EQ(chooser.survived(at(1), lost_at), true);
  chooser.failed(at(1), false, now);
  EXPECT_EQ(chooser.survived(at(1), lost_at), false);
}

TEST_F(Chooser, NodesAreForgottenOnlyWhileSentinelsRespond) {
  pass();
  listing.reset();
  pass(Seconds(100));
  EXPECT_EQ(place(2), "12");
  listing = std::vector{at(1)};
  pass(ReplicaChooser::kForgetAfter + Seconds(1));
  EXPECT_TRUE(chooser.must_leave(at(2), false, now));
  chooser.remove_client(at(2));
  pass();
  EXPECT_FALSE(chooser.nodes().contains(at(2)));
}

TEST_F(Chooser, ANewProcessKnowsWhichReplicaIsBehind) {
  stuck = {1};
  pass(Seconds(10));
  Fields saved;
  chooser.describe(saved);
  const std::string text = saved.take_text();
  Fields fields(text);
  ReplicaChooser next("", Seconds(4), 2);
  next.describe(fields);
  ASSERT_TRUE(fields.result());
  next.heard(at(1), nodes[1], now, now);
  next.update(Seconds(1), now);
  EXPECT_TRUE(next.must_leave(at(1), false, now));
  EXPECT_EQ(next.choose(now), at(2));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
