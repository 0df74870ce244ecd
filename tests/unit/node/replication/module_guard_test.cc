#include "node/replication/module_guard.h"

#include <gtest/gtest.h>

#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node::module_guard {
namespace {

AttachedReplica& attach_to(ReplicaTable& table, uint16_t port, bool holdfast, bool module_types) {
  AttachedReplica& replica = table.enter(port, "10.0.0.1");
  replica.port = port;
  replica.holdfast = holdfast;
  replica.module_types = module_types;
  replica.phase = ReplicaPhase::wait_snapshot_start;
  return replica;
}

TEST(ModuleGuard, OnlyAnAttachedOutdatedReplicaStopsWrites) {
  ReplicaTable table;
  attach_to(table, 1, true, true);
  attach_to(table, 2, false, false);
  attach_to(table, 3, true, false).phase = ReplicaPhase::announced;
  EXPECT_FALSE(write_refusal(table));
  attach_to(table, 4, true, false);
  EXPECT_TRUE(write_refusal(table).value_or("").starts_with("NOREPLICAS Replica 10.0.0.1:4 "));
}

TEST(ModuleGuard, AnObserverNeedsNoModules) {
  ReplicaTable table;
  AttachedReplica& observer = attach_to(table, 1, true, false);
  observer.observer = true;
  attach_to(table, 2, false, false).observer = true;
  EXPECT_FALSE(write_refusal(table));
  EXPECT_FALSE(sync_refusal(observer, {.json = true}));
  EXPECT_TRUE(take_warnings(table, {.json = true}, true).empty());
  ExpectedNodes expected;
  expected.refresh(table, {}, {}, Seconds(60));
  EXPECT_TRUE(expected.empty());
}

TEST(ModuleGuard, AnAbsentOutdatedNodeStopsOnlyTheFirstKeyAndOnlyForAWhile) {
  ExpectedNodes expected;
  const Instant start{};
  expected.observe({.peer_ip = "a", .port = 1, .holdfast = true}, {}, start);
  expected.add("b:1", {}, start + Seconds(2));
  EXPECT_TRUE(expected.write_refusal({}).value_or("").starts_with("NOREPLICAS Node a:1 "));
  EXPECT_FALSE(expected.write_refusal({.bloom = true}));
  expected.refresh({}, {}, start + Seconds(3), Seconds(2));
  EXPECT_TRUE(expected.write_refusal({}).value_or("").starts_with("NOREPLICAS Node b:1 "));
  expected.observe({.peer_ip = "b", .port = 1, .holdfast = true, .module_types = true}, {}, start + Seconds(3));
  expected.observe({.peer_ip = "redis", .port = 1}, {}, start + Seconds(3));
  EXPECT_FALSE(expected.write_refusal({}));
}

TEST(ModuleGuard, ANodeThatIsLockedOutIsNotExpected) {
  ExpectedNodes expected;
  expected.add("a:1", {}, {});
  expected.refresh({}, {.bloom = true}, {}, Seconds(60));
  expected.observe({.peer_ip = "b", .port = 1, .holdfast = true}, {.json = true}, {});
  EXPECT_FALSE(expected.write_refusal({}));
}

TEST(ModuleGuard, TheNewestConnectionFromAnAddressShowsItsVersion) {
  ReplicaTable table;
  ExpectedNodes expected;
  attach_to(table, 1, true, false);
  expected.refresh(table, {}, {}, Seconds(60));
  EXPECT_TRUE(expected.write_refusal({}));
  attach_to(table, 2, true, true).port = 1;
  expected.refresh(table, {}, {}, Seconds(60));
  EXPECT_FALSE(expected.write_refusal({}));
}

TEST(ModuleGuard, OnlyAnOutdatedReplicaIsRefusedSuchKeys) {
  EXPECT_TRUE(sync_refusal({.holdfast = true}, {.json = true}));
  EXPECT_TRUE(sync_refusal({.copy = id_of('a')}, {.bloom = true}));
  EXPECT_FALSE(sync_refusal({.holdfast = true}, {.element_expiry = true}));
  EXPECT_FALSE(sync_refusal({.holdfast = true, .module_types = true}, {.json = true}));
  EXPECT_FALSE(sync_refusal({}, {.json = true}));
}

TEST(ModuleGuard, AnOutdatedReplicaDoesNotContinueAcrossSuchACommand) {
  ReplicationLog log(id_of('a'), 1024);
  log.activate(id_of('b'));
  const auto continues_across = [&](std::initializer_list<std::string_view> argv, bool module_types = false) {
    const PsyncDecision decision{.resume = true, .position = log.offset()};
    log.feed({0, std::span(argv)});
    return checked(decision, {.holdfast = true, .module_types = module_types}, log).resume;
  };
  EXPECT_FALSE(continues_across({"json.SET", "k", "$", "1"}));
  EXPECT_FALSE(continues_across({"BF.ADD", "k", "x"}));
  EXPECT_FALSE(continues_across({"RESTORE-ASKING", "k", "0", "\7payload"}));
  EXPECT_TRUE(continues_across({"RESTORE", "k", "0", "\2payload"}));
  EXPECT_TRUE(continues_across({"SETRANGE", "k", "0", "\7"}));
  EXPECT_TRUE(continues_across({"BF.ADD", "k", "x"}, true));
}

TEST(ModuleGuard, WarnsOnceAboutAnotherServerButNotAboutTools) {
  ReplicaTable table;
  attach_to(table, 0, false, false);
  attach_to(table, 1, true, true);
  attach_to(table, 2, false, false);
  EXPECT_TRUE(take_warnings(table, {}, false).empty());
  const auto warnings = take_warnings(table, {.json = true}, false);
  ASSERT_EQ(warnings.size(), 1u);
  EXPECT_TRUE(warnings[0].starts_with("Replica 10.0.0.1:2 "));
  EXPECT_TRUE(take_warnings(table, {.json = true}, false).empty());
}

TEST(ModuleGuard, OnlyAnotherServerMayHaveSkippedTheWriteOfADeletedKey) {
  ReplicaTable table;
  attach_to(table, 1, false, false);
  attach_to(table, 2, true, false);
  EXPECT_FALSE(table.rows({}, false)[0].may_have_skipped);
  EXPECT_TRUE(table.rows({}, true)[0].may_have_skipped);
  EXPECT_FALSE(table.rows({}, true)[1].may_have_skipped);
  EXPECT_EQ(take_warnings(table, {}, true).size(), 1u);
}

}  // namespace
}  // namespace holdfast::node::module_guard
