#include "node/json/parser.h"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "node/json/builder.h"
#include "node/json/text.h"

namespace holdfast::node::json {

namespace {

// Receives the events of Boost.JSON's parser. It gets the whole text at once, so a valid number is never split, and a
// string is split only if it has escapes.
class ParseHandler {
 public:
  using Text = boost::json::string_view;
  using Code = boost::system::error_code;
  static constexpr size_t max_array_size = SIZE_MAX, max_object_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX, max_key_size = SIZE_MAX;

  ParseHandler(Builder& builder, std::string_view text) : builder_(builder), text_(text) {}

  static bool on_document_begin(Code&) { return true; }
  static bool on_document_end(Code&) { return true; }
  static bool on_number_part(Text, Code&) { return true; }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }

  bool on_array_begin(Code&) { return builder_.begin(Kind::array), true; }
  bool on_array_end(size_t, Code&) { return builder_.end(), true; }
  bool on_object_begin(Code&) { return builder_.begin(Kind::object), true; }
  bool on_object_end(size_t, Code&) { return builder_.end(), true; }
  bool on_key_part(Text part, size_t total, Code&) { return collect(part, total), true; }
  bool on_key(Text last, size_t total, Code&) { return builder_.name(escaped(last, total)), true; }
  bool on_string_part(Text part, size_t total, Code&) { return collect(part, total), true; }
  bool on_string(Text last, size_t total, Code&) { return builder_.string(escaped(last, total)), true; }
  bool on_bool(bool value, Code&) { return builder_.boolean(value), true; }
  bool on_null(Code&) { return builder_.null(), true; }
  bool on_uint64(uint64_t value, Text, Code&) { return builder_.integer(value), true; }
  bool on_int64(int64_t value, Text text, Code&) {
    if (value == 0 && text.front() == '-') {
      builder_.real(-0.0);
    } else {
      builder_.integer(value);
    }
    return true;
  }
  // Boost's own conversion misrounds some doubles.
  bool on_double(double, Text text, Code& code) {
    double value = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) {
      value = std::strtod(std::string(text).c_str(),
                          nullptr);  // Unlike from_chars, it tells an underflow from an overflow.
    }
    if (std::isinf(value)) {
      code = boost::json::error::exponent_overflow;
      return false;
    }
    builder_.real(value);
    return true;
  }

 private:
  void collect(Text part, size_t total) {
    if (total == part.size()) parts_.clear();
    parts_.append(part.data(), part.size());
  }

  std::string_view escaped(Text last, size_t total) {
    const bool in_text =
        reinterpret_cast<uintptr_t>(last.data()) - reinterpret_cast<uintptr_t>(text_.data()) < text_.size();
    if (in_text && total == last.size()) return {last.data(), last.size()};
    collect(last, total);
    return escape(parts_, scratch_);
  }

  Builder& builder_;
  const std::string_view text_;
  std::string parts_, scratch_;
};

std::string describe(const boost::system::error_code& code, std::string_view text, size_t max_depth) {
  using boost::json::error;
  if (code == error::too_deep) return fmt::format("recursion limit of {} levels exceeded", max_depth);
  if (code == error::exponent_overflow) return "number out of range";
  if (text.starts_with("\xef\xbb\xbf")) return "unexpected byte order mark";
  if (!is_utf8(text)) return "invalid UTF-8";
  if (code == error::incomplete) return "unexpected end of the JSON text";
  if (code == error::syntax) return "invalid JSON";
  return code ? code.message() : "trailing characters";
}

}  // namespace

Result<Document> parse(std::string_view text, size_t max_depth) {
  if (text.size() > kMaxTextBytes) return fail("the JSON text is longer than {} bytes", kMaxTextBytes);
  thread_local Builder builder;  // It keeps its buffers.
  boost::json::parse_options options;
  options.max_depth = max_depth;
  boost::json::basic_parser<ParseHandler> parser(options, builder, text);
  boost::system::error_code code;
  const std::string_view parsed = text.substr(0, parser.write_some(false, text.data(), text.size(), code));
  if (!code && parsed.size() == text.size()) return builder.finish();
  builder.clear();
  const size_t line_start = parsed.rfind('\n') + 1;
  return fail("{} at line {} column {}", describe(code, text, max_depth), std::ranges::count(parsed, '\n') + 1,
              parsed.size() - line_start + 1);
}

}  // namespace holdfast::node::json
