// Addresses are used again: a node at a replica's address that belongs to another group by now.
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

const std::string kOurs(40, 'd'), kTheirs(40, 'e');
const Endpoint kTheirPrimary{"10.7.0.1", 6379};
const Endpoint kTheirReplica{"10.7.0.2", 6379};

struct Reused : UsualHarness {
  Reused() {
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) server(node).history = kOurs;
    run_for(15s);
  }
  // Another process at replica 2's address.
  void take_over(bool as_primary) {
    FakeServer& node = server(kReplica2);
    node.history = kTheirs;
    node.is_primary = as_primary;
    node.follows = kTheirPrimary;
    if (as_primary) node.replicas = {kTheirReplica};
    disconnect(kReplica2);
    run_for(1s);
    node.received.clear();
  }
  LinkId pubsub_of(const Endpoint& node) const {
    for (const auto& [link, target] : links) {
      if (target == std::pair(node, LinkKind::pubsub)) return link;
    }
    return 0;
  }
  void hear(const Endpoint& node, const std::string& text) { perform(core.hello_on_link(pubsub_of(node), text, now)); }
};

TEST(JoinedOthers, AReplicaOfAnotherPrimaryIsNotTakenFromIt) {
  Reused harness;
  harness.take_over(false);
  harness.run_for(60s);
  EXPECT_EQ(harness.server(kReplica2).count(Request::Kind::change_role), 0u);
  EXPECT_FALSE(harness.noticed("+fix-slave-config"));
}

TEST(JoinedOthers, AnotherGroupsPrimaryIsNotConverted) {
  Reused harness;
  harness.take_over(true);
  harness.run_for(60s);
  EXPECT_EQ(harness.server(kReplica2).count(Request::Kind::change_role), 0u);
  EXPECT_FALSE(harness.noticed("+convert-to-slave"));
}

TEST(JoinedOthers, AFailoverLeavesItAlone) {
  Reused harness;
  harness.take_over(false);
  harness.kill(kPrimary);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+failover-end"); }, 70s));
  EXPECT_TRUE(harness.noticed("+switch-master mymaster 10.0.0.1 6379 10.0.0.2 6379"));
  harness.run_for(60s);
  EXPECT_EQ(harness.server(kReplica2).count(Request::Kind::change_role), 0u);
}

TEST(JoinedOthers, AFailoverAsksWhoIsThereBeforeItMovesANode) {
  Reused harness;
  harness.kill(kPrimary);
  harness.run_for(900ms);
  harness.kill(kReplica2);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+switch-master"); }, 900ms));
  harness.server(kReplica2).refuses = false;
  harness.take_over(true);
  harness.run_for(60s);
  EXPECT_FALSE(harness.noticed("+sdown slave 10.0.0.3:6379")) << "it was away for a moment only";
  EXPECT_TRUE(harness.server(kReplica2).is_primary);
}

TEST(JoinedOthers, NorIsANodeCorrectedBeforeItIsAsked) {
  Reused harness;
  FakeServer& node = harness.server(kReplica2);
  node.follows = {"10.0.0.77", 6379};
  const size_t asked = node.count(Request::Kind::info);
  ASSERT_TRUE(harness.run_until([&] { return node.count(Request::Kind::info) > asked; }, 15s));
  harness.run_for(7300ms);
  node.silent = true;  // we close the connection, and who accepts the next one does not answer yet
  harness.run_for(850ms);
  EXPECT_EQ(node.count(Request::Kind::change_role), 0u);
  node.silent = false;
  harness.take_over(false);
  harness.run_for(60s);
  EXPECT_EQ(node.count(Request::Kind::change_role), 0u);
}

// Their first replica comes a little later.
TEST(JoinedOthers, APrimaryThatIsNewThereHasTimeToBeFollowed) {
  Reused harness;
  FakeServer& node = harness.server(kReplica2);
  node.run_id = std::string(40, '1');
  harness.run_for(12s);
  node.run_id = std::string(40, '2');
  node.history = kTheirs;
  node.is_primary = true;
  harness.disconnect(kReplica2);
  harness.run_for(25s);
  node.replicas = {kTheirReplica};
  harness.run_for(60s);
  EXPECT_EQ(node.count(Request::Kind::change_role), 0u);
}

