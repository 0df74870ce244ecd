// Which node is to be the primary, among nodes with identities: the decision, and what it is made from.
#include "sentinel/core/rules/primary_choice.h"

#include <gtest/gtest.h>

#include <deque>

#include "tests/unit/sentinel/core/harness.h"
#include "tests/unit/sentinel/core/identity_lines.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

// A restarted primary that has the first 100 bytes of branch 1, as have the replicas that a test adds.
struct PrimaryChoice : testing::Test {
  using Kind = Decision::Kind;
  using Cause = Decision::Cause;

  PrimaryChoice() {
    group.primary = member(kPrimary, Role::primary, 100);
    primary().member->state = MemberInfo::State::unconfirmed;
  }

  Member member(const Endpoint& address, Role role, int64_t written) {
    NodeInfo& info = infos.emplace_back();
    info.role = role;
    info.keys = 10;
    info.member =
        MemberInfo{.state = MemberInfo::State::replica,
                   .identity = {.group = id('9'), .epoch = 3, .history = {{{id('1'), 0, 5000}}, written, written}}};
    return {.candidate = {.address = address, .connected = true, .last_ok = group.now, .info_at = group.now},
            .info = &info,
            .answers = true,
            .has_group_data = true};
  }
  NodeInfo& add(const Endpoint& address, int64_t written) {
    group.replicas.push_back(member(address, Role::replica, written));
    return infos.back();
  }
  void add_absent(const Endpoint& address) {
    add(address, 100);
    group.replicas.back().answers = group.replicas.back().candidate.connected = false;
    group.replicas.back().candidate.down = true;
  }
  NodeInfo& primary() { return infos.front(); }
  void resume(int64_t written, int64_t served_ms = 0) {
    primary().member->state = MemberInfo::State::primary;
    History& history = primary().member->identity.history;
    history.add({id('2'), history.offset, served_ms});
    history.offset = history.written = written;
  }
  void wipe() {
    group.standing = Standing::emptied;
    primary().keys = 0;
    primary().member->identity.history = {{{id('3'), 0, 0}}, 0, 0};
  }
  void expect_promoted(const Endpoint& chosen, Cause cause, const std::optional<Endpoint>& source = {}) const {
    const Decision decision = decide(group);
    EXPECT_EQ(decision.kind, Kind::promote);
    EXPECT_EQ(decision.cause, cause);
    EXPECT_EQ(decision.chosen, chosen);
    EXPECT_EQ(decision.source, source);
  }

  std::deque<NodeInfo> infos;
  GroupState group{.limits = {.max_ping_age = 500ms, .max_info_age = 5s, .max_link_down = 10s},
                   .now = Instant(1h),
                   .standing = Standing::restarted,
                   .unseen_service = 0ms,
                   .epoch = 3,
                   .down_after = 1000ms};
};

TEST_F(PrimaryChoice, APrimaryThatRestartedAsAReplicaIsCalledBackOnlyIfItHasData) {
  add(kReplica1, 100);
  primary().role = Role::replica;
  group.follows_member = group.misdirected = true;
  EXPECT_EQ(decide(group).kind, Kind::reaffirm);
  wipe();
  group.primary.candidate.lacks_data = group.primary.candidate.has_no_data = true;
  EXPECT_EQ(decide(group).kind, Kind::wait);
  group.failed = true;
  expect_promoted(kReplica1, Cause::failure);
}

TEST_F(PrimaryChoice, APrimaryWithTheNewestDataIsConfirmed) {
  add(kReplica1, 90);
  add(kReplica2, 100);
  EXPECT_EQ(decide(group).kind, Kind::confirm);
}

TEST_F(PrimaryChoice, APrimaryThatIsBehindGetsTimeToCatchUpByItself) {
  add(kReplica1, 150);
  EXPECT_EQ(decide(group).kind, Kind::wait);
  group.recovery_is_due = true;
  expect_promoted(kReplica1, Cause::lost_data);
  primary().member->recovering = true;
  EXPECT_EQ(decide(group).kind, Kind::wait);
}

TEST_F(PrimaryChoice, APrimaryThatHasResumedGivesWayOnlyUntilItsFirstWrite) {
  add(kReplica1, 150);
  resume(100);
  expect_promoted(kReplica1, Cause::lost_data);
  primary().member->identity.history.written = 120;
  EXPECT_EQ(decide(group).kind, Kind::reaffirm) << "either side loses writes, which takes a new epoch";
}

