// How open slots reach the replicas, and how a shard keeps them when it changes its primary.
#include <gtest/gtest.h>

#include "node/cluster/core/reports.h"
#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

// This node has slots 0 to 99 and `kPeer` 100 to 199. Each test chooses the roles.
class OpenSlotsTest : public AMember {
 protected:
  const std::string me_{kMe}, peer_{kPeer}, third_{kThird};

  // The arguments are the flags, primary and slots of this node and of `kThird`.
  void begin(const std::string& mine, const std::string& thirds) {
    restart(me_ + " 127.0.0.1:7000@17000 myself," + mine + "\n" + peer_ +
            " 127.0.0.1:7001@17001 master - 0 0 2 connected 100-199\n" + third_ + " 127.0.0.1:7002@17002 " + thirds +
            "\nvars currentEpoch 5 lastVoteEpoch 4\n");
  }
  void begin_as_primary(const std::string& slots) {
    begin("master - 0 0 1 connected " + slots, "slave " + me_ + " 0 0 1 connected");
  }
  void begin_as_replica(const std::string& primarys_slots = "0-99") {
    around_.link_up = around_.has_keys = true;
    around_.offset = 1000;
    begin("slave " + third_ + " 0 0 1 connected", "master - 0 0 1 connected " + primarys_slots);
  }
  static std::string streamed(const Actions& actions) {
    return actions.open_slots ? slot_states_text(*actions.open_slots) : "nothing";
  }
  Actions order(const Order& order) {
    auto outcome = core_->order(order, around_);
    EXPECT_TRUE(outcome.result);
    note(outcome.actions);
    return std::move(outcome.actions);
  }
  void copy(const std::string& text) {
    core_->copy_open_slots(parse_slot_states(text), around_.now);
    note(core_->advance(around_));
  }
  // `kThird` reports that it has taken over and has no slots.
  Message promotion(uint16_t flags = node_flag::kTakesReplicas) const {
    Message ping = claim(kThird, 7002, 7, 1, 0);
    ping.header.node_flags = flags;
    return ping;
  }
  std::string open() const { return slot_states_text({.slots = open_slots_of(core_->table())}); }
  std::optional<NodeId> primary() const { return core_->table().myself().primary; }
  uint64_t sent_count(MessageType type) const { return core_->counts().sent[static_cast<size_t>(type)]; }
};

TEST_F(OpenSlotsTest, TheTextSkipsWhatItCannotRead) {
  const std::string text = "*,5>" + peer_ + ",6<" + peer_ + ",7=" + peer_ + ",16383,";
  EXPECT_EQ(slot_states_text(parse_slot_states(text)), text);
  EXPECT_EQ(slot_states_text(parse_slot_states(",>,16384,5>x,5?" + peer_ + ",99999999999999999999,-1,8")), "8,");
}

TEST_F(OpenSlotsTest, APrimarySendsEveryChangeWhateverItsCause) {
  EXPECT_EQ(streamed(order(SetSlot{5, SetSlot::To::migrating, node(kPeer)})), "5>" + peer_ + ",");
  EXPECT_EQ(streamed(order(SetSlot{150, SetSlot::To::importing, node(kPeer)})), "150<" + peer_ + ",");
  EXPECT_EQ(streamed(order(SetSlot{160, SetSlot::To::node, node(kPeer)})), "nothing");
  EXPECT_EQ(streamed(hear(claim(kPeer, 7001, 6, 5, 5))), "5=" + peer_ + ",");
  ++around_.replica_arrivals;
  EXPECT_EQ(streamed(core_->advance(around_)), "*,150<" + peer_ + ",");
  EXPECT_EQ(streamed(core_->advance(around_)), "nothing");
  (void)order(SetSlot{6, SetSlot::To::migrating, node(kPeer)});
  EXPECT_EQ(streamed(core_->take_back(around_)), "6=" + me_ + ",");
}

