// Reads the INFO of another node. Pure.
#pragma once

#include <string_view>

#include "common/base/text.h"

namespace holdfast::node {

// Returns the value of one line of INFO; empty if there is none.
inline std::string_view info_field(std::string_view info, std::string_view name) {
  for (std::string_view line : split(info, '\n')) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.starts_with(name) && line.substr(name.size()).starts_with(':')) return line.substr(name.size() + 1);
  }
  return {};
}

}  // namespace holdfast::node
