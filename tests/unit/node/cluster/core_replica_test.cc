// When a replica asks for votes, and when it must not: whose data it has.
#include <gtest/gtest.h>

#include <algorithm>

#include "node/cluster/core/cluster.h"
#include "node/cluster/core/step.h"

namespace holdfast::cluster {
namespace {

// This node and `kSibling` are replicas of `kPrimary`, which has slots 0 to 99. `kOther` has 100 to 199, `kThird` the rest.
class AReplica : public testing::Test {
 protected:
  static constexpr std::string_view kMe = "07c37dfeb235213a872192d90877d0cd55635b91";
  static constexpr std::string_view kPrimary = "67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1";
  static constexpr std::string_view kSibling = "7777777777777777777777777777777777777777";
  static constexpr std::string_view kOther = "824fe116063bc5fcf9f4ffd895bc17aee7731ac3";
  static constexpr std::string_view kThird = "9999999999999999999999999999999999999999";

  static NodeId node(std::string_view text) { return *NodeId::parse(text); }
  static SlotSet slots(unsigned first, unsigned last) {
    SlotSet set;
    for (unsigned slot = first; slot <= last; ++slot) set.add(slot);
    return set;
  }

  void SetUp() override {
    open(std::string(kMe) + " 127.0.0.1:7000@17000 myself,slave " + std::string(kPrimary) + " 0 0 1 connected\n" +
         std::string(kPrimary) + " 127.0.0.1:7001@17001 master - 0 0 1 connected 0-99\n" + std::string(kSibling) +
         " 127.0.0.1:7002@17002 slave " + std::string(kPrimary) + " 0 0 1 connected\n" + std::string(kOther) +
         " 127.0.0.1:7003@17003 master - 0 0 2 connected 100-199\n" + std::string(kThird) +
         " 127.0.0.1:7004@17004 master - 0 0 3 connected 200-16383\nvars currentEpoch 5 lastVoteEpoch 4\n");
    around_.link_up = true;
    around_.has_keys = true;
    around_.offset = 1000;
    (void)look(Millis(1));
  }
  void open(const std::string& saved) {
    auto opened = Cluster::open(saved, {.node_timeout = Millis(1000), .port = 7000, .bus_port = 17000}, 1, around_);
    ASSERT_TRUE(opened) << opened.error().text;
    core_ = std::move(*opened);
    links_.clear();
    note(core_->start(SlotSet(), around_));
    for (const auto& [port, link] : links_) note(core_->link_up(link, "127.0.0.1", around_));
    accepted_ = core_->new_link();
    note(core_->accepted(accepted_, "127.0.0.1", "127.0.0.1", around_));
  }

  // Returns whether votes were asked for.
  bool note(const Actions& actions) {
    if (actions.persist_first) saved_ = *actions.persist_first;
    permitted_ |= actions.permit_sync;
    bool asks = false;
    for (const auto* effects : {&actions.sends, &actions.after_persist}) {
      for (const Effect& effect : *effects) {
        if (const auto* connect = std::get_if<ConnectLink>(&effect)) links_[connect->port] = connect->link;
        const auto* send = std::get_if<SendBytes>(&effect);
        asks |= send != nullptr && send->type == MessageType::vote_request;
        pongs_ += send != nullptr && send->type == MessageType::pong ? 1 : 0;
      }
    }
    return asks;
  }
  bool look(Nanos later) {
    around_.now += later;
    return note(core_->advance(around_));
  }
  bool hear(const Message& message) {
    around_.now += Millis(1);
    return note(core_->received(accepted_, message, around_));
  }
  static Message from(std::string_view id, uint16_t port, uint64_t epoch, const SlotSet& claims) {
    return {.header = {.type = MessageType::ping,
                       .current_epoch = std::max<uint64_t>(epoch, 5),
                       .config_epoch = epoch,
                       .sender = node(id),
                       .slots = claims,
                       .port = port,
                       .bus_port = static_cast<uint16_t>(port + 10000)},
            .body = Gossip{}};
  }
  void hear_vote_of(Message voter, uint64_t epoch) {
    voter.header.type = MessageType::vote;
    voter.header.current_epoch = epoch;
    voter.body = {};
    (void)hear(voter);
  }
  // Says that a member has failed. Returns whether this node asks for votes within a quarter of a second.
  bool stands_when_failed(std::string_view id) {
    Message news = from(kThird, 7004, 3, slots(200, 16383));
    news.header.type = MessageType::fail;
    news.body = FailNews{node(id)};
    bool asks = hear(news);
    return stands_within(Millis(250)) || asks;
  }
  // Time passes, in which the other shards' primaries and, if it still is one, the sibling answer.
  bool stands_within(Millis time) {
    Message sibling = from(kSibling, 7002, 1, slots(0, 99));
    sibling.header.primary = node(kPrimary);
    sibling.header.offset = siblings_offset_;
    bool asks = false;
    for (Millis passed{0}; passed < time; passed += Millis(10)) {
      for (Message pong : {sibling, from(kOther, 7003, 2, slots(100, 199)), from(kThird, 7004, 3, slots(200, 16383))}) {
        const Member& sender = *core_->table().find(pong.header.sender);
        if (sender.has(node_flag::kFailed) || sender.primary != pong.header.primary) continue;
        pong.header.type = MessageType::pong;
        asks |= note(core_->received(links_[pong.header.bus_port], pong, around_));
      }
      asks |= look(Millis(10));
    }
    return asks;
  }
  void hold(Hold reason) {
    change_link();
    around_.hold = reason;
  }
  // What the driver sees when the link to a new primary begins.
  void change_link() {
    if (around_.link_up) around_.link_down_since = around_.now;
    around_.link_up = around_.synced = false;
  }
  std::string order(const Order& order) {
    around_.now += Millis(1);
    auto outcome = core_->order(order, around_);
    note(outcome.actions);
    change_link();
    return outcome.result ? *outcome.result : outcome.result.error().text;
  }

