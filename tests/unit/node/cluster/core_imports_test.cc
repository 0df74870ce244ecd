// Who can take a slot from the primary to which it has just been moved, with its keys.
#include <gtest/gtest.h>

#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

// This node has imported slot 150 from `kPeer`, under epoch 6.
class ATarget : public AMember {
 protected:
  void SetUp() override {
    AMember::SetUp();
    (void)pass(Millis(200));
    order({.slot = 150, .to = SetSlot::To::importing, .node = node(kPeer)});
    order({.slot = 150, .to = SetSlot::To::node, .node = node(kMe)});
  }
  void order(const SetSlot& order) {
    const auto outcome = core_->order(order, around_);
    ASSERT_TRUE(outcome.result);
    note(outcome.actions);
  }
  // `kPeer` answers the oldest PING.
  void answer(uint64_t epoch, bool with_the_slot) {
    Message pong = claim(kPeer, 7001, epoch);
    pong.header.type = MessageType::pong;
    if (!with_the_slot) pong.header.slots.remove(150);
    around_.now += Millis(1);
    (void)core_->received(links_[17001], pong, around_);
  }
  Message hearsay(uint64_t epoch) const {
    Message update = message(MessageType::update, kThird, 7002);
    update.header.primary = node(kPeer);
    update.body = SlotsNews{.config_epoch = epoch, .owner = node(kPeer), .slots = claim(kPeer, 7001, 0).header.slots};
    return update;
  }
  // `kThird` takes this node's place, and has not heard of the import.
  void be_replaced() {
    (void)hear(as_replica());
    (void)hear(claim(kThird, 7002, 8, 0, 99));
    ASSERT_EQ(core_->table().myself().slot_count, 1U);
  }
  // As a new node that is being filled.
  void have_no_other_slots() { note(core_->order(DeleteSlots{as_replica().header.slots}, around_).actions); }
  bool has_the_slot() const { return core_->table().owner(150) == &core_->table().myself(); }
  uint64_t epoch() const { return core_->table().myself().config_epoch; }
};

// The source ends a move of its own at the same moment, and outbids for that one's sake.
TEST_F(ATarget, OutbidsASourceThatHasNotHeardOfTheMove) {
  EXPECT_TRUE(hear(claim(kPeer, 7001, 7)).lost_slots.empty());
  EXPECT_EQ(epoch(), 8U);
  answer(9, true);
  EXPECT_EQ(epoch(), 10U);
  EXPECT_TRUE(has_the_slot());
}

TEST_F(ATarget, OutbidsTheSuccessorOfItsSource) {
  answer(2, false);
  Message replica = claim(kThird, 7002, 2);
  replica.header.type = MessageType::pong;
  replica.header.primary = node(kPeer);
  (void)core_->received(links_[17002], replica, around_);
  (void)hear(claim(kThird, 7002, 9));
  EXPECT_TRUE(has_the_slot());
  EXPECT_EQ(epoch(), 10U);
}

// The successor first leaves the slot alone, and then inherits it because of a late claim of its predecessor.
TEST_F(ATarget, DoesNotMistakeAnInheritedSlotForAnOperatorsMove) {
  Message without_the_slot = claim(kThird, 7002, 9);
  without_the_slot.header.slots.remove(150);
  for (int round = 0; round < 2; ++round) {
    hear_answers(without_the_slot);
    around_.now += Millis(400);
    (void)core_->advance(around_);
  }
  hear_answers(claim(kThird, 7002, 9));
  EXPECT_TRUE(has_the_slot());
  EXPECT_EQ(epoch(), 10U);
}

TEST_F(ATarget, DoesNotOutbidForEver) {
  int claims = 0;
  for (; has_the_slot() && claims < 100; ++claims) (void)hear(claim(kPeer, 7001, epoch() + 1));
  EXPECT_EQ(claims, 9);
}

TEST_F(ATarget, BelievesNoHearsayAboutASourceThatHasGivenTheSlotUp) {
  answer(2, false);
  EXPECT_EQ(sent(hear(hearsay(8))), std::vector{MessageType::ping});
  answer(8, false);
  EXPECT_TRUE(has_the_slot());
  EXPECT_EQ(epoch(), 6U);
}

