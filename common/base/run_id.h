// The 40 hexadecimal digits that name one run of a process, or one replication history (Redis's runid and replid).
#pragma once

#include <array>
#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/random.h"

namespace holdfast {

class RunId {
 public:
  static constexpr size_t kLength = 40;

  RunId() { digits_.fill('0'); }  // "no id": all zeros, as Redis shows it
  static RunId random(RandomSource& source);
  // Accepts exactly 40 hexadecimal digits and converts them to lower case. Returns nothing for any other text.
  static std::optional<RunId> parse(std::string_view text);

  std::string_view view() const { return {digits_.data(), digits_.size()}; }
  std::string str() const { return std::string(view()); }
  bool is_zero() const { return *this == RunId(); }
  bool operator==(const RunId&) const = default;
  // The default would compare one byte at a time.
  std::strong_ordering operator<=>(const RunId& other) const { return view() <=> other.view(); }

 private:
  std::array<char, kLength> digits_;
};

}  // namespace holdfast