TEST_F(OpenSlotsTest, ThePausedStreamOfAManualFailoverDoesNotGrow) {
  (void)order(SetSlot{5, SetSlot::To::migrating, node(kPeer)});
  Message request = as_replica();
  request.header.type = MessageType::start_manual_failover;
  request.body = {};
  ASSERT_TRUE(hear(request).pause);
  EXPECT_FALSE(core_->order(SetSlot{6, SetSlot::To::migrating, node(kPeer)}, around_).result);
  EXPECT_EQ(streamed(order(SetSlot{5, SetSlot::To::node, node(kPeer)})), "nothing");
  around_.now += Seconds(6);
  EXPECT_EQ(streamed(core_->advance(around_)), "5=" + peer_ + ",");
}

TEST_F(OpenSlotsTest, AnImportIsNotCompletedDuringAManualFailover) {
  (void)order(SetSlot{150, SetSlot::To::importing, node(kPeer)});
  Message request = as_replica();
  request.header.type = MessageType::start_manual_failover;
  request.body = {};
  ASSERT_TRUE(hear(request).pause);
  const SetSlot completion{150, SetSlot::To::node, core_->table().myself().id};
  EXPECT_FALSE(core_->order(completion, around_).result);
  EXPECT_NE(core_->table().importing_from(150), nullptr);
  around_.now += Seconds(6);
  (void)core_->advance(around_);
  EXPECT_TRUE(core_->order(completion, around_).result);
}

TEST_F(OpenSlotsTest, APrimaryHandsOverOnlyToReplicasThatKnowThem) {
  begin_as_primary("0-99 [5->-" + peer_ + "]");
  Message replica = as_replica();
  replica.header.offset = 1000;
  (void)hear(replica);
  (void)core_->leave(around_);
  EXPECT_FALSE(core_->leaving());
  around_.replicas_read_open_slots = true;
  (void)core_->leave(around_);
  EXPECT_TRUE(core_->leaving());
}

TEST_F(OpenSlotsTest, AMoveWaitsForTheReplicasThatCouldBeElected) {
  begin_as_primary("0-99");
  EXPECT_EQ(core_->electable_replicas(), 1U) << "nothing is known of it yet";
  Message replica = as_replica();
  replica.header.takes_client_address = true;
  hear_answers(replica);
  EXPECT_EQ(core_->electable_replicas(), 0U) << "it has no data";
  replica.header.offset = 1000;
  (void)hear(replica);
  EXPECT_EQ(core_->electable_replicas(), 1U);
  end_process(17002);
  EXPECT_EQ(core_->electable_replicas(), 0U) << "it must reach this node after its restart";
  (void)pass(Seconds(80));
  EXPECT_EQ(core_->electable_replicas(), 1U) << "it may be running behind a partition";
  (void)pass(Seconds(2));
  EXPECT_EQ(core_->electable_replicas(), 0U) << "its data is too old";
}

TEST_F(OpenSlotsTest, AMoveDoesNotWaitForRedis) {
  begin_as_primary("0-99");
  Message replica = as_replica();
  replica.header.offset = 1000;
  (void)hear(replica);
  EXPECT_EQ(core_->electable_replicas(), 0U);
}

TEST_F(OpenSlotsTest, ASuccessorDefendsAnImportedSlotUnlessItWasMovingOn) {
  begin_as_replica();
  copy("100<" + peer_ + ",101<" + peer_ + ",");
  (void)hear(claim(kThird, 7002, 6, 0, 101));
  copy("100=" + third_ + ",101=" + third_ + ",101>" + peer_ + ",101=" + peer_ + ",");
  (void)order(SaveConfig{});
  restart(saved_);
  (void)order(TakeOver{TakeOver::How::takeover});
  const SlotSet lost = hear(claim(kPeer, 7001, 9)).lost_slots;
  EXPECT_FALSE(lost.has(100));
  EXPECT_TRUE(lost.has(101));
}