TEST(JoinedOthers, TheTwoGroupsSentinelsDoNotFindEachOther) {
  Reused harness;
  harness.take_over(false);
  harness.run_for(10s);
  EXPECT_EQ(harness.server(kReplica2).count(Request::Kind::publish_hello), 0u);
  harness.hear(kReplica2, "10.7.0.9,26379," + id('9').str() + ",70,mymaster,10.7.0.1,6379,70");
  EXPECT_FALSE(harness.noticed("+sentinel "));
  EXPECT_FALSE(harness.noticed("+switch-master"));
  harness.hear(kReplica1, "10.0.1.9,26379," + id('9').str() + ",4,mymaster,10.0.0.1,6379,0");
  EXPECT_TRUE(harness.noticed("+sentinel ")) << "of our own nodes it is believed";
}

TEST(JoinedOthers, NorWhileItsOwnGroupFailsOver) {
  Reused harness;
  harness.take_over(false);
  harness.server(kReplica2).link_up = false;  // their primary died
  harness.run_for(60s);
  harness.server(kReplica2).is_primary = true;
  harness.run_for(60s);
  EXPECT_EQ(harness.server(kReplica2).count(Request::Kind::change_role), 0u);
  EXPECT_EQ(harness.server(kReplica2).count(Request::Kind::publish_hello), 0u);
}

// Its first sync takes long: until then it has neither their data nor a link to them.
TEST(JoinedOthers, NorOneThatWaitsForTheirData) {
  Reused harness;
  FakeServer& node = harness.server(kReplica2);
  node.run_id = std::string(40, '1');
  harness.run_for(12s);
  node.run_id = std::string(40, '2');
  node.keys = 0;
  node.link_up = false;
  harness.take_over(false);
  harness.hear(kReplica2, "10.7.0.9,26379," + id('9').str() + ",70,mymaster,10.7.0.1,6379,70");
  harness.run_for(25s);
  node.more = "master_sync_in_progress:1\r\n";
  harness.run_for(60s);
  node.more.clear();
  node.link_up = true;  // they have no data themselves
  harness.run_for(60s);
  EXPECT_EQ(node.count(Request::Kind::change_role), 0u);
  EXPECT_EQ(node.count(Request::Kind::publish_hello), 0u);
  EXPECT_FALSE(harness.noticed("+sentinel "));
}

TEST(JoinedOthers, AReplicaOfOursThatWaitsForNobodyIsMovedInTheEnd) {
  Reused harness;
  FakeServer& node = harness.server(kReplica2);
  node.run_id = std::string(40, '1');
  harness.run_for(12s);
  node.run_id = std::string(40, '2');
  node.keys = 0;
  node.link_up = false;
  harness.take_over(false);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+fix-slave-config"); }, 60s));
}

TEST(JoinedOthers, AnOldPrimaryThatReturnsWithAnotherHistoryIsOursStill) {
  Reused harness;
  harness.take_over(true);
  harness.server(kReplica2).replicas.clear();  // nobody follows it
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+convert-to-slave"); }, 30s));
  EXPECT_EQ(harness.server(kReplica2).last(Request::Kind::change_role)->target, kPrimary);
}

// The primary's process is gone, and a node of another group answers at its address before that counts as down.
struct ReusedPrimary : Reused {
  ReusedPrimary() {
    server(kPrimary).run_id = std::string(40, '1');
    run_for(12s);
  }
  void take_over(const std::function<void(FakeServer&)>& change) {
    FakeServer& node = server(kPrimary);
    node.run_id = std::string(40, '2');
    node.history = kTheirs;
    node.replicas.clear();
    change(node);
    for (const Endpoint& replica : {kReplica1, kReplica2}) server(replica).link_up = false;
    node.received.clear();
    disconnect(kPrimary);
  }
  // `alone`: nobody follows the node. Then it has 30 s to show whose it is.
  void expect_successor_at_once(bool alone = false) {
    ASSERT_TRUE(run_until([&] { return noticed("+switch-master"); }, 300ms));
    run_for(alone ? 25s : 60s);
    EXPECT_EQ(server(kPrimary).count(Request::Kind::change_role), 0u);
    EXPECT_EQ(server(kPrimary).count(Request::Kind::publish_hello), 0u);
    EXPECT_EQ(times_noticed("+switch-master"), 1u);
    EXPECT_FALSE(noticed("+slave slave 10.7.0.2:6379")) << "their replica is not ours";
  }
  // As a primary that has loaded a dump: it goes on from the history of that.
  static void with_their_dump(FakeServer& node) { node.more = "master_replid2:" + std::string(40, '9') + "\r\n"; }
  void as_replica(FakeServer& node) const {
    node.is_primary = false;
    node.follows = kTheirPrimary;
  }
};

