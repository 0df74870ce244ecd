// Applies `rename-command` to the tables of both binaries. To be called before the first request.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/config/loader.h"

namespace holdfast::server {

// `renames` holds old and new names ("" disables the command); `rename` performs one and returns whether it could.
// Ignores commands of which `is_absent` says that only other servers have them. Returns those that could not be renamed;
// the texts omit the new names, which are often secrets.
template <class Rename>
std::vector<config::LateMistake> rename_commands(std::span<const std::pair<std::string, std::string>> renames,
                                                 Rename&& rename, bool (*is_absent)(std::string_view) = nullptr) {
  std::vector<config::LateMistake> mistakes;
  for (const auto& [from, to] : renames) {
    if (rename(from, to) || (is_absent != nullptr && is_absent(to_lower(from)))) continue;
    mistakes.push_back({{"rename-command"},
                        fmt::format("rename-command: there is no command '{}', or one has its new name already", from),
                        {from, to}});
  }
  return mistakes;
}

}  // namespace holdfast::server
