#include "common/process/wait_queue.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

namespace holdfast::process {

bool WaitQueue::wait_for(std::unique_lock<std::mutex>& lock, std::chrono::nanoseconds timeout) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(timeout);
  const timespec relative{.tv_sec = seconds.count(), .tv_nsec = (timeout - seconds).count()};
  return sleep(lock, &relative);
}

// If a notification arrives between the unlock and the system call, the word has changed and the call returns at once.
bool WaitQueue::sleep(std::unique_lock<std::mutex>& lock, const timespec* timeout) {
  const uint32_t seen = notifications_;
  ++waiters_;
  lock.unlock();
  const bool timed_out =
      ::syscall(SYS_futex, &notifications_, FUTEX_WAIT_PRIVATE, seen, timeout) != 0 && errno == ETIMEDOUT;
  --waiters_;
  lock.lock();
  return !timed_out;
}

void WaitQueue::wake(int32_t threads) {
  if (waiters_ == 0) return;
  ++notifications_;
  (void)::syscall(SYS_futex, &notifications_, FUTEX_WAKE_PRIVATE, threads);
}

}  // namespace holdfast::process
