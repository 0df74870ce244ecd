#include "node/scripting/library/binary_struct.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <string>

#include "node/scripting/lua/state.h"

namespace holdfast::node::scripting {
namespace {

using lua::Stack;

constexpr size_t kMaxIntegerBytes = 32;

// Reads the items of a format, and applies the letters that set byte order and alignment.
class Format {
 public:
  // `passes_unknown`: letters and digits that mean nothing have no size, instead of being an error.
  Format(Stack stack, std::string_view text, bool passes_unknown = false)
      : stack_(stack), rest_(text), passes_unknown_(passes_unknown) {}

  struct Item {
    char letter = 0;  // 0 at the end of the format
    size_t size = 0;
    size_t padding = 0;  // bytes before the item
  };
  // Returns the next item. `offset` is its position in the data, before padding.
  Item next(size_t offset) {
    while (!rest_.empty()) {
      const char letter = rest_.front();
      rest_.remove_prefix(1);
      if (letter == ' ') continue;
      if (letter == '>' || letter == '<') {
        big_endian_ = letter == '>';
      } else if (letter == '!') {
        alignment_ = number(sizeof(double));
        if (!std::has_single_bit(alignment_))
          stack_.fail("alignment %d is not a power of 2", static_cast<int>(alignment_));
      } else {
        const size_t size = size_of(letter);
        return {letter, size, padding(letter, size, offset)};
      }
    }
    return {};
  }
  bool big_endian() const { return big_endian_; }

 private:
  size_t size_of(char letter) {
    switch (letter) {
      case 'b':
      case 'B':
      case 'x':
        return 1;
      case 'h':
      case 'H':
        return 2;
      case 'f':
        return 4;
      case 'l':
      case 'L':
      case 'T':
      case 'd':
        return 8;
      case 's':
        return 0;
      case 'c':
        return number(1);
      case 'i':
      case 'I': {
        const size_t size = number(4);
        if (size > kMaxIntegerBytes) {
          stack_.fail("integral size %d is larger than limit of %d", static_cast<int>(size),
                      static_cast<int>(kMaxIntegerBytes));
        }
        return size;
      }
      default:
        break;
    }
    if (passes_unknown_ && std::isalnum(static_cast<unsigned char>(letter)) != 0) return 0;
    luaL_argerror(stack_.raw(), 1, lua_pushfstring(stack_.raw(), "invalid format option '%c'", letter));
    return 0;
  }

  size_t number(size_t otherwise) {
    if (rest_.empty() || !std::isdigit(static_cast<unsigned char>(rest_.front()))) return otherwise;
    size_t value = 0;
    while (!rest_.empty() && std::isdigit(static_cast<unsigned char>(rest_.front()))) {
      value = value * 10 + static_cast<size_t>(rest_.front() - '0');
      if (value > INT32_MAX) stack_.fail("integral size overflow");
      rest_.remove_prefix(1);
    }
    return value;
  }

  size_t padding(char letter, size_t size, size_t offset) const {
    if (letter == 'c' || letter == 's' || letter == 'x' || size == 0) return 0;
    const size_t unit = std::min(size, alignment_);
    return unit > 1 ? (unit - (offset & (unit - 1))) & (unit - 1) : 0;
  }

