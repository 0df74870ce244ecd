// Values that lie as bytes in their key's own block (keyspace/entry.h), and the memory in which they are changed.
//
// A small list, set, sorted set, hash or JSON document is stored without an Object. A command that needs one makes it on its stack, over
// lent bytes: those in the key's block to read, a copy in a PackRoom to change.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace holdfast::node {

// What the bytes of a value are.
enum class ValueForm : uint8_t {
  plain,        // a string
  raw,          // a string that was made or changed in place
  compressed,   // a string, see compressed_text.h
  list,         // a listpack of elements
  intset,       // a set, see intset.h
  set,          // a listpack of members
  zset,         // a listpack of members and scores
  hash,         // a listpack of fields and values
  shaped_hash,  // the values alone, see collections/shaped_fields.h
  flat_set,     // a FlatTable of members
  flat_zset,    // a FlatTable of members, ordered by their scores
  flat_hash,    // a FlatTable of fields and values, those with an expiry ordered by it
  json,         // a document, see json/encoding.h
};

struct Packed {
  // The longest that are kept in a key's block. Each change copies all bytes twice; a hash may gain most, by its shape.
  static constexpr size_t kMaxBytes = 256, kMaxHashBytes = 1024;

  ValueForm form;
  std::string_view bytes;
};

// Left uninitialised.
struct PackRoom {
  static constexpr size_t kBytes = 4096;
  uint8_t bytes[kBytes];
};

// The bytes of a packed value, lent to an object. They must outlive it. The object may write up to `capacity`, and takes a
// block of its own if it needs more.
struct LentBytes {
  // For an object that is const.
  explicit LentBytes(const Packed& packed)
      : form(packed.form),
        data(reinterpret_cast<uint8_t*>(const_cast<char*>(packed.bytes.data()))),
        size(static_cast<uint32_t>(packed.bytes.size())),
        capacity(size) {}
  // For one that may change: copies the bytes to `room`.
  LentBytes(const Packed& packed, PackRoom& room) : LentBytes(packed, room.bytes, PackRoom::kBytes - 1) {}
  LentBytes(const Packed& packed, uint8_t* room, uint32_t room_bytes)
      : form(packed.form), data(room), size(static_cast<uint32_t>(packed.bytes.size())), capacity(room_bytes) {
    std::memcpy(data, packed.bytes.data(), size);
  }

  ValueForm form;
  uint8_t* data;
  uint32_t size, capacity;
};

// A class of objects that may be packed. It has `kEmpty`, the packed value without elements, and own_bytes(), after which
// the object does not need the lent bytes any more.
template <class Type>
concept Packable = std::constructible_from<Type, LentBytes>;

}  // namespace holdfast::node
