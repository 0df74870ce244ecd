// What a member answers to single messages, as another server on the bus would see it.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

TEST_F(AMember, AnswersAStrangersPingAndTakesNothingFromIt) {
  const Message ping = message(MessageType::ping, std::string(40, 'a'), 7009);
  EXPECT_EQ(sent(hear(ping)), std::vector{MessageType::pong});
  EXPECT_EQ(core_->table().members().size(), 3u);
}

TEST_F(AMember, MeetsWhoAsksForIt) {
  EXPECT_EQ(sent(hear(message(MessageType::meet, std::string(40, 'a'), 7009))), std::vector{MessageType::pong});
  EXPECT_EQ(core_->table().members().size(), 4u);
  EXPECT_EQ(core_->table().find(node(std::string(40, 'a'))), nullptr);  // known by its address only
}

TEST_F(AMember, VotesOnceInAnEpochAndSavesThatFirst) {
  const Actions voted = hear(vote_request(6));
  ASSERT_TRUE(voted.persist_first);
  EXPECT_NE(voted.persist_first->find("lastVoteEpoch 6"), std::string::npos);
  EXPECT_TRUE(std::ranges::none_of(voted.sends, [](const Effect& e) { return std::holds_alternative<SendBytes>(e); }));
  EXPECT_EQ(sent(voted), std::vector{MessageType::vote});
  EXPECT_TRUE(sent(hear(vote_request(6))).empty());
  EXPECT_EQ(sent(hear(vote_request(5))), std::vector{MessageType::ping});  // it shows the later epoch
}

TEST_F(AMember, RemembersItsVoteOverARestart) {
  const Actions voted = hear(vote_request(6));
  ASSERT_TRUE(voted.persist_first);
  auto again = Cluster::open(*voted.persist_first, {.node_timeout = Millis(1000)}, 2, around_);
  ASSERT_TRUE(again);
  EXPECT_EQ((*again)->table().last_vote_epoch(), 6u);
  EXPECT_EQ((*again)->table().current_epoch(), 6u);
}

TEST_F(AMember, DoesNotVoteAgainstAPrimaryThatItHears) {
  EXPECT_TRUE(sent(hear(vote_request(6, 0))).empty());
  Message news = message(MessageType::fail, kThird, 7002);
  news.body = FailNews{node(kPeer)};
  (void)hear(news);
  EXPECT_TRUE(core_->table().find(node(kPeer))->has(node_flag::kFailed));
  EXPECT_TRUE(sent(hear(vote_request(7, 0))).empty());
}

TEST_F(AMember, DoesNotVoteAgainstAPrimaryThatHasJustStartedAgain) {
  end_process(17001);
  around_.now += Seconds(2);
  Message news = message(MessageType::fail, kThird, 7002);
  news.body = FailNews{node(kPeer)};
  (void)hear(news);
  accepted_ = core_->new_link();
  note(core_->accepted(accepted_, "127.0.0.1", "127.0.0.1", around_));
  Message ping = message(MessageType::ping, kPeer, 7001);
  ping.body = Gossip{};
  (void)hear(ping);  // and the answer lets it serve again
  EXPECT_TRUE(sent(hear(vote_request(7, 0))).empty());
}

