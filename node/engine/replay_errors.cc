#include "node/engine/replay_errors.h"

#include <algorithm>
#include <span>

#include "common/base/text.h"

namespace holdfast::node {
namespace {

constexpr std::string_view kErrorsOfAnyCommand[] = {"-ERR unknown command", "-ERR unknown subcommand",
                                                    "-ERR wrong number of", "-ERR syntax error", "-ERR DB index"};

// Some commands have their own words for a syntax error. Others take an unknown option for the argument that follows.
constexpr std::string_view kErrorsOfArguments[] = {
    "-ERR unknown argument",
    "-ERR Unsupported option",
    "-ERR unsupported unit",
    "-ERR Unrecognized ",
    "-ERR Invalid OVERFLOW type",
    "-ERR Invalid bitfield type",
    "-ERR Invalid condition",
    "-ERR Invalid stream ID",
    "-ERR mode must be",
    "-ERR exactly one of",
    "-ERR Only one of",
    "-ERR Multiple condition flags",
    "-ERR missing ",
    "-ERR FIELDS ",
    "-ERR Parameter `numFields`",
    "-ERR The `num",
    "-ERR Number of ",
    "-ERR number of ",
    "-ERR invalid num",
    "-ERR numkeys ",
    "-ERR numids ",
    "-ERR DUMP payload version",
    "-ERR Bad data format",
};

// These are about an argument, except in the commands that increment a stored string.
constexpr std::string_view kErrorsOfNumbers[] = {"-ERR value is not an integer", "-ERR value is not a valid float"};

}  // namespace

bool is_not_understood(std::string_view command, std::string_view reply) {
  const auto is_among = [&](std::span<const std::string_view> errors) {
    return std::ranges::any_of(errors, [&](std::string_view start) { return reply.starts_with(start); });
  };
  if (reply.starts_with("-NOSCRIPT")) return true;
  // A script that failed after a write is in the AOF too: "ERR syntax error script: <digest>, on @user_script:1."
  if (reply.contains(" script: ")) return false;
  if (is_among(kErrorsOfAnyCommand)) return true;
  const std::string name = to_lower(command);
  if (name.starts_with("eval") || name.starts_with("fcall")) return false;  // A script may return any error.
  if (is_among(kErrorsOfArguments) || reply.contains("not compatible")) return true;
  return is_among(kErrorsOfNumbers) && !name.starts_with("incr") && !name.starts_with("decr");
}

}  // namespace holdfast::node
