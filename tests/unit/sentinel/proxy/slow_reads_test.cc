#include "sentinel/proxy/core/slow_reads.h"

#include <gtest/gtest.h>

#include "sentinel/proxy/core/proxied_client.h"

namespace holdfast::sentinel::proxy {
namespace {

class SlowRead : public ::testing::Test {
 protected:
  SlowRead() { reads.add(notice, 42); }
  bool is_quarantined_after(Millis duration) {
    notice.duration = duration;
    reads.take_notice(notice, Seconds(10), now);
    return !reads.quarantined(Seconds(1), now).empty();
  }

  Instant now;
  link::RunningNotice notice{.tag = 7};
  SlowReads reads;
};

TEST_F(SlowRead, OthersMayRunItWhileItsClientWaitsUpToHalfOfTheBusyTimeout) {
  EXPECT_FALSE(is_quarantined_after(Seconds(4)));
  EXPECT_TRUE(is_quarantined_after(Seconds(5)));
}

TEST_F(SlowRead, ARetryIsRejectedUntilTheFirstAttemptEnds) {
  reads.abandoned(7);
  EXPECT_FALSE(is_quarantined_after(Millis(100)));
  EXPECT_TRUE(is_quarantined_after(Millis(500)));
  notice.ended = true;
  EXPECT_FALSE(is_quarantined_after(Millis(500)));
}

TEST_F(SlowRead, ACrashIsRememberedForAMinuteAmongManySlowReads) {
  notice.crashed = true;
  EXPECT_TRUE(is_quarantined_after(Millis(0)));
  for (uint64_t tag = 100; tag < 200; ++tag) reads.add({.tag = tag, .ended = true}, tag);
  EXPECT_EQ(reads.quarantined(Seconds(1), now + Seconds(59)).size(), 1U);
  EXPECT_TRUE(reads.quarantined(Seconds(1), now + SlowReads::kDuration).empty());
}

// Another program may have taken the node's address since its last status.
TEST(ReadOnlyClient, IsNeverRelayed) {
  for (const char* reply :
       {"-ERR unknown command 'PROXY'\r\n", "-ERR unknown subcommand\r\n", "-NOAUTH x\r\n", "-NOPROTO x\r\n"}) {
    ProxiedClient client{Instant()};
    client.make_read_only();
    client.take_input("SET k v\r\n", {});
    client.greet({.origin = "client"}, {});
    client.take_output(reply, {});
    EXPECT_EQ(client.state(), ProxiedClient::State::held);
    EXPECT_TRUE(client.to_node().empty());
  }
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
