// Measures how long writes wait for the disk, for voters and for a CPU (docs/internals/sentinel.md). Pure.
//
// It costs a request nothing, because it only samples counters: it notes how much work has been requested, and counts the
// time until that much is done. A wait is therefore underestimated by up to two periods.
#pragma once

#include <deque>
#include <optional>

#include "common/time/clock.h"
#include "node/replication/pending_work.h"
#include "node/replication/write_waits.h"

namespace holdfast::node {

class WaitMeter {
 public:
  static constexpr Millis kPeriod{100};  // between two samples
  static constexpr Millis kSlow{250};    // a longer wait is slow
  static constexpr Millis kBreak{400};   // slowness ends unless the next slow wait begins within this time
  static constexpr Millis kStall{500};   // see WriteWaits::disk_stalls
  static constexpr Seconds kHang{2};     // see WriteWaits::disk_hangs; Redis postpones an AOF write for as long
  static constexpr Seconds kGrace{2};    // disk work for which no reply waits counts only beyond this
  static constexpr Seconds kWindow{2};   // a wait is reported for this long after its end

  struct Sample {
    PendingWork aof{};    // fsyncs under `appendfsync always`, and otherwise writes
    PendingWork fsync{};  // in the background
    PendingWork state_file{};
    PendingWork voters{};
    Nanos late{};  // by how much this sample is overdue
    // Since the previous sample, the executor has spent this much time on commands and other work, and in file operations.
    Nanos busy{}, in_files{};
  };
  void add(const Sample& sample, Instant now);

  const WriteWaits& waits() const { return waits_; }
  // Returns whether some disk work has been pending since the previous sample, which is the first sign of a hang.
  bool disk_lags() const { return disk_lags_; }
  // Returns true once a second while writes are slow. A primary then sends kSlowNotice to its sentinels.
  bool take_prompt(Instant now);

 private:
  class Probe {
   public:
    // Returns how long the work that this probe follows has been waiting.
    Nanos age(const PendingWork& work, Instant now, Nanos late);

   private:
    std::optional<uint64_t> awaited_;
    Instant since_;
  };
  struct Reading {
    Instant at;
    Nanos disk, voters, cpu;
  };

  void track_slowness(Nanos pending, Nanos pause, Instant now);
  Millis longest(Nanos Reading::* kind) const;

  Probe aof_, fsync_, state_file_, voters_;
  std::deque<Reading> readings_;  // of the last kWindow
  std::optional<Instant> slow_since_;
  Instant last_slow_, next_prompt_;
  bool disk_lags_ = false;
  WriteWaits waits_;
};

}  // namespace holdfast::node
