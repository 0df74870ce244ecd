// A sentinel only polls a process until it knows that the process belongs to its group.
#include "sentinel/core/observation/affiliation.h"
#include "tests/unit/sentinel/core/harness.h"
#include "tests/unit/sentinel/core/identity_lines.h"
#include "tests/unit/sentinel/core/part.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

struct UnlinkedFollower : Part {
  static constexpr uint32_t kOwnEntry = 1, kOtherEntry = 2;

  UnlinkedFollower() {
    p.joined.emplace().entries = {kOwnEntry};
    p.group.joined = true;
    p.group.id = id('6');
    p.tenure.branch = id('7');
    p.decision.kind = Decision::Kind::keep;
    follower.command.state = Link::State::up;
    follower.affiliation.set_listed(false);
    follower.identified = follower.info_current = true;
    follower.info_at = now;
    server.follows = kPrimary;
    server.link_up = false;
  }

  bool gets_order_with(uint32_t entry) {
    server.more = identity_lines(
        "replica",
        {.run = id('9'), .role = Identity::Role::replica, .group = p.group.id, .name = p.name, .entries = {entry}});
    follower.info = parse_info(server.info(), false);
    Step step(shared, now);
    note_affiliation(step, p, follower);
    GroupOrders(connections).give(step, p);
    return follower.has_requests(Request::Kind::name_group);
  }

  Node& follower = *(p.replicas[kReplica1] = new_node(kReplica1, now));
  FakeServer server;
  Connections connections;
};

TEST_F(UnlinkedFollower, IsKnownByItsEntriesAfterARestart) {
  server.link_down_seconds = -1;
  EXPECT_FALSE(gets_order_with(kOtherEntry));
  EXPECT_TRUE(follower.affiliation.is_stranger());
  EXPECT_TRUE(gets_order_with(kOwnEntry));
}

TEST_F(UnlinkedFollower, GetsNoOrderThatCouldEndItsNextHold) {
  EXPECT_FALSE(gets_order_with(kOtherEntry));
  EXPECT_FALSE(follower.affiliation.is_stranger()) << "a failover must still move it if the group has new entries";
  server.link_up = true;
  EXPECT_TRUE(gets_order_with(kOtherEntry));
}

struct UnidentifiedNode : testing::Test, UsualHarness {
  UnidentifiedNode() {
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) server(node).history = id('d').str();
    run_for(15s);
  }
  void replace_with_stranger(const Endpoint& address) {
    FakeServer& node = server(address);
    node.history = id('e').str();
    node.is_primary = true;
    node.replicas = {{"10.7.0.2", 6379}};
    disconnect(address);
  }
  void order_failover() {
    auto outcome = core.failover("mymaster", {.target = kReplica1}, now);
    ASSERT_TRUE(outcome.result);
    perform(std::move(outcome.actions));
    run_for(300ms);
  }
};

TEST_F(UnidentifiedNode, AStrangersScriptIsNotKilled) {
  replace_with_stranger(kReplica2);
  server(kReplica2).ping = Reply::error("BUSY Redis is busy running a script.");
  run_for(3s);
  EXPECT_EQ(server(kReplica2).count(Request::Kind::script_kill), 0U);
}

TEST_F(UnidentifiedNode, AHandoverWaitsUntilItsDeadlineForInfoOnANewConnection) {
  server(kPrimary).silent = true;
  disconnect(kPrimary);
  order_failover();
  run_for(2500ms);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::hand_over), 0U);
  wake(kPrimary);
  run_for(5ms);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::hand_over), 1U) << testing::PrintToString(notices);
  EXPECT_EQ(core.primary_address("mymaster"), kReplica1);
}

TEST_F(UnidentifiedNode, TheWaitForInfoDoesNotShortenTheHandover) {
  server(kPrimary).on_failover = FakeServer::OnFailover::hangs;
  server(kPrimary).silent = true;
  disconnect(kPrimary);
  order_failover();
  run_for(2s);
  wake(kPrimary);
  run_for(2900ms);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::hand_over), 1U);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::keep_role), 0U);
  run_for(200ms);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::keep_role), 1U);
}

TEST_F(UnidentifiedNode, APrimaryThatNeverRepliesIsReplacedWithoutAHandover) {
  server(kPrimary).silent = true;
  disconnect(kPrimary);
  order_failover();
  run_for(3s);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::hand_over), 0U);
  EXPECT_EQ(server(kPrimary).count(Request::Kind::keep_role), 0U);
  EXPECT_EQ(core.primary_address("mymaster"), kReplica1);
}

TEST_F(UnidentifiedNode, AStrangerAtTheTargetsAddressDoesNotCompleteAHandover) {
  server(kPrimary).on_failover = FakeServer::OnFailover::hangs;
  order_failover();
  replace_with_stranger(kReplica1);
  run_for(4s);
  EXPECT_EQ(server(kReplica1).count(Request::Kind::change_role), 0U);
  EXPECT_NE(core.primary_address("mymaster"), kReplica1);
}

}  // namespace
}  // namespace holdfast::sentinel::test
