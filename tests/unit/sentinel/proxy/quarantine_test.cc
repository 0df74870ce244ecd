#include "sentinel/proxy/core/quarantine.h"

#include <gtest/gtest.h>

#include "common/link/wire.h"

namespace holdfast::sentinel::proxy {
namespace {

class Quarantined : public ::testing::Test {
 protected:
  using Requests = std::vector<link::Fingerprint>;

  static RunId history(char digit) { return RunId::parse(std::string(RunId::kLength, digit)).value_or(RunId()); }
  void run(link::Fingerprint request, Seconds duration, bool ended, char primary = 'a') {
    const link::RunningNotice notice{.tag = 7, .position = request, .duration = duration, .ended = ended};
    quarantine.suspect(notice, request, history(primary));
    quarantine.take_notice(notice, Seconds(15), now);
  }
  Requests after(int seconds, char primary) { return quarantine.enforce(history(primary), now += Seconds(seconds)); }

  Instant now;
  Quarantine quarantine;
};

TEST_F(Quarantined, SuccessorsRejectARunningRequestForAMinute) {
  run(1, Seconds(14), false);
  EXPECT_EQ(after(0, 'a'), Requests());
  EXPECT_EQ(after(30, 'b'), Requests{1});
  EXPECT_EQ(after(59, 'c'), Requests{1});
  EXPECT_EQ(after(1, 'c'), Requests());
}

TEST_F(Quarantined, AShortRequestCountsOnlyIfItWasRunningAtTwoFailovers) {
  run(1, Seconds(1), false);
  EXPECT_EQ(after(1, 'b'), Requests());
  run(1, Seconds(1), false, 'b');
  EXPECT_EQ(after(1, 'b'), Requests());
  EXPECT_FALSE(after(1, 'c').empty());
}

TEST_F(Quarantined, ARequestThatEndedCountsOnlyIfItWasLongAndRecent) {
  run(1, Seconds(14), true);
  now += Seconds(20);
  run(2, Seconds(14), true);
  run(3, Seconds(6), true);
  EXPECT_EQ(after(1, 'b'), Requests{2});
}

TEST_F(Quarantined, ARequestIsForgottenIfNoFailoverFollows) {
  run(1, Seconds(14), false);
  EXPECT_EQ(after(75, 'b'), Requests());
}

TEST_F(Quarantined, TheListIsBoundedAndRequestsThatEndTakeNoRoom) {
  run(0, Seconds(14), false);
  for (uint64_t i = 1; i < 100; ++i) run(i, Seconds(1), true, 'b');
  EXPECT_EQ(after(0, 'b'), Requests{0});
  for (uint64_t i = 1; i < 100; ++i) run(i, Seconds(14), false, 'b');
  EXPECT_EQ(after(0, 'c').size(), link::ChunkHead::kMaxQuarantined);
}

TEST(Fingerprint, DependsOnlyOnTheArgumentsOrTheTransaction) {
  using link::fingerprint_at;
  EXPECT_EQ(fingerprint_at("PING\n\nKEYS a\n", 6), fingerprint_at("*2\r\n$4\r\nKEYS\r\n$1\r\na\r\n", 0));
  EXPECT_NE(fingerprint_at("DEL ab c\n", 0), fingerprint_at("DEL a bc\n", 0));
  EXPECT_EQ(fingerprint_at("PING\nMULTI\nKEYS a\nEXEC\n", 18), fingerprint_at("MULTI\nKEYS a\nEXEC\n", 13));
  EXPECT_NE(fingerprint_at("MULTI\nKEYS b\nEXEC\n", 13), fingerprint_at("MULTI\nKEYS a\nEXEC\n", 13));
  EXPECT_FALSE(fingerprint_at("PING\nPING\n", 2));
  EXPECT_FALSE(fingerprint_at("PING\nPI", 5));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
