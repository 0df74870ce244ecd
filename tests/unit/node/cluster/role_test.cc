// ClusterRole between a real cluster core and a real RoleMachine.
#include "node/cluster/role/cluster_role.h"
#include "tests/unit/node/role/role_fixture.h"

namespace holdfast::node {
namespace {

class ClusterRoleTest : public RoleMachineTest, public ClusterRole::Host {
 protected:
  // This node and one peer form the only shard.
  void open(bool as_primary) {
    const std::string primary = "master - 0 0 1 connected 0-16383";
    const std::string replica = fmt::format("slave {} 0 0 1 connected", (as_primary ? own_id_ : peer_id_).view());
    const std::string saved = fmt::format(
        "{} 10.0.0.1:6379@16379 myself,{}\n{} 10.0.0.2:6379@16379 {}\nvars currentEpoch 1 lastVoteEpoch 0\n",
        own_id_.view(), as_primary ? primary : replica, peer_id_.view(), as_primary ? replica : primary);
    core_ = cluster::Cluster::open(saved, {.port = 6379, .bus_port = 16379}, 1, {.now = env_.clock.now()}).value();
    cluster_role_.emplace(*core_, role_, stream_, *this);
    cluster_role_->prepare();
    env_.keys = true;
    start(as_primary ? std::nullopt : std::optional(kPeer));
    load();
    cluster_role_->start();
    link_ = core_->new_link();
    act(core_->accepted(link_, kPeer.host, kThisNode.host, around()));
  }
  void run(const cluster::Order& command) {
    auto outcome = core_->order(command, around());
    ASSERT_EQ(refusal_of(outcome.result), "");
    act(std::move(outcome.actions));
  }
  void hear_mfstart() {
    const cluster::Message message{
        .header = {.type = cluster::MessageType::start_manual_failover, .sender = peer_id_, .primary = own_id_},
        .body = {}};
    if (cluster_role_->admits(message)) act(core_->received(link_, message, around()));
  }

  cluster::Surroundings around() const override {
    cluster::Surroundings facts{.now = env_.clock.now(), .wall = env_.clock.wall_now(), .has_keys = env_.keys};
    cluster_role_->describe(facts);
    return facts;
  }
  void act(cluster::Actions actions) override {
    if (actions.pause) paused_until_ = actions.pause->until;
    cluster_role_->before_sending(actions);
    cluster_role_->apply(actions);
  }
  bool in_command() const override { return env_.command_running; }
  cluster::SlotSet slots_with_keys() const override { return {}; }
  void flush() override { env_.keys = false; }
  void discard_keys(const cluster::SlotSet& slots) override { discarded_slots_ += slots.count(); }
  void report(const Notice& notice) override { env_.report(notice); }

  const RunId own_id_ = id_of('c'), peer_id_ = id_of('d');
  std::unique_ptr<cluster::Cluster> core_;
  std::optional<ClusterRole> cluster_role_;
  cluster::LinkId link_ = 0;
  size_t discarded_slots_ = 0;
  Instant paused_until_;
};

TEST_F(ClusterRoleTest, TheRoleAndTheKeysChangeOnlyAfterALongCommand) {
  open(false);
  env_.command_running = true;
  run(cluster::Reset{});
  cluster_role_->tick();
  expect_follows(kPeer);
  EXPECT_TRUE(env_.keys);
  env_.command_running = false;
  cluster_role_->tick();
  expect_promoted_from(kSavedId);
  EXPECT_FALSE(env_.keys);
}

TEST_F(ClusterRoleTest, TheLinkToThePreviousPrimaryIsHiddenFromTheCore) {
  open(false);
  env_.primary_link.state = LinkState::connected;
  EXPECT_TRUE(around().link_up);
  env_.command_running = true;
  act({.role = cluster::FollowPrimary{kOtherPeer, id_of('e')}});
  EXPECT_FALSE(around().link_up);
}

TEST_F(ClusterRoleTest, ASlotThatReturnsIsNotEmptiedLater) {
  open(true);
  env_.command_running = true;
  act({.lost_slots = cluster::SlotSet::all()});
  EXPECT_EQ(cluster_role_->take_returned_slots().count(), cluster::kSlots);
  env_.command_running = false;
  cluster_role_->tick();
  EXPECT_EQ(discarded_slots_, 0U);
}

TEST_F(ClusterRoleTest, AManualFailoverCannotBeginDuringALongCommand) {
  open(true);
  env_.command_running = true;
  hear_mfstart();
  EXPECT_FALSE(env_.paused);
  env_.command_running = false;
  hear_mfstart();
  EXPECT_TRUE(env_.paused);
}

TEST_F(ClusterRoleTest, ASecondManualFailoverExtendsThePause) {
  open(true);
  hear_mfstart();
  const Instant first = paused_until_;
  env_.run_for(Seconds(5));
  hear_mfstart();
  EXPECT_EQ(paused_until_, first + Seconds(5));
}

TEST_F(ClusterRoleTest, APrimaryThatIsConfirmedDuringAManualFailoverStaysPaused) {
  leave_crash_record();
  open(true);
  env_.run_for(config_.recovery_timeout);
  ASSERT_EQ(role_.state(), RoleState::unconfirmed);
  hear_mfstart();
  role_.confirm();
  EXPECT_EQ(role_.state(), RoleState::primary);
  EXPECT_TRUE(env_.paused);
}

TEST_F(ClusterRoleTest, ARoleThatTheClusterHasNotDecidedViolatesAnInvariant) {
  open(false);
  EXPECT_EQ(refusal_of(cluster_role_->check_invariants()), "");
  ASSERT_TRUE(role_.promote(RoleCause::command));
  EXPECT_THAT(refusal_of(cluster_role_->check_invariants()), testing::HasSubstr("does not follow"));
}

}  // namespace
}  // namespace holdfast::node
