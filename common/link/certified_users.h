// The last arguments of a greeting, with which the proxy states the user names in its client's certificate. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/link/encoding.h"

namespace holdfast::link {

inline constexpr std::string_view kCertified = "CERTIFIED";  // precedes the names, and also identifies the login's note

inline std::string text_of_users(std::span<const std::string> users) {
  std::string text;
  for (const std::string& user : users) put_string(text, user);
  return text;
}

inline std::optional<std::vector<std::string>> parse_users(std::string_view text) {
  constexpr size_t kMaxUsers = 16;
  std::vector<std::string> users;
  Reader reader(text);
  while (reader.ok() && !reader.rest().empty() && users.size() < kMaxUsers) users.emplace_back(reader.string());
  if (!reader.ok() || !reader.rest().empty() || users.empty()) return std::nullopt;
  return users;
}

}  // namespace holdfast::link
