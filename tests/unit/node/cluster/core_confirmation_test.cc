// When a restarted primary serves again, and when it gives way to a replica.
#include "node/cluster/core/nodes_file.h"
#include "node/cluster/core/step.h"
#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

// This node has slots 0 to 99 and the replica `kThird`. `kPeer` has 100 to 199.
class ARestartedPrimary : public AMember {
 protected:
  void SetUp() override {}

  void start_with(int64_t offset, bool crashed = true) {
    around_.offset = offset;
    around_.has_keys = offset > 0;
    restart(std::string(kMe) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-99\n" + std::string(kPeer) +
                " 127.0.0.1:7001@17001 master - 0 0 2 connected 100-199\n" + std::string(kThird) +
                " 127.0.0.1:7002@17002 slave " + std::string(kMe) +
                " 0 0 1 connected\nvars currentEpoch 5 lastVoteEpoch 4 hadKeys 1\n",
            {.may_be_behind = crashed});
  }
  // Time passes, in which the replica answers with this offset. Returns how many messages of each type were sent.
  std::map<MessageType, int> pass_with_replica(Millis time, int64_t offset, uint16_t flags = 0) {
    Message pong = as_replica();
    pong.header.type = MessageType::pong;
    pong.header.current_epoch = 5;
    pong.header.config_epoch = 1;
    pong.header.offset = offset;
    pong.header.node_flags = flags;
    const auto before = core_->counts().sent;
    for (Millis passed{0}; passed < time; passed += Millis(10)) {
      (void)core_->received(links_[17002], pong, around_);
      pass(Millis(10));
    }
    std::map<MessageType, int> counts;
    for (size_t type = 0; type < kMessageTypes; ++type) {
      counts[static_cast<MessageType>(type)] = static_cast<int>(core_->counts().sent[type] - before[type]);
    }
    return counts;
  }
};

TEST_F(ARestartedPrimary, ResumesImmediatelyAfterACleanShutdown) {
  start_with(100, false);
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, ResumesAfterAPartitionOnceItsReplicaAnswersOrTheRejoinDelayIsOver) {
  for (const bool answers : {true, false}) {
    start_with(100, false);
    pass_with_replica(Millis(200), 100);
    ASSERT_TRUE(core_->table().ok());
    around_.now += Millis(1100);
    pass(Millis(200));
    EXPECT_FALSE(core_->table().ok()) << "a voter that runs Redis may be about to elect the replica";
    if (answers) {
      pass_with_replica(Millis(20), 100);
    } else {
      pass(Millis(1000));
    }
    EXPECT_TRUE(core_->table().ok()) << answers;
  }
}

TEST_F(ARestartedPrimary, TakesItsReplicaForDeadOnlyWhileConnectionsToItAreRefused) {
  for (const bool refused_again : {true, false}) {
    start_with(100, false);
    pass_with_replica(Millis(200), 100);
    end_process(17002);
    around_.now += Millis(100);
    note(core_->advance(around_));  // This attempt will time out.
    around_.now += Millis(1100);
    note(core_->advance(around_));
    if (refused_again) note(core_->link_down(links_[17002], LinkEnd::refused, around_));
    pass(Millis(200));
    EXPECT_EQ(core_->table().ok(), refused_again);
  }
}

TEST_F(ARestartedPrimary, ResumesOnceItsReplicaHasReportedNoMore) {
  start_with(100);
  pass(Millis(500));
  EXPECT_TRUE(core_->unconfirmed());
  EXPECT_FALSE(core_->table().ok());
  pass_with_replica(Millis(50), 100);
  EXPECT_FALSE(core_->unconfirmed());
  EXPECT_TRUE(core_->table().ok());
}

