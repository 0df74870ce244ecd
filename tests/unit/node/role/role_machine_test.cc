#include "node/role/role_machine.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "tests/support/faulty_file_system.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

const Endpoint kThisNode{"10.0.0.1", 6379}, kPeer{"10.0.0.2", 6379}, kOtherPeer{"10.0.0.3", 6379};
const RunId kSavedId = id_of('a'), kLeadingSentinel = id_of('5');
constexpr int64_t kSavedOffset = 100;
constexpr uint64_t kPeerConnection = 7;

// Records what the machine has done, and runs its timers on a manual clock.
struct FakeRoleEnvironment final : RoleHost, RoleLinks, RecordStore {
  void role_changed(bool replica) override { roles.push_back(replica ? 'S' : 'M'); }
  void primary_changed(const std::optional<Endpoint>& primary) override { configured_primary = primary; }
  void identity_changed(const Replication::SavedPosition& position) override { saved_id = position.id; }
  void begin_primary_stream(int db) override { stream_db = db; }
  int primary_stream_db() const override { return stream_db; }
  bool in_command() const override { return command_running; }
  void pause_writes(std::optional<Instant> until) override { paused = until.has_value(); }

  Link link() const override { return primary_link; }
  void start_link(const Endpoint& primary) override {
    linked_to = primary;
    primary_link = {.state = LinkState::connecting};
  }
  void stop_link() override {
    linked_to.reset();
    primary_link = {};
  }
  bool kill_primary_link() override { return linked_to.has_value(); }
  bool abandon_load() override {
    if (!replacing_dataset) primary_link.loading = false;
    return !replacing_dataset;
  }
  std::vector<ReplicaRow> replicas() const override { return rows; }
  void disconnect_replicas(std::string_view) override { rows.clear(); }
  void end_waits() override { waits_ended = true; }
  void close_connection(uint64_t connection) override { closed.push_back(connection); }
  bool is_own_host(std::string_view host) const override { return host == kThisNode.host; }
  void ask_role(const Endpoint& node, Answered done) override { question.emplace(node, std::move(done)); }
  void cancel_question() override { question.reset(); }
  void start_timer(Timer timer, Nanos delay, std::function<void()> due) override {
    timers[timer] = {clock.now() + delay, std::move(due)};
  }
  void stop_timer(Timer timer) override { timers.erase(timer); }
  void report(const Notice& notice) override { log += notice.text + "\n"; }

  std::optional<ReplicaRecord> read(const std::string&) override { return record; }
  void write(const std::string&, const ReplicaRecord& written) override { record = written; }
  void finish() override {}
  void remove() override { record.reset(); }

  void run_for(Nanos duration) {
    const Instant end = clock.now() + duration;
    for (;;) {
      const auto next = std::ranges::min_element(timers, {}, [](const auto& timer) { return timer.second.first; });
      if (next == timers.end() || next->second.first > end) break;
      clock.advance(next->second.first - clock.now());
      timers.extract(next).mapped().second();
    }
    clock.advance(end - clock.now());
  }

  ManualClock clock;
  std::string roles;  // each role that was reported to the host, as the letter in the server log
  std::optional<Endpoint> configured_primary, linked_to;
  RunId saved_id;
  int stream_db = 0;
  bool command_running = false, paused = false, replacing_dataset = false, waits_ended = false;
  Link primary_link;
  std::vector<ReplicaRow> rows;
  std::vector<uint64_t> closed;
  std::optional<std::pair<Endpoint, Answered>> question;
  std::map<Timer, std::pair<Instant, std::function<void()>>> timers;
  std::string log;
  std::optional<ReplicaRecord> record;
};

template <class T>
std::string refusal_of(const Result<T>& result) {
  return result ? "" : result.error().text;
}

