// The rules of identity in docs/internals/replication.md, as one node follows them.
#include "node/role/membership.h"

#include "tests/unit/node/role/membership_fixture.h"

namespace holdfast::node {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

TEST_F(MembershipTest, APrimaryDrawsAGroupIdOnceAndRefusesOtherGroupsAndOldEpochs) {
  start_as_primary();
  ASSERT_EQ(order("GROUP - 3 - group -"), "OK");
  const RunId drawn = role_.identity().group.value_or(RunId());
  EXPECT_FALSE(drawn.is_zero());
  ASSERT_EQ(order("GROUP - 3 - group -"), "OK");
  EXPECT_EQ(saved_state().value_or(MemberState()).group, drawn);
  EXPECT_THAT(order_group(kGroup, 3, kSavedId), StartsWith("WRONGGROUP"));
  EXPECT_THAT(order_group(drawn, 2, kSavedId), StartsWith("STALEEPOCH 3"));
  EXPECT_THAT(order_group(drawn, 4, kNewBranch), StartsWith("ERR"));
  EXPECT_EQ(order("GROUP x 3 - group -"), "ERR syntax error");
  ASSERT_EQ(order_group(drawn, 4, kSavedId), "OK");
  EXPECT_THAT(role_.info(), HasSubstr("group_epoch:4\r\ngroup_members:10.0.0.1:6379,::1:7000\r\n"));
}

TEST_F(MembershipTest, AReplicaFollowsOnlyADescendantInItsOwnGroup) {
  restart_as_replica();
  EXPECT_FALSE(accepts(source_at(kSavedOffset - 1)));
  EXPECT_EQ(role_.hold(), Hold::behind);
  EXPECT_FALSE(accepts(source_at(kSavedOffset, kOtherGroup)));
  EXPECT_FALSE(accepts(wiped()));
  EXPECT_THAT(role_.info(), HasSubstr("role_state:holding\r\n"));
  EXPECT_THAT(role_.info(), HasSubstr("hold_reason:unrelated\r\n"));
  EXPECT_TRUE(accepts(source_at(kSavedOffset)));
  EXPECT_EQ(role_.hold(), Hold::none);
}

TEST_F(MembershipTest, AHoldLastsAMinuteWithASentinelAndTheRecoveryTimeoutWithout) {
  restart_as_replica();
  hear_hello(kPeer, 4);
  EXPECT_FALSE(accepts(wiped()));
  env_.run_for(SourceGuard::kSupervisedWait - Millis(1));
  EXPECT_FALSE(accepts(wiped()));
  role_.connection_closed(1);
  EXPECT_TRUE(accepts(wiped()));
  EXPECT_THAT(env_.log, HasSubstr("No sentinel or operator intervened in time"));
}

TEST_F(MembershipTest, AReplicaWithoutAGroupSyncsAtOnceUnlessItIsGuarded) {
  start_as_replica();
  EXPECT_TRUE(accepts(wiped()));
  SourceJudge& judge = role_.source_judge();
  EXPECT_TRUE(judge.accepts_full_sync({kNewBranch, 0}) && !judge.needs_keys());
  config_.guard_empty_primary = true;
  EXPECT_TRUE(judge.accepts_full_sync({kNewBranch, 0}) && judge.needs_keys());
  judge.refused_empty({kNewBranch, 0});
  env_.run_for(Seconds(3600));
  EXPECT_TRUE(accepts(wiped()));
  EXPECT_FALSE(judge.accepts_full_sync({kNewBranch, 0}));
  EXPECT_EQ(role_.hold(), Hold::unrelated);
}

TEST_F(MembershipTest, AReplicaWhoseGroupHasNoIdYetHoldsAgainstAnotherGroup) {
  start_as_replica();
  hear_hello(kPeer, 0);
  const Source stranger{Identity{.run = id_of('9'), .group = kOtherGroup, .history = {{{kNewBranch}}, 500, 500}}};
  EXPECT_FALSE(accepts(stranger));
  EXPECT_EQ(role_.hold(), Hold::unrelated);
  EXPECT_TRUE(accepts(source_at(kSavedOffset))) << "its own primary gets the ID first";
}

TEST_F(MembershipTest, ASentinelNamesABranchThatTheReplicaDoesNotHave) {
  restart_as_replica();
  ASSERT_EQ(order_group(kGroup, 4, kSavedId), "OK");
  EXPECT_FALSE(accepts(source_at(5)));
  ASSERT_EQ(order_group(kGroup, 5, kNewBranch), "OK");
  sync_from(source_at(5));
  EXPECT_EQ(role_.identity().named, kNewBranch) << "for its own replicas";
  EXPECT_TRUE(stream_.history().has(kSavedId));
}

TEST_F(MembershipTest, ASentinelSendsANodeBackToTheBranchThatItHasLeft) {
  restart_as_replica();
  sync_from(source_at(kSavedOffset));
  Identity former{.run = id_of('8'), .group = kGroup, .epoch = 4, .history = {{{kSavedId}}, 900, 900}};
  EXPECT_FALSE(accepts({former}));
  ASSERT_EQ(order_group(kGroup, 5, kSavedId), "OK");
  EXPECT_FALSE(accepts({former})) << "it has not been promoted in that epoch";
  former.epoch = 5;
  EXPECT_TRUE(accepts({former}));
}

TEST_F(MembershipTest, ReplicaofPermitsOneSyncAndMovesTheNodeToItsSourcesGroup) {
  restart_as_replica();
  EXPECT_FALSE(accepts(source_at(5, kOtherGroup)));
  ASSERT_TRUE(role_.replicaof(kPeer.host, kPeer.port));
  sync_from(source_at(5, kOtherGroup));
  EXPECT_EQ(role_.identity().group, kOtherGroup);
  EXPECT_FALSE(accepts(source_at(5)));
}

TEST_F(MembershipTest, ASentinelsReplicaofPermitsOnlyTheBranchThatItNames) {
  restart_as_replica();
  ASSERT_TRUE(role_.replicaof(kOtherPeer.host, kOtherPeer.port));
  ASSERT_EQ(order_group(kGroup, 5, id_of('c')), "OK");
  EXPECT_FALSE(accepts(wiped()));
}

TEST_F(MembershipTest, AnEditedReplicaofLinePermitsASync) {
  restart_as_replica(kOtherPeer);
  EXPECT_TRUE(accepts(wiped()));
}

TEST_F(MembershipTest, AReplicaOfAReplicaFollowsWhereThatWasSent) {
  restart_as_replica();
  Identity upstream = source_at(5).identity.value_or(Identity());
  upstream.role = Identity::Role::replica;
  EXPECT_FALSE(accepts({upstream}));
  upstream.named = kNewBranch;
  EXPECT_TRUE(accepts({upstream}));
}

TEST_F(MembershipTest, AReplicaOfAnotherGroupIsFollowedOnlyIfItWasTheSourceBefore) {
  restart_as_replica();
  sync_from(source_at(kSavedOffset));
  Identity upstream{.run = id_of('8'),
                    .role = Identity::Role::replica,
                    .group = kOtherGroup,
                    .history = {{{id_of('c')}}, 900, 900},
                    .named = id_of('c')};
  EXPECT_FALSE(accepts({upstream}));
  upstream.run = id_of('9');
  EXPECT_TRUE(accepts({upstream}));
}

TEST_F(MembershipTest, RedisIsHeldAgainstOnceItHasSentNothingFromANewHistory) {
  restart_as_replica();
  SourceJudge& judge = role_.source_judge();
  ASSERT_TRUE(judge.accepts({}));
  ASSERT_TRUE(judge.accepts_full_sync({kNewBranch, 0}));
  ASSERT_TRUE(judge.needs_keys());
  judge.refused_empty({kNewBranch, 0});
  ASSERT_TRUE(judge.accepts({}));
  EXPECT_FALSE(judge.accepts_full_sync({kNewBranch, 50})) << "whatever has been written to it since";
  env_.run_for(config_.recovery_timeout);
  EXPECT_TRUE(judge.accepts_full_sync({kNewBranch, 50}));
  EXPECT_FALSE(judge.needs_keys());
}

TEST_F(MembershipTest, AnUnconfirmedSourceHearsThePositionButIsJudgedBeforeAFullSync) {
  restart_as_replica();
  Identity unconfirmed = source_at(5).identity.value_or(Identity());
  unconfirmed.role = Identity::Role::unconfirmed;
  EXPECT_TRUE(accepts({unconfirmed}));
  EXPECT_FALSE(role_.source_judge().accepts_full_sync({kNewBranch, 500}));
}

TEST_F(MembershipTest, APrimaryThatStepsDownFollowsItsSuccessorEvenUnderAnotherGroupId) {
  start_as_primary();
  ASSERT_EQ(order_group(kGroup, 0, kSavedId), "OK");
  hear_of_successor();
  answer_as_successor(stream_.id());
  expect_follows(kPeer);
  EXPECT_TRUE(accepts(source_at(5, kOtherGroup)));
}

TEST_F(MembershipTest, ADetachedNodeLeavesItsGroup) {
  restart_as_replica();
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_THAT(role_.info(), HasSubstr("group_id:\r\ngroup_epoch:0\r\ngroup_members:\r\n"));
}

TEST_F(MembershipTest, ACloneAtAnotherAddressDoesNotPublishTheMembers) {
  MemberState state = member(false);
  state.members = {kPeer, kOtherPeer};
  leave_state(state);
  start_as_replica();
  EXPECT_THAT(role_.info(), HasSubstr("group_members:\r\n"));
}

TEST_F(MembershipTest, APrimaryTakesAnotherNameOnlyOnceItsOwnHasFallenSilent) {
  leave_state(member(true, MemberState::End::saved));
  start_as_primary();
  for (const bool under_both_names : {true, false}) {
    for (int i = 0; i < 10; ++i) {
      if (under_both_names) hear_hello(kThisNode, 4);
      role_.heard_hello(2, format_hello({{"10.0.0.6", 26379}, id_of('4'), 0, "jobs", kThisNode, 0}));
      env_.run_for(Seconds(2));
    }
    const MemberState saved = saved_state().value_or(MemberState());
    EXPECT_EQ(saved.name, under_both_names ? "group" : "jobs");
    EXPECT_EQ(saved.members.empty(), !under_both_names);
  }
  role_.connection_closed(1);
  EXPECT_THAT(role_.info(), HasSubstr("group_sentinels:" + id_of('4').str() + ";jobs;10.0.0.6:26379\r\n"));
}

TEST_F(MembershipTest, APrimaryThatSavedEverythingResumesAtOnce) {
  leave_state(member(true, MemberState::End::saved));
  start_as_primary();
  expect_promoted_from(kSavedId);
}

TEST_F(MembershipTest, AConfirmationDoesNotEndTheRecoveryFromARedisReplica) {
  MemberState state = member(true);
  state.replicas = {{kPeer, true}};
  leave_state(state);
  start_as_primary();
  ASSERT_EQ(order_group(kGroup, 4, kSavedId), "OK");
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  EXPECT_EQ(psync(kSavedId, 150), "CONTINUE");
}

TEST_F(MembershipTest, ATornAofYieldsToAReplicaThatIsNotStale) {
  MemberState state = member(true);
  state.stale_up_to = 200;
  leave_state(state);
  start(std::nullopt);
  stream_.restore_part_of(kSavedId);
  role_.loaded(false);
  EXPECT_EQ(psync(kSavedId, 201), "CONTINUE");
}

TEST_F(MembershipTest, APrimaryThatHasLostItsFilesCopiesEvenAStaleReplica) {
  MemberState state = member(true);
  state.stale_up_to = 200;
  leave_state(state);
  env_.keys = false;
  start(std::nullopt);
  role_.loaded(true, DataOrigin::damaged);
  EXPECT_THAT(role_.info(), testing::Not(HasSubstr("lost_write")));
  EXPECT_EQ(psync(kSavedId, 150), "CONTINUE");
}

TEST_F(MembershipTest, APrimaryThatResumesAtOnceWithoutFilesSupersedesNothing) {
  config_.recovery_timeout = Millis(0);
  leave_state(member(true));
  env_.keys = false;
  start(std::nullopt);
  role_.loaded(true, DataOrigin::damaged);
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_FALSE(role_.identity().history.related_to(member(false).history));
}

TEST_F(MembershipTest, FilesFromAfterTheEndOfTheStreamSupersedeTheReplicasData) {
  MemberState state = member(true);
  state.replicas.clear();
  state.history.add({.id = kNewBranch, .from = kSavedOffset, .supersedes = true});
  leave_state(state);
  start(std::nullopt);
  role_.loaded(true);
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  EXPECT_TRUE(role_.identity().history.descends_from(member(false).history));
}

TEST_F(MembershipTest, AFormerReplicaWithARegeneratedConfigWaitsBeforeItActsAsAPrimary) {
  leave_state(member(false, MemberState::End::saved));
  start_as_primary();
  EXPECT_EQ(role_.state(), RoleState::unconfirmed);
  EXPECT_THAT(role_.info(), HasSubstr("last_role:slave"));
  ASSERT_EQ(order_group(kGroup, 5, kSavedId), "OK");
  expect_promoted_from(kSavedId);
}

TEST_F(MembershipTest, AJoinedNodeWaitsForItsSentinelsEvenWithoutFiles) {
  config_.group_name = "shop";
  env_.keys = false;
  start(std::nullopt);
  role_.loaded(true);
  env_.run_for(Seconds(3600));
  EXPECT_TRUE(write_status().has(Obstacle::recovering));
  EXPECT_THAT(psync(kSavedId, 0), StartsWith("LOADING"));
  EXPECT_THAT(order_group(kGroup, 1, stream_.id()), StartsWith("WRONGGROUP"));
  ASSERT_EQ(order_group(kGroup, 9, stream_.id(), "shop"), "OK");
  EXPECT_TRUE(write_status().accepted());
  ASSERT_EQ(order_group(kOtherGroup, 2, stream_.id(), "shop"), "OK");
  EXPECT_EQ(role_.identity().epoch, 2U);
}

TEST_F(MembershipTest, ARestartedStrictPrimaryReportsTheVotersThatCallOnIt) {
  config_.strict = true;
  leave_state(member(true));
  start(std::nullopt);
  load();
  const Identity voter{.run = id_of('9'), .role = Identity::Role::replica, .group = kGroup};
  EXPECT_THAT(role_.greeted({kPeerConnection, {"10.0.0.9", 6379}}, text_of(voter)).text, StartsWith("MEMBER"));
  EXPECT_THAT(role_.info(), HasSubstr("holding_replicas:10.0.0.9:6379"));
}

TEST_F(MembershipTest, APlantedFileSupersedesThePrimarysData) {
  leave_state(member(true, MemberState::End::saved));
  start(std::nullopt);
  load_planted();
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_TRUE(stream_.history().descends_from(member(true).history));
  EXPECT_NE(stream_.id2(), kSavedId) << "no replica may continue";
  EXPECT_GT(stream_.offset(), kSavedOffset);
}

TEST_F(MembershipTest, APlantedFileAfterAHandoverIsClaimed) {
  MemberState state = member(false, MemberState::End::saved);
  state.handed_over = kSavedId;
  state.group.reset();  // the handover shows that there are sentinels
  leave_state(state);
  start(kPeer);
  load_planted();
  EXPECT_EQ(role_.identity().restore_claim, kSavedId);
  EXPECT_FALSE(accepts(source_at(kSavedOffset)));
  EXPECT_EQ(role_.hold(), Hold::restore);
  EXPECT_EQ(saved_state().value_or(MemberState()).claimed, stream_.id());
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_FALSE(role_.identity().restore_claim);
  EXPECT_FALSE(saved_state().value_or(MemberState()).claimed);
}

TEST_F(MembershipTest, ARestoreClaimYieldsOnlyToASentinelThatHasSeenIt) {
  MemberState state = member(false, MemberState::End::saved);
  state.handed_over = kSavedId;
  leave_state(state);
  start(kPeer);
  load_planted();
  Identity successor = source_at(kSavedOffset).identity.value_or(Identity());
  successor.role = Identity::Role::replica;  // it has handed over in turn
  successor.named = kNewBranch;
  EXPECT_FALSE(accepts({successor}));
  order_group(kGroup, 6, kNewBranch);
  EXPECT_TRUE(accepts({successor}));
}

TEST_F(MembershipTest, TheServingTimeOfABranchThatBeginsDuringTheHandshakeIsKnown) {
  restart_as_replica();
  ASSERT_TRUE(accepts(
      {Identity{.run = id_of('9'), .role = Identity::Role::replica, .group = kGroup, .history = stream_.history()}}));
  ASSERT_TRUE(stream_.continued_as(kNewBranch));
  role_.source_judge().linked();
  EXPECT_EQ(stream_.history().served_since(kSavedId), 0);
}

TEST_F(MembershipTest, ARestoreClaimOutlastsTheWaitOfANodeThatIsConfiguredAsAPrimary) {
  MemberState state = member(false, MemberState::End::saved);
  state.handed_over = kSavedId;
  leave_state(state);
  start(std::nullopt);
  load_planted();
  env_.run_for(Seconds(60));
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_EQ(role_.identity().restore_claim, kSavedId);
  ASSERT_EQ(order_group(kGroup, 6, stream_.id()), "OK");
  EXPECT_FALSE(role_.identity().restore_claim);
}

TEST_F(MembershipTest, ARestoreClaimOutlastsARestart) {
  const RunId backup = id_of('c');
  MemberState state = member(false);
  state.handed_over = kSavedId;
  state.claimed = backup;
  leave_state(state);
  start(kPeer);
  role_.restore({backup, kSavedOffset, 0});
  role_.loaded(true);
  EXPECT_EQ(role_.identity().restore_claim, kSavedId);
  EXPECT_TRUE(stream_.history().descends_from(state.history));
  EXPECT_FALSE(accepts(source_at(kSavedOffset)));
  EXPECT_EQ(role_.hold(), Hold::restore);
}

TEST_F(MembershipTest, APlantedFileAtAnyOtherReplicaIsOldData) {
  leave_state(member(false, MemberState::End::saved));
  start(kPeer);
  load_planted();
  EXPECT_TRUE(accepts(source_at(kSavedOffset)));
}

TEST_F(MembershipTest, ACacheStaysEmptyRatherThanCopyAStaleReplica) {
  config_.cache = true;
  MemberState state = member(true);
  state.stale_up_to = 200;
  leave_state(state);
  start(std::nullopt);
  role_.loaded(true);
  EXPECT_THAT(psync(kSavedId, 200), StartsWith("LOADING"));
  env_.run_for(Nanos(0));
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_TRUE(stream_.history().descends_from({{{kSavedId}}, 200, 200}));
}

// After a crash, it would take its replicas for stale, and not recover its last writes from them.
TEST_F(MembershipTest, APrimaryDoesNotJudgeItsReplicasByTheOffsetsOfAnEarlierTerm) {
  config_.has_log = true;
  stream_.supersede(kSavedId, {}, 9000);
  start(std::nullopt);
  role_.loaded(true);
  attach_peer();
  role_.replicas_changed();
  ASSERT_TRUE(role_.replicaof(kPeer.host, kPeer.port));
  sync_from(source_at(0));
  ASSERT_TRUE(role_.replicaof_no_one());
  attach_peer();
  env_.rows[0].offset = stream_.offset();
  role_.replicas_changed();
  EXPECT_EQ(saved_state().value().stale_up_to, -1);
}

TEST_F(MembershipTest, APrimaryWithoutPersistenceNeverSupersedesReplicasThatPersist) {
  config_.cache = true;
  MemberState state = member(true);
  state.others_persist = true;
  leave_state(state);
  start(std::nullopt);
  role_.loaded(true);
  env_.run_for(Seconds(10));
  ASSERT_EQ(role_.state(), RoleState::primary);
  EXPECT_FALSE(stream_.history().descends_from(state.history));
}

TEST_F(MembershipTest, AGroupIsACacheAgainOnlyWhenItsPersistentReplicaReturnsAsOne) {
  config_.cache = true;
  start_as_primary();
  const auto others_persist = [&] {
    role_.replicas_changed();
    return saved_state().value_or(MemberState()).others_persist;
  };
  (void)role_.greeted({kPeerConnection, kPeer}, text_of(Identity{.run = id_of('9')}));
  EXPECT_TRUE(others_persist());
  role_.connection_closed(kPeerConnection);
  EXPECT_TRUE(others_persist());
  (void)role_.greeted({kPeerConnection, kPeer}, text_of(Identity{.run = id_of('8'), .cache = true}));
  EXPECT_FALSE(others_persist());
}

TEST_F(MembershipTest, ABackupReplicaOutsideAJoinedCacheDoesNotMakeItPersistent) {
  config_.cache = true;
  config_.group_name = "group";
  leave_state(member(true));
  start_as_primary();
  for (const bool joined : {false, true}) {
    (void)role_.greeted({kPeerConnection, kPeer},
                        text_of(Identity{.run = id_of('9'), .name = "group", .joined = joined}));
    role_.replicas_changed();
    EXPECT_EQ(saved_state().value_or(MemberState()).others_persist, joined);
  }
}

TEST_F(MembershipTest, TheSentinelsAreNotifiedOnceOfEachReplicaThatConnectsOrHolds) {
  start_as_primary();
  role_.replicas_changed();
  EXPECT_TRUE(env_.published.empty());
  hear_hello(kThisNode, 0);
  for (int i = 0; i < 3; ++i) {
    role_.replicas_changed();
    (void)role_.greeted({kPeerConnection, kOtherPeer}, text_of(Identity{.run = id_of('9'), .holding = true}));
    EXPECT_THAT(env_.published, testing::ElementsAre("new-replica", "new-replica"));
  }
}

TEST_F(MembershipTest, AReplicaWithoutALinkServesOnlyAMemberThatCatchesUp) {
  restart_as_replica();
  Identity other{.run = id_of('9'), .role = Identity::Role::replica, .group = kGroup, .holding = true};
  EXPECT_THAT(role_.greeted({kPeerConnection, kOtherPeer}, text_of(other)).text, StartsWith("MEMBER run="));
  EXPECT_FALSE(role_.lends_to(kPeerConnection));
  EXPECT_THAT(role_.info(), HasSubstr("holding_replicas:10.0.0.3:6379\r\n"));
  other.catching_up = true;
  (void)role_.greeted({kPeerConnection, kOtherPeer}, text_of(other));
  EXPECT_TRUE(role_.lends_to(kPeerConnection));
  ASSERT_EQ(order("CATCHUP 10.0.0.3 6379"), "OK");
  expect_follows(kOtherPeer);
  EXPECT_TRUE(role_.identity().catching_up);
}

// --- The state file.

TEST_F(MembershipTest, TheStateFileKeepsEverythingEvenWithOtherLineEnds) {
  MemberState state = member(true, MemberState::End::stopped);
  state.name = "a name\n";
  state.node = id_of('3');
  state.handed_over = kSavedId;
  state.replicas.push_back({{"two words", 1}, true});
  state.stale_up_to = 7;
  member_file_.put(state);
  member_file_.put_section("seal", "one line\nanother");
  ASSERT_TRUE(member_file_.sync());
  std::string& text = store_.files.begin()->second;
  for (size_t at = text.find('\n'); at != std::string::npos; at = text.find('\n', at + 2)) text.insert(at, "\r");
  MemberFile read(store_, config_);
  read.load();
  EXPECT_EQ(read.found(), state);
  EXPECT_EQ(read.section("seal"), "one line\nanother\n");
  text.resize(text.size() - 4);
  EXPECT_FALSE(saved_state()) << "a file that has lost its end";
}

TEST_F(MembershipTest, AFailedWriteOfTheStateFileIsRepeatedUntilItSucceeds) {
  start_as_primary();
  role_.replicas_changed();
  store_.full = true;
  ASSERT_EQ(order("GROUP - 3 - group -"), "OK");
  role_.replicas_changed();
  EXPECT_FALSE(saved_state().value_or(MemberState()).group);
  store_.full = false;
  role_.replicas_changed();
  EXPECT_TRUE(saved_state().value_or(MemberState()).group);
  const size_t writes = store_.writes;
  role_.replicas_changed();
  EXPECT_EQ(store_.writes, writes);
}

TEST_F(MembershipTest, TheReplicaRecordOfTheLastReleaseIsImported) {
  store_.files[join_path(config_.directory, "replicas-6379.record")] = fmt::format(
      "# Written by holdfast-node\nhistory {} 60\nhistory {} 9223372036854775807\nreplica 10.0.0.2 6379\nemptied 70\n",
      kNewBranch.view(), kSavedId.view());
  start(std::nullopt);
  EXPECT_EQ(saved_state(), (MemberState{.history = {{{kNewBranch}, {kSavedId, 60}}},
                                        .primary = true,
                                        .replicas = {{kPeer, true}},
                                        .stale_up_to = 70}));
  EXPECT_EQ(store_.files.size(), 1U);
  load();
  EXPECT_TRUE(role_.needs_pong());
  EXPECT_THAT(psync(kNewBranch, 900), StartsWith("LOADING")) << "a branch that was left";
}

}  // namespace
}  // namespace holdfast::node
