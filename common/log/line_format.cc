#include "common/log/line_format.h"

#include <array>
#include <chrono>
#include <cstdlib>

namespace holdfast::log {

namespace {

struct CodePoint {
  uint32_t value = 0;
  size_t bytes = 0;  // 0: the text does not begin with valid UTF-8
};

CodePoint first_code_point(std::string_view text) {
  const auto lead = static_cast<uint8_t>(text.front());
  if (lead < 0x80) return {lead, 1};
  const size_t bytes = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc0 || lead > 0xf4 || text.size() < bytes) return {};
  uint32_t value = lead & (0x7fU >> bytes);
  for (const char c : text.substr(1, bytes - 1)) {
    const auto next = static_cast<uint8_t>(c);
    if ((next & 0xc0U) != 0x80) return {};
    value = value << 6U | (next & 0x3fU);
  }
  constexpr std::array<uint32_t, 3> kSmallest = {0x80, 0x800, 0x10000};
  const bool valid = value >= kSmallest[bytes - 2] && value <= 0x10ffff && (value < 0xd800 || value > 0xdfff);
  return valid ? CodePoint{value, bytes} : CodePoint{};
}

// Valkey replaces quotes and line breaks in logfmt instead of escaping them, which suits even the simplest parsers.
std::string_view short_escape(uint32_t character, Format format) {
  const bool json = format == Format::json;
  switch (character) {
    case '"':
      return json ? "\\\"" : "'";
    case '\n':
      return json ? "\\n" : " ";
    case '\r':
      return json ? "\\r" : " ";
    case '\t':
      return "\\t";
    case '\\':
      return "\\\\";
    default:
      return {};
  }
}

// Terminals act on these characters, and some readers end a line at them.
bool is_control_character(uint32_t character) {
  return character < 0x20 || (character >= 0x7f && character < 0xa0) || character == 0x2028 || character == 0x2029;
}

void append_escaped_message(Line& line, std::string_view message, Format format) {
  while (!message.empty()) {
    const CodePoint next = first_code_point(message);
    if (next.bytes == 0) {
      fmt::format_to(fmt::appender(line), "\\\\x{:02x}", static_cast<uint8_t>(message.front()));
    } else if (const std::string_view escape = short_escape(next.value, format); !escape.empty()) {
      line.append(escape);
    } else if (is_control_character(next.value)) {
      fmt::format_to(fmt::appender(line), "\\u{:04x}", next.value);
    } else {
      line.append(message.substr(0, next.bytes));
    }
    message.remove_prefix(next.bytes == 0 ? 1 : next.bytes);
  }
}

void append_timestamp(Line& line, const Entry& entry, TimestampFormat format) {
  namespace chrono = std::chrono;
  const fmt::appender out(line);
  if (format == TimestampFormat::milliseconds) return void(fmt::format_to(out, "{}", entry.unix_ms));
  const chrono::sys_time<chrono::milliseconds> local(chrono::milliseconds(entry.unix_ms) +
                                                     chrono::seconds(entry.utc_offset_seconds));
  const auto midnight = chrono::floor<chrono::days>(local);
  const chrono::year_month_day date(midnight);
  const auto year = static_cast<int>(date.year());
  const auto month = static_cast<unsigned>(date.month()), day = static_cast<unsigned>(date.day());
  if (format == TimestampFormat::iso8601) {
    fmt::format_to(out, "{}-{:02}-{:02}T", year, month, day);
  } else {
    constexpr std::string_view kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
    fmt::format_to(out, "{:02} {} {} ", day, kMonths.substr(size_t{3} * (month - 1), 3), year);
  }
  const chrono::hh_mm_ss time(local - midnight);
  fmt::format_to(out, "{:02}:{:02}:{:02}.{:03}", time.hours().count(), time.minutes().count(), time.seconds().count(),
                 time.subseconds().count());
  if (format != TimestampFormat::iso8601) return;
  const int64_t minutes = std::abs(entry.utc_offset_seconds) / 60;
  fmt::format_to(out, "{}{:02}:{:02}", entry.utc_offset_seconds < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

std::string_view role_in_words(char role) {
  switch (role) {
    case 'S':
      return "replica";
    case 'X':
      return "sentinel";
    case 'P':
      return "proxy";
    case 'A':
      return "archiver";
    default:
      return "primary";
  }
}

}  // namespace

void append_entry(Line& line, const Entry& entry, Style style) {
  const fmt::appender out(line);
  const size_t level = static_cast<size_t>(entry.level) & 3U;
  if (style.format == Format::legacy) {
    fmt::format_to(out, "{}:{} ", entry.pid, entry.role);
    append_timestamp(line, entry, style.timestamp);
    fmt::format_to(out, " {} {}\n", ".-*#"[level], entry.message);
    return;
  }
  constexpr std::array<std::string_view, 4> kLevels = {"debug", "info", "notice", "warning"};
  const bool json = style.format == Format::json;
  json ? fmt::format_to(out, R"({{"pid":{},"role":"{}","timestamp":")", entry.pid, role_in_words(entry.role))
       : fmt::format_to(out, R"(pid={} role={} timestamp=")", entry.pid, role_in_words(entry.role));
  append_timestamp(line, entry, style.timestamp);
  json ? fmt::format_to(out, R"(","level":"{}","message":")", kLevels[level])
       : fmt::format_to(out, R"(" level={} message=")", kLevels[level]);
  append_escaped_message(line, entry.message, style.format);
  line.append(std::string_view(json ? "\"}\n" : "\"\n"));
}

}  // namespace holdfast::log
