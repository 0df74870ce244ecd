#include "node/types/flat_table.h"

#include <bit>
#include <cstring>
#include <new>

#include "common/memory/allocation.h"
#include "node/types/block_mover.h"
#include "node/types/quick_hash.h"

namespace holdfast::node {

namespace {

uint8_t tag_of(std::string_view name) { return static_cast<uint8_t>(quick_hash(name) >> 24); }

// Moves one item of an unaligned array to another index, and the items in between by one.
template <class Item>
void move_item(uint8_t* items, size_t from, size_t to) {
  const auto item = listpack::load_word<Item>(items + from * sizeof(Item));
  if (from < to) {
    std::memmove(items + from * sizeof(Item), items + (from + 1) * sizeof(Item), (to - from) * sizeof(Item));
  } else {
    std::memmove(items + (to + 1) * sizeof(Item), items + to * sizeof(Item), (from - to) * sizeof(Item));
  }
  listpack::store_word(items + to * sizeof(Item), item);
}

}  // namespace

// --- The block ---

FlatTable::FlatTable(size_t bytes) {
  reserve(bytes);
  bytes_ = static_cast<uint32_t>(bytes);
}

FlatTable::FlatTable() : FlatTable(kTrailerBytes) { std::memset(data_, 0, kTrailerBytes); }

FlatTable FlatTable::clone() const {
  FlatTable copy(size_t{bytes_});
  std::memcpy(copy.data_, data_, bytes_);
  return copy;
}

void FlatTable::reserve(size_t bytes) {
  if (bytes <= capacity_) return;
  const size_t larger = allocation_size(bytes);
  void* grown = std::realloc(lent_ ? nullptr : data_, larger);
  if (grown == nullptr) throw std::bad_alloc();
  if (lent_) std::memcpy(grown, data_, bytes_);
  data_ = static_cast<uint8_t*>(grown);
  capacity_ = larger & kCapacityBits;
  lent_ = false;
}

void FlatTable::trim() {
  if (!lent_ && allocation_size(size_t{bytes_} + bytes_ / 4) < capacity_) *this = clone();
}

void FlatTable::compact(Compaction& work) {
  void* place = work.place_for(data_, capacity_, BlockKind::plain);
  if (place == nullptr) return;
  std::memcpy(place, data_, bytes_);
  work.release(std::exchange(data_, static_cast<uint8_t*>(place)), BlockKind::plain);
}

void FlatTable::set_counts(size_t size, size_t ordered) {
  listpack::store_word(trailer(), static_cast<uint16_t>(size));
  listpack::store_word(trailer() + 2, static_cast<uint16_t>(ordered));
}

uint8_t* FlatTable::splice(const uint8_t* at, size_t removed, size_t added) {
  const auto offset = static_cast<size_t>(at - data_);
  const size_t after = bytes_ - removed + added;
  reserve(after);
  std::memmove(data_ + offset + added, data_ + offset + removed, bytes_ - offset - removed);
  bytes_ = static_cast<uint32_t>(after);
  return data_ + offset;
}

void FlatTable::shift_offsets(size_t offset, ptrdiff_t change) {
  using Eight [[gnu::vector_size(16)]] = uint16_t;
  const auto last_kept = static_cast<uint16_t>(offset), by = static_cast<uint16_t>(change);  // sums wrap around
  uint8_t* at = offsets();
  size_t left = size();
  for (; left >= 8; left -= 8, at += sizeof(Eight)) {
    Eight some;
    std::memcpy(&some, at, sizeof some);
    some += std::bit_cast<Eight>(some > last_kept) & by;
    std::memcpy(at, &some, sizeof some);
  }
  for (; left > 0; --left, at += kOffsetBytes) {
    const auto one = listpack::load_word<uint16_t>(at);
    if (one > last_kept) listpack::store_word(at, static_cast<uint16_t>(one + by));
  }
}

void FlatTable::move_index(size_t from, size_t to) {
  if (from == to) return;
  move_item<uint16_t>(offsets(), from, to);
  move_item<uint8_t>(tags(), from, to);
}

// --- Elements ---

uint8_t* FlatTable::put_text(uint8_t* to, std::string_view text) {
  if (text.size() >= kLongText) *to++ = static_cast<uint8_t>(kLongText | text.size() >> 8);
  *to++ = static_cast<uint8_t>(text.size());
  if (!text.empty()) std::memcpy(to, text.data(), text.size());
  return to + text.size();
}

std::optional<FlatTable> FlatTable::of_pairs(const Listpack& pairs, Bounds bounds) {
  const size_t count = pairs.count() / 2;
  size_t bytes = 0;
  Listpack::Scratch scratch;
  for (auto at = pairs.first(); at != Listpack::kEnd; at = pairs.next(at)) {
    const size_t added = stored_bytes(pairs.get(at).view(scratch));
    bytes += added;
    if (!holds(bounds, count, bytes, added)) return std::nullopt;
  }
  FlatTable table(bytes + count * (kOffsetBytes + 1) + kTrailerBytes);
  std::memset(table.trailer(), 0, kTrailerBytes);
  table.set_counts(count, 0);
  uint8_t *to = table.data_, *offset = table.offsets(), *tag = table.tags();
  for (auto at = pairs.first(); at != Listpack::kEnd; at = pairs.next(at), offset += kOffsetBytes) {
    const std::string_view name = pairs.get(at).view(scratch);
    listpack::store_word(offset, static_cast<uint16_t>(to - table.data_));
    *tag++ = tag_of(name);
    to = put_text(to, name);
    at = pairs.next(at);
    to = put_text(to, pairs.get(at).view(scratch));
  }
  return table;
}

size_t FlatTable::find(std::string_view name) const {
  const uint8_t tag = tag_of(name);
  const uint8_t* const first = tags();
  const uint8_t* const end = trailer();
  for (const uint8_t* at = first; at != end; ++at) {
    at = static_cast<const uint8_t*>(std::memchr(at, tag, static_cast<size_t>(end - at)));
    if (at == nullptr) break;
    const auto index = static_cast<size_t>(at - first);
    if (text_at(record(index)) == name) return index;
  }
  return kNone;
}

bool FlatTable::append(std::string_view name, std::string_view value, Bounds bounds) {
  const size_t count = size(), ordered_count = ordered();
  const size_t offset = record_bytes(), length = stored_bytes(name) + stored_bytes(value);
  if (!holds(bounds, count + 1, offset + length, length)) return false;
  // Open all gaps in one pass from the end: each piece moves by the sum of the gaps before it.
  const size_t added = length + kOffsetBytes + 1;
  reserve(bytes_ + added);
  uint8_t* const end_of_offsets = tags();
  uint8_t* const end_of_tags = end_of_offsets + count;
  std::memmove(end_of_tags + added, end_of_tags, kTrailerBytes);
  end_of_tags[added - 1] = tag_of(name);
  std::memmove(end_of_offsets + length + kOffsetBytes, end_of_offsets, count);
  listpack::store_word(end_of_offsets + length, static_cast<uint16_t>(offset));
  std::memmove(data_ + offset + length, data_ + offset, static_cast<size_t>(end_of_offsets - data_) - offset);
  put_text(put_text(data_ + offset, name), value);
  bytes_ = static_cast<uint32_t>(bytes_ + added);
  set_counts(count + 1, ordered_count);
  return true;
}

bool FlatTable::set_value(size_t index, std::string_view value, Bounds bounds) {
  const auto offset = static_cast<size_t>(end_of(name(index)) - data_);
  const size_t before = stored_bytes(text_at(data_ + offset)), after = stored_bytes(value);
  if (after == before) {
    put_text(data_ + offset, value);
    return true;
  }
  if (!holds(bounds, size(), record_bytes() - before + after, after)) return false;
  shift_offsets(offset, static_cast<ptrdiff_t>(after) - static_cast<ptrdiff_t>(before));
  put_text(splice(data_ + offset, before, after), value);
  trim();
  return true;
}

void FlatTable::order(size_t index, size_t before, int64_t word) {
  const size_t to = index < before ? before - 1 : before;
  if (index >= ordered()) {
    splice(words() + to * kWordBytes, 0, kWordBytes);
    set_counts(size(), ordered() + 1);
  } else if (index != to) {
    move_item<int64_t>(words(), index, to);
  }
  listpack::store_word(words() + to * kWordBytes, word);
  move_index(index, to);
}

void FlatTable::unorder(size_t index) {
  splice(words() + index * kWordBytes, kWordBytes, 0);
  set_counts(size(), ordered() - 1);
  move_index(index, ordered());
  trim();
}

void FlatTable::erase(size_t index) {
  const size_t count = size(), ordered_count = ordered();
  const uint8_t* const first = record(index);
  const auto length = static_cast<size_t>(end_of(text_after(text_at(first))) - first);
  const bool has_word = index < ordered_count;
  shift_offsets(static_cast<size_t>(first - data_), -static_cast<ptrdiff_t>(length));
  // Close all gaps in one pass: each piece between two of them moves by the sum of those before it.
  uint8_t* to = record(index);
  const uint8_t* from = first + length;
  const uint8_t* const end = data_ + bytes_;
  const auto keep_up_to = [&](const uint8_t* gap, size_t gap_bytes) {
    const auto kept = static_cast<size_t>(gap - from);
    std::memmove(to, from, kept);
    to += kept;
    from = gap + gap_bytes;
  };
  const uint8_t* const offset = offsets() + index * kOffsetBytes;
  const uint8_t* const tag = tags() + index;
  if (has_word) keep_up_to(words() + index * kWordBytes, kWordBytes);
  keep_up_to(offset, kOffsetBytes);
  keep_up_to(tag, 1);
  keep_up_to(end, 0);
  bytes_ = static_cast<uint32_t>(to - data_);
  set_counts(count - 1, ordered_count - static_cast<size_t>(has_word));
  trim();
}

std::vector<std::string> FlatTable::take_below(int64_t limit, size_t most) {
  std::vector<std::string> names;
  while (names.size() < most && ordered() > 0 && word(0) < limit) {
    names.emplace_back(name(0));
    erase(0);
  }
  return names;
}

}  // namespace holdfast::node
