#include "node/replication/module_guard.h"

#include <gtest/gtest.h>

namespace holdfast::node::module_guard {
namespace {

AttachedReplica& attach_to(ReplicaTable& table, uint16_t port, bool module_types) {
  AttachedReplica& replica = table.enter(port, "10.0.0.1");
  replica.port = port;
  replica.module_types = module_types;
  replica.phase = ReplicaPhase::wait_snapshot_start;
  return replica;
}

TEST(ModuleGuard, AnObserverNeedsNoModules) {
  ReplicaTable table;
  attach_to(table, 1, false).observer = true;
  EXPECT_TRUE(take_warnings(table, {.json = true}, true).empty());
}

TEST(ModuleGuard, WarnsOnceAboutAnotherServerButNotAboutTools) {
  ReplicaTable table;
  attach_to(table, 0, false);
  attach_to(table, 1, true);
  attach_to(table, 2, false);
  EXPECT_TRUE(take_warnings(table, {}, false).empty());
  const auto warnings = take_warnings(table, {.json = true}, false);
  ASSERT_EQ(warnings.size(), 1u);
  EXPECT_TRUE(warnings[0].starts_with("Replica 10.0.0.1:2 "));
  EXPECT_TRUE(take_warnings(table, {.json = true}, false).empty());
}

TEST(ModuleGuard, OnlyAnotherServerMayHaveSkippedTheWriteOfADeletedKey) {
  ReplicaTable table;
  attach_to(table, 1, false);
  attach_to(table, 2, true);
  EXPECT_FALSE(table.rows({}, false)[0].may_have_skipped);
  EXPECT_TRUE(table.rows({}, true)[0].may_have_skipped);
  EXPECT_FALSE(table.rows({}, true)[1].may_have_skipped);
  EXPECT_EQ(take_warnings(table, {}, true).size(), 1u);
}

}  // namespace
}  // namespace holdfast::node::module_guard
