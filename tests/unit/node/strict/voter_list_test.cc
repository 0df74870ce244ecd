#include "node/strict/voter_list.h"

#include <gtest/gtest.h>

#include "tests/unit/node/strict/ids.h"

namespace holdfast::node {
namespace {

using State = VoterList::State;
using Missing = VoterList::Missing;

const RunId kSelf = id('1'), kA = id('2'), kB = id('3'), kNew = id('4');
const std::vector<RunId> kKeepers{id('a'), id('b'), id('c')};

// A primary whose marker ends at 100. Time passes only where a test says so.
class VoterListTest : public testing::Test {
 protected:
  void begin(std::vector<RunId> voters, bool kept = false) {
    list_.emplace(GroupRecord{7, 0, std::move(voters), kKeepers}, kSelf, 100, kept, now_);
    for (const RunId& voter : list_->record().voters) {
      if (voter != kSelf) list_->attached(voter, now_);
    }
  }
  int64_t ack(const RunId& copy, int64_t offset) {
    list_->acknowledged(copy, offset, now_);
    return look();
  }
  int64_t look(Nanos later = Nanos(0)) {
    now_ += later;
    list_->advance(now_);
    return list_->committed();
  }
  void save(size_t keepers = 2) {
    for (size_t i = 0; i < keepers; ++i) list_->saved(list_->published().version, kKeepers[i]);
    look();
  }

