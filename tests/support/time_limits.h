// Whether tests assert durations on the real clock.
#pragma once

#include <cstdlib>

namespace holdfast::test {

// A busy machine can break any time limit, so none may gate a commit. `tests/bench/run time-limits` turns them on.
inline bool time_limits_apply() {
  const char* value = std::getenv("HOLDFAST_TIME_LIMITS");
  return value != nullptr && *value != '\0';
}

}  // namespace holdfast::test
