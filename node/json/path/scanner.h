// A position in the text of a path or a regular expression.
#pragma once

#include <cstddef>
#include <string_view>

namespace holdfast::node::json {

class Scanner {
 protected:
  explicit Scanner(std::string_view text) : text_(text) {}

  static constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
  static constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
  static constexpr bool is_ascii(char c) { return (c & 0x80) == 0; }
  static constexpr bool is_one_of(char c, std::string_view set) { return set.contains(c); }

  bool done() const { return at_ == text_.size(); }
  // These two return a zero byte at the end.
  char peek(size_t ahead = 0) const { return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0'; }
  char next() { return done() ? '\0' : text_[at_++]; }
  std::string_view since(size_t start) const { return text_.substr(start, at_ - start); }

  bool take(char c) {
    if (done() || text_[at_] != c) return false;
    ++at_;
    return true;
  }
  bool take(std::string_view token) {
    if (!text_.substr(at_).starts_with(token)) return false;
    at_ += token.size();
    return true;
  }
  template <class Predicate>
  std::string_view take_while(Predicate accepts) {
    const size_t start = at_;
    while (!done() && accepts(text_[at_])) ++at_;
    return since(start);
  }
  // Takes all bytes of one UTF-8 character.
  std::string_view take_character() {
    const size_t start = at_;
    next();
    take_while([](char c) { return (c & 0xc0) == 0x80; });
    return since(start);
  }

  std::string_view text_;
  size_t at_ = 0;
};

}  // namespace holdfast::node::json
