// A slot moves just after a failover, and the replaced primary claims it before the target's new epoch is heard.
#include <gtest/gtest.h>

#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

// `kOld` has slots 0 to 99 in epoch 3, and `kHeir` is its replica. Slot 99 moves to `kTarget`, whose epoch is 2.
class AReplacedPrimary : public AMember {
 protected:
  static constexpr std::string_view kOld = kMe, kTarget = kPeer, kHeir = kThird;
  static constexpr std::string_view kSibling = "7777777777777777777777777777777777777777";
  static constexpr std::string_view kOther = "9999999999999999999999999999999999999999";

  void begin_as(std::string_view me) {
    std::string saved;
    const auto add = [&](std::string_view id, int port, const std::string& rest) {
      saved += std::string(id) + " 127.0.0.1:" + std::to_string(port) + "@" + std::to_string(port + 10000) +
               (id == me ? " myself," : " ") + rest + "\n";
      if (id == me) options_.bus_port = (options_.port = static_cast<uint16_t>(port)) + 10000;
    };
    add(kOld, 7000, "master - 0 0 3 connected 0-99");
    add(kTarget, 7001, "master - 0 0 2 connected 100-199");
    add(kHeir, 7002, "slave " + std::string(kOld) + " 0 0 3 connected");
    add(kSibling, 7003, "slave " + std::string(kOld) + " 0 0 3 connected");
    add(kOther, 7004, "master - 0 0 1 connected 200-299");
    restart(saved + "vars currentEpoch 5 lastVoteEpoch 4\n");
  }
  void order(const Order& order) { ASSERT_TRUE(core_->order(order, around_).result); }
  void end_move() { order(SetSlot{99, SetSlot::To::node, node(kTarget)}); }
  void take_over_and_move() {
    begin_as(kHeir);
    order(TakeOver{TakeOver::How::takeover});
    order(SetSlot{99, SetSlot::To::migrating, node(kTarget)});
    end_move();
  }
  Message old_claim(uint64_t epoch = 3) const { return claim(kOld, 7000, epoch, 0, 99); }
  Message old_follows(std::string_view primary = kHeir, uint64_t epoch = 7) const {
    Message ping = old_claim(epoch);
    ping.header.primary = node(primary);
    return ping;
  }
  std::string_view owner() const {
    const Member* member = core_->table().owner(99);
    return member == nullptr ? "nobody" : member->id.view();
  }
  // Time passes, in which the senders of these messages reply to this node's PINGs.
  void hear_replies(std::initializer_list<Message> messages, Millis time = Millis(1200)) {
    for (Millis passed{0}; passed < time; passed += Millis(10)) {
      around_.now += Millis(10);
      note(core_->advance(around_));
      for (Message pong : messages) {
        pong.header.type = MessageType::pong;
        note(core_->received(links_[pong.header.bus_port], pong, around_));
      }
    }
  }
};

TEST_F(AReplacedPrimary, DoesNotGiveAMovedSlotBackToItsSuccessor) {
  for (const uint64_t epoch : {3, 6}) {  // It may have taken an epoch without being heard.
    take_over_and_move();
    (void)hear(old_claim(epoch));
    EXPECT_EQ(owner(), kTarget);
    (void)hear(old_follows());
    EXPECT_EQ(owner(), kTarget);
  }
}

TEST_F(AReplacedPrimary, NorIfALateMessageOfTheTargetLacksTheSlot) {
  take_over_and_move();
  (void)hear(claim(kTarget, 7001, 4));
  (void)hear(old_claim());
  (void)hear(old_follows());
  EXPECT_EQ(owner(), kTarget);
}

TEST_F(AReplacedPrimary, NorIfItsClaimArrivesAfterItHasFollowed) {
  take_over_and_move();
  (void)hear(old_follows());
  (void)hear(old_claim());
  (void)hear(old_follows());
  EXPECT_EQ(owner(), kTarget);
}

TEST_F(AReplacedPrimary, NorThroughAnUpdateFromAnotherNode) {
  take_over_and_move();
  Message update = claim(kOther, 7004, 1, 200, 299);
  update.header.type = MessageType::update;
  update.body = SlotsNews{.config_epoch = 6, .owner = node(kOld), .slots = old_claim().header.slots};
  (void)hear(update);
  (void)hear(old_follows());
  EXPECT_EQ(owner(), kTarget);
}

TEST_F(AReplacedPrimary, NorToTheSuccessorOfItsSuccessor) {
  begin_as(kSibling);
  (void)hear(claim(kHeir, 7002, 7, 0, 99));
  (void)hear(claim(kHeir, 7002, 7, 0, 98));
  order(TakeOver{TakeOver::How::takeover});
  (void)hear(old_claim());
  (void)hear(old_follows(kSibling, 9));
  EXPECT_EQ(owner(), "nobody");
}

TEST_F(AReplacedPrimary, DoesNotGetAMovedSlotInTheViewOfAnotherShard) {
  for (const Message& news : {claim(kHeir, 7002, 7, 0, 99), old_follows()}) {
    begin_as(kOther);
    (void)hear(news);
    end_move();
    (void)hear(old_claim());
    EXPECT_EQ(owner(), kTarget);
  }
}

TEST_F(AReplacedPrimary, CanGetTheSlotAgainInANewEpoch) {
  take_over_and_move();
  (void)hear(claim(kOld, 7000, 9, 99, 99));
  EXPECT_EQ(owner(), kOld);
}

TEST_F(AReplacedPrimary, CanBeGivenTheSlotAgainOnceItsOldMessagesHaveArrived) {
  take_over_and_move();
  (void)hear(old_follows());
  around_.now += options_.node_timeout;
  (void)hear(claim(kOld, 7000, 3, 99, 99));
  EXPECT_EQ(owner(), kOld);
}

TEST_F(AReplacedPrimary, KeepsASlotThatItsSuccessorNeverHad) {
  take_over_and_move();
  (void)hear(claim(kOld, 7000, 6, 100, 100));
  EXPECT_EQ(core_->table().owner(100)->id, node(kOld));
}

TEST_F(AReplacedPrimary, ServesARemainingSlotOnlyOnceEveryPrimaryHasReplied) {
  begin_as(kOld);
  const Message heir = claim(kHeir, 7002, 7, 0, 98), other = claim(kOther, 7004, 1, 200, 299);
  hear_replies({heir, other}, Millis(3000));
  EXPECT_EQ(owner(), kOld);
  EXPECT_FALSE(core_->table().ok());
  (void)core_->link_up(links_[17001], "127.0.0.1", around_);
  hear_replies({heir, other, claim(kTarget, 7001, 2)});
  EXPECT_TRUE(core_->table().ok());
}

}  // namespace
}  // namespace holdfast::cluster
