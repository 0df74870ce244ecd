// What a voter that does not sync each write is after a crash: the same voter, a stand-in, or merely a new voter.
#include "tests/unit/node/role/role_fixture.h"

namespace holdfast::node {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr Upstream kPrimaryOfEpoch3{.kind = Upstream::Kind::primary, .epoch = 3, .marker_end = 50};

class VoterRestart : public testing::Test {
 protected:
  struct Process {
    explicit Process(VoterRestart& test)
        : member_file(test.store_, test.config_),
          role({test.env_.clock, test.random_, test.files_, test.config_, stream, test.env_, test.env_, member_file}) {}

    ReplicationLog stream{id_of('1'), 1024};
    MemberFile member_file;
    RoleMachine role;
  };

  // The node is a replica that has acknowledged the stream up to offset 100, in epoch 3.
  void SetUp() override {
    config_.strict = config_.has_log = true;
    env_.durable_offset = 0;
    start(100);
    process_->member_file.create();
    strict().primary_answered(kPrimaryOfEpoch3);
    strict().stream_resumed(kPrimaryOfEpoch3);
    voter_ = strict().copy();
  }
  void start(int64_t offset, DataOrigin origin = DataOrigin::own) {
    env_.timers.clear();
    env_.flushed_offset = offset;
    process_.emplace(*this);
    process_->role.configure();
    process_->role.start(kPeer);
    process_->role.restore({kSavedId, offset, 0});
    process_->role.loaded(true, origin);
  }
  void reboot(int64_t offset) {
    env_.memory.erase();
    start(offset);
  }
  void execute(int64_t bytes) {
    process_->stream.forward(std::string(static_cast<size_t>(bytes), 'x'), StreamContent::write);
    env_.flushed_offset.reset();
  }
  void end_turn() {
    env_.flushed_offset = process_->stream.offset();
    strict().end_turn();
  }
  StrictMachine& strict() { return process_->role.strict(); }
  std::string standing_in() const { return "strict_former_copies:" + voter_.str(); }

