#include "node/json/builder.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>

#include "node/json/blocks.h"
#include "node/json/numbers.h"
#include "node/json/packed_header.h"
#include "node/json/text.h"

namespace holdfast::node::json {

namespace {

// Instead of a length, this precedes a name that is too long for a shape. A size_t with the length follows.
constexpr uint8_t kLongName = UINT8_MAX;
// A builder that is used again keeps buffers of up to this size.
constexpr size_t kKeptBufferBytes = 64 * 1024;

// Returns the most likely size of a container's header, so that its body rarely has to move.
size_t open_header_size(Kind kind) { return kFixedBytes[kind == Kind::array ? tag::kArray : tag::kShaped]; }

std::string encode_container(Kind kind, RunTree children, RunTree index = {}) {
  std::string out;
  append_container(out, kind, {.children = std::move(children), .index = std::move(index)});
  if (block_memory(out.data()) > kMaxUnmeasuredBytes) text_size(View(out.data()));
  return out;
}

// The members of an object that is being closed, without those that repeat a name.
class DistinctMembers {
 public:
  DistinctMembers(const char* names, const char* value, size_t count) {
    members_.reserve(count);
    keys_.reserve(count);
    for (Serial serial = 0; serial < count; ++serial, value = skip(value)) {
      members_.push_back({take_any_name(names), value});
      keys_.push_back(index_key(members_.back().name, serial));
    }
    std::sort(keys_.data(), keys_.data() + count);
    size_t kept = 0;
    for (const uint64_t key : keys_) {
      if (!replaces_earlier(key, kept)) keys_[kept++] = key;
    }
    keys_.resize(kept);
  }

  size_t size() const { return keys_.size(); }

  // Returns the encoded object, which takes over the values.
  std::string encode() const {
    PackedHeader header{tag::kObject, 0, size()};
    for (const auto& [name, value] : members_) {
      if (value == nullptr) continue;
      header.length +=
          (name.size() <= kMaxShortString ? 1 : kFixedBytes[tag::kString]) + name.size() + encoded_size(value);
      if (is_pointer(value) || !header.fits()) return encode_long();
    }
    std::array<char, PackedHeader::kMaxBytes> room{};
    std::string out(header.write(room));
    out.reserve(out.size() + header.length);
    for (const auto& [name, value] : members_) {
      if (value == nullptr) continue;
      append_string(out, name);
      out.append(value, encoded_size(value));
    }
    return out;
  }

 private:
  struct Member {
    std::string_view name;
    const char* value;  // null if an earlier member has the same name
  };

  static std::string_view take_any_name(const char*& names) {
    if (load<uint8_t>(names) != kLongName) return take_name(names);
    const std::string_view name(names + 1 + sizeof(size_t), load<size_t>(names + 1));
    names = name.data() + name.size();
    return name;
  }

  bool replaces_earlier(uint64_t key, size_t kept) {
    Member& later = members_[static_cast<Serial>(key)];
    for (; kept > 0 && keys_[kept - 1] >> 32 == key >> 32; --kept) {
      Member& earlier = members_[static_cast<Serial>(keys_[kept - 1])];
      if (earlier.name != later.name) continue;
      release(earlier.value);
      earlier.value = std::exchange(later.value, nullptr);
      return true;
    }
    return false;
  }

  std::string encode_long() const {
    std::string records;
    for (Serial serial = 0; serial < members_.size(); ++serial) {
      const auto& [name, value] = members_[serial];
      if (value == nullptr) continue;
      append_word(records, serial);
      append_string(records, name);
      records.append(value, encoded_size(value));
    }
    const std::string_view keys(reinterpret_cast<const char*>(keys_.data()), size() * sizeof(uint64_t));
    return encode_container(Kind::object, {Records::members, records}, {Records::index, keys});
  }