  std::optional<VoterList> list_;
  Instant now_{Seconds(1000)};
};

TEST_F(VoterListTest, OneOfTwoReplicasIsEnough) {
  begin({kSelf, kA, kB});
  EXPECT_EQ(look(), 0);
  EXPECT_EQ(ack(kA, 99), 0) << "the marker is not there";
  list_->produced(200, now_);
  EXPECT_EQ(ack(kA, 150), 150);
  EXPECT_EQ(ack(kB, 120), 150);
  EXPECT_EQ(ack(kB, 230), 200);  // pings count in the stream, not as writes
}

TEST_F(VoterListTest, AVoterThatRepeatsAnOldOffsetIsDroppedUntilItCatchesUp) {
  begin({kSelf, kA, kB});
  list_->produced(200, now_);
  const auto voters_after = [&](int seconds, int64_t offset) {
    for (int i = 0; i < seconds; ++i) {
      ack(kA, 200);
      ack(kB, offset);
      save();
      look(Seconds(1));
    }
    return list_->record().voters;
  };
  EXPECT_EQ(voters_after(2, 100).size(), 3);
  EXPECT_EQ(voters_after(2, 150).size(), 3) << "it has made progress";
  EXPECT_EQ(voters_after(1, 150), (std::vector{kSelf, kA}));
  EXPECT_EQ(voters_after(5, 150).size(), 2);
  EXPECT_EQ(voters_after(2, 200).size(), 3);
}

TEST_F(VoterListTest, ASilentVoterIsNotAddedAgainUntilItIsHeard) {
  begin({kSelf, kA, kB});
  ack(kA, 100);
  ack(kB, 100);
  list_->produced(200, now_);
  look(VoterList::kStall);
  save();
  ASSERT_EQ(list_->record().voters.size(), 2);
  EXPECT_EQ(list_->published(), list_->record());
  ack(kA, 200);
  ack(kB, 200);
  EXPECT_EQ(list_->published().voters.size(), 3);
}

TEST_F(VoterListTest, VotersAreNotBlamedForThePrimarysDisk) {
  begin({kSelf, kA, kB}, true);
  list_->own_log(100);
  list_->produced(200, now_);
  const auto both_report = [&](int64_t offset, Millis period) {
    for (int i = 0; i < 6; ++i) {
      for (const RunId& voter : {kA, kB}) list_->acknowledged(voter, offset, now_);
      EXPECT_EQ(look(period), 100);
    }
  };
  both_report(100, Millis(600));  // all disks hang
  both_report(200, Millis(1200));
  EXPECT_EQ(list_->acknowledged_by_voters(), 200);
  EXPECT_EQ(list_->published().voters.size(), 3);
}

TEST_F(VoterListTest, GivesTheVotersTimeForASlowWrite) {
  begin({kSelf, kA, kB});
  for (const RunId& voter : {kA, kB}) ack(voter, 100);
  list_->produced_slowly(200, Seconds(5), now_);
  list_->produced(200, now_);
  list_->received(kA, 200, now_);
  look(Seconds(12));
  EXPECT_FALSE(list_->stalled());
  EXPECT_EQ(ack(kA, 200), 200);
  look(Seconds(2));
  EXPECT_EQ(list_->published().voters.size(), 3u);
  look(Seconds(2));
  EXPECT_EQ(list_->published().voters.size(), 2u);
}

TEST_F(VoterListTest, SlowWritesDoNotHideLostVotersForEver) {
  begin({kSelf, kA, kB});
  ack(kA, 100);
  for (int64_t offset = 200; offset < 232; ++offset) {
    list_->produced_slowly(offset, Seconds(1), now_);
    list_->produced(offset, now_);
    look(Seconds(1));
  }
  EXPECT_TRUE(list_->stalled());
}

TEST_F(VoterListTest, IsUnguardedWhileMostKeepersAreSilent) {
  begin({kSelf, kA, kB});
  const auto pass = [&](Seconds time, const std::vector<RunId>& reporting) {
    for (Seconds passed{0}; passed < time; ++passed) {
      for (const RunId& keeper : reporting) list_->keeper_heard(keeper, now_);
      for (const RunId& voter : {kA, kB}) ack(voter, 100);
      look(Seconds(1));
    }
    return list_->state();
  };
  EXPECT_EQ(pass(Seconds(20), {}), State::on) << "no keeper has reported yet";
  EXPECT_EQ(pass(Seconds(20), {kKeepers[0], kKeepers[1]}), State::on);
  EXPECT_EQ(pass(Seconds(8), {kKeepers[0], id('d'), id('e')}), State::on);
  EXPECT_EQ(pass(Seconds(2), {kKeepers[0], id('d'), id('e')}), State::unguarded);
  EXPECT_EQ(list_->missing(), Missing::keepers);
  EXPECT_EQ(pass(Seconds(20), {kKeepers[0], kKeepers[2]}), State::on);
}

TEST_F(VoterListTest, AnIdlePrimaryNoticesAPartition) {
  begin({kSelf, kA, kB});
  ack(kA, 100);
  list_->detached(kB, now_);
  look(VoterList::kReconnect);
  look(VoterList::kStall);
  EXPECT_FALSE(list_->partitioned()) << "one of two replicas is enough";
  look(VoterList::kSilence);
  look(VoterList::kStall);
  EXPECT_TRUE(list_->partitioned());
  EXPECT_FALSE(list_->stalled()) << "no write is waiting";
  ack(kA, 100);
  EXPECT_FALSE(list_->partitioned());
}

TEST_F(VoterListTest, ASilentVoterSoonLeavesAlthoughNoWriteWaitsForIt) {
  begin({kSelf, kA, kB});
  ack(kB, 100);
  look(VoterList::kAbsence - Millis(1));
  ack(kA, 100);
  EXPECT_EQ(list_->published().voters.size(), 3);
  look(Millis(1));
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kA}));
}

TEST_F(VoterListTest, TheTimeToFollowANewPrimaryDoesNotRunWhileThatStandsStill) {
  list_.emplace(GroupRecord{7, 0, {kSelf, kA, kB}, kKeepers}, kSelf, 100, false, now_);
  list_->attached(kA, now_);
  ack(kA, 100);
  now_ += Millis(800);
  list_->stood_still(Millis(800), now_);
  look(Millis(900));
  EXPECT_EQ(list_->published().voters.size(), 3);
  look(Millis(100));
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kA}));
}

TEST_F(VoterListTest, OfSeveralLostVotersTheOneThatFellSilentFirstLeavesFirst) {
  begin({kSelf, kA, kB});
  ack(kB, 100);
  look(Millis(500));
  ack(kA, 100);
  list_->produced(200, now_);
  look(VoterList::kStall);
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kA}));
}

