// Streams whose groups leave entries pending or unread: who gets them, and what they cost.
#include <gtest/gtest.h>

#include "common/time/clock.h"
#include "node/engine/blocking.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

class StreamBacklog : public NodeTest {};

TEST_F(StreamBacklog, AWaitingClaimerGetsWhatAnotherTookSince) {
  run("XGROUP CREATE s g 0 MKSTREAM");
  auto& taker = connect();
  auto& claimer = connect();
  run(taker, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  run(claimer, "XREADGROUP GROUP g b BLOCK 0 CLAIM 1000 STREAMS s >");
  run("XADD s 1-1 f v");
  EXPECT_FALSE(taker.blocked);
  EXPECT_TRUE(claimer.blocked);
  EXPECT_EQ(process.alarm, clock.now() + Millis(1000));
  clock.advance(Millis(1000));
  node.blocking().end_overdue();
  EXPECT_EQ(shown(claimer.reply().buffer()), "*1|*2|$1|s|*1|*4|$3|1-1|*2|$1|f|$1|v|:1000|:1|");
}

TEST_F(StreamBacklog, AWaitingClaimerTakesNothingWhileWritesArePaused) {
  run("XADD s 1-1 a b");
  run("XGROUP CREATE s g 0");
  run("XREADGROUP GROUP g c STREAMS s >");
  auto& claimer = connect();
  run(claimer, "XREADGROUP GROUP g b BLOCK 0 CLAIM 1000 STREAMS s >");
  server.pause(server::Server::Pause::writes, clock.now() + Seconds(10));
  effects();
  clock.advance(Millis(1000));
  node.blocking().end_overdue();
  EXPECT_TRUE(claimer.blocked);
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(process.alarm, clock.now() + Millis(100));
  server.unpause();
  clock.advance(Millis(100));
  node.blocking().end_overdue();
  EXPECT_EQ(shown(claimer.reply().buffer()), "*1|*2|$1|s|*1|*4|$3|1-1|*2|$1|a|$1|b|:1100|:1|");
}

TEST_F(StreamBacklog, AWaitingClaimerWaitsOnIfTheOldestEntryIsGone) {
  run("XGROUP CREATE s g 0 MKSTREAM");
  for (const char* id : {"1-1", "2-1", "3-1"}) {
    run(fmt::format("XADD s {} a b", id));
    run("XREADGROUP GROUP g c STREAMS s >");
    clock.advance(Millis(100));
  }
  run("XACK s g 1-1");
  run("XDEL s 2-1");
  auto& claimer = connect();
  run(claimer, "XREADGROUP GROUP g b BLOCK 0 CLAIM 1000 STREAMS s >");
  for (int i = 0; i < 9; ++i) {
    EXPECT_TRUE(claimer.blocked);
    clock.advance(Millis(100));
    node.blocking().end_overdue();
  }
  EXPECT_EQ(shown(claimer.reply().buffer()), "*1|*2|$1|s|*1|*4|$3|3-1|*2|$1|a|$1|b|:1000|:1|");
}

TEST_F(StreamBacklog, APendingIdThatIsUsedAgainCanBeClaimed) {
  config.answers_as = 0x070000;  // later versions refuse this XSETID
  node.configure(config);
  run("XADD s 1-1 a b");
  run("XGROUP CREATE s g 0");
  run("XREADGROUP GROUP g c STREAMS s >");
  run("XDEL s 1-1");
  EXPECT_EQ(run("XREADGROUP GROUP g d CLAIM 0 STREAMS s >"), "*-1|");
  run("XSETID s 0-1");
  run("XADD s 1-1 c d");
  run("XGROUP SETID s g +");  // no entry can follow this ID
  EXPECT_EQ(run("XREADGROUP GROUP g d CLAIM 0 STREAMS s >"), "*1|*2|$1|s|*1|*4|$3|1-1|*2|$1|c|$1|d|:0|:1|");
}

// In processor time of this thread.
class StreamWork : public StreamBacklog {
 protected:
  void add_entries(int count) {
    run("DEL s");
    run("XGROUP CREATE s g 0 MKSTREAM");
    for (int i = 0; i < count; ++i) run("XADD s * a b");
  }
  template <class Work>
  static Nanos least_time(Work&& work) {
    Nanos least = Nanos::max();
    for (int i = 0; i < 5; ++i) {
      const Nanos began = thread_cpu_time();
      work();
      least = std::min(least, thread_cpu_time() - began);
    }
    return least;
  }
};

TEST_F(StreamWork, TrimmingWhatIsAckedPassesOverWhatNobodyHasRead) {
  const auto trim = [&] {
    for (int i = 0; i < 20; ++i) run("XADD s ACKED MAXLEN 10 * a b");
  };
  add_entries(100);
  const Nanos few = least_time(trim);
  add_entries(50000);
  EXPECT_LT(least_time(trim), 10 * few);
  EXPECT_EQ(run("XLEN s"), ":50100|");
}

TEST_F(StreamWork, ClaimingAndWaitingDoNotDependOnTheNumberOfPendingEntries) {
  const auto claim = [&] {
    for (int i = 0; i < 10; ++i) {
      run("XREADGROUP GROUP g b COUNT 10 CLAIM 0 STREAMS s >");
      run("XREADGROUP GROUP g b CLAIM 1000 STREAMS s >");
      run(connect(), "XREADGROUP GROUP g b BLOCK 0 CLAIM 1000 STREAMS s >");
    }
  };
  add_entries(100);
  run("XREADGROUP GROUP g a STREAMS s >");
  const Nanos few = least_time(claim);
  add_entries(50000);
  run("XREADGROUP GROUP g a STREAMS s >");
  EXPECT_LT(least_time(claim), 10 * few);
}

}  // namespace
}  // namespace holdfast::node::testing
