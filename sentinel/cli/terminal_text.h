// Text for a terminal: names made harmless, colours, columns. Pure, except for the time zone.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::sentinel::cli {

struct StatusView {
  int64_t now_unix_ms = 0;
  size_t width = 0;      // of the terminal; 0: lines may have any length
  bool colours = false;  // only on a terminal
};

// Returns text from outside (names, addresses, errors) so that it cannot move the cursor, change colours or reorder the
// line: such characters, and bytes that are no UTF-8, are shown as \x1b or \u202e.
std::string printable(std::string_view text);

enum class Tone : uint8_t { plain, good, warning, bad, heading };

// Returns the text with colour codes around it. Plain text stays as it is.
std::string toned(std::string_view text, Tone tone);

// Lines up what it is given in columns, two spaces apart.
class Table {
 public:
  struct Cell {
    std::string text;  // printable
    Tone tone = Tone::plain;
  };

  void add(std::vector<Cell> row) { rows_.push_back(std::move(row)); }
  std::string text(bool colours) const;

 private:
  std::vector<std::vector<Cell>> rows_;
};

// Breaks sentences into lines of at most `width` characters (0: one line). The first line has its own indentation.
std::string wrapped(std::string_view text, size_t first_indent, size_t indent, size_t width);

std::string local_time_text(int64_t unix_ms);

// Returns the text cut to `width` characters, with "..." at its end if it was longer. 0: not cut.
std::string shortened(std::string text, size_t width);

}  // namespace holdfast::sentinel::cli
