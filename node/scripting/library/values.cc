#include "node/scripting/library/values.h"

#include <cmath>
#include <cstdint>
#include <string>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "node/scripting/lua/state.h"

namespace holdfast::node::scripting {
namespace {

using lua::Stack;
using lua::Type;

class ReplyReader {
 public:
  ReplyReader(Stack stack, std::string_view reply, int protocol) : stack_(stack), rest_(reply), protocol_(protocol) {}

  void value() {
    const char type = rest_.front();
    rest_.remove_prefix(1);
    switch (type) {
      case ':':
        return stack_.push(static_cast<double>(integer()));
      case '$':
        return bulk();
      case '*':
        return array();
      case '+':
        return named("ok", line());
      case '-':
        return named("err", line());
      case '_':
        line();
        return missing();
      case '#':
        return stack_.push(line() == "t");
      case ',':
        return real();
      case '(':
        return named("big_number", line());
      case '=':
        return verbatim();
      case '%':
        return map();
      case '~':
        return set();
      case '|':
        return attributes();
      default:
        HOLDFAST_ASSERT(!"a reply of ours");
    }
  }

 private:
  std::string_view line() {
    const size_t end = rest_.find('\r');
    const std::string_view text = rest_.substr(0, end);
    rest_.remove_prefix(end + 2);
    return text;
  }
  int64_t integer() { return parse_int64(line()).value_or(0); }
  std::string_view bytes(int64_t size) {
    const std::string_view text = rest_.substr(0, static_cast<size_t>(size));
    rest_.remove_prefix(static_cast<size_t>(size) + 2);
    return text;
  }

  void missing() {
    if (protocol_ == 3) {
      stack_.push_nil();
    } else {
      stack_.push(false);
    }
  }
  void bulk() {
    const int64_t size = integer();
    if (size < 0) return missing();
    stack_.push(bytes(size));
  }
  void named(const char* name, std::string_view text) {
    stack_.push_table(0, 1);
    stack_.push(text);
    stack_.set_field(-2, name);
  }
  void real() {
    stack_.push_table(0, 1);
    stack_.push(parse_double(line()).value_or(std::nan("")));
    stack_.set_field(-2, "double");
  }
  void verbatim() {
    const std::string_view text = bytes(integer());
    stack_.push_table(0, 1);
    stack_.push_table(0, 2);
    stack_.push(text.substr(4));
    stack_.set_field(-2, "string");
    stack_.push(text.substr(0, 3));
    stack_.set_field(-2, "format");
    stack_.set_field(-2, "verbatim_string");
  }
  void array() {
    const int64_t count = integer();
    if (count < 0) return missing();
    stack_.reserve(4);
    stack_.push_table(static_cast<size_t>(count));
    for (int64_t i = 1; i <= count; ++i) {
      value();
      stack_.set_item(-2, static_cast<int>(i));
    }
  }
  void map() {
    const int64_t count = integer();
    stack_.reserve(6);
    stack_.push_table(0, 1);
    stack_.push_table(0, static_cast<size_t>(count));
    for (int64_t i = 0; i < count; ++i) {
      value();
      value();
      stack_.set_pair(-3);
    }
    stack_.set_field(-2, "map");
  }
  void set() {
    const int64_t count = integer();
    stack_.reserve(6);
    stack_.push_table(0, 1);
    stack_.push_table(0, static_cast<size_t>(count));
    for (int64_t i = 0; i < count; ++i) {
      value();
      stack_.push(true);
      stack_.set_pair(-3);
    }
    stack_.set_field(-2, "set");
  }
  // Skips the attributes, which scripts do not get, and pushes the reply that follows them.
  void attributes() {
    for (int64_t left = integer() * 2; left > 0; --left) {
      value();
      stack_.pop();
    }
    value();
  }

  Stack stack_;
  std::string_view rest_;
  int protocol_;
};

std::string without_line_breaks(std::string_view text) {
  std::string clean(text);
  for (char& c : clean) {
    if (c == '\r' || c == '\n') c = ' ';
  }
  return clean;
}

class ValueWriter {
 public:
  ValueWriter(Stack stack, resp::Writer& reply, int protocol)
      : stack_(stack),
        reply_(reply),
        protocol_(protocol),
        most_bytes_(reply.buffer().size() + lua::State::of(stack).most_memory()) {}

