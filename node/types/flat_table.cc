#include "node/types/flat_table.h"

#include <array>
#include <cstring>
#include <new>

#include "common/memory/allocation.h"
#include "node/types/block_mover.h"
#include "node/types/quick_hash.h"

namespace holdfast::node {

namespace {

static_assert(FlatTable::kMaxRecordBytes <= INT16_MAX, "shift_offsets() compares offsets as signed numbers");

uint8_t tag_of(std::string_view name) { return static_cast<uint8_t>(quick_hash(name) >> 24); }

uint8_t* put_encoded(uint8_t* to, std::string_view text, const Listpack::Form& form) {
  return form.integer ? listpack::put_integer(to, *form.integer) : listpack::put_text(to, text);
}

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
  bytes_ = static_cast<uint16_t>(bytes);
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
  capacity_ = static_cast<uint16_t>(larger);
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
  bytes_ = static_cast<uint16_t>(after);
  return data_ + offset;
}

void FlatTable::shift_offsets(size_t offset, ptrdiff_t change) {
  using Eight [[gnu::vector_size(16)]] = int16_t;
  const auto last_kept = static_cast<int16_t>(offset), by = static_cast<int16_t>(change);
  uint8_t* at = offsets();
  size_t left = size();
  for (; left >= 8; left -= 8, at += sizeof(Eight)) {
    Eight some;
    std::memcpy(&some, at, sizeof some);
    some += (some > last_kept) & by;
    std::memcpy(at, &some, sizeof some);
  }
  for (; left > 0; --left, at += kOffsetBytes) {
    const auto one = listpack::load_word<int16_t>(at);
    if (one > last_kept) listpack::store_word(at, static_cast<int16_t>(one + by));
  }
}

void FlatTable::move_index(size_t from, size_t to) {
  if (from == to) return;
  move_item<uint16_t>(offsets(), from, to);
  move_item<uint8_t>(tags(), from, to);
}

// --- From and to a listpack ---

FlatTable FlatTable::of_pairs(const Listpack& pairs) {
  const size_t count = pairs.count() / 2;
  // Each element loses a backward length of one byte or more, so this is an upper bound.
  FlatTable table(pairs.size_bytes() - Listpack::kEmptyBytes.size() + count + kTrailerBytes);
  std::array<uint16_t, kMaxElements> offsets;
  std::array<uint8_t, kMaxElements> tags;
  const auto* from = reinterpret_cast<const uint8_t*>(pairs.bytes().data()) + Listpack::kHeaderBytes;
  uint8_t* to = table.data_;
  const auto copy_element = [&] {
    const size_t length = length_at(from);
    to = std::copy_n(from, length, to);
    from += length + listpack::back_length_bytes(length);
  };
  Scratch scratch;
  for (size_t index = 0; index < count; ++index) {
    offsets[index] = static_cast<uint16_t>(to - table.data_);
    tags[index] = tag_of(text_at(from, scratch));
    copy_element();
    copy_element();
  }
  for (size_t index = 0; index < count; ++index, to += kOffsetBytes) listpack::store_word(to, offsets[index]);
  to = std::fill_n(std::copy_n(tags.data(), count, to), kTrailerBytes, uint8_t{0});
  table.bytes_ = static_cast<uint16_t>(to - table.data_);
  table.set_counts(count, 0);
  return table;
}

Listpack FlatTable::to_pairs() const {
  // A backward length takes at most two bytes here.
  std::array<uint8_t, Listpack::kEmptyBytes.size() + kMaxRecordBytes + 4 * kMaxElements> block;
  uint8_t* to = block.data() + Listpack::kHeaderBytes;
  const uint8_t* const end = words();
  for (const uint8_t* from = data_; from != end;) {
    const size_t length = length_at(from);
    to = listpack::put_back_length(std::copy_n(from, length, to), length);
    from += length;
  }
  *to++ = listpack::kEndByte;
  const auto total = static_cast<uint32_t>(to - block.data());
  listpack::store_word(block.data(), total);
  listpack::store_word(block.data() + sizeof total, static_cast<uint16_t>(2 * size()));
  return Listpack::copy_of({reinterpret_cast<const char*>(block.data()), total});
}

// --- Elements ---

// Has its own conversion of integers, which is three times as fast as Listpack::Element::view(), because it writes the
// digits backwards. A hash table stores them as text, and the flat table should not be much slower to read.
std::string_view FlatTable::other_text_at(const uint8_t* at, Scratch& scratch) {
  using listpack::load_word;
  static constexpr auto kPairs = [] {
    std::array<char, 200> digits{};
    for (size_t i = 0; i < 100; ++i) {
      digits[2 * i] = static_cast<char>('0' + i / 10);
      digits[2 * i + 1] = static_cast<char>('0' + i % 10);
    }
    return digits;
  }();
  int64_t number = *at;
  switch (*at) {
    case listpack::kText32:
      return {reinterpret_cast<const char*>(at + 5), load_word<uint32_t>(at + 1)};
    case listpack::kInt16:
      number = load_word<int16_t>(at + 1);
      break;
    case listpack::kInt24:
      number = load_word<int32_t>(at) >> 8;
      break;
    case listpack::kInt32:
      number = load_word<int32_t>(at + 1);
      break;
    case listpack::kInt64:
      number = load_word<int64_t>(at + 1);
      break;
    default:
      if (*at >= listpack::kInt13) number = listpack::sign_extended(static_cast<uint64_t>(*at & 0x1f) << 8 | at[1], 13);
  }
  char* const end = scratch.text + sizeof scratch.text;
  char* first = end;
  uint64_t left = number < 0 ? 0 - static_cast<uint64_t>(number) : static_cast<uint64_t>(number);
  do {
    first -= 2;
    std::memcpy(first, &kPairs[2 * (left % 100)], 2);
    left /= 100;
  } while (left != 0);
  if (*first == '0') ++first;
  if (number < 0) *--first = '-';
  return {first, end};
}

size_t FlatTable::find(std::string_view name) const {
  const uint8_t tag = tag_of(name);
  const uint8_t* const first = tags();
  const uint8_t* const end = trailer();
  Scratch scratch;
  for (const uint8_t* at = first; at != end; ++at) {
    at = static_cast<const uint8_t*>(std::memchr(at, tag, static_cast<size_t>(end - at)));
    if (at == nullptr) break;
    const auto index = static_cast<size_t>(at - first);
    if (text_at(record(index), scratch) == name) return index;
  }
  return kNone;
}

bool FlatTable::append(std::string_view name, std::string_view value) {
  const Listpack::Form name_form(name), value_form(value);
  const size_t count = size(), ordered_count = ordered();
  const size_t offset = record_bytes(), length = name_form.length + value_form.length;
  if (!holds(count + 1, offset + length)) return false;
  *splice(trailer(), 0, 1) = tag_of(name);
  listpack::store_word(splice(trailer() - count - 1, 0, kOffsetBytes), static_cast<uint16_t>(offset));
  put_encoded(put_encoded(splice(data_ + offset, 0, length), name, name_form), value, value_form);
  set_counts(count + 1, ordered_count);
  return true;
}

bool FlatTable::set_value(size_t index, std::string_view value) {
  const Listpack::Form form(value);
  uint8_t* at = record(index);
  at += length_at(at);
  const size_t before = length_at(at);
  if (form.length == before) {
    put_encoded(at, value, form);
    return true;
  }
  if (!holds(size(), record_bytes() - before + form.length)) return false;
  shift_offsets(static_cast<size_t>(at - data_), static_cast<ptrdiff_t>(form.length) - static_cast<ptrdiff_t>(before));
  put_encoded(splice(at, before, form.length), value, form);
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
}

void FlatTable::erase(size_t index) {
  const size_t count = size(), ordered_count = ordered();
  const uint8_t* const first = record(index);
  const auto length = static_cast<size_t>(skip(skip(first)) - first);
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
  bytes_ = static_cast<uint16_t>(to - data_);
  set_counts(count - 1, ordered_count - static_cast<size_t>(has_word));
  trim();
}

std::vector<std::string> FlatTable::take_below(int64_t limit, size_t most) {
  std::vector<std::string> names;
  Scratch scratch;
  while (names.size() < most && ordered() > 0 && word(0) < limit) {
    names.emplace_back(name(0, scratch));
    erase(0);
  }
  return names;
}

}  // namespace holdfast::node
