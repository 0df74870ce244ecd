// What members tell each other about themselves and about forgotten nodes, and how they are met by name.
#include "node/cluster/core/reports.h"
#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

class Membership : public AMember {
 protected:
  static NodeId digits(char digit) { return node(std::string(NodeId::kLength, digit)); }

  // A PING of `kPeer`.
  Message ping(Gossip gossip = {}) const {
    Message made = claim(kPeer, 7001, 2);
    made.body = std::move(gossip);
    return made;
  }
  Message answer_to(const Message& heard) {
    const Actions actions = hear(heard);
    for (const auto* effects : {&actions.sends, &actions.after_persist}) {
      for (const Effect& effect : *effects) {
        const auto* send = std::get_if<SendBytes>(&effect);
        if (send != nullptr && send->link == accepted_) return parse(*send->bytes).message;
      }
    }
    ADD_FAILURE() << "no answer";
    return ping();
  }
  Gossip gossip_in_answer_to(const Message& heard) { return std::get<Gossip>(answer_to(heard).body); }
  const Member* member(std::string_view id) const { return core_->table().find(node(id)); }
  NodeId shard(std::string_view id) const { return core_->table().shard_of(*member(id)); }
  void restart_cleanly() { restart(core_->unsaved_state(around_).value_or(saved_)); }
  void follow_peer() {
    restart(std::string(kMe) + " 127.0.0.1:7000@17000 myself,slave " + std::string(kPeer) + " 0 0 2 connected\n" +
            std::string(kPeer) + " 127.0.0.1:7001@17001 master - 0 0 2 connected 100-199\n" + std::string(kThird) +
            " 127.0.0.1:7002@17002 master - 0 0 1 connected 0-99\nvars currentEpoch 5 lastVoteEpoch 4\n");
  }
};

TEST_F(Membership, AShardKeepsItsIdOverAFailoverAndARestart) {
  EXPECT_EQ(shard(kThird), shard(kPeer));
  EXPECT_NE(shard(kMe), shard(kPeer));
  const NodeId mine = shard(kMe);
  EXPECT_EQ(gossip_in_answer_to(ping({.shard = digits('5')})).shard, mine);
  EXPECT_EQ(shard(kThird), digits('5'));
  hear(claim(kThird, 7002, 6));
  restart_cleanly();
  EXPECT_FALSE(member(kThird)->is_replica());
  EXPECT_EQ(shard(kThird), digits('5'));
  EXPECT_EQ(shard(kPeer), digits('5'));
  EXPECT_EQ(shard(kMe), mine);
}

TEST_F(Membership, AResetLeavesTheShard) {
  follow_peer();
  const NodeId before = shard(kMe);
  ASSERT_TRUE(core_->order(Reset{}, around_).result);
  EXPECT_NE(shard(kMe), before);
}

TEST_F(Membership, EachServerIsToldOnlyWhatItUnderstands) {
  options_.other_port = 7443;
  options_.client.ipv4 = "192.0.2.1";
  core_->configure(options_);
  EXPECT_FALSE(gossip_in_answer_to(ping()).shard) << "Redis 7.0";
  EXPECT_EQ(answer_to(ping()).header.other_port, 0) << "Holdfast 0.3.0";
  const Message redis_8 = ping({.shard = digits('5'), .has_secret = true});
  EXPECT_EQ(answer_to(redis_8).header.other_port, 7443);
  EXPECT_EQ(gossip_in_answer_to(redis_8).client.ipv4, "");
  Message valkey = ping();
  valkey.header.takes_client_address = true;
  EXPECT_EQ(gossip_in_answer_to(valkey).client.ipv4, "192.0.2.1");
}

TEST_F(Membership, AClientAddressIsShownSavedAndWithdrawn) {
  Message first_on_link = ping();
  first_on_link.header.takes_client_address = true;
  hear(ping({.shard = digits('5'), .client = {.ipv4 = "192.0.2.2", .port = 30001}}));
  restart_cleanly();
  hear(first_on_link);
  EXPECT_TRUE(nodes_text(core_->table()).contains(" 192.0.2.2:30001@17001 "));
  EXPECT_EQ(member(kPeer)->address.ip, "127.0.0.1");
  hear(ping({.shard = digits('5')}));
  EXPECT_TRUE(nodes_text(core_->table()).contains(" 127.0.0.1:7001@17001 "));
}

TEST_F(Membership, AReplicaFollowsThePortOfReplicationAlsoAfterARestart) {
  for (const bool tls_bus : {false, true}) {
    options_.tls_bus = tls_bus;
    options_.tls_replication = !tls_bus;
    follow_peer();
    Message both_ports = ping();
    both_ports.header.other_port = 8001;
    const Actions actions = hear(both_ports);
    ASSERT_TRUE(actions.role);
    EXPECT_EQ(std::get<FollowPrimary>(*actions.role).address.port, 8001);
    restart_cleanly();
    EXPECT_EQ(core_->primary_to_follow()->address.port, 8001);
  }
}

TEST_F(Membership, WhatWasJustLearnedIsSavedAtTheEnd) {
  pass(Millis(300));
  EXPECT_FALSE(core_->unsaved_state(around_));
  EXPECT_FALSE(hear(ping({.hostname = "peer.example"})).persist_first);
  EXPECT_TRUE(core_->unsaved_state(around_).value_or("").contains("peer.example"));
}