TEST(ReusedPrimaryAddress, AReplicaOfAnotherGroupIsNotOurPrimary) {
  ReusedPrimary harness;
  harness.take_over([&](FakeServer& node) { harness.as_replica(node); });
  harness.expect_successor_at_once();
  EXPECT_TRUE(harness.noticed("+address-reused master mymaster 10.0.0.1 6379"));
}

TEST(ReusedPrimaryAddress, NorOneThatWaitsForItsFirstData) {
  ReusedPrimary harness;
  harness.take_over([&](FakeServer& node) {
    harness.as_replica(node);
    node.keys = 0;
    node.link_up = false;
  });
  harness.expect_successor_at_once();
}

TEST(ReusedPrimaryAddress, NorAPrimaryWithAnotherGroupsData) {
  ReusedPrimary harness;
  harness.take_over(ReusedPrimary::with_their_dump);
  harness.expect_successor_at_once(true);
}

// This sentinel was cut off while the primary restarted, followed its successor, and was promoted again.
TEST(ReusedPrimaryAddress, ALaterConfigurationThatNamesTheAddressEndsTheDoubt) {
  ReusedPrimary harness;
  for (const Endpoint& replica : {kReplica1, kReplica2}) harness.kill(replica);
  harness.take_over(ReusedPrimary::with_their_dump);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+address-reused"); }, 1s));
  const std::string hello = "10.0.1.1,26379," + id('b').str() + ",7,mymaster,10.0.0.1,6379,7";
  harness.perform(harness.core.hello_published(hello, harness.now));
  harness.run_for(3s);
  EXPECT_TRUE(harness.noticed("-sdown master"));
  EXPECT_GT(harness.server(kPrimary).count(Request::Kind::publish_hello), 0u);
}

// It may be an old primary of ours that was restarted twice while we could not see it.
TEST(ReusedPrimaryAddress, ANodeThatNobodyFollowsIsOursInTheEnd) {
  ReusedPrimary harness;
  harness.take_over(ReusedPrimary::with_their_dump);
  harness.run_for(60s);
  EXPECT_FALSE(harness.server(kPrimary).is_primary);
}

TEST(ReusedPrimaryAddress, NorAPrimaryThatStrangersFollow) {
  ReusedPrimary harness;
  harness.take_over([](FakeServer& node) { node.replicas = {kTheirReplica}; });
  harness.expect_successor_at_once();
}

TEST(ReusedPrimaryAddress, WhatTheirSentinelsPublishThereIsNotBelieved) {
  ReusedPrimary harness;
  harness.server(kReplica1).refuses = harness.server(kReplica2).refuses = true;
  for (const Endpoint& replica : {kReplica1, kReplica2}) harness.disconnect(replica);
  harness.take_over([&](FakeServer& node) { harness.as_replica(node); });
  harness.run_for(1s);
  harness.hear(kPrimary, "10.7.0.9,26379," + id('9').str() + ",70,mymaster,10.7.0.1,6379,70");
  EXPECT_FALSE(harness.noticed("+sentinel "));
  EXPECT_FALSE(harness.noticed("+switch-master"));
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::publish_hello), 0u);
}

TEST(ReusedPrimaryAddress, AfterTheFailoverANodeWithAnotherHistoryHasTimeToBeFollowed) {
  ReusedPrimary harness;
  harness.kill(kPrimary);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+failover-end"); }, 10s));
  harness.server(kPrimary).refuses = false;
  harness.take_over(ReusedPrimary::with_their_dump);
  harness.run_for(25s);
  harness.server(kPrimary).replicas = {kTheirReplica};
  harness.run_for(60s);
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::change_role), 0u);
}

// A Holdfast node with an append-only file cannot continue its history, but names it.
TEST(ReusedPrimaryAddress, AnAppendOnlyFileSaysWhoseDataItHas) {
  ReusedPrimary harness;
  harness.take_over([](FakeServer& node) { node.more = "loaded_replid:" + kTheirs + "\r\n"; });
  harness.expect_successor_at_once(true);
  ReusedPrimary restarted;
  restarted.take_over([](FakeServer& node) { node.more = "loaded_replid:" + kOurs + "\r\n"; });
  restarted.run_for(60s);
  EXPECT_FALSE(restarted.noticed("+sdown master"));
}

