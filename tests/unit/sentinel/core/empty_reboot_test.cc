// A primary that comes back without its data: the failover that saves the replicas' copy. The nodes have no identity.
#include <gtest/gtest.h>

#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

struct EmptyRebootHarness : UsualHarness {
  explicit EmptyRebootHarness(PersistentState state = usual_state()) : UsualHarness(std::move(state)) {
    for (const Endpoint& address : {kPrimary, kReplica1, kReplica2}) server(address).history = id('1').str();
    server(kPrimary).run_id = id('d').str();
    run_for(12s);
  }
  // Within a moment, so that it is not down; its replicas have not connected again.
  void restart_empty(const std::function<void()>& also = {}) {
    server(kPrimary).run_id = id('e').str();
    server(kPrimary).history = id('2').str();
    server(kPrimary).keys = 0;
    server(kPrimary).offset = 0;
    for (const Endpoint& address : {kReplica1, kReplica2}) server(address).link_up = false;
    if (also) also();
    disconnect(kPrimary);
  }
  void resync(const Endpoint& replica) {
    server(replica).history = server(kPrimary).history;
    server(replica).keys = server(kPrimary).keys;
    server(replica).offset = 1;
    server(replica).link_up = true;
  }
};

TEST(EmptyReboots, AReplicaWithTheDataTakesItsPlaceAtOnce) {
  EmptyRebootHarness harness;
  harness.restart_empty();
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+switch-master"); }, 300ms));
  EXPECT_TRUE(harness.noticed("+reboot-empty master mymaster 10.0.0.1 6379 #10 keys at 10.0.0."));
  EXPECT_LT(harness.index_of("+reboot-empty"), harness.index_of("+sdown master"));
  ASSERT_TRUE(harness.run_until([&] { return harness.server(kPrimary).count(Request::Kind::change_role) == 1; }, 1s));
  EXPECT_EQ(harness.server(kPrimary).follows, harness.core.primary_address("mymaster"));
  ASSERT_TRUE(harness.run_until([&] { return !harness.records.empty(); }, 30s));
  EXPECT_EQ(harness.records[0].trigger, "emptied");
}

TEST(EmptyReboots, TheReplicaThatHasResyncedComesLast) {
  EmptyRebootHarness harness;
  harness.server(kReplica1).priority = 1;
  harness.run_for(12s);
  harness.restart_empty([&] { harness.resync(kReplica1); });
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+switch-master"); }, 300ms));
  EXPECT_EQ(harness.core.primary_address("mymaster"), kReplica2);
}

void expect_no_failover(EmptyRebootHarness& harness) {
  harness.run_for(30s);
  EXPECT_TRUE(harness.noticed("+reboot master"));
  EXPECT_FALSE(harness.noticed("+reboot-empty"));
  EXPECT_FALSE(harness.noticed("+sdown master"));
  EXPECT_FALSE(harness.noticed("+switch-master"));
}

TEST(EmptyReboots, WhereNobodyHasTheDataAnyMoreItStaysThePrimary) {
  EmptyRebootHarness harness;
  harness.restart_empty([&] {
    for (const Endpoint& address : {kReplica1, kReplica2}) harness.resync(address);
  });
  expect_no_failover(harness);
}

TEST(EmptyReboots, APrimaryThatHasRecoveredTheDataIsNoLongerEmpty) {
  EmptyRebootHarness harness;
  harness.server(kReplica1).priority = 0;
  harness.run_for(12s);
  harness.kill(kReplica2);
  harness.restart_empty();
  harness.run_for(3s);
  FakeServer& primary = harness.server(kPrimary);
  primary.more = "master_replid2:" + id('1').str() + "\r\nsecond_repl_offset:101\r\n";
  primary.keys = 20;
  primary.offset = 500;
  harness.resync(kReplica1);
  harness.run_for(3s);
  harness.server(kReplica2).offset = 150;  // it had received one more write before the crash
  harness.server(kReplica2).refuses = false;
  expect_no_failover(harness);
}

TEST(EmptyReboots, AGroupWithoutDataHasNothingToSave) {
  EmptyRebootHarness harness;
  for (const Endpoint& address : {kPrimary, kReplica1, kReplica2}) harness.server(address).keys = 0;
  harness.restart_empty();
  expect_no_failover(harness);
}

// The last INFO says that the replicas have keys; FLUSHALL came after it.
TEST(EmptyReboots, AReplicaIsAskedAgain) {
  EmptyRebootHarness harness;
  for (const Endpoint& address : {kReplica1, kReplica2}) harness.server(address).keys = 0;
  harness.restart_empty();
  expect_no_failover(harness);
}

