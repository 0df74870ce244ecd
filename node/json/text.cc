#include "node/json/text.h"

#include <algorithm>
#include <charconv>

#include "node/json/blocks.h"
#include "node/json/numbers.h"

namespace holdfast::node::json {

namespace {

// The characters that have a short escape, and its second character. Other control characters become \u00xx.
constexpr std::string_view kEscapedCharacters = "\"\\\b\f\n\r\t", kEscapeLetters = "\"\\bfnrt";

bool needs_escape(char character) {
  return static_cast<uint8_t>(character) < 0x20 || character == '"' || character == '\\';
}

size_t escape_size(char letter) { return letter == 'u' ? 6 : 2; }

// The two outputs of print_value().
struct TextCounter {
  size_t size = 0;

  void put(char /*character*/) { ++size; }
  void put(std::string_view text) { size += text.size(); }
  void put_number(View number) {
    char text[kMaxNumberText];
    size += print_number(text, number) - text;
  }
};

// Collects short pieces on the stack, because appending each to a string costs more than producing it.
class TextAppender {
 public:
  explicit TextAppender(std::string& out) : out_(out) {}

  void put(char character) {
    char* at = room(1);
    *at = character;
    end_ = at + 1;
  }
  void put(std::string_view text) {
    char* at = room(text.size());
    if (text.size() > sizeof buffer_) {
      out_ += text;
    } else {
      end_ = at + text.copy(at, text.size());
    }
  }
  void put_number(View number) { end_ = print_number(room(kMaxNumberText), number); }
  [[gnu::noinline]] void flush() { out_.append(buffer_, std::exchange(end_, buffer_) - buffer_); }

 private:
  char* room(size_t size) {
    if (size > static_cast<size_t>(std::end(buffer_) - end_)) flush();
    return end_;
  }

  std::string& out_;
  char buffer_[4096];
  char* end_ = buffer_;
};

template <class Output>
[[gnu::always_inline]] inline void print_string(Output& out, std::string_view escaped) {
  out.put('"');
  out.put(escaped);
  out.put('"');
}

template <class Output>
[[gnu::noinline]] void print_container(Output& out, View container);

template <class Output>
[[gnu::always_inline]] inline void print_value(Output& out, View value) {
  if (value.kind() == Kind::string) return print_string(out, value.escaped());
  if (value.is_container()) return print_container(out, value);
  if (value.is_number()) return out.put_number(value);
  using namespace std::string_view_literals;
  out.put(value.kind() == Kind::null ? "null"sv : value.boolean() ? "true"sv : "false"sv);
}

template <class Output>
[[gnu::flatten]] void print_container(Output& out, View container) {
  const bool object = container.kind() == Kind::object;
  out.put(object ? '{' : '[');
  for (Children child = container.children(); !child.done(); ++child) {
    if (child->position > 0) out.put(',');
    if (object) {
      print_string(out, child->name);
      out.put(':');
    }
    print_value(out, child->value);
  }
  out.put(object ? '}' : ']');
}

}  // namespace

std::string_view escape(std::string_view text, std::string& scratch) {
  const auto find_next = [&] {
    return std::ranges::find_if(text, [](char c) { return needs_escape(c); }) - text.begin();
  };
  size_t plain = find_next();
  if (plain == text.size()) return text;
  scratch.clear();
  for (; plain < text.size(); text.remove_prefix(plain + 1), plain = find_next()) {
    scratch.append(text.data(), plain) += '\\';
    if (const size_t known = kEscapedCharacters.find(text[plain]); known != std::string_view::npos) {
      scratch += kEscapeLetters[known];
    } else {
      scratch.append(text[plain] < 0x10 ? "u000" : "u001") += "0123456789abcdef"[text[plain] & 0xf];
    }
  }
  return scratch += text;
}

std::string_view unescape(std::string_view escaped, std::string& scratch) {
  size_t plain = escaped.find('\\');
  if (plain == std::string_view::npos) return escaped;
  scratch.clear();
  for (; plain != std::string_view::npos; plain = escaped.find('\\')) {
    const char letter = escaped[plain + 1];
    char character = 0;
    if (letter == 'u') {
      std::from_chars(&escaped[plain + 2], &escaped[plain] + escape_size(letter), character, 16);
    } else {
      character = kEscapedCharacters[kEscapeLetters.find(letter)];
    }
    scratch.append(escaped.data(), plain) += character;
    escaped.remove_prefix(plain + escape_size(letter));
  }
  return scratch += escaped;
}

size_t unescaped_size(std::string_view escaped) {
  size_t size = escaped.size();
  for (size_t at = escaped.find('\\'); at != std::string_view::npos; at = escaped.find('\\', at + 2)) {
    size -= escape_size(escaped[at + 1]) - 1;
  }
  return size;
}

bool is_utf8(std::string_view text) {
  constexpr uint32_t kLeastOfLength[] = {0, 0, 0x80, 0x800, 0x10000};
  for (size_t at = 0; at < text.size();) {
    const auto first = static_cast<uint8_t>(text[at++]);
    if (first < 0x80) continue;
    const size_t length = std::countl_one(first);
    if (length < 2 || length > 4 || length - 1 > text.size() - at) return false;
    uint32_t code = first & (0x7fU >> length);
    for (size_t left = length - 1; left > 0; --left, ++at) {
      if ((text[at] & 0xc0) != 0x80) return false;
      code = code << 6 | (text[at] & 0x3f);
    }
    if (code < kLeastOfLength[length] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return false;
  }
  return true;
}

size_t text_size(View value) {
  if (is_pointer(value.bytes()) && value.is_container()) {
    size_t& size = long_container(value.bytes()).text_size;
    if (size > 0) return size;
    for (const Child& child : value.children()) size += child_text_size(value.kind(), child.name, child.value);
    return ++size;
  }
  TextCounter counter;
  print_value(counter, value);
  return counter.size;
}

void append_text(std::string& out, View value) {
  // One more byte is reserved, because a closing bracket often follows.
  if (block_memory(value.bytes()) > kMaxUnmeasuredBytes) out.reserve(out.size() + text_size(value) + 1);
  TextAppender appender(out);
  print_value(appender, value);
  appender.flush();
}

void append_spaced_text(std::string& out, View value, const Spacing& spacing, size_t level) {
  if (!value.is_container() || value.size() == 0) return append_text(out, value);
  const auto break_line = [&](size_t indents) {
    out += spacing.newline;
    for (; indents > 0 && !spacing.indent.empty(); --indents) out += spacing.indent;
  };
  const bool object = value.kind() == Kind::object;
  out += object ? '{' : '[';
  for (const Child& child : value.children()) {
    if (child.position > 0) out += ',';
    break_line(level + 1);
    if (object) out.append("\"").append(child.name).append("\":").append(spacing.space);
    append_spaced_text(out, child.value, spacing, level + 1);
  }
  break_line(level);
  out += object ? '}' : ']';
}

}  // namespace holdfast::node::json
