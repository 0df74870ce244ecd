#include "node/collections/shaped_fields.h"

#include <algorithm>
#include <cstring>
#include <span>

namespace holdfast::node {

namespace {

// With the names and lengths of any shape, so many bytes of values make a listpack that fits into a PackRoom.
constexpr uint32_t kMaxShapedBytes = 2048;
static_assert(kMaxShapedBytes + Packed::kMaxHashBytes + 2 * Shape::kMaxFields <= PackRoom::kBytes);

// The names of a shape, and one more.
class Names {
 public:
  void add_all(std::string_view names) { end_ = std::ranges::copy(names, end_).out; }
  void add(std::string_view name) {
    *end_++ = static_cast<char>(name.size());
    add_all(name);
  }
  std::string_view text() const { return {bytes_, end_}; }

 private:
  char bytes_[Packed::kMaxHashBytes + 1 + Shape::kLongestName];
  char* end_ = bytes_;
};

}  // namespace

ShapedFields::ShapedFields(const LentBytes& lent)
    : data_(lent.data),
      size_(static_cast<uint16_t>(lent.size)),
      capacity_(static_cast<uint16_t>(std::min(lent.capacity, kMaxShapedBytes))) {}

std::optional<std::string_view> ShapedFields::from_listpack(const Listpack& pack, PackRoom& room) {
  const size_t fields = pack.count() / 2;
  if (fields > Shape::kMaxFields) return std::nullopt;
  // Calls visit(name, value) with the encoded bytes of each field.
  const auto for_each_pair = [&](auto&& visit) {
    const auto* from = reinterpret_cast<const uint8_t*>(pack.bytes().data()) + Listpack::kHeaderBytes;
    for (size_t i = 0; i < fields; ++i) {
      if ((*from & 0xc0) != listpack::kText6) return false;  // a number, or a long name
      const std::span name(from + 1, *from & Shape::kLongestName);
      from += name.size() + 2;
      const std::span value(from, listpack::read_head(from).length());
      from += value.size() + listpack::back_length_bytes(value.size());
      visit(name, value);
    }
    return true;
  };
  Names names;
  if (!for_each_pair([&](auto name, auto) { names.add({reinterpret_cast<const char*>(name.data()), name.size()}); })) {
    return std::nullopt;
  }
  const Shape* shape = Shape::sight(names.text(), fields);
  if (shape == nullptr) return std::nullopt;
  uint8_t* value_to = room.bytes + kFirst;
  for_each_pair([&](auto, auto value) { value_to = std::ranges::copy(value, value_to).out; });
  listpack::store_word(room.bytes, shape->number());
  return std::string_view(reinterpret_cast<const char*>(room.bytes), static_cast<size_t>(value_to - room.bytes));
}

std::string_view ShapedFields::to_listpack(PackRoom& room) const {
  uint8_t* to = room.bytes + Listpack::kHeaderBytes;
  for_each([&](std::string_view name, Position at) {
    to = listpack::put_back_length(listpack::put_text(to, name), 1 + name.size());
    const size_t length = next(at) - at;
    to = listpack::put_back_length(std::copy_n(data_ + at, length, to), length);
  });
  *to++ = listpack::kEndByte;
  const auto bytes = static_cast<uint32_t>(to - room.bytes);
  listpack::store_word(room.bytes, bytes);
  listpack::store_word(room.bytes + sizeof bytes, static_cast<uint16_t>(2 * size()));
  return {reinterpret_cast<const char*>(room.bytes), bytes};
}

[[gnu::flatten]] ShapedFields::Position ShapedFields::find(std::string_view field) const {
  Position at = kFirst;
  for (std::string_view names = shape().names(); !names.empty(); at = next(at)) {
    const std::string_view name = take_name(names);
    // Compare the last byte first, because similar names mostly differ at the end.
    if (name.size() == field.size() && (name.empty() || (name.back() == field.back() && name == field))) return at;
  }
  return kNone;
}

bool ShapedFields::append(std::string_view field, std::string_view value) {
  if (field.size() > Shape::kLongestName) return false;
  Names names;
  names.add_all(shape().names());
  names.add(field);
  const Shape* longer = Shape::find(names.text());
  if (longer == nullptr || !splice(size_, 0, value)) return false;
  listpack::store_word(data_, longer->number());
  return true;
}

bool ShapedFields::erase(std::string_view field, Position at) {
  const std::string_view all = shape().names();
  std::string_view rest = all;
  while (take_name(rest) != field) {
  }
  Names names;
  names.add_all(all.substr(0, all.size() - rest.size() - field.size() - 1));
  names.add_all(rest);
  const Shape* shorter = Shape::find(names.text());
  if (shorter == nullptr) return false;
  const Position behind = next(at);
  std::memmove(data_ + at, data_ + behind, size_ - behind);
  size_ = static_cast<uint16_t>(size_ - (behind - at));
  listpack::store_word(data_, shorter->number());
  return true;
}

bool ShapedFields::splice(Position at, size_t removed, std::string_view value) {
  const Listpack::Form form(value);
  const size_t size = size_ - removed + form.length;
  if (size > capacity_) return false;
  if (form.length != removed) std::memmove(data_ + at + form.length, data_ + at + removed, size_ - at - removed);
  form.integer ? listpack::put_integer(data_ + at, *form.integer) : listpack::put_text(data_ + at, value);
  size_ = static_cast<uint16_t>(size);
  return true;
}

}  // namespace holdfast::node
