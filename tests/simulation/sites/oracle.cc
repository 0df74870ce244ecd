#include "tests/simulation/sites/oracle.h"

#include <algorithm>
#include <iterator>
#include <ranges>

#include "common/base/text.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation::sites {

namespace {

using Kind = Write::Kind;

std::optional<std::string_view> value_of(const StoredValue* value, Cell cell) {
  if (value == nullptr || value->type != cell.type) return std::nullopt;
  const auto found = value->cells.find(cell.name);
  return found == value->cells.end() ? std::nullopt : std::optional<std::string_view>(found->second);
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
  history.all.set(number);
  history.clears.set(number, write.kind == Kind::clear);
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
  for (const size_t number : known_of(history, history.clears)) {
    if (writes_[number].flushed_at > change.header.clear.value_or(Clear()).repetition) conveyed.reset(number);
  }
  change.for_each_cell([&](const CellChange& cell) {
    if (const auto found = history.of_cell.find(cell.cell); found != history.of_cell.end()) conveyed |= found->second;
  });
  return conveyed;
}

Writes Oracle::conveyed_by(int db, const Flush& flush) const {
  Writes conveyed;
  for (const OwnedKey& key : keys_of(db)) {
    for (const size_t number : keys_.at(key).writes) conveyed.set(number, writes_[number].flushed_at == flush.time);
  }
  return conveyed;
}

std::vector<OwnedKey> Oracle::keys_of(int db) const {
  std::vector<OwnedKey> keys;
  std::ranges::copy_if(keys_ | std::views::keys, std::back_inserter(keys),
                       [&](const OwnedKey& key) { return key.db == db; });
  return keys;
}

Writes Oracle::seen_by(const Writes& arrived) const {
  Writes seen;
  for (size_t left = arrived.count(), number = writes_.size() - 1; left > 0; --number) {
    if (!arrived[number]) continue;
    seen |= writes_[number].seen;
    --left;
  }
  return seen;
}

Writes Oracle::writes_to(Key key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? Writes() : found->second.all;
}

Writes Oracle::note_pruning(Key key, const std::vector<OwnedCell>& cells, const Writes& known, Round horizon) {
  const History& history = keys_.at(OwnedKey(key));
  const bool has_header = std::ranges::contains(cells, OwnedCell(kStringCell));
  Writes values, deletions, expiries;
  for (const size_t number : known_of(history, known)) {
    const Write& write = writes_[number];
    if (write.round <= horizon) continue;
    if (history.of_header[number]) {
      expiries.set(number, has_header && write.kind == Kind::expire);
    } else if (std::ranges::contains(cells, write.cell)) {
      const bool has_value = write.value || write.kind == Kind::add;
      values.set(number, has_value);
      deletions.set(number, !has_value && write.cell.type == CellType::string);
    }
  }
  doubts.expiries |= expiries;
  if (expiries.any()) doubts.deletions |= deletions;  // Otherwise nobody has created the key.
  return values;
}

std::vector<size_t> Oracle::known_of(const History& history, const Writes& wanted) const {
  std::vector<size_t> found;
  std::ranges::copy_if(history.writes, std::back_inserter(found), [&](size_t number) { return wanted[number]; });
  return found;
}

Oracle::Removals Oracle::removals_of(const History& history, const Writes& known) const {
  Removals removals;
  for (const size_t number : known_of(history, known)) {
    const Write& write = writes_[number];
    if (write.kind == Kind::put && write.cell.type == CellType::string && !write.value)
      removals.string_removed = write.stamp;
    if (write.kind == Kind::evict) removals.evicted |= write.seen;
    if (write.kind == Kind::clear) removals.cleared |= write.seen;
  }
  return removals;
}

bool Oracle::Promise::allows(std::optional<std::string_view> value) const {
  constexpr double kRounding = 1e-6;
  return std::ranges::any_of(bases, [&](const std::optional<std::string>& base) {
    const std::optional<double> start = parse_double(base.value_or("0"));
    if (base == value && (!must_add || !start)) return true;
    const std::optional<double> number = value ? parse_double(*value) : std::nullopt;
    return may_add && start && number && *number > *start + least - kRounding && *number < *start + most + kRounding;
  });
}

Result<Oracle::Promise> Oracle::promised(const History& history, Cell cell, const Writes& known,
                                         const Writes& doubted) const {
  const Removals removals = removals_of(history, known);
  const std::vector<size_t> writes = known_of(history, known & history.of_cell.find(cell)->second);
  const bool is_element = cell.type > CellType::json;
  Promise promise;
  Writes later, overwritten, may_return;
  bool decided = false, may_have_lost = false;
  for (const size_t number : writes | std::views::reverse) {
    const Write& put = writes_[number];
    if (put.kind != Kind::put) continue;
    if (cell.type == CellType::json) may_have_lost |= put.stamp < removals.string_removed;
    if (!decided && put.value && doubted[number]) promise.bases.push_back(put.value);
    const bool is_gone = decided || removals.cleared[number];
    if (!is_gone && (!overwritten[number] || may_return[number]) && (put.value || !is_element)) {
      promise.bases.push_back(put.value);
      decided = !removals.evicted[number] && !overwritten[number] && !may_have_lost && !doubted[number];
      promise.certain_puts.set(number, decided);
    }
    // If this put has met an earlier one at some site, it has replaced that one there, whatever became of it later.
    may_have_lost |= put.value || !is_element;
    // A collection is restored whole, so it gets the old value of an element whose new one was evicted.
    if (put.value && is_element && removals.evicted[number]) may_return |= put.seen;
    overwritten |= put.seen;
    if ((put.seen & later).any()) return fail("a write wins over one that had seen it");
    later.set(number);
  }
  if (!decided) promise.bases.emplace_back();
  for (const size_t number : writes) {
    const Write& add = writes_[number];
    const bool is_gone = removals.cleared[number] || (overwritten[number] && !may_return[number]);
    if (add.kind != Kind::add || (is_gone && !doubted[number])) continue;
    const bool counts = !is_gone && !removals.evicted[number];
    promise.least += counts ? add.amount : std::min(add.amount, 0.0);
    promise.most += counts ? add.amount : std::max(add.amount, 0.0);
    promise.must_add |= counts;
    promise.may_add = true;
  }
  return promise;
}

Result<> Oracle::check_key(Key key, const History& history, const StoredValue* value, const Writes& known, WallTime now,
                           const Writes& doubted) const {
  std::vector<std::optional<WallTime>> expiries{std::nullopt};
  for (const size_t number : known_of(history, known & history.of_header)) {
    if (writes_[number].kind != Kind::expire) continue;
    if (!doubted[number]) expiries.clear();
    expiries.push_back(writes_[number].expiry);
  }
  if (value != nullptr && std::ranges::count(expiries, value->expiry) == 0 && !value->is_expired(now)) {
    return fail("key '{}' is {}, but should be {}", key.name, describe(value), describe_expiry(expiries.back()));
  }
  if (value != nullptr && value->is_expired(now)) value = nullptr;
  if (value == nullptr && std::ranges::any_of(expiries, [&](auto expiry) { return expiry && now > *expiry; }))
    return {};
  for (const auto& [cell, writes] : history.of_cell) {
    const auto promise = promised(history, cell, known, doubted);
    if (!promise) return std::unexpected(promise.error());
    if (promise->allows(value_of(value, cell))) continue;
    std::string wanted;
    for (const auto& base : promise->bases) wanted += describe_cell(cell, base.value_or("(missing)"));
    return fail("key '{}' is {}, but should have one of {}plus {} to {}", key.name, describe(value), wanted,
                promise->least, promise->most);
  }
  return {};
}

Result<> Oracle::check(MemoryStore& store, const Writes& known, WallTime now) const {
  for (const auto& [key, history] : keys_) {
    Writes doubted;
    const auto check_key_now = [&] { return check_key(key, history, store.find(key), known, now, doubted); };
    const auto passes_with = [&](const Writes& more) {
      doubted |= more;
      return check_key_now().has_value();
    };
    const bool passes = passes_with({}) || (passes_with(doubts.expiries) && excuse("pruned_expiry")) ||
                        (passes_with(doubts.deletions) && excuse("pruned_string_deletion")) ||
                        (passes_with(doubts.lost) && excuse("pruned_removal_is_lost")) ||
                        ((history.all & doubts.overtaken).any() && excuse("key_of_overtaken_write"));
    if (!passes) return check_key_now();
  }
  return {};
}

// These are the last change of the expiry and, unless the key has had one, the puts that are certain to be still there.
std::vector<size_t> Oracle::cancelling_writes(const History& history, const Writes& known) const {
  std::vector<size_t> found;
  bool has_had_expiry = false;
  for (const size_t number : known_of(history, known & history.of_header)) {
    if (writes_[number].kind != Kind::expire) continue;
    has_had_expiry |= writes_[number].expiry.has_value();
    found = {number};
  }
  for (const auto& [cell, writes] : history.of_cell) {
    const auto promise = promised(history, cell, known, doubts.deletions);
    if (promise && !has_had_expiry)
      std::ranges::copy(known_of(history, promise->certain_puts), std::back_inserter(found));
  }
  std::erase_if(found, [evicted = removals_of(history, known).evicted](size_t number) { return evicted[number]; });
  return found;
}

Result<> Oracle::check_restorations(MemoryStore& store, const Writes& known, WallTime now) const {
  for (const auto& [key, history] : keys_) {
    for (const size_t number : cancelling_writes(history, known)) {
      const Write& write = writes_[number];
      const Writes unseen = known & ~write.seen;
      const auto has_other_clears = [&](size_t other) {
        const Write& each = writes_[other];
        return each.kind == Kind::clear || (each.kind == Kind::evict && !includes(each.seen, history.clears & known));
      };
      if ((write.expiry && now > *write.expiry) || std::ranges::any_of(known_of(history, unseen), has_other_clears))
        continue;
      for (const auto& [cell, writes] : history.of_cell) {
        const auto then = promised(history, cell, write.seen, doubts.deletions);
        const bool had_value = then && then->certain_puts.any() && !then->allows(std::nullopt);
        if (!had_value || (writes & unseen).any() || value_of(store.find(key), cell)) continue;
        return fail("an eviction has left only a part of key '{}': {}", key.name, describe(store.find(key)));
      }
    }
  }
  return {};
}

}  // namespace holdfast::simulation::sites