  Surroundings around_{.now = Instant(Seconds(100)), .wall = from_unix_ms(1'700'000'000'000)};
  std::unique_ptr<Cluster> core_;
  std::map<uint16_t, LinkId> links_;
  LinkId accepted_ = 0;
  std::string saved_;
  int64_t siblings_offset_ = 1000;
  bool permitted_ = false;  // to sync
  size_t pongs_ = 0;        // sent so far
};

TEST_F(AReplica, TellsAllMembersAtOnceWhomItFollows) {
  const size_t before = pongs_;
  ASSERT_EQ(order(Replicate{node(kOther)}), "OK");
  EXPECT_EQ(pongs_, before + 4);
}

TEST_F(AReplica, WaitsUntilTheLeaseOfAPrimaryThatItHasJustHeardIsOver) {
  ASSERT_FALSE(hear(from(kPrimary, 7001, 1, slots(0, 99))));
  change_link();
  EXPECT_FALSE(stands_when_failed(kPrimary));
  EXPECT_FALSE(stands_within(Millis(700)));
  EXPECT_TRUE(stands_within(Millis(100)));
}

TEST_F(AReplica, StandsForItsPrimary) {
  around_.link_up = false;
  around_.link_down_since = around_.now;
  EXPECT_TRUE(stands_when_failed(kPrimary));
}

// Redis's best replica waits for up to a second. The sibling's offset arrives only after the failure is known.
TEST_F(AReplica, YieldsToASiblingWithMoreDataForTwoSeconds) {
  change_link();
  siblings_offset_ = 1001;
  EXPECT_FALSE(stands_when_failed(kPrimary));
  EXPECT_FALSE(stands_within(Millis(1600)));
  EXPECT_TRUE(stands_within(Millis(300)));
}

// The sibling is behind, so its own turn comes after two seconds.
TEST_F(AReplica, YieldsToEverySiblingAfterSkippingCommands) {
  change_link();
  siblings_offset_ = 999;
  around_.skipped_commands = true;
  EXPECT_FALSE(stands_when_failed(kPrimary));
  EXPECT_FALSE(stands_within(Millis(2600)));
  EXPECT_TRUE(stands_within(Millis(300)));
}

TEST_F(AReplica, CountsOneVoteForAShardThatChangesItsPrimaryDuringTheElection) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::force}), "OK");
  const uint64_t epoch = core_->table().current_epoch();
  hear_vote_of(from(kOther, 7003, 2, slots(100, 199)), epoch);
  const Message successor = from(kSibling, 7002, 6, slots(100, 199));
  (void)hear(successor);
  hear_vote_of(successor, epoch);
  EXPECT_TRUE(core_->table().myself().is_replica());
  hear_vote_of(from(kThird, 7004, 3, slots(200, 16383)), epoch);
  EXPECT_FALSE(core_->table().myself().is_replica());
}

