#include "node/sites/store/keyspace_store.h"

#include <array>

#include "node/engine/node.h"
#include "node/json/parser.h"
#include "node/keyspace/prefetched_lookups.h"
#include "node/keyspace/site_tables.h"
#include "node/sites/store/merge_writer.h"

namespace holdfast::node {

KeyspaceStore::KeyspaceStore(Node& node, const sites::SiteState& state, ListPositions& positions)
    : node_(node), keys_(node.keys()), state_(state), positions_(positions), metadata_(keys_), reader_(positions) {}

sites::KeyStore& KeyspaceStore::open(sites::Key key) {
  if (staged_) write_staged();
  key_ = key;
  forget_entry();
  metadata_.open(key);
  return *this;
}

void KeyspaceStore::prefetch(std::span<const sites::Key> keys) {
  Keyspace* tables = keys_.site_tables();
  if (tables == nullptr) return;
  std::array<PrefetchedLookup, 2 * kMaxPrefetched> lookups;
  size_t count = 0;
  for (const sites::Key key : keys) {
    const uint64_t hash = keys_.key_hash(key.db, key.name);
    lookups[count++] = {&tables->table(metadata_table(key.db)), hash, nullptr};
    lookups[count++] = {&keys_.table(key.db), hash, nullptr};
  }
  prefetch_lookups(std::span(lookups).first(count));
}

void KeyspaceStore::prefetch_cells(const sites::CellList& cells, size_t first) {
  const Dict* fields = metadata_.cell_table();
  if (fields == nullptr) return;
  const Object* object = entry() != nullptr ? Dict::object_of(*entry()) : nullptr;
  const Dict* elements = object != nullptr ? object->table() : nullptr;
  std::array<PrefetchedLookup, 2 * kPrefetchedCells> lookups;
  size_t count = 0;
  for (size_t i = first; i < std::min(cells.size(), first + kPrefetchedCells); ++i) {
    lookups[count++] = {fields, seeded_hash(metadata_.field_of(cells[i]), fields->seed()), nullptr};
    if (elements != nullptr) lookups[count++] = {elements, seeded_hash(cells[i].name, elements->seed()), nullptr};
  }
  prefetch_lookups(std::span(lookups).first(count));
}

uint64_t KeyspaceStore::scan_keys(int db, uint64_t cursor, const std::function<void(sites::Key)>& visit) {
  if (db >= databases()) return 0;  // A file can have the flush of a database that this node does not have.
  return keys_.scan(db, cursor, [&](const Entry& entry) { visit({db, entry.key()}); });
}

void KeyspaceStore::end_merge() {
  if (staged_) write_staged();
  std::string().swap(staged_name_);
  merging_ = false;
}

const Entry* KeyspaceStore::find_entry() const {
  if (metadata_.known_hash().data == nullptr) return keys_.find_raw(key_.db, key_.name);
  const KeyContext context{.hashes = {.key = metadata_.known_hash()}};
  const KeyScope scope(context);
  return keys_.find_raw(key_.db, key_.name);
}

StagedKey& KeyspaceStore::staged() {
  HOLDFAST_ASSERT(merging_);
  if (!staged_) {
    staged_name_ = key_.name;
    staged_.emplace(reader_, key_.db, entry());
  }
  return *staged_;
}

void KeyspaceStore::write_staged() {
  KeyContext context{.hashes = {.key = metadata_.known_hash()}};
  if (context.hashes.key.data != nullptr) context.hashes.key.data = staged_name_.data();
  const KeyScope scope(context);
  MergeWriter(node_, positions_, staged_name_, *staged_).write();
  staged_.reset();
  forget_entry();
}

std::optional<sites::CellType> KeyspaceStore::type() { return staged_ ? staged_->type() : CellReader::type(entry()); }

std::optional<std::string_view> KeyspaceStore::value(sites::Cell cell) {
  return staged_ ? staged_->value(cell) : reader_.value(key_.db, entry(), cell);
}

std::vector<sites::OwnedCell> KeyspaceStore::cells() {
  return staged_ ? staged_->cells() : reader_.cells(key_.db, entry());
}

std::optional<WallTime> KeyspaceStore::expiry() {
  if (staged_) return staged_->expiry();
  const Entry* stored = entry();
  return stored == nullptr ? std::nullopt : stored->expires_at();
}

void KeyspaceStore::reset_metadata() {
  if (Keyspace* tables = keys_.site_tables()) tables->flush(-1, Keyspace::Free::lazily);
  metadata_.recount();
}

uint64_t KeyspaceStore::key_count() const {
  uint64_t count = 0;
  for (int db = 0; db < databases(); ++db) count += keys_.key_count(db);
  return count;
}

// A key whose expiry has settled needs no further round, even if the active expiry has not removed it yet.
bool KeyspaceStore::has_expired_keys(WallTime) const {
  return awaited_expiry_ms_ >= to_unix_ms(sites::to_wall(state_.settled_time));
}

bool KeyspaceStore::has_refused_types() const {
  for (int db = 0; db < databases(); ++db) {
    if (keys_.has_streams(db)) return true;
  }
  const RequiredFeatures features = keys_.required_features();
  return features.bloom || features.element_expiry;
}

bool KeyspaceStore::is_valid_json(std::string_view text) const {
  return json::parse(text, json::kMaxDepth).has_value();
}

}  // namespace holdfast::node
