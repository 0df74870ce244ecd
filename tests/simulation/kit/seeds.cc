#include "tests/simulation/kit/seeds.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <string>

#include "common/base/text.h"
#include "common/base/version.h"

namespace holdfast::simulation {

namespace {

uint64_t from_environment(const char* name, uint64_t otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr ? otherwise : parse_uint64(value).value_or(otherwise);
}

// Returns the failure of a traced history, followed by the lines of the trace around it.
std::string report(uint64_t seed, const BasicOutcome& outcome) {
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

}  // namespace

uint64_t seed_count(uint64_t otherwise) { return from_environment("HOLDFAST_SIM_SEEDS", otherwise); }

Seeds chosen_seeds(uint64_t count) { return {from_environment("HOLDFAST_SIM_FIRST_SEED", 1), count}; }

void run_seeds(Seeds seeds, const RunSeed& run) {
  const uint64_t most_failures = from_environment("HOLDFAST_SIM_FAILURES", 10);
  uint64_t failures = 0;
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count && failures < most_failures; ++seed) {
    const BasicOutcome outcome = run(seed, false);
    if (!outcome.failure) continue;
    if (failures++ == 0) {
      ADD_FAILURE() << report(seed, run(seed, true));
    } else {
      ADD_FAILURE() << fmt::format("seed {}: {}", seed, *outcome.failure);
    }
  }
}

void expect_deterministic(Seeds seeds, const RunSeed& run) {
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const BasicOutcome outcome = run(seed, true);
    EXPECT_FALSE(outcome.trace.empty()) << "seed " << seed;
    EXPECT_EQ(outcome.trace, run(seed, true).trace) << "seed " << seed;
  }
}

void expect_found(Seeds seeds, const std::vector<std::string_view>& signs, const RunSeed& run) {
  for (uint64_t seed = seeds.first; seed < seeds.first + seeds.count; ++seed) {
    const auto failure = run(seed, false).failure;
    if (!failure) continue;
    fmt::print("found by seed {}: {}\n", seed, *failure);
    const auto is_mentioned = [&](std::string_view sign) { return failure->contains(sign); };
    EXPECT_TRUE(signs.empty() || std::ranges::any_of(signs, is_mentioned)) << "found for another reason: " << *failure;
    return;
  }
  ADD_FAILURE() << "not found in " << seeds.count << " seeds";
}

Nanos percentile(std::vector<Nanos>& values, size_t percent) {
  std::ranges::sort(values);
  return values[std::min(values.size() - 1, values.size() * percent / 100)];
}

}  // namespace holdfast::simulation
