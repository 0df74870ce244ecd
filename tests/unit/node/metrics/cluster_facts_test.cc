#include "node/metrics/cluster_facts.h"

#include <gtest/gtest.h>

#include "node/cluster/core/table_editor.h"

namespace holdfast::node {
namespace {

using cluster::Member;
using cluster::NodeId;
using cluster::Table;
using cluster::TableEditor;
namespace node_flag = cluster::node_flag;

NodeId id(char digit) { return *NodeId::parse(std::string(NodeId::kLength, digit)); }

Member replica(char digit, char primary, int64_t offset) {
  return {.id = id(digit), .flags = node_flag::kReplica, .primary = id(primary), .offset = offset};
}

TEST(ClusterFacts, NameTheReplicaThatTakesOver) {
  Table table;
  TableEditor edit(table);
  edit.begin({.id = id('1'), .flags = node_flag::kMyself | node_flag::kPrimary, .offset = 100});
  for (unsigned slot = 0; slot < 100; ++slot) edit.give(slot, &edit.myself());
  edit.give(200, &edit.myself());
  edit.add(replica('2', '1', 0));   // has no data yet
  edit.add(replica('3', '1', 90));  // the best
  edit.add(replica('4', '1', 90));
  Member away = replica('5', '1', 100);
  away.flags |= node_flag::kFailed;
  edit.add(away);
  const ClusterFacts facts = cluster_facts(table);
  ASSERT_EQ(facts.shards.size(), 1);
  const ClusterFacts::Shard& shard = facts.shards[0];
  EXPECT_EQ(shard.slots, "0-99, 200");
  EXPECT_TRUE(shard.of_this_node);
  std::string next;
  for (const auto& each : shard.replicas) next += each.next ? '1' : '0';
  EXPECT_EQ(next, "0100");
  EXPECT_EQ(shard.replicas[1].behind_bytes, 10);
  EXPECT_EQ(facts.unowned_slots, cluster::kSlots - 101);
}

TEST(ClusterFacts, DoNotTakeAnOldReportForALag) {
  Table table;
  TableEditor edit(table);
  edit.begin({.id = id('1'), .flags = node_flag::kMyself | node_flag::kPrimary});
  Member& primary = edit.add({.id = id('2'), .flags = node_flag::kPrimary, .offset = 100});
  edit.give(0, &primary);
  Member& follower = edit.add(replica('3', '2', 0));
  edit.set_offset(follower, 100);
  edit.set_offset(primary, 5000);
  EXPECT_EQ(cluster_facts(table).shards[0].replicas[0].behind_bytes, 0);
  edit.set_offset(follower, 100);
  EXPECT_EQ(cluster_facts(table).shards[0].replicas[0].behind_bytes, 4900);
}

}  // namespace
}  // namespace holdfast::node
