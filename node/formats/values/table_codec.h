// The part of a codec that writes a large hash, set or sorted set element by element, in the order in which a snapshot
// finds them in the value's table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/formats/values/value_codec.h"
#include "node/keyspace/entry.h"

namespace holdfast::node {

inline int64_t expiry_of(const Entry& entry) {
  return entry.has_expiry() ? to_unix_ms(*entry.expires_at()) : Entry::kNoExpiry;
}

// What the writer must know about a value before its elements arrive.
struct TableHead {
  explicit TableHead(const Object& object) : elements(object.size()), earliest_expiry_ms(object.next_expiry_ms()) {}

  size_t elements;
  int64_t earliest_expiry_ms;  // It is Object::kNoElementExpiry if no element expires.
};

struct ElementView {
  std::string_view name;   // member or field
  std::string_view value;  // of a field
  double score = 0;        // of a sorted set's member
  int64_t expires_ms = Entry::kNoExpiry;
};

struct TableCodec {
  ElementView (*element_of)(const Entry&);

  uint8_t (*rdb_type)(const TableHead&, RdbDialect);
  void (*begin_rdb)(RdbOutput&, const TableHead&, RdbDialect);
  void (*put_rdb_element)(RdbOutput&, const TableHead&, RdbDialect, const ElementView&);

  std::string_view command;
  void (*add_to_command)(CommandBatch&, const ElementView&);
  // It is null if the type's elements cannot expire.
  void (*put_expiry_command)(CommandOutput&, std::string_view key, std::string_view name, int64_t expires_ms) = nullptr;
};

inline void put_element_count(RdbOutput& out, const TableHead& head, RdbDialect) { out.put_length(head.elements); }

}  // namespace holdfast::node
