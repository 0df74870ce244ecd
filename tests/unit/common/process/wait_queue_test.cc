#include "common/process/wait_queue.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace holdfast::process {
namespace {

TEST(WaitQueue, TimesOutWithTheLockHeldAndIgnoresEarlierNotifications) {
  std::mutex mutex;
  WaitQueue queue;
  queue.notify_one();
  std::unique_lock lock(mutex);
  EXPECT_FALSE(queue.wait_for(lock, std::chrono::milliseconds(1)));
  EXPECT_TRUE(lock.owns_lock());
}

// Each job is announced once, and only after the previous one is done, so no later notification hides a lost one.
TEST(WaitQueue, EachNotificationReachesAWorkerAndNotifyAllReachesEveryOne) {
  constexpr int kJobs = 5000;
  std::mutex mutex;
  WaitQueue work, progress;
  int announced = 0, done = 0;
  bool stopping = false;
  std::vector<std::jthread> workers(6);
  for (std::jthread& worker : workers) {
    worker = std::jthread([&] {
      for (std::unique_lock lock(mutex); !stopping; work.wait(lock)) {
        done = announced;
        progress.notify_one();
      }
    });
  }
  std::unique_lock lock(mutex);
  for (bool in_time = true; in_time && done < kJobs;) {
    ++announced;
    lock.unlock();
    work.notify_one();
    lock.lock();
    while (in_time && done < announced) in_time = progress.wait_for(lock, std::chrono::minutes(1));
  }
  EXPECT_EQ(done, kJobs);
  stopping = true;
  work.notify_all();
}

}  // namespace
}  // namespace holdfast::process
