// Waits for what other threads do, in place of a sleep.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace holdfast::test {

// Returns true as soon as the condition holds, or false after a minute. The deadline is that long because a thread at
// idle priority gets very little time on a busy machine.
inline bool eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace holdfast::test