// The end of its link may be waiting in a socket.
TEST_F(VoterListTest, NobodyJoinsWhoWasNotHeardSinceAStandstill) {
  begin({kSelf, kA});
  list_->attached(kNew, now_);
  ack(kA, 100);
  ack(kNew, 100);
  now_ += Millis(1200);
  list_->stood_still(Millis(1100), now_);
  look();
  EXPECT_FALSE(list_->published().has_voter(kNew));
  ack(kNew, 100);
  EXPECT_TRUE(list_->published().has_voter(kNew));
}

TEST_F(VoterListTest, ItsOwnStandstillIsNotHeldAgainstTheVoters) {
  begin({kSelf, kA, kB});
  ack(kA, 100);
  ack(kB, 100);
  list_->produced(200, now_);
  now_ += Seconds(30);
  list_->stood_still(Seconds(30) - Millis(100), now_);
  look();
  EXPECT_FALSE(list_->stalled());
  EXPECT_EQ(list_->published().version, 0u);
  look(Millis(900));
  EXPECT_TRUE(list_->stalled());
}

TEST_F(VoterListTest, AWriteWaitsAsLongAsAVoterReceivesMoreOfIt) {
  begin({kSelf, kA});
  ack(kA, 100);
  list_->produced(1000, now_);
  for (int64_t received = 200; received <= 1000; received += 100) {
    look(Millis(900));
    list_->received(kA, received, now_);
    ack(kA, 100);
  }
  look(Millis(900));
  EXPECT_FALSE(list_->stalled());
  list_->produced(2000, now_);
  list_->received(kA, 2000, now_);
  look(Millis(100));
  EXPECT_TRUE(list_->stalled()) << "it has had all of the first write for a second, and has not acknowledged it";
}

TEST_F(VoterListTest, ALargeWriteGetsTimeToBeExecutedAndSynced) {
  begin({kSelf}, true);
  list_->own_log(100);
  look();
  list_->produced(100 + 3000 * VoterList::kBytesPerMilli, now_);
  look(Millis(3999));
  EXPECT_FALSE(list_->stalled());
  look(Millis(1));
  EXPECT_TRUE(list_->stalled());
}

TEST_F(VoterListTest, ACopyThatIsAboutToBeKeptCountsWithItsDisk) {
  begin({kSelf, kA, kB});
  list_->own_log(120);
  list_->own_copy_to_be_kept(true);
  list_->produced(200, now_);
  EXPECT_EQ(ack(kA, 200), 120);
}

TEST_F(VoterListTest, FiveVotersNeedTwoReplicas) {
  begin({kSelf, kA, kB, kNew, id('5')});
  list_->produced(200, now_);
  EXPECT_EQ(ack(kA, 200), 0);
  EXPECT_EQ(ack(kB, 170), 170);
}

TEST_F(VoterListTest, AReplicaThatKeepsUpBecomesAVoter) {
  begin({kSelf, kA});
  ack(kA, 100);
  list_->attached(kNew, now_);
  ack(kNew, 100);
  EXPECT_EQ(list_->published().version, 0u);
  look(Seconds(1));
  ack(kNew, 100);
  look(Seconds(1));
  ASSERT_EQ(list_->published().voters, (std::vector{kSelf, kA, kNew}));
  EXPECT_EQ(list_->record().voters.size(), 2u);
  // Both lists must hold what is committed until enough sentinels have saved the new one.
  list_->produced(200, now_);
  EXPECT_EQ(ack(kNew, 200), 100);
  save(1);
  EXPECT_EQ(list_->record().version, 0u);
  save(2);
  EXPECT_EQ(list_->record().version, 1u);
  EXPECT_EQ(list_->committed(), 200);
}

// After a standstill of this primary, what it knows is old.
TEST_F(VoterListTest, AReplicaThatWasNotHeardLatelyDoesNot) {
  begin({kSelf, kA});
  ack(kA, 100);
  list_->attached(kNew, now_);
  ack(kNew, 100);
  look(Seconds(4));
  EXPECT_EQ(list_->published().version, 0u);
}

