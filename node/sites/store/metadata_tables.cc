#include "node/sites/store/metadata_tables.h"

#include "common/memory/prefetch.h"
#include "node/collections/opened.h"
#include "node/keyspace/scan_cursor.h"
#include "node/keyspace/site_tables.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kHeaderField = "";
// These hashes skip the listpack form, so that their short-lived names never become shapes.
constexpr EncodingLimits kMetadataEncoding{.hash_entries = 64, .hash_value_bytes = 0};

// An emptied table keeps its first segment, which must not look like metadata that is waiting for a round.
size_t occupied_bytes(const Dict& table) { return table.size() == 0 ? 0 : table.memory_bytes(); }

// Adds to a total whatever a table gains or loses within a scope.
class CountedChange {
 public:
  CountedChange(size_t& total, const Dict& table) : total_(total), table_(table) { total_ -= occupied_bytes(table_); }
  ~CountedChange() { total_ += occupied_bytes(table_); }
  CountedChange(const CountedChange&) = delete;
  CountedChange& operator=(const CountedChange&) = delete;

 private:
  size_t& total_;
  const Dict& table_;
};

bool holds_cells(const Entry& entry) { return !entry.is_string() && Opened<HashObject>(entry)->size() > 1; }

size_t surcharge_of(const HashObject& fields) {
  constexpr size_t kChargedOnce = 1024 * 1024;
  return fields.size() > 1 ? std::max(fields.memory_bytes(), kChargedOnce) - kChargedOnce : 0;
}

// Counts a step of a scan, and now and then prefetches the entries of the next ones. These are scattered, and their cache
// misses overlap only if many are prefetched together.
void prefetch_scan(const Dict& table, uint64_t cursor, unsigned& steps) {
  constexpr unsigned kPrefetchedSteps = 8;
  if (++steps % kPrefetchedSteps != 0) return;
  constexpr size_t kUsualEntryBytes = 64;
  const std::function<void(Entry&)> prefetch = [](const Entry& entry) {
    prefetch_line(&entry);
    prefetch_line(reinterpret_cast<const char*>(&entry) + kUsualEntryBytes - 1);
  };
  for (unsigned i = 0; i < kPrefetchedSteps && cursor != 0; ++i) cursor = table.scan(cursor, prefetch);
}

}  // namespace

void MetadataTables::recount() {
  place_.reset();
  bytes_ = surcharge_ = 0;
  Keyspace* tables = data_.site_tables();
  if (tables == nullptr) return;
  for (int db = 0; db < data_.database_count(); ++db) {
    bytes_ += occupied_bytes(tables->table(metadata_table(db)));
    tables->for_each_key(metadata_table(db), [this](const Entry& entry) {
      if (!entry.is_string()) surcharge_ += surcharge_of(*Opened<HashObject>(entry));
    });
  }
}

size_t MetadataTables::key_count() const {
  const Keyspace* tables = data_.site_tables();
  if (tables == nullptr) return 0;
  size_t keys = 0;
  for (int db = 0; db < data_.database_count(); ++db) keys += tables->key_count(metadata_table(db));
  return keys;
}

// The cursor has the database in the place of a SCAN cursor's tag.
uint64_t MetadataTables::scan(uint64_t cursor, const sites::SiteStore::KeyVisitor& visit) {
  Keyspace* tables = data_.site_tables();
  if (tables == nullptr) return 0;
  int db = static_cast<int>(cursor >> kScanPositionBits);
  const Dict& scanned = tables->table(metadata_table(db));
  const auto visit_entry = [&](const Entry& entry) { visit({db, entry.key()}, header_of(entry), holds_cells(entry)); };
  const uint64_t next = scanned.scan(scan_cursor(cursor * kScanUnit, scanned.seed()), std::ref(visit_entry));
  prefetch_scan(scanned, next, scan_steps_);
  if (next == 0) {
    do {
      if (++db == data_.database_count()) return 0;
    } while (tables->key_count(metadata_table(db)) == 0);
  }
  return static_cast<uint64_t>(db) << kScanPositionBits | scan_position(next, scanned.seed()) / kScanUnit;
}

// This table has the database's seed and therefore its order, but its buckets begin and end elsewhere.
void MetadataTables::for_each_between(int db, uint64_t from, uint64_t to, const sites::SiteStore::KeyVisitor& visit) {
  Keyspace* tables = data_.site_tables();
  if (tables == nullptr) return;
  const Dict& scanned = tables->table(metadata_table(db));
  const uint64_t first = scan_position(from, scanned.seed()), last = scan_position(to, scanned.seed()) - 1;
  const auto visit_entry = [&](const Entry& entry) {
    const uint64_t position = seeded_hash(entry.key(), scanned.seed());
    if (position >= first && position <= last) visit({db, entry.key()}, header_of(entry), holds_cells(entry));
  };
  uint64_t cursor = from;
  do {
    cursor = scanned.scan(cursor, std::ref(visit_entry));
  } while (cursor != 0 && scan_position(cursor, scanned.seed()) <= last);
}

