// Orders entries of one Dict by a time: the keys of a database by the earliest expiry of their fields, or the fields
// of a large hash by their own expiry. An item names its entry by the entry's hash (see Dict::find_by_hash), so it
// needs no copy of the name and stays valid when the entry moves. Items lie in sorted blocks and take about 20 bytes
// each. Equal items may occur, because hashes may collide. Executor thread only.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "node/types/block_mover.h"
#include "node/types/movable_allocator.h"
#include "node/types/object.h"

namespace holdfast::node {

class ExpiryQueue {
 public:
  static constexpr int64_t kNoExpiry = Object::kNoElementExpiry;
  struct Item {
    int64_t expires_ms;
    uint64_t hash;
    auto operator<=>(const Item&) const = default;
    bool operator<(const Item& other) const {
      return expires_ms != other.expires_ms ? expires_ms < other.expires_ms : hash < other.hash;
    }
  };

  bool empty() const { return blocks_.empty(); }
  size_t size() const { return size_; }
  const Item& front() const { return blocks_.begin()->second.front(); }
  // Returns whether the first item's time is before `now_ms`.
  bool due(int64_t now_ms) const { return !empty() && front().expires_ms < now_ms; }
  // Returns the number of items with a time from `from_ms` up to, but not including, `before_ms`.
  size_t count(int64_t from_ms, int64_t before_ms) const;
  size_t memory_bytes() const { return bytes_; }

  // Records that an entry's time has changed. With kNoExpiry on one side, adds or removes its item.
  void move(uint64_t hash, int64_t from_ms, int64_t to_ms) {
    if (from_ms == to_ms) return;
    // Add first, so that a queue of one item keeps its block.
    if (to_ms != kNoExpiry) add({to_ms, hash});
    if (from_ms != kNoExpiry) remove({from_ms, hash});
  }
  // Does a step of compaction from `cursor.at` and `cursor.beside` on. Returns false after the last block.
  bool compact(CompactionCursor& cursor, Compaction& work);

 private:
  static constexpr size_t kMaxItems = 64;  // of a block
  using Block = MovableVector<Item>;
  // No block is empty. Its key is at least its last item, and less than all items of the next block.
  using Blocks = std::map<Item, Block, std::less<>, MovableAllocator<std::pair<const Item, Block>>>;
  static constexpr size_t kNodeBytes = 80;  // of the map

  void add(Item item);
  void remove(Item item);
  // Reallocates a block with room for `items`, and for more if the size class has it.
  void refit(Block& block, size_t items);
  void split(Blocks::iterator at);
  void drop(Blocks::iterator at);

  Blocks blocks_;
  size_t size_ = 0, bytes_ = 0;
};

}  // namespace holdfast::node
