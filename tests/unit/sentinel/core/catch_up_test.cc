// What peers are asked for: by a restarted sentinel before clients are answered, and before a returning primary is told
// to step down.
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

struct CatchUp : ::testing::Test {
  PersistentState state = usual_state();
  std::unique_ptr<Harness> harness;

  CatchUp() {
    state.primaries[0].config_epoch = Epoch{3};
    make();
  }
  void make() {
    harness = std::make_unique<Harness>(state);
    script_usual(*harness);
  }
  void peer_says(const Endpoint& peer, const Endpoint& address, uint64_t epoch, uint64_t voted = 0) {
    harness->server(peer).configured = {address, epoch, voted};
  }
  bool catching_up() const { return harness->core.catching_up(harness->now); }
  Endpoint named() const { return *harness->core.primary_address("mymaster"); }
};

TEST_F(CatchUp, WithoutPeersItAnswersAtOnce) {
  state.primaries[0].sentinels.clear();
  make();
  harness->start();
  EXPECT_FALSE(catching_up());
}

TEST_F(CatchUp, TheNewestAnswerHolds) {
  peer_says(kPeer1, kReplica1, 5);
  peer_says(kPeer2, kPrimary, 2);  // stale itself
  harness->start();
  EXPECT_FALSE(catching_up());
  EXPECT_EQ(named(), kReplica1);
  EXPECT_TRUE(harness->noticed("+config-update-from"));
  EXPECT_EQ(harness->saved_state->primaries[0].config_epoch, Epoch{5});
}

// Otherwise, an election before the next hello message would be in an epoch that is already taken.
TEST_F(CatchUp, AnAdoptedConfigurationRaisesTheCurrentEpoch) {
  peer_says(kPeer1, kReplica1, 50);
  harness->start();
  EXPECT_EQ(harness->core.current_epoch(), Epoch{50});
  EXPECT_EQ(harness->saved_state->current_epoch, Epoch{50});
}

TEST_F(CatchUp, APeerThatSaysNothingIsWaitedForASecond) {
  peer_says(kPeer1, kPrimary, 3);
  harness->server(kPeer2).silent = true;
  harness->start();
  harness->run_for(999ms);
  EXPECT_TRUE(catching_up());
  harness->run_for(1ms);
  EXPECT_FALSE(catching_up());
  EXPECT_EQ(named(), kPrimary);
}

TEST_F(CatchUp, APeerThatIsGoneIsNotWaitedFor) {
  peer_says(kPeer1, kPrimary, 3);
  harness->server(kPeer2).refuses = true;
  harness->start();
  EXPECT_FALSE(catching_up());
}

TEST_F(CatchUp, APeerThatKnowsNoSuchPrimaryHasAnswered) {
  harness->start();
  EXPECT_FALSE(catching_up());
  EXPECT_EQ(named(), kPrimary);
}

TEST_F(CatchUp, NonsenseChangesNothing) {
  peer_says(kPeer1, {"10.0.0.2", 0}, 9);
  peer_says(kPeer2, kReplica1, (uint64_t{1} << 62) + 1);
  harness->start();
  EXPECT_EQ(named(), kPrimary);
}

TEST_F(CatchUp, OnlyOnceAfterAStart) {
  harness->start();
  harness->run_for(5s);
  const size_t asked = harness->server(kPeer1).count(Request::Kind::ask_configuration);
  EXPECT_EQ(asked, 1u);
  harness->disconnect(kPeer1);
  harness->run_for(5s);
  EXPECT_EQ(harness->server(kPeer1).count(Request::Kind::ask_configuration), asked);
}

// The group has moved on to nodes and sentinels that this one has never seen.
TEST_F(CatchUp, AfterALongTimeAwayItFindsTheNewPrimaryThroughAReplica) {
  const Endpoint successor{"10.0.0.9", 6379};
  for (const Endpoint& gone : {kPrimary, kReplica1, kPeer1, kPeer2}) harness->server(gone).refuses = true;
  harness->server(kReplica2).follows = successor;
  harness->server(kReplica2).history = std::string(40, 'f');
  harness->start();
  harness->run_for(3s);
  harness->perform(
      harness->core.hello_published("10.0.1.9,26379," + id('d').str() + ",9,mymaster,10.0.0.9,6379,9", harness->now));
  EXPECT_EQ(named(), successor);
}

