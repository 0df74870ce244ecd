// A scalable Bloom filter that sets the same bits as RedisBloom's. See docs/internals/dataset.md.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/memory/clone_account.h"
#include "node/collections/bloom_header.h"
#include "node/collections/bloom_piece.h"
#include "node/types/object.h"

namespace holdfast::node {

class BloomObject final : public Object {
 public:
  static constexpr ValueType kType = ValueType::bloom;
  // The bitmaps of all layers in order. Each layer starts a new piece, and only its last piece may be short.
  using Pieces = MovableVector<BloomPiece>;

  // Both require a valid header. Without `pieces`, all bits are clear.
  explicit BloomObject(BloomHeader header);
  BloomObject(BloomHeader header, Pieces pieces);
  BloomObject(BloomObject&& other) noexcept = default;

  ValueType type() const override { return kType; }
  std::string_view encoding() const override { return "raw"; }
  bool may_be_empty() const override { return true; }
  size_t size() const override { return header_.items(); }
  size_t memory_bytes() const override;
  size_t effort() const override { return pieces_.size(); }
  bool clear_some() override;
  std::unique_ptr<Object> clone() const override;
  std::unique_ptr<Object> freeze() override;
  void report_to(const memory::CloneAccount& account) override { account_.set(account); }
  bool restores_parts() const override { return true; }
  void restore(const Entry& part, int64_t number, bool existed) override;
  Object* relocate(Compaction& work) override { return work.relocated(*this); }
  bool compact(CompactionCursor& cursor, Compaction& work) override;

  const BloomHeader& header() const { return header_; }

  bool contains(std::string_view item) const { return contains(Hash(item)); }
  // `full` means that the filter does not scale, and `too_large` that it has reached BloomHeader's limits.
  enum class Added : uint8_t { yes, present, full, too_large };
  Added add(std::string_view item);
  // Returns an upper bound on the bitmap bytes that adding the items allocates, or nothing if one may be `too_large`.
  std::optional<uint64_t> bytes_to_add(std::span<const std::string_view> items) const;

  // Offsets count bytes through the bitmaps of all layers. This returns 0 for an offset beyond the last layer.
  uint64_t rest_of_layer(uint64_t offset) const { return locate(offset).rest_of_layer; }
  // Both require a range within one layer. write() returns whether any bit changed.
  std::string read(uint64_t offset, size_t size) const;
  bool write(uint64_t offset, std::string_view bytes);

  size_t piece_count() const { return pieces_.size(); }
  // Returns a piece's bytes, which may lie in `scratch`. The result of freeze() returns each piece only once, because it
  // then releases the piece, so that later additions to it cost no memory.
  std::string_view piece_to_save(size_t index, std::string& scratch) const;

 private:
  struct Hash {
    explicit Hash(std::string_view item);
    uint64_t bit(uint64_t number, const BloomLayer& layer) const { return (start + number * step) % layer.bits; }
    auto operator<=>(const Hash&) const = default;
    uint64_t start, step;
  };
  struct Location {
    size_t piece = 0, offset = 0;
    uint64_t rest_of_layer = 0;
  };

  bool contains(const Hash& hash) const;
  Location locate(uint64_t offset) const;
  void allocate(const BloomLayer& layer);

  BloomHeader header_;
  mutable Pieces pieces_;  // A frozen filter gives up each piece that it has saved.
  size_t piece_bytes_ = 0;
  memory::CloneAccount::Number account_;
  bool frozen_ = false;
};

}  // namespace holdfast::node
