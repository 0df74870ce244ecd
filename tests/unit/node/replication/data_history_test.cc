// Tests which datasets have all of another's writes, by the histories that their replication streams keep.
#include <gtest/gtest.h>

#include "node/replication/replication_log.h"
#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

void write(ReplicationLog& log) {
  const std::string_view argv[] = {"SET", "key", "value"};
  log.feed({0, argv});
}

// The payload of a full sync names two replication IDs.
bool includes(const ReplicationLog& source, const ReplicationLog& log) {
  return History::of_redis(source.id(), source.id2(), source.second_offset(), source.offset())
      .descends_from(log.data_history());
}

// A primary with a replica, and that replica, at one offset of history `a`.
class DataHistoryTest : public testing::Test {
 protected:
  DataHistoryTest() {
    primary_.activate(id_of('a'));
    write(primary_);
    replica_.become_replica();
    replica_.adopt({id_of('a'), primary_.offset()});
  }

  ReplicationLog primary_{id_of('1'), 1 << 20}, replica_{id_of('2'), 1 << 20};
};

TEST_F(DataHistoryTest, ALaterStateOfOneHistoryIncludesTheEarlier) {
  write(primary_);
  EXPECT_TRUE(includes(primary_, replica_));
  EXPECT_FALSE(includes(replica_, primary_));
}

TEST_F(DataHistoryTest, ASuccessorIncludesWhatItHadReceived) {
  replica_.become_primary(id_of('b'));
  write(replica_);
  EXPECT_TRUE(includes(replica_, primary_));
  write(primary_);
  EXPECT_FALSE(includes(replica_, primary_)) << "what it wrote during the failover";
}

TEST_F(DataHistoryTest, PingsAreNoWrites) {
  primary_.feed_ping();
  primary_.feed_getack(true);
  replica_.become_primary(id_of('b'));
  EXPECT_TRUE(includes(replica_, primary_));
  replica_.become_replica();
  replica_.adopt({id_of('a'), 500});
  replica_.forward("*1\r\n$4\r\nPING\r\n", StreamContent::nothing);
  EXPECT_EQ(replica_.data_history().written, 500);
}

TEST_F(DataHistoryTest, MessagesAndExpiryAreNotWrites) {
  replica_.become_primary(id_of('b'));
  const std::string_view hello[] = {"PUBLISH", "__sentinel__:hello", "text"}, deletion[] = {"DEL", "key"};
  const std::string_view multi[] = {"MULTI"}, exec[] = {"EXEC"};
  primary_.feed({0, hello});
  primary_.feed({0, multi});
  primary_.feed({.db = 0, .argv = deletion, .expiry = true});
  primary_.feed({0, hello});
  primary_.feed({Effect::kNoDb, exec});
  EXPECT_TRUE(replica_.history().descends_from(primary_.history()));
  primary_.feed({0, deletion});
  EXPECT_FALSE(replica_.history().descends_from(primary_.history()));
}

TEST_F(DataHistoryTest, ARestartedPrimaryIsKnownByItsFileUntilItWrites) {
  const int64_t offset = primary_.offset();
  ReplicationLog restarted(id_of('3'), 1 << 20);
  restarted.restore_as_primary({id_of('a'), offset}, id_of('c'));
  replica_.become_primary(id_of('b'));
  EXPECT_TRUE(includes(replica_, restarted));
  EXPECT_EQ(restarted.data_history().last_write().id, id_of('a'));
  write(restarted);
  EXPECT_FALSE(includes(replica_, restarted));
  EXPECT_EQ(restarted.data_history().last_write().id, id_of('c'));
}

TEST_F(DataHistoryTest, ARestartFromAnOldFileLacksWhatItsReplicasHave) {
  ReplicationLog restarted(id_of('3'), 1 << 20);
  restarted.restore_as_primary({id_of('a'), primary_.offset() - 1}, id_of('c'));
  EXPECT_FALSE(includes(restarted, replica_));
}

TEST_F(DataHistoryTest, AReplicaThatForgotItsOffsetIsIncludedInItsHistory) {
  ReplicationLog crashed(id_of('5'), 1 << 20);
  crashed.become_replica();
  crashed.forget_history();
  EXPECT_FALSE(includes(primary_, crashed));
  crashed.restore_part_of(id_of('a'));
  EXPECT_TRUE(includes(primary_, crashed));
  replica_.become_primary(id_of('b'));
  EXPECT_FALSE(includes(replica_, crashed)) << "it may have been ahead of the promoted one";
  crashed.become_primary(id_of('c'));
  write(crashed);
  EXPECT_FALSE(includes(primary_, crashed));
}

TEST_F(DataHistoryTest, APrimaryWhoseLastLoadFailedHasDataOfItsOwn) {
  replica_.forget_history();
  replica_.become_primary(id_of('b'));
  write(replica_);
  replica_.become_replica();
  EXPECT_FALSE(includes(primary_, replica_));
}

TEST_F(DataHistoryTest, NobodyIncludesWhatWasNeverReplicated) {
  ReplicationLog alone(id_of('4'), 1 << 20);
  write(alone);
  alone.become_replica();
  EXPECT_FALSE(includes(primary_, alone));
  // No id is the id of "not known".
  EXPECT_FALSE(History::of_redis(id_of('b'), RunId(), 1, 100).descends_from({.branches = {{RunId()}}}));
}

}  // namespace
}  // namespace holdfast::node
