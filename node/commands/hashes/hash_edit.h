// Finds hashes for commands that change them. Expired fields are hidden from reads and writes. A write deletes those
// that it names, unless this is a replica, and propagates an HDEL; the active expiry deletes the others.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "node/collections/hash_object.h"
#include "node/commands/support/objects.h"
#include "node/engine/node.h"

namespace holdfast::node {

// The arguments that name fields: `count` of them, from args[first] on, every `step`th.
struct FieldWords {
  size_t first = 2;
  size_t count = 1;
  size_t step = 1;
  std::string_view at(const Call& call, size_t i) const { return call.args[first + i * step]; }
};

// Deletes those of the named fields that have expired.
void expire_named_fields(Call& call, const Dict::Place& place, const FieldWords& fields);

// Finds the hash at `key`, and deletes those of the named fields that have expired.
inline Dict::Place find_hash_place(Call& call, std::string_view key, const FieldWords& fields) {
  const Dict::Place place = call.keys.find_place(call.db(), key);
  if (place.entry == nullptr) return place;
  const int64_t next = place.entry->next_element_expiry_ms();
  if (next == Object::kNoElementExpiry || next >= call.keys.hidden_before_ms()) return place;
  expire_named_fields(call, place, fields);
  return call.keys.find_place(call.db(), key);
}

// edit_object() for hashes.
template <class Change>
Edited edit_hash(Call& call, std::string_view key, const FieldWords& fields, IfAbsent absent, Change&& change) {
  return edit_object_at<HashObject>(call, key, find_hash_place(call, key, fields), absent, change);
}

}  // namespace holdfast::node