TEST_F(AReplica, DoesNotVoteInTheEpochThatItHasWon) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::force}), "OK");
  const uint64_t epoch = core_->table().current_epoch();
  hear_vote_of(from(kPrimary, 7001, 1, slots(0, 99)), epoch);
  hear_vote_of(from(kThird, 7004, 3, slots(200, 16383)), epoch);
  ASSERT_FALSE(core_->table().myself().is_replica());
  Message request = from(kSibling, 7002, 2, slots(100, 199));
  request.header.type = MessageType::vote_request;
  request.header.current_epoch = epoch;
  request.header.primary = node(kOther);
  request.header.message_flags = message_flag::kForcedVote;
  request.body = {};
  const auto votes = [&] { return core_->counts().sent[static_cast<size_t>(MessageType::vote)]; };
  (void)hear(request);
  EXPECT_EQ(votes(), 0u);
  ++request.header.current_epoch;
  (void)hear(request);
  EXPECT_EQ(votes(), 1u);
}

TEST_F(AReplica, DelaysItsShutdownWhileItsPredecessorMayNotKnowOfTheTakeover) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  note(core_->leave(around_));
  EXPECT_TRUE(core_->leaving());
  (void)look(Millis(500));
  EXPECT_FALSE(core_->leaving());

  Message follows = from(kPrimary, 7001, core_->table().myself().config_epoch, slots(0, 99));
  follows.header.primary = node(kMe);
  (void)hear(follows);
  note(core_->leave(around_));
  EXPECT_FALSE(core_->leaving());
}

TEST_F(AReplica, TakesOverFromAPrimaryThatHasLostItsData) {
  hold(Hold::emptied);
  EXPECT_TRUE(stands_within(Millis(100)));
  EXPECT_FALSE(permitted_);
}

TEST_F(AReplica, KeepsItsDataUntilAnOperatorDecidesIfItMayNotTakeOver) {
  core_->configure({.node_timeout = Millis(1000), .no_failover = true, .port = 7000, .bus_port = 17000});
  hold(Hold::emptied);
  EXPECT_FALSE(stands_within(Millis(100)));
  EXPECT_FALSE(permitted_);
  ASSERT_EQ(order(Replicate{node(kPrimary)}), "OK");
  EXPECT_TRUE(permitted_);
}

TEST_F(AReplica, GivesUpItsDataForAPrimaryThatTheClusterHasConfirmed) {
  hold(Hold::diverged);
  EXPECT_FALSE(stands_within(Millis(100)));
  EXPECT_TRUE(permitted_);
}

TEST_F(AReplica, TakesOverWithABackupIfItsSuccessorHasServedForLessThanTheTimeout) {
  hold(Hold::restore);
  around_.successors_served = Millis(999);
  siblings_offset_ = 2000;
  EXPECT_TRUE(stands_within(Millis(10)));
  EXPECT_FALSE(permitted_);
}

TEST_F(AReplica, GivesUpALaterBackup) {
  hold(Hold::restore);
  around_.successors_served = Millis(1000);
  EXPECT_FALSE(stands_within(Millis(100)));
  EXPECT_TRUE(permitted_);
}

TEST_F(AReplica, VouchesForItsPrimaryOnlyIfThatHasAnsweredSinceTheLinkWasLost) {
  Message pong = from(kPrimary, 7001, 1, slots(0, 99));
  pong.header.type = MessageType::pong;
  note(core_->received(links_[17001], pong, around_));
  change_link();
  EXPECT_FALSE(core_->vouches_for_primary(around_));
  (void)look(Millis(100));
  note(core_->received(links_[17001], pong, around_));
  EXPECT_TRUE(core_->vouches_for_primary(around_));
}

// Its keys are at a node whose claim has not come here. Under a higher epoch that one would have to delete them.
TEST_F(AReplica, DoesNotTakeOverASlotThatItsPrimaryHasGivenAway) {
  (void)hear(from(kPrimary, 7001, 1, slots(0, 98)));
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  EXPECT_EQ(core_->table().myself().slots, slots(0, 98));
  EXPECT_EQ(core_->table().find(node(kPrimary))->slot_count, 0u);
}

TEST_F(AReplica, FollowsASiblingThatLeavesOutSuchASlot) {
  (void)hear(from(kPrimary, 7001, 1, slots(0, 98)));
  (void)hear(from(kSibling, 7002, 6, slots(0, 98)));
  EXPECT_EQ(core_->table().myself().primary, node(kSibling));
}

// Its primary had ended an import, saved the next epoch, and died before it said so.
TEST_F(AReplica, KeepsItsSlotsAndGetsTheImportedOneWhenItsPrimaryReturns) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  note(core_->promoted(slots(0, 100), around_));
  ASSERT_NE(core_->table().importing_from(100), nullptr);
  (void)hear(from(kPrimary, 7001, 6, slots(0, 100)));
  EXPECT_GT(core_->table().myself().config_epoch, 6u);
  EXPECT_EQ(core_->table().myself().slots, slots(0, 100));
  EXPECT_EQ(core_->table().importing_from(100), nullptr);
}

