// The fields of a small hash whose names are a Shape: the shape's number (2 bytes), then the values in its order, each
// encoded as in a listpack but without the length behind it. It stands for one listpack, byte for byte.
//
// Works on lent bytes (node/types/packed.h). A change that the shape or the room does not allow returns false and changes
// nothing. Executor thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/types/listpack.h"
#include "node/types/listpack_codec.h"
#include "node/types/packed.h"
#include "node/types/shape.h"

namespace holdfast::node {

class ShapedFields {
 public:
  explicit ShapedFields(const LentBytes& lent);

  // Writes the shaped form of a hash's listpack to `room`, if its names are a shape. The listpack must have at most
  // Packed::kMaxHashBytes.
  static std::optional<std::string_view> from_listpack(const Listpack& pack, PackRoom& room);
  std::string_view to_listpack(PackRoom& room) const;
  std::string_view bytes() const { return {reinterpret_cast<const char*>(data_), size_}; }

  size_t size() const { return shape().fields(); }
  // The offset of a value.
  using Position = uint32_t;
  static constexpr Position kNone = 0;
  Position find(std::string_view field) const;
  Listpack::Element get(Position at) const { return Listpack::element_at(data_ + at); }
  // Calls visit(name, Position) for each field.
  template <class Visit>
  void for_each(Visit&& visit) const {
    Position at = kFirst;
    for (std::string_view names = shape().names(); !names.empty(); at = next(at)) visit(take_name(names), at);
  }

  bool replace(Position at, std::string_view value) { return splice(at, next(at) - at, value); }
  // Adds a field, which must be absent.
  bool append(std::string_view field, std::string_view value);
  // Removes a field: that of the value at `at`.
  bool erase(std::string_view field, Position at);

 private:
  static constexpr Position kFirst = 2;

  static std::string_view take_name(std::string_view& names) {
    const std::string_view name(names.data() + 1, static_cast<uint8_t>(names[0]));
    names.remove_prefix(1 + name.size());
    return name;
  }
  const Shape& shape() const { return Shape::numbered(listpack::load_word<uint16_t>(data_)); }
  Position next(Position at) const { return at + static_cast<Position>(listpack::read_head(data_ + at).length()); }
  bool splice(Position at, size_t removed, std::string_view value);

  uint8_t* data_ = nullptr;
  uint16_t size_ = 0, capacity_ = 0;
};

}  // namespace holdfast::node
