#include "node/role/write_recovery.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using Phase = WriteRecovery::Phase;
using Answer = WriteRecovery::Answer;

constexpr Millis kRecoveryTimeout{3000};
const Endpoint kA{"10.0.0.2", 6379}, kB{"10.0.0.3", 6379};

Instant at(int ms) { return Instant{} + Millis(ms); }

WriteRecovery begun(std::vector<Endpoint> replicas, int64_t offset) {
  WriteRecovery recovery;
  recovery.begin(std::move(replicas), offset, kRecoveryTimeout, at(0));
  return recovery;
}

TEST(WriteRecovery, EndsAsSoonAsAllReplicasHaveSaidThatTheyHaveNoMore) {
  WriteRecovery recovery = begun({kA, kB}, 1000);
  EXPECT_EQ(recovery.asked(kA, true, 1000, at(10)), Answer::later);
  EXPECT_EQ(recovery.phase(), Phase::waiting);
  EXPECT_EQ(recovery.asked(kA, true, 1000, at(60)), Answer::later) << "one replica counts once";
  EXPECT_EQ(recovery.phase(), Phase::waiting);
  EXPECT_EQ(recovery.asked(kB, true, 900, at(70)), Answer::later);
  EXPECT_EQ(recovery.phase(), Phase::off);
}

TEST(WriteRecovery, TakesTheDataOfTheReplicaThatHasTheMost) {
  WriteRecovery recovery = begun({kA, kB}, 1000);
  EXPECT_EQ(recovery.asked(kA, true, 5000, at(10)), Answer::later);
  EXPECT_EQ(recovery.asked(kB, true, 4000, at(20)), Answer::later);
  EXPECT_EQ(recovery.phase(), Phase::summoning);
  EXPECT_EQ(recovery.asked(kB, true, 4000, at(70)), Answer::later);
  EXPECT_EQ(recovery.asked(kA, true, 5000, at(80)), Answer::go_on);
  EXPECT_EQ(recovery.source(), kA);
  recovery.poll(4999, true, at(90));
  EXPECT_EQ(recovery.phase(), Phase::taking_back);
  recovery.poll(5000, false, at(95));
  EXPECT_EQ(recovery.phase(), Phase::taking_back) << "the offset of a payload counts once it is loaded";
  recovery.poll(5000, true, at(100));
  EXPECT_EQ(recovery.phase(), Phase::off);
  EXPECT_FALSE(recovery.missed());
}

TEST(WriteRecovery, PrefersHoldfastUnlessAnotherServerHasMore) {
  const auto source = [](int64_t offset_of_redis) {
    WriteRecovery recovery = begun({kA, kB}, 1000);
    recovery.asked(kA, true, offset_of_redis, at(10), false);
    recovery.asked(kB, true, 5000, at(20), true);
    return recovery.source();
  };
  EXPECT_EQ(source(5000), kB);
  EXPECT_EQ(source(5001), kA);
}

TEST(WriteRecovery, TheLastToComeNeedNotComeAgain) {
  WriteRecovery recovery = begun({kA, kB}, -1);
  EXPECT_EQ(recovery.asked(kA, true, 0, at(10)), Answer::later);
  EXPECT_EQ(recovery.asked(kB, true, 7, at(20)), Answer::go_on);
}

TEST(WriteRecovery, WaitsNoLongerThanItsPatience) {
  WriteRecovery recovery = begun({kA, kB, {"10.0.0.4", 6379}}, 1000);
  EXPECT_EQ(recovery.asked(kA, true, 1500, at(10)), Answer::later);
  recovery.poll(1000, false, at(2999));
  EXPECT_EQ(recovery.phase(), Phase::waiting);
  EXPECT_EQ(recovery.deadline(), at(3000));
  recovery.poll(1000, false, at(3000));
  EXPECT_EQ(recovery.phase(), Phase::summoning) << "those that came are enough";
  recovery.poll(1000, false, at(6000));
  EXPECT_EQ(recovery.phase(), Phase::off);
  EXPECT_TRUE(recovery.missed());
}

TEST(WriteRecovery, TriesTheNextReplicaIfOneHandsNothingOver) {
  WriteRecovery recovery = begun({kA, kB}, 1000);
  (void)recovery.asked(kB, true, 1200, at(5));
  EXPECT_EQ(recovery.asked(kA, true, 1500, at(10)), Answer::go_on);
  recovery.poll(1000, true, at(2000));
  recovery.poll(1100, false, at(4999));
  EXPECT_EQ(recovery.phase(), Phase::taking_back) << "patience counts from the last progress";
  recovery.poll(1100, false, at(5000));
  EXPECT_EQ(recovery.phase(), Phase::summoning);
  EXPECT_EQ(recovery.asked(kA, true, 1500, at(5010)), Answer::later) << "it was given up";
  EXPECT_EQ(recovery.asked(kB, true, 1200, at(5020)), Answer::go_on);
  recovery.poll(1200, true, at(5030));
  EXPECT_EQ(recovery.phase(), Phase::off);
  EXPECT_TRUE(recovery.missed());
}

TEST(WriteRecovery, ANewReplicaIsNoneOfThoseThatThereWere) {
  WriteRecovery recovery = begun({kA}, 1000);
  EXPECT_EQ(recovery.asked(kB, false, -1, at(10)), Answer::later);
  EXPECT_EQ(recovery.phase(), Phase::waiting);
  EXPECT_EQ(recovery.asked(kA, true, 2000, at(20)), Answer::go_on);
}

TEST(WriteRecovery, ASourceWhoseLinkWasLostIsLinkedAgain) {
  WriteRecovery recovery = begun({kA}, 1000);
  EXPECT_EQ(recovery.asked(kA, true, 2000, at(10)), Answer::go_on);
  recovery.poll(1500, false, at(500));
  EXPECT_EQ(recovery.asked(kA, true, 2000, at(600)), Answer::go_on);
}

TEST(WriteRecovery, DataOfAnotherHistoryIsNotTaken) {
  WriteRecovery recovery = begun({kA}, -1);
  EXPECT_EQ(recovery.asked(kA, false, 5000, at(10)), Answer::later);
  EXPECT_EQ(recovery.phase(), Phase::off);
}

const RunId kOld = *RunId::parse(std::string(40, 'a')), kNew = *RunId::parse(std::string(40, 'b')),
            kNewest = *RunId::parse(std::string(40, 'c'));

}  // namespace
}  // namespace holdfast::node
