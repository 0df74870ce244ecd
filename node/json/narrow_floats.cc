#include "node/json/narrow_floats.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>

namespace holdfast::node::json {

namespace {

// Rounds a finite number to the nearest value of a narrow format, with ties to even. Overflow gives infinity.
double round_to_format(double number, FloatFormat format) {
  const int fraction_bits = format == FloatFormat::fp16 ? 10 : format == FloatFormat::bf16 ? 7 : 23;
  const int max_exponent = format == FloatFormat::fp16 ? 15 : 127;
  const int last_bit = std::max(std::ilogb(number), 1 - max_exponent) - fraction_bits;
  const double rounded = std::ldexp(std::nearbyint(std::ldexp(number, -last_bit)), last_bit);
  return std::ilogb(rounded) > max_exponent ? std::numeric_limits<double>::infinity() : rounded;
}

double double_of_digits(const char* begin, const char* end) {
  double number = 0;
  std::from_chars(begin, end, number);
  return number;
}

// Tries more and more decimal places; five significant digits always suffice for 16 bits. RedisJSON rounds a tie away
// from zero, so that the BF16 value 27.25 prints as 27.3.
double shortest_16_bit_decimal(double exact, FloatFormat format) {
  constexpr int kDigitChars = 20;
  for (int places = std::max(1, -static_cast<int>(std::floor(std::log10(std::abs(exact)))));; ++places) {
    char text[2 * kDigitChars];
    char* end = std::to_chars(text, text + kDigitChars, std::llround(exact * std::pow(10.0, places))).ptr;
    *end++ = 'e';
    const double decimal = double_of_digits(text, std::to_chars(end, text + sizeof text, -places).ptr);
    if (round_to_format(decimal, format) == exact) return decimal;
  }
}

}  // namespace

double float_from_bits(uint64_t bits, FloatFormat format) {
  if (format == FloatFormat::fp64) return std::bit_cast<double>(bits);
  if (format == FloatFormat::fp32) return std::bit_cast<float>(static_cast<uint32_t>(bits));
  if (format == FloatFormat::bf16) return std::bit_cast<float>(static_cast<uint32_t>(bits << 16));
  const auto exponent = static_cast<int>(bits >> 10 & 31), fraction = static_cast<int>(bits & 1023);
  const double special =
      fraction == 0 ? std::numeric_limits<double>::infinity() : std::numeric_limits<double>::quiet_NaN();
  const double finite = exponent == 0 ? std::ldexp(fraction, -24) : std::ldexp(fraction + 1024, exponent - 25);
  return std::copysign(exponent == 31 ? special : finite, (bits & 0x8000) != 0 ? -1.0 : 1.0);
}

std::optional<double> narrow_float(double number, FloatFormat format) {
  if (!std::isfinite(number)) return std::nullopt;
  if (format == FloatFormat::fp64) return number;
  const double exact = round_to_format(number, format);
  if (std::isinf(exact)) return std::nullopt;
  // A whole number keeps all its digits: the BF16 value 131072 does not become 131000.
  if (exact == std::trunc(exact)) return exact;
  if (format != FloatFormat::fp32) return shortest_16_bit_decimal(exact, format);
  char text[32];
  return double_of_digits(text, std::to_chars(text, text + sizeof text, static_cast<float>(exact)).ptr);
}

}  // namespace holdfast::node::json
