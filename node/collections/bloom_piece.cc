#include "node/collections/bloom_piece.h"

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>
#include <vector>

#include "common/memory/allocation.h"
#include "node/types/block_mover.h"

namespace holdfast::node {

// This lies outside the bytes, so that a full piece fills its size class and an untouched one takes no pages.
struct BloomPiece::Sharing {
  static constexpr uint64_t kFrozen = 1, kOwner = 2;

  std::atomic<uint64_t> users = kOwner;  // The sum of these weights. At most one user is frozen.
  std::vector<uint32_t> new_bits;
};

// calloc() does not touch fresh pages, which makes it quick to reserve a large filter.
BloomPiece::BloomPiece(size_t size)
    : bytes_(static_cast<char*>(std::calloc(size, 1))), size_(static_cast<uint32_t>(size)) {
  if (bytes_ == nullptr) throw std::bad_alloc();
}

BloomPiece::BloomPiece(std::string_view bytes) : BloomPiece(bytes.size()) { bytes.copy(bytes_, size_); }

BloomPiece::BloomPiece(BloomPiece&& other) noexcept { *this = std::move(other); }

BloomPiece& BloomPiece::operator=(BloomPiece&& other) noexcept {
  std::swap(bytes_, other.bytes_);
  std::swap(sharing_, other.sharing_);
  std::swap(size_, other.size_);
  std::swap(frozen_, other.frozen_);
  return *this;
}

BloomPiece::~BloomPiece() {
  const auto user = frozen_ ? Sharing::kFrozen : Sharing::kOwner;
  if (sharing_ != nullptr && sharing_->users.fetch_sub(user) != user) return;
  delete sharing_;
  std::free(bytes_);
}

size_t BloomPiece::memory_bytes() const { return size_ <= 8 ? size_ : allocation_size(size_); }

bool BloomPiece::has_other_owner() const { return sharing_ != nullptr && sharing_->users >= 2 * Sharing::kOwner; }

bool BloomPiece::settle() {
  if (sharing_ != nullptr && sharing_->users == Sharing::kOwner) delete std::exchange(sharing_, nullptr);
  return sharing_ == nullptr;
}

size_t BloomPiece::unshare() {
  if (settle()) return 0;
  *this = BloomPiece(bytes());
  return memory_bytes();
}

size_t BloomPiece::set(size_t bit) {
  if (test(bit)) return 0;
  size_t allocated = 0;
  // Once the list takes a quarter of the piece's size, a copy ends its growth.
  if (settle() || has_other_owner() || sharing_->new_bits.size() * sizeof(uint32_t) >= size_ / 4) {
    allocated = unshare();
  } else {
    const size_t before = sharing_->new_bits.capacity();
    sharing_->new_bits.push_back(static_cast<uint32_t>(bit));
    allocated = (sharing_->new_bits.capacity() - before) * sizeof(uint32_t);
  }
  bytes_[bit / 8] |= static_cast<char>(1 << (bit % 8));
  return allocated;
}

size_t BloomPiece::write(size_t offset, std::string_view bytes) {
  const size_t allocated = unshare();
  bytes.copy(bytes_ + offset, bytes.size());
  return allocated;
}

BloomPiece BloomPiece::freeze() {
  if (sharing_ == nullptr) sharing_ = new Sharing;
  // The list may still serve a cancelled snapshot. Copy-on-write then protects the result.
  const bool frozen = (sharing_->users & Sharing::kFrozen) == 0;
  if (frozen) sharing_->new_bits = std::vector<uint32_t>();
  sharing_->users += frozen ? Sharing::kFrozen : Sharing::kOwner;
  BloomPiece user;
  user.bytes_ = bytes_;
  user.sharing_ = sharing_;
  user.size_ = size_;
  user.frozen_ = frozen;
  return user;
}

void BloomPiece::take(std::string& out) {
  out = bytes();
  if (frozen_) {
    for (const uint32_t bit : std::exchange(sharing_->new_bits, {}))
      out[bit / 8] &= static_cast<char>(~(1 << (bit % 8)));
  }
  *this = BloomPiece();
}

void BloomPiece::compact(Compaction& work) {
  if (!settle()) return work.spend(1);
  void* place = work.place_for(bytes_, size_, BlockKind::plain);
  if (place == nullptr) return;
  std::memcpy(place, bytes_, size_);
  work.release(std::exchange(bytes_, static_cast<char*>(place)), BlockKind::plain);
}

}  // namespace holdfast::node
