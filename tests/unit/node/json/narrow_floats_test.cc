#include "node/json/narrow_floats.h"

#include <gtest/gtest.h>

#include <cmath>

namespace holdfast::node::json {
namespace {

TEST(NarrowFloats, AFractionBecomesTheShortestDecimalThatRoundsBack) {
  EXPECT_EQ(narrow_float(0.2, FloatFormat::fp16), 0.2);
  EXPECT_EQ(narrow_float(2.718281828, FloatFormat::fp16), 2.719);
  EXPECT_EQ(narrow_float(2.718281828, FloatFormat::bf16), 2.72);
  EXPECT_EQ(narrow_float(2.718281828, FloatFormat::fp32), 2.7182817);
  EXPECT_EQ(narrow_float(2.718281828, FloatFormat::fp64), 2.718281828);
  EXPECT_EQ(narrow_float(1e-30, FloatFormat::bf16), 1e-30);
  EXPECT_EQ(narrow_float(-20.25, FloatFormat::bf16), -20.3);
}

TEST(NarrowFloats, AWholeNumberRoundsToEvenAndKeepsItsDigits) {
  EXPECT_EQ(narrow_float(2049, FloatFormat::fp16), 2048);
  EXPECT_EQ(narrow_float(2051, FloatFormat::fp16), 2052);
  EXPECT_EQ(narrow_float(262000, FloatFormat::bf16), 262144);
}

TEST(NarrowFloats, OverflowIsReportedAndUnderflowKeepsTheSign) {
  EXPECT_EQ(narrow_float(65519.9, FloatFormat::fp16), 65504);
  EXPECT_FALSE(narrow_float(-65520, FloatFormat::fp16));
  EXPECT_FALSE(narrow_float(3.4e38, FloatFormat::bf16));
  EXPECT_TRUE(narrow_float(3.4e38, FloatFormat::fp32));
  EXPECT_FALSE(narrow_float(1.7976931348623157e308, FloatFormat::fp32));
  EXPECT_EQ(narrow_float(5e-8, FloatFormat::fp16), 6e-8);
  EXPECT_EQ(narrow_float(-1e-9, FloatFormat::fp16), 0);
  EXPECT_TRUE(std::signbit(*narrow_float(-1e-9, FloatFormat::fp16)));
}

TEST(NarrowFloats, Every16BitValueHasItsOwnStableDecimal) {
  for (const auto& [format, infinity] : {std::pair{FloatFormat::fp16, 0x7c00U}, {FloatFormat::bf16, 0x7f80U}}) {
    double previous = -1;
    for (unsigned bits = 0; bits < infinity; ++bits) {
      const double decimal = narrow_float(float_from_bits(bits, format), format).value();
      ASSERT_GT(decimal, previous) << bits;
      ASSERT_EQ(narrow_float(decimal, format), decimal) << bits;
      ASSERT_EQ(narrow_float(float_from_bits(bits | 0x8000U, format), format), -decimal) << bits;
      previous = decimal;
    }
    EXPECT_TRUE(std::isinf(float_from_bits(infinity, format)));
    EXPECT_TRUE(std::isnan(float_from_bits(infinity + 1, format)));
  }
}

}  // namespace
}  // namespace holdfast::node::json
