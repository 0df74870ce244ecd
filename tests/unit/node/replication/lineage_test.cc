// When a full resync loses writes: the lineage of the data set that goes, beside that of its successor.
#include "node/replication/lineage.h"

#include <gtest/gtest.h>

#include "node/replication/replication_log.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

void write(ReplicationLog& log) {
  const std::string_view argv[] = {"SET", "key", "value"};
  log.feed({0, argv});
}

// A primary with a replica, and that replica, at one offset of history `a`.
class LineageTest : public testing::Test {
 protected:
  LineageTest() {
    primary_.activate(id_of('a'));
    write(primary_);
    replica_.become_replica();
    replica_.adopt({id_of('a'), primary_.offset()});
  }

  ReplicationLog primary_{id_of('1'), 1 << 20}, replica_{id_of('2'), 1 << 20};
};

TEST_F(LineageTest, ALaterStateOfOneHistoryIncludesTheEarlier) {
  write(primary_);
  EXPECT_TRUE(primary_.lineage().includes(replica_.lineage()));
  EXPECT_FALSE(replica_.lineage().includes(primary_.lineage()));
}

TEST_F(LineageTest, ASuccessorIncludesWhatItHadReceived) {
  replica_.become_primary(id_of('b'));
  write(replica_);
  EXPECT_TRUE(replica_.lineage().includes(primary_.lineage()));
  write(primary_);
  EXPECT_FALSE(replica_.lineage().includes(primary_.lineage())) << "what it wrote during the failover";
}

TEST_F(LineageTest, PingsAreNoWrites) {
  primary_.feed_ping();
  primary_.feed_getack(true);
  replica_.become_primary(id_of('b'));
  EXPECT_TRUE(replica_.lineage().includes(primary_.lineage()));
  replica_.become_replica();
  replica_.adopt({id_of('a'), 500});
  replica_.forward("*1\r\n$4\r\nPING\r\n", StreamContent::nothing);
  EXPECT_EQ(replica_.lineage().present.offset, 500);
}

TEST_F(LineageTest, ARestartedPrimaryIsKnownByItsFileUntilItWrites) {
  const int64_t offset = primary_.offset();
  ReplicationLog restarted(id_of('3'), 1 << 20);
  restarted.restore_as_primary({id_of('a'), offset}, id_of('c'));
  replica_.become_primary(id_of('b'));
  EXPECT_TRUE(replica_.lineage().includes(restarted.lineage()));
  EXPECT_EQ(restarted.lineage().oldest_name().id, id_of('a'));
  write(restarted);
  EXPECT_FALSE(replica_.lineage().includes(restarted.lineage()));
  EXPECT_EQ(restarted.lineage().oldest_name().id, id_of('c'));
}

TEST_F(LineageTest, ARestartFromAnOldFileLacksWhatItsReplicasHave) {
  ReplicationLog restarted(id_of('3'), 1 << 20);
  restarted.restore_as_primary({id_of('a'), primary_.offset() - 1}, id_of('c'));
  EXPECT_FALSE(restarted.lineage().includes(replica_.lineage()));
}

TEST_F(LineageTest, AReplicaThatForgotItsOffsetIsIncludedInItsHistory) {
  ReplicationLog crashed(id_of('5'), 1 << 20);
  crashed.become_replica();
  crashed.forget_history();
  EXPECT_FALSE(primary_.lineage().includes(crashed.lineage()));
  crashed.restore_part_of(id_of('a'));
  EXPECT_TRUE(primary_.lineage().includes(crashed.lineage()));
  replica_.become_primary(id_of('b'));
  EXPECT_FALSE(replica_.lineage().includes(crashed.lineage())) << "it may have been ahead of the promoted one";
  crashed.become_primary(id_of('c'));
  write(crashed);
  EXPECT_FALSE(primary_.lineage().includes(crashed.lineage()));
}

TEST_F(LineageTest, APrimaryWhoseLastLoadFailedHasDataOfItsOwn) {
  replica_.forget_history();
  replica_.become_primary(id_of('b'));
  write(replica_);
  replica_.become_replica();
  EXPECT_FALSE(primary_.lineage().includes(replica_.lineage()));
}

TEST_F(LineageTest, NobodyIncludesWhatWasNeverReplicated) {
  ReplicationLog alone(id_of('4'), 1 << 20);
  write(alone);
  alone.become_replica();
  EXPECT_FALSE(primary_.lineage().includes(alone.lineage()));
  // No id is the id of "not known".
  EXPECT_FALSE((Lineage{.present = {id_of('b'), 100}}).includes({.present = {RunId(), 0}}));
}

}  // namespace
}  // namespace holdfast::node
