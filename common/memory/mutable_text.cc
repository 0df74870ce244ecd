#include "common/memory/mutable_text.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <map>
#include <mutex>
#include <new>

#include "common/memory/allocation.h"
#include "common/memory/usage.h"

namespace holdfast::memory {
namespace {

// With rounding up to the next size class, spare room stays below 1 MB.
constexpr size_t kMaxSpare = size_t{1} << 19;
// Address space reserved for a mapping, as a multiple of its first size.
constexpr size_t kAddresses = 4;
// The kernel allows a process some 65,000 ranges of memory, and a mapping takes two. Further strings use the allocator.
constexpr size_t kMaxMappings = 8192;
constexpr size_t kFirstRoom = size_t{64} << 10;  // of a text that is being filled
constexpr size_t kStep = size_t{1} << 20;        // then

std::atomic<size_t> left_behind{0};

size_t page_bytes() {
  static const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  return page;
}

size_t whole_pages(size_t bytes) { return (bytes + page_bytes() - 1) / page_bytes() * page_bytes(); }

// Makes the kernel give all pages of a range at once, which takes half the time of page faults. Fails harmlessly on
// kernels before 5.14.
void populate(char* begin, size_t bytes) {
  const size_t before = reinterpret_cast<uintptr_t>(begin) % page_bytes();
  (void)::madvise(begin - before, whole_pages(before + bytes), MADV_POPULATE_WRITE);
}

}  // namespace

// The header at the beginning of a mapping.
struct MutableText::Mapping {
  size_t addresses;  // bytes of address space; the used ones come first
  size_t used;
  Block block;

  static Mapping* of(Block* block) {
    return reinterpret_cast<Mapping*>(reinterpret_cast<char*>(block) - offsetof(Mapping, block));
  }
  static size_t used_for(size_t room) { return whole_pages(sizeof(Mapping) + room); }
  static void* keep_addresses(size_t bytes) {
    void* begin = ::mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return begin == MAP_FAILED ? nullptr : begin;
  }
};

// All mappings by their first address.
struct MutableText::Mappings {
  std::mutex mutex;
  std::map<uintptr_t, Mapping*> by_address;

