#include "sentinel/cli/terminal_text.h"

#include <fmt/format.h>
#include <time.h>

#include <algorithm>
#include <array>

#include "common/base/text.h"

namespace holdfast::sentinel::cli {

namespace {

struct Character {
  char32_t code = 0;
  size_t length = 0;  // in bytes; 0: not UTF-8
};

Character first_of(std::string_view text) {
  const auto byte = [&](size_t i) { return static_cast<unsigned char>(text[i]); };
  const unsigned lead = byte(0);
  if (lead < 0x80) return {lead, 1};
  const size_t length = lead >= 0xF0 && lead <= 0xF4 ? 4 : lead >= 0xE0 ? 3 : lead >= 0xC2 ? 2 : 0;
  if (lead > 0xF4 || length == 0 || text.size() < length) return {};
  char32_t code = lead & (0x7Fu >> length);
  for (size_t i = 1; i < length; ++i) {
    if ((byte(i) & 0xC0) != 0x80) return {};
    code = code << 6 | (byte(i) & 0x3Fu);
  }
  constexpr char32_t kShortest[] = {0, 0, 0x80, 0x800, 0x10000};
  if (code < kShortest[length] || code > 0x10FFFF || (code >= 0xD800 && code < 0xE000)) return {};
  return {code, length};
}

// Controls of both sets, line and paragraph separators, and what changes the direction of writing.
bool harmful(char32_t code) {
  return code < 0x20 || (code >= 0x7F && code < 0xA0) || (code >= 0x200B && code <= 0x200F) ||
         (code >= 0x2028 && code <= 0x202E) || (code >= 0x2060 && code <= 0x206F) || code == 0xFEFF || code == 0x061C;
}

size_t width_of(std::string_view text) {
  return static_cast<size_t>(
      std::ranges::count_if(text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; }));
}

}  // namespace

std::string printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const Character next = first_of(text);
    const size_t length = std::max<size_t>(next.length, 1);
    if (next.length == 0) {
      shown += fmt::format("\\x{:02x}", static_cast<unsigned char>(text[0]));
    } else if (harmful(next.code)) {
      shown += next.code < 0x100 ? fmt::format("\\x{:02x}", static_cast<uint32_t>(next.code))
                                 : fmt::format("\\u{:04x}", static_cast<uint32_t>(next.code));
    } else {
      shown += text.substr(0, length);
    }
    text.remove_prefix(length);
  }
  return shown;
}

std::string toned(std::string_view text, Tone tone) {
  constexpr std::string_view kCodes[] = {"", "32", "33", "1;31", "1"};
  if (tone == Tone::plain || text.empty()) return std::string(text);
  return fmt::format("\x1b[{}m{}\x1b[0m", kCodes[static_cast<size_t>(tone)], text);
}

std::string Table::text(bool colours) const {
  std::vector<size_t> widths;
  for (const auto& row : rows_) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], width_of(row[i].text));
  }
  std::string text;
  for (const auto& row : rows_) {
    size_t gap = 0;
    for (size_t i = 0; i < row.size(); ++i) {
      if (!row[i].text.empty()) {
        text.append(gap, ' ').append(colours ? toned(row[i].text, row[i].tone) : row[i].text);
        gap = 0;
      }
      gap += widths[i] - width_of(row[i].text) + 2;
    }
    text += '\n';
  }
  return text;
}

std::string wrapped(std::string_view text, size_t first_indent, size_t indent, size_t width) {
  std::string lines(first_indent, ' ');
  size_t used = first_indent;
  bool is_first = true;
  for (const std::string_view word : split(text, ' ')) {
    if (!is_first && width > 0 && used + 1 + width_of(word) > width) {
      lines.append("\n").append(indent, ' ');
      used = indent;
    } else if (!is_first) {
      lines += ' ';
      ++used;
    }
    lines += word;
    used += width_of(word);
    is_first = false;
  }
  return lines + '\n';
}

std::string local_time_text(int64_t unix_ms) {
  const time_t seconds = static_cast<time_t>(unix_ms / 1000);
  tm local{};
  std::array<char, 32> text{};
  if (::localtime_r(&seconds, &local) == nullptr) return "";
  return {text.data(), ::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S %z", &local)};
}

std::string shortened(std::string text, size_t width) {
  if (width == 0 || width_of(text) <= width) return text;
  size_t end = 0;
  for (size_t shown = 0; shown + 3 < width; ++shown) {
    do ++end;
    while ((static_cast<unsigned char>(text[end]) & 0xC0) == 0x80);
  }
  return text.substr(0, end) + "...";
}

}  // namespace holdfast::sentinel::cli
