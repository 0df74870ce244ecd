#include "sentinel/core/failover/elections.h"

#include "tests/unit/sentinel/core/part.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

using ElectionsTest = Part;

TEST_F(ElectionsTest, AVoteIsGivenOnceInAnEpochAndSavedFirst) {
  Step first(shared, now);
  const BallotAnswer given = answer_ballot(first, {p.node->address, Epoch{4}, id('b')});
  EXPECT_EQ(given.leader, id('b'));
  EXPECT_EQ(given.leader_epoch, Epoch{4});
  EXPECT_TRUE(first.must_save());
  EXPECT_TRUE(first.answer_holds_vote);
  Step second(shared, now + 1ms);
  EXPECT_EQ(answer_ballot(second, {p.node->address, Epoch{4}, id('c')}).leader, id('b'));
  EXPECT_FALSE(second.must_save());
}

TEST_F(ElectionsTest, WhoGaveItsVoteLeavesTheCandidateTimeToAct) {
  Step vote(shared, now);
  answer_ballot(vote, {p.node->address, Epoch{4}, id('b')});
  p.node->s_down = p.o_down = true;
  const Instant until = now + p.election_timeout(shared.setup.timings);
  Step early(shared, until - 1ms);
  consider_election(early, p);
  EXPECT_EQ(p.failover->state, FailoverState::none);
  EXPECT_EQ(early.next_due(), until);
  Step late(shared, until);
  consider_election(late, p);
  Step turn(shared, late.next_due());
  consider_election(turn, p);
  EXPECT_EQ(p.failover->state, FailoverState::wait_start);
  EXPECT_EQ(p.failover->epoch, Epoch{5});
  EXPECT_EQ(p.candidacy->vote.leader, id('a'));
}

// It would win, and could promote nobody.
TEST_F(ElectionsTest, WhoKnowsNoReplicaToPromoteComesAfterTheOthers) {
  p.node->s_down = p.o_down = true;
  Step first(shared, now);
  consider_election(first, p);
  EXPECT_EQ(p.failover->state, FailoverState::none);
  EXPECT_EQ(first.next_due(), now + shared.setup.timings.candidate_step);
  Step later(shared, first.next_due());
  consider_election(later, p);
  EXPECT_EQ(p.failover->state, FailoverState::wait_start);
}

// It may have learned of the failed primary from a peer, and would promote a rebuilt node instead of the survivor.
TEST_F(ElectionsTest, ANewSentinelOfAJoinedGroupFirstSearchesForTheNodes) {
  p.joined = JoinedGroup{.size = 3, .min_voters = 3};
  p.node->s_down = p.o_down = true;
  const auto stands = [&] {
    for (int second = 0; second < 2; ++second) {
      Step step(shared, now += 1s);
      consider_election(step, p);
    }
    return p.failover->state == FailoverState::wait_start;
  };
  EXPECT_FALSE(stands());
  p.joined->had_all_nodes = true;
  EXPECT_TRUE(stands());
}

}  // namespace
}  // namespace holdfast::sentinel::test
