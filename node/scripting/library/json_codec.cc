#include "node/scripting/library/json_codec.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "common/base/text.h"
#include "node/scripting/lua/state.h"

namespace holdfast::node::scripting {
namespace {

using lua::Stack;
using lua::Type;

// --- Encoding ---

class Encoder {
 public:
  Encoder(Stack stack, const Json::Options& options, int array_metatable)
      : stack_(stack), options_(options), array_metatable_(array_metatable), limit_(stack) {}

  // Encodes the value on top and leaves it there.
  void value(int depth) {
    const Type type = stack_.type(-1);
    if (limit_.is_exceeded(out_.size(), type == Type::string ? stack_.to_string(-1).size() : 0))
      stack_.fail("Cannot serialise, the text is too long");
    switch (type) {
      case Type::string:
        return string(stack_.to_string(-1));
      case Type::number:
        return number(stack_.to_number(-1));
      case Type::boolean:
        out_ += stack_.to_boolean(-1) ? "true" : "false";
        return;
      case Type::nil:
        out_ += "null";
        return;
      case Type::table:
        return table(depth + 1);
      default:
        break;
    }
    if (!stack_.is_null_pointer(-1)) refuse("type not supported");
    out_ += "null";
  }
  const std::string& text() const { return out_; }

 private:
  [[noreturn]] void refuse(const char* reason) { stack_.fail("Cannot serialise %s: %s", stack_.type_name(-1), reason); }

  void table(int depth) {
    if (depth > options_.most_depth_encoded) stack_.fail("Cannot serialise, excessive nesting (%d)", depth);
    lua::State::of(stack_).check(stack_);
    stack_.reserve(4);
    if (marked_as_array()) return array(static_cast<int>(stack_.length(-1)), depth);
    const int length = array_length();
    if (length > 0) {
      array(length, depth);
    } else {
      object(depth);
    }
  }

  // Returns whether the table's metatable is that of decoded arrays, or one of the script's own with the same mark.
  bool marked_as_array() {
    if (lua_getmetatable(stack_.raw(), -1) == 0) return false;
    stack_.get_field(-1, kJsonArrayMark);
    const bool marked = stack_.to_boolean(-1) || lua_rawequal(stack_.raw(), -2, array_metatable_) != 0;
    stack_.pop(2);
    return marked;
  }

  // Returns the greatest index if every key is an index, or 0 if the table is empty or must be encoded as an object.
  int array_length() {
    double greatest = 0;
    int count = 0;
    stack_.push_nil();
    while (stack_.next(-2)) {
      const double key = stack_.type(-2) == Type::number ? stack_.to_number(-2) : 0;
      if (key < 1 || key != std::floor(key) || key > INT32_MAX) {
        stack_.pop(2);
        return 0;
      }
      greatest = std::max(greatest, key);
      ++count;
      stack_.pop();
    }
    const bool sparse = options_.sparse_ratio > 0 && greatest > options_.sparse_from &&
                        greatest > static_cast<double>(count) * options_.sparse_ratio;
    if (!sparse) return static_cast<int>(greatest);
    if (!options_.sparse_as_object) refuse("excessively sparse array");
    return 0;
  }

  void array(int length, int depth) {
    out_ += '[';
    for (int i = 1; i <= length; ++i) {
      if (i > 1) out_ += ',';
      stack_.get_item(-1, i);
      value(depth);
      stack_.pop();
    }
    out_ += ']';
  }

  void object(int depth) {
    out_ += '{';
    bool first = true;
    stack_.push_nil();
    while (stack_.next(-2)) {
      if (!first) out_ += ',';
      first = false;
      if (stack_.type(-2) == Type::number) {
        out_ += '"';
        number(stack_.to_number(-2));
        out_ += '"';
      } else if (stack_.type(-2) == Type::string) {
        string(stack_.to_string(-2));
      } else {
        stack_.pop();
        refuse("table key must be a number or string");
      }
      out_ += ':';
      value(depth);
      stack_.pop();
    }
    out_ += '}';
  }

  void number(double value) {
    if (!std::isfinite(value)) {
      if (options_.null_for_invalid_numbers) {
        out_ += "null";
        return;
      }
      if (!options_.encode_invalid_numbers) stack_.fail("Cannot serialise number: must not be NaN or Inf");
    }
    char text[32];
    const char* end;
    if (value == std::trunc(value) && std::abs(value) < 1e14 && options_.digits >= 14 &&
        !(value == 0 && std::signbit(value))) {
      end = std::to_chars(text, text + sizeof text, static_cast<int64_t>(value)).ptr;
    } else {
      end = text + std::snprintf(text, sizeof text, "%.*g", options_.digits, value);
    }
    out_.append(text, static_cast<size_t>(end - text));
  }

