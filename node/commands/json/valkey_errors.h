// valkey-json's errors, whose codes applications match on.
#pragma once

#include <string_view>

namespace holdfast::node::json_commands {

inline constexpr std::string_view kValkeyNoKey = "NONEXISTENT Document key does not exist";
inline constexpr std::string_view kValkeyNoPath = "NONEXISTENT JSON path does not exist";
inline constexpr std::string_view kValkeyNoArray = "WRONGTYPE JSON element is not an array";
inline constexpr std::string_view kValkeyNoBoolean = "WRONGTYPE JSON element is not a bool";
inline constexpr std::string_view kValkeyNoNumber = "WRONGTYPE JSON element is not a number";
inline constexpr std::string_view kValkeyNoObject = "WRONGTYPE JSON element is not an object";
inline constexpr std::string_view kValkeyNoString = "WRONGTYPE JSON element is not a string";

// Returns the counterpart of an error in RedisJSON's wording, or the error itself if it has none.
std::string_view valkey_error(std::string_view error);

}  // namespace holdfast::node::json_commands