// That one has yielded, and what it said before comes late on its other link. If both did, each would follow the other.
TEST_F(AReplica, DoesNotYieldToItsPrimaryThatHadTakenTheSameEpoch) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  const Message late = from(kPrimary, 7001, core_->table().myself().config_epoch, slots(0, 99));
  Message follows = late;
  follows.header.primary = core_->table().myself().id;
  (void)hear(follows);
  (void)hear(late);
  EXPECT_EQ(core_->table().myself().slots, slots(0, 99));
}

TEST_F(AReplica, GetsItAlsoIfTheSourceHasTakenTheSameEpoch) {
  (void)hear(from(kOther, 7003, 6, core_->table().find(node(kOther))->slots));
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  note(core_->promoted(slots(0, 100), around_));
  (void)hear(from(kPrimary, 7001, 6, slots(0, 100)));
  EXPECT_EQ(core_->table().myself().slots, slots(0, 100));
}

TEST_F(AReplica, GetsNoSlotThatWayThatAnOperatorIsMovingHere) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  note(core_->promoted(slots(0, 99), around_));
  ASSERT_EQ(order(SetSlot{.slot = 100, .to = SetSlot::To::importing, .node = node(kOther)}), "OK");
  (void)hear(from(kPrimary, 7001, 6, slots(0, 100)));
  EXPECT_EQ(core_->table().myself().slots, slots(0, 99));
}

// The keys here are those whose removal had not come yet.
TEST_F(AReplica, NorOneThatItsPrimaryHasLostWithoutKnowing) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  note(core_->promoted(slots(0, 100), around_));
  (void)hear(from(kPrimary, 7001, 1, slots(0, 100)));
  EXPECT_EQ(core_->table().owner(100), core_->table().find(node(kOther)));
}

TEST_F(AReplica, StaysOneIfItsTakeoverCannotBeSaved) {
  ASSERT_EQ(order(TakeOver{TakeOver::How::takeover}), "OK");
  note(core_->take_back(around_));
  EXPECT_EQ(core_->table().myself().primary, node(kPrimary));
  EXPECT_EQ(core_->table().find(node(kPrimary))->slots, slots(0, 99));
  EXPECT_TRUE(stands_when_failed(kPrimary)) << "it still has the data";
}

TEST_F(AReplica, TakesVeryLargeSettingsForWhatTheyMean) {
  core_->configure({.node_timeout = Millis(INT64_MAX), .port = 7000, .bus_port = 17000});
  for (int i = 0; i < 100; ++i) (void)look(Millis(10));
  EXPECT_FALSE(core_->table().find(node(kPrimary))->has(node_flag::kSuspected));
  core_->configure(
      {.node_timeout = Millis(1000), .replica_validity_factor = INT32_MAX, .port = 7000, .bus_port = 17000});
  around_.link_up = false;
  around_.link_down_since = around_.now - Seconds(1000);
  EXPECT_TRUE(stands_when_failed(kPrimary));
}

TEST_F(AReplica, DoesNotStandWithTheDataOfAnotherShard) {
  ASSERT_EQ(order(Replicate{node(kOther)}), "OK");
  (void)look(Millis(10));
  EXPECT_EQ(core_->table().myself().offset, 0);  // nor is it asked to take over
  EXPECT_FALSE(stands_when_failed(kOther));
  // A restart changes nothing about that.
  around_.link_down_since.reset();
  open(saved_);
  EXPECT_FALSE(stands_when_failed(kOther));
}

TEST_F(AReplica, WaitsAfterARestartForAPrimaryThatMayHaveOutlivedIt) {
  (void)look(Millis(300));
  ASSERT_NE(saved_.find("primaryHeard"), std::string::npos);
  around_.link_up = false;
  open(saved_);
  EXPECT_FALSE(stands_when_failed(kPrimary));
  around_.hold = Hold::emptied;
  EXPECT_TRUE(stands_within(Millis(100)));
}