  void string(std::string_view text) {
    out_ += '"';
    size_t copied = 0;
    for (size_t i = 0; i < text.size(); ++i) {
      const auto byte = static_cast<unsigned char>(text[i]);
      if (byte >= 32 && byte != '"' && byte != '\\' && byte != '/' && byte != 127) continue;
      out_.append(text, copied, i - copied);
      copied = i + 1;
      escape(byte);
    }
    out_.append(text, copied);
    out_ += '"';
  }

  void escape(unsigned char byte) {
    static constexpr std::string_view kPlain = "\"\\/\b\f\n\r\t", kNamed = "\"\\/bfnrt";
    out_ += '\\';
    if (const size_t at = kPlain.find(static_cast<char>(byte)); at != std::string_view::npos) {
      out_ += kNamed[at];
      return;
    }
    static constexpr char kDigits[] = "0123456789abcdef";
    out_ += "u00";
    out_ += kDigits[byte >> 4];
    out_ += kDigits[byte & 15];
  }

  Stack stack_;
  const Json::Options& options_;
  const int array_metatable_;
  lua::TextLimit limit_;
  std::string out_;
};

// --- Decoding ---

class Decoder {
 public:
  Decoder(Stack stack, std::string_view text, const Json::Options& options, int array_metatable)
      : stack_(stack),
        begin_(text.data()),
        at_(begin_),
        end_(begin_ + text.size()),
        options_(options),
        array_metatable_(array_metatable) {}

  void document() {
    value(0);
    skip_spaces();
    if (at_ != end_) expected("the end");
  }

 private:
  void skip_spaces() {
    while (at_ != end_ && (*at_ == ' ' || *at_ == '\t' || *at_ == '\n' || *at_ == '\r')) ++at_;
  }
  bool take(char c) {
    skip_spaces();
    if (at_ == end_ || *at_ != c) return false;
    ++at_;
    return true;
  }

  // Returns the name of the next token for the error message that says what was expected instead.
  const char* token(const char* expected_instead) {
    if (at_ == end_) return "T_END";
    switch (*at_) {
      case '{':
        return "T_OBJ_BEGIN";
      case '}':
        return "T_OBJ_END";
      case '[':
        return "T_ARR_BEGIN";
      case ']':
        return "T_ARR_END";
      case ',':
        return "T_COMMA";
      case ':':
        return "T_COLON";
      case '"':
        string(expected_instead);
        return "T_STRING";
      default:
        break;
    }
    const std::string_view rest(at_, static_cast<size_t>(end_ - at_));
    if (rest.starts_with("true") || rest.starts_with("false")) return "T_BOOLEAN";
    if (rest.starts_with("null")) return "T_NULL";
    if (!starts_number()) return "invalid token";
    number(expected_instead);
    return "T_NUMBER";
  }
  [[noreturn]] void expected(const char* what) {
    const char* place = at_;
    const char* found = token(what);  // raises another error if the token itself is wrong
    at_ = place;
    expected(what, found);
  }
  [[noreturn]] void expected(const char* what, const char* found) {
    stack_.fail("Expected %s but found %s at character %d", what, found, static_cast<int>(at_ - begin_) + 1);
  }

  // Does not check what follows a sign; number() does.
  bool starts_number() const {
    if (*at_ == '-' || *at_ == '+' || (*at_ >= '0' && *at_ <= '9')) return true;
    const std::string_view word(at_, std::min<size_t>(3, static_cast<size_t>(end_ - at_)));
    return options_.decode_invalid_numbers && (iequals(word, "inf") || iequals(word, "nan"));
  }

  void value(int depth) {
    skip_spaces();
    if (at_ == end_) expected("value");
    switch (*at_) {
      case '"':
        return string("value");
      case '{':
        return object(depth + 1);
      case '[':
        return array(depth + 1);
      default:
        break;
    }
    const std::string_view rest(at_, static_cast<size_t>(end_ - at_));
    if (rest.starts_with("true")) {
      stack_.push(true);
      at_ += 4;
    } else if (rest.starts_with("false")) {
      stack_.push(false);
      at_ += 5;
    } else if (rest.starts_with("null")) {
      stack_.push_null_pointer();
      at_ += 4;
    } else if (starts_number()) {
      number("value");
    } else {
      expected("value");
    }
  }

  void nest(int depth) {
    if (depth > options_.most_depth_decoded) {
      stack_.fail("Found too many nested data structures (%d) at character %d", depth,
                  static_cast<int>(at_ - begin_) + 1);
    }
    lua::State::of(stack_).check(stack_);
    stack_.reserve(4);
    ++at_;
    stack_.push_table();
  }

  void object(int depth) {
    nest(depth);
    if (take('}')) return;
    do {
      skip_spaces();
      if (at_ == end_ || *at_ != '"') expected("object key string");
      string("object key string");
      if (!take(':')) expected("colon");
      value(depth);
      stack_.set_pair(-3);
    } while (take(','));
    if (!take('}')) expected("comma or object end");
  }

