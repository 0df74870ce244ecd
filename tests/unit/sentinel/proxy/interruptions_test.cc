#include "sentinel/proxy/core/interruptions.h"

#include <gtest/gtest.h>

#include <optional>

#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {
namespace {

TEST(Interruptions, AClientThatIsResumedTwiceInOneInterruptionCountsOnce) {
  Interruptions interruptions;
  Instant now;
  std::optional<Instant> previous;
  const auto interrupt = [&] {
    interruptions.client_waits(now);
    now += Millis(100);
    interruptions.client_resumed(Millis(100), 1, previous, now);
    previous = now;
  };
  const auto summary = [&] {
    now += Interruptions::kQuiet;
    return interruptions.take_finished(now).value_or(Interruption()).text();
  };
  interrupt();
  interrupt();
  EXPECT_EQ(summary(), "1 client waited up to 0.10 s, and 2 replies came from receipts. No client was disconnected.");
  interrupt();
  EXPECT_EQ(summary(), "1 client waited up to 0.10 s, and 1 reply came from receipts. No client was disconnected.");
}

TEST(Interruptions, ClientsThatGaveUpAreReportedEvenIfNoneWasResumed) {
  Interruptions interruptions;
  const Instant now;
  interruptions.client_gave_up(Seconds(3), now);
  interruptions.client_gave_up(Seconds(1), now);
  EXPECT_EQ(interruptions.take_finished(now + Interruptions::kQuiet).value_or(Interruption()).text(),
            "2 clients gave up after up to 3.00 s; a retry may apply a write twice. No client was disconnected.");
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
