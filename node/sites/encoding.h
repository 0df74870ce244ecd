// The pieces that metadata, site state and messages share. Numbers, words and strings are those of a proxy link.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/link/encoding.h"
#include "node/sites/cell.h"

namespace holdfast::node::sites {

using link::put_word;

[[gnu::noinline]] inline void put_long_number(std::string& to, uint64_t number) { link::put_number(to, number); }

// Most numbers are flags or short lengths, and appending one byte needs no call. The compiler stops inlining this in a large
// unit, so the encoders that every write uses are marked `flatten`.
inline void put_number(std::string& to, uint64_t number) {
  if (number < 0x80) return to.push_back(static_cast<char>(number));
  if (number >= 0x4000) return put_long_number(to, number);
  to.push_back(static_cast<char>(number | 0x80));
  to.push_back(static_cast<char>(number >> 7));
}

inline void put_string(std::string& to, std::string_view text) {
  put_number(to, text.size());
  if (!text.empty()) to += text;
}

// The largest time or count that a peer may send. It leaves room to count on without exceeding what a number can hold.
inline constexpr uint64_t kLargestCount = uint64_t{1} << 55;

inline void put_key(std::string& to, Key key) {
  put_number(to, key.db);
  put_string(to, key.name);
}

inline void put_cell(std::string& to, Cell cell) {
  put_number(to, static_cast<uint64_t>(cell.type));
  put_string(to, cell.name);
}

inline void put_optional(std::string& to, std::optional<std::string_view> text) {
  put_number(to, text ? text->size() + 1 : 0);
  if (text) to += *text;
}

// After the first value that is incomplete or invalid, ok() stays false.
class Decoder : public link::Reader {
 public:
  using Reader::Reader;

  uint64_t number() {
    const bool is_one_byte = has_more() && static_cast<uint8_t>(rest().front()) < 0x80;
    return is_one_byte ? static_cast<uint8_t>(bytes(1).front()) : Reader::number();
  }
  std::string_view string() { return bytes(number()); }
  void require(bool condition) {
    if (!condition) bytes(UINT64_MAX);
  }
  // Returns 0 in place of a number above `most`.
  uint64_t up_to(uint64_t most) {
    const uint64_t value = number();
    require(value <= most);
    return ok() ? value : 0;
  }
  bool flag() { return up_to(1) != 0; }
  Round round() { return offset(); }
  bool has_more() const { return ok() && !rest().empty(); }

  Key key(int databases) { return {static_cast<int>(up_to(databases - 1)), string()}; }
  Cell cell() {
    const Cell cell{static_cast<CellType>(up_to(UINT8_MAX)), string()};
    require(is_valid(cell));
    return cell;
  }
  std::optional<std::string_view> optional() {
    const uint64_t size = number();
    return size == 0 ? std::nullopt : std::optional(bytes(size - 1));
  }
};

}  // namespace holdfast::node::sites
