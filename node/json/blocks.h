// The values that are too large to be packed. Each has a reference-counted block, to which its encoded value points.
//
// A value changes only while it has a single holder. Any thread may release one.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/memory/allocation.h"
#include "node/json/run_tree.h"
#include "node/types/block_mover.h"
#include "node/types/shared_count.h"

namespace holdfast::node::json {

// The escaped text follows this header.
struct LongString {
  SharedCount holders;
  size_t size = 0, unescaped_size = 0;

  std::string_view escaped() const { return {reinterpret_cast<const char*>(this + 1), size}; }
};

struct LongContainer {
  SharedCount holders;
  size_t text_size = 0;  // 0 until text_size() has measured it
  RunTree children;
  RunTree index;  // For an object, the index_key() of each member, in ascending order.

  std::optional<Child> find(std::string_view name) const;
};

// Returns a hash of the name in the upper half, and the serial number in the lower half.
uint64_t index_key(std::string_view name, Serial serial);

// Sorts such keys, and calls `merge(earlier, later)` for the serial numbers of members that may have the same name. Drops the
// later key if that returns true, and returns the number of remaining keys.
template <class Merge>
size_t sort_distinct(std::span<uint64_t> keys, Merge&& merge) {
  std::ranges::sort(keys);
  size_t kept = 0;
  for (const uint64_t key : keys) {
    bool merged = false;
    for (size_t i = kept; !merged && i > 0 && keys[i - 1] >> 32 == key >> 32; --i) {
      merged = merge(static_cast<Serial>(keys[i - 1]), static_cast<Serial>(key));
    }
    if (!merged) keys[kept++] = key;
  }
  return kept;
}

inline LongString& long_string(const char* value) { return *static_cast<LongString*>(load<void*>(value + 1)); }
inline LongContainer& long_container(const char* value) { return *static_cast<LongContainer*>(load<void*>(value + 1)); }

// Returns the memory of all blocks that a value points to, directly or not.
inline size_t block_memory(const char* value) {
  if (!is_pointer(value)) return 0;
  if (tag_of(value) == tag::kLongString) return allocation_size(sizeof(LongString) + long_string(value).size);
  const LongContainer& container = long_container(value);
  return allocation_size(sizeof container) + container.children.memory_bytes() + container.index.memory_bytes();
}

// Returns the part of that memory which has other holders. It visits the blocks that have none.
size_t shared_memory(const char* value);

void* allocate_block(size_t bytes);
// These do nothing with a packed value.
void share(const char* value);
void release(const char* value);
// Returns the container for an edit, after copying it if it is shared.
LongContainer& own_container(char* value);
// Appends to a long string that is not shared. The size classes grow geometrically, so the string rarely moves.
void extend_string(char* value, std::string_view escaped);

// These append an encoded value, which owns its block if it has one.
void append_copy(std::string& out, View value);
void append_string(std::string& out, std::string_view escaped);
void append_container(std::string& out, Kind kind, LongContainer&& container);

// One step of a compaction. Its place is the memory of the blocks before it, which an edit shifts only slightly.
struct CompactionWalk {
  Compaction& work;
  const uint64_t start;
  uint64_t at = 0;

  // Passes over a block and everything below it, if an earlier step has done them or a copy shares them.
  bool skips(size_t memory_bytes, const SharedCount& holders);
  bool pauses() const { return at > start && work.enough(); }
  // Returns the block's address, which may be new.
  void* visit(void* block, size_t bytes);
};
// Returns true if the walk pauses.
bool compact_blocks(char* pointer, CompactionWalk& walk);

}  // namespace holdfast::node::json
