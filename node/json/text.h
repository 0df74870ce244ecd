// The text of JSON values.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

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

// Writes a value's text in slices, so that the caller can pause or give up. The value must not change meanwhile.
class TextWriter {
 public:
  // `level` is the number of containers around the value, for its indentation.
  explicit TextWriter(View value, Spacing spacing = {}, size_t level = 0)
      : spacing_(spacing), level_(level), root_(value) {}

  // Appends to `out` until it has at least `size` bytes, and returns whether more text follows. It exceeds that size by at
  // most one packed value or one string of the spacing.
  bool write(std::string& out, size_t size);

 private:
  enum class Step : uint8_t { value, separator, name, colon, quote, bracket };
  struct Open {
    Children children;
    bool object;
  };

  void step(std::string& out);
  void begin_value(std::string& out);

  const Spacing spacing_;
  const size_t level_;
  const View root_;
  std::vector<Open> open_;
  Step step_ = Step::value;
  // These are written before the next step.
  size_t indents_ = 0;
  std::string_view pending_;
};

}  // namespace holdfast::node::json
