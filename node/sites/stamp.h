// The hybrid logical clock of a site, and the stamps that order writes across sites.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>

#include "common/time/clock.h"

namespace holdfast::node::sites {

// Unix time in units of 1/4096 ms, so that a site can stamp four million writes per second without running ahead.
using HybridTime = uint64_t;
inline constexpr int kTickBits = 12;

inline HybridTime to_hybrid(WallTime time) { return static_cast<HybridTime>(to_unix_ms(time)) << kTickBits; }
inline WallTime to_wall(HybridTime time) { return from_unix_ms(static_cast<int64_t>(time >> kTickBits)); }

class HybridClock {
 public:
  // Returns the latest time that was issued or observed.
  HybridTime latest() const { return latest_; }
  HybridTime now(WallTime wall) const { return std::max(to_hybrid(wall), latest_); }
  // Returns a time after all that were issued or observed, whatever the wall clock says.
  HybridTime issue(WallTime wall) { return latest_ = std::max(to_hybrid(wall), latest_ + 1); }
  void observe(HybridTime time) { latest_ = std::max(latest_, time); }
  bool operator==(const HybridClock&) const = default;

 private:
  HybridTime latest_ = 0;
};

// A random number that identifies one primary during one term.
using WriterId = uint64_t;

// Rounds count from 1. Metadata is dropped once a round that is kRoundsKept higher is known; the newest round to which
// that applies is the horizon.
using Round = int64_t;
inline constexpr Round kRoundsKept = 8;

// The time and the writer decide which write wins. The round says when the stamp can be dropped.
struct Stamp {
  HybridTime time = 0;
  WriterId writer = 0;
  Round round = 0;
  auto operator<=>(const Stamp&) const = default;
};

}  // namespace holdfast::node::sites
