#include "node/sites/outbox.h"

#include <algorithm>
#include <utility>

#include "node/sites/messages.h"

namespace holdfast::node::sites {

namespace {

uint32_t hash_of_name(Key key) { return static_cast<uint32_t>(std::hash<std::string_view>()(key.name)); }

// A key with a new clear may enlarge its packet this many times. Both sites need several times the packet's size in memory.
constexpr size_t kPacketsOfWholeKey = 2;

CellMetadata metadata_of(KeyStore& key, Cell cell, Round horizon) {
  const std::string_view bytes = key.cell_metadata(cell);
  CellMetadata metadata = bytes.empty() ? CellMetadata() : load_metadata(bytes, cell.type, horizon);
  metadata.changed_at = 0;
  return metadata;
}

// Such a cell may be part of a clear, so it must travel with it.
bool records_removal(KeyStore& key, Cell cell, const CellMetadata& metadata) {
  return metadata.cleared || !metadata.ended.empty() ||
         std::ranges::any_of(metadata.tallies, [](const Tally& tally) { return tally.cancelled.count > 0; }) ||
         !key.value(cell);
}

}  // namespace

void Outbox::add(Key key, const ChangedParts& parts) {
  // The scan will find the change, but a key in the current batch must not be sent with half of a new clear.
  if (needs_scan_ && !(parts.whole && contains(key))) return;
  const uint32_t hash = hash_of_name(key);
  Tree::insert_commit_data place;
  auto [unsent, is_new] = tree_of(hash).insert_check(HashedKey(hash, key), place);
  if (is_new) {
    queue_.emplace_back(key).hash = hash;
    unsent = tree_of(hash).insert_commit(queue_.back(), place);
    queued_name_bytes_ += key.name.size();
  }
  unsent->whole |= parts.whole;
  unsent->string |= parts.string;
  // A clear must not overtake the cells that were left to the scan.
  unsent->all_cells |= parts.whole && (parts.all_cells || needs_scan_);
  if (unsent->all_cells) return;
  for (const Cell cell : parts.cells) {
    if (!unsent->cells.emplace(cell).second) continue;
    ++queued_cells_;
    queued_name_bytes_ += cell.name.size();
  }
}

bool Outbox::contains(Key key) {
  const uint32_t hash = hash_of_name(key);
  return tree_of(hash).count(HashedKey(hash, key)) > 0 ||
         std::ranges::any_of(begun_, [&](const Begun& begun) { return Key(begun.key) == key; });
}

size_t Outbox::queue_overhead() const {
  return queue_.size() * sizeof(Unsent) + queued_cells_ * (4 * sizeof(void*) + sizeof(OwnedCell));
}

size_t Outbox::memory() const {
  size_t bytes = queue_overhead() + queued_name_bytes_;
  for (const Begun& begun : begun_) bytes += begun.key.name.size() + begun.parts.cells.memory();
  return bytes;
}

void Outbox::limit(size_t bytes) { needs_scan_ |= queue_overhead() > bytes; }

void Outbox::restart() {
  for (Tree& tree : trees_) tree.clear();  // They point into the queue, which the assignment frees first.
  *this = Outbox();
}

void Outbox::begin_batch() {
  if (needs_scan_) restart();
  queued_in_batch_ = queue_.size();
  scanning_ = std::exchange(needs_scan_, false);
}

std::string Outbox::take(SiteStore& store, Round horizon, size_t bytes) {
  std::string keys;
  size_t dequeued = 0;
  while (within_batch() && keys.size() < bytes) {
    if (!begun_.empty()) {
      Begun& begun = begun_.back();
      const uint32_t hash = hash_of_name(begun.key);
      Tree& tree = tree_of(hash);
      if (const auto later = tree.find(HashedKey(hash, begun.key)); later != tree.end() && later->whole) {
        begun.parts.whole = begun.parts.all_cells = true;
        later->whole = later->all_cells = false;
      }
      if (take_key(begun, store, horizon, bytes, keys)) begun_.pop_back();
    } else if (scanning_) {
      scan_some(store, horizon);
    } else {
      if (dequeued++ % SiteStore::kMaxPrefetched == 0) prefetch_front(store);
      Begun begun = dequeue();
      if (!take_key(begun, store, horizon, bytes, keys)) begun_.push_back(std::move(begun));
    }
  }
  return keys;
}

Outbox::Begun Outbox::dequeue() {
  Unsent& unsent = queue_.front();
  tree_of(unsent.hash).erase(Tree::s_iterator_to(unsent));
  Begun begun{std::move(unsent.key), {.whole = unsent.whole, .string = unsent.string, .all_cells = unsent.all_cells}};
  queued_name_bytes_ -= begun.key.name.size();
  queued_cells_ -= unsent.cells.size();
  for (const OwnedCell& cell : unsent.cells) {
    queued_name_bytes_ -= cell.name.size();
    begun.parts.cells.add(cell);
  }
  queue_.pop_front();
  --queued_in_batch_;
  return begun;
}

// Under load, a key has left the processor's cache by the time it is sent.
void Outbox::prefetch_front(SiteStore& store) const {
  std::array<Key, SiteStore::kMaxPrefetched> keys;
  const size_t count = std::min(keys.size(), queued_in_batch_);
  auto unsent = queue_.begin();
  for (size_t i = 0; i < count; ++i, ++unsent) keys[i] = unsent->key;
  store.prefetch(std::span(keys).first(count));
}

void Outbox::scan_some(SiteStore& store, Round horizon) {
  cursor_ = store.scan_metadata(cursor_, [&](Key key, std::string_view header, bool has_cell_metadata) {
    bool whole = !has_cell_metadata;
    if (!whole) {
      const KeyHeader loaded = load_header(header, horizon);
      whole = loaded.clear || loaded.eviction;
    }
    begun_.push_back({OwnedKey(key), {.whole = whole, .string = true, .all_cells = true}});
  });
  scanning_ = cursor_ != 0;
}

bool Outbox::take_key(Begun& begun, SiteStore& store, Round horizon, size_t bytes, std::string& to) {
  ChangedParts& parts = begun.parts;
  KeyStore& key = store.open(begun.key);
  const std::string_view stored = key.header();
  if (stored.empty()) return true;  // It has been pruned.
  KeyHeader header = load_header(stored, horizon);
  header.string.changed_at = 0;
  begin_key_change(to, begun.key, header);
  if (std::exchange(parts.string, false) || parts.whole) put_cell_change(to, kStringCell, header.string, key);
  if (std::exchange(parts.all_cells, false)) {
    parts.cells = key.cells_with_metadata();
    begun.cells_sent = 0;
  }
  if (std::exchange(parts.whole, false)) {
    const CellList cells = std::exchange(parts.cells, {});
    for (size_t i = 0; i < cells.size(); ++i) {
      const Cell cell = key.read_ahead(cells, i);
      const CellMetadata metadata = metadata_of(key, cell, horizon);
      if (to.size() / kPacketsOfWholeKey < bytes || begun.divided || records_removal(key, cell, metadata)) {
        put_cell_change(to, cell, metadata, key);
      } else {
        parts.cells.add(cell);
      }
    }
    begun.divided = true;
  } else {
    while (begun.cells_sent < parts.cells.size()) {
      const Cell cell = key.read_ahead(parts.cells, begun.cells_sent++);
      put_cell_change(to, cell, metadata_of(key, cell, horizon), key);
      if (to.size() >= bytes) break;
    }
  }
  end_key_change(to);
  return begun.cells_sent == parts.cells.size();
}

}  // namespace holdfast::node::sites