Dict& MetadataTables::table() {
  Keyspace* tables = data_.site_tables();
  return (tables != nullptr ? tables : data_.open_site_tables())->table(metadata_table(key_.db));
}

const Dict::Place& MetadataTables::place() {
  if (place_) return *place_;
  const Dict& searched = table();
  const KeyContext context{.hashes = {.key = hash_.data != nullptr ? hash_ : KeyScope::current().hashes.key}};
  const KeyScope scope(context);
  place_ = searched.locate(key_.name);
  hash_ = {key_.name.data(), key_.name.size(), searched.seed().k0, place_->hash};
  return *place_;
}

std::string_view MetadataTables::header_of(const Entry& entry) {
  if (entry.is_string()) return entry.bytes(string_scratch_);
  return Opened<HashObject>(entry)->get(kHeaderField, hash_scratch_).value_or("");
}

std::string_view MetadataTables::field_of(sites::Cell cell) {
  constexpr size_t kLargestKept = 64 * 1024;
  field_.assign(1, static_cast<char>(cell.type));
  if (field_.capacity() > kLargestKept) field_.shrink_to_fit();
  return field_.append(cell.name);
}

// The keyspace does not see what is done to its tables directly.
void MetadataTables::prepare_undo() {
  const Entry* entry = place().entry;
  UndoLog& log = data_.site_tables()->undo_log();
  if (log.can_undo()) log.keep_copy(metadata_table(key_.db), key_.name, entry);
}

void MetadataTables::store(Value&& value) {
  prepare_undo();
  if (place().entry != nullptr) {
    table().assign(*place_, std::move(value), Entry::kNoExpiry);
  } else {
    table().insert(place_->hash, key_.name, std::move(value), Entry::kNoExpiry);
    ++additions_;
  }
  place_.reset();
}

void MetadataTables::store_header(std::string_view bytes) {
  if (!bytes.empty()) return store(Value::borrowed_bytes(bytes, false));
  prepare_undo();
  if (place().entry != nullptr) table().release(*place_, Dict::Leaving::for_good);
  place_.reset();
}

template <class Change>
void MetadataTables::change_fields(Change&& change) {
  const bool may_move = place().entry->is_packed();
  data_.site_tables()->change_object<HashObject>(metadata_table(key_.db), *place_, [&](HashObject& fields) {
    surcharge_ -= std::min(surcharge_, surcharge_of(fields));
    change(fields);
    surcharge_ += surcharge_of(fields);
    return size_t{1};
  });
  if (may_move) place_.reset();
}

std::string_view MetadataTables::header() { return place().entry == nullptr ? "" : header_of(*place_->entry); }

void MetadataTables::set_header(std::string_view bytes) {
  const CountedChange counted(bytes_, table());
  if (!has_cells()) return store_header(bytes);
  change_fields([&](HashObject& fields) { fields.set(kHeaderField, bytes, kMetadataEncoding); });
}

bool MetadataTables::has_cells() { return place().entry != nullptr && holds_cells(*place_->entry); }

std::string_view MetadataTables::cell(sites::Cell cell) {
  if (!has_cells()) return {};
  return Opened<HashObject>(*place_->entry)->get(field_of(cell), hash_scratch_).value_or("");
}

void MetadataTables::set_cell(sites::Cell cell, std::string_view bytes) {
  const CountedChange counted(bytes_, table());
  const auto add = [&](HashObject& fields) { additions_ += fields.set(field_of(cell), bytes, kMetadataEncoding); };
  if (bytes.empty()) {
    if (!has_cells()) return;
    change_fields([&](HashObject& fields) { fields.erase(field_of(cell)); });
    if (!has_cells()) store_header(std::string(header()));
  } else if (has_cells()) {
    change_fields(add);
  } else {
    auto fields = std::make_unique<HashObject>();
    add(*fields);
    fields->set(kHeaderField, header(), kMetadataEncoding);
    surcharge_ += surcharge_of(*fields);
    store(Value::object(std::move(fields)));
  }
}

const Dict* MetadataTables::cell_table() {
  const Object* fields = place().entry != nullptr ? Dict::object_of(*place_->entry) : nullptr;
  return fields != nullptr ? fields->table() : nullptr;
}

uint64_t MetadataTables::scan_cells(uint64_t cursor, const sites::KeyStore::CellVisitor& visit) {
  if (!has_cells()) return 0;
  if (const Dict* fields = cell_table()) prefetch_scan(*fields, cursor, cell_scan_steps_);
  return Opened<HashObject>(*place_->entry)->scan(cursor, [&](std::string_view field, std::string_view bytes) {
    if (field != kHeaderField) visit({static_cast<sites::CellType>(field.front()), field.substr(1)}, bytes);
  });
}

}  // namespace holdfast::node
