#include "node/sites/outbox.h"

#include <algorithm>
#include <utility>

#include "node/sites/messages.h"

namespace holdfast::node::sites {

namespace {

uint32_t hash_of_name(Key key) { return static_cast<uint32_t>(std::hash<std::string_view>()(key.name)); }

size_t memory_in_set(const OwnedCell& cell) { return 4 * sizeof(void*) + sizeof cell + cell.name.size(); }

// A key with a new clear may enlarge its packet this many times. Both sites need several times the packet's size in memory.
constexpr size_t kPacketsOfWholeKey = 2;

CellMetadata metadata_of(KeyStore& key, Cell cell, Round horizon) {
  return load_metadata(key.cell_metadata(cell), cell.type, horizon);
}

// Such a cell may be part of a clear, so it must travel with it.
bool records_removal(KeyStore& key, Cell cell, const CellMetadata& metadata) {
  return std::ranges::any_of(metadata.tallies, [](const Tally& tally) { return tally.cancelled.count > 0; }) ||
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
    memory_ += memory_of(key);
  }
  unsent->whole |= parts.whole;
  unsent->string |= parts.string;
  if (!unsent->whole) add_cells(*unsent, parts.cells);
}

void Outbox::add_cells(Unsent& unsent, const std::vector<OwnedCell>& cells) {
  for (const OwnedCell& cell : cells) {
    if (unsent.cells.insert(cell).second) memory_ += memory_in_set(cell);
  }
}

bool Outbox::contains(Key key) {
  const uint32_t hash = hash_of_name(key);
  return tree_of(hash).count(HashedKey(hash, key)) > 0 ||
         std::ranges::any_of(begun_, [&](const Unsent& unsent) { return Key(unsent.key) == key; });
}

void Outbox::limit(size_t bytes) { needs_scan_ |= queue_.size() * sizeof(Unsent) > bytes; }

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
      Unsent& unsent = begun_.back();
      const uint32_t hash = hash_of_name(unsent.key);
      Tree& tree = tree_of(hash);
      if (const auto later = tree.find(HashedKey(hash, unsent.key)); later != tree.end())
        unsent.whole |= std::exchange(later->whole, false);
      if (take_key(unsent, store, horizon, bytes, keys)) begun_.pop_back();
    } else if (scanning_) {
      scan_some(store, horizon);
    } else {
      if (dequeued++ % SiteStore::kMaxPrefetched == 0) prefetch_front(store);
      Unsent& unsent = queue_.front();
      tree_of(unsent.hash).erase(Tree::s_iterator_to(unsent));
      if (!take_key(unsent, store, horizon, bytes, keys)) begun_.push_back(std::move(unsent));
      queue_.pop_front();
      --queued_in_batch_;
    }
  }
  return keys;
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
    Unsent& unsent = begun_.emplace_back(key);
    unsent.whole = !has_cell_metadata || load_header(header, horizon).clear;
    unsent.string = true;
    memory_ += memory_of(key);
  });
  scanning_ = cursor_ != 0;
  for (Unsent& unsent : begun_) {
    if (!unsent.whole) add_cells(unsent, store.open(unsent.key).cells_with_metadata());
  }
}

bool Outbox::take_key(Unsent& unsent, SiteStore& store, Round horizon, size_t bytes, std::string& to) {
  KeyStore& key = store.open(unsent.key);
  const KeyHeader header = load_header(key.header(), horizon);
  begin_key_change(to, unsent.key, header);
  if (std::exchange(unsent.string, false) || unsent.whole) put_cell_change(to, kStringCell, header.string, key);
  while (!unsent.cells.empty()) {
    const auto cell = unsent.cells.extract(unsent.cells.begin());
    memory_ -= memory_in_set(cell.value());
    if (unsent.whole) continue;
    put_cell_change(to, cell.value(), metadata_of(key, cell.value(), horizon), key);
    if (to.size() >= bytes) break;
  }
  if (std::exchange(unsent.whole, false)) {
    for (OwnedCell& cell : key.cells_with_metadata()) {
      const CellMetadata metadata = metadata_of(key, cell, horizon);
      if (to.size() / kPacketsOfWholeKey < bytes || unsent.divided || records_removal(key, cell, metadata)) {
        put_cell_change(to, cell, metadata, key);
      } else {
        memory_ += memory_in_set(cell);
        unsent.cells.insert(unsent.cells.end(), std::move(cell));
      }
    }
    unsent.divided = true;
  }
  end_key_change(to);
  if (unsent.cells.empty()) memory_ -= memory_of(unsent.key);
  return unsent.cells.empty();
}

}  // namespace holdfast::node::sites
