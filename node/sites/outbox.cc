#include "node/sites/outbox.h"

#include <utility>

#include "node/sites/messages.h"

namespace holdfast::node::sites {

void Outbox::add(Key key, const ChangedParts& parts) {
  if (needs_scan_) return;
  ChangedParts& unsent = next_[OwnedKey(key)];
  unsent.whole |= parts.whole;
  unsent.string |= parts.string;
  if (!unsent.whole) unsent.cells.insert(parts.cells.begin(), parts.cells.end());
}

void Outbox::begin_batch() {
  batch_.swap(next_);
  scanning_ = std::exchange(needs_scan_, false);
}

std::string Outbox::take(SiteStore& store, Round horizon, size_t bytes) {
  std::string keys;
  while (within_batch() && keys.size() < bytes) {
    if (batch_.empty()) {
      scan_some(store, horizon);
    } else {
      take_first_key(store, horizon, bytes, keys);
    }
  }
  return keys;
}

void Outbox::scan_some(SiteStore& store, Round horizon) {
  cursor_ = store.scan_metadata(cursor_, [&](Key key, std::string_view header, bool has_cell_metadata) {
    batch_[OwnedKey(key)] = {.whole = !has_cell_metadata || load_header(header, horizon).clear, .string = true};
  });
  scanning_ = cursor_ != 0;
  for (auto& [key, parts] : batch_) {
    if (parts.whole) continue;
    for (OwnedCell& cell : store.open(key).cells_with_metadata())
      parts.cells.insert(parts.cells.end(), std::move(cell));
  }
}

void Outbox::take_first_key(SiteStore& store, Round horizon, size_t bytes, std::string& to) {
  auto& [name, parts] = *batch_.begin();
  if (const auto later = next_.find(name); later != next_.end() && later->second.whole) {
    parts.whole = true;
    next_.erase(later);
  }
  KeyStore& key = store.open(name);
  const auto put = [&](Cell cell) {
    put_cell_change(to, cell, load_metadata(key.cell_metadata(cell), cell.type, horizon), key);
  };
  const KeyHeader header = load_header(key.header(), horizon);
  begin_key_change(to, name, header);
  if (std::exchange(parts.string, false) || parts.whole) put_cell_change(to, kStringCell, header.string, key);
  if (parts.whole) {
    parts.cells.clear();
    for (const OwnedCell& cell : key.cells_with_metadata()) put(cell);
  }
  while (!parts.cells.empty()) {
    put(parts.cells.extract(parts.cells.begin()).value());
    if (to.size() >= bytes) break;
  }
  end_key_change(to);
  if (parts.cells.empty()) batch_.erase(batch_.begin());
}

}  // namespace holdfast::node::sites