TEST_F(PrimaryChoice, APrimaryWhoseDataHasNoKnownPositionGivesWay) {
  add(kReplica1, 100);
  primary().member->identity.history = {};
  resume(20);
  expect_promoted(kReplica1, Cause::lost_data);
}

TEST_F(PrimaryChoice, UnrelatedDataDoesNotReplaceDataWithAKnownPosition) {
  add(kReplica1, 100).member->identity.history = {{{id('7'), 0, 0}}, 50, 50};
  group.recovery_is_due = true;
  group.replicas[0].candidate.place = Place::lost;
  EXPECT_FALSE(decide(group).primary_yields()) << "the member was wiped, and has taken writes since";
  group.replicas[0].candidate.place = Place::older;
  resume(120);
  EXPECT_FALSE(decide(group).primary_yields()) << "a sync from Redis has cut the primary's history short";
}

TEST_F(PrimaryChoice, ADataFileWithoutAStateFileIsARestore) {
  add(kReplica1, 150);
  resume(100);
  primary().member->identity.group.reset();
  EXPECT_EQ(decide(group).kind, Kind::reaffirm);
}

TEST_F(PrimaryChoice, ALaterEpochHasDiscardedWhatAnOldPrimaryWrote) {
  add(kReplica1, 150).member->identity.epoch = 2;
  resume(120);
  EXPECT_EQ(decide(group).kind, Kind::keep);
}

TEST_F(PrimaryChoice, AWipedPrimaryIsAdoptedOnceItIsEstablished) {
  add(kReplica1, 100);
  wipe();
  resume(20);
  expect_promoted(kReplica1, Cause::lost_data);
  group.established = true;
  EXPECT_EQ(decide(group).kind, Kind::reaffirm);
  primary().member->identity.history.written = 0;
  expect_promoted(kReplica1, Cause::lost_data);  // it has never been written to
}

TEST_F(PrimaryChoice, AWipedPrimaryCopiesAMemberWithPriorityZero) {
  add(kReplica1, 100);
  group.replicas[0].candidate.priority = 0;
  wipe();
  expect_promoted(kPrimary, Cause::lost_data, kReplica1);
}

TEST_F(PrimaryChoice, ACacheStaysEmptyRatherThanYieldToAStaleReplica) {
  add(kReplica1, 100);
  wipe();
  group.is_cache = true;
  expect_promoted(kReplica1, Cause::lost_data);
  group.replicas[0].stale = true;
  EXPECT_EQ(decide(group).kind, Kind::reaffirm);
}

TEST_F(PrimaryChoice, AbsentMembersAreWaitedForAsTheKindOfGroupRequires) {
  add_absent(kReplica1);
  EXPECT_EQ(decide(group).kind, Kind::wait) << "a classic primary ends the wait by itself";
  group.joined = true;
  EXPECT_EQ(decide(group).kind, Kind::confirm);
  group.replicas[0].marks = 1;
  EXPECT_EQ(decide(group).kind, Kind::wait);
  group.waited_for_absent = true;
  EXPECT_EQ(decide(group).kind, Kind::confirm);
  wipe();
  EXPECT_EQ(decide(group).kind, Kind::wait) << "an empty node waits without limit";
  group.is_cache = true;
  EXPECT_EQ(decide(group).kind, Kind::confirm);
}

TEST_F(PrimaryChoice, AReplicaThatStayedLinkedIsPromotedWithoutACatchUp) {
  add(kReplica1, 90);
  add(kReplica2, 100);
  group.replicas[1].candidate.priority = 0;
  group.failed = true;
  expect_promoted(kReplica1, Cause::failure, kReplica2);
  group.replicas[0].linked_to_the_end = true;
  expect_promoted(kReplica1, Cause::failure);
}

TEST_F(PrimaryChoice, NewerDataCountsMoreThanPriority) {
  add(kReplica1, 90);
  add(kReplica2, 100);
  group.replicas[0].candidate.priority = 1;
  group.failed = true;
  expect_promoted(kReplica2, Cause::failure);
}

TEST_F(PrimaryChoice, APlantedBackupWinsUntilTheSuccessorsHaveServedForDownAfter) {
  add(kReplica1, 50).member->identity.restore_claim = id('1');
  resume(120, 900);
  expect_promoted(kReplica1, Cause::restore);
  group.joined = true;
  EXPECT_EQ(decide(group).kind, Kind::keep);
  group.joined = false;
  group.unseen_service = 100ms;
  EXPECT_EQ(decide(group).kind, Kind::keep);
}

