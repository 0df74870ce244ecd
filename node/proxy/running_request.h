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
  // A request can allocate tens of megabytes between two notices, so the samples are more frequent than those.
  static constexpr Millis kSamplePeriod{10};
  static constexpr Millis kNoticePeriod{40};
  // A process that is killed for lack of memory cannot name the cause, so a request is reported as soon as the process
  // has grown by this many bytes.
  static constexpr uint64_t kGrowth = 4 << 20;

  struct Sample {
    Nanos elapsed{0};  // since the previous sample
    uint64_t resident_bytes = 0;
    bool crashed = false;
  };

  // --- The executor.
  bool any() const { return tag_.load(std::memory_order_relaxed) != 0; }
  // If a `quick` request takes long, the cause is the host or the disk, so its duration alone is not reported.
  void begin(uint64_t tag, uint64_t position, bool quick) {
    position_.store(position, std::memory_order_relaxed);
    quick_.store(quick, std::memory_order_relaxed);
    tag_.store(tag, std::memory_order_release);
  }
  void end() { tag_.store(0, std::memory_order_relaxed); }

  // --- The other thread, once in each kSamplePeriod. Returns what the proxies should be sent.
  std::optional<link::RunningNotice> sample(const Sample& process);

 private:
  std::atomic<uint64_t> tag_ = 0, position_ = 0;
  std::atomic<bool> quick_ = false;
  // Of the other thread.
  link::RunningNotice last_;  // the request of the last sample
  Nanos running_for_{0};
  std::optional<link::RunningNotice> reported_;  // the last notice, unless it said that its request has ended
  std::optional<uint64_t> resident_bytes_;       // at the last sample
  uint64_t resident_before_ = 0;                 // at the last sample before that request began
};

}  // namespace holdfast::node