// The others would leave the slot with the dead.
TEST_F(ATarget, OutbidsHearsayAboutASourceThatIsGone) {
  answer(8, false);
  (void)core_->link_down(links_[17001], LinkEnd::lost, around_);
  (void)hear(hearsay(8));
  EXPECT_TRUE(has_the_slot());
  EXPECT_EQ(epoch(), 9U);
}

TEST_F(ATarget, GivesInToAnOperatorWhoPutsTheSlotBackByForce) {
  answer(2, false);
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_TRUE(has_the_slot()) << "that may be a late message";
  answer(7, true);
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, OutbidsNobodyForASlotThatMigratesOn) {
  order({.slot = 150, .to = SetSlot::To::migrating, .node = node(kPeer)});
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_TRUE(has_the_slot());
  EXPECT_EQ(epoch(), 6U);
  answer(7, true);
  EXPECT_FALSE(has_the_slot());
}

// The move may have been ended at its target, which outbids too.
TEST_F(ATarget, NorOnceThatMoveIsCalledOff) {
  order({.slot = 150, .to = SetSlot::To::migrating, .node = node(kPeer)});
  order({.slot = 150, .to = SetSlot::To::stable});
  answer(7, true);
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, YieldsASlotWhoseKeysHaveMigratedOn) {
  core_->key_migrated(150, around_.now);
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_FALSE(has_the_slot());
  EXPECT_EQ(epoch(), 6U);
}

TEST_F(ATarget, YieldsThatSlotAfterARestartToo) {
  core_->key_migrated(150, around_.now);
  EXPECT_LE(core_->next_deadline(), around_.now);
  note(core_->advance(around_));
  restart(saved_);
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, KeepsTheSlotIfTheKeysOfAnotherHaveMigrated) {
  core_->key_migrated(99, around_.now);
  (void)hear(claim(kPeer, 7001, 7, 99, 199));
  answer(7, true);
  EXPECT_TRUE(has_the_slot());
  EXPECT_NE(core_->table().owner(99), &core_->table().myself());
}

TEST_F(ATarget, DoesNotMistakeAReleasedSlotForAnOlderOneAfterARestart) {
  order({.slot = 151, .to = SetSlot::To::importing, .node = node(kPeer)});
  order({.slot = 151, .to = SetSlot::To::node, .node = node(kMe)});
  core_->key_migrated(151, around_.now);
  note(core_->advance(around_));
  restart(saved_);
  answer(9, true);
  EXPECT_TRUE(has_the_slot());
  EXPECT_NE(core_->table().owner(151), &core_->table().myself());
}

TEST_F(ATarget, KeepsTheSlotIfAnotherGoesWhoseMoveWasCalledOff) {
  order({.slot = 99, .to = SetSlot::To::migrating, .node = node(kPeer)});
  order({.slot = 99, .to = SetSlot::To::stable});
  (void)hear(claim(kPeer, 7001, 7, 99, 199));
  answer(7, true);
  EXPECT_TRUE(has_the_slot());
  EXPECT_NE(core_->table().owner(99), &core_->table().myself());
}

TEST_F(ATarget, KeepsTheSlotOverARestart) {
  around_.wall += Seconds(59);
  restart(saved_);
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_TRUE(has_the_slot());
  around_.now += Seconds(1);
  (void)hear(claim(kPeer, 7001, 9));
  EXPECT_FALSE(has_the_slot()) << "the minute is over";
}

TEST_F(ATarget, OutbidsOnceItsReplicaHasSaidThatItStillFollows) {
  (void)hear(as_replica());
  (void)hear(claim(kPeer, 7001, 9));
  EXPECT_EQ(epoch(), 6U);
  EXPECT_TRUE(core_->table().ok());
  hear_answers(as_replica());
  EXPECT_EQ(epoch(), 10U);
}