  static Mappings& all() {
    static auto* const instance = new Mappings;  // never destroyed, because threads may end after main() returns
    return *instance;
  }
  void add(Mapping* mapping) {
    const std::lock_guard lock(mutex);
    by_address.emplace(reinterpret_cast<uintptr_t>(mapping), mapping);
  }
  void remove(void* begin) {
    const std::lock_guard lock(mutex);
    by_address.erase(reinterpret_cast<uintptr_t>(begin));
  }
  bool full() {
    const std::lock_guard lock(mutex);
    return by_address.size() >= kMaxMappings;
  }
};

MutableText::Block* MutableText::Block::create(void* place, size_t size_class) {
  const auto shift = static_cast<uint8_t>(std::countr_zero(size_class));
  return new (place) Block{.factor = static_cast<uint8_t>(size_class >> shift), .shift = shift};
}

size_t MutableText::Block::memory_bytes() const {
  return mapped ? Mapping::of(const_cast<Block*>(this))->used : size_t{factor} << shift;
}

size_t MutableText::Block::room() const { return memory_bytes() - (mapped ? sizeof(Mapping) : sizeof(Block)); }

// Removes the block from left_behind_bytes(), and returns how much it counted there.
size_t MutableText::Block::claim() {
  if (!left_behind.exchange(false, std::memory_order_acq_rel)) return 0;
  memory::left_behind.fetch_sub(memory_bytes(), std::memory_order_relaxed);
  return memory_bytes();
}

std::shared_ptr<const void> MutableText::Block::hold() {
  users.fetch_add(1, std::memory_order_relaxed);
  return {this, [](Block* block) { block->drop_user(); }};
}

// Frees the block if the caller was its last user.
void MutableText::Block::drop_user() {
  if (users.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
  claim();
  if (!mapped) return std::free(this);
  Mapping* const mapping = Mapping::of(this);
  Mappings::all().remove(mapping);
  count_mapped(-static_cast<int64_t>(mapping->used));
  ::munmap(mapping, mapping->addresses);
}

MutableText::Block* MutableText::map(size_t room, size_t expected, Use use) {
  if (Mappings::all().full()) return nullptr;
  const size_t used = Mapping::used_for(room), addresses = Mapping::used_for(expected) * kAddresses;
  void* begin = Mapping::keep_addresses(addresses);
  if (begin == nullptr) return nullptr;
  if (::mprotect(begin, used, PROT_READ | PROT_WRITE) != 0) {
    ::munmap(begin, addresses);
    return nullptr;
  }
  auto* mapping = new (begin) Mapping{.addresses = addresses, .used = used, .block = {.mapped = true}};
  if (use == Use::dense) populate(static_cast<char*>(begin), used);
  count_mapped(static_cast<int64_t>(used));
  Mappings::all().add(mapping);
  return &mapping->block;
}

// Extends a mapping, which may move it. Returns false if there is not enough memory, or if it would have to move while
// others hold it; the text stays as it is.
bool MutableText::extend(Mapping*& mapping, size_t used) {
  const size_t before = mapping->used;
  if (used > mapping->addresses) {
    if (mapping->block.shared()) return false;
    // Reserve a larger range of addresses and move the pages there without copying.
    const size_t addresses = used * kAddresses, old_addresses = mapping->addresses;
    void* begin = Mapping::keep_addresses(addresses);
    if (begin == nullptr) return false;
    Mappings::all().remove(mapping);
    if (::mremap(mapping, before, before, MREMAP_MAYMOVE | MREMAP_FIXED, begin) == MAP_FAILED) {
      ::munmap(begin, addresses);
      Mappings::all().add(mapping);
      return false;
    }
    ::munmap(reinterpret_cast<char*>(mapping) + before, old_addresses - before);
    mapping = static_cast<Mapping*>(begin);
    mapping->addresses = addresses;
    Mappings::all().add(mapping);
  }
  if (::mprotect(reinterpret_cast<char*>(mapping) + before, used - before, PROT_READ | PROT_WRITE) != 0) return false;
  mapping->used = used;
  count_mapped(static_cast<int64_t>(used - before));
  return true;
}

MutableText::Block* MutableText::allocate(size_t room, Use use) {
  if (room >= kMappedFrom) {
    if (Block* block = map(room, room, use)) return block;
  }
  const size_t bytes = memory_bytes_for(room);
  void* place = std::malloc(bytes);
  if (place == nullptr) throw std::bad_alloc();
  return Block::create(place, bytes);
}

MutableText::MutableText(std::string_view bytes) {
  if (bytes.size() >= kMappedFrom && TextOffer::take(bytes, *this)) return;
  block_ = allocate(bytes.size(), Use::dense);
  if (!bytes.empty()) std::memcpy(block_->bytes(), bytes.data(), bytes.size());
  block_->size = bytes.size();
}

MutableText MutableText::to_fill(size_t size) {
  MutableText text;
  text.block_ = map(kFirstRoom, size, Use::dense);
  if (text.block_ == nullptr) text.block_ = allocate(size, Use::dense);
  return text;
}

std::span<char> MutableText::room(size_t most) {
  if (block_->room() == block_->size) {
    const size_t more = std::min(most, kStep);
    bool extended = false;
    if (block_->mapped) {
      Mapping* mapping = Mapping::of(block_);
      extended = extend(mapping, Mapping::used_for(block_->size + more));
      block_ = &mapping->block;
    }
    // If there is nowhere to extend to, the text is copied, but not for each few bytes.
    extended ? populate(block_->bytes() + block_->size, more)
             : reserve(block_->size + std::max(most, block_->size / 2), Use::dense);
  }
  return {block_->bytes() + block_->size, std::min<size_t>(most, block_->room() - block_->size)};
}

// The unused part of a mapping is zero: see grow().
void MutableText::shorten(size_t by) {
  block_->size -= by;
  std::memset(block_->bytes() + block_->size, 0, by);
}

void MutableText::release() {
  if (block_->shared()) {
    left_behind.fetch_add(block_->memory_bytes(), std::memory_order_relaxed);
    block_->left_behind.store(true, std::memory_order_release);
  } else if (!block_->mapped) {
    return std::free(block_);  // the usual case, which needs no atomic write
  }
  block_->drop_user();
}

std::shared_ptr<const void> MutableText::hold() const { return block_->hold(); }

bool MutableText::overwrite(std::string_view bytes) {
  if (block() == nullptr || memory_bytes_for(bytes.size()) != block_->memory_bytes()) return false;
  bytes.copy(block_->bytes(), bytes.size());
  block_->size = bytes.size();
  return true;
}

// Continues with a copy of the block, which its holders keep.
void MutableText::own() {
  MutableText copy;
  copy.reserve(size(), Use::dense);
  std::memcpy(copy.block_->bytes(), block_->bytes(), size());
  copy.block_->size = size();
  std::swap(block_, copy.block_);
}

void MutableText::reserve(size_t size, Use use) {
  if (block_ != nullptr && size <= block_->room()) return;
  const size_t room = block_ == nullptr ? size : size + std::min(size, kMaxSpare);
  if (block_ != nullptr && block_->mapped) {
    Mapping* mapping = Mapping::of(block_);
    const bool extended = extend(mapping, Mapping::used_for(room));
    block_ = &mapping->block;  // the mapping may have moved even if extending failed
    if (extended && use == Use::dense) populate(block_->bytes() + block_->size, size - block_->size);
    if (extended) return;
  }
  Block* const fresh = allocate(room, use);
  if (block_ != nullptr) {
    std::memcpy(fresh->bytes(), block_->bytes(), block_->size);
    fresh->size = block_->size;
    release();
  }
  block_ = fresh;
}

MutableText& MutableText::operator+=(std::string_view more) {
  if (more.empty()) return *this;
  reserve(size() + more.size(), Use::dense);
  std::memcpy(block_->bytes() + block_->size, more.data(), more.size());
  block_->size += more.size();
  return *this;
}

void MutableText::grow(size_t size) {
  const size_t before = this->size();
  if (size <= before) return;
  reserve(size, Use::sparse);
  // The unused part of a mapping has never been written, so it is zero already.
  if (!block_->mapped) std::memset(block_->bytes() + before, 0, size - before);
  block_->size = size;
}

size_t MutableText::memory_bytes() const { return block_ == nullptr ? 0 : block_->memory_bytes(); }

size_t MutableText::memory_bytes_for(size_t size) { return allocation_size(sizeof(Block) + size); }

void* MutableText::move_block(void* place) {
  Block* const moved = Block::create(place, block_->memory_bytes());
  std::memcpy(moved->bytes(), block_->bytes(), block_->size);
  moved->size = block_->size;
  return std::exchange(block_, moved);
}

std::shared_ptr<const void> hold(std::string_view bytes) {
  if (bytes.size() < MutableText::kHeldFrom) return nullptr;
  auto& all = MutableText::Mappings::all();
  const std::lock_guard lock(all.mutex);
  const auto begin = reinterpret_cast<uintptr_t>(bytes.data());
  const auto behind = all.by_address.upper_bound(begin);
  if (behind == all.by_address.begin()) return nullptr;
  MutableText::Mapping* const mapping = std::prev(behind)->second;
  if (begin + bytes.size() > reinterpret_cast<uintptr_t>(mapping) + mapping->used) return nullptr;
  return mapping->block.hold();
}

size_t text_bytes(const std::shared_ptr<const void>& held) {
  return static_cast<const MutableText::Block*>(held.get())->memory_bytes();
}

size_t left_behind_bytes() { return left_behind.load(std::memory_order_relaxed); }

size_t claim_left_behind(const std::shared_ptr<const void>& held) {
  return static_cast<MutableText::Block*>(const_cast<void*>(held.get()))->claim();
}

bool TextOffer::take(std::string_view bytes, MutableText& to) {
  if (current_ == nullptr) return false;
  for (MutableText& text : current_->texts_) {
    const std::string_view offered = std::as_const(text);
    if (offered.data() != bytes.data() || offered.size() != bytes.size()) continue;
    auto held = hold(bytes);
    if (held == nullptr) return false;  // the allocator's: whoever frees it would take it from the request
    current_->taken_.push_back(std::move(held));
    to = std::move(text);
    return true;
  }
  return false;
}

}  // namespace holdfast::memory
