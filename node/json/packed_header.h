// The header of a packed container, as encoding.h describes it.
#pragma once

#include <array>
#include <string_view>

#include "node/json/encoding.h"
#include "node/types/shape.h"

namespace holdfast::node::json {

struct PackedHeader {
  static constexpr size_t kMaxBytes = 5;

  uint8_t form;   // tag::kArray, kObject or kShaped
  size_t length;  // of the body
  size_t number;  // of the children, or that of the shape

  static PackedHeader of(const char* value) {
    const auto form = static_cast<uint8_t>(tag_of(value) & ~tag::kWide);
    if (form != tag_of(value)) return {form, load<uint16_t>(value + 1), load<uint16_t>(value + 3)};
    return {form, load<uint8_t>(value + 1),
            form == tag::kShaped ? size_t{load<uint16_t>(value + 2)} : load<uint8_t>(value + 2)};
  }

  const Shape& shape() const { return Shape::numbered(static_cast<uint16_t>(number)); }
  bool fits() const {
    return kMaxBytes + length <= kMaxPackedBytes && (form == tag::kShaped || number <= kMaxPackedElements);
  }

  // The header must fit.
  std::string_view write(std::array<char, kMaxBytes>& room) const {
    const bool wide = length > UINT8_MAX;
    const uint64_t word = (wide ? form + tag::kWide : form) | length << 8 | number << (wide ? 24 : 16);
    std::memcpy(room.data(), &word, kMaxBytes);
    return {room.data(), kFixedBytes[tag_of(room.data())]};
  }
};

// Returns the next of a shape's names, and advances past it.
inline std::string_view take_name(const char*& names) {
  const std::string_view name(names + 1, load<uint8_t>(names));
  names += 1 + name.size();
  return name;
}

// A builder keeps names in the same way. One that is too long for a shape has this byte, and then its length as a size_t.
inline constexpr uint8_t kLongName = UINT8_MAX;
inline std::string_view take_any_name(const char*& names) {
  if (load<uint8_t>(names) != kLongName) return take_name(names);
  const std::string_view name(names + 1 + sizeof(size_t), load<size_t>(names + 1));
  names = name.data() + name.size();
  return name;
}

}  // namespace holdfast::node::json