  // Writes the value on top and pops it.
  void value() {
    if (reply_.buffer().size() > most_bytes_ || !reply_.reserve(1)) stack_.fail("the reply is too long");
    switch (stack_.type(-1)) {
      case Type::string:
        reply_.bulk(stack_.to_string(-1));
        break;
      case Type::number:
        reply_.integer(whole(stack_.to_number(-1)));
        break;
      case Type::boolean:
        boolean(stack_.to_boolean(-1));
        break;
      case Type::table:
        if (stack_.try_reserve(4)) {
          table();
        } else {
          reply_.error("ERR reached lua stack limit");  // at about 8,000 nested tables
        }
        break;
      default:
        reply_.null();
    }
    stack_.pop();
  }

 private:
  static int64_t whole(double value) {
    return value >= -0x1p63 && value < 0x1p63 ? static_cast<int64_t>(value) : INT64_MIN;
  }

  void boolean(bool value) {
    if (protocol_ == 3) return reply_.boolean(value);
    if (value) return reply_.integer(1);
    reply_.null();
  }

  // Pushes a field of the table on top if it has this type. Otherwise returns false.
  bool field(const char* name, Type type) {
    stack_.get_field(-1, name);
    if (stack_.type(-1) == type) return true;
    stack_.pop();
    return false;
  }

  void table() {
    if (const int length = plain_length(); length >= 0) return elements(length);
    if (field("err", Type::string)) {
      const std::string_view text = stack_.to_string(-1);
      if (reply_.reserve(text.size())) reply_.error(text.substr(0, text.find_last_not_of("\r\n") + 1));
    } else if (field("ok", Type::string)) {
      reply_.simple(without_line_breaks(stack_.to_string(-1)));
    } else if (field("double", Type::number)) {
      reply_.real(stack_.to_number(-1));
    } else if (field("big_number", Type::string)) {
      reply_.big_number(without_line_breaks(stack_.to_string(-1)));
    } else if (field("verbatim_string", Type::table)) {
      if (!verbatim()) {
        stack_.pop();
        return array();
      }
    } else if (field("map", Type::table)) {
      map();
    } else if (field("set", Type::table)) {
      set();
    } else {
      return array();
    }
    stack_.pop();
  }

  bool verbatim() {
    if (!field("string", Type::string)) return false;
    const std::string_view text = stack_.to_string(-1);
    stack_.pop();  // `text` stays valid, because the table refers to it
    if (!field("format", Type::string)) return false;
    std::string format(stack_.to_string(-1).substr(0, 3));
    format.resize(3, ' ');
    stack_.pop();
    reply_.verbatim(text, without_line_breaks(format));
    return true;
  }

  size_t pairs() {
    size_t count = 0;
    stack_.push_nil();
    for (; stack_.next(-2); ++count) stack_.pop();
    return count;
  }

  void map() {
    reply_.map(pairs());
    stack_.push_nil();
    while (stack_.next(-2)) {
      stack_.push_copy(-2);
      value();
      value();
    }
  }

  void set() {
    reply_.set(pairs());
    stack_.push_nil();
    while (stack_.next(-2)) {
      stack_.pop();
      stack_.push_copy(-1);
      value();
    }
  }

  // Returns the length of a table that has only elements 1 to n, the most common kind. Returns -1 for any other.
  int plain_length() {
    int length = 0;
    stack_.push_nil();
    while (stack_.next(-2)) {
      if (stack_.type(-2) != Type::number || stack_.to_number(-2) != length + 1) {
        stack_.pop(2);
        return -1;
      }
      ++length;
      stack_.pop();
    }
    return length;
  }

  // Writes the elements up to the first nil.
  void array() {
    int count = 0;
    for (bool more = true; more; stack_.pop()) {
      stack_.get_item(-1, count + 1);
      more = stack_.type(-1) != Type::nil;
      if (more) ++count;
    }
    elements(count);
  }

  void elements(int count) {
    reply_.array(static_cast<size_t>(count));
    for (int i = 1; i <= count; ++i) {
      stack_.get_item(-1, i);
      value();
    }
  }

  Stack stack_;
  resp::Writer& reply_;
  int protocol_;
  size_t most_bytes_;  // in the buffer of reply_
};

}  // namespace

void push_reply(Stack stack, std::string_view reply, int protocol) { ReplyReader(stack, reply, protocol).value(); }

void push_error(Stack stack, std::string_view text) {
  stack.push_table(0, 1);
  stack.push(text);
  stack.set_field(-2, "err");
}

void write_value(Stack stack, resp::Writer& reply, int protocol) {
  stack.push_copy(-1);
  ValueWriter(stack, reply, protocol).value();
}

}  // namespace holdfast::node::scripting