class RoleMachineTest : public testing::Test {
 protected:
  void start(const std::optional<Endpoint>& primary) {
    role_.configure();
    role_.start(primary);
  }
  void load() {
    role_.restore({kSavedId, kSavedOffset, 3});
    role_.loaded(true);
  }
  void attach_peer() { env_.rows = {{.ip = kPeer.host, .port = kPeer.port, .state = "online"}}; }
  void start_as_primary() {
    start(std::nullopt);
    load();
    attach_peer();
  }
  void start_as_replica() {
    start(kPeer);
    load();
    env_.primary_link.state = LinkState::connected;
  }
  void leave_crash_record() { env_.record = ReplicaRecord{.history = {{kSavedId}}, .replicas = {kPeer}}; }
  void start_after_crash() {
    leave_crash_record();
    start(std::nullopt);
    load();
  }
  void begin_full_sync(bool replaces_dataset) {
    env_.primary_link = {.state = LinkState::sync, .loading = true};
    env_.replacing_dataset = replaces_dataset;
  }

  // Returns the machine's reply, or "served" if it lets the request through.
  std::string psync(const RunId& id, int64_t offset, std::string_view more = "") {
    const std::string request = fmt::format("PSYNC {} {}{}", id.view(), offset + 1, more);
    const auto reply = role_.psync({kPeerConnection, kPeer}, split(request, ' '));
    return reply ? reply->text : "served";
  }
  Result<> failover(std::string_view arguments) { return role_.failover(split(arguments, ' ')); }
  // Runs a FAILOVER until this node follows the target and has asked it to take over.
  void hand_over() {
    ASSERT_TRUE(failover("TIMEOUT 500"));
    env_.run_for(Nanos(0));
    env_.rows[0].offset = stream_.offset();
    role_.replconf_received();
    env_.run_for(Nanos(0));
    role_.takeover_progressed({.what = link_action::Takeover::What::asked});
  }

  std::string order(const std::string& arguments) { return role_.obey(split("SLAVEOF " + arguments, ' ')).text; }
  std::string order_fence(uint64_t epoch) { return order(fmt::format("FENCE {} {}", epoch, kLeadingSentinel.view())); }
  std::string order_follow(const Endpoint& primary, uint64_t epoch) {
    return order(fmt::format("{} {} {}", primary.host, primary.port, epoch));
  }
  std::string order_promote(uint64_t epoch) {
    const GroupRecord record{epoch, 1, {role_.strict().copy()}, {kLeadingSentinel}};
    return order(fmt::format("NO ONE {} {} {} {}", epoch, kLeadingSentinel.view(), text_of(role_.strict().position()),
                             text_of(record)));
  }

  void hear_hello(const Endpoint& primary, uint64_t epoch) {
    role_.heard_hello(1, format_hello({{"10.0.0.5", 26379}, kLeadingSentinel, epoch, "group", primary, epoch}));
  }
  void hear_of_successor() {
    hear_hello(kThisNode, 1);
    hear_hello(kPeer, 2);
  }
  // The successor replies that it is a primary, and that it was promoted from the history `former`.
  void answer_as_successor(const RunId& former) {
    using Type = resp::Reply::Type;
    const resp::Reply replies[] = {
        {.type = Type::array, .items = {{.type = Type::bulk, .text = "master"}}},
        {.type = Type::bulk,
         .text = fmt::format("master_replid2:{}\r\nsecond_repl_offset:{}\r\n", former.view(), stream_.offset() + 1)}};
    ASSERT_TRUE(env_.question);
    EXPECT_EQ(env_.question->first, kPeer);
    std::exchange(env_.question, std::nullopt)->second(std::span<const resp::Reply>(replies));
  }