// An operator has moved the node, and the last INFO is of before.
TEST(ReusedPrimaryAddress, WhoseSentinelsMeetAtANodeThatHasMovedStayApart) {
  Reused harness;
  harness.run_for(9s);
  FakeServer& node = harness.server(kReplica2);
  node.history = kTheirs;
  node.follows = kTheirPrimary;
  harness.hear(kReplica2, "10.7.0.9,26379," + id('9').str() + ",70,mymaster,10.7.0.1,6379,70");
  harness.hear(kReplica1, "10.7.0.9,26379," + id('9').str() + ",70,mymaster,10.7.0.1,6379,70");
  EXPECT_FALSE(harness.noticed("+sentinel "));
  EXPECT_FALSE(harness.noticed("+switch-master"));
  EXPECT_EQ(harness.core.current_epoch(), Epoch{4});
}

// As operators' programs start nodes: as a primary without data, which is then told whom to follow.
TEST(ReusedPrimaryAddress, ANodeThatIsToldLaterWhomToFollowIsLeftToItsGroup) {
  ReusedPrimary harness;
  FakeServer& node = harness.server(kPrimary);
  harness.take_over([](FakeServer& server) {
    server.keys = 0;
    server.link_up = false;  // once it follows somebody
  });
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+switch-master"); }, 300ms));
  node.is_primary = false;
  node.follows = kTheirPrimary;
  node.link_up = false;
  harness.run_for(1s);
  node.received.clear();
  harness.hear(kPrimary, "10.7.0.9,26379," + id('9').str() + ",70,mymaster,10.7.0.1,6379,70");
  harness.run_for(20s);
  node.keys = 10;
  node.link_up = true;
  harness.run_for(60s);
  EXPECT_EQ(node.count(Request::Kind::change_role), 0u);
  EXPECT_EQ(node.count(Request::Kind::publish_hello), 0u);
  EXPECT_FALSE(harness.noticed("+sentinel "));
  EXPECT_EQ(harness.times_noticed("+switch-master"), 1u);
}

TEST(ReusedPrimaryAddress, ARestartFromAnOwnFileIsNoOtherGroup) {
  for (const std::string& before : {kOurs, std::string()}) {  // a dump; an append-only file, as Redis loads it
    ReusedPrimary harness;
    harness.take_over([&](FakeServer& node) {
      if (!before.empty()) node.more = "master_replid2:" + before + "\r\n";
    });
    harness.run_for(60s);
    EXPECT_FALSE(harness.noticed("+sdown master"));
    EXPECT_FALSE(harness.noticed("+switch-master"));
  }
}

// Somebody has put back a backup of another group, at all nodes.
TEST(ReusedPrimaryAddress, WhereNobodyHasOurDataTheNewDataIsTheGroups) {
  ReusedPrimary harness;
  harness.take_over([&](FakeServer& node) {
    ReusedPrimary::with_their_dump(node);
    for (const Endpoint& replica : {kReplica1, kReplica2}) harness.server(replica).history = kTheirs;
  });
  harness.run_for(5s);
  EXPECT_FALSE(harness.noticed("+switch-master"));
  EXPECT_TRUE(harness.core.summary("mymaster")->s_down == false);
}

// A sentinel of another group, which calls its primary the same, would take over our configuration, and we its.
TEST(ReusedPeerAddress, AnotherSentinelThereIsToldNothing) {
  UsualHarness harness;
  FakeServer& peer = harness.server(kPeer1);
  peer.sentinel_id = id('b').str();
  harness.disconnect(kPeer1);
  harness.run_for(3s);
  EXPECT_GT(peer.count(Request::Kind::publish_hello), 0u);
  peer.sentinel_id = id('9').str();
  peer.configured = {kTheirPrimary, 70};
  peer.received.clear();
  harness.disconnect(kPeer1);
  harness.kill(kPrimary);
  harness.run_for(30s);
  for (const Request& request : peer.received) {
    EXPECT_TRUE(request.kind == Request::Kind::identify || request.kind == Request::Kind::ping);
  }
  EXPECT_TRUE(harness.noticed("+sdown sentinel " + id('b').str()));
  EXPECT_NE(harness.core.primary_address("mymaster"), kTheirPrimary);
}

// SLAVEOF itself: a node that names itself among its replicas, or is told by its own address.
TEST(JoinedOthers, NobodyIsToldToFollowItself) {
  UsualHarness harness;
  harness.kill(kPrimary);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+failover-end"); }, 70s));
  const Endpoint chosen = harness.core.primary_address("mymaster").value();
  harness.server(chosen).replicas.push_back(chosen);
  harness.run_for(60s);
  for (auto& [address, server] : harness.servers) {
    for (const Request& request : server.received) {
      if (request.kind == Request::Kind::change_role) {
        EXPECT_NE(request.target, address);
      }
    }
  }
}

}  // namespace
}  // namespace holdfast::sentinel::test