TEST_F(VoterListTest, AVoterWhoseLinkClosesIsDroppedUnlessItIsSoonBack) {
  begin({kSelf, kA, kB});
  ack(kA, 100);
  list_->detached(kB, now_);
  look(Millis(50));
  list_->attached(kB, now_);
  look(Millis(80));
  EXPECT_EQ(list_->published().version, 0u);
  list_->detached(kB, now_);
  look(Millis(100));
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kA}));
}

// Else a second crash soon after a failover would leave too few.
TEST_F(VoterListTest, AVoterThatDoesNotFollowTheNewPrimaryIsSoonDropped) {
  list_.emplace(GroupRecord{7, 0, {kSelf, kA, kB}, kKeepers}, kSelf, 100, false, now_);
  list_->attached(kA, now_);
  ack(kA, 100);
  look(Millis(999));
  EXPECT_EQ(list_->published().version, 0u);
  look(Millis(1));
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kA}));
}

TEST_F(VoterListTest, ASilentVoterIsDroppedSoonerIfAWriteWaitsForIt) {
  begin({kSelf, kA}, true);
  list_->own_log(100);
  ack(kA, 100);
  look(Seconds(9));
  EXPECT_EQ(list_->published().version, 0u);
  list_->produced(200, now_);
  list_->own_log(200);
  look(Millis(999));
  EXPECT_EQ(list_->published().version, 0u);
  look(Millis(1));
  EXPECT_EQ(list_->published().voters, std::vector{kSelf});
  EXPECT_EQ(list_->state(), State::waiting);
  EXPECT_EQ(list_->missing(), Missing::keepers);
  save();
  EXPECT_EQ(list_->committed(), 200);
  EXPECT_EQ(list_->state(), State::alone);
}

TEST_F(VoterListTest, OfTwoLostVotersTheOneThatIsBehindIsDroppedFirst) {
  for (const RunId& ahead : {kA, kB}) {
    const RunId& behind = ahead == kA ? kB : kA;
    begin({kSelf, kA, kB}, true);
    list_->own_log(200);
    ack(kA, 100);
    ack(kB, 100);
    list_->produced(200, now_);
    ASSERT_EQ(ack(ahead, 200), 200);
    list_->detached(kA, now_);
    list_->detached(kB, now_);
    look(Millis(100));
    EXPECT_FALSE(list_->published().has_voter(behind));
    save();
    save();
    EXPECT_EQ(list_->record().voters, std::vector{kSelf});
  }
}

TEST_F(VoterListTest, AloneItNeedsItsOwnDisk) {
  begin({kSelf, kA});
  ack(kA, 100);
  list_->detached(kA, now_);
  look(Millis(100));
  EXPECT_FALSE(list_->must_keep_own_copy()) << "there is no log";
  list_->produced(200, now_);
  look(Seconds(1));
  EXPECT_EQ(list_->missing(), Missing::log);
  list_->own_log(150);
  look();
  EXPECT_TRUE(list_->must_keep_own_copy());
  EXPECT_EQ(list_->published().version, 0u);
  list_->own_copy_kept(true);
  look();
  save();
  EXPECT_EQ(list_->committed(), 150);
  list_->own_log(200);
  EXPECT_EQ(look(), 200);
  EXPECT_FALSE(list_->stalled());
}

TEST_F(VoterListTest, WritesAreGivenUpAfterASecondWithoutProgress) {
  begin({kSelf, kA, kB});
  list_->produced(200, now_);
  look(Millis(999));
  EXPECT_FALSE(list_->stalled());
  EXPECT_LE(list_->deadline(), now_ + Millis(1));
  look(Millis(1));
  EXPECT_TRUE(list_->stalled());
  EXPECT_EQ(list_->missing(), Missing::voters);
  ack(kB, 199);
  EXPECT_TRUE(list_->stalled());
  ack(kB, 200);
  EXPECT_FALSE(list_->stalled());
}

// With the data in memory, what comes back after a crash is another copy: the group of two serves again with that one.
TEST_F(VoterListTest, AGroupOfTwoWithoutLogsServesAgainWithANewCopy) {
  begin({kSelf, kA});
  list_->detached(kA, now_);
  look(Seconds(2));
  list_->attached(kNew, now_);
  ack(kNew, 100);
  look(Seconds(1));
  ack(kNew, 100);
  look(Seconds(1));
  ASSERT_EQ(list_->published().voters, (std::vector{kSelf, kA, kNew}));
  save();
  EXPECT_EQ(list_->committed(), 100);
  look();
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kNew}));
}

