#include "node/role/isolation_guard.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/unit/node/replication/test_util.h"

namespace holdfast::node {
namespace {

const Endpoint kNode{"10.0.0.1", 6379}, kOther{"10.0.0.2", 6379};
constexpr Seconds kAllowedSilence{5};
constexpr Millis kStep{100};

// Links to sentinels are 1, 2, 3 ..., to replicas 101, 102 ...; each is heard in every step while it is in `alive_`.
class IsolationGuardTest : public testing::Test {
 protected:
  IsolationGuardTest() { guard_.watch(kAllowedSilence, now_); }

  void hello(uint64_t link, const Endpoint& primary = kNode, uint64_t epoch = 1) {
    const Hello hello{.sentinel = {"10.0.1." + std::to_string(link), 26379},
                      .run_id = id_of(static_cast<char>('0' + link)),
                      .current_epoch = epoch,
                      .primary_name = "g",
                      .primary = primary,
                      .config_epoch = epoch};
    heard_[link] = now_;
    guard_.hello(hello, {link, now_}, false, now_);
  }

  void sentinels(uint64_t count) {
    for (uint64_t link = 1; link <= count; ++link) hello(link);
  }

  void look() {
    std::vector<IsolationGuard::Sign> sentinels, replicas;
    for (const auto& [link, heard] : heard_) (link < 100 ? sentinels : replicas).push_back({link, heard});
    guard_.look(sentinels, replicas, now_);
  }

  void pass(Nanos time, const std::vector<uint64_t>& alive) {
    for (const Instant end = now_ + time; now_ < end;) {
      now_ += kStep;
      for (const uint64_t link : alive) heard_[link] = now_;
      look();
    }
  }

