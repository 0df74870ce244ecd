#include "common/base/grisu.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

namespace holdfast {
namespace {

// The number digits * 10^exponent.
struct Decimal {
  uint64_t digits;
  int exponent;
};

// The leading 64 bits, rounded, of 10^-300, 10^-292 and so on up to 10^324.
constexpr int kFirstPower = -300, kPowerStep = 8;
constexpr uint64_t kPowersOfTen[] = {
    0xab70fe17c79ac6ca, 0xff77b1fcbebcdc4f, 0xbe5691ef416bd60c, 0x8dd01fad907ffc3c, 0xd3515c2831559a83,
    0x9d71ac8fada6c9b5, 0xea9c227723ee8bcb, 0xaecc49914078536d, 0x823c12795db6ce57, 0xc21094364dfb5637,
    0x9096ea6f3848984f, 0xd77485cb25823ac7, 0xa086cfcd97bf97f4, 0xef340a98172aace5, 0xb23867fb2a35b28e,
    0x84c8d4dfd2c63f3b, 0xc5dd44271ad3cdba, 0x936b9fcebb25c996, 0xdbac6c247d62a584, 0xa3ab66580d5fdaf6,
    0xf3e2f893dec3f126, 0xb5b5ada8aaff80b8, 0x87625f056c7c4a8b, 0xc9bcff6034c13053, 0x964e858c91ba2655,
    0xdff9772470297ebd, 0xa6dfbd9fb8e5b88f, 0xf8a95fcf88747d94, 0xb94470938fa89bcf, 0x8a08f0f8bf0f156b,
    0xcdb02555653131b6, 0x993fe2c6d07b7fac, 0xe45c10c42a2b3b06, 0xaa242499697392d3, 0xfd87b5f28300ca0e,
    0xbce5086492111aeb, 0x8cbccc096f5088cc, 0xd1b71758e219652c, 0x9c40000000000000, 0xe8d4a51000000000,
    0xad78ebc5ac620000, 0x813f3978f8940984, 0xc097ce7bc90715b3, 0x8f7e32ce7bea5c70, 0xd5d238a4abe98068,
    0x9f4f2726179a2245, 0xed63a231d4c4fb27, 0xb0de65388cc8ada8, 0x83c7088e1aab65db, 0xc45d1df942711d9a,
    0x924d692ca61be758, 0xda01ee641a708dea, 0xa26da3999aef774a, 0xf209787bb47d6b85, 0xb454e4a179dd1877,
    0x865b86925b9bc5c2, 0xc83553c5c8965d3d, 0x952ab45cfa97a0b3, 0xde469fbd99a05fe3, 0xa59bc234db398c25,
    0xf6c69a72a3989f5c, 0xb7dcbf5354e9bece, 0x88fcf317f22241e2, 0xcc20ce9bd35c78a5, 0x98165af37b2153df,
    0xe2a0b5dc971f303a, 0xa8d9d1535ce3b396, 0xfb9b7cd9a4a7443c, 0xbb764c4ca7a44410, 0x8bab8eefb6409c1a,
    0xd01fef10a657842c, 0x9b10a4e5e9913129, 0xe7109bfba19c0c9d, 0xac2820d9623bf429, 0x80444b5e7aa7cf85,
    0xbf21e44003acdd2d, 0x8e679c2f5e44ff8f, 0xd433179d9c8cb841, 0x9e19db92b4e31ba9,
};

// The number significand * 2^binary_exponent, which approximates 10^decimal_exponent.
struct PowerOfTen {
  uint64_t significand;
  int binary_exponent;
  int decimal_exponent;
};

// Returns the smallest power in the table whose product with a 64-bit number times 2^exponent has at most 60 bits after
// the binary point. The product then has at least 32 bits there.
PowerOfTen scale_for(int exponent) {
  const int least = -(((exponent + 61) * 78913) >> 18);  // 78913 / 2^18 is log10(2)
  const int index = (least - kFirstPower + kPowerStep - 1) / kPowerStep;
  const int power = kFirstPower + index * kPowerStep;
  return {kPowersOfTen[static_cast<size_t>(index)], ((power * 1741647) >> 19) - 63,
          power};  // 1741647 / 2^19 is log2(10)
}

// Returns the upper half of the product, rounded.
uint64_t upper_product(uint64_t a, uint64_t b) {
  return static_cast<uint64_t>((static_cast<__uint128_t>(a) * b + (uint64_t{1} << 63)) >> 64);
}

// The interval of the numbers that are parsed as the double, in distances below its upper end.
struct RoundingInterval {
  uint64_t to_value;
  uint64_t to_lower_end;

