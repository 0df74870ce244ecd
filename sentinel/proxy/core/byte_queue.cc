#include "sentinel/proxy/core/byte_queue.h"

#include <sys/mman.h>

#include <array>
#include <new>
#include <span>
#include <utility>

namespace holdfast::sentinel::proxy {

namespace {

constexpr size_t kMappedFrom = 2 * 1024 * 1024;  // below this, the heap is faster because it reuses its pages
constexpr size_t kMappingStep = 256 * 1024;      // a multiple of every page size
constexpr size_t kSmallestCapacity = 64;

// Each batch of a pipelining client fills and empties two queues, and malloc is slow for blocks above 1 KB. So the last two
// such blocks are kept for the next batch.
constexpr size_t kSmallestSpare = 1024, kLargestSpare = 16 * 1024;
constinit thread_local std::array<std::span<char>, 2> spare_blocks;

std::span<char> take_block(size_t bytes) {
  for (std::span<char>& spare : spare_blocks) {
    if (spare.size() >= bytes && spare.size() <= bytes + bytes / 4) return std::exchange(spare, {});
  }
  return {new char[bytes], bytes};
}

void return_block(std::span<char> block) {
  if (block.size() >= kSmallestSpare && block.size() <= kLargestSpare) {
    if (!spare_blocks[0].empty()) std::swap(spare_blocks[0], spare_blocks[1]);
    std::swap(spare_blocks[0], block);
  }
  delete[] block.data();
}

char* checked_mapping(void* address) {
  if (address == MAP_FAILED) throw std::bad_alloc();
  return static_cast<char*>(address);
}

}  // namespace

void ByteQueue::reserve(size_t more_bytes) {
  if (more_bytes <= capacity_ - end_) return;
  if (!mapped_) return reallocate(size() + more_bytes);
  data_ = checked_mapping(::mremap(data_, capacity_, end_ + more_bytes, MREMAP_MAYMOVE));
  capacity_ = end_ + more_bytes;
}

void ByteQueue::reallocate(size_t capacity) {
  ByteQueue next;
  next.capacity_ = std::max(capacity, kSmallestCapacity);
  next.mapped_ = capacity >= kMappedFrom;
  if (next.mapped_) {
    next.data_ = checked_mapping(::mmap(nullptr, capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    (void)::madvise(next.data_, capacity, MADV_NOHUGEPAGE);  // unused capacity must not become resident
  } else {
    const std::span<char> block = take_block(next.capacity_);
    next.data_ = block.data();
    next.capacity_ = block.size();
  }
  view().copy(next.data_, size());
  next.end_ = size();
  swap(next);
}

void ByteQueue::shrink() {
  if (begin_ >= size() && (!mapped_ || size() < kMappingStep)) return reallocate(size());
  const size_t unused = begin_ / kMappingStep * kMappingStep;
  if (!mapped_ || unused == 0) return;
  (void)::munmap(data_, unused);
  data_ += unused;
  begin_ -= unused;
  end_ -= unused;
  capacity_ -= unused;
}

void ByteQueue::deallocate() {
  if (mapped_) {
    (void)::munmap(data_, capacity_);
  } else {
    return_block({data_, capacity_});
  }
  data_ = nullptr;
  capacity_ = 0;
  mapped_ = false;
}

void ByteQueue::move_from(ByteQueue& other) {
  if (empty()) return swap(other);
  while (!other.empty()) {
    const std::string_view piece = other.view().substr(0, other.mapped_ ? kMappingStep : kMappedFrom);
    append(piece);
    other.take(piece.size());
  }
}

}  // namespace holdfast::sentinel::proxy
