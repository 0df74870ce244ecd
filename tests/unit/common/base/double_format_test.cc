// The expected texts in the shortest format are replies of Redis 8.8 and Valkey 9.1.
#include "common/base/double_format.h"

#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <limits>
#include <random>
#include <string>

#include "common/base/text.h"

namespace holdfast {
namespace {

std::string shortest_text(double value) {
  char text[kDoubleChars];
  return {text, write_double(text, value, DoubleFormat::shortest)};
}

TEST(DoubleFormats, TheShortestHasTheDigitsAndNotationOfLaterVersions) {
  for (const char* text : {"0",
                           "-0",
                           "inf",
                           "-inf",
                           "19.99",
                           "-1.1",
                           "0.1",
                           "0.000001",
                           "1e-7",
                           "1.5e-7",
                           "1.2345e-4",
                           "0.001234567890123",
                           "1234.12345678",
                           "123456.789",
                           "1.234567891234567e+5",
                           "1000000000000000000",
                           "4611686018427387904",
                           "4611686018427389000",
                           "5e+18",
                           "-9223372036854776000",
                           "123456789012345690000000",
                           "1.2345678901234568e+24",
                           "1e+100",
                           "5e-324",
                           "1.7976931348623157e+308"}) {
    EXPECT_EQ(shortest_text(*parse_double(text)), text);
  }
  EXPECT_EQ(shortest_text(1e23), "99999999999999990000000");
  EXPECT_EQ(shortest_text(std::numeric_limits<double>::quiet_NaN()), "nan");
}

TEST(DoubleFormats, TheShortestIsParsedBackToTheSameValue) {
  for (int exponent = -1074; exponent <= 1023; ++exponent) {
    const double power = std::ldexp(1.0, exponent);
    for (const double value : {std::nextafter(power, 0.0), power, std::nextafter(power, HUGE_VAL)}) {
      ASSERT_EQ(parse_double(shortest_text(value)), value);
    }
  }
  std::mt19937_64 random(1);
  for (int i = 0; i < 100'000; ++i) {
    const auto value = std::bit_cast<double>(random());
    if (std::isnan(value)) continue;
    ASSERT_EQ(parse_double(shortest_text(value)), value);
  }
}

TEST(DoubleFormats, TheProcessChoosesOne) {
  EXPECT_EQ(format_double(19.99), "19.989999999999998");
  set_double_format(DoubleFormat::shortest);
  EXPECT_EQ(format_double(19.99), "19.99");
  set_double_format(DoubleFormat::seventeen_digits);
}

}  // namespace
}  // namespace holdfast
