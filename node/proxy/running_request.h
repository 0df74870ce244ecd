// Shows another thread which request of a proxy link the executor is running. Pure.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "common/link/running_notice.h"
#include "common/time/clock.h"

namespace holdfast::node {

class RunningRequest {
 public:
  static constexpr Millis kSamplePeriod{40};

  // --- The executor.
  bool any() const { return tag_.load(std::memory_order_relaxed) != 0; }
  // If a `quick` request takes long, the cause is the host or the disk, so only a crash is attributed to it.
  void begin(uint64_t tag, uint64_t position, bool quick) {
    position_.store(position, std::memory_order_relaxed);
    quick_.store(quick, std::memory_order_relaxed);
    tag_.store(tag, std::memory_order_release);
  }
  void end() { tag_.store(0, std::memory_order_relaxed); }

  // --- The other thread, once in each kSamplePeriod. Returns what the proxies should be sent.
  std::optional<link::RunningNotice> sample(bool crashed);

 private:
  std::atomic<uint64_t> tag_ = 0, position_ = 0;
  std::atomic<bool> quick_ = false;
  // Of the other thread.
  link::RunningNotice last_;
  bool reported_ = false;
};

}  // namespace holdfast::node