TEST(EmptyReboots, ARestartWithTheDataIsNone) {
  EmptyRebootHarness harness;
  harness.restart_empty([&] { harness.server(kPrimary).keys = 10; });
  expect_no_failover(harness);
}

TEST(EmptyReboots, KeysWrittenSinceTheStartHideItOnlyIfTheyMayComeFromAnAof) {
  for (const bool has_aof : {false, true}) {
    EmptyRebootHarness harness;
    harness.restart_empty([&] {
      harness.server(kPrimary).keys = 3;
      harness.server(kPrimary).more =
          std::string("rdb_last_load_keys_loaded:0\r\naof_enabled:") + (has_aof ? "1" : "0") + "\r\n";
    });
    harness.run_for(1s);
    EXPECT_EQ(harness.noticed("+switch-master"), !has_aof);
  }
}

TEST(EmptyReboots, ThePrimaryIsJudgedWhenItHasLoadedAndOnlyOnce) {
  EmptyRebootHarness harness;
  FakeServer& primary = harness.server(kPrimary);
  harness.restart_empty([&] { primary.more = "loading:1\r\n"; });
  harness.run_for(3s);
  primary.more.clear();
  primary.keys = 10;
  harness.run_for(3s);
  primary.keys = 0;  // FLUSHALL
  expect_no_failover(harness);
}

TEST(EmptyReboots, AServerWithoutReplicationIdsIsNeverJudged) {
  EmptyRebootHarness harness;
  harness.restart_empty([&] { harness.server(kPrimary).history.clear(); });
  expect_no_failover(harness);
}

TEST(EmptyReboots, AnEmptyFileOfTheGroupsHistoryIsItsData) {
  EmptyRebootHarness harness;
  harness.restart_empty(
      [&] { harness.server(kPrimary).more = "master_replid2:" + id('1').str() + "\r\nsecond_repl_offset:101\r\n"; });
  expect_no_failover(harness);
}

TEST(EmptyReboots, FlushallWithoutARestartIsNone) {
  EmptyRebootHarness harness;
  harness.server(kPrimary).keys = 0;
  harness.disconnect(kPrimary);
  harness.run_for(30s);
  EXPECT_FALSE(harness.noticed("+sdown"));
}

// Nobody agrees (the others are redis-sentinels), and the replicas can be asked no more: it is the primary again.
TEST(EmptyReboots, ItIsDownNoLongerThanThereIsACopy) {
  EmptyRebootHarness harness;
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.server(peer).answer = nullptr;
  harness.restart_empty();
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+sdown master"); }, 1s));
  harness.run_for(2s);
  EXPECT_FALSE(harness.noticed("-sdown master"));
  for (const Endpoint& address : {kReplica1, kReplica2}) harness.resync(address);
  EXPECT_TRUE(harness.run_until([&] { return harness.noticed("-sdown master"); }, 3s));
  EXPECT_FALSE(harness.noticed("+switch-master"));
}

TEST(EmptyReboots, ACopyCountsForAMinute) {
  EmptyRebootHarness harness;
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.server(peer).answer = nullptr;
  harness.restart_empty();
  harness.run_for(59s);
  EXPECT_FALSE(harness.noticed("-sdown master"));
  harness.run_for(2s);
  EXPECT_TRUE(harness.noticed("-sdown master"));
}

// The replicas copied nothing while the votes were on their way.
TEST(EmptyReboots, TheFailoverEndsWhereThereIsNothingLeftToSave) {
  EmptyRebootHarness harness;
  for (const Endpoint& peer : {kPeer1, kPeer2}) {
    harness.server(peer).answer = [](const Request&) {
      return Reply::array({Reply::number(1), Reply::bulk("*"), Reply::number(0)});
    };
  }
  harness.restart_empty();
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+try-failover"); }, 1s));
  for (const Endpoint& address : {kReplica1, kReplica2}) harness.resync(address);
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("-failover-abort"); }, 3s));
  harness.run_for(10s);
  EXPECT_TRUE(harness.noticed("-sdown master"));
  EXPECT_FALSE(harness.noticed("+switch-master"));
}

TEST(EmptyReboots, MasterRebootDownAfterPeriodIsAsBefore) {
  PersistentState state = usual_state();
  state.primaries[0].settings.reboot_down_after = Millis(200);
  EmptyRebootHarness harness(state);
  harness.restart_empty([&] {
    harness.server(kPrimary).keys = 10;
    harness.server(kPrimary).ping = Reply::error("LOADING Redis is loading the dataset in memory");
  });
  EXPECT_TRUE(harness.run_until([&] { return harness.noticed("+switch-master"); }, 1s));
  EXPECT_FALSE(harness.noticed("+reboot-empty"));
}

}  // namespace
}  // namespace holdfast::sentinel::test
