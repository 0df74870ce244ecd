#include "node/keyspace/expiry_queue.h"

#include <algorithm>
#include <iterator>

#include "common/base/assert.h"
#include "common/memory/allocation.h"

namespace holdfast::node {

size_t ExpiryQueue::count(int64_t from_ms, int64_t before_ms) const {
  const Item from{from_ms, 0}, before{before_ms, 0};
  size_t counted = 0;
  for (auto at = blocks_.lower_bound(from); at != blocks_.end() && at->second.front() < before; ++at) {
    const auto first = std::lower_bound(at->second.begin(), at->second.end(), from);
    counted += static_cast<size_t>(std::lower_bound(first, at->second.end(), before) - first);
  }
  return counted;
}

void ExpiryQueue::refit(Block& block, size_t items) {
  Block fitted;
  fitted.reserve(allocation_size(items * sizeof(Item)) / sizeof(Item));
  fitted.assign(block.begin(), block.end());
  bytes_ += fitted.capacity() * sizeof(Item);
  bytes_ -= block.capacity() * sizeof(Item);
  block.swap(fitted);
}

void ExpiryQueue::split(Blocks::iterator at) {
  Block& upper = at->second;
  // Equal items stay together.
  const auto middle = std::upper_bound(upper.begin(), upper.end(), upper[upper.size() / 2 - 1]);
  if (middle == upper.end()) return;
  const Block& lower = blocks_.emplace_hint(at, *std::prev(middle), Block(upper.begin(), middle))->second;
  bytes_ += kNodeBytes + lower.capacity() * sizeof(Item);
  upper.erase(upper.begin(), middle);
  // The last block keeps its room, because most new times are the latest ones.
  if (std::next(at) != blocks_.end()) refit(upper, upper.size() + 1);
}

void ExpiryQueue::drop(Blocks::iterator at) {
  bytes_ -= kNodeBytes + at->second.capacity() * sizeof(Item);
  blocks_.erase(at);
}

void ExpiryQueue::add(Item item) {
  auto at = blocks_.lower_bound(item);
  if (at == blocks_.end()) {
    at = blocks_.emplace_hint(at, Item{INT64_MAX, UINT64_MAX}, Block());
    bytes_ += kNodeBytes;
  }
  Block& block = at->second;
  if (block.size() == block.capacity()) refit(block, block.size() + 2);
  block.insert(std::upper_bound(block.begin(), block.end(), item), item);
  ++size_;
  if (block.size() >= kMaxItems) split(at);
}

void ExpiryQueue::remove(Item item) {
  const auto at = blocks_.lower_bound(item);
  HOLDFAST_ASSERT(at != blocks_.end());
  Block& block = at->second;
  const auto found = std::lower_bound(block.begin(), block.end(), item);
  HOLDFAST_ASSERT(found != block.end() && *found == item);
  block.erase(found);
  --size_;
  if (block.empty()) return drop(at);
  if (block.size() * 2 + 2 > block.capacity()) return;
  const auto next = std::next(at);
  if (next == blocks_.end() || block.size() + next->second.size() > kMaxItems * 3 / 4) {
    return refit(block, block.size() + 1);
  }
  refit(next->second, block.size() + next->second.size());
  next->second.insert(next->second.begin(), block.begin(), block.end());
  drop(at);
}

bool ExpiryQueue::compact(CompactionCursor& cursor, Compaction& work) {
  auto at = blocks_.lower_bound(Item{static_cast<int64_t>(cursor.at), cursor.beside});
  while (at != blocks_.end()) {
    at = compact_node(blocks_, at, work);
    compact_vector(at->second, work);
    ++at;
    if (work.enough()) break;
  }
  if (at == blocks_.end()) return false;
  cursor.at = static_cast<uint64_t>(at->first.expires_ms);
  cursor.beside = at->first.hash;
  return true;
}

}  // namespace holdfast::node
