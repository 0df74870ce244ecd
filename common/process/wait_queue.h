// A condition variable for several threads that wait for the same kind of work.
//
// Use it in place of std::condition_variable wherever notify_one() chooses among several threads. Before version 2.41,
// glibc occasionally wakes none of them (bug 25847). A condition variable with a single waiter is not affected.
//
// As usual, change the condition with the mutex held, and expect spurious wake-ups. Notifying does not need the mutex.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <mutex>

namespace holdfast::process {

class WaitQueue {
 public:
  void wait(std::unique_lock<std::mutex>& lock) { (void)sleep(lock, nullptr); }
  // Returns false if the time ran out.
  bool wait_for(std::unique_lock<std::mutex>& lock, std::chrono::nanoseconds timeout);
  void notify_one() { wake(1); }
  void notify_all() { wake(INT32_MAX); }

 private:
  bool sleep(std::unique_lock<std::mutex>& lock, const timespec* timeout);
  void wake(int32_t threads);

  std::atomic<uint32_t> notifications_{0};  // The threads sleep on this word; see futex(2).
  std::atomic<uint32_t> waiters_{0};
};

}  // namespace holdfast::process