TEST_F(OpenSlotsTest, AReplicaKeepsThemOverARestartAndItsPromotion) {
  begin_as_replica();
  const std::string text = "5>" + peer_ + ",150<" + peer_ + ",";
  copy(text + "6<" + peer_ + ",151>" + peer_ + ",");  // the last two contradict the owners
  around_.now += Millis(200);
  note(core_->advance(around_));
  EXPECT_FALSE(saved_.contains('[')) << "an older version would never close them";
  restart(saved_);
  EXPECT_TRUE(nodes_text(core_->table()).contains("[5->-" + peer_ + "]"));
  (void)order(TakeOver{TakeOver::How::takeover});
  EXPECT_EQ(open(), text);
  EXPECT_TRUE(saved_.contains("[150-<-" + peer_ + "]"));
}

TEST_F(OpenSlotsTest, AReplicaClosesAMovedSlotOnceTheBusHasReportedItsOwner) {
  begin_as_replica();
  copy("5>" + peer_ + ",6>" + peer_ + ",7>" + peer_ + ",150<" + peer_ + ",151<" + peer_ + ",");
  copy("5=" + peer_ + ",6=" + peer_ + ",7=" + third_ + ",150=" + third_ + ",151=" + peer_ + ",");
  EXPECT_EQ(open(), "5>" + peer_ + ",6>" + peer_ + ",150<" + peer_ + ",");
  EXPECT_EQ(core_->table().owner(5)->id, node(kThird));
  (void)hear(claim(kPeer, 7001, 6, 5, 5));
  (void)hear(claim(kThird, 7002, 7, 150, 150));
  EXPECT_EQ(open(), "6>" + peer_ + ",");
  (void)pass(Millis(1000));
  EXPECT_EQ(open(), "") << "no node has claimed that one";
}

TEST_F(OpenSlotsTest, AReplicaDropsThoseThatItsPrimaryWouldNeverClose) {
  begin_as_replica();
  copy("5>" + peer_ + ",");
  copy("*,6>" + peer_ + ",");
  EXPECT_EQ(open(), "6>" + peer_ + ",");
  around_.primary_hides_open_slots = true;
  (void)core_->advance(around_);
  EXPECT_EQ(open(), "");
}

TEST_F(OpenSlotsTest, AReplicaThatChangesItsShardDropsThemAndItsShardChannels) {
  begin_as_replica();
  copy("5>" + peer_ + ",");
  EXPECT_FALSE(order(Replicate{node(kThird)}).closed_slots.has(5));
  EXPECT_NE(open(), "");
  const SlotSet closed = order(Replicate{node(kPeer)}).closed_slots;
  EXPECT_TRUE(closed.has(0) && closed.has(99) && !closed.has(100));
  EXPECT_EQ(open(), "");
}

TEST_F(OpenSlotsTest, AReplacedPrimaryKeepsThemAsAReplica) {
  begin_as_primary("0-99 [5->-" + peer_ + "]");
  (void)hear(claim(kThird, 7002, 7, 0, 99));
  EXPECT_EQ(primary(), node(kThird));
  EXPECT_EQ(open(), "5>" + peer_ + ",");
}

TEST_F(OpenSlotsTest, AReplacedPrimaryFollowsASuccessorThatHasGainedASlot) {
  options_.allow_replica_migration = false;
  begin_as_primary("0-99");
  (void)hear(claim(kThird, 7002, 7, 0, 100));
  EXPECT_EQ(primary(), node(kThird));
}

TEST_F(OpenSlotsTest, AReplacedPrimaryFollowsASuccessorThatHasGivenASlotAway) {
  for (const bool migrates : {false, true}) {
    options_.allow_replica_migration = migrates;
    begin_as_primary("0-99");
    (void)hear(claim(kThird, 7002, 7, 0, 98));
    (void)hear(claim(kPeer, 7001, 8, 99, 199));
    EXPECT_EQ(primary(), node(kThird)) << migrates;
  }
}

