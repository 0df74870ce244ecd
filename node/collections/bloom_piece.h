// Up to 64 KB of a Bloom filter's bitmap, which snapshots can share.
//
// Additions set bits everywhere, so copy-on-write would soon duplicate the whole filter during a snapshot. A piece that
// one snapshot shares is therefore changed in place, and lists its new bits for the snapshot to clear in its output.
// Pieces that share bytes must be used on one thread, but any thread may destroy one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::node {

class Compaction;

class BloomPiece {
 public:
  static constexpr size_t kBytes = 64 * 1024, kBits = kBytes * 8;

  explicit BloomPiece(size_t size);  // All bits are clear.
  explicit BloomPiece(std::string_view bytes);
  BloomPiece(BloomPiece&& other) noexcept;
  BloomPiece& operator=(BloomPiece&& other) noexcept;
  ~BloomPiece();

  std::string_view bytes() const { return {bytes_, size_}; }
  bool test(size_t bit) const { return (bytes_[bit / 8] >> (bit % 8) & 1) != 0; }
  size_t memory_bytes() const;

  // These return how much memory they allocated to keep the old bits for others.
  size_t set(size_t bit);
  size_t write(size_t offset, std::string_view bytes);

  // Returns a piece for a snapshot, which may only be taken or destroyed.
  BloomPiece freeze();
  // Stores the bytes as of freeze() in `out`, and gives them up.
  void take(std::string& out);

  void compact(Compaction& work);

 private:
  struct Sharing;

  BloomPiece() = default;
  // Returns whether a second snapshot has the bytes, for which no list of new bits is kept.
  bool has_other_owner() const;
  // Returns whether no other piece uses the bytes. If so, it frees the remains of earlier sharing.
  bool settle();
  size_t unshare();

  char* bytes_ = nullptr;
  Sharing* sharing_ = nullptr;
  uint32_t size_ = 0;
  bool frozen_ = false;  // The list of new bits is kept for this piece.
};

}  // namespace holdfast::node
