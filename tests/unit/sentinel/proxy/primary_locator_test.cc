#include "sentinel/proxy/core/primary_locator.h"

#include <gtest/gtest.h>

namespace holdfast::sentinel::proxy {
namespace {

const Endpoint kA{"10.0.0.1", 6379}, kB{"10.0.0.2", 6379};
const std::vector<Endpoint> kSentinels{{"10.0.0.1", 26379}, {"10.0.0.2", 26379}, {"10.0.0.3", 26379}};

PrimaryLocator::Report report_of(size_t sentinel, uint64_t epoch, const Endpoint& primary) {
  PrimaryLocator::Report report{std::to_string(sentinel), epoch, primary};
  for (size_t i = 0; i < kSentinels.size(); ++i) {
    if (i != sentinel) report.others[kSentinels[i]] = std::to_string(i);
  }
  return report;
}

class Locator : public ::testing::Test {
 protected:
  bool hear(size_t sentinel, uint64_t epoch, const Endpoint& primary) {
    return locator.heard(kSentinels[sentinel], report_of(sentinel, epoch, primary), now);
  }
  PrimaryLocator locator{kSentinels};
  Instant now;
};

TEST_F(Locator, FollowsTheHighestEpochEvenIfOneSentinelReportsIt) {
  EXPECT_TRUE(hear(0, 1, kA));
  EXPECT_FALSE(hear(1, 1, kA));
  EXPECT_TRUE(hear(2, 2, kB));
  now += Seconds(60);
  EXPECT_FALSE(hear(0, 1, kA));
  EXPECT_EQ(locator.primary(), kB);
}

TEST_F(Locator, GoesBackOnlyWhenAMajorityHasInsistedForAWhile) {
  hear(2, 2, kB);
  locator.lost(kSentinels[2]);
  EXPECT_FALSE(hear(0, 1, kA));
  EXPECT_FALSE(hear(1, 1, kA)) << "they may not have heard of the failover yet";
  locator.lost(kSentinels[1]);
  now += PrimaryLocator::kPatience;
  EXPECT_FALSE(hear(0, 1, kA)) << "one of three";
  EXPECT_TRUE(hear(1, 1, kA));
}

TEST_F(Locator, GoesBackAtOnceWhenAllSentinelsHaveLostTheirState) {
  for (size_t i = 0; i < 3; ++i) hear(i, 7, kB);
  EXPECT_FALSE(hear(0, 0, kA) || hear(1, 0, kA));
  EXPECT_TRUE(hear(2, 0, kA));
}

TEST_F(Locator, ASentinelWithTwoAddressesVotesOnce) {
  hear(2, 2, kB);
  locator.lost(kSentinels[2]);
  hear(0, 1, kA);
  now += PrimaryLocator::kPatience;
  EXPECT_FALSE(locator.heard(kSentinels[1], report_of(0, 1, kA), now));
}

TEST_F(Locator, LearnsSentinelsButIgnoresAStrangerAtTheirAddress) {
  locator = PrimaryLocator({kSentinels[0]});
  hear(0, 1, kA);
  EXPECT_EQ(locator.sentinels(), kSentinels);
  EXPECT_FALSE(locator.heard(kSentinels[1], {"stranger", 9, kB}, now));
  EXPECT_TRUE(hear(2, 2, kB));
  now += PrimaryLocator::kForgetAfter + Seconds(1);
  locator.heard(kSentinels[0], {"0", 2, kB}, now);
  EXPECT_EQ(locator.sentinels(), (std::vector{kSentinels[0], kSentinels[2]}));
}

TEST_F(Locator, LearnsABoundedNumberOfSentinels) {
  PrimaryLocator::Report report{"0", 1, kA};
  for (uint16_t port = 1; port < 500; ++port) report.others[{"10.0.1.1", port}] = fmt::format("s{}", port);
  locator.heard(kSentinels[0], report, now);
  EXPECT_EQ(locator.sentinels().size(), kSentinels.size() + PrimaryLocator::kMaxLearned);
}

TEST_F(Locator, OnlyAMajorityConfirmsAnOutage) {
  const auto hear_down = [&](size_t sentinel) {
    PrimaryLocator::Report report = report_of(sentinel, 1, kA);
    report.primary_down = true;
    locator.heard(kSentinels[sentinel], report, now);
  };
  EXPECT_FALSE(locator.confirms_outage());
  hear_down(0);
  EXPECT_FALSE(locator.confirms_outage());
  hear(1, 1, kA);
  EXPECT_FALSE(locator.confirms_outage());
  hear_down(2);
  EXPECT_TRUE(locator.confirms_outage());
  locator.lost(kSentinels[2]);
  EXPECT_FALSE(locator.confirms_outage());
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