TEST_F(PrimaryChoice, ASentinelWithoutStateFollowsTheLatestEpoch) {
  group.epoch = 0;
  NodeInfo& other = add(kReplica1, 100);
  EXPECT_EQ(decide(group).kind, Kind::reaffirm);
  other.role = Role::primary;
  other.member->identity.epoch = 4;
  expect_promoted(kReplica1, Cause::epoch);
  group.replicas[0].is_ours = false;
  EXPECT_EQ(decide(group).kind, Kind::reaffirm);
}

TEST_F(PrimaryChoice, AJoinedPrimaryThatReturnsAloneWaitsForAReplicaThatStoppedWithIt) {
  group.joined = true;
  add_absent(kReplica1);
  EXPECT_EQ(decide(group).kind, Kind::confirm);
  group.replicas[0].stopped_with_primary = true;
  EXPECT_EQ(decide(group).kind, Kind::wait);
  add(kReplica2, 100);
  EXPECT_EQ(decide(group).kind, Kind::confirm);
  EXPECT_TRUE(decide(group).may_discard);
}

TEST_F(PrimaryChoice, APrimaryStaysInDoubtWhileAMemberHasNotBeenFound) {
  resume(100);
  EXPECT_TRUE(decide(group).undisputed);
  group.incomplete = true;
  EXPECT_FALSE(decide(group).undisputed);
}

TEST_F(PrimaryChoice, ReleasingAHoldNeedsAMajorityEvenUnderATrustedPrimary) {
  resume(120);
  group.standing = Standing::trusted;
  EXPECT_FALSE(decide(group).may_discard);
  add(kReplica1, 150);
  EXPECT_TRUE(decide(group).may_discard);
}

TEST(MemberInfo, IsReadOnlyWithAStateAndASoundIdentity) {
  const Identity identity{.run = id('a'), .group = id('9'), .name = "my master", .epoch = 7};
  const NodeInfo info = parse_info(identity_lines("holding", identity) +
                                   "group_members:10.0.0.1:6379,[::1]:6380,::2:6381,nonsense,:1,x:0\r\n");
  ASSERT_TRUE(info.member);
  EXPECT_EQ(info.member->state, MemberInfo::State::holding);
  EXPECT_EQ(info.member->identity, identity);
  EXPECT_EQ(info.member->members, (std::vector<Endpoint>{kPrimary, {"::1", 6380}, {"::2", 6381}}));
  EXPECT_FALSE(parse_info("role_state:primary\r\nidentity:run=1\r\n").member);
  EXPECT_FALSE(parse_info(identity_lines("dancing", identity)).member);
  EXPECT_FALSE(parse_info(identity_lines("primary", {.run = id('a'), .epoch = UINT64_MAX})).member);
}

TEST(GroupOrder, FollowsTheRoleChangeInTheSameTransaction) {
  const GroupTerms terms{.epoch = Epoch{5}, .branch = id('1'), .name = "m", .members = {kPrimary, {"::1", 6380}}};
  const auto commands =
      commands_of({.kind = Request::Kind::change_role, .group = std::make_shared<const GroupTerms>(terms)});
  ASSERT_EQ(commands.size(), 8u);
  EXPECT_EQ(commands[2],
            (std::vector<std::string>{"SLAVEOF", "GROUP", "-", "5", id('1').str(), "m", "10.0.0.1:6379,[::1]:6380"}));
  std::vector<Reply> replies(8, Reply::status("QUEUED"));
  replies[3] = replies[6] = Reply::error("ERR");
  EXPECT_EQ(extras_taken({}, replies), (RoleExtras{.rewrite = false, .close_clients = true}));
}

// Only the primary has an identity here, and it ignores the group orders.
struct NamedPrimary : Harness {
  explicit NamedPrimary(const Identity& identity) : Harness(usual_state()) {
    script_usual(*this);
    for (const Endpoint& peer : {kPeer1, kPeer2}) server(peer).configured = {.address = kPrimary};
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) server(node).history = id('1').str();
    server(kPrimary).run_id = id('d').str();
    server(kPrimary).more = identity_lines("primary", identity);
    start();
  }
};

