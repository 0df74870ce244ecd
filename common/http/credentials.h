// Reads the password from an Authorization header. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace holdfast::http {

// Accepts "Bearer <password>" and "Basic <base64 of user:password>" with any user name. Returns nothing for any other
// value.
std::optional<std::string> password_in(std::string_view authorization);

}  // namespace holdfast::http