  WriteStatus write_status() { return role_.write_status(env_.clock.now()); }
  void expect_follows(const Endpoint& primary) {
    EXPECT_EQ(role_.state(), RoleState::replica);
    EXPECT_EQ(role_.primary(), primary);
    EXPECT_EQ(env_.configured_primary, primary);
    EXPECT_EQ(env_.linked_to, primary);
    EXPECT_TRUE(env_.roles.ends_with('S')) << env_.roles;
  }
  void expect_promoted_from(const RunId& former) {
    EXPECT_EQ(role_.state(), RoleState::primary);
    EXPECT_NE(stream_.id(), former);
    EXPECT_EQ(stream_.id2(), former);
    EXPECT_EQ(env_.saved_id, stream_.id());
    EXPECT_FALSE(env_.configured_primary);
    EXPECT_FALSE(env_.linked_to);
    EXPECT_FALSE(env_.paused);
    EXPECT_TRUE(env_.roles.ends_with('M')) << env_.roles;
  }

  FakeRoleEnvironment env_;
  SeededRandom random_{1};
  test::FaultyFileSystem files_;
  ReplicationConfig config_;
  ReplicationLog stream_{id_of('1'), config_.backlog_size_bytes};
  RoleMachine role_{{env_.clock, random_, files_, config_, stream_, env_, env_}, env_};
};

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
  EXPECT_FALSE(env_.record) << "a replica has nothing to recover";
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

TEST_F(RoleMachineTest, WithheldDataIsNotServed) {
  start_as_primary();
  bool withheld = true;
  role_.withhold_data([&] { return withheld; });
  EXPECT_THAT(psync(kSavedId, kSavedOffset), StartsWith("LOADING"));
  withheld = false;
  EXPECT_EQ(psync(kSavedId, kSavedOffset), "served");
}

// --- Crash recovery.

TEST_F(RoleMachineTest, TheRecordOfReplicasExistsUntilACleanShutdown) {
  start_as_primary();
  EXPECT_FALSE(env_.record);
  role_.replicas_changed();
  ASSERT_TRUE(env_.record);
  EXPECT_EQ(env_.record->replicas, std::vector{kPeer});
  EXPECT_TRUE(env_.record->knows(stream_.id()));
  role_.shut_down(true);
  EXPECT_FALSE(env_.record);
}

TEST_F(RoleMachineTest, ACrashedPrimaryRecoversMissingWritesBeforeItAcceptsNewOnes) {
  start_after_crash();
  EXPECT_EQ(role_.state(), RoleState::recovering);
  EXPECT_TRUE(write_status().has(Obstacle::recovering));
  EXPECT_FALSE(role_.report().replica) << "clients and sentinels still see a primary";
  EXPECT_EQ(psync(kSavedId, kSavedOffset + 5), "CONTINUE");
  EXPECT_EQ(env_.linked_to, kPeer);
  env_.primary_link.state = LinkState::connected;
  env_.run_for(Seconds(10));
  EXPECT_EQ(role_.state(), RoleState::recovering);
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
  EXPECT_EQ(role_.state(), RoleState::recovering);
  env_.run_for(Millis(1));
  expect_promoted_from(kSavedId);
}

TEST_F(RoleMachineTest, RecoveryIsSkippedIfTheOffsetOfTheFilesIsUnknown) {
  leave_crash_record();
  start(std::nullopt);
  EXPECT_EQ(role_.state(), RoleState::recovering);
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
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_FALSE(env_.record);
  EXPECT_TRUE(write_status().has(Obstacle::fenced)) << "no sentinel has confirmed it yet";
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
  EXPECT_THAT(order_follow(kOtherPeer, 4), StartsWith("STALEEPOCH 5"));
  EXPECT_THAT(order_promote(4), StartsWith("STALEEPOCH 5"));
  expect_follows(kPeer);
  EXPECT_TRUE(env_.primary_link.loading);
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

TEST_F(RoleMachineTest, AFencedReplicaReconnectsWhenStrictModeIsTurnedOff) {
  config_.strict = true;
  start_as_replica();
  ASSERT_THAT(order_fence(1), StartsWith("FENCED"));
  config_.strict = false;
  role_.configure();
  expect_follows(kPeer);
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
