// Whether a primary's lease may rest on a voter for whose replica it has voted.
#include <gtest/gtest.h>

#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

// The third shard never answers, so this node's majority depends on `kPeer`.
class AVoter : public AMember {
 protected:
  void SetUp() override {
    restart(std::string(kMe) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-99\n" + std::string(kPeer) +
            " 127.0.0.1:7001@17001 master - 0 0 2 connected 100-199\n" + std::string(kThird) +
            " 127.0.0.1:7002@17002 slave " + std::string(kPeer) + " 0 0 2 connected\n" + std::string(40, 'f') +
            " 127.0.0.1:7003@17003 master - 0 0 3 connected 200-299\nvars currentEpoch 5 lastVoteEpoch 4\n");
    (void)pass(Millis(100));
    ASSERT_TRUE(serves());
    (void)hear(vote_request(6));
    ASSERT_EQ(core_->table().last_vote_epoch(), 6U);
  }
  bool serves() const { return core_->table().ok(); }
};

TEST_F(AVoter, StopsServingWhenItsCandidateHasBeenSilentForTheTimeout) {
  (void)pass(Millis(990));
  EXPECT_TRUE(serves());
  (void)pass(Millis(10));
  EXPECT_FALSE(serves());
  (void)pass(Millis(10000));
  EXPECT_FALSE(serves());
}

TEST_F(AVoter, KeepsServingIfItsCandidateLoses) {
  Message replica = claim(kThird, 7002, 2);
  replica.header.primary = node(kPeer);
  for (int round = 0; round < 300; ++round) {
    hear_answers(replica);
    (void)pass(Millis(10));
    ASSERT_TRUE(serves());
  }
  (void)pass(Millis(5000));
  EXPECT_TRUE(serves());
}

TEST_F(AMember, OneOfTwoPrimariesKeepsServingWhenItsCandidateIsSilent) {
  (void)pass(Millis(100));
  (void)hear(vote_request(6));
  (void)pass(Millis(5000));
  EXPECT_TRUE(core_->table().ok());
}

}  // namespace
}  // namespace holdfast::cluster