// The sibling finished its load while the request was on its way.
TEST_F(AReplica, IgnoresARestartedPrimarysRequestToTakeOverIfASiblingHasMore) {
  (void)look(Millis(300));
  Message request = from(kPrimary, 7001, 1, slots(0, 99));
  request.header.type = MessageType::start_manual_failover;
  request.header.node_flags = kUnready;
  request.body = {};
  Message paused = from(kPrimary, 7001, 1, slots(0, 99));
  paused.header.node_flags = kUnready;
  paused.header.message_flags = message_flag::kPaused;
  for (const bool primary_recovers_from_it : {false, true}) {
    for (const int64_t offset : {1001, 1000}) {
      around_.link_up = primary_recovers_from_it;
      siblings_offset_ = offset;
      open(saved_);
      ASSERT_FALSE(stands_within(Millis(20)));
      (void)hear(request);
      EXPECT_EQ(hear(paused), offset == 1000) << offset << ' ' << primary_recovers_from_it;
    }
  }
}

TEST_F(AReplica, StandsForANewPrimaryOnceItHasItsData) {
  ASSERT_EQ(order(Replicate{node(kOther)}), "OK");
  around_.synced = true;  // and the link is down already
  around_.link_down_since = around_.now;
  const size_t before = pongs_;
  (void)look(Millis(10));
  EXPECT_EQ(pongs_, before + 4);  // all hear at once that it is of use
  EXPECT_EQ(core_->table().myself().offset, 1000);
  EXPECT_TRUE(stands_when_failed(kOther));
}

TEST_F(AReplica, StandsForTheSuccessorOfItsPrimary) {
  (void)hear(from(kSibling, 7002, 6, slots(0, 99)));
  ASSERT_EQ(core_->table().myself().primary, node(kSibling));
  change_link();
  EXPECT_FALSE(stands_when_failed(kSibling)) << "it has just been heard";
  EXPECT_TRUE(stands_within(Millis(800)));
}

// This node handed over and stopped before its other replica had named the successor, which then handed over too.
TEST_F(AReplica, OffersItsDataAfterASecondHandoverThatItHasMissed) {
  Message sibling = from(kSibling, 7002, 1, slots(0, 99));
  sibling.header.primary = node(kMe);
  (void)hear(sibling);
  (void)hear(from(kSibling, 7002, 6, slots(0, 99)));
  ASSERT_EQ(core_->table().myself().primary, node(kSibling));
  change_link();
  (void)look(Millis(10));
  EXPECT_EQ(core_->table().myself().offset, 1000);
}

TEST_F(AReplica, TakesOverOnOrderOnlyWithThePrimarysData) {
  ASSERT_EQ(order(Replicate{node(kOther)}), "OK");
  Message paused = from(kOther, 7003, 2, slots(100, 199));
  paused.header.type = MessageType::start_manual_failover;
  paused.body = {};
  (void)hear(paused);
  paused = from(kOther, 7003, 2, slots(100, 199));
  paused.header.offset = 10;
  paused.header.message_flags = message_flag::kPaused;
  bool asks = hear(paused);
  for (int i = 0; i < 20; ++i) asks |= look(Millis(10));
  EXPECT_FALSE(asks);
  around_.link_up = around_.synced = true;
  around_.offset = 10;
  for (int i = 0; i < 5; ++i) asks |= look(Millis(10));
  EXPECT_TRUE(asks);
}

TEST_F(AReplica, AsksItsPrimaryAgainIfItDoesNotHandOver) {
  const auto asks = [&](Nanos later) {
    around_.now += later;
    const Actions actions = core_->advance(around_);
    return std::ranges::any_of(actions.sends, [](const Effect& effect) {
      const auto* send = std::get_if<SendBytes>(&effect);
      return send != nullptr && send->type == MessageType::start_manual_failover;
    });
  };
  ASSERT_TRUE(core_->order(TakeOver{}, around_).result);
  EXPECT_FALSE(asks(Millis(100)));
  EXPECT_TRUE(asks(Millis(500)));
}

TEST_F(AReplica, GoesOnWithTheImportsOfItsPrimary) {
  ASSERT_EQ(order(TakeOver{.how = TakeOver::How::takeover}), "OK");
  SlotSet with_keys = slots(3, 5);
  with_keys.add(150);
  note(core_->promoted(with_keys, around_));
  EXPECT_EQ(core_->table().importing().size(), 1u);
  ASSERT_NE(core_->table().importing_from(150), nullptr);
  EXPECT_EQ(*core_->table().importing_from(150), node(kOther));
  EXPECT_NE(saved_.find("[150-<-"), std::string::npos);
}

TEST_F(AReplica, WaitsForTheEndOfALoad) {
  around_.link_up = false;
  around_.link_down_since = around_.now;
  around_.loading = true;
  EXPECT_FALSE(stands_when_failed(kPrimary));
  around_.loading = false;
  EXPECT_TRUE(stands_within(Millis(30)));
}

}  // namespace
}  // namespace holdfast::cluster
