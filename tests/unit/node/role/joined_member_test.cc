// What a node of a joined group concludes from its group-members, and from its sentinels' list.
#include "node/replication/replica_handshake.h"
#include "tests/unit/node/role/membership_fixture.h"

namespace holdfast::node {
namespace {

class JoinedMemberTest : public MembershipTest {
 protected:
  JoinedMemberTest() {
    config_.group_name = "group";
    config_.group_members = {"a", "b"};
    state_.listed_with = "a b";
  }
  void restart() {
    leave_state(state_);
    start(kPeer);
    load();
  }
  void restart_as_follower() {
    config_.group_members.clear();
    state_.listed_with.clear();
    state_.members.clear();
    state_.source_entries = {7};
    restart();
    env_.primary_link.state = LinkState::connect;
  }
  void list(std::string_view members) {
    ASSERT_EQ(order(fmt::format("GROUP {} 4 {} group {}", kGroup.view(), kSavedId.view(), members)), "OK");
  }

  MemberState state_ = member(false, MemberState::End::saved);
};

TEST_F(JoinedMemberTest, IgnoresReplicaofUntilItIsListedWithItsNewGroupMembers) {
  config_.group_members = {"a"};
  restart();
  EXPECT_FALSE(env_.linked_to);
  EXPECT_EQ(saved_state().value_or(MemberState()).listed_with, "a b");
  list("10.0.0.1:6379");
  EXPECT_EQ(saved_state().value_or(MemberState()).listed_with, "a");
}

TEST_F(JoinedMemberTest, ACopyWithPriorityZeroIsNoFollower) {
  config_.priority = 0;
  state_.members = {kPeer};
  restart();
  EXPECT_FALSE(env_.linked_to);
}

TEST_F(JoinedMemberTest, ReportsOnlyItsConfiguredEntries) {
  config_.group_members = {"C. balancer:0"};
  restart();
  EXPECT_EQ(parse_identity(text_of(role_.identity())).value_or(Identity()).entries, MemberEntries{3898386680U})
      << "the CRC-32 of c:6379";
}

TEST_F(JoinedMemberTest, HoldsAgainstACopyOfTheGroupAtThePrimarysAddress) {
  state_.listed_with.clear();
  restart();
  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.name = "group";
  source.entries = {1};
  sync_from({source});
  source.run = id_of('8');
  source.entries = {1, 2};
  EXPECT_TRUE(accepts({source})) << "the primary has restarted with another entry";
  source.entries = {2};
  EXPECT_FALSE(accepts({source}));
}

TEST_F(JoinedMemberTest, HoldsAgainstACopyAfterARestart) {
  state_.source_entries = {1};
  restart();
  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.name = "group";
  source.entries = {2};
  EXPECT_FALSE(accepts({source}));
  source.entries = {1};
  EXPECT_TRUE(accepts({source}));
  EXPECT_EQ(saved_state().value_or(MemberState()).source_entries, MemberEntries{1});
}

TEST_F(JoinedMemberTest, HoldsAgainstAFollowerAtThePrimarysAddress) {
  restart();
  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.name = "group";
  EXPECT_TRUE(accepts({source})) << "a primary without group-members has no entries either";
  source.role = Identity::Role::replica;
  EXPECT_FALSE(accepts({source}));
}

TEST_F(JoinedMemberTest, OnlyALaterOrderEndsAHoldAgainstOtherEntries) {
  restart();
  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.name = "group";
  source.entries = {2};
  source.history.add({.id = id_of('7'), .from = kSavedOffset});
  ASSERT_EQ(order_group(kGroup, 4, id_of('7')), "OK");
  EXPECT_FALSE(accepts({source}));
  ASSERT_EQ(order_group(kGroup, 4, id_of('7')), "OK");
  EXPECT_TRUE(accepts({source}));
}

TEST_F(JoinedMemberTest, ARestartedFollowerHoldsAgainstACopyUntilItGetsReplicaof) {
  config_.group_name.clear();
  state_.listed_with.clear();
  state_.members.clear();
  state_.source_entries = {1};
  restart();
  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.entries = {2};
  EXPECT_FALSE(accepts({source}));
  env_.run_for(2 * SourceGuard::kSupervisedWait);
  EXPECT_FALSE(accepts({source}));
  ASSERT_TRUE(role_.replicaof(kPeer.host, kPeer.port));
  EXPECT_TRUE(accepts({source}));
}

TEST_F(JoinedMemberTest, AFollowerShowsItsSourcesEntriesBeforeItHolds) {
  config_.group_name.clear();
  restart_as_follower();
  EXPECT_THAT(role_.info(), testing::HasSubstr(";entries=7;"));
  env_.primary_link.state = LinkState::connected;
  EXPECT_THAT(role_.info(), testing::Not(testing::HasSubstr(";entries=")));
}

TEST_F(JoinedMemberTest, AFollowerWithAGroupNameShowsItsSourcesEntriesToo) {
  config_.priority = 0;
  restart_as_follower();
  EXPECT_THAT(role_.info(), testing::HasSubstr(";entries=7;"));
}

TEST_F(JoinedMemberTest, TheFirstSourceCountsBeforeASyncHasFinished) {
  state_.listed_with.clear();
  restart();
  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.name = "group";
  source.entries = {2};
  EXPECT_TRUE(accepts({source}));
  source.run = id_of('8');
  source.entries = {3};
  EXPECT_FALSE(accepts({source}));
}

TEST_F(JoinedMemberTest, InStrictModeAnOperatorCanMoveOnlyAFollower) {
  config_.strict = true;
  restart();
  ASSERT_EQ(order(fmt::format("{} {} 4", kPeer.host, kPeer.port)), "OK");
  ASSERT_TRUE(accepts({Identity{.run = id_of('9'),
                                .group = kGroup,
                                .name = "group",
                                .joined = true,
                                .entries = role_.identity().entries,
                                .history = stream_.history()}}));
  EXPECT_FALSE(role_.replicaof("10.0.0.9", 6379));
  list("-");
  EXPECT_TRUE(role_.replicaof("10.0.0.9", 6379));
}

TEST_F(JoinedMemberTest, IgnoresReplicaofIfItsNewGroupMembersIsNotWhatItHadInherited) {
  state_.listed_with.clear();
  state_.inherited_entries = {1};
  restart();
  EXPECT_FALSE(env_.linked_to);
}

TEST_F(JoinedMemberTest, OffersItsVoteToNoCopy) {
  config_.strict = true;
  state_.source_entries = {1};
  restart();
  const auto is_offered_to = [this](uint32_t entry) {
    const Identity source{.run = id_of('9'), .group = kGroup, .name = "group", .joined = true, .entries = {entry}};
    ReplicaHandshake handshake({.greeting = role_.strict().greeting(), .judge = &role_.source_judge()});
    std::string sent = handshake.start().send;
    for (const std::string_view reply : {"+PONG", "+OK", "+OK", "+OK"}) sent += handshake.line(reply).send;
    sent += handshake.line("+MEMBER " + text_of(source) + ";release=0.7.0").send;
    return sent.contains("voter");
  };
  EXPECT_FALSE(is_offered_to(2));
  EXPECT_TRUE(is_offered_to(1));
}

TEST_F(JoinedMemberTest, RefusesAPrimaryFromBeforeThePreviousRelease) {
  config_.strict = true;
  restart();
  const auto step_after = [this](std::string_view reply_to_backup) {
    const Identity source{.run = id_of('9'), .group = kGroup, .name = "group", .joined = true};
    ReplicaHandshake handshake({.greeting = role_.strict().greeting(), .judge = &role_.source_judge()});
    handshake.start();
    for (const std::string_view reply : {"+PONG", "+OK", "+OK", "+OK"}) handshake.line(reply);
    EXPECT_TRUE(handshake.line("+MEMBER " + text_of(source)).send.contains("backup"));
    return handshake.line(reply_to_backup);
  };
  EXPECT_TRUE(step_after("-ERR REPLCONF BACKUP expects OK, FAILED or NONE").send.contains("voter"));
  const HandshakeStep refused = step_after("-ERR Unrecognized REPLCONF option: backup");
  ASSERT_EQ(refused.verdict, HandshakeStep::Verdict::failed);
  EXPECT_TRUE(refused.notices.back().text.contains("upgrade the whole group to 0.6.0 first"));
}

TEST_F(JoinedMemberTest, InheritsItsSentinelsEntriesIfItHasNone) {
  config_.group_members.clear();
  state_.listed_with.clear();
  state_.inherited_entries = {1};
  restart();
  EXPECT_TRUE(parse_identity(text_of(role_.identity())).value_or(Identity()).inherits);
  list("10.0.0.1:6379");
  EXPECT_EQ(role_.identity().entries, MemberEntries{1}) << "an order without entries changes nothing";
  list("10.0.0.1:6379 2/3");
  list("-");  // a sentinel with older DNS answers takes it for a follower
  EXPECT_EQ(saved_state().value_or(MemberState()).inherited_entries, (MemberEntries{2, 3}));

  Identity source = source_at(kSavedOffset).identity.value_or(Identity());
  source.name = "group";
  source.inherits = true;
  source.entries = {1};
  EXPECT_FALSE(accepts({source}));
  source.entries = {3};
  EXPECT_TRUE(accepts({source}));
}

TEST_F(JoinedMemberTest, VotesOnlyWhileTheSentinelsListIt) {
  config_.strict = true;
  restart();
  EXPECT_EQ(role_.primary(), kPeer);
  ASSERT_TRUE(accepts(
      {Identity{.run = id_of('9'), .group = kGroup, .name = "group", .joined = true, .history = stream_.history()}}));
  EXPECT_TRUE(role_.strict().greeting());
  list("-");
  EXPECT_FALSE(role_.strict().greeting());
  list("192.0.2.1:6379");  // its address behind NAT
  EXPECT_TRUE(role_.strict().greeting());
}

}  // namespace
}  // namespace holdfast::node