// Two processes without logs restart before they have the marker: their data is here, and what they are now is new.
TEST_F(VoterListTest, AGroupWhoseOtherVotersAreAllGoneServesAgainWithNewCopies) {
  const RunId other = id('5');
  begin({kSelf, kA, kB});
  for (const RunId& gone : {kA, kB}) list_->detached(gone, now_);
  for (const RunId& fresh : {kNew, other}) {
    list_->attached(fresh, now_);
    ack(fresh, 100);
  }
  for (int i = 0; i < 3; ++i) {
    look(Seconds(1));
    for (const RunId& fresh : {kNew, other}) ack(fresh, 100);
  }
  EXPECT_EQ(list_->committed(), 0);
  EXPECT_EQ(list_->published().voters, (std::vector{kSelf, kNew, other}));
  save();
  EXPECT_EQ(list_->committed(), 100);
  EXPECT_EQ(list_->state(), State::on);
}

TEST_F(VoterListTest, ItGoesOnAloneIfAllLinksBreakBeforeTheMarkerIsAnywhere) {
  begin({kSelf, kA, kB}, true);
  list_->own_log(100);
  for (const RunId& gone : {kA, kB}) list_->detached(gone, now_);
  for (int i = 0; i < 3; ++i) look(Seconds(1));
  EXPECT_EQ(list_->published().voters, std::vector{kSelf});
  save();
  EXPECT_EQ(list_->committed(), 100);
}

TEST_F(VoterListTest, AloneItKeepsItsNameWhileItsLogTakesNoMore) {
  begin({kSelf}, true);
  list_->own_log(100);
  look();
  list_->produced(200, now_);
  list_->own_log(std::nullopt);
  for (int i = 0; i < 3; ++i) look(Seconds(1));
  EXPECT_TRUE(list_->stalled());
  EXPECT_TRUE(list_->must_keep_own_copy());
}

TEST_F(VoterListTest, KeepersChangeOneAtATime) {
  begin({kSelf, kA});
  ack(kA, 100);
  list_->saved(0, id('d'));
  list_->forget_keeper(kKeepers[2], now_);
  look();
  EXPECT_EQ(list_->published().keepers, (std::vector{id('a'), id('b')}));
  save();
  EXPECT_EQ(list_->published().keepers, (std::vector{id('a'), id('b'), id('d')}));
  EXPECT_EQ(list_->record().keepers, (std::vector{id('a'), id('b')}));
}

TEST_F(VoterListTest, AKeeperThatHasReturnedLeavesAgainOnlyOnceItIsSilent) {
  begin({kSelf, kA});
  ack(kA, 100);
  const auto stays_when_forgotten_at = [&](Instant time) {
    list_->forget_keeper(kKeepers[2], time);
    look();
    return list_->published().has_keeper(kKeepers[2]);
  };
  list_->keeper_heard(kKeepers[2], now_);
  ASSERT_FALSE(stays_when_forgotten_at(now_));
  save();
  save(3);
  save(3);
  ASSERT_EQ(list_->record().keepers, kKeepers);
  EXPECT_TRUE(stays_when_forgotten_at(now_));
  EXPECT_FALSE(stays_when_forgotten_at(now_ + VoterList::kKeeperSilence));
}

TEST_F(VoterListTest, AnOfferExpiresWhenAnotherKeeperJoins) {
  begin({kSelf, kA});
  ack(kA, 100);
  list_->saved(0, id('d'));
  list_->saved(0, id('e'));
  look();
  list_->saved(0, id('e'));  // a late report of the previous version
  save(3);
  EXPECT_EQ(list_->published().keepers, (std::vector{id('a'), id('b'), id('c'), id('d')}));
  list_->saved(1, id('e'));
  look();
  EXPECT_TRUE(list_->published().has_keeper(id('e')));
}

}  // namespace
}  // namespace holdfast::node
