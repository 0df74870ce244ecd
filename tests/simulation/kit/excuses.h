// An excuse is a place where a simulator skips a check, avoids a fault or helps the product. A bug can hide behind each
// one, so each has a name, which the `excuses.txt` of its directory explains, and every test prints how often it applied.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace holdfast::simulation {

// Counts one use of an excuse. Returns true, so that it can end a condition: `if (is_late && excuse("late")) return;`.
// Call it only where the excuse changes the history or its verdict, and pass a literal, which tests/tidy looks for.
bool excuse(std::string_view name);

// How often each excuse has applied in the current test.
using ExcuseCounts = std::map<std::string, uint64_t, std::less<>>;
const ExcuseCounts& excuse_counts();

}  // namespace holdfast::simulation
