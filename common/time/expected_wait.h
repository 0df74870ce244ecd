// Shows other threads that this thread sleeps as a part of its work, and not because it is stuck.
#pragma once

#include <atomic>

#include "common/time/clock.h"

namespace holdfast {

class ExpectedWait {
 public:
  enum class For : uint8_t {
    nothing,
    disk,    // one file operation, which counts as hung after kLongestFileOperation
    writer,  // a thread that writes files, for as long as the process keeps beginning file operations
    peer,    // another server, for as long as a command allows
  };
  static constexpr Seconds kLongestFileOperation{1};

  explicit ExpectedWait(For what);
  ~ExpectedWait();
  ExpectedWait(const ExpectedWait&) = delete;
  ExpectedWait& operator=(const ExpectedWait&) = delete;

  // Observes the thread that has constructed it, which must outlive it.
  class Observer {
   public:
    Observer();
    For current() const;  // any thread; reports a writer as the disk

   private:
    const std::atomic<Nanos>& deadline_;
  };

 private:
  const Nanos outer_deadline_;
};

// Reads a cheap monotonic clock that advances every few milliseconds.
Nanos coarse_time();

}  // namespace holdfast
