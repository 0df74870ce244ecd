#include "node/collections/bloom_object.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/memory/allocation.h"
#include "node/keyspace/undo_log.h"
#include "node/types/murmur_hash.h"

namespace holdfast::node {

namespace {

constexpr uint64_t kBloomSeed = 0xc6a4a7935bd1e995;
// The number of a part in the undo log is one of these, or else the offset of its bytes.
constexpr int64_t kAddedItem = -1, kAddedLayer = -2;

size_t pieces_of(const BloomLayer& layer) { return (layer.bits + BloomPiece::kBits - 1) / BloomPiece::kBits; }

}  // namespace

BloomObject::Hash::Hash(std::string_view item) : start(murmur_hash(item, kBloomSeed)), step(murmur_hash(item, start)) {}

BloomObject::BloomObject(BloomHeader header) : header_(std::move(header)) {
  for (const BloomLayer& layer : header_.layers) allocate(layer);
}

BloomObject::BloomObject(BloomHeader header, Pieces pieces) : header_(std::move(header)), pieces_(std::move(pieces)) {
  for (const BloomPiece& piece : pieces_) piece_bytes_ += piece.memory_bytes();
}

void BloomObject::allocate(const BloomLayer& layer) {
  for (uint64_t at = 0; at < layer.bytes(); at += BloomPiece::kBytes) {
    piece_bytes_ += pieces_.emplace_back(std::min(BloomPiece::kBytes, layer.bytes() - at)).memory_bytes();
  }
}

// --- Items ---

bool BloomObject::contains(const Hash& hash) const {
  size_t first = pieces_.size();
  for (size_t index = header_.layers.size(); index-- > 0;) {
    const BloomLayer& layer = header_.layers[index];
    first -= pieces_of(layer);
    uint64_t found = 0;
    for (; found < layer.hashes; ++found) {
      const uint64_t bit = hash.bit(found, layer);
      if (!pieces_[first + bit / BloomPiece::kBits].test(bit % BloomPiece::kBits)) break;
    }
    if (found == layer.hashes) return true;
  }
  return false;
}

BloomObject::Added BloomObject::add(std::string_view item) {
  const Hash hash(item);
  if (contains(hash)) return Added::present;
  UndoLog::Change* const change = UndoLog::Change::of(this);
  if (header_.layers.back().room() == 0) {
    if (!header_.scales()) return Added::full;
    if (!header_.growth_for(1)) return Added::too_large;
    if (change != nullptr) change->keep_part({}, kAddedLayer, false);
    allocate(header_.layers.emplace_back(*header_.layers.back().next(header_.expansion)));
  }
  BloomLayer& layer = header_.layers.back();
  const size_t first = pieces_.size() - pieces_of(layer);
  // Each bit of a large layer misses the cache. Prefetching makes those misses overlap.
  for (uint64_t i = 0; layer.bits > BloomPiece::kBits && i < layer.hashes; ++i) {
    const uint64_t bit = hash.bit(i, layer);
    __builtin_prefetch(&pieces_[first + bit / BloomPiece::kBits].bytes()[bit % BloomPiece::kBits / 8], 1);
  }
  if (change != nullptr) [[unlikely]] {
    uint64_t start = 0;
    for (const BloomLayer& earlier : std::span(header_.layers).first(header_.layers.size() - 1))
      start += earlier.bytes();
    for (uint64_t i = 0; i < layer.hashes; ++i) {
      const uint64_t offset = start + hash.bit(i, layer) / 8;
      change->keep_part(read(offset, 1), static_cast<int64_t>(offset), true);
    }
    change->keep_part({}, kAddedItem, false);
  }
  size_t kept = 0;
  for (uint64_t i = 0; i < layer.hashes; ++i) {
    const uint64_t bit = hash.bit(i, layer);
    kept += pieces_[first + bit / BloomPiece::kBits].set(bit % BloomPiece::kBits);
  }
  if (kept > 0) account_.leave(kept);
  ++layer.items;
  return Added::yes;
}

std::optional<uint64_t> BloomObject::bytes_to_add(std::span<const std::string_view> items) const {
  if (items.size() <= header_.layers.back().room()) return 0;
  std::vector<Hash> absent;
  for (const std::string_view item : items) {
    if (const Hash hash(item); !contains(hash)) absent.push_back(hash);
  }
  std::ranges::sort(absent);
  absent.erase(std::unique(absent.begin(), absent.end()), absent.end());
  return header_.growth_for(absent.size());
}

// --- Bytes ---

BloomObject::Location BloomObject::locate(uint64_t offset) const {
  size_t first = 0;
  for (const BloomLayer& layer : header_.layers) {
    if (offset < layer.bytes()) {
      return {first + offset / BloomPiece::kBytes, offset % BloomPiece::kBytes, layer.bytes() - offset};
    }
    offset -= layer.bytes();
    first += pieces_of(layer);
  }
  return {};
}

std::string BloomObject::read(uint64_t offset, size_t size) const {
  std::string bytes;
  bytes.reserve(size);
  for (Location at = locate(offset); bytes.size() < size; at = {.piece = at.piece + 1}) {
    bytes += pieces_[at.piece].bytes().substr(at.offset, size - bytes.size());
  }
  return bytes;
}

bool BloomObject::write(uint64_t offset, std::string_view bytes) {
  if (UndoLog::Change* change = UndoLog::Change::of(this))
    change->keep_part(read(offset, bytes.size()), static_cast<int64_t>(offset), true);
  bool changed = false;
  for (Location at = locate(offset); !bytes.empty(); at = {.piece = at.piece + 1}) {
    const std::string_view part = bytes.substr(0, BloomPiece::kBytes - at.offset);
    bytes.remove_prefix(part.size());
    if (pieces_[at.piece].bytes().substr(at.offset).starts_with(part)) continue;
    account_.leave(pieces_[at.piece].write(at.offset, part));
    changed = true;
  }
  return changed;
}

void BloomObject::restore(const Entry& part, int64_t number, bool /*existed*/) {
  if (number == kAddedItem) {
    --header_.layers.back().items;
  } else if (number == kAddedLayer) {
    for (size_t left = pieces_of(header_.layers.back()); left > 0; --left, pieces_.pop_back())
      piece_bytes_ -= pieces_.back().memory_bytes();
    header_.layers.pop_back();
  } else {
    write(static_cast<uint64_t>(number), part.text());
  }
}

std::string_view BloomObject::piece_to_save(size_t index, std::string& scratch) const {
  if (!frozen_) return pieces_[index].bytes();
  pieces_[index].take(scratch);
  return scratch;
}

// --- Memory ---

size_t BloomObject::memory_bytes() const {
  return allocation_size(sizeof(BloomObject)) + allocation_size(header_.layers.capacity() * sizeof(BloomLayer)) +
         allocation_size(pieces_.capacity() * sizeof(BloomPiece)) + piece_bytes_;
}

bool BloomObject::clear_some() {
  constexpr size_t kPiecesAtOnce = 16;
  for (size_t i = 0; i < kPiecesAtOnce && !pieces_.empty(); ++i) pieces_.pop_back();
  return !pieces_.empty();
}

// Sharing the pieces would only hide their cost, because a few additions touch all of them.
std::unique_ptr<Object> BloomObject::clone() const {
  Pieces pieces;
  pieces.reserve(pieces_.size());
  for (const BloomPiece& piece : pieces_) pieces.emplace_back(piece.bytes());
  return std::make_unique<BloomObject>(header_, std::move(pieces));
}

std::unique_ptr<Object> BloomObject::freeze() {
  Pieces pieces;
  pieces.reserve(pieces_.size());
  for (BloomPiece& piece : pieces_) pieces.push_back(piece.freeze());
  auto frozen = std::make_unique<BloomObject>(header_, std::move(pieces));
  frozen->frozen_ = true;
  return frozen;
}

bool BloomObject::compact(CompactionCursor& cursor, Compaction& work) {
  if (cursor.at == 0) {
    compact_vector(header_.layers, work);
    compact_vector(pieces_, work);
  }
  while (cursor.at < pieces_.size()) {
    pieces_[cursor.at++].compact(work);
    if (work.enough()) break;
  }
  return cursor.at < pieces_.size();
}

}  // namespace holdfast::node
