// An allocator that lets compaction move the blocks of standard containers. To move a block, compaction makes the
// container copy itself while a BlockSwap supplies the new place and releases the old block. At all other times the
// allocator behaves like std::allocator. Compaction runs on the executor thread; containers may be used on any.
#pragma once

#include <cstddef>
#include <iterator>
#include <new>
#include <string_view>
#include <utility>
#include <vector>

#include "common/memory/mutable_text.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

// During its lifetime, this thread's next allocation of `bytes` by a MovableAllocator returns `place`, and blocks that
// a MovableAllocator frees go to the compaction.
class BlockSwap {
 public:
  BlockSwap(Compaction& work, void* place, size_t bytes) : work_(work), place_(place), bytes_(bytes) {
    current_ = this;
  }
  ~BlockSwap() {
    current_ = nullptr;
    if (place_ != nullptr) work_.release(place_, BlockKind::object);
  }
  BlockSwap(const BlockSwap&) = delete;
  BlockSwap& operator=(const BlockSwap&) = delete;

  static BlockSwap* current() { return current_; }
  void* take(size_t bytes) { return bytes == bytes_ ? std::exchange(place_, nullptr) : nullptr; }
  void release(void* block) { work_.release(block, BlockKind::object); }

 private:
  static inline constinit thread_local BlockSwap* current_ = nullptr;
  Compaction& work_;
  void* place_;
  size_t bytes_;
};

template <class T>
class MovableAllocator {
 public:
  using value_type = T;
  MovableAllocator() = default;
  template <class Other>
  MovableAllocator(const MovableAllocator<Other>&) noexcept {}  // NOLINT(google-explicit-constructor)

  T* allocate(size_t count) {
    const size_t bytes = count * sizeof(T);
    if (BlockSwap* swap = BlockSwap::current(); swap != nullptr) [[unlikely]] {
      if (void* place = swap->take(bytes); place != nullptr) return static_cast<T*>(place);
    }
    return static_cast<T*>(::operator new(bytes));
  }
  void deallocate(T* block, size_t count) noexcept {
    if (BlockSwap* swap = BlockSwap::current(); swap != nullptr) [[unlikely]]
      return swap->release(block);
    ::operator delete(block, count * sizeof(T));
  }
  template <class Other>
  bool operator==(const MovableAllocator<Other>&) const noexcept {
    return true;
  }
};

template <class T>
using MovableVector = std::vector<T, MovableAllocator<T>>;

// These move a container's block if it lies in a sparse slab. Content and capacity stay the same.
template <class T>
void compact_vector(MovableVector<T>& vector, Compaction& work) {
  if (vector.capacity() == 0) return;
  const size_t bytes = vector.capacity() * sizeof(T);
  void* place = work.place_for(vector.data(), bytes, BlockKind::object);
  if (place == nullptr) return;
  const BlockSwap swap(work, place, bytes);
  MovableVector<T> fresh;
  fresh.reserve(vector.capacity());
  fresh.insert(fresh.end(), std::move_iterator(vector.begin()), std::move_iterator(vector.end()));
  vector.swap(fresh);
}

inline void compact_text(memory::MutableText& text, Compaction& work) {
  void* const block = text.block();
  if (block == nullptr) return;
  void* place = work.place_for(block, text.memory_bytes(), BlockKind::plain);
  if (place != nullptr) work.release(text.move_block(place), BlockKind::plain);
}

// Moves the node of one element of a std::set or std::map. Returns the element's new iterator; `at` becomes invalid.
template <class Tree>
typename Tree::iterator compact_node(Tree& tree, typename Tree::iterator at, Compaction& work) {
  constexpr size_t kBytes = 4 * sizeof(void*) + sizeof(typename Tree::value_type);
  void* place = work.place_for(&*at, kBytes, BlockKind::object);
  if (place == nullptr) return at;
  const BlockSwap swap(work, place, kBytes);
  const auto next = std::next(at);
  auto left = tree.extract(at);
  if constexpr (requires { typename Tree::mapped_type; }) {
    return tree.emplace_hint(next, std::move(left.key()), std::move(left.mapped()));
  } else {
    return tree.emplace_hint(next, std::move(left.value()));
  }
}

}  // namespace holdfast::node
