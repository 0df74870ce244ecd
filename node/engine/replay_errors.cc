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

// Other servers log a JSON or Bloom filter command only if they have accepted it, so any error but these loses a write.
constexpr std::string_view kErrorsOfModuleData[] = {"-WRONGTYPE", "-Existing key has wrong Redis type",
                                                    kFullFilterReply};

bool has_wildcard_or_filter(std::string_view path) {
  bool in_brackets = false;
  char quote = 0;
  for (size_t i = 0; i < path.size(); ++i) {
    const char c = path[i];
    if (quote != 0) {
      if (c == '\\') ++i;
      if (c == quote) quote = 0;
    } else if (c == '*' || c == '?') {
      return true;
    } else if (c == '[' || c == ']') {
      in_brackets = c == '[';
    } else if (in_brackets && (c == '"' || c == '\'')) {
      quote = c;
    }
  }
  return false;
}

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
  if (name.starts_with("json.") || name.starts_with("bf.")) return !is_among(kErrorsOfModuleData);
  if (is_among(kErrorsOfArguments) || reply.contains("not compatible")) return true;
  return is_among(kErrorsOfNumbers) && !name.starts_with("incr") && !name.starts_with("decr");
}

bool differs_in_valkey(std::span<const std::string_view> args) {
  constexpr std::string_view kPrefix = "json.";
  if (!iequals(args[0].substr(0, kPrefix.size()), kPrefix)) return false;
  const auto is = [&](std::string_view name) { return iequals(args[0].substr(kPrefix.size()), name); };
  const auto is_negative = [&](size_t at) { return at < args.size() && args[at].starts_with('-'); };
  if (is("clear")) return true;
  if (is("arrinsert") && is_negative(3)) return true;
  if (is("arrtrim") && (is_negative(3) || is_negative(4))) return true;
  if (is("strappend") && args.size() == 3) return false;  // It has a value, but no path.
  for (size_t path = 2; path < args.size(); path += 3) {
    if (has_wildcard_or_filter(args[path])) return true;
    if (!is("mset")) break;
  }
  return false;
}

}  // namespace holdfast::node
