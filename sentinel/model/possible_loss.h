// A group in strict mode has recovered from data files that may be missing acknowledged writes.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::sentinel {

// Times are in seconds since 1970, by the nodes' clocks.
struct PossibleLoss {
  static constexpr int64_t kShownSeconds = int64_t{24} * 3600;

  uint64_t epoch = 0;  // This is the epoch of the recovery, or 0 if there was none.
  int64_t since = 0;   // No write before this time was lost.
  int64_t time = 0;    // The group recovered at this time.
};

// Returns the later of two losses. It includes the earlier one if that was still being shown.
PossibleLoss combined(const PossibleLoss& one, const PossibleLoss& other);

// Returns a sentence for operators, without its full stop.
std::string describe(const PossibleLoss& loss);

}  // namespace holdfast::sentinel
