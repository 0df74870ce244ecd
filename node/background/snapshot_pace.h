// Decides how much of the executor's time a running snapshot gets. Pure; executor thread only.
//
// A busy executor gives it kMin, so that clients lose no more than that; one with spare time gives most of it. If the
// data that writes have handed over piles up, the snapshot gets kPressed.
//
// Clients that wait for each reply send less when they are served later, so a snapshot itself changes how much time
// they leave. Therefore only the time that nobody uses counts, and the share is corrected by it.
#pragma once

#include <algorithm>

#include "common/time/clock.h"

namespace holdfast::node {

class SnapshotPace {
 public:
  static constexpr double kMin = 0.12, kMax = 0.6, kPressed = 0.5;
  static constexpr double kSpare = 0.15;  // so much stays unused: a server that is called busy is seldom busier
  static constexpr Millis kLongest{1500};

  // `busy`: how long the executor's thread has had, or waited for, a processor so far.
  void begin(Instant now, Nanos busy) {
    share_ = kMin;
    count_from(now, busy);
  }
  // Records that the snapshot took `time` from the executor, of which it slept `slept`.
  void worked(Nanos time, Nanos slept) {
    taken_ += time;
    slept_ += slept;
  }
  // Updates the share. Call it at least once a second. If more than kLongest has passed, the process or its machine
  // stood still, which says nothing about its clients.
  void measure(Instant now, Nanos busy) {
    const Nanos passed = now - then_;
    if (passed <= Nanos(0)) return;
    if (passed <= kLongest) {
      const auto part = [&](Nanos time) {
        return static_cast<double>(time.count()) / static_cast<double>(passed.count());
      };
      const double unused = 1 - part(busy - busy_then_) - part(slept_);
      share_ = std::clamp(part(taken_) + (unused - kSpare) * 0.8, kMin, kMax);
    }
    count_from(now, busy);
  }
  double share(bool pressed) const { return pressed ? std::max(share_, kPressed) : share_; }

 private:
  void count_from(Instant now, Nanos busy) {
    then_ = now;
    busy_then_ = busy;
    taken_ = slept_ = Nanos(0);
  }

  Instant then_;
  Nanos busy_then_{}, taken_{}, slept_{};
  double share_ = kMin;
};

}  // namespace holdfast::node
