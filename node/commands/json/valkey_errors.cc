#include "node/commands/json/valkey_errors.h"

#include <utility>

#include "node/commands/json/selection.h"

namespace holdfast::node::json_commands {

std::string_view valkey_error(std::string_view error) {
  constexpr std::string_view kOutOfBounds = "OUTOFBOUNDARIES Array index is out of bounds";
  // Each error is known by its beginning.
  static constexpr std::pair<std::string_view, std::string_view> kCounterparts[] = {
      {kNoKey, kValkeyNoKey},
      {kNoPath, kValkeyNoPath},
      {"Existing key has wrong Redis type", "WRONGTYPE Not a JSON document key"},
      {"WRONGTYPE wrong type of path value - expected string", "WRONGTYPE Value is not a string"},
      {"bad input number", "WRONGTYPE Value is not a number"},
      {"Couldn't parse as integer", "WRONGTYPE Value is not an integer"},
      {"ERR invalid JSON", "SYNTAXERR Failed to parse JSON string due to syntax error"},
      {"ERR new objects must be created at the root", "SYNTAXERR A new Valkey key's path must be root"},
      {"ERR index out of bounds", kOutOfBounds},
      {"ERR array index out of range", kOutOfBounds},
      {"ERR result is not a number", "OVERFLOW The result is out of the range of a double"},
      {"ERR recursion limit exceeded", "LIMIT Document path nesting limit is exceeded"},
      {"ERR JSON document exceeds", "LIMIT Document size limit is exceeded"},
  };
  if (error.starts_with("ERR invalid JSON") && error.contains("recursion limit"))
    error = "ERR recursion limit exceeded";
  for (const auto& [beginning, counterpart] : kCounterparts) {
    if (error.starts_with(beginning)) return counterpart;
  }
  return error;
}

}  // namespace holdfast::node::json_commands
