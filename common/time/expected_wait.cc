#include "common/time/expected_wait.h"

#include <ctime>

namespace holdfast {

namespace {

constexpr Nanos kWaitsForPeer{-1}, kWaitsForWriter{-2};
thread_local std::atomic<Nanos> wait_deadline{Nanos(0)};  // a time, or one of those two values
std::atomic<Nanos> latest_file_deadline{Nanos(0)};        // of all threads

}  // namespace

Nanos coarse_time() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return Seconds(now.tv_sec) + Nanos(now.tv_nsec);
}

ExpectedWait::ExpectedWait(For what) : outer_deadline_(wait_deadline.load(std::memory_order_relaxed)) {
  if (what == For::disk) {
    const Nanos deadline = coarse_time() + kLongestFileOperation;
    wait_deadline.store(deadline, std::memory_order_relaxed);
    latest_file_deadline.store(deadline, std::memory_order_relaxed);
  }
  if (what == For::writer) wait_deadline.store(kWaitsForWriter, std::memory_order_relaxed);
  if (what == For::peer) wait_deadline.store(kWaitsForPeer, std::memory_order_relaxed);
}

ExpectedWait::~ExpectedWait() { wait_deadline.store(outer_deadline_, std::memory_order_relaxed); }

ExpectedWait::Observer::Observer() : deadline_(wait_deadline) {}

ExpectedWait::For ExpectedWait::Observer::current() const {
  Nanos deadline = deadline_.load(std::memory_order_relaxed);
  if (deadline == kWaitsForPeer) return For::peer;
  if (deadline == kWaitsForWriter) deadline = latest_file_deadline.load(std::memory_order_relaxed);
  return coarse_time() < deadline ? For::disk : For::nothing;
}

}  // namespace holdfast