  boost::container::small_vector<Member, 16> members_;
  boost::container::small_vector<uint64_t, 16> keys_;
};

}  // namespace

void Builder::Buffer::grow(size_t more) {
  capacity = std::max({size + more, 2 * capacity, size_t{256}});
  auto larger = std::make_unique_for_overwrite<char[]>(capacity);
  std::copy_n(bytes.get(), size, larger.get());
  bytes = std::move(larger);
}

void Builder::added(size_t bytes) {
  values_.size += bytes;
  ++current_.count;
}

void Builder::add_encoded(std::string_view value) {
  std::memcpy(values_.room(value.size()), value.data(), value.size());
  current_.has_pointers |= is_pointer(value.data());
  added(value.size());
}

void Builder::null() {
  *values_.room(1) = static_cast<char>(tag::kNull);
  added(1);
}

void Builder::boolean(bool value) {
  *values_.room(1) = static_cast<char>(value ? tag::kTrue : tag::kFalse);
  added(1);
}

void Builder::integer(Integer value) { added(encode_integer(values_.room(kMaxNumberBytes), value)); }

void Builder::real(double finite) { added(encode_real(values_.room(kMaxNumberBytes), finite)); }

void Builder::string(std::string_view escaped) {
  if (escaped.size() > kMaxShortString) {
    std::string encoded;
    append_string(encoded, escaped);
    return add_encoded(encoded);
  }
  char* out = values_.room(1 + escaped.size());
  *out = static_cast<char>(tag::kShortString + escaped.size());
  escaped.copy(out + 1, escaped.size());
  added(1 + escaped.size());
}

void Builder::value(View value) {
  share(value.bytes());
  add_encoded({value.bytes(), encoded_size(value.bytes())});
}

void Builder::begin(Kind container) {
  outer_.push_back(std::exchange(current_, {container, values_.size, names_.size}));
  std::memset(values_.room(PackedHeader::kMaxBytes), tag::kNull, PackedHeader::kMaxBytes);
  values_.size += open_header_size(container);
}

void Builder::name(std::string_view escaped) {
  const size_t size = escaped.size();
  char* out = names_.room(1 + sizeof size + size);
  if (size <= Shape::kLongestName) {
    *out++ = static_cast<char>(size);
  } else {
    current_.has_long_names = true;
    *out++ = static_cast<char>(kLongName);
    std::memcpy(std::exchange(out, out + sizeof size), &size, sizeof size);
  }
  names_.size = out + escaped.copy(out, size) - names_.bytes.get();
}

void Builder::end() {
  const Open open = std::exchange(current_, outer_.back());
  outer_.pop_back();
  values_.room(PackedHeader::kMaxBytes);  // The header may grow.
  const std::string_view body = values_.from(open.values_at + open_header_size(open.kind));
  const std::string_view names = names_.from(open.names_at);
  values_.size = open.values_at;
  names_.size = open.names_at;

  PackedHeader header{open.kind == Kind::array ? tag::kArray : tag::kShaped, body.size(), open.count};
  const bool packs = !open.has_pointers && header.fits();
  if (open.kind == Kind::array && !packs) return add_encoded(encode_container(Kind::array, {Records::elements, body}));
  if (open.kind == Kind::object) {
    const bool shapes = packs && open.count > 0 && open.count <= Shape::kMaxFields && !open.has_long_names;
    const Shape* shape = shapes ? Shape::find(names) : nullptr;
    if (shape == nullptr) {
      const DistinctMembers members(names.data(), body.data(), open.count);
      if (shapes && members.size() == open.count) shape = Shape::sight(names, open.count, Shape::Creator::json);
      if (shape == nullptr) return add_encoded(members.encode());
    }
    header.number = shape->number();
  }
  std::array<char, PackedHeader::kMaxBytes> room{};
  const std::string_view head = header.write(room);
  char* out = values_.bytes.get() + values_.size;
  if (out + head.size() != body.data()) std::memmove(out + head.size(), body.data(), body.size());
  std::memcpy(out, head.data(), head.size());
  added(head.size() + body.size());
}

Document Builder::finish() {
  Document document{std::string(values_.from(0))};
  values_.size = 0;
  clear();
  return document;
}

void Builder::clear() {
  for (size_t at = 0; at < values_.size; at += encoded_size(&values_.bytes[at])) release(&values_.bytes[at]);
  for (Buffer* buffer : {&values_, &names_}) {
    buffer->size = 0;
    if (buffer->capacity > kKeptBufferBytes) *buffer = {};
  }
  outer_.clear();
  current_ = {};
}

}  // namespace holdfast::node::json
