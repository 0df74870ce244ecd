#include "common/process/busy_time.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <atomic>
#include <filesystem>
#include <thread>

namespace holdfast::process {
namespace {

// Two threads want the processor that both are bound to: each has it for a part of the time, and is busy for all of it.
TEST(BusyTime, IsAlsoTheTimeInWhichOthersHaveTheProcessor) {
  if (!std::filesystem::exists("/proc/thread-self/schedstat")) GTEST_SKIP() << "this kernel does not tell";
  std::atomic<bool> done = false;
  std::thread([&] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(::sched_getcpu(), &one);
    ASSERT_EQ(::sched_setaffinity(0, sizeof one, &one), 0);
    std::thread other([&] {
      while (!done) continue;
    });
    const SystemClock clock;
    const Instant begin = clock.now();
    const Nanos cpu = thread_cpu_time(), busy = thread_busy_time();
    Nanos waited{0};
    while (waited <= Millis(30) && thread_cpu_time() - cpu < Seconds(10)) {
      const Nanos busy_since = thread_busy_time() - busy;
      waited = busy_since - (thread_cpu_time() - cpu);
    }
    const Nanos passed = clock.now() - begin;  // Read last, so that it includes all of the waiting.
    done = true;
    other.join();
    EXPECT_GT(waited, Millis(30));
    EXPECT_LE(waited, passed);
  }).join();
}

}  // namespace
}  // namespace holdfast::process
