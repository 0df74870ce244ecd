// Runs of a simulator over many seeds, and how a failure is told: with its seed and commit, which give the same history again.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "common/base/text.h"
#include "common/base/version.h"

namespace holdfast::simulation {

inline uint64_t from_environment(const char* name, uint64_t otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr ? otherwise : parse_uint64(value).value_or(otherwise);
}

// The failure of a traced history, and the lines that lead to it: HOLDFAST_SIM_TRACE says how many.
template <class Outcome>
std::string report(uint64_t seed, const Outcome& outcome) {
  constexpr uint64_t kLinesBefore = 200, kLinesAfter = 20;
  std::string text = fmt::format("seed {} of commit {}: {}\n", seed, build_commit(),
                                 outcome.failure.value_or("did not fail again: the simulation is not deterministic"));
  const auto& trace = outcome.trace;
  const auto is_failure = [](const std::string& line) { return line.contains("FAILURE"); };
  const auto at = static_cast<uint64_t>(std::ranges::find_if(trace, is_failure) - trace.begin());
  const uint64_t from = at - std::min(at, from_environment("HOLDFAST_SIM_TRACE", kLinesBefore));
  for (uint64_t i = from; i < std::min<uint64_t>(trace.size(), at + kLinesAfter); ++i) text += trace[i] + "\n";
  return text;
}

// `run(seed, traced)` returns the outcome of a history; those without a failure go to `take`. A long run takes an hour, so it
// goes on after a failure, and names the first ten seeds that fail.
template <class Run, class Take>
void run_seeds(uint64_t first, uint64_t count, const Run& run, const Take& take) {
  constexpr int kMaxFailures = 10;
  int failures = 0;
  for (uint64_t seed = first; seed < first + count && failures < kMaxFailures; ++seed) {
    const auto outcome = run(seed, false);
    if (!outcome.failure) {
      take(outcome);
    } else if (failures++ == 0) {
      ADD_FAILURE() << report(seed, run(seed, true));
    } else {
      ADD_FAILURE() << fmt::format("seed {}: {}", seed, *outcome.failure);
    }
  }
}

}  // namespace holdfast::simulation
