#include "node/sites/tally.h"

#include <gtest/gtest.h>

#include <cfloat>
#include <vector>

#include "common/base/random.h"
#include "common/base/text.h"

namespace holdfast::node::sites {
namespace {

std::string incremented(std::optional<std::string_view> base, Amount amount) {
  const Tally tally{.made = {1, amount}};
  return *total(base, {&tally, 1});
}

TEST(SiteTallies, IntegersWrapAndFloatsSaturate) {
  EXPECT_EQ(incremented(std::nullopt, {-3}), "-3");
  EXPECT_EQ(incremented("9223372036854775807", {1}), "-9223372036854775808");
  EXPECT_EQ(incremented("1.5", {1}), "2.5");
  EXPECT_EQ(incremented("5.0e3", {0, 200}), "5200");
  EXPECT_EQ(parse_double(incremented("1e308", {0, DBL_MAX})), DBL_MAX);
  EXPECT_EQ(incremented("-inf", {0, 1}), "-inf");
}

TEST(SiteTallies, OtherTextsIgnoreIncrements) {
  for (const char* text : {"", "text", " 1", "nan"}) EXPECT_EQ(incremented(text, {1}), text);
}

TEST(SiteTallies, TheTotalDoesNotDependOnWhenOldTalliesAreDropped) {
  constexpr int64_t kIntegers[] = {0, 0, 1, -7, INT64_MAX, INT64_MIN, (int64_t{1} << 53) + 1};
  constexpr double kReals[] = {0, 0, 0.1, 0.5, -0.5, 0x1p63, -0x1p63, 1e22, DBL_MAX, -DBL_MAX, -DBL_MIN, 5e-324};
  SeededRandom random(1);
  const auto any = [&](const auto& choices) { return choices[random.below(std::size(choices))]; };
  for (int trial = 0; trial < 5000; ++trial) {
    std::vector<Tally> tallies(4);
    for (Tally& tally : tallies) {
      tally.made.add({any(kIntegers), any(kReals)});
      if (random.chance(0.3)) tally.cancelled = tally.made;
      if (random.chance(0.5)) tally.made.add({any(kIntegers), any(kReals)});
    }
    std::optional<std::string> value;
    for (const Tally& tally : tallies) value = total(value, {&tally, 1});
    ASSERT_EQ(value, total(std::nullopt, tallies));
    ASSERT_TRUE(!value || parse_double(*value));
  }
}

}  // namespace
}  // namespace holdfast::node::sites
