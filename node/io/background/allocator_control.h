// Controls jemalloc beyond malloc and free. Everything here does nothing if another allocator is linked (in the
// sanitizers' builds).
#pragma once

#include "node/types/block_mover.h"

namespace holdfast::node {

// Returns the blocks in the calling thread's cache to the common pool. Any thread.
void flush_thread_cache();

// Returns freed pages to the kernel that have been unused for dirty_decay_ms. Any thread.
void purge_decayed_pages();

// Returns whether the allocator can report the use of slabs, which moving blocks requires.
bool can_compact();

// Moves blocks out of slabs that have at least an eighth of their blocks free. Allocates new blocks without the
// thread's cache, from the oldest slab that is not full. So blocks from younger slabs fill older ones, and a walk ends
// with full slabs.
class JemallocMover final : public BlockMover {
 public:
  void set_thorough(bool thorough) { free_part_ = thorough ? 16 : 8; }  // If set, a sixteenth is enough.

  void find_sparse(std::span<const void* const> blocks, std::span<size_t> slab_bytes) override;
  void* better_place(const void* block, size_t slab_bytes, size_t bytes, size_t alignment, BlockKind kind) override;
  void release(void* block, BlockKind kind) override;

 private:
  size_t free_part_ = 8;
};

}  // namespace holdfast::node
