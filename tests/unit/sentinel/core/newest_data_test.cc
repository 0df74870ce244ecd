// Who lacks data that a known node has is not promoted at once: the rule, and the wait that follows from it.
#include "sentinel/core/rules/newest_data.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

const Instant kStart{std::chrono::hours(1)};

NodeInfo look(char history, uint64_t offset, uint64_t keys, uint64_t changes = 0) {
  NodeInfo info;
  info.run_id = id('e');
  info.role = Role::primary;
  info.replication_id = id(history);
  info.primary_offset = offset;
  info.keys = keys;
  info.changes = changes;
  return info;
}

NodeInfo at(char history, uint64_t offset) { return look(history, offset, 1); }

TEST(NewestDataRule, ANodeHasTheMarksThatItHasPassed) {
  NewestData data;
  data.learn(look('1', 100, 10, 1), kStart);
  data.learn(look('1', 200, 20, 2), kStart + 10s);
  EXPECT_EQ(data.reached(at('1', 99)), 0u);
  EXPECT_EQ(data.reached(at('1', 100)), 1u);
  EXPECT_EQ(data.reached(at('1', 250)), 2u);
  EXPECT_EQ(data.reached(at('2', 250)), 0u);
  const Lack lack = data.lack(at('1', 120), 1, 2);
  EXPECT_EQ(lack.bytes, 80u);
  EXPECT_EQ(lack.time, 10s);
  EXPECT_EQ(lack.newest_keys, 20u);
}

TEST(NewestDataRule, HellosAndPingsAreNoData) {
  NewestData data;
  data.learn(look('1', 100, 10, 1), kStart);
  data.learn(look('1', 900, 10, 1), kStart + 10s);
  EXPECT_EQ(data.reached(at('1', 100)), data.count());
}

TEST(NewestDataRule, TheNextProcessKnowsWhetherAnythingWasWrittenMeanwhile) {
  NewestData data;
  data.learn(look('1', 100, 10, 1), kStart);
  NewestData next(data.marks(), data.writes());
  EXPECT_FALSE(next.learn(look('1', 900, 10, 1), kStart + 60s));
  EXPECT_TRUE(next.learn(look('1', 950, 10, 2), kStart + 70s));
}

TEST(NewestDataRule, ANewIdOfTheSameDataIsReachedWithTheOldOne) {
  NewestData data;
  data.learn(look('1', 100, 10, 1), kStart);
  data.learn(look('2', 0, 10, 1), kStart + 10s);
  EXPECT_EQ(data.reached(at('1', 100)), 2u);
  EXPECT_EQ(data.reached(at('1', 99)), 0u);
  EXPECT_EQ(data.reached(at('2', 0)), 2u);
}

TEST(NewestDataRule, ABranchHasWhatWasWrittenBeforeIt) {
  NewestData data;
  data.learn(look('1', 100, 10, 1), kStart);
  data.learn(look('1', 200, 20, 2), kStart + 10s);
  NodeInfo branch = at('2', 180);
  branch.previous_id = id('1');
  branch.fork_offset = 151;
  EXPECT_EQ(data.reached(branch), 1u);
  NodeInfo successor = look('2', 180, 15, 3);
  successor.previous_id = branch.previous_id;
  successor.fork_offset = branch.fork_offset;
  data.switched();
  EXPECT_EQ(data.count(), 2u);
  data.learn(successor, kStart + 20s);
  EXPECT_EQ(data.count(), 2u) << "what the new primary lacks is not the group's any more";
  EXPECT_EQ(data.marks().back().offset, 180u);
}

TEST(NewestDataRule, OldMarksGetSparseAndTheNewestStay) {
  NewestData data;
  for (uint64_t i = 1; i <= 1000; ++i) data.learn(look('1', i, i, i), kStart + i * 10s);
  ASSERT_EQ(data.count(), NewestData::kMarks);
  EXPECT_EQ(data.marks().front().offset, 1u);
  EXPECT_EQ(data.marks().back().offset, 1000u);
  EXPECT_EQ(data.marks()[data.count() - 2].offset, 999u);
}

