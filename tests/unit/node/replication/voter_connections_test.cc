#include "node/replication/voter_connections.h"

#include <gtest/gtest.h>

#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

class VoterConnectionsTest : public testing::Test {
 protected:
  using Ids = std::vector<uint64_t>;

  Ids greet(uint64_t connection, char voter = 'a') {
    return connections_.accept(connection, id_of(voter), epoch_, stream_);
  }
  // Replicas retry after this error code.
  bool must_retry(uint64_t connection) const {
    return connections_.psync_refusal(connection, epoch_).value_or("").starts_with("NOMASTERLINK ");
  }

  ReplicationLog stream_{id_of('1'), 1024};
  uint64_t epoch_ = 1;
  VoterConnections connections_;
};

TEST_F(VoterConnectionsTest, AGreetingReplacesOnlyTheSameVotersOtherConnection) {
  EXPECT_EQ(greet(1), Ids{});
  EXPECT_EQ(greet(2, 'b'), Ids{});
  EXPECT_EQ(greet(3), Ids{1});
  EXPECT_EQ(greet(3), Ids{});
  EXPECT_TRUE(must_retry(1));
  EXPECT_FALSE(must_retry(2));
  EXPECT_FALSE(must_retry(3));
  EXPECT_FALSE(must_retry(4));
}

TEST_F(VoterConnectionsTest, ALateGreetingOnAnAbandonedConnectionCostsOneRetry) {
  greet(2);
  EXPECT_EQ(greet(1), Ids{2});
  EXPECT_TRUE(must_retry(2));
  connections_.closed(2);
  EXPECT_EQ(greet(3), Ids{1});
  EXPECT_FALSE(must_retry(3));
}

TEST_F(VoterConnectionsTest, AReplacedConnectionStaysRefusedAfterItsSuccessorCloses) {
  greet(1);
  greet(2);
  connections_.closed(2);
  EXPECT_TRUE(must_retry(1));
  EXPECT_EQ(greet(3), Ids{});
}

TEST_F(VoterConnectionsTest, ANewEpochNeedsANewGreeting) {
  greet(1);
  ++epoch_;
  EXPECT_TRUE(must_retry(1));
  greet(1);
  EXPECT_FALSE(must_retry(1));
}

TEST_F(VoterConnectionsTest, AReplicaServesTwins) {
  stream_.become_replica();
  greet(1);
  EXPECT_EQ(greet(2), Ids{});
  EXPECT_FALSE(must_retry(1));
}

}  // namespace
}  // namespace holdfast::node