  Stack stack_;
  std::string_view rest_;
  bool passes_unknown_;
  size_t alignment_ = 1;
  bool big_endian_ = false;
};

// Truncates a number to an integer and returns its low 64 bits. Values out of range convert as on x86-64.
uint64_t to_bits(double value) {
  if (value < 0) return value < -0x1p63 ? uint64_t{1} << 63 : static_cast<uint64_t>(static_cast<int64_t>(value));
  if (std::isnan(value)) return uint64_t{1} << 63;
  return value < 0x1p64 ? static_cast<uint64_t>(value) : 0;
}

void append_integer(std::string& out, uint64_t bits, size_t size, bool big_endian) {
  const size_t start = out.size();
  for (size_t i = 0; i < size; ++i) out += i < 8 ? static_cast<char>(bits >> (8 * i)) : '\0';
  if (big_endian) std::reverse(out.begin() + static_cast<ptrdiff_t>(start), out.end());
}

double read_integer(std::string_view bytes, bool is_signed, bool big_endian) {
  uint64_t bits = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    bits = bits << 8 | static_cast<unsigned char>(big_endian ? bytes[i] : bytes[bytes.size() - 1 - i]);
  }
  if (!is_signed) return static_cast<double>(bits);
  const size_t unused = bytes.size() < 8 ? 64 - 8 * bytes.size() : 0;
  return unused == 64 ? 0 : static_cast<double>(static_cast<int64_t>(bits << unused) >> unused);
}

int pack_struct(Stack stack) {
  Format format(stack, stack.string_argument(1));
  std::string out;
  lua::TextLimit limit(stack);
  int argument = 1;
  for (Format::Item item = format.next(0); item.letter != 0; item = format.next(out.size())) {
    if (limit.is_exceeded(out.size())) stack.fail("the packed values are too long");
    out.append(item.padding, '\0');
    switch (item.letter) {
      case 'x':
        out += '\0';
        break;
      case 'f':
        append_integer(out, std::bit_cast<uint32_t>(static_cast<float>(stack.number_argument(++argument))), 4,
                       format.big_endian());
        break;
      case 'd':
        append_integer(out, std::bit_cast<uint64_t>(stack.number_argument(++argument)), 8, format.big_endian());
        break;
      case 's':
      case 'c': {
        const std::string_view text = stack.string_argument(++argument);
        const size_t size = item.size == 0 ? text.size() : item.size;
        stack.require(text.size() >= size, argument + 1, "string too short");
        out += text.substr(0, size);
        if (item.letter == 's') out += '\0';
        break;
      }
      default:
        append_integer(out, to_bits(stack.number_argument(++argument)), item.size, format.big_endian());
        break;
    }
  }
  stack.push(out);
  return 1;
}

int unpack_struct(Stack stack) {
  Format format(stack, stack.string_argument(1));
  const std::string_view data = stack.string_argument(2);
  const double from = stack.type(3) == lua::Type::none ? 1 : stack.number_argument(3);
  stack.require(!(from >= 0 && from < 1), 3, "offset must be 1 or greater");
  const auto require_bytes = [&](bool enough) { stack.require(enough, 2, "data string too short"); };
  require_bytes(from >= 1 && from - 1 <= static_cast<double>(data.size()));
  size_t at = static_cast<size_t>(from) - 1;
  int results = 0;
  for (Format::Item item = format.next(at); item.letter != 0; item = format.next(at)) {
    require_bytes(item.padding <= data.size() - at);
    at += item.padding;
    require_bytes(item.size <= data.size() - at);
    stack.reserve(2);
    std::string_view bytes = data.substr(at, item.size);
    at += item.size;
    ++results;
    switch (item.letter) {
      case 'x':
        --results;
        break;
      case 'f':
      case 'd': {
        const size_t size = item.size;
        uint64_t bits = 0;
        for (size_t i = 0; i < size; ++i) {
          bits = bits << 8 | static_cast<unsigned char>(format.big_endian() ? bytes[i] : bytes[size - 1 - i]);
        }
        stack.push(size == 4 ? static_cast<double>(std::bit_cast<float>(static_cast<uint32_t>(bits)))
                             : std::bit_cast<double>(bits));
        break;
      }
      case 's': {
        const size_t end = data.find('\0', at);
        if (end == std::string_view::npos) stack.fail("unfinished string in data");
        stack.push(data.substr(at, end - at));
        at = end + 1;
        break;
      }
      case 'c':
        if (item.size == 0) {
          // The previous result is the string's length, and the string replaces it.
          if (results == 1 || stack.type(-1) != lua::Type::number) stack.fail("format 'c0' needs a previous size");
          const double size = stack.to_number(-1);
          require_bytes(size >= 0 && size <= static_cast<double>(data.size() - at));
          stack.pop();
          --results;
          bytes = data.substr(at, static_cast<size_t>(size));
          at += bytes.size();
        }
        stack.push(bytes);
        break;
      default: {
        const bool is_signed = std::islower(static_cast<unsigned char>(item.letter)) != 0;
        stack.push(read_integer(bytes, is_signed, format.big_endian()));
        break;
      }
    }
  }
  stack.reserve(1);
  stack.push(static_cast<double>(at + 1));
  return results + 1;
}

int struct_size(Stack stack) {
  Format format(stack, stack.string_argument(1), true);
  size_t total = 0;
  for (Format::Item item = format.next(0); item.letter != 0; item = format.next(total)) {
    stack.require(item.letter != 's', 1, "option 's' has no fixed size");
    stack.require(item.letter != 'c' || item.size != 0, 1, "option 'c0' has no fixed size");
    total += item.padding + item.size;
  }
  stack.push(static_cast<double>(total));
  return 1;
}

}  // namespace

void push_binary_struct(Stack stack) {
  stack.push_table();
  stack.push(lua::adapted<pack_struct>);
  stack.set_field(-2, "pack");
  stack.push(lua::adapted<unpack_struct>);
  stack.set_field(-2, "unpack");
  stack.push(lua::adapted<struct_size>);
  stack.set_field(-2, "size");
}

}  // namespace holdfast::node::scripting
