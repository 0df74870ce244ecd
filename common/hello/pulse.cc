#include "common/hello/pulse.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"
#include "common/hello/sentinel_id.h"

namespace holdfast {

namespace {

std::optional<Millis> parse_stamp(std::string_view text) {
  constexpr uint64_t kHighest = uint64_t{1} << 42;  // still fits into Nanos
  const auto value = parse_uint64(text);
  return value && *value <= kHighest ? std::optional(Millis(*value)) : std::nullopt;
}

// A proxy may report any text as a client's address, and the sentinel logs it.
std::string printable_word(std::string_view text) {
  constexpr size_t kLongest = 128;
  std::string word(text.empty() ? "?" : text.substr(0, kLongest));
  std::ranges::replace_if(word, [](char c) { return c <= ' ' || c > '~'; }, '?');
  return word;
}

}  // namespace

std::optional<PulseRequest> parse_pulse_request(std::span<const std::string_view> args) {
  if (args.size() != 4 || !iequals(args[1], "pulse")) return std::nullopt;
  const auto sentinel = parse_sentinel_id(args[2]);
  const auto excused = parse_stamp(args[3]);
  if (!sentinel || !excused) return std::nullopt;
  return PulseRequest{*sentinel, *excused};
}

std::string pulse_text(const Pulse& pulse) {
  if (!pulse.busy()) return fmt::format("PULSE {}", pulse.stamp.count());
  const std::string client = pulse.client.empty() ? "" : " " + printable_word(pulse.client);
  return fmt::format("PULSE {} {} {}{}", pulse.stamp.count(), pulse.progress, pulse.command, client);
}

std::optional<Pulse> parse_pulse(std::string_view text) {
  const auto words = split(text, ' ');
  const auto stamp = words.size() >= 2 && words[0] == "PULSE" ? parse_stamp(words[1]) : std::nullopt;
  if (!stamp) return std::nullopt;
  if (words.size() < 4) return Pulse{*stamp};
  const auto progress = parse_uint64(words[2]);
  if (!progress) return std::nullopt;
  return Pulse{*stamp, printable_word(words[3]), words.size() > 4 ? printable_word(words[4]) : "", *progress};
}

}  // namespace holdfast
