// The text of JSON values.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "node/json/view.h"

namespace holdfast::node::json {

// Escapes quotes, backslashes and control characters. The result is `text` itself, or lies in `scratch`.
std::string_view escape(std::string_view text, std::string& scratch);
// These two accept only the results of escape().
std::string_view unescape(std::string_view escaped, std::string& scratch);
size_t unescaped_size(std::string_view escaped);
bool is_utf8(std::string_view text);

// Measuring a double costs as much as parsing it, so a smaller container, such as an embedding, is measured only on demand.
inline constexpr size_t kMaxUnmeasuredBytes = 64 * 1024;
// Returns the length of the compact text. Large containers record it, so this visits at most kMaxUnmeasuredBytes.
size_t text_size(View value);
// Returns what a child adds to its container's text, including the comma or bracket that follows it.
inline size_t child_text_size(Kind container, std::string_view escaped_name, View value) {
  return (container == Kind::object ? escaped_name.size() + 3 : 0) + text_size(value) + 1;
}
// Appends the compact text.
void append_text(std::string& out, View value);

// What JSON.GET's options put before each level, after each line, and after each colon.
struct Spacing {
  std::string_view indent, newline, space;
};

// `level` is the number of containers around the value, for its indentation.
void append_spaced_text(std::string& out, View value, const Spacing& spacing, size_t level = 0);

}  // namespace holdfast::node::json