  void array(int depth) {
    nest(depth);
    if (options_.mark_decoded_arrays) {
      stack_.push_copy(array_metatable_);
      lua_setmetatable(stack_.raw(), -2);
    }
    if (take(']')) return;
    int count = 0;
    do {
      value(depth);
      stack_.set_item(-2, ++count);
    } while (take(','));
    if (!take(']')) expected("comma or array end");
  }

  void number(const char* what) {
    // Fast path: most numbers are short integers.
    const char* at = at_ + (*at_ == '-' ? 1 : 0);
    int64_t whole = 0;
    const char* digits = at;
    while (at != end_ && *at >= '0' && *at <= '9' && at - digits < 16) whole = whole * 10 + (*at++ - '0');
    const bool goes_on = at != end_ && std::string_view(".eExX0123456789").find(*at) != std::string_view::npos;
    if (at != digits && !goes_on && !(whole == 0 && *at_ == '-')) {
      stack_.push(static_cast<double>(*at_ == '-' ? -whole : whole));
      at_ = at;
      return;
    }
    char* end = nullptr;
    const double value = std::strtod(at_, &end);  // a Lua string ends in a zero byte
    if (end == at_) expected(what, "invalid number");
    stack_.push(value);
    at_ = end;
  }

  void string(const char* what) {
    const char* from = ++at_;
    while (at_ != end_ && *at_ != '"' && *at_ != '\\') ++at_;
    if (at_ != end_ && *at_ == '"') {
      stack_.push(std::string_view(from, static_cast<size_t>(at_ - from)));
      ++at_;
      return;
    }
    std::string text(from, at_);
    while (at_ != end_ && *at_ != '"') {
      if (*at_ == '\\') {
        unescape(text, what);
      } else {
        text += *at_++;
      }
    }
    if (at_ == end_) expected(what, "unexpected end of string");
    ++at_;
    stack_.push(text);
  }

  void unescape(std::string& text, const char* what) {
    static constexpr std::string_view kNamed = "\"\\/bfnrt", kPlain = "\"\\/\b\f\n\r\t";
    if (end_ - at_ < 2) expected(what, "invalid escape code");
    if (at_[1] == 'u') return unescape_unicode(text, what);
    const size_t found = kNamed.find(at_[1]);
    if (found == std::string_view::npos) expected(what, "invalid escape code");
    text += kPlain[found];
    at_ += 2;
  }

  // Parses "\u" and four hexadecimal digits. Returns -1 for anything else.
  int code_unit(const char* at) const {
    unsigned unit = 0;
    if (end_ - at < 6 || at[0] != '\\' || at[1] != 'u') return -1;
    const auto parsed = std::from_chars(at + 2, at + 6, unit, 16);
    return parsed.ptr == at + 6 ? static_cast<int>(unit) : -1;
  }

  void unescape_unicode(std::string& text, const char* what) {
    static constexpr const char* kWrong = "invalid unicode escape code";
    int code = code_unit(at_);
    size_t length = 6;
    if (code < 0 || (code & 0xfc00) == 0xdc00) expected(what, kWrong);
    if ((code & 0xfc00) == 0xd800) {
      const int low = code_unit(at_ + 6);
      if (low < 0 || (low & 0xfc00) != 0xdc00) expected(what, kWrong);
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
      length = 12;
    }
    at_ += length;
    if (code < 0x80) {
      text += static_cast<char>(code);
      return;
    }
    const int tail_bytes = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    static constexpr std::array<int, 4> kLead = {0, 0xc0, 0xe0, 0xf0};
    text += static_cast<char>(kLead[static_cast<size_t>(tail_bytes)] | code >> (6 * tail_bytes));
    for (int left = tail_bytes - 1; left >= 0; --left) text += static_cast<char>(0x80 | (code >> (6 * left) & 0x3f));
  }

  Stack stack_;
  const char* begin_;
  const char* at_;
  const char* end_;
  const Json::Options& options_;
  const int array_metatable_;
};

}  // namespace

int encode_json(Stack stack, const Json::Options& options, int array_metatable) {
  stack.require(stack.size() == 1, 1, "expected 1 argument");
  Encoder encoder(stack, options, array_metatable);
  encoder.value(0);
  stack.push(encoder.text());
  return 1;
}

int decode_json(Stack stack, const Json::Options& options, int array_metatable) {
  stack.require(stack.size() == 1, 1, "expected 1 argument");
  const std::string_view text = stack.string_argument(1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    stack.fail("JSON parser does not support UTF-16 or UTF-32");
  }
  // A zero byte ends the document, because clients in C may store the one that ends their text.
  Decoder(stack, text.substr(0, text.find('\0')), options, array_metatable).document();
  return 1;
}

}  // namespace holdfast::node::scripting
