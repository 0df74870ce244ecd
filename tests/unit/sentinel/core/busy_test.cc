#include <gtest/gtest.h>

#include <algorithm>

#include "common/hello/pulse.h"
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

// The nodes' clocks equal the sentinel's. Down-after is one second.
struct BusyHarness : Harness {
  explicit BusyHarness(PersistentState state = usual_state()) : Harness(std::move(state)) {
    script_usual(*this);
    for (const Endpoint& node : {kPrimary, kReplica1}) {
      server(node).more = "pulse_links:0\r\n";
      server(node).pulse = [this] {
        return Reply::status(pulse_text({pulse_stamp(now), command, "10.0.0.7:1", progress}));
      };
    }
    start();
    run_for(3s);
  }
  void keep_busy(Nanos time, const Endpoint& node = kPrimary) {
    command = "KEYS";
    server(node).silent = true;
    run_for(time);
  }
  size_t pulses(const Endpoint& node = kPrimary) { return server(node).count(Request::Kind::pulse); }
  Instant excused() { return Instant(Millis(std::stoll(server(kPrimary).last(Request::Kind::pulse)->text))); }

  std::string command;
  uint64_t progress = 0;
};

TEST(BusyNodes, AreAskedRarelyAndOnlyIfTheyOfferIt) {
  BusyHarness harness;
  harness.run_for(60s);
  EXPECT_EQ(harness.pulses(), 8u);
  EXPECT_EQ(harness.pulses(kReplica2), 0u);
}

TEST(BusyNodes, StayUpAndKeepTheirConnections) {
  BusyHarness harness;
  const size_t before = harness.connects.size();
  harness.keep_busy(14s);
  EXPECT_EQ(harness.times_noticed("+busy master mymaster 10.0.0.1 6379 #KEYS from 10.0.0.7:1"), 1u);
  harness.command.clear();
  harness.run_for(300ms);  // the command has ended, and the replies are still to be sent
  harness.wake(kPrimary);
  harness.run_for(2s);
  EXPECT_EQ(harness.times_noticed("-busy master"), 1u);
  EXPECT_FALSE(harness.noticed("+sdown"));
  EXPECT_EQ(harness.connects.size(), before);
}

TEST(BusyNodes, AreDownAtTheTimeoutAndExcusedNoLonger) {
  BusyHarness harness;
  const Instant began = harness.now;
  harness.keep_busy(5s);
  EXPECT_GE(harness.excused(), harness.now - 100ms);
  harness.run_for(9900ms);
  EXPECT_FALSE(harness.noticed("+sdown"));
  EXPECT_LE(harness.excused(), began + 14100ms);
  harness.run_for(300ms);
  EXPECT_TRUE(harness.noticed("+switch-master"));
}

TEST(BusyNodes, HaveTheWholeTimeoutForEachRequest) {
  BusyHarness harness;
  for (int request = 0; request < 4; ++request) {
    ++harness.progress;
    harness.keep_busy(13s);
    EXPECT_GE(harness.excused(), harness.now - 100ms);
  }
  EXPECT_FALSE(harness.noticed("+sdown"));
  harness.run_for(2200ms);
  EXPECT_TRUE(harness.noticed("+sdown master"));
}

TEST(BusyNodes, AreDownOnceTheyStopWorking) {
  BusyHarness harness;
  harness.keep_busy(5s);
  harness.command.clear();
  harness.run_for(1s);
  EXPECT_TRUE(harness.noticed("+sdown master"));
}

TEST(BusyNodes, AreDownAsInRedisWithoutATimeout) {
  PersistentState state = usual_state();
  state.primaries[0].settings.busy_timeout = 0ms;
  BusyHarness harness(state);
  harness.keep_busy(1100ms);
  EXPECT_TRUE(harness.noticed("+sdown master"));
  EXPECT_EQ(harness.pulses(), 0u);
}

TEST(BusyNodes, AreDownIfTheirDiskFails) {
  BusyHarness harness;
  harness.command = "KEYS";
  harness.server(kPrimary).ping = Reply::error("MISCONF Errors writing to the AOF file");
  harness.run_for(1200ms);
  EXPECT_TRUE(harness.noticed("+sdown master"));
}

TEST(BusyNodes, HaveTheirScriptKilledJustBeforeTheTimeout) {
  BusyHarness harness;
  FakeServer& primary = harness.server(kPrimary);
  const Instant began = harness.now;
  harness.keep_busy(5s);
  primary.ping = Reply::error("BUSY Redis is busy running a script.");
  harness.wake(kPrimary);
  ASSERT_TRUE(harness.run_until([&] { return primary.count(Request::Kind::script_kill) > 0; }, 20s));
  EXPECT_GE(harness.now - began, 14s);
  primary.ping = Reply::status("PONG");
  harness.run_for(5s);
  EXPECT_FALSE(harness.noticed("+sdown"));
}

TEST(BusyNodes, DoNotHoldUpAFailoverAsReplicas) {
  PersistentState state = usual_state();
  state.primaries[0].settings.fast_down = true;
  BusyHarness harness(state);
  harness.keep_busy(3s, kReplica1);
  EXPECT_TRUE(harness.noticed("+busy slave"));
  harness.server(kReplica2).link_up = false;
  harness.kill(kPrimary);
  harness.run_for(300ms);
  EXPECT_TRUE(harness.server(kReplica2).is_primary);
}

TEST(BusyNodes, AreLeftAloneAfterARefusal) {
  BusyHarness harness;
  harness.server(kPrimary).pulse = [] { return Reply::error("NOPERM"); };
  harness.run_for(30s);
  EXPECT_EQ(harness.pulses(), 2u);
  EXPECT_FALSE(harness.noticed("+sdown"));
}

TEST(BusyNodes, CannotPutArbitraryTextIntoTheLog) {
  EXPECT_EQ(pulse_text({5ms, "GET", "a b\r\n"}), "PULSE 5 0 GET a?b??");
  EXPECT_EQ(parse_pulse("PULSE 5 0 G\x1b x").value_or(Pulse()).command, "G?");
  for (const char* text : {"", "OK", "PULSE", "PULSE -1", "PULSE 5 x GET", "PULSE 9223372036854775807"})
    EXPECT_FALSE(parse_pulse(text));
}

}  // namespace
}  // namespace holdfast::sentinel::test