// While it stood still for a moment, its replica was made to take over, and has moved the slot on.
TEST_F(ATarget, DoesNotOutbidASuccessorOfWhichItHearsAMomentLater) {
  (void)hear(as_replica());
  (void)hear(claim(kPeer, 7001, 9));
  hear_answers(claim(kThird, 7002, 8, 0, 99));
  answer(9, true);
  EXPECT_EQ(core_->table().myself().primary, node(kThird));
  EXPECT_EQ(epoch(), 6U);
}

// It hears first of slots that its successor has from others.
TEST_F(ATarget, GivesInToASuccessorThatHasOtherSlotsToo) {
  (void)hear(as_replica());
  have_no_other_slots();
  (void)hear(claim(kThird, 7002, 11, 500, 500));
  (void)hear(claim(kThird, 7002, 11, 150, 150));
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, ThatReturnsServesWhileItMovesTheSlotOn) {
  have_no_other_slots();
  restart(saved_);
  (void)pass(Millis(100));
  order({.slot = 150, .to = SetSlot::To::migrating, .node = node(kPeer)});
  ASSERT_TRUE(core_->table().ok());
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_TRUE(core_->table().ok());
}

// `redis-cli --cluster fix` has given its slots to others.
TEST_F(ATarget, ThatReturnsWithoutOlderSlotsGivesInToAnAnswer) {
  (void)hear(as_replica());
  have_no_other_slots();
  restart(saved_);
  answer(9, true);
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, ThatReturnsGivesInIfOlderSlotsHaveGoneToo) {
  restart(saved_);
  (void)hear(claim(kPeer, 7001, 9, 99, 199));
  answer(9, true);
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, ThatReturnsOutbidsIfItsOlderSlotsStay) {
  restart(saved_);
  answer(9, true);
  EXPECT_EQ(epoch(), 6U) << "it may yet hear of a successor";
  (void)pass(Millis(1100));
  EXPECT_TRUE(has_the_slot());
  EXPECT_EQ(epoch(), 10U);
}

// It returns, and its replica does not.
class ATargetWithoutItsReplica : public ATarget {
 protected:
  void SetUp() override {
    ATarget::SetUp();
    (void)hear(as_replica());
    note(core_->order(SaveConfig{}, around_).actions);
    restart(saved_);
    end_process(17002);
  }
  void hear_claims_for(Millis time) {
    for (Millis passed{0}; passed < time; passed += Millis(10)) {
      around_.now += Millis(9);
      (void)core_->advance(around_);
      answer(9, true);
    }
  }
};

TEST_F(ATargetWithoutItsReplica, KeepsTheSlot) {
  hear_claims_for(Millis(1200));
  EXPECT_TRUE(has_the_slot());
  EXPECT_GT(epoch(), 9U);
}

// Redis tells it only of the first slot that it claims wrongly, and of its successor when it has given that one up.
TEST_F(ATargetWithoutItsReplica, GivesInIfGossipShowsThatOneAsAPrimary) {
  hear_claims_for(Millis(500));
  Message ping = claim(kPeer, 7001, 9);
  ping.body = Gossip{.entries = {{.id = node(kThird), .flags = node_flag::kPrimary}}};
  (void)hear(ping);
  hear_claims_for(Millis(700));
  EXPECT_FALSE(has_the_slot());
  EXPECT_EQ(epoch(), 6U) << "it may be told of its successor only now";
  EXPECT_FALSE(core_->table().ok());
}

TEST_F(ATargetWithoutItsReplica, ServesInTimeThoughItMovesASlotAway) {
  hear_claims_for(Millis(900));
  order({.slot = 99, .to = SetSlot::To::migrating, .node = node(kPeer)});
  (void)hear(claim(kPeer, 7001, 9, 99, 199));
  ASSERT_NE(core_->table().owner(99), &core_->table().myself());
  hear_claims_for(Millis(300));
  EXPECT_TRUE(core_->table().ok());
}

