#include "node/role/role_machine.h"

#include "tests/unit/node/role/role_fixture.h"

namespace holdfast::node {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// --- Startup.

TEST_F(RoleMachineTest, APrimaryContinuesItsSavedHistoryUnderANewId) {
  start(std::nullopt);
  EXPECT_EQ(role_.state(), RoleState::loading);
  load();
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_NE(stream_.id(), kSavedId);
  EXPECT_EQ(stream_.id2(), kSavedId);
  EXPECT_EQ(stream_.offset(), kSavedOffset);
  EXPECT_EQ(env_.saved_id, stream_.id());
  EXPECT_TRUE(write_status().accepted());
}

TEST_F(RoleMachineTest, AReplicaConnectsOnlyAfterItsDatasetIsLoaded) {
  leave_crash_record();
  start(kPeer);
  EXPECT_EQ(role_.state(), RoleState::loading);
  EXPECT_TRUE(role_.is_replica());
  EXPECT_FALSE(env_.linked_to);
  EXPECT_FALSE(stream_.resume_position());
  load();
  expect_follows(kPeer);
  EXPECT_EQ(stream_.id(), kSavedId);
  EXPECT_TRUE(stream_.resume_position());
  EXPECT_EQ(env_.stream_db, 3);
}

// --- REPLICAOF and cluster mode.

class RoleMachineCauseTest : public RoleMachineTest, public testing::WithParamInterface<RoleCause> {};
INSTANTIATE_TEST_SUITE_P(CommandAndCluster, RoleMachineCauseTest,
                         testing::Values(RoleCause::command, RoleCause::cluster),
                         [](const auto& each) { return each.param == RoleCause::command ? "command" : "cluster"; });

TEST_P(RoleMachineCauseTest, ADemotedPrimaryOffersItsOwnHistory) {
  start_as_primary();
  const RunId own = stream_.id();
  EXPECT_EQ(role_.follow(GetParam(), kPeer).value_or(""), "OK");
  expect_follows(kPeer);
  EXPECT_EQ(stream_.resume_position().value_or(HistoryPosition{}).id, own);
  EXPECT_TRUE(env_.waits_ended);
}

TEST_P(RoleMachineCauseTest, APromotedReplicaTakesANewIdAndDisconnectsItsReplicas) {
  start_as_replica();
  attach_peer();
  ASSERT_TRUE(role_.promote(GetParam()));
  expect_promoted_from(kSavedId);
  EXPECT_TRUE(env_.rows.empty());
  ASSERT_TRUE(role_.promote(GetParam()));
  EXPECT_EQ(stream_.id2(), kSavedId) << "promoting a primary changes nothing";
}

TEST_P(RoleMachineCauseTest, AFullSyncThatReplacesTheDatasetMustFinishFirst) {
  start_as_replica();
  begin_full_sync(true);
  EXPECT_THAT(refusal_of(role_.follow(GetParam(), kOtherPeer)), StartsWith("LOADING"));
  EXPECT_THAT(refusal_of(role_.promote(GetParam())), StartsWith("LOADING"));
  expect_follows(kPeer);
  begin_full_sync(false);
  EXPECT_TRUE(role_.follow(GetParam(), kOtherPeer)) << "a full sync that is only being checked is abandoned";
  expect_follows(kOtherPeer);
}

TEST_F(RoleMachineTest, ReplicaofTheSamePrimaryRestartsOnlyAHaltedLink) {
  start_as_replica();
  EXPECT_THAT(role_.replicaof(kPeer.host, kPeer.port).value_or(""), StartsWith("OK Already connected"));
  EXPECT_TRUE(role_.link_up());
  env_.primary_link.halted = true;
  EXPECT_EQ(role_.replicaof(kPeer.host, kPeer.port).value_or(""), "OK");
  EXPECT_EQ(env_.primary_link.state, LinkState::connecting);
}

TEST_F(RoleMachineTest, ANodeDoesNotFollowItself) {
  start_as_primary();
  EXPECT_THAT(refusal_of(role_.replicaof(kThisNode.host, kThisNode.port)), HasSubstr("a replica of itself"));
  EXPECT_EQ(role_.state(), RoleState::primary);
}

// --- FAILOVER.

TEST_F(RoleMachineTest, AHandoverPausesWritesUntilTheTargetHasTakenOver) {
  start_as_primary();
  hand_over();
  EXPECT_EQ(role_.state(), RoleState::handing_over);
  EXPECT_TRUE(role_.wants_takeover());
  EXPECT_TRUE(env_.paused);
  role_.takeover_progressed({.what = link_action::Takeover::What::followed});
  env_.run_for(Nanos(0));
  expect_follows(kPeer);
  EXPECT_FALSE(env_.paused);
  EXPECT_FALSE(role_.handover_confirmed());
  ASSERT_TRUE(role_.replicaof(kPeer.host, kPeer.port));
  EXPECT_TRUE(role_.handover_confirmed());
}

TEST_F(RoleMachineTest, ANewEpochConfirmsAHandoverThatIsStillInProgress) {
  start_as_primary();
  ASSERT_EQ(order("GROUP - 3 - group -"), "OK");
  hand_over();
  ASSERT_EQ(order("GROUP - 3 - group -"), "OK");
  EXPECT_FALSE(role_.handover_confirmed());
  ASSERT_EQ(order("GROUP - 4 - group -"), "OK");
  role_.takeover_progressed({.what = link_action::Takeover::What::followed});
  env_.run_for(Nanos(0));
  EXPECT_TRUE(role_.handover_confirmed());
}

TEST_F(RoleMachineTest, TheFirstEpochOfANewGroupConfirmsAFinishedHandover) {
  start_as_primary();
  hand_over();
  role_.takeover_progressed({.what = link_action::Takeover::What::followed});
  env_.run_for(Nanos(0));
  ASSERT_EQ(order("GROUP " + kSavedId.str() + " 1 - group -"), "OK");
  EXPECT_TRUE(role_.handover_confirmed());
}

TEST_F(RoleMachineTest, AHandoverEndsAtItsTimeoutIfNoReplicaCatchesUp) {
  start_as_primary();
  const RunId own = stream_.id();
  ASSERT_TRUE(failover("TIMEOUT 500"));
  env_.run_for(Millis(499));
  EXPECT_EQ(role_.state(), RoleState::handing_over);
  EXPECT_TRUE(env_.paused);
  EXPECT_FALSE(role_.is_replica());
  env_.run_for(Millis(1));
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_FALSE(env_.paused);
  EXPECT_EQ(stream_.id(), own);
}

TEST_F(RoleMachineTest, ARefusedTakeoverMakesTheNodeThePrimaryAgain) {
  start_as_primary();
  const RunId own = stream_.id();
  hand_over();
  role_.takeover_progressed({.what = link_action::Takeover::What::refused, .answer = "ERR no"});
  env_.run_for(Nanos(0));
  expect_promoted_from(own);
}

TEST_F(RoleMachineTest, ANodeThatShutsDownCannotAbortATakeoverThatItHasRequested) {
  start_as_primary();
  const RunId own = stream_.id();
  hand_over();
  role_.set_leaving(true);
  EXPECT_THAT(refusal_of(failover("ABORT")), HasSubstr("may have taken over"));
  EXPECT_EQ(role_.state(), RoleState::handing_over);
  role_.set_leaving(false);
  ASSERT_TRUE(failover("ABORT"));
  expect_promoted_from(own);
}

TEST_F(RoleMachineTest, OnlyAReplicaOfTheSameHistoryThatStaysUpTakesOver) {
  start_as_replica();
  EXPECT_THAT(psync(id_of('b'), kSavedOffset, " FAILOVER"), HasSubstr("replid must match"));
  role_.set_leaving(true);
  EXPECT_THAT(psync(kSavedId, kSavedOffset, " FAILOVER"), HasSubstr("shuts down"));
  role_.set_leaving(false);
  begin_full_sync(false);
  EXPECT_THAT(psync(kSavedId, kSavedOffset, " FAILOVER"), HasSubstr("replid must match"));
  expect_follows(kPeer);
  env_.primary_link.loading = false;
  EXPECT_EQ(psync(kSavedId, kSavedOffset, " FAILOVER"), "served");
  expect_promoted_from(kSavedId);
  EXPECT_THAT(psync(kSavedId, kSavedOffset, " FAILOVER"), HasSubstr("can't be sent to a master"));
}

TEST_F(RoleMachineTest, AReplicaThatHasLostItsDataInAFailedSyncDoesNotTakeOver) {
  start_as_replica();
  stream_.forget_history();  // The replication ID and the offset stay as they were.
  EXPECT_THAT(psync(kSavedId, kSavedOffset, " FAILOVER"), HasSubstr("replid must match"));
  expect_follows(kPeer);
}

TEST_F(RoleMachineTest, APrimaryThatAwaitsTheClustersConfirmationServesNoSync) {
  start_as_primary();
  role_.await_confirmation();
  EXPECT_THAT(psync(kSavedId, kSavedOffset), StartsWith("LOADING"));
  role_.confirm();
  EXPECT_EQ(psync(kSavedId, kSavedOffset), "served");
}

// --- Crash recovery.

TEST_F(RoleMachineTest, TheStateFileAppearsWithTheFirstReplicaAndNotesACleanShutdown) {
  start_as_primary();
  EXPECT_FALSE(saved_state());
  role_.replicas_changed();
  MemberState state = saved_state().value_or(MemberState());
  EXPECT_EQ(state.replicas, (std::vector<MemberState::Replica>{{kPeer, true}}));
  EXPECT_EQ(state.history.branch(), stream_.id());
  EXPECT_EQ(state.end, MemberState::End::running);
  const size_t writes = store_.writes;
  env_.run_for(Seconds(1));
  stream_.feed_ping();
  role_.replicas_changed();
  EXPECT_EQ(store_.writes, writes) << "time and offsets alone change nothing";
  role_.shut_down(true);
  state = saved_state().value_or(MemberState());
  EXPECT_EQ(state.end, MemberState::End::saved);
  EXPECT_EQ(state.history, stream_.history());
}

TEST_F(RoleMachineTest, ACrashedPrimaryRecoversNothingFromAnObserver) {
  start_after_crash();
  const std::string request = fmt::format("PSYNC {} {}", kSavedId.view(), kSavedOffset + 6);
  const RoleMachine::Requester observer{.connection = kPeerConnection, .address = kPeer, .observer = true};
  EXPECT_THAT(role_.psync(observer, split(request, ' ')).value_or(ProtocolReply()).text, StartsWith("LOADING"));
  EXPECT_FALSE(env_.linked_to);
  env_.run_for(2 * config_.recovery_timeout);
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_FALSE(role_.psync(observer, split(request, ' ')));
}

TEST_F(RoleMachineTest, AnObserverCannotMakeAReplicaTakeOver) {
  start_as_replica();
  const std::string request = fmt::format("PSYNC {} {} FAILOVER", kSavedId.view(), kSavedOffset + 1);
  EXPECT_FALSE(role_.psync({.connection = kPeerConnection, .address = kPeer, .observer = true}, split(request, ' ')));
  EXPECT_EQ(role_.state(), RoleState::replica);
}

TEST_F(RoleMachineTest, RecoveryDoesNotEndInTheMiddleOfALoad) {
  start_after_crash();
  ASSERT_EQ(psync(kSavedId, kSavedOffset + 5), "CONTINUE");
  env_.primary_link = {.state = LinkState::connect, .loading = true};
  env_.run_for(3 * config_.recovery_timeout);
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
}

TEST_F(RoleMachineTest, ACrashedPrimaryRecoversMissingWritesBeforeItAcceptsNewOnes) {
  start_after_crash();
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  EXPECT_TRUE(write_status().has(Obstacle::recovering));
  EXPECT_FALSE(role_.report().replica) << "clients and sentinels still see a primary";
  EXPECT_EQ(psync(kSavedId, kSavedOffset + 5), "CONTINUE");
  EXPECT_EQ(env_.linked_to, kPeer);
  env_.primary_link.state = LinkState::connected;
  env_.run_for(Seconds(10));
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  stream_.forward("12345");
  env_.run_for(Millis(20));
  expect_promoted_from(kSavedId);
  EXPECT_EQ(stream_.offset(), kSavedOffset + 5);
  EXPECT_EQ(env_.closed, std::vector{kPeerConnection});
  EXPECT_TRUE(write_status().accepted());
}

TEST_F(RoleMachineTest, RecoveryEndsAtItsTimeoutIfNoReplicaConnects) {
  start_after_crash();
  env_.run_for(config_.recovery_timeout - Millis(1));
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  env_.run_for(Millis(1));
  expect_promoted_from(kSavedId);
}

TEST_F(RoleMachineTest, RecoveryIsSkippedIfTheOffsetOfTheFilesIsUnknown) {
  leave_crash_record();
  start(std::nullopt);
  EXPECT_TRUE(role_.recovering());
  role_.loaded(false);
  EXPECT_EQ(role_.state(), RoleState::primary);
}

TEST_F(RoleMachineTest, ARecoveringPrimaryFollowsAReplicaThatWasPromotedMeanwhile) {
  start_after_crash();
  ASSERT_EQ(psync(kSavedId, kSavedOffset + 5), "CONTINUE");
  env_.primary_link.state = LinkState::connected;
  ASSERT_TRUE(stream_.continued_as(id_of('b')));
  stream_.forward("12345");
  env_.run_for(Nanos(0));
  expect_follows(kPeer);
}

TEST_F(RoleMachineTest, ReplicaofEndsARecovery) {
  start_after_crash();
  ASSERT_TRUE(role_.replicaof(kOtherPeer.host, kOtherPeer.port));
  env_.run_for(config_.recovery_timeout);
  expect_follows(kOtherPeer);
}

TEST_F(RoleMachineTest, ReplicaofNoOneEndsARecovery) {
  start_after_crash();
  ASSERT_TRUE(role_.replicaof_no_one());
  expect_promoted_from(kSavedId);
}

// --- Strict mode.

TEST_F(RoleMachineTest, SentinelsFencePromoteAndDemoteANode) {
  config_.strict = true;
  start_as_replica();
  EXPECT_THAT(order_fence(1), StartsWith("FENCED"));
  EXPECT_EQ(role_.state(), RoleState::fenced);
  EXPECT_FALSE(env_.linked_to);
  EXPECT_TRUE(write_status().has(Obstacle::fenced));
  EXPECT_EQ(order_promote(1), "OK");
  expect_promoted_from(kSavedId);
  EXPECT_THAT(order_fence(2), StartsWith("FENCED"));
  EXPECT_EQ(role_.state(), RoleState::fenced);
  EXPECT_EQ(order_follow(kOtherPeer, 2), "OK");
  expect_follows(kOtherPeer);
}

TEST_F(RoleMachineTest, AStrictPrimaryLeavesRecoveryToTheSentinels) {
  config_.strict = true;
  start_after_crash();
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  EXPECT_FALSE(role_.recovering());
  EXPECT_TRUE(write_status().has(Obstacle::fenced)) << "no sentinel has confirmed it yet";
  EXPECT_THAT(role_.info(), HasSubstr("role_state:primary\r\n"));
  EXPECT_THAT(role_.info(), HasSubstr("strict_state:starting\r\n"));
  ASSERT_THAT(order_fence(1), StartsWith("FENCED"));
  ASSERT_EQ(order_promote(1), "OK");
  EXPECT_EQ(role_.state(), RoleState::primary);
}

TEST_F(RoleMachineTest, AStrictReplicaThatAnOperatorPromotesIsUnconfirmedUntilTheModeEnds) {
  config_.strict = true;
  start_as_replica();
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  EXPECT_TRUE(write_status().held());
  for (const bool strict : {false, true}) {
    config_.strict = strict;
    role_.configure();
    EXPECT_EQ(role_.state(), RoleState::primary);
    EXPECT_TRUE(write_status().accepted());
  }
}

TEST_F(RoleMachineTest, AStrictReplicaOfAPlainPrimaryServesAfterAPlainFailover) {
  config_.strict = true;
  leave_state({.group = id_of('6'), .name = "group"});
  start_as_replica();
  ASSERT_TRUE(role_.source_judge().accepts({.upstream = Upstream{Upstream::Kind::other}}));
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_TRUE(write_status().accepted());
  EXPECT_THAT(role_.info(), HasSubstr("strict_state:starting\r\n")) << "so that the sentinels begin strict mode";
}

TEST_F(RoleMachineTest, AStrictReplicaOfAStrictPrimaryWaitsForTheFirstRecord) {
  config_.strict = true;
  leave_state({.group = id_of('6'), .name = "group"});
  start_as_replica();
  ASSERT_TRUE(role_.source_judge().accepts({.upstream = Upstream{Upstream::Kind::primary}}));
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
}

TEST_F(RoleMachineTest, AStrictNodeThatRestartsWithoutReplicaofContinuesTheHistoryInItsFiles) {
  config_.strict = true;
  start_after_crash();
  ASSERT_EQ(order_follow(kPeer, 1), "OK");
  expect_follows(kPeer);
  ASSERT_TRUE(stream_.resume_position());
  EXPECT_EQ(stream_.resume_position()->id, kSavedId) << "the primary knows no other ID";
  EXPECT_EQ(stream_.resume_position()->offset, kSavedOffset);
  EXPECT_EQ(env_.saved_id, kSavedId);
  EXPECT_EQ(env_.stream_db, 3);
}

TEST_F(RoleMachineTest, OnlySentinelsChangeTheRoleOnceThereIsAMembershipRecord) {
  config_.strict = true;
  start_as_replica();
  ASSERT_EQ(order_follow(kPeer, 1), "OK");
  const auto is_refused = HasSubstr("the sentinels decide");
  EXPECT_THAT(refusal_of(role_.replicaof(kOtherPeer.host, kOtherPeer.port)), is_refused);
  EXPECT_THAT(refusal_of(role_.replicaof_no_one()), is_refused);
  EXPECT_THAT(refusal_of(role_.promote(RoleCause::cluster)), is_refused);
  EXPECT_THAT(refusal_of(failover("TIMEOUT 500")), is_refused);
  EXPECT_THAT(psync(kSavedId, kSavedOffset, " FAILOVER"), is_refused);
  expect_follows(kPeer);
}

TEST_F(RoleMachineTest, AStaleOrderChangesNothingAndDoesNotDisturbAFullSync) {
  config_.strict = true;
  start_as_replica();
  ASSERT_EQ(order_follow(kPeer, 5), "OK");
  begin_full_sync(false);
  EXPECT_THAT(order_fence(4), StartsWith("STALEEPOCH 5"));
  EXPECT_THAT(order_fence(5), StartsWith("STALEEPOCH 5")) << "that epoch already has its primary";
  EXPECT_THAT(order_follow(kOtherPeer, 4), StartsWith("STALEEPOCH 5"));
  EXPECT_THAT(order_promote(4), StartsWith("STALEEPOCH 5"));
  expect_follows(kPeer);
  EXPECT_TRUE(env_.primary_link.loading);
}

TEST_F(RoleMachineTest, APrimaryThatIsANewVoterStillReportsTheLastEpochThatItWasIn) {
  config_.strict = true;
  leave_crash_record();
  MemberFile file(store_, config_);
  file.load();
  file.put(crashed());
  file.put_section("strict-epoch", "7");
  start(std::nullopt);
  load();
  EXPECT_THAT(role_.strict().info(), HasSubstr("strict_promised:7\r\n")) << "so that sentinels make no first record";
  config_.strict = false;
  role_.configure();
  EXPECT_EQ(member_file_.section("strict-epoch"), "");
}

TEST_F(RoleMachineTest, AReplicaForgetsItsLastEpochWhenThePrimaryLeavesStrictMode) {
  config_.strict = true;
  leave_crash_record();
  MemberFile file(store_, config_);
  file.load();
  file.put_section("strict-epoch", "7");
  start_as_replica();
  ASSERT_THAT(role_.strict().info(), HasSubstr("strict_promised:7\r\n"));
  role_.strict().getack_received("0:0");
  EXPECT_THAT(role_.strict().info(), HasSubstr("strict_promised:0\r\n")) << "or sentinels would look for a record";
}

TEST_F(RoleMachineTest, AnOrderIsRefusedWhileAFullSyncReplacesTheDataset) {
  config_.strict = true;
  start_as_replica();
  begin_full_sync(true);
  EXPECT_THAT(order_fence(1), StartsWith("LOADING"));
  EXPECT_THAT(order_follow(kOtherPeer, 1), StartsWith("LOADING"));
  expect_follows(kPeer);
  EXPECT_EQ(role_.strict().promised(), 0u);
}

TEST_F(RoleMachineTest, AJoinedVoterOfAnEarlierGroupFollowsThePresentOneInALowerEpoch) {
  config_.strict = true;
  config_.group_name = "shop";
  leave_state({.group = id_of('6'), .name = "shop"});
  start(std::nullopt);
  load();
  ASSERT_THAT(order(fmt::format("FENCE 9 {} IN {} 9", kLeadingSentinel.view(), id_of('6').view())),
              StartsWith("FENCED"));
  const RunId voter = role_.strict().copy();
  const auto follow_in = [&](const RunId& group) {
    return order(fmt::format("{} {} 2 IN {} 0", kPeer.host, kPeer.port, group.view()));
  };
  EXPECT_THAT(follow_in(id_of('6')), StartsWith("STALEEPOCH 9"));
  EXPECT_EQ(follow_in(id_of('7')), "OK");
  expect_follows(kPeer);
  EXPECT_FALSE(role_.identity().group) << "it takes the ID from its source";
  EXPECT_EQ(role_.strict().promised(), 2u);
  EXPECT_NE(role_.strict().copy(), voter);
}

TEST_F(RoleMachineTest, AStrictReplicaLearnsFromTheStreamWhetherItVotes) {
  config_.strict = true;
  start_as_replica();
  const auto hear_of = [&](const RunId& voter) {
    role_.strict().getack_received("record:" + text_of(GroupRecord{1, 1, {voter}, {kLeadingSentinel}}));
  };
  EXPECT_TRUE(role_.strict().awaits_vote());
  hear_of(role_.strict().copy());
  EXPECT_FALSE(role_.strict().awaits_vote());
  hear_of(id_of('9'));
  EXPECT_TRUE(role_.strict().awaits_vote());
  config_.may_vote = false;
  EXPECT_FALSE(role_.strict().awaits_vote());
}

TEST_F(RoleMachineTest, ASentinelThatKnowsALaterEpochDoesNotAgree) {
  leave_state({.group = id_of('6'), .name = "group", .epoch = 3});
  start_as_replica();
  EXPECT_EQ(role_.agreeing_sentinels(), 0u);
  hear_hello(kPeer, 3);
  EXPECT_EQ(role_.agreeing_sentinels(), 1u);
  hear_hello(kOtherPeer, 4);
  EXPECT_EQ(role_.agreeing_sentinels(), 0u);
}

TEST_F(RoleMachineTest, AHandoverMaySucceedWithPeersOrJustAfterAPromotion) {
  leave_state({.group = id_of('6'), .name = "group"});
  start_as_replica();
  ASSERT_TRUE(role_.promote(RoleCause::command));
  EXPECT_TRUE(role_.handover_may_succeed());
  env_.run_for(Seconds(3));
  hear_hello(kThisNode, 0);
  EXPECT_FALSE(role_.handover_may_succeed()) << "it has no replica";
  attach_peer();
  EXPECT_TRUE(role_.handover_may_succeed());
  role_.connection_closed(1);
  EXPECT_FALSE(role_.handover_may_succeed()) << "it has no sentinel";
}

TEST_F(RoleMachineTest, AShutdownWaitsForTheReplicasThatARestoreHasDisconnected) {
  leave_state({.group = id_of('6'), .name = "group"});
  start_as_replica();
  ASSERT_TRUE(role_.promote(RoleCause::command));
  env_.run_for(Seconds(3));
  role_.data_replaced();
  role_.restore_saved();
  EXPECT_TRUE(role_.handover_may_succeed());
}

TEST_F(RoleMachineTest, AFencedReplicaReconnectsWhenStrictModeIsTurnedOff) {
  config_.strict = true;
  start_as_replica();
  ASSERT_THAT(order_fence(1), StartsWith("FENCED"));
  config_.strict = false;
  role_.configure();
  expect_follows(kPeer);
}

TEST_F(RoleMachineTest, ADrainingPrimaryTellsItsReplicasThatStrictModeIsTurnedOff) {
  config_.strict = true;
  start_as_primary();
  ASSERT_THAT(order_fence(1), StartsWith("FENCED"));
  ASSERT_EQ(order_promote(1), "OK");
  ASSERT_THAT(order(fmt::format("FENCE 2 {} DRAIN", kLeadingSentinel.view())), StartsWith("DRAINING"));
  const int64_t drained = stream_.offset();
  config_.strict = false;
  role_.configure();
  EXPECT_GT(stream_.offset(), drained) << "the marker of epoch 0";
}

// --- Step-down.

TEST_F(RoleMachineTest, APrimaryStepsDownOnceItsSuccessorConfirmsThePromotion) {
  start_as_primary();
  hear_of_successor();
  EXPECT_EQ(role_.state(), RoleState::primary) << "a hello alone proves nothing";
  answer_as_successor(stream_.id());
  expect_follows(kPeer);
}

TEST_F(RoleMachineTest, APrimaryDoesNotStepDownForANodeOfAnotherHistory) {
  start_as_primary();
  hear_of_successor();
  answer_as_successor(id_of('b'));
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_THAT(env_.log, HasSubstr("does not descend from this node's"));
  env_.run_for(StepDown::kPause);
  hear_hello(kPeer, 2);
  EXPECT_TRUE(env_.question) << "it asks again after a pause";
}

TEST_F(RoleMachineTest, APrimaryDoesNotStepDownDuringAHandover) {
  start_as_primary();
  hear_of_successor();
  ASSERT_TRUE(failover("TIMEOUT 500"));
  answer_as_successor(stream_.id());
  EXPECT_FALSE(role_.is_replica());
  EXPECT_THAT(env_.log, HasSubstr("another change of role is under way"));
}

TEST_F(RoleMachineTest, HellosAreIgnoredInsideACommandAndIfStepDownIsOff) {
  start_as_primary();
  env_.command_running = true;
  hear_of_successor();
  env_.command_running = false;
  config_.step_down_on_hello = false;
  hear_of_successor();
  EXPECT_FALSE(env_.question);
}

TEST_F(RoleMachineTest, ReplicaofCancelsTheQuestionToASuccessor) {
  start_as_primary();
  hear_of_successor();
  ASSERT_TRUE(env_.question);
  ASSERT_TRUE(role_.replicaof(kOtherPeer.host, kOtherPeer.port));
  EXPECT_FALSE(env_.question);
}

}  // namespace
}  // namespace holdfast::node
