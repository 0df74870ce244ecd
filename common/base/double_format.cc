#include "common/base/double_format.h"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <cmath>
#include <string_view>

#include "common/base/grisu.h"
#include "common/base/text.h"

namespace holdfast {
namespace {

std::atomic<DoubleFormat> process_double_format{DoubleFormat::seventeen_digits};

char* append_text(char* to, std::string_view text) { return std::ranges::copy(text, to).out; }

}  // namespace

DoubleFormat double_format() { return process_double_format.load(std::memory_order_relaxed); }
void set_double_format(DoubleFormat format) { process_double_format.store(format, std::memory_order_relaxed); }

char* write_double(char* to, double value, DoubleFormat format) {
  if (std::isnan(value)) return append_text(to, "nan");
  if (std::isinf(value)) return append_text(to, value > 0 ? "inf" : "-inf");
  if (value == 0) return append_text(to, std::signbit(value) ? "-0" : "0");
  // The shortest format writes all digits of integers up to 2^62. For %.17g, this is only a faster way to the same text.
  if (std::abs(value) <= (format == DoubleFormat::shortest ? 0x1p62 : 0x1p52)) {
    const auto integer = static_cast<int64_t>(value);
    if (static_cast<double>(integer) == value) return std::to_chars(to, to + kDoubleChars, integer).ptr;
  }
  if (format == DoubleFormat::seventeen_digits) {
    return std::to_chars(to, to + kDoubleChars, value, std::chars_format::general, 17).ptr;
  }
  return write_grisu2(to, value);
}

}  // namespace holdfast
