// The lines of the server log, in the formats of log-format and log-timestamp-format. Pure.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string_view>

#include "common/log/log.h"

namespace holdfast::log {

enum class Format : uint8_t { legacy, logfmt, json };
enum class TimestampFormat : uint8_t { legacy, iso8601, milliseconds };

struct alignas(2) Style {
  Format format = Format::legacy;
  TimestampFormat timestamp = TimestampFormat::legacy;
};
void set_style(Style style);  // of the process's log

struct Entry {
  int pid = 0;
  char role = 'M';
  int64_t unix_ms = 0;
  int64_t utc_offset_seconds = 0;
  Level level = Level::notice;
  std::string_view message;
};

// A message of up to this size needs no allocation, which the crash handler relies on.
inline constexpr size_t kShortMessage = 512;
using Line = fmt::basic_memory_buffer<char, 8 * kShortMessage>;

// Appends the entry and a line break. In logfmt and JSON, that is one line of valid UTF-8 for any message.
void append_entry(Line& line, const Entry& entry, Style style);

}  // namespace holdfast::log