TEST(GroupOrder, FoundsAGroupOnlyAfterListeningAndNeverReachesARedis) {
  NamedPrimary harness({.run = id('d'), .history = {{{id('1'), 0, 0}}, 100, 100}});
  harness.run_for(2900ms);
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::name_group), 0u);
  harness.run_for(200ms);
  ASSERT_EQ(harness.server(kPrimary).count(Request::Kind::name_group), 1u);
  harness.run_for(60s);
  EXPECT_LT(harness.server(kPrimary).count(Request::Kind::name_group), 10u)
      << "a refused order is repeated ever more rarely";
  EXPECT_EQ(harness.server(kReplica1).count(Request::Kind::name_group), 0u);
}

// All nodes have identities, and the first 100 bytes of branch 1.
struct NamedNodes : Harness {
  explicit NamedNodes(PersistentState state, std::optional<RunId> its_group = {})
      : Harness(std::move(state)), group(its_group) {
    script_usual(*this);
    for (const Endpoint& peer : {kPeer1, kPeer2}) server(peer).configured = {.address = kPrimary};
    const History history{{{id('1'), 0, 0}}, 100, 100};
    report(kPrimary, group ? "unconfirmed" : "primary", history);
    for (const Endpoint& replica : {kReplica1, kReplica2}) report(replica, "replica", history);
    start();
  }
  void report(const Endpoint& node, std::string_view state, const History& history) {
    const RunId run = id(node.host.back());
    server(node).run_id = run.str();
    server(node).history = history.branch().str();
    server(node).link_up = !group;
    server(node).more = identity_lines(state, {.run = run, .group = group, .name = "mymaster", .history = history});
  }

  const std::optional<RunId> group;
};

TEST(GroupOrder, SentinelsThatFoundAGroupIndependentlyGiveItOneId) {
  const auto founded_id = [](PersistentState state) {
    NamedNodes harness(std::move(state));
    harness.run_for(4s);
    const Request* order = harness.server(kPrimary).last(Request::Kind::name_group);
    return order != nullptr ? order->group->id : std::nullopt;
  };
  const std::optional<RunId> first = founded_id(usual_state());
  ASSERT_TRUE(first);

  PersistentState state = usual_state();
  std::swap(state.run_id, state.primaries[0].sentinels[0].run_id);
  NamedNodes peer(state);
  peer.run_for(1s);
  peer.kill(kPrimary);
  peer.run_for(1500ms);
  const Request* promotion = peer.server(*peer.core.primary_address("mymaster")).last(Request::Kind::change_role);
  ASSERT_TRUE(promotion != nullptr && promotion->group);
  EXPECT_EQ(promotion->group->id, first);

  state = usual_state();
  state.run_id = id('1');
  EXPECT_NE(founded_id(state), first) << "other sentinels found another group";
}

TEST(RestartedPrimary, IsAskedAgainBeforeItYields) {
  for (const bool has_resumed : {false, true}) {
    NamedNodes harness(usual_state(), id('9'));
    harness.run_for(3s);
    const auto polls = [&] { return harness.server(kPrimary).count(Request::Kind::info); };
    const size_t before = polls();
    ASSERT_TRUE(harness.run_until([&] { return polls() > before; }, 2s));
    harness.run_for(10ms);
    const History longer{{{id('1'), 0, 0}, {id('5'), 100, 0}}, 150, 150};
    if (has_resumed) harness.report(kPrimary, "primary", longer);
    harness.report(kReplica1, "replica", longer);
    harness.disconnect(kReplica1);
    harness.run_for(400ms);
    EXPECT_EQ(harness.noticed("+reboot-empty"), !has_resumed);
  }
}

TEST(GroupOrder, FoundsNoGroupWithoutAMajorityOfTheSentinels) {
  NamedPrimary harness({.run = id('d'), .history = {{{id('1'), 0, 0}}, 100, 100}});
  harness.run_for(1s);
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.kill(peer);
  harness.run_for(20s);
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::name_group), 0u);
  harness.server(kPeer1).refuses = false;
  harness.run_for(5s);
  EXPECT_GT(harness.server(kPrimary).count(Request::Kind::name_group), 0u);
}

TEST(GroupOrder, LeavesTheEpochOfAnotherMonitorNameAlone) {
  NamedPrimary harness(
      {.run = id('d'), .group = id('9'), .name = "other", .epoch = 40, .history = {{{id('1'), 0, 0}}, 100, 100}});
  harness.run_for(30s);
  EXPECT_EQ(harness.kept_data.at("mymaster").group_id, id('9'));
  EXPECT_EQ(harness.core.current_epoch(), Epoch{40});
  EXPECT_FALSE(harness.noticed("+try-failover"));
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::name_group), 0u);
}

}  // namespace
}  // namespace holdfast::sentinel::test