// A group whose nodes report what they have.
struct DataHarness : Harness {
  explicit DataHarness(PersistentState state = usual_state()) : Harness(std::move(state)) {
    script_usual(*this);
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) {
      server(node).history = std::string(40, 'f');
      server(node).run_id = std::string(40, static_cast<char>('0' + node.host.back() - '0'));
    }
    start();
    run_for(3s);
  }

  // Clients write, and the replicas that are linked to the primary get it. The sentinel looks at it afterwards.
  void write(uint64_t bytes, uint64_t keys = 0) {
    changes += 1;
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) {
      FakeServer& each = server(node);
      if (each.refuses || !each.link_up) continue;
      each.offset += bytes;
      each.keys += keys;
      each.more = "rdb_changes_since_last_save:" + std::to_string(changes) + "\r\n";
    }
    run_for(11s);
  }
  void switch_off(const Endpoint& node) {
    kill(node);
    server(node).link_up = false;
    server(node).link_down_seconds = -1;
  }
  // A new process, as its primary is away.
  void switch_on(const Endpoint& node) {
    server(node).refuses = false;
    server(node).run_id = std::string(39, '7') + node.host.back();
  }
  // Another group's primary, with a history of before its start, answers at this address.
  void become_a_strangers(const Endpoint& node) {
    FakeServer& server = servers[node];
    server.run_id = std::string(40, '8');
    server.history = std::string(40, 'b');
    server.more = "master_replid2:" + std::string(40, 'c') + "\r\n";
    server.replicas.clear();
    disconnect(node);
  }
  // The power fails for all but a replica that has been off for long; that one is up first.
  void lose_all_but_the_oldest() {
    switch_off(kReplica2);
    write(5000, 30);
    switch_off(kReplica1);
    switch_off(kPrimary);
    run_for(3s);
    switch_on(kReplica2);
    run_for(3s);
  }
  Endpoint primary() { return *core.primary_address("mymaster"); }

  uint64_t changes = 0;
};

TEST(DataWaits, AReplicaThatWasOffForLongWaitsForTheNewestData) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_TRUE(
      harness.noticed("+data-wait master mymaster 10.0.0.1 6379 #10.0.0.3:6379 has 10 keys and is missing 5000 bytes"));
  const size_t elections = harness.times_noticed("+try-failover");
  harness.run_for(8s);
  EXPECT_EQ(harness.times_noticed("+try-failover"), elections) << "nothing to elect anybody for";
  harness.run_for(4s);  // 2 x failover-timeout since it came back
  EXPECT_EQ(harness.primary(), kReplica2);
  EXPECT_TRUE(harness.server(kReplica2).is_primary);
  EXPECT_EQ(harness.times_noticed("+data-wait"), 1u);
}

TEST(DataWaits, ThePrimaryThatReturnsIsThePrimaryAgainAtOnce) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  harness.switch_on(kPrimary);
  harness.run_for(1s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_TRUE(harness.noticed("-data-wait master mymaster"));
  harness.run_for(60s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_FALSE(harness.noticed("+switch-master"));
}

TEST(DataWaits, AReplicaWithTheNewestDataIsPromotedAtOnceWhenItReturns) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  harness.switch_on(kReplica1);
  harness.run_for(1500ms);
  EXPECT_EQ(harness.primary(), kReplica1);
}