TEST_F(AMember, DoesNotWaitForASuccessorThatEndsToo) {
  Message replica = message(MessageType::ping, kThird, 7002);
  replica.body = Gossip{};
  replica.header.primary = node(kMe);
  replica.header.offset = 1000;
  (void)hear(replica);
  EXPECT_EQ(sent(core_->leave(around_)), std::vector{MessageType::start_manual_failover});
  replica.header.type = MessageType::start_manual_failover;
  replica.body = {};
  note(hear(replica));
  EXPECT_TRUE(core_->leaving());
  end_process(17002);
  EXPECT_FALSE(core_->leaving());
  restart(saved_);  // nor at its next start
  (void)pass(Millis(100));
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(AMember, HandsOverToAReplicaWhoseOldMessagesCameLate) {
  Message replica = message(MessageType::ping, kThird, 7002);  // from when it was a primary
  replica.body = Gossip{};
  (void)hear(replica);
  replica.header.type = MessageType::start_manual_failover;
  replica.header.primary = node(kMe);
  replica.body = {};
  const Actions actions = hear(replica);
  EXPECT_TRUE(actions.pause && actions.pause->on);
}

TEST_F(AMember, LeavesASlotWhereItWasIfThatCannotBeSaved) {
  EXPECT_TRUE(core_->order(SetSlot{.slot = 150, .to = SetSlot::To::importing, .node = node(kPeer)}, around_).result);
  EXPECT_TRUE(core_->order(SetSlot{.slot = 150, .to = SetSlot::To::node, .node = node(kMe)}, around_).result);
  EXPECT_EQ(core_->table().owner(150), &core_->table().myself());
  (void)core_->take_back(around_);
  EXPECT_EQ(core_->table().owner(150), core_->table().find(node(kPeer)));
  EXPECT_NE(core_->table().importing_from(150), nullptr);
}

TEST_F(AMember, GivesASlotToTheHigherEpochAndCorrectsTheLower) {
  Message claim = message(MessageType::ping, kPeer, 7001);
  claim.body = Gossip{};
  claim.header.slots.add(7);
  const auto first = sent(hear(claim));
  EXPECT_EQ(core_->table().owner(7), core_->table().find(node(kPeer)));  // epoch 2 is above 1
  EXPECT_EQ(first, std::vector{MessageType::pong});
  claim.header.sender = node(kThird);
  claim.header.port = 7002;
  claim.header.bus_port = 17002;
  claim.header.config_epoch = 1;
  const auto second = sent(hear(claim));
  EXPECT_EQ(core_->table().owner(7), core_->table().find(node(kPeer)));
  EXPECT_NE(std::ranges::find(second, MessageType::update), second.end());
}

// Two nodes may have swapped their addresses over a restart.
TEST_F(AMember, LooksUpTheNameOfAMemberWhoseAddressIsAnothers) {
  Message ping = message(MessageType::ping, kPeer, 7001);
  ping.body = Gossip{.entries = {}, .hostname = "peer.example"};
  (void)hear(ping);
  Message pong = message(MessageType::pong, kMe, 7000);
  pong.body = Gossip{};
  around_.now += Millis(1);
  const Actions lost = core_->received(links_[17001], pong, around_);
  EXPECT_TRUE(core_->table().find(node(kPeer))->has(node_flag::kNoAddress));
  ASSERT_EQ(lost.look_ups, std::vector<std::string>{"peer.example"});
  EXPECT_TRUE(core_->resolved("peer.example", {"127.0.0.1"}, around_).sends.empty());  // where it is no more
  (void)core_->resolved("peer.example", {"127.0.0.9"}, around_);
  around_.now += Millis(100);
  const Actions found = core_->advance(around_);
  const auto connects = [](const Effect& effect) {
    const auto* connect = std::get_if<ConnectLink>(&effect);
    return connect != nullptr && connect->ip == "127.0.0.9" && connect->port == 17001;
  };
  EXPECT_TRUE(std::ranges::any_of(found.sends, connects));
  EXPECT_EQ(core_->table().find(node(kPeer))->address.port, 7001);
}

// A name's DNS record may be stale for a while.
TEST_F(AMember, TriesAnAddressAgainAtWhichAnotherNodeHasAnswered) {
  Message pong = message(MessageType::pong, kMe, 7000);
  pong.body = Gossip{};
  const auto answer_at_next_attempt = [&](const Message& answer) {
    for (const LinkId before = links_[17001]; links_[17001] == before && around_.now < Instant(Seconds(110));) {
      around_.now += Millis(50);
      note(core_->advance(around_));
    }
    note(core_->link_up(links_[17001], "127.0.0.1", around_));
    core_->heard(links_[17001], around_.now);
    note(core_->received(links_[17001], answer, around_));
  };
  (void)core_->received(links_[17001], pong, around_);
  for (int i = 0; i < 4; ++i) answer_at_next_attempt(pong);
  const Member& member = *core_->table().find(node(kPeer));
  EXPECT_TRUE(member.has(node_flag::kNoAddress));
  EXPECT_TRUE(member.has(node_flag::kSuspected)) << "the other node's answers are no sign of life";
  EXPECT_TRUE(saved_.contains(std::string(kPeer) + " 127.0.0.1:7001@17001,") && !saved_.contains("noaddr")) << saved_;
  pong.header.sender = node(kPeer);
  answer_at_next_attempt(pong);
  EXPECT_FALSE(member.has(node_flag::kNoAddress));
  EXPECT_EQ(member.address.port, 7001);
}

// A primary that comes back without its folder is another node, at the same address.
TEST_F(AMember, TellsThatAMemberIsDownWhoseAddressIsAnothers) {
  Message pong = message(MessageType::pong, kMe, 7000);
  pong.body = Gossip{};
  (void)core_->received(links_[17001], pong, around_);
  for (int i = 0; i < 30; ++i) {  // without a standstill of its own, which would be nobody's silence
    around_.now += Millis(50);
    (void)core_->advance(around_);
  }
  Message ping = message(MessageType::ping, kThird, 7002);
  ping.body = Gossip{};
  ping.header.primary = node(kPeer);
  const Actions answer = hear(ping);
  ASSERT_EQ(sent(answer).front(), MessageType::pong);
  const auto entries = std::get<Gossip>(parse(*std::get<SendBytes>(answer.sends.front()).bytes).message.body).entries;
  const auto told = std::ranges::find(entries, node(kPeer), &GossipEntry::id);
  ASSERT_NE(told, entries.end());
  EXPECT_EQ(told->flags & (node_flag::kSuspected | node_flag::kNoAddress),
            node_flag::kSuspected | node_flag::kNoAddress);
}

// Else the slot would stay with a dead owner here, and this node would serve nothing.
TEST_F(AMember, ImportsFromTheSuccessorOfADeadPrimary) {
  around_.now += Millis(1);
  auto ordered = core_->order(SetSlot{.slot = 150, .to = SetSlot::To::importing, .node = node(kPeer)}, around_);
  ASSERT_TRUE(ordered.result) << ordered.result.error().text;
  Message claim = message(MessageType::ping, kThird, 7002);
  claim.header.config_epoch = claim.header.current_epoch = 6;
  claim.header.slots = vote_request(6).header.slots;
  claim.body = Gossip{};
  (void)hear(claim);
  EXPECT_EQ(core_->table().owner(150), core_->table().find(node(kThird)));
  ASSERT_NE(core_->table().importing_from(150), nullptr);
  EXPECT_EQ(*core_->table().importing_from(150), node(kThird));
}

// It has what has been moved so far.
TEST_F(AMember, GoesOnMovingToTheSuccessorOfADeadTarget) {
  around_.now += Millis(1);
  auto ordered = core_->order(SetSlot{.slot = 5, .to = SetSlot::To::migrating, .node = node(kPeer)}, around_);
  ASSERT_TRUE(ordered.result) << ordered.result.error().text;
  Message claim = message(MessageType::ping, kThird, 7002);
  claim.header.config_epoch = claim.header.current_epoch = 6;
  claim.header.slots = vote_request(6).header.slots;
  claim.body = Gossip{};
  (void)hear(claim);
  ASSERT_NE(core_->table().migrating_to(5), nullptr);
  EXPECT_EQ(*core_->table().migrating_to(5), node(kThird));
}

// Some of the keys that it imports may be nowhere else.
TEST_F(AMember, StaysAPrimaryWhileItImports) {
  Message claim = message(MessageType::ping, kPeer, 7001);
  claim.header.slots = vote_request(6).header.slots;
  for (unsigned slot = 0; slot < 100; ++slot) claim.header.slots.add(slot);
  claim.body = Gossip{};
  around_.now += Millis(1);
  auto ordered = core_->order(SetSlot{.slot = 150, .to = SetSlot::To::importing, .node = node(kPeer)}, around_);
  ASSERT_TRUE(ordered.result) << ordered.result.error().text;
  around_.has_keys = true;
  (void)hear(claim);
  EXPECT_EQ(core_->table().myself().slot_count, 0u);
  EXPECT_FALSE(core_->table().myself().is_replica());
}

// The answer that a replica gave on one link can come after the news of its promotion on the other.
TEST_F(AMember, TakesNoSlotsFromANewPrimaryForWhatItSaidBefore) {
  Message late = message(MessageType::pong, kThird, 7002);
  late.header.primary = node(kPeer);
  late.body = Gossip{};
  Message claim = message(MessageType::pong, kThird, 7002);
  claim.header.config_epoch = claim.header.current_epoch = 6;
  claim.header.slots = vote_request(6).header.slots;
  claim.body = Gossip{};
  (void)hear(claim);
  const Member* third = core_->table().find(node(kThird));
  EXPECT_EQ(core_->table().owner(100), third);
  (void)hear(late);
  EXPECT_EQ(core_->table().owner(100), third);
  around_.now += Seconds(2);
  (void)hear(late);  // so it means what it says
  EXPECT_TRUE(third->is_replica());
}

// Else there would be one voter less here than in the cluster, and half of them would do for a majority.
TEST_F(AMember, LearnsOfASuccessorFromThePrimaryThatFollowsIt) {
  Message follows = message(MessageType::ping, kPeer, 7001);
  follows.header.primary = node(kThird);
  follows.header.config_epoch = follows.header.current_epoch = 6;
  follows.header.slots = vote_request(6).header.slots;
  follows.body = Gossip{};
  (void)hear(follows);
  const Member* third = core_->table().find(node(kThird));
  EXPECT_FALSE(third->is_replica());
  EXPECT_EQ(third->config_epoch, 6u);
  EXPECT_EQ(core_->table().owner(100), third);
}

TEST_F(AMember, SuspectsNobodyForAPauseBelowTheTimeout) {
  Message answer = message(MessageType::pong, kPeer, 7001);
  answer.header.slots = vote_request(6).header.slots;
  answer.body = Gossip{};
  (void)core_->received(links_[17001], answer, around_);
  const auto suspected_after = [&](Millis time) {
    for (Millis passed{0}; passed < time; passed += Millis(10)) {
      around_.now += Millis(10);
      note(core_->advance(around_));
    }
    return core_->table().find(node(kPeer))->has(node_flag::kSuspected);
  };
  EXPECT_FALSE(suspected_after(Millis(1050)));  // it may have run until the next PING, 100 ms behind its answer
  EXPECT_TRUE(suspected_after(Millis(60)));
}

// The replica has been told where the stream ends, and asks for votes whatever has become of its primary.
TEST_F(AMember, ServesNothingAfterARestartUntilItsSuccessorHasGivenUp) {
  Message start = message(MessageType::start_manual_failover, kThird, 7002);
  start.header.primary = node(kMe);
  const Actions held = hear(start);
  ASSERT_TRUE(held.persist_first);
  EXPECT_FALSE(held.binding) << "a primary whose disk fails must be able to hand over";
  around_.now += Seconds(1);
  around_.wall += Seconds(1);
  restart(*held.persist_first);
  (void)pass(Millis(4900));
  EXPECT_FALSE(core_->table().ok());
  (void)pass(Millis(200));
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(AMember, WaitsNoLongerForThatIfTheClockWasSetBack) {
  Message start = message(MessageType::start_manual_failover, kThird, 7002);
  start.header.primary = node(kMe);
  const Actions held = hear(start);
  ASSERT_TRUE(held.persist_first);
  around_.wall -= Seconds(3600);
  restart(*held.persist_first);
  (void)pass(Millis(6100));
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(AMember, YieldsToItsReplicaThatWasElectedInTheSameEpoch) {
  Message replica = claim(kThird, 7002, 1, 0, 99);
  replica.header.primary = node(kMe);
  (void)hear(replica);
  ASSERT_EQ(*core_->order(BumpEpoch{}, around_).result, "BUMPED 6");
  (void)hear(claim(kThird, 7002, 6, 0, 99));
  EXPECT_EQ(core_->table().myself().primary, node(kThird));
}

TEST_F(AMember, YieldsAMigratingSlotToItsTargetInTheSameEpoch) {
  ASSERT_EQ(*core_->order(BumpEpoch{}, around_).result, "BUMPED 6");
  ASSERT_TRUE(core_->order(SetSlot{.slot = 5, .to = SetSlot::To::migrating, .node = node(kPeer)}, around_).result);
  (void)hear(claim(kPeer, 7001, 6, 5, 6));
  EXPECT_EQ(core_->table().owner(5)->id, node(kPeer));
  EXPECT_EQ(core_->table().owner(6)->id, node(kMe));
}

TEST_F(AMember, KeepsThatEpochForAWhileIfItHasASlotLeft) {
  Message replica = claim(kThird, 7002, 1, 0, 99);
  replica.header.primary = node(kMe);
  (void)hear(replica);
  ASSERT_EQ(*core_->order(BumpEpoch{}, around_).result, "BUMPED 6");
  (void)hear(claim(kThird, 7002, 6, 0, 98));
  EXPECT_EQ(core_->table().myself().slot_count, 1u);
  EXPECT_EQ(core_->table().myself().config_epoch, 6u);
  (void)pass(Millis(1100));
  (void)hear(claim(kThird, 7002, 6, 0, 98));
  EXPECT_EQ(core_->table().myself().config_epoch, 7u);
}

// It has just started, and has not yet heard of the successor that a new epoch would outbid.
TEST_F(AMember, SharesItsEpochWithAnotherUntilItIsConfirmed) {
  Message same = claim(kThird, 7002, 1, 500, 499);
  same.header.current_epoch = peers_epoch_ = 9;
  (void)hear(same);
  EXPECT_EQ(core_->table().myself().config_epoch, 1u);
  (void)pass(Millis(1100));
  (void)hear(same);
  EXPECT_EQ(core_->table().myself().config_epoch, 10u);
}

// `kThird` is its replica, and `kPeer` has just shown the same epoch.
class AMemberThatSharesItsEpoch : public AMember {
 protected:
  void SetUp() override {
    AMember::SetUp();
    (void)pass(Millis(200));
    (void)hear(as_replica());
    ASSERT_EQ(*core_->order(BumpEpoch{}, around_).result, "BUMPED 7");
    Message same = claim(kPeer, 7001, 7);
    same.header.current_epoch = 9;
    (void)hear(same);
    ASSERT_EQ(core_->table().myself().config_epoch, 7u);
  }
};

TEST_F(AMemberThatSharesItsEpoch, LeavesItOnceItsReplicaHasSaidThatItStillFollows) {
  hear_answers(as_replica());
  EXPECT_EQ(core_->table().myself().config_epoch, 10u);
}

// While it stood still for a moment, its replica was made to take over.
TEST_F(AMemberThatSharesItsEpoch, DoesNotOutbidASuccessorOfWhichItHearsAMomentLater) {
  hear_answers(claim(kThird, 7002, 9, 0, 99));
  EXPECT_EQ(core_->table().myself().primary, node(kThird));
}

TEST_F(AMemberThatSharesItsEpoch, DoesNotWaitForAReplicaThatHasEnded) {
  end_process(17002);
  EXPECT_EQ(core_->table().myself().config_epoch, 10u);
}

TEST_F(AMember, OutbidsAReplicaThatMayHaveBeenElectedAndIsGone) {
  (void)pass(Millis(200));
  Message start = claim(kThird, 7002, 1, 0, 99);
  start.header.primary = node(kMe);
  (void)hear(start);
  start.header.type = MessageType::start_manual_failover;
  start.body = {};
  (void)hear(start);
  peers_epoch_ = 7;  // that of the election
  (void)pass(Millis(6500));
  EXPECT_EQ(core_->table().myself().config_epoch, 1u) << "it may yet hear of its successor";
  (void)pass(Millis(1000));
  EXPECT_TRUE(core_->table().ok());
  EXPECT_EQ(core_->table().myself().config_epoch, 8u);
}

TEST_F(AMember, ServesAtOnceAfterAnElectionElsewhereIfAllHaveAnswered) {
  peers_epoch_ = 7;
  (void)pass(Millis(100));
  EXPECT_FALSE(core_->table().ok());
  Message answer = claim(kThird, 7002, 2);
  answer.header.type = MessageType::pong;
  answer.header.primary = node(kPeer);
  (void)core_->received(links_[17002], answer, around_);
  EXPECT_TRUE(core_->table().ok());
}

// This node has been away, and the slot has gone to another before its old owner got the epoch.
TEST_F(AMember, PassesOnNoClaimThatItsOwnerDoesNotMake) {
  (void)hear(claim(kPeer, 7001, 9, 100, 198));
  EXPECT_EQ(sent(hear(claim(kThird, 7002, 1, 199, 199))), std::vector{MessageType::pong});
  (void)hear(claim(kPeer, 7001, 9, 100, 197));
  const Actions told = hear(claim(kThird, 7002, 1, 197, 197));
  const auto& update = std::get<SendBytes>(told.sends.back());
  EXPECT_EQ(std::get<SlotsNews>(parse(*update.bytes).message.body).slots, claim(kPeer, 7001, 9, 100, 197).header.slots);
}

// It has been away, and hears of the owner's epoch from another.
TEST_F(AMember, PassesOnNoSlotThatTheNewsOfAnEpochDidNotShow) {
  Message update = claim(kThird, 7002, 1, 199, 199);
  update.header.type = MessageType::update;
  update.body =
      SlotsNews{.config_epoch = 9, .owner = node(kPeer), .slots = claim(kPeer, 7001, 9, 100, 198).header.slots};
  (void)hear(update);
  EXPECT_EQ(sent(hear(claim(kThird, 7002, 1, 199, 199))), std::vector{MessageType::pong});
}

// Else a primary that does not give in about the first would never hear of its successor.
TEST_F(AMember, TellsOfEachNewerOwner) {
  EXPECT_EQ(sent(hear(claim(kThird, 7002, 0, 99, 100))),
            (std::vector{MessageType::pong, MessageType::update, MessageType::update}));
}

// An operator has said that a slot is the primary's just as that was replaced. All others give it to the successor.
TEST_F(AMember, TakesTheSlotsThatANewReplicaShowsAsItsPrimarys) {
  Message replica = claim(kPeer, 7001, 1, 0, 100);
  replica.header.primary = node(kMe);
  (void)hear(replica);
  EXPECT_EQ(core_->table().owner(100), &core_->table().myself());
  EXPECT_EQ(core_->table().owner(101), nullptr);
}

// Passed on by UPDATE, that would take them from its successor.
TEST_F(AMember, GivesTheOldClaimsOfAReplicaNotTheEpochOfItsPrimary) {
  Message replica = claim(kPeer, 7001, 12, 500, 599);
  replica.header.primary = node(kThird);
  Message news = replica;
  news.header.type = MessageType::fail;
  news.body = FailNews{node(kThird)};
  (void)hear(news);
  const Member* peer = core_->table().find(node(kPeer));
  EXPECT_EQ(peer->config_epoch, 2u);
  (void)hear(replica);
  (void)hear(replica);
  (void)hear(claim(kPeer, 7001, 2));  // late, on its other link
  EXPECT_EQ(core_->table().owner(100), peer);
  EXPECT_EQ(peer->config_epoch, 2u);
}

TEST_F(AMember, DoesNotBelieveAnUpdateUnderTheEpochOfAnotherPrimary) {
  (void)hear(claim(kThird, 7002, 12));
  Message update = claim(kThird, 7002, 12);
  update.header.type = MessageType::update;
  update.body = SlotsNews{.config_epoch = 12, .owner = node(kPeer), .slots = core_->table().myself().slots};
  (void)hear(update);
  EXPECT_EQ(core_->table().myself().slot_count, 100u);
  std::get<SlotsNews>(update.body).config_epoch = 13;
  (void)hear(update);
  EXPECT_EQ(core_->table().myself().slot_count, 0u);
}

TEST_F(AMember, TellsOfANewerOwnerOnTheLinkThatARestartedMemberHasMade) {
  (void)hear(claim(kThird, 7002, 6));
  (void)core_->link_down(links_[17001], LinkEnd::lost, around_);
  accepted_ = core_->new_link();
  (void)core_->accepted(accepted_, "127.0.0.1", "127.0.0.1", around_);
  EXPECT_EQ(sent(hear(claim(kPeer, 7001, 2))), (std::vector{MessageType::pong, MessageType::update}));
}

// A replica that was to take over may have been elected, and its announcement be late.
TEST_F(AMember, ServesNothingForAWhileIfItsSuccessorDoesNotReport) {
  (void)pass(Millis(1500));
  ASSERT_TRUE(core_->table().ok());
  Message start = message(MessageType::ping, kThird, 7002);
  start.header.primary = node(kMe);
  start.body = Gossip{};
  (void)hear(start);
  start.header.type = MessageType::start_manual_failover;
  start.body = {};
  const Actions held = hear(start);
  ASSERT_TRUE(held.pause && held.pause->on);
  EXPECT_FALSE(pass(Millis(5900)));
  peers_epoch_ = 6;  // that of the election
  EXPECT_TRUE(pass(Millis(200)));
  EXPECT_FALSE(core_->table().ok());
  (void)pass(Millis(1500));
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(AMember, KeepsSilentUntilItCanSave) {
  const Actions vote = hear(vote_request(6));
  ASSERT_TRUE(vote.persist_first && vote.binding);
  const Actions failed = core_->persist_failed(true, around_);
  EXPECT_FALSE(failed.persist_first);
  EXPECT_FALSE(core_->table().ok());
  EXPECT_TRUE(sent(hear(message(MessageType::ping, kPeer, 7001))).empty());
  around_.now += Millis(300);
  const Actions again = core_->advance(around_);
  ASSERT_TRUE(again.persist_first);
  EXPECT_NE(again.persist_first->find("lastVoteEpoch 6"), std::string::npos);
}

TEST_F(AMember, GoesOnWhileLessUrgentNewsCannotBeSaved) {
  ASSERT_TRUE(hear(vote_request(6)).persist_first);
  (void)core_->persist_failed(false, around_);  // the disk is full after the vote was saved
  EXPECT_FALSE(sent(hear(message(MessageType::ping, kPeer, 7001))).empty());
}

}  // namespace
}  // namespace holdfast::cluster
