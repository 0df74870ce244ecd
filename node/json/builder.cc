#include "node/json/builder.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>

#include "node/json/blocks.h"
#include "node/json/numbers.h"
#include "node/json/packed_header.h"

namespace holdfast::node::json {

namespace {

// A large container's children move into runs whenever this many bytes of them have accumulated.
constexpr size_t kBatchBytes = 32 * 1024;
// A builder that is used again keeps buffers of up to this size.
constexpr size_t kKeptBufferBytes = 2 * kBatchBytes;

// Returns the most likely size of a container's header, so that its body rarely has to move.
size_t open_header_size(Kind kind) { return kFixedBytes[kind == Kind::array ? tag::kArray : tag::kShaped]; }

// Encodes a packed object with its names, and merges the members that repeat one. Returns nothing if it is too large.
std::optional<std::string> encode_with_names(const char* names, const char* value, size_t count) {
  struct Member {
    std::string_view name;
    const char* value;  // null if an earlier member has the same name
  };
  boost::container::small_vector<Member, 16> members;
  boost::container::small_vector<uint64_t, 16> keys;
  for (Serial serial = 0; serial < count; ++serial, value = skip(value)) {
    members.push_back({take_any_name(names), value});
    keys.push_back(index_key(members.back().name, serial));
  }
  const auto merge = [&](Serial earlier, Serial later) {
    if (members[earlier].name != members[later].name) return false;
    members[earlier].value = std::exchange(members[later].value, nullptr);
    return true;
  };
  PackedHeader header{tag::kObject, 0, sort_distinct({keys.data(), count}, merge)};
  for (const Member& member : members) {
    const size_t name = member.name.size() + (member.name.size() <= kMaxShortString ? 1 : kFixedBytes[tag::kString]);
    if (member.value != nullptr) header.length += name + encoded_size(member.value);
  }
  if (!header.fits()) return std::nullopt;
  std::array<char, PackedHeader::kMaxBytes> room{};
  std::string out(header.write(room));
  out.reserve(out.size() + header.length);
  for (const Member& member : members) {
    if (member.value == nullptr) continue;
    append_string(out, member.name);
    out.append(member.value, encoded_size(member.value));
  }
  return out;
}

}  // namespace

void Builder::Buffer::grow(size_t more) {
  capacity = std::max({size + more, 2 * capacity, size_t{256}});
  auto larger = std::make_unique_for_overwrite<char[]>(capacity);
  std::copy_n(bytes.get(), size, larger.get());
  bytes = std::move(larger);
}

inline void Builder::added(size_t bytes) {
  values_.size += bytes;
  ++current_.count;
  if (values_.size - current_.values_at > kBatchBytes) move_to_runs();
}

void Builder::move_to_runs() {
  const size_t body_at = current_.values_at + open_header_size(current_.kind);
  if (!std::exchange(current_.is_long, true)) long_.emplace_back(current_.kind);
  long_.back().add(values_.from(body_at), names_.from(current_.names_at).data());
  values_.size = body_at;
  names_.size = current_.names_at;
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

void Builder::close() {
  values_.size = current_.values_at;
  names_.size = current_.names_at;
  current_ = outer_.back();
  outer_.pop_back();
}

void Builder::end() {
  if (!current_.is_long && !current_.has_pointers && end_packed()) return;
  move_to_runs();
  const std::string encoded = long_.back().finish();
  long_.pop_back();
  close();
  add_encoded(encoded);
}

bool Builder::end_packed() {
  values_.room(PackedHeader::kMaxBytes);  // The header may grow.
  const std::string_view body = values_.from(current_.values_at + open_header_size(current_.kind));
  const size_t count = current_.count;
  PackedHeader header{tag::kArray, body.size(), count};
  if (!header.fits()) return false;
  if (current_.kind == Kind::object) {
    const std::string_view names = names_.from(current_.names_at);
    const bool may_have_shape = count > 0 && count <= Shape::kMaxFields && !current_.has_long_names;
    const Shape* shape = may_have_shape ? Shape::find(names) : nullptr;
    if (shape == nullptr) {
      const auto named = encode_with_names(names.data(), body.data(), count);
      if (!named) return false;
      if (may_have_shape && View(named->data()).size() == count) {
        Shape::sight(names, count, Shape::Creator::json, source_ == 0 ? 0 : source_++);
      }
      close();
      add_encoded(*named);
      return true;
    }
    header = {tag::kShaped, body.size(), shape->number()};
  }
  close();
  std::array<char, PackedHeader::kMaxBytes> room{};
  const std::string_view head = header.write(room);
  char* out = values_.bytes.get() + values_.size;
  if (out + head.size() != body.data()) std::memmove(out + head.size(), body.data(), body.size());
  std::memcpy(out, head.data(), head.size());
  added(head.size() + body.size());
  return true;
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
  long_.clear();
  source_ = 0;
  current_ = {};
}

}  // namespace holdfast::node::json
