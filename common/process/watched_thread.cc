#include "common/process/watched_thread.h"

#include <unistd.h>

#include <thread>

#include "common/process/helper_thread.h"
#include "common/time/clock.h"

namespace holdfast::process {

WatchedThread::WatchedThread() : id_(::gettid()), cpu_clock_(thread_cpu_clock()) {}

// The CPU clock decides where /proc cannot be read, for example when the process has no descriptor left. The pause lets
// the thread run if it shares a CPU with the caller.
bool WatchedThread::wants_cpu() const {
  if (is_runnable(id_)) return true;
  constexpr Micros kPause{1000};
  const Nanos before = thread_cpu_time_of(cpu_clock_);
  std::this_thread::sleep_for(kPause);
  return thread_cpu_time_of(cpu_clock_) - before > kPause / 4;
}

}  // namespace holdfast::process
