// Redis can insert and remove list elements only by value. To do so by index, a site's primary has its replicas overwrite
// an element with a unique marker, for the rest of one transaction. The marker names its index, which saves the search.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/text.h"

namespace holdfast::node {

inline constexpr std::string_view kListMarkerTag{"\0HFm", 4};

inline std::string list_marker(uint64_t nonce, size_t index) {
  return std::string(kListMarkerTag) + std::to_string(nonce) + ':' + std::to_string(index);
}

inline std::optional<int64_t> index_in_list_marker(std::string_view text) {
  if (!text.starts_with(kListMarkerTag)) return std::nullopt;
  return parse_int64(text.substr(text.rfind(':') + 1));
}

}  // namespace holdfast::node