TEST_F(OpenSlotsTest, AReplicaReplacesAPrimaryWithoutSlotsOnlyIfThatImportsOne) {
  begin_as_replica("");
  Message failure = claim(kPeer, 7001, 2);
  failure.header.type = MessageType::fail;
  failure.body = FailNews{node(kThird)};
  (void)hear(failure);
  (void)pass(Millis(100));
  EXPECT_EQ(sent_count(MessageType::vote_request), 0U);
  copy("150<" + peer_ + ",");
  EXPECT_GT(sent_count(MessageType::vote_request), 0U);
}

TEST_F(OpenSlotsTest, AForcedFailoverNeedsNoSlot) {
  begin_as_replica("");
  (void)order(TakeOver{TakeOver::How::force});
  EXPECT_GT(sent_count(MessageType::vote_request), 0U);
}

TEST_F(OpenSlotsTest, AnImportingPrimaryWithoutSlotsNeedsALease) {
  begin_as_primary("[150-<-" + peer_ + "]");
  EXPECT_FALSE(core_->table().ok());
  (void)pass(Millis(100));
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(OpenSlotsTest, ASuccessorWithoutSlotsIsStillRecognisableAfterARestart) {
  begin("master - 0 0 4 connected [150-<-" + peer_ + "]", "master - 0 0 1 connected");
  EXPECT_TRUE(core_->table().myself().has(node_flag::kTakesReplicas));
}

TEST_F(OpenSlotsTest, APrimaryWithoutSlotsFollowsItsSuccessorButNotAReplicaThatWasReset) {
  begin_as_primary("[150-<-" + peer_ + "]");
  (void)hear(promotion(0));
  EXPECT_FALSE(primary());
  begin_as_primary("[150-<-" + peer_ + "]");
  (void)hear(promotion());
  EXPECT_EQ(primary(), node(kThird));
}

TEST_F(OpenSlotsTest, ASourceMovesOnToTheSuccessorOfATargetWithoutSlotsAndVotesForNoOther) {
  const std::string sibling(NodeId::kLength, '7');
  restart(me_ + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-99 [5->-" + peer_ + "]\n" + peer_ +
          " 127.0.0.1:7001@17001 master - 0 0 2 connected\n" + third_ + " 127.0.0.1:7002@17002 slave " + peer_ +
          " 0 0 2 connected\n" + sibling + " 127.0.0.1:7003@17003 slave " + peer_ +
          " 0 0 2 connected\nvars currentEpoch 5 lastVoteEpoch 4\n");
  Message request = vote_request(9);
  request.header.sender = node(sibling);
  request.header.slots = SlotSet();
  EXPECT_EQ(streamed(hear(promotion())), "5>" + third_ + ",");
  (void)hear(request);
  EXPECT_EQ(sent_count(MessageType::vote), 0U);
}

TEST_F(OpenSlotsTest, AMoveToAFormerPrimaryThatWasResetStaysWithIt) {
  const Message successor = claim(kThird, 7002, 7);
  Message demoted = claim(kPeer, 7001, 7);
  demoted.header.primary = node(kThird);
  (void)hear(successor);
  (void)hear(demoted);
  (void)hear(claim(kPeer, 7001, 2, 1, 0));
  (void)order(SetSlot{5, SetSlot::To::migrating, node(kPeer)});
  (void)hear(successor);
  EXPECT_EQ(open(), "5>" + peer_ + ",");
}

TEST_F(OpenSlotsTest, AMoveToAFormerPrimaryThatWasForgottenAndAddedAgainStaysWithIt) {
  Message successor = claim(kThird, 7002, 7);
  (void)hear(successor);
  (void)order(Forget{node(kPeer)});
  around_.now += Seconds(62);
  successor.body = Gossip{.entries = {{.id = node(kPeer), .ip = "127.0.0.1", .port = 7001, .bus_port = 17001}}};
  (void)hear(successor);
  (void)order(SetSlot{5, SetSlot::To::migrating, node(kPeer)});
  (void)hear(successor);
  EXPECT_EQ(open(), "5>" + peer_ + ",");
}

}  // namespace
}  // namespace holdfast::cluster