  IsolationGuard guard_;
  Instant now_{Seconds(1000)};
  std::map<uint64_t, Instant> heard_;
};

TEST_F(IsolationGuardTest, RefusesOnceAMajorityAndAllReplicasAreSilent) {
  sentinels(3);
  pass(Seconds(20), {1, 2, 3, 101});
  EXPECT_EQ(guard_.good_until(), now_ + kAllowedSilence);
  pass(kAllowedSilence - kStep, {1});
  EXPECT_FALSE(guard_.refusing());
  pass(kStep, {1});
  EXPECT_TRUE(guard_.refusing());
  EXPECT_EQ(guard_.good_until(), Instant::min());
  const auto report = guard_.report(now_);
  EXPECT_EQ(report.cause, IsolationGuard::Cause::silence);
  EXPECT_EQ(report.heard, 1U);
  EXPECT_EQ(report.sentinels, 3U);
}

TEST_F(IsolationGuardTest, OnlyAMajorityCanExcuseAStandstill) {
  sentinels(3);
  const auto stand_still = [this](std::string_view excusing) {
    now_ += 2 * kAllowedSilence;
    for (const char digit : excusing) guard_.excuse({id_of(digit), pulse_stamp(now_ - kStep)}, now_);
    guard_.excuse({id_of('3'), pulse_stamp(now_ + kStep)}, now_);  // this node never gave that stamp
    pass(kStep, {1, 2, 3, 101});
    return guard_.refusing();
  };
  EXPECT_FALSE(stand_still("12"));
  EXPECT_TRUE(stand_still("19"));
}

TEST_F(IsolationGuardTest, RepliesOfBusyDoNotEndAStandstill) {
  sentinels(1);
  for (const Instant end = now_ + kAllowedSilence; now_ <= end; now_ += kStep) {
    guard_.look(std::vector<IsolationGuard::Sign>{{1, now_}}, {}, now_, false);
  }
  EXPECT_TRUE(guard_.refusing());
}

TEST_F(IsolationGuardTest, OneReplicaOrAMajorityIsEnough) {
  sentinels(5);
  pass(Seconds(10), {101});
  EXPECT_FALSE(guard_.refusing());
  pass(Seconds(10), {2, 3, 5});
  EXPECT_FALSE(guard_.refusing());
  pass(Seconds(10), {2, 3});
  EXPECT_TRUE(guard_.refusing());
}

TEST_F(IsolationGuardTest, NothingIsRefusedWhereNobodyWatches) {
  pass(Seconds(60), {});
  EXPECT_FALSE(guard_.refusing());
  EXPECT_EQ(guard_.good_until(), Instant::max());
  guard_.watch(Nanos(0), now_);
  sentinels(3);
  pass(Seconds(60), {});
  EXPECT_EQ(guard_.good_until(), Instant::max()) << "switched off";
}

TEST_F(IsolationGuardTest, KnowsItsSentinelsFromTheTimeBeforeItWasAPrimary) {
  guard_.watch(Nanos(0), now_);
  sentinels(3);
  now_ += Seconds(20);
  guard_.watch(kAllowedSilence, now_);
  pass(kAllowedSilence - kStep, {});
  EXPECT_FALSE(guard_.refusing()) << "the silence counts from here";
  pass(kStep, {});
  EXPECT_TRUE(guard_.refusing());
}

TEST_F(IsolationGuardTest, AnotherPatienceDoesNotEndARefusal) {
  sentinels(3);
  pass(Seconds(6), {});
  guard_.watch(Seconds(8), now_);
  EXPECT_TRUE(guard_.refusing());
  guard_.watch(Nanos(0), now_);
  EXPECT_FALSE(guard_.refusing());
}

TEST_F(IsolationGuardTest, AProcessThatStoodStillDoesNotTrustTheSignsThatItFinds) {
  sentinels(3);
  pass(Seconds(2), {1, 2, 3, 101});
  now_ += kAllowedSilence - kStep;
  for (auto& [link, heard] : heard_) heard = now_ - kStep;
  look();
  EXPECT_FALSE(guard_.refusing()) << "shorter: their signs were only not read";
  now_ += kAllowedSilence;
  for (auto& [link, heard] : heard_) heard = now_;
  look();
  EXPECT_TRUE(guard_.refusing());
  EXPECT_EQ(guard_.report(now_).cause, IsolationGuard::Cause::standstill);
  sentinels(3);
  EXPECT_TRUE(guard_.refusing()) << "hellos that may have waited in the sockets";
  pass(IsolationGuard::kApart, {1, 2, 3});
  sentinels(2);
  EXPECT_FALSE(guard_.refusing());
}

TEST_F(IsolationGuardTest, EndsWhenAMajorityStillNamesThisNode) {
  sentinels(3);
  pass(Seconds(10), {1});
  hello(1);
  pass(Seconds(2), {1, 2, 3});
  EXPECT_TRUE(guard_.refusing()) << "contact alone does not say who the primary is";
  hello(1), hello(2), hello(3, kOther, 2);
  pass(Seconds(2), {1, 2, 3});
  EXPECT_TRUE(guard_.refusing());
  hello(2);
  EXPECT_FALSE(guard_.refusing()) << "of the first and the second";
  EXPECT_GT(guard_.report(now_).total, Seconds(8));
}

TEST_F(IsolationGuardTest, AReplacedPrimaryIsNotVouchedFor) {
  sentinels(3);
  pass(Seconds(10), {1});
  for (int i = 0; i < 10; ++i) {
    hello(1), hello(2, kOther, 2), hello(3, kOther, 2);
    pass(Seconds(2), {1, 2, 3, 101});  // the replica has not been told yet
    EXPECT_TRUE(guard_.refusing()) << i;
  }
}

TEST_F(IsolationGuardTest, BytesOfBeforeTheCutDoNotVouch) {
  sentinels(3);
  pass(Seconds(10), {});
  hello(2), hello(3);  // sent again by the kernels of those that have closed these connections
  pass(Seconds(1), {});
  heard_.erase(2), heard_.erase(3);
  pass(Seconds(10), {});
  hello(2), hello(3);
  EXPECT_TRUE(guard_.refusing()) << "the first word counts no more after such a silence";
}

TEST_F(IsolationGuardTest, ASilenceThatNobodyLookedAtCounts) {
  sentinels(3);
  pass(Seconds(10), {});
  hello(1), hello(2);  // the first word of both
  now_ += kAllowedSilence - kStep;
  look();
  now_ += kAllowedSilence - kStep;  // never still for long enough itself
  hello(1), hello(2);
  EXPECT_TRUE(guard_.refusing());
}

TEST_F(IsolationGuardTest, AReplicaThatIsBackVouchesWhereSentinelsAreGone) {
  sentinels(3);
  pass(Seconds(10), {101});
  pass(Seconds(10), {});
  EXPECT_TRUE(guard_.refusing());
  pass(Millis(500), {101});
  EXPECT_TRUE(guard_.refusing());
  pass(Seconds(1), {101});
  EXPECT_FALSE(guard_.refusing());
}

TEST_F(IsolationGuardTest, ForgetsSentinelsThatAreGoneWhileOthersAreHeard) {
  sentinels(5);
  pass(Seconds(50), {1, 2, 101});
  EXPECT_EQ(guard_.report(now_).sentinels, 5U);
  pass(Seconds(20), {1, 2, 101});
  EXPECT_EQ(guard_.report(now_).sentinels, 2U);
  pass(Seconds(100), {1, 2});
  EXPECT_FALSE(guard_.refusing());
  pass(Seconds(200), {1});
  EXPECT_TRUE(guard_.refusing());
  EXPECT_EQ(guard_.report(now_).sentinels, 2U) << "cut off, it forgets nobody";
}

TEST_F(IsolationGuardTest, ASentinelAtTheAddressOfAnotherTakesItsPlace) {
  sentinels(3);
  const Hello replaced{.sentinel = {"10.0.1.3", 26379}, .run_id = id_of('a'), .primary_name = "g", .primary = kNode};
  guard_.hello(replaced, {4, now_}, true, now_);
  EXPECT_EQ(guard_.report(now_).sentinels, 3U);
}

}  // namespace
}  // namespace holdfast::node
