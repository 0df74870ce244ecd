#include "node/scripting/library/message_pack.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <string>

#include "node/scripting/lua/state.h"

namespace holdfast::node::scripting {
namespace {

using lua::Stack;
using lua::Type;

constexpr int kMaxDepthWritten = 16;

template <std::unsigned_integral Number>
Number big_endian(Number number) {
  if constexpr (std::endian::native == std::endian::little) return std::byteswap(number);
  return number;
}

class Packer {
 public:
  explicit Packer(Stack stack) : stack_(stack), limit_(stack) {}

  // Packs the value on top and leaves it there.
  void value(int depth) {
    const Type type = stack_.type(-1);
    if (limit_.is_exceeded(out_.size(), type == Type::string ? stack_.to_string(-1).size() : 0))
      stack_.fail("The packed values are too long.");
    switch (type) {
      case Type::string:
        return string(stack_.to_string(-1));
      case Type::number:
        return number(stack_.to_number(-1));
      case Type::boolean:
        return byte(stack_.to_boolean(-1) ? 0xc3 : 0xc2);
      case Type::table:
        if (depth < kMaxDepthWritten) return table(depth + 1);
        break;
      default:
        break;
    }
    byte(0xc0);
  }
  const std::string& bytes() const { return out_; }

 private:
  void byte(unsigned value) { out_ += static_cast<char>(value); }
  template <std::unsigned_integral Number>
  void typed(unsigned type, Number number) {
    byte(type);
    number = big_endian(number);
    out_.append(reinterpret_cast<const char*>(&number), sizeof number);
  }

  void number(double value) {
    if (value != std::floor(value) || value < -0x1p63 || value >= 0x1p63) {
      const auto single = static_cast<float>(value);
      if (static_cast<double>(single) == value) return typed(0xca, std::bit_cast<uint32_t>(single));
      return typed(0xcb, std::bit_cast<uint64_t>(value));
    }
    const auto whole = static_cast<int64_t>(value);
    const auto bits = static_cast<uint64_t>(whole);
    if (whole >= 0) {
      if (whole < 128) return byte(static_cast<unsigned>(whole));
      if (whole <= UINT8_MAX) return typed(0xcc, static_cast<uint8_t>(bits));
      if (whole <= UINT16_MAX) return typed(0xcd, static_cast<uint16_t>(bits));
      if (whole <= UINT32_MAX) return typed(0xce, static_cast<uint32_t>(bits));
      return typed(0xcf, bits);
    }
    if (whole >= -32) return byte(static_cast<uint8_t>(bits));
    if (whole >= INT8_MIN) return typed(0xd0, static_cast<uint8_t>(bits));
    if (whole >= INT16_MIN) return typed(0xd1, static_cast<uint16_t>(bits));
    if (whole >= INT32_MIN) return typed(0xd2, static_cast<uint32_t>(bits));
    typed(0xd3, bits);
  }

  void string(std::string_view text) {
    if (text.size() < 32) {
      byte(0xa0 | static_cast<unsigned>(text.size()));
    } else if (text.size() <= UINT8_MAX) {
      typed(0xd9, static_cast<uint8_t>(text.size()));
    } else if (text.size() <= UINT16_MAX) {
      typed(0xda, static_cast<uint16_t>(text.size()));
    } else {
      typed(0xdb, static_cast<uint32_t>(text.size()));
    }
    out_ += text;
  }

  void header(unsigned few, unsigned many, size_t count) {
    if (count < 16) {
      byte(few | static_cast<unsigned>(count));
    } else if (count <= UINT16_MAX) {
      typed(many, static_cast<uint16_t>(count));
    } else {
      typed(many + 1, static_cast<uint32_t>(count));
    }
  }

  void table(int depth) {
    lua::State::of(stack_).check(stack_);
    stack_.reserve(4);
    size_t count = 0;
    double greatest = 0;
    bool array = true;
    stack_.push_nil();
    while (stack_.next(-2)) {
      const double key = stack_.type(-2) == Type::number ? stack_.to_number(-2) : 0;
      array = array && key >= 1 && key == std::floor(key);
      greatest = std::max(greatest, key);
      ++count;
      stack_.pop();
    }
    if (array && greatest == static_cast<double>(count)) {
      header(0x90, 0xdc, count);
      for (size_t i = 1; i <= count; ++i) {
        stack_.get_item(-1, static_cast<int>(i));
        value(depth);
        stack_.pop();
      }
      return;
    }
    header(0x80, 0xde, count);
    stack_.push_nil();
    while (stack_.next(-2)) {
      stack_.push_copy(-2);
      value(depth);
      stack_.pop();
      value(depth);
      stack_.pop();
    }
  }

  Stack stack_;
  lua::TextLimit limit_;
  std::string out_;
};

int pack_messages(Stack stack) {
  const int count = stack.size();
  stack.require(count > 0, 0, "MessagePack pack needs input.");
  Packer packer(stack);
  for (int i = 1; i <= count; ++i) {
    stack.push_copy(i);
    packer.value(0);
    stack.pop();
  }
  stack.push(packer.bytes());
  return 1;
}

class Unpacker {
 public:
  Unpacker(Stack stack, std::string_view bytes) : stack_(stack), rest_(bytes) {}

  bool at_end() const { return rest_.empty(); }
  size_t left() const { return rest_.size(); }

