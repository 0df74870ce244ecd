#include "common/hello/resignation.h"

#include <fmt/format.h>

#include "common/hello/sentinel_id.h"

namespace holdfast {

namespace {

constexpr std::string_view kPrefix = "holdfast-resigns,";
constexpr std::string_view kPausedPrefix = "holdfast-paused,";
constexpr std::string_view kNoReplicaPrefix = "holdfast-no-replica,";

}  // namespace

std::string format_resignation(const RunId& sentinel) { return fmt::format("{}{}", kPrefix, sentinel.view()); }

std::optional<RunId> parse_resignation(std::string_view text) {
  if (!text.starts_with(kPrefix)) return std::nullopt;
  return parse_sentinel_id(text.substr(kPrefix.size()));
}

std::string format_handover_refusal(const HandoverRefusal& refusal) {
  return fmt::format("{}{}", refusal.paused ? kPausedPrefix : kNoReplicaPrefix, refusal.sentinel.view());
}

std::optional<HandoverRefusal> parse_handover_refusal(std::string_view text) {
  const bool paused = text.starts_with(kPausedPrefix);
  if (!paused && !text.starts_with(kNoReplicaPrefix)) return std::nullopt;
  const auto sentinel = parse_sentinel_id(text.substr(text.find(',') + 1));
  if (!sentinel) return std::nullopt;
  return HandoverRefusal{*sentinel, paused};
}

}  // namespace holdfast