TEST_F(ARestartedPrimary, WaitsForAnAbsentReplicaForTheNodeTimeout) {
  start_with(100);
  pass(Millis(900));
  EXPECT_TRUE(core_->unconfirmed());
  pass(Millis(200));
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, KeepsWaitingForAReplicaThatFailsJustAfterTheRestart) {
  start_with(100);
  end_process(17002);
  Message news = message(MessageType::fail, kPeer, 7001);
  news.body = FailNews{node(kThird)};
  (void)hear(news);
  pass(Millis(700));
  EXPECT_TRUE(core_->unconfirmed());
  pass(Millis(200));
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, WaitsForALoadingReplicaWithoutLimit) {
  start_with(100);
  pass_with_replica(Seconds(8), 0, kUnready);
  EXPECT_TRUE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, WaitsForAnOperatorIfItHasLostAllData) {
  start_with(0, false);
  pass(Seconds(8));
  EXPECT_TRUE(core_->unconfirmed());
  EXPECT_TRUE(core_->order(BumpEpoch{}, around_).result);
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, NeedsNoOperatorIfItIsACache) {
  options_.is_cache = true;
  start_with(0);
  end_process(17002);
  pass(Millis(1100));
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, WaitsLongerAsAnEmptyCacheForAReplicaThatIsStalled) {
  options_.is_cache = true;
  start_with(0);
  pass(Seconds(8));
  EXPECT_TRUE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, ShutsDownOnlyAfterItsSuccessorKnowsThatItFollows) {
  start_with(100, false);
  pass_with_replica(Millis(50), 100);
  (void)core_->leave(around_);
  Message start = as_replica();
  start.header.type = MessageType::start_manual_failover;
  start.body = {};
  (void)hear(start);
  const Message elected = claim(kThird, 7002, 7, 0, 99);
  (void)hear(elected);
  ASSERT_TRUE(core_->table().myself().is_replica());
  EXPECT_TRUE(core_->leaving());
  hear_answers(elected);
  EXPECT_FALSE(core_->leaving());
}

TEST_F(ARestartedPrimary, AsksAReplicaWithMoreToTakeOverAndReportsItsOwnFailureIfThatIsIgnored) {
  start_with(100);
  auto counts = pass_with_replica(Millis(500), 101);
  EXPECT_EQ(counts[MessageType::start_manual_failover], 1);
  EXPECT_EQ(counts[MessageType::fail], 0);
  EXPECT_GT(pass_with_replica(Seconds(1), 101)[MessageType::fail], 0);
  EXPECT_TRUE(core_->unconfirmed());
  pass_with_replica(Seconds(5), 101);
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, ResumesOnceItHasCopiedAReplicaThatNeverTakesOver) {
  start_with(100);
  around_.catching_up = true;
  pass_with_replica(Seconds(8), 200, node_flag::kNoFailover);
  EXPECT_TRUE(core_->unconfirmed());
  around_.offset = 200;
  pass(Millis(10));
  EXPECT_FALSE(core_->unconfirmed());
}

TEST_F(ARestartedPrimary, VotesForItsOwnReplicaOnlyIfThatHasMore) {
  start_with(100);
  Message request = as_replica();
  request.header.type = MessageType::vote_request;
  request.header.config_epoch = 1;
  request.header.offset = 100;
  request.body = {};
  EXPECT_EQ(std::ranges::count(sent(hear(request)), MessageType::vote), 0);
  request.header.offset = 101;
  EXPECT_EQ(std::ranges::count(sent(hear(request)), MessageType::vote), 1);
}

class ANodeWithoutNodesConf : public AMember {
 protected:
  void SetUp() override {}
  void start_with_keys(unsigned slots, const std::string& saved = "") {
    SlotSet keys_in;
    for (unsigned slot = 0; slot < slots; ++slot) keys_in.add(slot);
    core_ = std::move(*Cluster::open(saved, options_, 1, around_));
    note(core_->start(keys_in, around_));
  }
};

TEST_F(ANodeWithoutNodesConf, ServesItsKeysOnlyOnAnOperatorsCommand) {
  start_with_keys(10);
  EXPECT_EQ(core_->table().myself().slot_count, 10u);
  EXPECT_FALSE(core_->table().ok());
  start_with_keys(10, saved_);
  EXPECT_FALSE(core_->table().ok()) << "after another restart";
  SlotSet more;
  more.add(10);
  note(core_->order(AddSlots{more}, around_).actions);
  EXPECT_TRUE(core_->table().ok());
  EXPECT_EQ(read_nodes(saved_)->members.at(0).slots.count(), 11u);
}

TEST_F(ANodeWithoutNodesConf, IsAWholeClusterIfItHasKeysInEverySlot) {
  start_with_keys(kSlots);
  EXPECT_TRUE(core_->table().ok());
}

}  // namespace
}  // namespace holdfast::cluster
