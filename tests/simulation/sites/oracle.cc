#include "tests/simulation/sites/oracle.h"

#include <algorithm>
#include <cmath>

#include "common/base/text.h"

namespace holdfast::simulation::sites {

namespace {

bool is_close(std::string_view a, std::string_view b) {
  if (a == b) return true;
  const auto x = parse_double(a), y = parse_double(b);
  return x && y && std::abs(*x - *y) < 1e-6;
}

std::string describe_cell(Cell cell, std::string_view value) {
  return fmt::format("{}:{}={} ", static_cast<int>(cell.type), cell.type == CellType::list ? "" : cell.name, value);
}

std::string describe_expiry(std::optional<WallTime> expiry) {
  return expiry ? fmt::format("until {}", to_unix_ms(*expiry)) : "without expiry";
}

}  // namespace

std::string describe(const StoredValue* value) {
  if (value == nullptr) return "missing";
  std::string text;
  for (const auto& [name, cell] : value->cells) text += describe_cell({value->type, name}, cell);
  return text + describe_expiry(value->expiry);
}

size_t Oracle::note(Key key, Write write, Writes& known) {
  const size_t number = writes_.size();
  History& history = keys_[OwnedKey(key)];
  const bool names_cell = write.kind == Write::Kind::put || write.kind == Write::Kind::add;
  (names_cell ? history.of_cell[write.cell] : history.of_header).set(number);
  const auto stamp_of = [&](size_t other) { return writes_[other].stamp; };
  history.writes.insert(std::ranges::upper_bound(history.writes, write.stamp, {}, stamp_of), number);
  write.seen = known;
  known.set(number);
  writes_.push_back(std::move(write));
  return number;
}

Writes Oracle::note_founding(const MemoryStore& store) {
  constexpr Stamp kLongAgo{1};
  Writes known;
  for (const auto& [key, value] : store.values) {
    note(key, {.kind = Write::Kind::expire, .stamp = kLongAgo, .expiry = value.expiry}, known);
    for (const auto& [name, text] : value.cells) {
      note(key, {Write::Kind::put, kLongAgo, OwnedCell(Cell{value.type, name}), text}, known);
    }
  }
  return known;
}

Writes Oracle::conveyed_by(const KeyChange& change) const {
  const History& history = keys_.at(OwnedKey(change.key));
  Writes conveyed = history.of_header;
  change.for_each_cell([&](const CellChange& cell) {
    if (const auto found = history.of_cell.find(cell.cell); found != history.of_cell.end()) conveyed |= found->second;
  });
  return conveyed;
}

bool Oracle::is_causal(const Writes& arrived, const Writes& known) const {
  for (size_t left = arrived.count(), number = writes_.size() - 1; left > 0; --number) {
    if (!arrived[number]) continue;
    if (!includes(known, writes_[number].seen)) return false;
    --left;
  }
  return true;
}

Result<Oracle::Promise> Oracle::promised(const History& history, const Writes& known) const {
  Promise promise;
  HybridTime cleared_up_to = 0;
  Writes cleared;
  std::map<OwnedCell, size_t> last_put;
  std::map<OwnedCell, Writes> overwritten;
  for (const size_t number : history.writes) {
    if (!known[number]) continue;
    const Write& write = writes_[number];
    if (write.kind == Write::Kind::clear) {
      cleared_up_to = write.stamp.time;
      cleared |= write.seen;
    } else if (write.kind == Write::Kind::expire) {
      promise.expiry = write.expiry;
    } else if (write.kind == Write::Kind::put) {
      overwritten[write.cell] |= write.seen;
      if (overwritten[write.cell][number]) return fail("a write wins over one that had seen it");
      last_put[write.cell] = number;
    }
  }
  for (const auto& [cell, number] : last_put) {
    const Write& put = writes_[number];
    if (put.value && put.stamp.time > cleared_up_to && !cleared[number]) promise.cells[cell] = *put.value;
  }
  for (const size_t number : history.writes) {
    const Write& add = writes_[number];
    if (add.kind != Write::Kind::add || !known[number] || cleared[number] || overwritten[add.cell][number]) continue;
    std::string& text = promise.cells.try_emplace(add.cell, "0").first->second;
    if (const auto value = parse_double(text)) text = fmt::to_string(*value + add.amount);
  }
  return promise;
}

Result<> Oracle::check(MemoryStore& store, const Writes& known, WallTime now) const {
  for (const auto& [key, history] : keys_) {
    auto promise = promised(history, known);
    if (!promise) return std::unexpected(promise.error());
    if (promise->expiry && now > *promise->expiry) promise->cells.clear();
    const StoredValue* value = store.find(key);
    const auto same_cell = [&](const auto& wanted, const auto& stored) {
      return Cell(wanted.first) == Cell{value->type, stored.first} && is_close(wanted.second, stored.second);
    };
    if (value == nullptr || value->is_expired(now)) {
      if (promise->cells.empty()) continue;
    } else if (value->expiry == promise->expiry && std::ranges::equal(promise->cells, value->cells, same_cell)) {
      continue;
    }
    std::string wanted;
    for (const auto& [cell, text] : promise->cells) wanted += describe_cell(cell, text);
    return fail("key '{}' is {}, but should be {}{}", key.name, describe(value), wanted,
                describe_expiry(promise->expiry));
  }
  return {};
}

}  // namespace holdfast::simulation::sites