  // Pushes the next value.
  void value() {
    const unsigned type = number<uint8_t>();
    if (type < 0x80) return stack_.push(static_cast<double>(type));
    if (type >= 0xe0) return stack_.push(static_cast<double>(static_cast<int8_t>(type)));
    if (type < 0x90) return map(type & 15);
    if (type < 0xa0) return array(type & 15);
    if (type < 0xc0) return string(type & 31);
    switch (type) {
      case 0xc0:
        return stack_.push_nil();
      case 0xc2:
        return stack_.push(false);
      case 0xc3:
        return stack_.push(true);
      case 0xca:
        return stack_.push(static_cast<double>(std::bit_cast<float>(number<uint32_t>())));
      case 0xcb:
        return stack_.push(std::bit_cast<double>(number<uint64_t>()));
      case 0xcc:
        return whole(number<uint8_t>());
      case 0xcd:
        return whole(number<uint16_t>());
      case 0xce:
        return whole(number<uint32_t>());
      case 0xcf:  // unsigned, but Redis reads it as signed
      case 0xd3:
        return whole(static_cast<int64_t>(number<uint64_t>()));
      case 0xd0:
        return whole(static_cast<int8_t>(number<uint8_t>()));
      case 0xd1:
        return whole(static_cast<int16_t>(number<uint16_t>()));
      case 0xd2:
        return whole(static_cast<int32_t>(number<uint32_t>()));
      case 0xd9:
        return string(number<uint8_t>());
      case 0xda:
        return string(number<uint16_t>());
      case 0xdb:
        return string(number<uint32_t>());
      case 0xdc:
        return array(number<uint16_t>());
      case 0xdd:
        return array(number<uint32_t>());
      case 0xde:
        return map(number<uint16_t>());
      case 0xdf:
        return map(number<uint32_t>());
      default:
        stack_.fail("Bad data format in input.");
    }
  }

 private:
  std::string_view take(size_t count) {
    if (rest_.size() < count) stack_.fail("Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  template <std::unsigned_integral Number>
  Number number() {
    Number value;
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
    return big_endian(value);
  }
  void whole(int64_t value) { stack_.push(static_cast<double>(value)); }
  void string(size_t size) { stack_.push(take(size)); }

  void nest() {
    lua::State::of(stack_).check(stack_);
    stack_.reserve(4);
    stack_.push_table();
  }
  // Allocates memory as elements are read, because `count` may be far greater than the input.
  void array(uint32_t count) {
    nest();
    for (uint32_t i = 1; i <= count; ++i) {
      value();
      stack_.set_item(-2, static_cast<int>(i));
    }
  }
  void map(uint32_t count) {
    nest();
    for (uint32_t i = 0; i < count; ++i) {
      value();
      value();
      stack_.set_pair(-3);
    }
  }

  Stack stack_;
  std::string_view rest_;
};

// Unpacks up to `limit` values from `offset` on, or all if both are 0. Otherwise, the first result is the offset of the
// next value, or -1 at the end.
int unpack_from(Stack stack, int64_t limit, int64_t offset) {
  const std::string_view bytes = stack.string_argument(1);
  if (offset < 0 || limit < 0) {
    stack.fail("Invalid request to unpack with offset of %d and limit of %d.", static_cast<int>(offset),
               static_cast<int>(bytes.size()));
  }
  if (static_cast<size_t>(offset) > bytes.size()) {
    stack.fail("Start offset %d greater than input length %d.", static_cast<int>(offset),
               static_cast<int>(bytes.size()));
  }
  const bool all = limit == 0 && offset == 0;
  const int before = stack.size();
  if (!all) stack.push(-1.0);
  Unpacker unpacker(stack, bytes.substr(static_cast<size_t>(offset)));
  for (int64_t done = 0; !unpacker.at_end() && (all || done < limit); ++done) {
    stack.reserve(4);
    unpacker.value();
  }
  if (!all && !unpacker.at_end()) {
    stack.push(static_cast<double>(bytes.size() - unpacker.left()));
    lua_replace(stack.raw(), before + 1);
  }
  return stack.size() - before;
}

int64_t integer_argument(Stack stack, int at) { return stack.has_argument(at) ? stack.integer_argument(at) : 0; }

int unpack_messages(Stack stack) { return unpack_from(stack, 0, 0); }
int unpack_one(Stack stack) { return unpack_from(stack, 1, integer_argument(stack, 2)); }
int unpack_limit(Stack stack) {
  const int64_t limit = stack.integer_argument(2);
  return unpack_from(stack, limit, integer_argument(stack, 3));
}

}  // namespace

void push_message_pack(Stack stack) {
  stack.push_table();
  stack.push(lua::adapted<pack_messages>);
  stack.set_field(-2, "pack");
  stack.push(lua::adapted<unpack_messages>);
  stack.set_field(-2, "unpack");
  stack.push(lua::adapted<unpack_one>);
  stack.set_field(-2, "unpack_one");
  stack.push(lua::adapted<unpack_limit>);
  stack.set_field(-2, "unpack_limit");
  stack.push("cmsgpack");
  stack.set_field(-2, "_NAME");
  stack.push("lua-cmsgpack 0.4.0");
  stack.set_field(-2, "_VERSION");
}

}  // namespace holdfast::node::scripting