  // `digits` lie `rest` below the upper end, and their last digit is worth `unit`. Lowers that digit for as long as the
  // number gets closer to the value and stays in the interval.
  uint64_t closest(uint64_t digits, uint64_t rest, uint64_t unit) const {
    while (rest < to_value && to_lower_end - rest >= unit &&
           (rest + unit < to_value || to_value - rest > rest + unit - to_value)) {
      --digits;
      rest += unit;
    }
    return digits;
  }
};

// Takes digits of the interval's upper end, a fixed-point number with `point` bits after the point, until they form a
// number within the interval.
Decimal leading_digits(uint64_t upper, int point, RoundingInterval interval) {
  const uint64_t one = uint64_t{1} << point;
  auto whole = static_cast<uint32_t>(upper >> point);
  uint64_t fraction = upper & (one - 1);
  uint64_t digits = 0;
  int exponent = 0;
  uint32_t unit = 1;
  for (; whole / unit >= 10; unit *= 10) ++exponent;

  for (; unit > 0; unit /= 10, --exponent) {
    digits = digits * 10 + whole / unit;
    whole %= unit;
    const uint64_t rest = (uint64_t{whole} << point) + fraction;
    if (rest <= interval.to_lower_end) return {interval.closest(digits, rest, uint64_t{unit} << point), exponent};
  }
  for (;; --exponent) {
    fraction *= 10;
    interval = {interval.to_value * 10, interval.to_lower_end * 10};
    digits = digits * 10 + (fraction >> point);
    fraction &= one - 1;
    if (fraction < interval.to_lower_end) return {interval.closest(digits, fraction, one), exponent};
  }
}

// Requires a finite value above zero.
Decimal grisu2(double value) {
  constexpr uint64_t kHiddenBit = uint64_t{1} << 52;
  const auto bits = std::bit_cast<uint64_t>(value);
  const bool subnormal = bits < kHiddenBit;
  const uint64_t significand = subnormal ? bits : (bits & (kHiddenBit - 1)) | kHiddenBit;
  const int shift = std::countl_zero(significand);
  const int exponent = (subnormal ? 1 : static_cast<int>(bits >> 52)) - 1075 - shift;

  // The interval ends halfway to the neighbouring doubles. Below a power of two, the neighbour is half as far away.
  const uint64_t middle = significand << shift;
  const uint64_t above = uint64_t{1} << (shift - 1);
  const uint64_t below = significand == kHiddenBit ? above / 2 : above;

  // The products may be off by one, so the interval is narrowed by that much.
  const PowerOfTen scale = scale_for(exponent);
  const uint64_t upper = upper_product(middle + above, scale.significand) - 1;
  const uint64_t lower = upper_product(middle - below, scale.significand) + 1;
  const RoundingInterval interval{upper - upper_product(middle, scale.significand), upper - lower};
  const Decimal scaled = leading_digits(upper, -(exponent + scale.binary_exponent + 64), interval);
  return {scaled.digits, scaled.exponent - scale.decimal_exponent};
}

// Writes a positive number with or without an exponent, by the same limits as Redis.
char* write_decimal(char* to, Decimal number) {
  const auto put = [](char* at, std::string_view text) { return std::ranges::copy(text, at).out; };
  char buffer[20];
  const std::string_view digits(buffer, std::to_chars(buffer, buffer + sizeof buffer, number.digits).ptr);
  const int before_point = static_cast<int>(digits.size()) + number.exponent;
  const int magnitude = before_point - 1;  // the exponent in scientific notation

  if (number.exponent >= 0 && number.exponent <= 7) return std::fill_n(put(to, digits), number.exponent, '0');
  if (number.exponent < 0 && (number.exponent >= -6 || std::abs(magnitude) <= 3)) {
    if (before_point <= 0) return put(std::fill_n(put(to, "0."), -before_point, '0'), digits);
    to = put(to, digits.substr(0, static_cast<size_t>(before_point)));
    *to++ = '.';
    return put(to, digits.substr(static_cast<size_t>(before_point)));
  }
  *to++ = digits.front();
  if (digits.size() > 1) to = put(put(to, "."), digits.substr(1));
  to = put(to, magnitude < 0 ? "e-" : "e+");
  return std::to_chars(to, to + 3, std::abs(magnitude)).ptr;
}

}  // namespace

char* write_grisu2(char* to, double value) {
  if (value < 0) *to++ = '-';
  return write_decimal(to, grisu2(std::abs(value)));
}

}  // namespace holdfast
