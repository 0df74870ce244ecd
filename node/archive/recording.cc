#include "node/archive/recording.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"

namespace holdfast::node {

std::string text_of(const Recording& recording) {
  return fmt::format("{} {} {} {} {} {} {} {}\n", archive::text_of(recording.period), recording.segments,
                     recording.position.id.view(), recording.position.offset, recording.end, recording.base.time,
                     recording.base.offset, recording.base.size);
}

std::optional<Recording> parse_recording(std::string_view text) {
  const auto words = split(trim(text), ' ');
  if (words.size() != 8) return std::nullopt;
  const auto period = archive::parse_period_name(words[0]);
  const auto id = RunId::parse(words[2]);
  if (!period || !id) return std::nullopt;
  const auto number = [&](size_t i) {
    return std::clamp<int64_t>(parse_int64(words[i]).value_or(0), 0, INT64_MAX / 8);
  };
  Recording recording{
      *period, static_cast<uint64_t>(number(1)), {*id, number(3)}, number(4), {number(5), number(6), number(7)}};
  if (text_of(recording) != text) return std::nullopt;
  return recording;
}

}  // namespace holdfast::node
