// Examines the text of a regular expression before RE2 compiles it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::node::json {

// Estimates for a pattern whose counted repetitions are written out.
struct RegexSize {
  size_t states = 0;        // These determine the time to match one byte.
  size_t instructions = 0;  // These determine the time and memory to compile the pattern.
};

// Measures an I-Regexp or a pattern in Rust's syntax. It may return nothing for an invalid one. RE2's own figures are known
// only after compiling, and may differ between the versions that a primary and its replica use.
std::optional<RegexSize> measure_regex(std::string_view pattern);

struct Re2Pattern {
  std::string text;
  bool needs_ascii = false;  // It has a word boundary, which RE2 finds correctly only in ASCII text.
};

// Returns an I-Regexp (RFC 9485) in RE2's syntax. If it is invalid, there is either no result or one that RE2 refuses.
std::optional<Re2Pattern> translate_i_regexp(std::string_view pattern);

// Does the same for the syntax of Rust's regex crate, which =~ has in RedisJSON. What RE2 cannot express counts as invalid.
std::optional<Re2Pattern> translate_rust_regex(std::string_view pattern);

// Replaces a search for plain words, such as \b(tea|rice)\b, by an equivalent one without word boundaries.
void rewrite_word_search(std::string& pattern);

}  // namespace holdfast::node::json
