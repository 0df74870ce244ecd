#include "node/json/numbers.h"

#include <fmt/compile.h>

#include <algorithm>
#include <cfloat>
#include <charconv>
#include <cmath>

namespace holdfast::node::json {

namespace {

// Doubles outside this range are printed with an exponent.
constexpr double kLeastFixed = 1e-5, kBeyondFixed = 1e16;

template <class Word>
size_t encode_word(char* out, size_t first, Word word) {
  *out = static_cast<char>(first);
  std::memcpy(out + 1, &word, sizeof word);
  return kFixedBytes[first];
}

char* print_decimal(char* out, int32_t digits, size_t places) {
  if (digits < 0) *out++ = '-';
  auto rest = static_cast<uint32_t>(std::abs(digits));
  out = std::to_chars(out, out + kMaxNumberText / 2, rest / kDecimalScales[places - 1]).ptr;
  *out = '.';
  for (size_t at = places; at > 0; --at, rest /= 10) out[at] = static_cast<char>('0' + rest % 10);
  return out + places + 1;
}

[[gnu::noinline]] char* print_real(char* out, double value) {
  char* const limit = out + kMaxNumberText;
  const double size = std::fabs(value);
  if (size >= kBeyondFixed || (size < kLeastFixed && size != 0)) {
    char* const end = std::to_chars(out, limit, value, std::chars_format::scientific).ptr;
    char* sign = std::find(out, end, 'e') + 1;
    const char* digits = sign[1] == '0' ? sign + 2 : sign + 1;
    if (*sign == '-') ++sign;
    std::memmove(sign, digits, end - digits);
    return sign + (end - digits);
  }
  // fmt is faster, but uses an exponent below 1e-4.
  out = size >= 1e-4 ? fmt::format_to(out, FMT_COMPILE("{}"), value)
                     : std::to_chars(out, limit, value, std::chars_format::fixed).ptr;
  return value == static_cast<double>(static_cast<int64_t>(value)) ? std::copy_n(".0", 2, out) : out;
}

}  // namespace

size_t encode_integer(char* out, Integer value) {
  const auto word = static_cast<uint64_t>(value < 0 ? ~value : value);
  if (value >= 0 && word < tag::kShortString) return encode_word(out, word, word);
  return encode_word(out, (value < 0 ? tag::kNegative : tag::kPositive) + (std::bit_width(word | 1) - 1) / 8, word);
}

size_t encode_real(char* out, double finite) {
  const double size = std::fabs(finite);
  if (size >= kLeastFixed && size <= kMaxDecimalDigits) {
    // A division is correctly rounded, so it gives the same double as parsing the decimal does.
    auto digits = static_cast<int64_t>(finite * kDecimalScales.back() + std::copysign(0.5, finite));
    if (static_cast<double>(digits) / kDecimalScales.back() == finite) {
      size_t places = kDecimalScales.size();
      for (; places > 1 && digits % 10 == 0; --places) digits /= 10;
      if (std::abs(digits) <= kMaxDecimalDigits) return encode_word(out, tag::kDecimal + places - 1, digits);
    }
  }
  if (size <= FLT_MAX && static_cast<float>(finite) == finite)
    return encode_word(out, tag::kFloat, static_cast<float>(finite));
  return encode_word(out, tag::kDouble, finite);
}

char* print_number(char* out, View number) {
  const uint8_t first = tag_of(number.bytes());
  if (first >= tag::kFloat) return print_real(out, number.real());
  if (first >= tag::kDecimal) return print_decimal(out, decimal_digits(number.bytes()), first - tag::kDecimal + 1);
  const Integer value = number.integer();
  if (value < 0) *out++ = '-';
  return std::to_chars(out, out + kMaxNumberText - 1, static_cast<uint64_t>(value < 0 ? -value : value)).ptr;
}

}  // namespace holdfast::node::json
