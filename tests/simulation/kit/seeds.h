// Runs a simulator over many seeds in a test. A failure is reported with its seed and commit, which together reproduce
// the history. docs/internals/simulators.md lists the environment variables.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "tests/simulation/kit/simulation.h"

namespace holdfast::simulation {

struct Seeds {
  uint64_t first = 1;
  uint64_t count = 0;
};

// Returns HOLDFAST_SIM_SEEDS, or `otherwise` if it is not set.
uint64_t seed_count(uint64_t otherwise);
// Returns `count` seeds that start at HOLDFAST_SIM_FIRST_SEED.
Seeds chosen_seeds(uint64_t count);

// Runs the history of one seed.
using RunSeed = std::function<BasicOutcome(uint64_t seed, bool traced)>;

// Expects that no seed fails. The first failing seed runs again and is reported with its trace. A long run takes an hour,
// so it continues after a failure, until HOLDFAST_SIM_FAILURES seeds have failed.
void run_seeds(Seeds seeds, const RunSeed& run);

// The same, and passes the outcome of each successful history to `take`.
template <class Run, class Take>
void run_seeds(Seeds seeds, const Run& run, const Take& take) {
  run_seeds(seeds, [&](uint64_t seed, bool traced) {
    auto outcome = run(seed, traced);
    if (!outcome.failure && !traced) take(outcome);
    return outcome;
  });
}

// Expects that each seed produces the same trace twice.
void expect_deterministic(Seeds seeds, const RunSeed& run);

// Expects that some seed finds a planted fault, and that the first failure mentions one of `signs`, if any are given.
void expect_found(Seeds seeds, const std::vector<std::string_view>& signs, const RunSeed& run);

// Sorts `values`, which must not be empty.
Nanos percentile(std::vector<Nanos>& values, size_t percent);

}  // namespace holdfast::simulation
