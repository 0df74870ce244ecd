#include "common/page/words.h"

#include <array>
#include <cmath>

namespace holdfast::page {

namespace {

// Two or three digits that count: 1.5, 15, 150.
std::string rounded(double value) { return value < 9.95 ? fmt::format("{:.1f}", value) : fmt::format("{:.0f}", value); }

struct Calendar {
  std::string date, time;
};

Calendar calendar_of(int64_t unix_ms) {
  using namespace std::chrono;
  // What a node reports may be nonsense; a calendar has an end.
  const sys_seconds at{seconds(std::clamp<int64_t>(unix_ms / 1000, 0, 253'402'300'799))};
  const auto day = floor<days>(at);
  const year_month_day date(day);
  const hh_mm_ss time(at - day);
  return {fmt::format("{:04}-{:02}-{:02}", static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                      static_cast<unsigned>(date.day())),
          fmt::format("{:02}:{:02}:{:02}", time.hours().count(), time.minutes().count(), time.seconds().count())};
}

Html time_element(int64_t unix_ms, std::string_view kind, std::string_view before) {
  const Calendar at = calendar_of(unix_ms);
  return html("<time datetime=\"{}T{}Z\" data-{}=\"{}\">{}{} {} UTC</time>", at.date, at.time, kind, unix_ms, before,
              at.date, at.time);
}

}  // namespace

std::string size_words(uint64_t bytes) {
  constexpr std::array kUnits = {"KB", "MB", "GB", "TB", "PB", "EB"};
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1023.5 && unit + 1 < kUnits.size(); ++unit) value /= 1024;
  return rounded(value) + " " + kUnits[unit];
}

std::string span_words(Nanos time) {
  const double seconds = std::max(0.0, std::chrono::duration<double>(time).count());
  if (seconds < 0.0095) return fmt::format("{:.1f} ms", seconds * 1000);
  if (seconds < 0.0995) return fmt::format("{:.0f} ms", seconds * 1000);
  if (seconds < 9.95) return fmt::format("{:.2f} s", seconds);
  if (seconds < 120) return fmt::format("{:.0f} s", seconds);
  const auto minutes = static_cast<uint64_t>(seconds / 60);
  if (minutes < 120) return fmt::format("{} min", minutes);
  if (minutes < 48 * 60) return fmt::format("{} h {} min", minutes / 60, minutes % 60);
  return fmt::format("{} days", minutes / (24 * 60));
}

std::string count_words(uint64_t count, std::string_view things) {
  return fmt::format("{} {}{}", count, things, count == 1 ? "" : "s");
}

std::string url_text(std::string_view name) {
  std::string path;
  for (const char c : name) {
    const bool plain =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
    path += plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return path;
}

// To the second: nobody reads more, and where the same moment is computed again it may differ by a millisecond.
Html moment(int64_t unix_ms) { return time_element(unix_ms / 1000 * 1000, "at", ""); }
Html time_since(int64_t unix_ms) { return time_element(unix_ms, "since", "since "); }
// To a tenth, as the script shows it: computed again it may differ by some milliseconds.
Html time_until(int64_t unix_ms) { return time_element((unix_ms + 50) / 100 * 100, "until", "at "); }
Html time_ago(int64_t unix_ms) { return time_element(unix_ms, "ago", ""); }

}  // namespace holdfast::page
