#include "common/link/running_notice.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace holdfast::link {

namespace {

constexpr std::string_view kRunning = "running", kCrashed = "crashed", kEnded = "ended", kGrew = "grew";
constexpr std::string_view kNamed = "REJECT", kSuspected = "SUSPECT";

}  // namespace

std::string text_of(const RunningNotice& notice) {
  const std::string_view state = notice.ended ? kEnded : kRunning;
  const std::string text = fmt::format("+{}\r\n+{}\r\n+{}\r\n+{}\r\n", notice.crashed ? kCrashed : state, notice.tag,
                                       notice.position, notice.duration.count());
  return notice.grew ? fmt::format(">5\r\n{}+{}\r\n", text, kGrew) : fmt::format(">4\r\n{}", text);
}

std::optional<RunningNotice> parse_running_notice(const resp::Reply& push) {
  const auto& items = push.items;
  if (items.size() < 4 || (items[0].text != kRunning && items[0].text != kCrashed && items[0].text != kEnded))
    return std::nullopt;
  const auto tag = parse_uint64(items[1].text), position = parse_uint64(items[2].text);
  const auto duration = parse_int64(items[3].text);
  if (!tag || *tag == 0 || !position || !duration) return std::nullopt;
  const bool grew = items.size() > 4 && items[4].text == kGrew;
  return RunningNotice{*tag, *position, Millis(*duration), items[0].text == kCrashed, items[0].text == kEnded, grew};
}

std::string text_of(const Rejection& rejection) {
  return fmt::format("PROXY {} {}\r\n", rejection.kind == Rejection::Kind::named ? kNamed : kSuspected,
                     rejection.position);
}

std::optional<Rejection> parse_rejection(std::span<const std::string_view> args) {
  if (args.size() != 3 || (args[1] != kNamed && args[1] != kSuspected)) return std::nullopt;
  const auto position = parse_uint64(args[2]);
  if (!position) return std::nullopt;
  return Rejection{args[1] == kNamed ? Rejection::Kind::named : Rejection::Kind::suspected, *position};
}

}  // namespace holdfast::link