// It has heard of the epoch in which its replica may have been elected, and would take the next.
TEST_F(ATarget, ThatReturnsEndsNoImportBeforeItsReplicaHasAnswered) {
  (void)hear(as_replica());
  order({.slot = 151, .to = SetSlot::To::importing, .node = node(kPeer)});
  restart(saved_);
  answer(9, false);
  const SetSlot end{.slot = 151, .to = SetSlot::To::node, .node = node(kMe)};
  EXPECT_FALSE(core_->order(end, around_).result);
  EXPECT_EQ(epoch(), 6U);
  hear_answers(as_replica());
  order(end);
  EXPECT_EQ(epoch(), 10U);
}

// The new epoch would win all slots back from the successor.
TEST_F(ATarget, EndsNoImportAfterVotingForItsOwnReplacement) {
  hear_answers(as_replica());
  order({.slot = 151, .to = SetSlot::To::importing, .node = node(kPeer)});
  Message request = vote_request(8);
  request.header.primary = node(kMe);
  request.header.config_epoch = epoch();
  request.header.slots = core_->table().myself().slots;
  ASSERT_TRUE(std::ranges::contains(sent(hear(request)), MessageType::vote));
  EXPECT_FALSE(core_->order(SetSlot{.slot = 151, .to = SetSlot::To::node, .node = node(kMe)}, around_).result);
}

// An operator may have given its slots to others meanwhile.
TEST_F(ATarget, GivesInAfterALongAbsence) {
  around_.wall += Seconds(3600);
  restart(saved_);
  (void)hear(claim(kPeer, 7001, 7));
  EXPECT_FALSE(has_the_slot());
}

// As after a reshard that has emptied it.
TEST_F(ATarget, GivesInToASourceThatHasBecomeItsSuccessor) {
  Message replica = claim(kPeer, 7001, 6);
  replica.header.slots = core_->table().myself().slots;
  replica.header.primary = node(kMe);
  (void)hear(replica);
  Message successor = claim(kPeer, 7001, 8);
  successor.header.slots = replica.header.slots;
  (void)hear(successor);
  EXPECT_EQ(core_->table().myself().primary, node(kPeer));
}

TEST_F(ATarget, ThatIsReplacedKeepsASlotThatNobodyElseClaims) {
  be_replaced();
  (void)hear(hearsay(9));
  EXPECT_FALSE(core_->table().ok());
  answer(9, false);
  EXPECT_TRUE(has_the_slot());
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(ATarget, ThatIsReplacedDoesNotServeASlotThatIsSaidToBeOfAFailedNode) {
  be_replaced();
  (void)hear(hearsay(9));
  Message failure = claim(kThird, 7002, 8, 0, 99);
  failure.header.type = MessageType::fail;
  failure.body = FailNews{node(kPeer)};
  (void)hear(failure);
  for (int i = 0; i < 120; ++i) {
    around_.now += Millis(10);
    (void)core_->advance(around_);
    hear_answers(claim(kThird, 7002, 8, 0, 99));
  }
  EXPECT_TRUE(has_the_slot());
  EXPECT_FALSE(core_->table().ok());
}

TEST_F(ATarget, ThatIsReplacedBelievesHearsayAfterTheMinute) {
  be_replaced();
  (void)hear(hearsay(9));
  around_.now += Seconds(60);
  (void)core_->advance(around_);
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, ThatIsReplacedFollowsItsSuccessorIfTheSlotHasGoneOn) {
  be_replaced();
  answer(9, true);
  EXPECT_EQ(core_->table().myself().primary, node(kThird));
  EXPECT_EQ(epoch(), 6U);
}

// A source that is still migrating the slot gives way after its first answer, so both would give the slot up.
TEST_F(ATarget, ThatIsReplacedYieldsToTheSecondAnswerInItsOwnEpoch) {
  be_replaced();
  answer(6, true);
  EXPECT_TRUE(has_the_slot());
  EXPECT_FALSE(core_->table().ok());
  answer(6, true);
  EXPECT_FALSE(has_the_slot());
}

TEST_F(ATarget, ThatIsNotReplacedYieldsNothingInItsOwnEpoch) {
  have_no_other_slots();
  restart(saved_);
  for (int i = 0; i < 3; ++i) answer(6, true);
  EXPECT_TRUE(has_the_slot());
}

}  // namespace
}  // namespace holdfast::cluster