TEST(DataWaits, AnOrderEndsTheWait) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  Outcome<> ordered = harness.core.failover("mymaster", {}, harness.now);
  EXPECT_TRUE(ordered.result) << ordered.result.error().text;
  harness.perform(std::move(ordered.actions));
  harness.run_for(1s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

// Its full sync has not ended: a promotion would lose all that the primary has.
TEST(DataWaits, NoOrderReplacesALivingPrimaryByAReplicaWithoutItsData) {
  DataHarness harness;
  harness.switch_off(kReplica1);
  harness.switch_off(kReplica2);
  harness.write(5000, 30);
  FakeServer& replica = harness.server(kReplica2);
  replica.keys = replica.offset = 0;
  replica.history = std::string(40, '9');
  harness.switch_on(kReplica2);
  harness.run_for(11s);
  Outcome<> ordered = harness.core.failover("mymaster", {}, harness.now);
  ASSERT_FALSE(ordered.result);
  EXPECT_TRUE(ordered.result.error().text.starts_with("NOGOODSLAVE"));
}

// As after a restore, the replicas have only just lost their links, and wait for a full sync.
TEST(DataWaits, NoOrderReplacesALivingPrimaryByAReplicaThatHasJustBeenLeftBehind) {
  DataHarness harness;
  harness.write(5000, 30);
  harness.server(kReplica1).link_up = harness.server(kReplica2).link_up = false;
  harness.server(kPrimary).history = std::string(40, '9');
  harness.server(kPrimary).offset += 1;
  harness.server(kPrimary).more = "rdb_changes_since_last_save:99\r\n";
  harness.perform(harness.core.failover("mymaster", {}, harness.now).actions);
  harness.run_for(1s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_FALSE(harness.noticed("+selected-slave"));
}

TEST(DataWaits, AResetDoesNotEndTheWait) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  harness.perform(harness.core.reset("*", harness.now).actions);
  harness.run_for(6s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_EQ(harness.times_noticed("+data-wait"), 2u);
}

TEST(DataWaits, ARestartOfTheReplicaDoesNotMakeTheWaitLonger) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  harness.run_for(4s);
  harness.switch_off(kReplica2);
  harness.run_for(3s);
  harness.switch_on(kReplica2);
  harness.run_for(4s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

TEST(DataWaits, AfterTheWaitNewerDataCountsMoreThanPriority) {
  DataHarness harness;
  harness.server(kReplica2).priority = 1;
  harness.switch_off(kReplica2);
  harness.write(5000);
  harness.switch_off(kReplica1);
  harness.write(5000);
  harness.switch_off(kPrimary);
  harness.run_for(3s);
  harness.switch_on(kReplica1);
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  EXPECT_EQ(harness.primary(), kPrimary);
  harness.run_for(12s);
  EXPECT_EQ(harness.primary(), kReplica1);
}

TEST(DataWaits, ASentinelThatIsFoundMeanwhileMayEndItByOrder) {
  DataHarness harness;
  harness.lose_all_but_the_oldest();
  const Endpoint found{"10.0.1.3", 26379};
  harness.server(found).configured = {.address = kPrimary, .epoch = 0};
  harness.perform(
      harness.core.hello_published("10.0.1.3,26379," + id('d').str() + ",4,mymaster,10.0.0.1,6379,0", harness.now));
  harness.run_for(1s);
  EXPECT_EQ(harness.ask({kPrimary, Epoch{90}, id('d')}).leader, id('d'));
}

// It comes back with an older dump under a new history, and is gone for good before a replica has copied that.
TEST(DataWaits, NobodyWaitsForAPrimaryThatHasLostDataItself) {
  for (const bool goes_on_alone : {false, true}) {
    DataHarness harness;
    harness.write(5000);
    FakeServer& primary = harness.server(kPrimary);
    primary.run_id = std::string(40, '8');
    primary.history = std::string(40, '9');
    primary.offset = 1;
    for (const Endpoint& replica : {kReplica1, kReplica2}) {
      harness.server(replica).link_up = false;
      harness.server(replica).link_down_seconds = -1;
    }
    harness.disconnect(kPrimary);
    harness.run_for(3s);
    for (int i = 0; goes_on_alone && i < 8; ++i) harness.write(100, 1);
    harness.kill(kPrimary);
    harness.run_for(4s);
    EXPECT_EQ(harness.primary() == kPrimary, goes_on_alone);
  }
}

// The conf files are templates, which name the first primary that the group had.
TEST(DataWaits, APrimaryThatRestartsAsAReplicaOfOlderDataKeepsItsOwn) {
  DataHarness harness;
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.server(peer).configured = {.address = kPrimary, .epoch = 0};
  harness.switch_off(kReplica2);
  harness.write(5000, 30);
  harness.switch_off(kReplica1);
  harness.switch_off(kPrimary);
  harness.run_for(3s);
  FakeServer &first = harness.server(kReplica2), &primary = harness.server(kPrimary);
  first.is_primary = true;
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  ASSERT_EQ(harness.primary(), kPrimary);
  primary.is_primary = false;
  primary.follows = kReplica2;
  harness.switch_on(kPrimary);
  harness.run_for(1s);
  EXPECT_TRUE(primary.is_primary);
  harness.run_for(20s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_FALSE(first.is_primary);
  EXPECT_FALSE(harness.noticed("+switch-master"));
}

// A late order has sent it to its own replica, which has no data yet: both follow each other.
TEST(DataWaits, APrimaryThatIsWaitedForAndLivesIsToldToBeOne) {
  DataHarness harness;
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.server(peer).configured = {.address = kPrimary, .epoch = 0};
  harness.switch_off(kReplica1);
  harness.switch_off(kReplica2);
  harness.write(5000, 30);
  FakeServer &replica = harness.server(kReplica2), &primary = harness.server(kPrimary);
  replica.keys = replica.offset = 0;
  replica.history = std::string(40, '9');
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  primary.is_primary = primary.link_up = false;
  primary.follows = kReplica2;
  harness.run_for(20s);
  EXPECT_TRUE(harness.noticed("+data-wait"));
  EXPECT_TRUE(harness.noticed("-data-wait"));
  EXPECT_TRUE(primary.is_primary);
  EXPECT_EQ(harness.primary(), kPrimary);
}

// The others would copy the data of the node that has the primary's address now.
TEST(DataWaits, NobodyWaitsWhileAnotherGroupsNodeIsAtThePrimarysAddress) {
  DataHarness harness;
  harness.switch_off(kReplica1);
  harness.switch_off(kReplica2);
  harness.write(5000, 30);
  harness.become_a_strangers(kPrimary);
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  EXPECT_TRUE(harness.noticed("+address-reused"));
  EXPECT_EQ(harness.primary(), kReplica2);
}

TEST(DataWaits, WhatAReplicaCopiesFromAnotherGroupIsNotOurs) {
  DataHarness harness;
  harness.switch_off(kReplica2);
  harness.become_a_strangers(kPrimary);
  harness.server(kReplica1).history = harness.server(kPrimary).history;
  harness.disconnect(kReplica1);
  harness.run_for(5s);
  EXPECT_EQ(harness.primary(), kPrimary);
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

TEST(DataWaits, TheNextProcessKnowsWhoHasCaughtUp) {
  DataHarness harness;
  harness.switch_off(kReplica2);
  harness.write(5000);
  harness.run_for(20s);
  harness.server(kReplica2).offset += 5000;
  harness.server(kReplica2).link_up = true;
  harness.switch_on(kReplica2);
  harness.run_for(2s);
  const KnownData& kept = harness.kept_data.at("mymaster");
  const auto in_step = std::ranges::find(kept.in_step, kReplica2, &KnownData::InStep::replica);
  ASSERT_NE(in_step, kept.in_step.end());
  EXPECT_GE(in_step->until, kept.marks.back().seen_at);
}

TEST(DataWaits, ItLastsAsLongAsTheOperatorSays) {
  PersistentState state = usual_state();
  state.primaries[0].settings.newest_data_timeout = Millis(0);
  DataHarness at_once(state);
  at_once.lose_all_but_the_oldest();
  EXPECT_EQ(at_once.primary(), kReplica2);
  EXPECT_FALSE(at_once.noticed("+data-wait"));

  state.primaries[0].settings.newest_data_timeout = Millis(60000);
  DataHarness later(state);
  later.lose_all_but_the_oldest();
  later.run_for(50s);
  EXPECT_EQ(later.primary(), kPrimary);
  later.run_for(10s);
  EXPECT_EQ(later.primary(), kReplica2);
}

TEST(DataWaits, FlushedDataDoesNotComeBackForAFewKeysLess) {
  DataHarness harness;
  harness.server(kPrimary).keys = harness.server(kReplica2).keys = 100000;
  harness.write(10);
  harness.switch_off(kReplica2);
  harness.server(kPrimary).keys = harness.server(kReplica1).keys = 3;  // FLUSHALL, and some keys
  harness.write(200);
  harness.switch_off(kReplica1);
  harness.switch_off(kPrimary);
  harness.switch_on(kReplica2);
  harness.run_for(6s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_TRUE(harness.noticed("+data-wait"));
}

TEST(DataWaits, AReplicaWithoutDataIsPromotedOnlyByOrder) {
  DataHarness harness;
  harness.switch_off(kReplica1);
  FakeServer& replica = harness.server(kReplica2);
  harness.switch_off(kReplica2);
  harness.write(5000, 30);
  replica.keys = replica.offset = 0;
  replica.history = std::string(40, '9');  // it waits for its first full sync
  harness.switch_on(kReplica2);
  harness.run_for(11s);
  harness.switch_off(kPrimary);
  harness.run_for(std::chrono::minutes(20));
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_EQ(harness.times_noticed("+data-wait"), 1u);
  harness.perform(harness.core.failover("mymaster", {}, harness.now).actions);
  harness.run_for(1s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

// Another sentinel has seen the primary later than this one did.
TEST(DataWaits, ASentinelLearnsFromOthersWhatIsLacking) {
  DataHarness harness;
  harness.switch_off(kReplica1);
  harness.switch_off(kReplica2);
  harness.switch_off(kPrimary);
  harness.run_for(2s);
  for (const Endpoint& peer : {kPeer1, kPeer2}) {
    harness.server(peer).configured = {.address = kPrimary, .epoch = 0};
    harness.server(peer).newest_data = std::string(40, 'f') + " 90000 10 100";
  }
  harness.switch_on(kReplica2);
  harness.run_for(6s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_TRUE(harness.noticed(
      "+data-wait master mymaster 10.0.0.1 6379 #10.0.0.3:6379 has 10 keys and is missing 89900 bytes"));
}

// A second death comes before the other replica has moved to the first successor.
TEST(DataWaits, NobodyWaitsForASuccessorThatDiesAtOnce) {
  DataHarness harness;
  harness.write(5000);
  harness.server(kReplica1).priority = 1;
  harness.server(kReplica2).refuses_role = true;
  harness.kill(kPrimary);
  harness.server(kReplica1).link_up = harness.server(kReplica2).link_up = false;
  ASSERT_TRUE(harness.run_until([&] { return harness.primary() == kReplica1; }, 2s));
  harness.server(kReplica1).offset += 700;
  harness.run_for(1500ms);
  harness.server(kReplica2).refuses_role = false;
  harness.server(kReplica2).link_down_seconds = 2;
  harness.kill(kReplica1);
  harness.run_for(2s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

// Its conf file has no line `replicaof`, and its append-only file no history.
TEST(ForgottenRole, AReplicaThatRestartsAsAPrimaryIsSoonAReplicaAgain) {
  for (const uint64_t keys : {10, 5000}) {
    DataHarness harness;
    harness.switch_off(kReplica2);
    FakeServer& replica = harness.server(kReplica2);
    replica.is_primary = true;
    replica.history = std::string(40, '9');
    replica.offset = 0;
    replica.keys = keys;
    harness.switch_on(kReplica2);
    harness.run_for(12s);
    EXPECT_EQ(replica.is_primary, keys == 5000) << "other data: the address may have gone to another group";
  }
}

TEST(DataWaits, AReplicaThatIsNeverPromotedIsWaitedForAsWell) {
  DataHarness harness;
  harness.server(kReplica1).priority = 0;
  harness.switch_off(kReplica2);
  harness.write(5000);
  harness.switch_off(kPrimary);
  harness.server(kReplica1).link_up = false;
  harness.run_for(3s);
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  EXPECT_EQ(harness.primary(), kPrimary);
  EXPECT_TRUE(harness.noticed("+data-wait"));
}

// REPLICAOF NO ONE came before the sentinel's first look at the new process, which has loaded an append-only file.
TEST(DataWaits, APromotionByHandShowsInTheHistory) {
  DataHarness harness;
  harness.switch_off(kReplica2);
  harness.write(5000);
  harness.switch_off(kReplica1);
  harness.switch_off(kPrimary);
  harness.run_for(3s);
  FakeServer& replica = harness.server(kReplica2);
  replica.is_primary = true;
  replica.history = std::string(40, '9');
  replica.more = "master_replid2:" + std::string(40, '8') + "\r\nsecond_repl_offset:1\r\n";
  replica.offset = 0;
  replica.keys = 500;  // clients write there already
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

// REPLICAOF NO ONE by hand while no primary lives; seen as a replica before, or only by what clients write there.
TEST(DataWaits, ANodeThatWasMadeAPrimaryByHandIsAdopted) {
  for (const bool seen_before : {true, false}) {
    DataHarness harness;
    FakeServer& replica = harness.server(kReplica2);
    harness.switch_off(kReplica2);
    harness.write(5000);
    harness.switch_off(kReplica1);
    harness.switch_off(kPrimary);
    harness.run_for(3s);
    replica.is_primary = !seen_before;
    harness.switch_on(kReplica2);
    harness.run_for(3s);
    EXPECT_EQ(harness.primary(), kPrimary) << "a node that only restarts as a primary decides nothing";
    replica.is_primary = true;
    replica.more = "rdb_changes_since_last_save:1000\r\n";
    harness.run_for(2s);
    EXPECT_EQ(harness.primary(), kReplica2);
  }
}

// This sentinel has not seen yet that the replica is back which another one has promoted.
TEST(Switching, APrimaryThatWasDownGetsTimeToAnswer) {
  DataHarness harness;
  harness.switch_off(kReplica1);
  harness.write(5000);
  harness.switch_off(kReplica2);
  harness.switch_off(kPrimary);
  harness.run_for(20s);
  harness.server(kPrimary).refuses = false;
  harness.server(kReplica2).is_primary = true;
  harness.perform(
      harness.core.hello_published("10.0.1.1,26379," + id('b').str() + ",9,mymaster,10.0.0.3,6379,9", harness.now));
  ASSERT_EQ(harness.primary(), kReplica2);
  EXPECT_FALSE(harness.noticed("+sdown master mymaster 10.0.0.3"));
  harness.switch_on(kReplica2);
  harness.run_for(2s);
  EXPECT_FALSE(harness.noticed("+sdown master mymaster 10.0.0.3"));
}

// The chosen replica falls silent at the order, and is back without a part of its data.
TEST(DataWaits, TheDataIsLookedAtAgainBeforeEachOrder) {
  DataHarness harness;
  harness.switch_off(kReplica1);
  harness.write(5000);
  harness.server(kReplica2).hangs_at_order = true;
  harness.kill(kPrimary);
  harness.server(kReplica2).link_up = false;
  ASSERT_TRUE(harness.run_until([&] { return harness.server(kReplica2).silent; }, 2s));
  FakeServer& replica = harness.server(kReplica2);
  replica.silent = replica.hangs_at_order = false;
  replica.offset = 50;  // from an older dump
  replica.link_down_seconds = -1;
  harness.disconnect(kReplica2);
  harness.switch_on(kReplica2);
  harness.run_for(3s);
  EXPECT_FALSE(replica.is_primary);
  EXPECT_TRUE(harness.noticed("+data-wait"));
}

TEST(DataWaits, AGroupWithoutDataHasNoneToWaitFor) {
  DataHarness harness;
  for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) harness.server(node).keys = 0;
  harness.switch_off(kReplica1);
  harness.write(100);
  harness.server(kReplica2).history = std::string(40, '9');  // it waits for its first full sync
  harness.server(kReplica2).link_up = false;
  harness.server(kReplica2).link_down_seconds = -1;
  harness.run_for(11s);
  harness.kill(kPrimary);
  harness.run_for(2s);
  EXPECT_EQ(harness.primary(), kReplica2);
}

TEST(DataWaits, NobodyWaitsForTheLastMomentsOfAPrimary) {
  DataHarness harness;
  harness.write(5000);
  harness.server(kReplica1).offset -= 100;  // the look at the primary came right before its end
  harness.server(kReplica2).offset -= 200;
  harness.kill(kPrimary);
  harness.server(kReplica1).link_up = harness.server(kReplica2).link_up = false;
  harness.run_for(1200ms);
  EXPECT_EQ(harness.primary(), kReplica1);
  EXPECT_FALSE(harness.noticed("+data-wait"));
}

TEST(DataWaits, AReplicaOfAnIdleGroupLacksNothingAfterItWasAway) {
  DataHarness harness;
  harness.write(5000);
  harness.switch_off(kReplica1);
  harness.switch_off(kReplica2);
  harness.server(kPrimary).offset += 100000;  // hellos
  harness.run_for(600s);
  harness.switch_off(kPrimary);
  harness.switch_on(kReplica2);
  harness.run_for(2500ms);
  EXPECT_EQ(harness.primary(), kReplica2);
}

TEST(DataWaits, ARedisThatLostItsIdHasWhatItHadReceivedBefore) {
  for (const bool was_in_step : {true, false}) {
    DataHarness harness;
    harness.write(5000);
    if (!was_in_step) {
      harness.switch_off(kReplica2);
      harness.write(7000);
    }
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) harness.switch_off(node);
    harness.run_for(2s);
    FakeServer& replica = harness.server(kReplica2);
    replica.history = std::string(40, '9');  // from its append-only file
    replica.offset = 1;
    harness.switch_on(kReplica2);
    harness.run_for(3s);
    EXPECT_EQ(harness.primary(), was_in_step ? kReplica2 : kPrimary);
  }
}

}  // namespace
}  // namespace holdfast::sentinel::test
