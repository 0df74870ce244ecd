// When a node leads its site, what it knows of its predecessors' writes, and when its reports are durable.
#include "node/sites/site_environment.h"
#include "tests/unit/node/role/membership_fixture.h"

namespace holdfast::node {
namespace {

using sites::Durability;

class SiteRoleTest : public MembershipTest {
 protected:
  SiteRoleTest() { config_.site_name = "paris"; }
  std::string events() { return std::exchange(env_.site, {}); }
  void start_as_voter() {
    config_.strict = true;
    start_as_replica();
    ASSERT_EQ(order_follow(kPeer, 1), "OK");
    role_.strict().getack_received("1:0");
  }
  void elect(uint64_t epoch, uint64_t generation = 0) {
    order_fence(epoch);
    ASSERT_EQ(order_promote(epoch, generation), "OK");
  }
  void greet(const std::string& site, bool unpromotable = false) {
    role_.greeted({kPeerConnection, kPeer},
                  text_of(Identity{.run = id_of('9'), .site = site, .unpromotable = unpromotable}));
  }
  int64_t report() {
    const std::string_view record[] = {"PING", "record"};
    stream_.feed({Effect::kNoDb, record});
    return role_.site_durability().request();
  }
  Durability check(int64_t ticket) { return role_.site_durability().check(ticket); }
};

TEST_F(SiteRoleTest, ACrashedPrimaryLeadsOnlyOnceItIsConfirmed) {
  start_after_crash();
  EXPECT_EQ(events(), "");
  env_.run_for(Seconds(4));
  EXPECT_EQ(events(), "incomplete ");
  EXPECT_FALSE(role_.has_sent_writes_of(kSavedId));
  EXPECT_TRUE(role_.has_sent_writes_of(stream_.id()));
  config_.site_name.clear();
  EXPECT_TRUE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, ACleanRestartKeepsTheNodesOwnWrites) {
  leave_state(member(true, MemberState::End::saved));
  start_as_primary();
  EXPECT_EQ(events(), "incomplete ");
  EXPECT_TRUE(role_.has_sent_writes_of(kSavedId));
  ASSERT_TRUE(role_.replicaof(kPeer.host, kPeer.port));
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_EQ(events(), "stop incomplete ");
  EXPECT_FALSE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, AHandoverCoversOnlyTheLastPrimarysWrites) {
  start_as_replica();
  ASSERT_TRUE(stream_.continued_as(kNewBranch));
  EXPECT_EQ(psync(kNewBranch, kSavedOffset, " FAILOVER"), "served");
  EXPECT_EQ(events(), "complete ");
  EXPECT_TRUE(role_.has_sent_writes_of(kNewBranch));
  EXPECT_FALSE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, AForcedHandoverIsIncomplete) {
  start_as_replica();
  EXPECT_EQ(psync(kSavedId, kSavedOffset + 1, " FAILOVER"), "served");
  EXPECT_EQ(events(), "incomplete ");
  EXPECT_FALSE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, AnAbortedHandoverStopsTheSiteOnlyAfterTheDemotion) {
  start_as_primary();
  const RunId own = stream_.id();
  ASSERT_TRUE(failover("TIMEOUT 500"));
  ASSERT_TRUE(failover("ABORT"));
  EXPECT_EQ(events(), "incomplete ");
  hand_over();
  EXPECT_EQ(events(), "stop ");
  ASSERT_TRUE(failover("ABORT"));
  EXPECT_EQ(events(), "incomplete ");
  EXPECT_TRUE(role_.has_sent_writes_of(own));
}

TEST_F(SiteRoleTest, StrictElectionsCoverSeveralPrimariesInARow) {
  start_as_voter();
  order_fence(2);
  order_follow(kOtherPeer, 2);
  ASSERT_TRUE(stream_.continued_as(kNewBranch));
  stream_.forward("PING\r\n");
  elect(3);
  elect(4);
  EXPECT_EQ(events(), "complete stop complete ");
  EXPECT_TRUE(role_.has_sent_writes_of(kSavedId));
  EXPECT_TRUE(role_.has_sent_writes_of(kNewBranch));
  EXPECT_EQ(role_.site().epoch(), 5u);
}

TEST_F(SiteRoleTest, AVoterThatHasOnlyItsFilesMayBeStale) {
  start_as_voter();
  elect(2);
  elect(3);
  EXPECT_EQ(events(), "incomplete stop complete ");
  EXPECT_TRUE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, NoLaterElectionCoversAnAcceptedLoss) {
  start_as_voter();
  elect(3, 2);
  elect(4, 2);
  EXPECT_EQ(events(), "incomplete stop complete ");
  EXPECT_FALSE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, NoLaterElectionCoversARecovery) {
  start_as_voter();
  stream_.forward("PING\r\n");
  order(fmt::format("FENCE 3 {} RECOVERY", kLeadingSentinel.view()));
  elect(3);
  elect(4);
  EXPECT_EQ(events(), "incomplete stop complete ");
  EXPECT_FALSE(role_.has_sent_writes_of(kSavedId));
}

TEST_F(SiteRoleTest, TheEndOfStrictModeReleasesAFencedSite) {
  config_.strict = true;
  start_as_primary();
  EXPECT_EQ(events(), "");
  elect(1);
  order_fence(2);
  config_.strict = false;
  role_.configure();
  EXPECT_EQ(events(), "incomplete stop incomplete ");
}

TEST_F(SiteRoleTest, AMemberOutranksADetachedReplica) {
  start_as_replica();
  ASSERT_EQ(order_group(kGroup, 0, kSavedId), "OK");
  EXPECT_EQ(role_.site().epoch(), 1u);
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_EQ(role_.site().epoch(), 0u);
}

TEST_F(SiteRoleTest, ANewNameIsAnnouncedAfterTheFullSync) {
  start_as_replica();
  EXPECT_EQ(role_.source_judge().introduce().site, "paris");
  ASSERT_TRUE(accepts(source_at(kSavedOffset)));
  role_.configure();
  begin_full_sync(true);
  config_.site_name = "lyon";
  role_.configure();
  EXPECT_EQ(env_.link_kills, 0);
  env_.primary_link = {.state = LinkState::connected};
  role_.replicas_changed();
  EXPECT_EQ(env_.link_kills, 1);
}

TEST_F(SiteRoleTest, OnlyPromotableReplicasNeedTheName) {
  start_as_primary();
  const SiteDurability& group = role_.site_durability();
  EXPECT_FALSE(group.replicas_have_site_name());
  greet("lyon");
  EXPECT_FALSE(group.replicas_have_site_name());
  greet("paris");
  EXPECT_TRUE(group.replicas_have_site_name());
  greet("", true);
  EXPECT_TRUE(group.replicas_have_site_name());
  EXPECT_EQ(check(report()), Durability::reached);
}

TEST_F(SiteRoleTest, AReplicaWithoutTheNameCountsWhileItReconnects) {
  start_as_primary();
  const SiteDurability& group = role_.site_durability();
  greet("");
  role_.replicas_changed();
  const auto rows = std::exchange(env_.rows, {});
  role_.replicas_changed();
  EXPECT_FALSE(group.replicas_have_site_name());
  env_.rows = rows;
  greet("paris");
  EXPECT_TRUE(group.replicas_have_site_name());
}

TEST_F(SiteRoleTest, AReplicaWithoutTheNameIsForgottenAfterTenSeconds) {
  start_as_primary();
  greet("");
  role_.replicas_changed();
  env_.rows.clear();
  for (const bool forgotten : {false, true}) {
    env_.run_for(Seconds(5));
    role_.replicas_changed();
    EXPECT_EQ(role_.site_durability().replicas_have_site_name(), forgotten);
  }
}

TEST_F(SiteRoleTest, AReportWaitsForTheReplicaAndTheAof) {
  start_as_primary();
  greet("paris");
  env_.aof = {.appended = AofOffset{9}, .synced = AofOffset{9}};
  const int64_t written = stream_.history().written, ticket = report();
  EXPECT_EQ(stream_.history().written, written);
  EXPECT_EQ(check(ticket), Durability::pending);
  env_.rows[0].offset = stream_.offset();
  EXPECT_EQ(check(ticket), Durability::reached);
  env_.aof->synced = AofOffset{8};
  EXPECT_EQ(check(ticket), Durability::pending);
  env_.aof = {.synced = AofOffset{9}, .has_base = false};
  EXPECT_EQ(check(ticket), Durability::pending);
}

TEST_F(SiteRoleTest, ASilentOrDisconnectedReplicaIsAbsentForTenSeconds) {
  start_as_primary();
  greet("paris");
  const int64_t ticket = report();
  env_.rows[0].lag_s = 2;
  EXPECT_EQ(check(ticket), Durability::replica_absent);
  env_.rows.clear();
  env_.run_for(Seconds(9));
  EXPECT_EQ(check(ticket), Durability::replica_absent);
  env_.run_for(Seconds(1));
  EXPECT_EQ(check(ticket), Durability::reached);
}

TEST_F(SiteRoleTest, APromotedReplicaExpectsTheOtherMembers) {
  restart_as_replica();
  ASSERT_TRUE(role_.replicaof_no_one());
  EXPECT_EQ(check(report()), Durability::replica_absent);
  env_.run_for(Seconds(10));
  EXPECT_EQ(check(report()), Durability::reached);
}

TEST_F(SiteRoleTest, InStrictModeAReportWaitsForItsCommitWithoutALimit) {
  start_as_voter();
  order_fence(2);
  const RunId voter = id_of('f');
  const GroupRecord record{2, 1, {role_.strict().copy(), voter}, {kLeadingSentinel}};
  ASSERT_EQ(order(fmt::format("NO ONE 2 {} {} {}", kLeadingSentinel.view(), text_of(role_.strict().position()),
                              text_of(record))),
            "OK");
  const int64_t ticket = report();
  role_.strict().end_turn();
  env_.run_for(Seconds(20));
  EXPECT_EQ(check(ticket), Durability::pending);
  role_.strict().attached(voter);
  role_.strict().acknowledged(voter, stream_.offset(), stream_.offset());
  EXPECT_EQ(check(ticket), Durability::reached);
}

}  // namespace
}  // namespace holdfast::node
