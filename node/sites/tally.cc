#include "node/sites/tally.h"

#include <algorithm>
#include <cfloat>
#include <charconv>
#include <cmath>
#include <variant>

#include "common/base/text.h"

namespace holdfast::node::sites {

namespace {

// A whole number that fits is always an integer, so that formatting and parsing a number does not change it.
using Number = std::variant<int64_t, double>;

Number to_number(double real) {
  if (std::abs(real) < DBL_MIN) return int64_t{0};
  if (real >= -0x1p63 && real < 0x1p63 && real == std::trunc(real)) return static_cast<int64_t>(real);
  return real;
}

std::optional<Number> parse_number(std::string_view text) {
  if (const auto integer = parse_int64(text)) return *integer;
  if (const auto real = parse_double(text)) return to_number(*real);
  return std::nullopt;
}

std::string format_number(Number number) {
  if (const auto* integer = std::get_if<int64_t>(&number)) return std::to_string(*integer);
  char text[400];  // A double has at most 309 digits before the point, or 324 after it.
  return {text, std::to_chars(text, text + sizeof text, std::get<double>(number), std::chars_format::fixed).ptr};
}

double saturating_sum(double a, double b) { return std::isinf(a) ? a : std::clamp(a + b, -DBL_MAX, DBL_MAX); }

int64_t wrapping_sum(uint64_t a, uint64_t b) { return static_cast<int64_t>(a + b); }

Number plus_real(Number number, double real) {
  if (real == 0) return number;
  return to_number(saturating_sum(std::visit([](auto value) { return static_cast<double>(value); }, number), real));
}

Number plus_integer(Number number, int64_t integer) {
  if (const auto* own = std::get_if<int64_t>(&number)) return wrapping_sum(*own, integer);
  return plus_real(number, static_cast<double>(integer));
}

}  // namespace

void Increments::add(Amount amount) {
  ++count;
  sum = {wrapping_sum(sum.integer, amount.integer), saturating_sum(sum.real, amount.real)};
}

std::optional<std::string> total(std::optional<std::string_view> base, std::span<const Tally> tallies) {
  std::optional<Number> number;
  if (std::ranges::any_of(tallies, &Tally::counts)) number = parse_number(base.value_or("0"));
  if (!number) return std::optional<std::string>(base);
  for (const Tally& tally : tallies) {
    if (!tally.counts()) continue;
    const Amount made = tally.made.sum, cancelled = tally.cancelled.sum;
    number = plus_integer(*number, wrapping_sum(made.integer, -static_cast<uint64_t>(cancelled.integer)));
    number = plus_real(*number, saturating_sum(made.real, -cancelled.real));
  }
  return format_number(*number);
}

}  // namespace holdfast::node::sites
