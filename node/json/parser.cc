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

// Receives the events of Boost.JSON's parser. A string arrives in parts if it has escapes, and any token does if it spans
// two pieces of the text.
class ParseHandler {
 public:
  using Text = boost::json::string_view;
  using Code = boost::system::error_code;
  static constexpr size_t max_array_size = SIZE_MAX, max_object_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX, max_key_size = SIZE_MAX;

  explicit ParseHandler(Builder& builder) : builder_(builder) {}
  void set_piece(std::string_view text) { text_ = text; }

  static bool on_document_begin(Code&) { return true; }
  static bool on_document_end(Code&) { return true; }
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
  bool on_number_part(Text part, Code&) { return number_.append(part.data(), part.size()), true; }
  bool on_uint64(uint64_t value, Text last, Code&) { return whole_number(last), builder_.integer(value), true; }
  bool on_int64(int64_t value, Text last, Code&) {
    if (whole_number(last).starts_with('-') && value == 0) {
      builder_.real(-0.0);
    } else {
      builder_.integer(value);
    }
    return true;
  }
  // Boost's own conversion misrounds some doubles.
  bool on_double(double, Text last, Code& code) {
    const std::string_view text = whole_number(last);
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
    parts_ += escape({part.data(), part.size()}, scratch_);
  }

  std::string_view whole_number(Text last) {
    if (number_.empty()) return {last.data(), last.size()};
    scratch_ = std::exchange(number_, {});
    return scratch_.append(last.data(), last.size());
  }

  std::string_view escaped(Text last, size_t total) {
    const bool in_text =
        reinterpret_cast<uintptr_t>(last.data()) - reinterpret_cast<uintptr_t>(text_.data()) < text_.size();
    if (in_text && total == last.size()) return {last.data(), last.size()};
    collect(last, total);
    return parts_;
  }

  Builder& builder_;
  std::string_view text_;
  std::string parts_, number_, scratch_;
};

class TextParser {
 public:
  TextParser(Builder& builder, size_t max_depth) : max_depth_(max_depth), parser_(options(), builder) {}

  // Returns false if the text is invalid.
  bool write(std::string_view piece, bool more) {
    parser_.handler().set_piece(piece);
    const size_t used = parser_.write_some(more, piece.data(), piece.size(), code_);
    offset_ += used;
    next_ = used < piece.size() ? piece[used] : '\0';
    return !code_ && used == piece.size() && offset_ <= kMaxTextBytes;
  }

  size_t offset() const { return offset_; }

  std::string failure() const {
    using boost::json::error;
    if (offset_ > kMaxTextBytes) return "the text exceeds 4 GB";
    if (code_ == error::too_deep) return fmt::format("recursion limit of {} levels exceeded", max_depth_);
    if (code_ == error::exponent_overflow) return "number out of range";
    if (code_ == error::incomplete) return "unexpected end of the text";
    if (code_ != error::syntax) return code_ ? code_.message() : "trailing characters";
    if (next_ >= ' ' && next_ <= '~') return fmt::format("unexpected `{}`", next_);
    return fmt::format("unexpected byte {:#04x}", static_cast<uint8_t>(next_));
  }

 private:
  boost::json::parse_options options() const {
    boost::json::parse_options options;
    options.max_depth = max_depth_;
    return options;
  }

  const size_t max_depth_;
  boost::json::basic_parser<ParseHandler> parser_;
  boost::system::error_code code_;
  size_t offset_ = 0;
  char next_ = 0;
};

}  // namespace

Result<Document> parse(std::string_view text, size_t max_depth, uint32_t source) {
  if (text.size() > kMaxTextBytes) return fail("the text exceeds 4 GB");
  thread_local Builder builder;  // It keeps its buffers from one text to the next.
  builder.set_source(source);
  TextParser parser(builder, max_depth);
  if (parser.write(text, false)) return builder.finish();
  builder.clear();
  std::string cause = parser.failure();
  if (text.starts_with("\xef\xbb\xbf")) cause = "unexpected byte order mark";
  if (!is_utf8(text)) cause = "invalid UTF-8";
  const std::string_view parsed = text.substr(0, parser.offset());
  const size_t line_start = parsed.rfind('\n') + 1;
  return fail("{} at line {} column {}", cause, std::ranges::count(parsed, '\n') + 1, parsed.size() - line_start + 1);
}

Result<Document> parse_pieces(const std::function<void(const TakePiece&)>& read, size_t max_depth) {
  // A load serves clients between two pieces, and their commands parse too, so this builder cannot be shared.
  Builder builder;
  TextParser parser(builder, max_depth);
  bool valid = true;
  read([&](std::string_view piece) {
    // Boost 1.81 overflows its string buffer if it resumes within a character or an escape, and the piece then fills that buffer.
    constexpr size_t kSafeBytes = BOOST_JSON_STACK_BUFFER_SIZE - 8;
    for (size_t at = 0; valid && at < piece.size(); at += kSafeBytes)
      valid = parser.write(piece.substr(at, kSafeBytes), true);
  });
  if (valid && parser.write("", false)) return builder.finish();
  return fail("{} at offset {}", parser.failure(), parser.offset());
}

}  // namespace holdfast::node::json