  FakeRoleEnvironment env_;
  SeededRandom random_{1};
  test::FaultyFileSystem files_;
  ReplicationConfig config_;
  test::MemoryStateStore store_;
  std::optional<Process> process_;
  RunId voter_;
};

TEST_F(VoterRestart, ACrashOfTheProcessCostsNeitherTheVoteNorAPromise) {
  ASSERT_TRUE(strict().fence(4, 0, kLeadingSentinel));
  start(100);
  EXPECT_EQ(strict().copy(), voter_);
  EXPECT_EQ(strict().promised(), 4);
  EXPECT_EQ(strict().position(), (DataPosition{3, 100}));
  EXPECT_THAT(strict().info(), Not(HasSubstr("former")));
}

TEST_F(VoterRestart, AWriteIsAcknowledgedOnlyOnceTheAofHasBeenGivenIt) {
  execute(20);
  EXPECT_EQ(strict().countable(), 100);
  end_turn();
  EXPECT_EQ(strict().countable(), 120);
}

TEST_F(VoterRestart, AnAcknowledgementFromMemoryAloneCostsTheVote) {
  execute(20);
  end_turn();
  start(100);
  EXPECT_NE(strict().copy(), voter_);
  EXPECT_THAT(strict().info(), HasSubstr(standing_in()));
}

TEST_F(VoterRestart, AfterARebootTheNodeStandsInAtItsPosition) {
  env_.synced_at = from_unix_ms(1'700'000'000'000);
  reboot(80);
  EXPECT_NE(strict().copy(), voter_);
  EXPECT_EQ(strict().position(), (DataPosition{3, 80}));
  EXPECT_EQ(strict().greeting()->promised, 3) << "a primary that has restarted must not replace its data";
  EXPECT_THAT(strict().info(), HasSubstr(standing_in() + "\r\nstrict_complete_until:1700000000\r\n"));
}

TEST_F(VoterRestart, DataThatEndsBeforeTheMarkerIsNotInItsEpoch) {
  reboot(40);
  EXPECT_EQ(strict().position(), (DataPosition{0, 40}));
  EXPECT_THAT(strict().info(), HasSubstr(standing_in()));
}

TEST_F(VoterRestart, TheMarkersOfAFullSyncDoNotApplyToTheOldAof) {
  env_.durable_offset.reset();
  strict().full_sync_loaded(Upstream{.kind = Upstream::Kind::primary, .epoch = 5, .marker_end = 60});
  start(100);
  EXPECT_NE(strict().copy(), voter_);
  EXPECT_EQ(strict().position().epoch, 0);
  EXPECT_THAT(strict().info(), HasSubstr(standing_in()));
}

TEST_F(VoterRestart, AStandInRemainsOneAcrossAnyRestart) {
  reboot(80);
  const RunId first = strict().copy();
  start(80);
  EXPECT_EQ(strict().copy(), first);
  EXPECT_THAT(strict().info(), HasSubstr(standing_in() + "\r\n"));
  process_->role.shut_down(true);
  reboot(80);
  EXPECT_EQ(strict().copy(), first);
  EXPECT_THAT(strict().info(), HasSubstr(standing_in() + "\r\n"));
  for (int i = 0; i < 20; ++i) reboot(80);
  EXPECT_THAT(strict().info(), HasSubstr(standing_in() + ","));
}

TEST_F(VoterRestart, ANodeThatMustChangeItsIdKeepsItsPosition) {
  strict().voter_id_taken();
  EXPECT_EQ(strict().position(), (DataPosition{3, 100}));
  reboot(80);
  EXPECT_EQ(strict().position(), (DataPosition{3, 80}));
  EXPECT_THAT(strict().info(), Not(HasSubstr(voter_.str()))) << "it may be a copy of that voter";
}

TEST_F(VoterRestart, AReplicaOfAReplicaOffersItsVoteOnceItsLinkIsDown) {
  strict().primary_answered({.kind = Upstream::Kind::replica, .epoch = 3});
  env_.primary_link.state = LinkState::connected;
  EXPECT_THAT(strict().info(), HasSubstr("strict_votes:0"));
  env_.primary_link.state = LinkState::handshake;
  EXPECT_THAT(strict().info(), HasSubstr("strict_votes:1"));
}

TEST_F(VoterRestart, OtherFilesMakeANewVoter) {
  start(100, DataOrigin::planted);
  EXPECT_NE(strict().copy(), voter_);
  EXPECT_THAT(strict().info(), Not(HasSubstr("former")));
  EXPECT_EQ(strict().promised(), 0);
  start(100);
  EXPECT_THAT(strict().info(), Not(HasSubstr("former")));
}

TEST_F(VoterRestart, WithoutItsStateFileTheNodeIsANewVoter) {
  store_.files.clear();
  start(100);
  EXPECT_NE(strict().copy(), voter_);
  EXPECT_FALSE(env_.memory.record);
}

TEST_F(VoterRestart, TracesFromBeforeARollbackAreIgnored) {
  process_->member_file.put_section("strict-epoch", "9\n");
  start(500);
  EXPECT_NE(strict().copy(), voter_);
  EXPECT_THAT(strict().info(), Not(HasSubstr("former")));
}

TEST_F(VoterRestart, AVoterThatSyncsEachWriteHasNoStandIn) {
  config_.syncs_each_write = true;
  strict().aof_synced();
  reboot(80);
  EXPECT_THAT(strict().info(), Not(HasSubstr("former")));
}

TEST_F(VoterRestart, AFencedStandInReportsAPossibleLossAlsoAfterARestart) {
  env_.synced_at = from_unix_ms(1'700'000'000'000);
  reboot(80);
  EXPECT_THAT(strict().info(), HasSubstr("strict_loss_epoch:0\r\n"));
  ASSERT_TRUE(strict().fence(4, 0, kLeadingSentinel));
  reboot(80);
  EXPECT_THAT(strict().info(), HasSubstr("strict_loss_epoch:4\r\nstrict_loss_since:1700000000\r\n"));
}

TEST_F(VoterRestart, ASecondLossIncludesTheFirstForADay) {
  const auto recover = [&](uint64_t epoch, int64_t synced_at) {
    env_.synced_at = from_unix_ms(1000 * synced_at);
    reboot(80);
    EXPECT_TRUE(strict().fence(epoch, 0, kLeadingSentinel));
    strict().getack_received("record:" + text_of(GroupRecord{epoch, 0, {strict().copy()}, {kLeadingSentinel}}));
    strict().aof_synced();
    return strict().info();
  };
  recover(4, 100);
  EXPECT_THAT(recover(5, 200), HasSubstr("strict_loss_epoch:5\r\nstrict_loss_since:100\r\n"));
  env_.clock.advance(Seconds(24 * 3600));
  EXPECT_THAT(recover(6, 300), HasSubstr("strict_loss_epoch:6\r\nstrict_loss_since:300\r\n"));
}

TEST_F(VoterRestart, AStandInThatHasBecomeAVoterReportsNoLoss) {
  reboot(80);
  strict().getack_received("record:" + text_of(GroupRecord{3, 2, {strict().copy()}, {kLeadingSentinel}}));
  ASSERT_TRUE(strict().fence(4, 0, kLeadingSentinel));
  EXPECT_THAT(strict().info(), HasSubstr("strict_loss_epoch:0\r\n"));
  EXPECT_THAT(strict().info(), Not(HasSubstr("former")));
}

}  // namespace
}  // namespace holdfast::node