// A replica restarts as the primary that it once was.
struct ReturningPrimary : CatchUp {
  void comes_back(uint64_t voted, const std::function<void()>& but = [] {}) {
    harness->start();
    harness->run_for(3s);
    peer_says(kPeer1, kPrimary, 3, voted);
    peer_says(kPeer2, kPrimary, 3, voted);
    but();
    harness->server(kReplica1).is_primary = true;
    harness->disconnect(kReplica1);
  }
  bool told_within(Nanos limit) {
    return harness->run_until([&] { return harness->noticed("+convert-to-slave slave 10.0.0.2:6379"); }, limit);
  }
};

TEST_F(ReturningPrimary, IsToldAtOnceWhereAMajorityConfirms) {
  comes_back(3);
  EXPECT_TRUE(told_within(300ms));
}

// An operator has sent REPLICAOF NO ONE, and is about to reset the sentinels.
TEST_F(ReturningPrimary, ADetachedReplicaIsLeftAloneAsLongAsRedisWouldLeaveIt) {
  harness->server(kReplica1).run_id = id('1').str();
  comes_back(3);
  EXPECT_FALSE(told_within(7900ms));
  EXPECT_TRUE(told_within(1s));
}

TEST_F(ReturningPrimary, ANewProcessIsNotADetachedReplica) {
  harness->server(kReplica1).run_id = id('1').str();
  comes_back(3, [&] { harness->server(kReplica1).run_id = id('2').str(); });
  EXPECT_TRUE(told_within(300ms));
}

// redis-server ends with an error when a write reaches it as a replica then.
TEST_F(ReturningPrimary, IsLeftAloneWhileItsDiskFails) {
  comes_back(3, [&] { harness->server(kReplica1).ping = Reply::error("MISCONF Errors writing to the AOF file"); });
  EXPECT_FALSE(told_within(5s));
  EXPECT_EQ(harness->server(kReplica1).count(Request::Kind::close_clients), 1u) << "its clients go to the new primary";
  harness->server(kReplica1).ping = Reply::status("PONG");
  EXPECT_TRUE(told_within(5s));
}

TEST_F(ReturningPrimary, IsLeftAloneWhileAnElectionMayHaveMadeItOne) {
  comes_back(4);
  EXPECT_FALSE(told_within(7s));
  EXPECT_TRUE(told_within(2s));
}

TEST_F(ReturningPrimary, IsLeftAloneWhereTheOthersHaveNotConfirmed) {
  harness->server(kPeer2).silent = true;
  comes_back(3, [&] { peer_says(kPeer1, kReplica2, 2, 3); });
  EXPECT_FALSE(told_within(7s));
}

TEST_F(ReturningPrimary, OneAnswerMakesAMajorityOfThree) {
  harness->server(kPeer2).silent = true;
  comes_back(3);
  EXPECT_TRUE(told_within(300ms));
}

// A real sentinel that was ordered to fail over asks nobody.
TEST_F(ReturningPrimary, IsLeftAloneWhileAnotherSentinelIsAtWork) {
  comes_back(3, [&] { harness->server(kPeer2).configured->flags = "master,failover_in_progress,force_failover"; });
  EXPECT_FALSE(told_within(1900ms));
}

TEST_F(ReturningPrimary, EveryLivingPeerMustAnswer) {
  comes_back(3, [&] { harness->server(kPeer2).configured.reset(); });
  EXPECT_FALSE(told_within(1900ms));
}

TEST_F(ReturningPrimary, IsLeftAloneIfWeVotedSince) {
  state.primaries[0].leader_epoch = Epoch{4};
  make();
  comes_back(3);
  EXPECT_FALSE(told_within(7s));
}

TEST_F(ReturningPrimary, OurPrimaryMustStillSayThatItIsOne) {
  harness->start();
  harness->run_for(3s);
  peer_says(kPeer1, kPrimary, 3);
  peer_says(kPeer2, kPrimary, 3);
  harness->server(kPrimary).is_primary = false;  // FAILOVER by hand, from node to node
  harness->server(kPrimary).follows = kReplica1;
  harness->server(kReplica1).is_primary = true;
  harness->disconnect(kReplica1);
  EXPECT_FALSE(told_within(5s));
}

}  // namespace
}  // namespace holdfast::sentinel::test
