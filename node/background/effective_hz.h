// The number of rounds of background work per second. Pure.
#pragma once

#include <algorithm>
#include <cstddef>

namespace holdfast::node {

constexpr int kMaxHz = 500;

// Returns `hz` as configured. With `dynamic-hz`, doubles it until a round serves at most 200 clients, as in Redis.
inline int effective_hz(int configured, bool dynamic, size_t clients) {
  constexpr size_t kClientsPerRound = 200;
  int hz = std::clamp(configured, 1, kMaxHz);
  while (dynamic && hz < kMaxHz && clients / static_cast<size_t>(hz) > kClientsPerRound) hz *= 2;
  return std::min(hz, kMaxHz);
}

}  // namespace holdfast::node