TEST_F(Membership, ForgetIsPassedOnUntilItExpires) {
  ASSERT_TRUE(core_->order(Forget{node(kThird)}, around_).result);
  EXPECT_TRUE(core_->order(Forget{node(kThird)}, around_).result);
  const Gossip told = gossip_in_answer_to(ping({.shard = digits('5')}));
  ASSERT_EQ(told.forgotten.size(), 1u);
  EXPECT_EQ(told.forgotten[0].id, node(kThird));
  EXPECT_EQ(told.forgotten[0].seconds, 59u);
  around_.now += Seconds(60);
  EXPECT_TRUE(gossip_in_answer_to(ping({.shard = digits('5')})).forgotten.empty());
  EXPECT_FALSE(core_->order(Forget{node(kThird)}, around_).result);
}

TEST_F(Membership, ANodeForgottenElsewhereStaysAwayUntilItIsMetAgain) {
  const Message forgets = ping({.forgotten = {{node(kThird), 60}, {node(kMe), UINT64_MAX}}});
  hear(forgets);
  hear(ping({.entries = {{.id = node(kThird), .ip = "127.0.0.1", .port = 7002, .bus_port = 17002}}}));
  EXPECT_EQ(member(kThird), nullptr);

  note(core_->order(Meet{"127.0.0.1", 7002, 17002}, around_).actions);
  note(core_->link_up(links_[17002], "127.0.0.1", around_));
  hear_answers(claim(kThird, 7002, 0, 1, 0));
  hear(forgets);
  EXPECT_NE(member(kThird), nullptr);
  around_.now += Seconds(5);
  hear(forgets);
  EXPECT_EQ(member(kThird), nullptr) << "a new FORGET";
}

TEST_F(Membership, AReplicaKeepsAForgottenPrimaryWhileItFollowsIt) {
  follow_peer();
  Message forgets = claim(kThird, 7002, 1, 0, 99);
  forgets.body = Gossip{.forgotten = {{node(kPeer), 60}}};
  hear(forgets);
  EXPECT_NE(member(kPeer), nullptr);
  ASSERT_TRUE(core_->order(Replicate{node(kThird)}, around_).result);
  EXPECT_EQ(member(kPeer), nullptr);
}

// The node timeout is so long that idle members hardly ping each other.
class IdleMembership : public Membership {
 protected:
  void SetUp() override {
    Membership::SetUp();
    options_.node_timeout = Seconds(600);
    core_->configure(options_);
  }

  // Counts the PINGs to `kThird`, while `kPeer` sends this gossip ten times a second.
  int pings_in_ten_seconds(const Gossip& gossip = {}) {
    Message of_primary = ping(gossip);
    of_primary.header.type = MessageType::pong;
    of_primary.header.node_flags = node_flag::kTakesReplicas;
    int pings = 0;
    for (int step = 0; step < 100; ++step) {
      around_.now += Millis(100);
      for (const Actions& actions : {core_->advance(around_), core_->received(links_[17001], of_primary, around_)}) {
        for (const Effect& effect : actions.sends) {
          const auto* send = std::get_if<SendBytes>(&effect);
          pings += send != nullptr && send->type == MessageType::ping && send->link == links_[17002] ? 1 : 0;
        }
      }
      hear_answers(of_third_);
    }
    return pings;
  }

  Message of_third_ = claim(kThird, 7002, 2);
};

TEST_F(IdleMembership, AReplicaIsPingedEverySecondUntilItHasData) {
  of_third_.header.primary = node(kPeer);
  pings_in_ten_seconds();  // The news of the start goes out.
  EXPECT_GE(pings_in_ten_seconds(), 9);
  of_third_.header.offset = 14;
  pings_in_ten_seconds();
  EXPECT_LE(pings_in_ten_seconds(), 1);
}

TEST_F(IdleMembership, AMemberIsPingedEverySecondWhileGossipShowsItInAnotherRole) {
  const auto showing = [](uint16_t role) { return Gossip{.entries = {{.id = node(kThird), .flags = role}}}; };
  of_third_.header.slots = SlotSet();
  pings_in_ten_seconds();
  ASSERT_FALSE(member(kThird)->is_replica());
  EXPECT_LE(pings_in_ten_seconds(showing(node_flag::kPrimary)), 1);
  EXPECT_NEAR(pings_in_ten_seconds(showing(node_flag::kReplica)), 10, 1);
  EXPECT_LE(pings_in_ten_seconds(showing(node_flag::kPrimary)), 2);
}

TEST_F(Membership, MeetLooksANameUpUntilItResolves) {
  options_.node_timeout = Seconds(5);
  core_->configure(options_);
  const std::vector<std::string> name{"new.example"};
  EXPECT_EQ(core_->order(Meet{name[0], 7003, 17003}, around_).actions.look_ups, name);
  note(core_->resolved(name[0], {}, around_));
  around_.now += Seconds(1);
  EXPECT_EQ(core_->advance(around_).look_ups, name);
  note(core_->resolved(name[0], {"192.0.2.3"}, around_));
  EXPECT_TRUE(nodes_text(core_->table()).contains(" 192.0.2.3:7003@17003 handshake "));
  around_.now += Seconds(1);
  EXPECT_TRUE(core_->advance(around_).look_ups.empty());
}

TEST_F(Membership, MeetWarnsOfANameThatNeverResolves) {
  ASSERT_TRUE(core_->order(Meet{"typo.example", 7003, 17003}, around_).result);
  around_.now += Seconds(1);
  const Actions actions = core_->advance(around_);
  EXPECT_TRUE(actions.look_ups.empty());
  EXPECT_TRUE(
      std::ranges::any_of(actions.notices, [](const Notice& said) { return said.text.contains("typo.example"); }));
}

}  // namespace
}  // namespace holdfast::cluster
