#include "node/sites/cell_list.h"

#include <algorithm>
#include <span>
#include <utility>

#include "node/sites/encoding.h"

namespace holdfast::node::sites {

namespace {

constexpr size_t kDigitBytes = 6;
// Sorting does not move the names, so consecutive ones are scattered.
constexpr size_t kNamesPrefetched = 16;

// Returns a number that orders cells whose names agree before `from`. It consists of the type, the name's next bytes,
// and their count.
uint64_t digit_of(Cell cell, size_t from) {
  const std::string_view part = cell.name.substr(from, kDigitBytes);
  auto digit = static_cast<uint64_t>(cell.type);
  for (size_t i = 0; i < kDigitBytes; ++i) digit = digit << 8 | (i < part.size() ? static_cast<uint8_t>(part[i]) : 0);
  return digit << 8 | part.size();
}

bool is_last_digit(uint64_t digit) { return (digit & UINT8_MAX) < kDigitBytes; }

}  // namespace

void CellList::add(Cell cell) {
  offsets_.push_back(bytes_.size());
  put_cell(bytes_, cell);
}

// Comparing two names takes two cache misses. This sorts by a few copied bytes instead, and then each tie by the next few.
void CellList::sort() {
  struct Item {
    uint64_t digit;
    size_t offset;
  };
  constexpr size_t kDuplicate = SIZE_MAX;
  if (size() < 2) return;
  std::vector<Item> items;
  items.reserve(size());
  for (const size_t offset : std::exchange(offsets_, {})) items.push_back({0, offset});

  std::vector<std::pair<std::span<Item>, size_t>> ties{{items, 0}};
  while (!ties.empty()) {
    auto [rest, from] = ties.back();
    ties.pop_back();
    for (size_t i = 0; i < rest.size(); ++i) {
      if (i + kNamesPrefetched < rest.size()) __builtin_prefetch(&bytes_[rest[i + kNamesPrefetched].offset]);
      rest[i].digit = digit_of(at_offset(rest[i].offset), from);
    }
    if (!std::ranges::is_sorted(rest, {}, &Item::digit)) std::ranges::sort(rest, {}, &Item::digit);
    while (!rest.empty()) {
      const uint64_t digit = rest.front().digit;
      const std::span<Item> tie(rest.begin(),
                                std::ranges::find_if(rest, [&](const Item& item) { return item.digit != digit; }));
      if (is_last_digit(digit)) {
        for (Item& item : tie.subspan(1)) item.offset = kDuplicate;
      } else if (tie.size() > 1) {
        ties.emplace_back(tie, from + kDigitBytes);
      }
      rest = rest.subspan(tie.size());
    }
  }

  offsets_.reserve(items.size());
  for (const Item& item : items) {
    if (item.offset != kDuplicate) offsets_.push_back(item.offset);
  }
}

Cell CellList::operator[](size_t index) const {
  if (index + kNamesPrefetched < size()) __builtin_prefetch(&bytes_[offsets_[index + kNamesPrefetched]]);
  return at_offset(offsets_[index]);
}

// Most names have a length of one byte, which is read directly.
Cell CellList::at_offset(size_t offset) const {
  const char* cell = bytes_.data() + offset;
  if (const auto size = static_cast<uint8_t>(cell[1]); size < 0x80)
    return {static_cast<CellType>(cell[0]), {cell + 2, size}};
  Decoder from(std::string_view(bytes_).substr(offset));
  return {static_cast<CellType>(from.number()), from.string()};
}

}  // namespace holdfast::node::sites
