// Finds the heaviest items of an endless sequence in bounded memory, by time and by bytes at once. Pure.
//
// This is the weighted Misra-Gries algorithm with batched evictions. Each row has a credit for each metric. When the table is full,
// all credits are reduced by the amount that leaves a quarter of them positive, and the rows without any credit are dropped.
// So an item with more than 4/kCapacity of a metric's total is always present. Its cost is exact from the time when it last got
// its row, and is never overestimated.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace holdfast::node::hotkeys {

struct Cost {
  uint64_t calls = 0, nanos = 0, bytes = 0;

  Cost& operator+=(const Cost& more) {
    calls += more.calls;
    nanos += more.nanos;
    bytes += more.bytes;
    return *this;
  }
  bool operator==(const Cost&) const = default;
};

using Metric = uint64_t Cost::*;

template <class Item>
class Ranking {
 public:
  static constexpr size_t kCapacity = 1024;

  struct Row {
    uint64_t id = 0;
    Cost cost, credit;
    Item item;
  };

  // Adds a cost to the item with this ID. If the item has no row, `describe()` must return it. The result is valid until the next change.
  template <class Describe>
  Item& add(uint64_t id, const Cost& cost, const Describe& describe) {
    size_t slot = slot_for(id);
    if (slots_[slot] == 0) {
      if (rows_.size() == kCapacity) {
        evict();
        slot = slot_for(id);
      }
      rows_.push_back({id, {}, {}, describe()});
      slots_[slot] = static_cast<uint16_t>(rows_.size());
    }
    Row& row = rows_[slots_[slot] - 1];
    row.cost += cost;
    row.credit += cost;
    return row.item;
  }

  const Item* find(uint64_t id) const {
    const size_t number = slots_[slot_for(id)];
    return number == 0 ? nullptr : &rows_[number - 1].item;
  }

  // Returns up to `count` rows, the heaviest first.
  std::vector<const Row*> top(Metric metric, size_t count) const {
    std::vector<const Row*> found;
    for (const Row& row : rows_) found.push_back(&row);
    count = std::min(count, found.size());
    std::partial_sort(found.begin(), found.begin() + static_cast<ptrdiff_t>(count), found.end(),
                      [metric](const Row* a, const Row* b) { return a->cost.*metric > b->cost.*metric; });
    found.resize(count);
    return found;
  }

  // Returns the rows that are among the `count` heaviest by either metric.
  std::vector<const Row*> top_of_both(size_t count) const {
    std::vector<const Row*> found = top(&Cost::nanos, count);
    for (const Row* row : top(&Cost::bytes, count)) {
      if (std::ranges::find(found, row) == found.end()) found.push_back(row);
    }
    return found;
  }

  size_t size() const { return rows_.size(); }

 private:
  static constexpr unsigned kSlotBits = 12;
  static_assert(kCapacity * 4 == size_t{1} << kSlotBits);

  // Returns the slot that has this ID, or else the free one that would get it.
  size_t slot_for(uint64_t id) const {
    size_t slot = id * 0x9e37'79b9'7f4a'7c15 >> (64 - kSlotBits);
    while (slots_[slot] != 0 && rows_[slots_[slot] - 1].id != id) slot = (slot + 1) % slots_.size();
    return slot;
  }

  void reduce_credits(Metric metric) {
    std::vector<uint64_t> credits(rows_.size());
    for (size_t i = 0; i < rows_.size(); ++i) credits[i] = rows_[i].credit.*metric;
    const auto first_to_lose = credits.begin() + kCapacity / 4;
    std::nth_element(credits.begin(), first_to_lose, credits.end(), std::greater());
    for (Row& row : rows_) row.credit.*metric -= std::min(row.credit.*metric, *first_to_lose);
  }

  void evict() {
    reduce_credits(&Cost::nanos);
    reduce_credits(&Cost::bytes);
    std::erase_if(rows_, [](const Row& row) { return row.credit.nanos == 0 && row.credit.bytes == 0; });
    std::ranges::fill(slots_, uint16_t{0});
    for (size_t i = 0; i < rows_.size(); ++i) slots_[slot_for(rows_[i].id)] = static_cast<uint16_t>(i + 1);
  }

  std::vector<Row> rows_;
  std::vector<uint16_t> slots_ =
      std::vector<uint16_t>(kCapacity * 4);  // a row's index plus 1, or 0 if the slot is free
};

}  // namespace holdfast::node::hotkeys
