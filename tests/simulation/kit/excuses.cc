#include "tests/simulation/kit/excuses.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <utility>

namespace holdfast::simulation {

namespace {

ExcuseCounts counts;

class ExcusePrinter : public testing::EmptyTestEventListener {
  void OnTestEnd(const testing::TestInfo& /*test*/) override {
    for (const auto& [name, count] : std::exchange(counts, {})) fmt::print("excuse {}: {} uses\n", name, count);
  }
};

// Every simulator that calls excuse() links this file, so none can forget to print its counts.
// NOLINTNEXTLINE(bugprone-throwing-static-initialization): GoogleTest registers its tests in the same way.
[[maybe_unused]] const bool kPrinterIsRegistered = [] {
  testing::UnitTest::GetInstance()->listeners().Append(new ExcusePrinter);
  return true;
}();

}  // namespace

bool excuse(std::string_view name) {
  auto entry = counts.find(name);
  if (entry == counts.end()) entry = counts.emplace(name, 0).first;
  ++entry->second;
  return true;
}

const ExcuseCounts& excuse_counts() { return counts; }

}  // namespace holdfast::simulation
