#include "node/keyspace/keyspace.h"

#include <algorithm>
#include <array>
#include <new>

#include "common/base/assert.h"
#include "common/memory/teardown.h"
#include "node/keyspace/site_tables.h"

namespace holdfast::node {

Keyspace::Keyspace(int databases, RandomSource& random, bool by_slot) : random_(random) {
  HOLDFAST_ASSERT(databases > 0);
  databases_.reserve(databases);
  // The databases share a seed, so that SWAPDB does not make a SCAN start over.
  const uint64_t k0 = random.next(), k1 = random.next();
  offer_collection_seed({k0, k1});
  for (int db = 0; db < databases; ++db) databases_.emplace_back(HashSeed(k0, k1, by_slot));
}

Keyspace::Keyspace(int databases, RandomSource& random, HashSeed seed) : random_(random) {
  databases_.reserve(databases);
  for (int db = 0; db < databases; ++db) databases_.emplace_back(seed);
}

Keyspace::~Keyspace() {
  // The new owner is never destroyed, which leaves the keys to the kernel.
  if (memory::in_teardown()) (void)new (std::nothrow) std::vector<Database>(std::move(databases_));
}

// With the same seed, a request's key is hashed only once.
Keyspace* Keyspace::open_site_tables() {
  if (site_tables_ == nullptr) site_tables_.reset(new Keyspace(database_count() * kSiteTablesPerDb, random_, seed()));
  site_tables_->set_reclaimer(reclaimer_);
  return site_tables_.get();
}

void Keyspace::drop_site_tables() {
  if (undo_ != nullptr) undo_->commit();
  if (site_tables_ != nullptr) site_tables_->flush(-1, Free::lazily);
  site_tables_.reset();
}

void Keyspace::add_observer(KeyspaceObserver& observer) {
  constexpr size_t kMax = 32;
  HOLDFAST_ASSERT(observer.observed_ == nullptr && observers_.size() < kMax);
  observer.observed_ = this;
  observer.watching_ = &watching_;
  observer.bit_ = 1u << observers_.size();
  observers_.push_back(&observer);
  observer.watch_keys(observer.watches_keys());
}

void Keyspace::tell_before(int db, std::string_view key, const Entry* entry) {
  tell_watching([&](KeyspaceObserver& observer) { observer.before_change(db, key, entry); });
}

void Keyspace::tell_after(int db, std::string_view key) {
  tell_watching([&](KeyspaceObserver& observer) { observer.touched(db, key); });
}

void Keyspace::reset_stats() {
  stats_ = {};
  if (reclaimer_ != nullptr) reclaimer_->reset_freed_objects();
}

// --- Look-ups ---

bool Keyspace::is_expired(const Entry& entry) const {
  return entry.has_expiry() && mode_ != ExpiryMode::ignore && to_unix_ms(now_) > entry.expires_ms();
}

Entry* Keyspace::lookup(int db, std::string_view key) {
  Entry* entry = databases_[db].dict.find(key);
  if (entry == nullptr || !is_expired(*entry)) return entry;
  try_remove_expired(db, *entry);
  return nullptr;
}

const Entry* Keyspace::inspect(int db, std::string_view key) {
  const Entry* entry = lookup(db, key);
  ++(entry == nullptr ? stats_.misses : stats_.hits);
  return entry;
}

void Keyspace::tell_missed(int db, std::string_view key) const {
  tell_watching([&](KeyspaceObserver& observer) { observer.missed(db, key); });
}

const Entry* Keyspace::glance(int db, std::string_view key) {
  const Entry* entry = inspect(db, key);
  if (entry == nullptr) tell_missed(db, key);
  return entry;
}

const Entry* Keyspace::read(int db, std::string_view key) {
  const Entry* entry = inspect(db, key);
  if (entry == nullptr) return tell_missed(db, key), nullptr;
  mark_access(*const_cast<Entry*>(entry));
  return entry;
}

const Entry* Keyspace::find(int db, std::string_view key) {
  Entry* entry = lookup(db, key);
  if (entry != nullptr) mark_access(*entry);
  return entry;
}

Dict::Place Keyspace::find_place(int db, std::string_view key) {
  const Dict::Place place = databases_[db].dict.locate(key);
  if (place.entry == nullptr) return place;
  if (is_expired(*place.entry)) {
    try_remove_expired(db, *place.entry);
    return {.hash = place.hash};
  }
  mark_access(*place.entry);
  return place;
}

const Entry* Keyspace::peek(int db, std::string_view key) { return lookup(db, key); }

const Entry* Keyspace::find_raw(int db, std::string_view key) const { return databases_[db].dict.find(key); }

bool Keyspace::try_remove_expired(int db, Entry& entry) {
  if (mode_ != ExpiryMode::remove || (expiry_guard_ != nullptr && !expiry_guard_->releases(db, entry))) return false;
  remove_expired(db, entry);
  return true;
}

void Keyspace::remove_kept(int db, std::string_view key) {
  Entry* entry = expiry_guard_ == nullptr ? nullptr : databases_[db].dict.find(key);
  if (entry == nullptr || mode_ != ExpiryMode::remove || !is_expired(*entry)) return;
  expiry_guard_->replacing(db, key);
  remove_expired(db, *entry);
}

void Keyspace::remove_expired(int db, Entry& entry) {
  // Copy the key, because the observers are called again after the entry has been removed.
  const std::string key(entry.key());
  for (KeyspaceObserver* observer : observers_) observer->expired(db, key);
  before(db, key, &entry);
  retire(db, release(db, databases_[db].dict.locate(key)), lazy_.expired ? Free::lazily : Free::now);
  ++stats_.expired_keys;
  after(db, key);
}

void Keyspace::prefetch(int db, std::span<const std::string_view> words, size_t step) const {
  std::array<uint64_t, kPrefetch> hashes;
  std::array<const Bucket*, kPrefetch> buckets;
  size_t count = 0;
  for (size_t i = 0; i < words.size() && count < kPrefetch; i += step) hashes[count++] = key_hash(db, words[i]);
  for (size_t i = 0; i < count; ++i) buckets[i] = prefetch_bucket(db, hashes[i]);
  size_t displaced = 0;
  for (size_t i = 0; i < count; ++i) {
    if (prefetch_entry(buckets[i], hashes[i]) == nullptr && Dict::may_be_displaced(buckets[i])) {
      hashes[displaced++] = hashes[i];
    }
  }
  for (size_t i = 0; i < displaced; ++i) prefetch_displaced(db, hashes[i]);
}

// --- Changes ---

void Keyspace::put(int db, std::string_view key, Value&& value, int64_t expires_ms) {
  Dict& dict = databases_[db].dict;
  Dict::Place place = dict.locate(key);
  if (place.entry != nullptr && mode_ == ExpiryMode::remove && is_expired(*place.entry)) {
    if (expiry_guard_ != nullptr) expiry_guard_->replacing(db, key);
    remove_expired(db, *place.entry);
    place.entry = nullptr;
  }
  before(db, key, place.entry);
  Entry* entry;
  if (place.entry == nullptr) {
    entry = &dict.insert(place.hash, key, std::move(value), expires_ms == kKeepExpiry ? Entry::kNoExpiry : expires_ms);
    mark_new(*entry);
  } else {
    if (!place.entry->is_short_text()) {
      forget_elements(databases_[db], *place.entry);
      if (place.entry->may_be_large()) hand_over_value(db, place);
    }
    entry = &dict.assign(place, std::move(value), expires_ms == kKeepExpiry ? place.entry->expires_ms() : expires_ms);
    if (!KeyScope::current().no_touch) {
      mark_access(*entry);
    } else if (!rules_.count_frequency) {
      entry->set_access(last_use_);
    }
  }
  note_elements(databases_[db], *entry);
  ++changes_;
  after(db, key);
  tell_arrival(db, *entry);
}

void Keyspace::set(int db, std::string_view key, Value&& value, Expiry expiry) {
  put(db, key, std::move(value), expiry == Expiry::clear ? Entry::kNoExpiry : kKeepExpiry);
}

void Keyspace::set(int db, std::string_view key, Value&& value, WallTime expires_at) {
  put(db, key, std::move(value), std::max(to_unix_ms(expires_at), kKeepExpiry + 1));
}

void Keyspace::replace(int db, const Entry& entry, Value&& value) {
  Dict& dict = databases_[db].dict;
  const Dict::Place place = dict.locate(entry.key());
  before(db, entry.key(), place.entry);
  if (undo_ != nullptr && undo_->needs(db, entry)) undo_->keep_copy(db, entry.key(), &entry);
  forget_elements(databases_[db], *place.entry);
  const Entry& changed = dict.assign(place, std::move(value), place.entry->expires_ms());
  note_elements(databases_[db], changed);
  ++changes_;
  after(db, changed.key());
}

void Keyspace::add_object(int db, std::string_view key, Value&& value, size_t changes) {
  Dict& dict = databases_[db].dict;
  remove_kept(db, key);
  if (mode_ == ExpiryMode::hide) {
    // The table may still hold an expired key of this name, hidden from commands. Replace it silently.
    if (const Dict::Place hidden = dict.locate(key); hidden.entry != nullptr) {
      if (undo_ != nullptr) undo_->keep_copy(db, key, hidden.entry);
      release(db, hidden);
    }
  }
  before(db, key, nullptr);
  Entry& entry = dict.insert(dict.hash(key), key, std::move(value), Entry::kNoExpiry);
  mark_new(entry);
  note_elements(databases_[db], entry);
  changes_ += static_cast<int64_t>(changes);
  after(db, key);
}

const Entry& Keyspace::store_unpacked(int db, const Dict::Place& place, Value&& value) {
  return databases_[db].dict.assign(place, std::move(value), place.entry->expires_ms());
}

void Keyspace::remove_emptied(int db, const Dict::Place& place) {
  EntryPtr empty = databases_[db].dict.release(place);
  after(db, empty->key());
  if (undo_ != nullptr && undo_->needs(db, *empty)) undo_->keep_removed(db, std::move(empty), false);
}

const Entry& Keyspace::store_compressed(int db, const Entry& entry, std::string_view compressed) {
  Dict& dict = databases_[db].dict;
  return dict.recode(dict.locate(entry.key()), Value::borrowed({ValueForm::compressed, compressed}));
}

void Keyspace::make_raw(int db, const Entry& entry) {
  if (entry.payload() != Entry::Payload::integer && entry.payload() != Entry::Payload::embedded) return;
  Value raw = entry.value().clone();
  raw.mutable_bytes();
  Dict& dict = databases_[db].dict;
  const Dict::Place place = dict.locate(entry.key());
  dict.assign(place, std::move(raw), place.entry->expires_ms());
}

bool Keyspace::set_expiry(int db, std::string_view key, std::optional<WallTime> expires_at) {
  Dict& dict = databases_[db].dict;
  const Dict::Place place = dict.locate(key);
  if (place.entry == nullptr || (!expires_at && !place.entry->has_expiry())) return false;
  before(db, key, place.entry);
  if (undo_ != nullptr) undo_->before_move(db, *place.entry, db, key);
  dict.set_expiry(place, expires_at ? std::max(to_unix_ms(*expires_at), kKeepExpiry + 1) : Entry::kNoExpiry);
  ++changes_;
  after(db, key);
  return true;
}

bool Keyspace::erase(int db, std::string_view key, Free how) {
  Dict& dict = databases_[db].dict;
  const Dict::Place place = dict.locate(key);
  if (place.entry == nullptr) return false;
  if (expiry_guard_ != nullptr && removes_expired() && is_expired(*place.entry)) {
    remove_kept(db, key);
    return false;
  }
  before(db, key, place.entry);
  EntryPtr gone = release(db, place);
  ++changes_;
  after(db, gone->key());
  retire(db, std::move(gone), how);
  return true;
}

void Keyspace::relocate(Database& from, const Dict::Place& source, Database& to, std::string_view key) {
  const int64_t expires_ms = source.entry->expires_ms();
  forget_elements(from, *source.entry);
  const EntryPtr old = from.dict.release(source);
  const Access access = old->access();
  Entry& entry = to.dict.insert(to.dict.hash(key), key, old->take_value(), expires_ms);
  entry.set_access(access);
  note_arrival(to, entry);
}

void Keyspace::note_arrival(Database& database, const Entry& entry) {
  note_elements(database, entry);
  if (entry.payload() != Entry::Payload::object || database.dict.cut() != nullptr) return;
  if (const Dict* table = entry.object()->table(); table != nullptr && table->cut() != nullptr) {
    database.dict.expect_cut_values();
  }
}

void Keyspace::rename(int db, std::string_view from, std::string_view to) {
  Dict& dict = databases_[db].dict;
  remove_kept(db, to);
  const Entry* source = dict.find(from);
  HOLDFAST_ASSERT(source != nullptr && from != to);
  before(db, from, source);
  const Dict::Place target = dict.locate(to);
  before(db, to, target.entry);
  if (target.entry != nullptr) retire(db, release(db, target), lazy_.overwritten ? Free::lazily : Free::now);
  if (undo_ != nullptr) undo_->before_move(db, *source, db, to);
  relocate(databases_[db], dict.locate(from), databases_[db], to);
  ++changes_;
  after(db, from);
  after(db, to);
}

void Keyspace::move(int from_db, std::string_view key, int to_db) {
  Dict& from = databases_[from_db].dict;
  Dict& to = databases_[to_db].dict;
  remove_kept(to_db, key);
  const Dict::Place source = from.locate(key);
  HOLDFAST_ASSERT(source.entry != nullptr && from_db != to_db && to.find(key) == nullptr);
  before(from_db, key, source.entry);
  before(to_db, key, nullptr);
  if (undo_ != nullptr) undo_->before_move(from_db, *source.entry, to_db, key);
  relocate(databases_[from_db], source, databases_[to_db], key);
  ++changes_;
  after(from_db, key);
  after(to_db, key);
}

void Keyspace::swap(int a, int b) {
  for (KeyspaceObserver* observer : observers_) observer->before_swap(a, b);
  std::swap(databases_[a], databases_[b]);
  ++changes_;
}

// --- Memory limits ---

void Keyspace::set_idle(int db, std::string_view key, int64_t seconds) {
  Entry* entry = databases_[db].dict.find(key);
  if (entry == nullptr || rules_.count_frequency) return;
  const int64_t idle_ms = std::clamp<int64_t>(seconds, 0, Access::kLongestIdleMs / 1000) * 1000;
  entry->set_access(Access::at(to_unix_ms(now_) - idle_ms));
}

void Keyspace::set_frequency(int db, std::string_view key, uint8_t counter) {
  Entry* entry = databases_[db].dict.find(key);
  if (entry != nullptr && rules_.count_frequency) entry->set_access(Access::counted(counter, to_unix_ms(now_)));
}

void Keyspace::evict(int db, std::string_view key, Free how) {
  Dict& dict = databases_[db].dict;
  const Dict::Place place = dict.locate(key);
  HOLDFAST_ASSERT(place.entry != nullptr);
  before(db, key, place.entry);
  EntryPtr gone = release(db, place);
  ++stats_.evicted_keys;
  after(db, gone->key());
  retire(db, std::move(gone), how);
}

// --- Walking ---

uint64_t Keyspace::scan(int db, uint64_t cursor, const std::function<void(const Entry&)>& visit) const {
  return databases_[db].dict.scan(cursor, [&](Entry& entry) { visit(entry); });
}

void Keyspace::for_each_key(int db, const std::function<void(const Entry&)>& visit) const {
  databases_[db].dict.for_each([&](const Entry& entry) { visit(entry); });
}

cluster::SlotSet Keyspace::slots_with_keys() const {
  cluster::SlotSet slots;
  for (unsigned slot = 0; slot < cluster::kSlots; ++slot) {
    if (keys_in_slot(slot) > 0) slots.add(slot);
  }
  return slots;
}

const Entry* Keyspace::random_key(int db, RandomSource& random) {
  Database& database = databases_[db];
  // If expired keys may not be deleted and the database has no others, no try would succeed: give up after some.
  for (int tries = 0; tries < 100;) {
    Entry* entry = database.dict.random(random);
    if (entry == nullptr) return nullptr;
    if (!is_expired(*entry)) return entry;
    if (!try_remove_expired(db, *entry)) ++tries;
  }
  if (mode_ != ExpiryMode::remove) return database.dict.random(random);
  // Unlike a replica, a primary never names an expired key, even if the guard keeps little else.
  constexpr size_t kMaxSearched = 10'000;
  const Entry* found = nullptr;
  sample(db, kMaxSearched, false, random, [&](const Entry& entry) {
    if (!is_expired(entry)) found = &entry;
  });
  return found;
}

// --- Background work ---

int64_t Keyspace::average_ttl_ms(int db) const { return expire_count(db) == 0 ? 0 : databases_[db].average_ttl_ms; }

void Keyspace::expire_some(int db, size_t& segments) {
  Database& database = databases_[db];
  std::vector<Entry*> expired;
  // The walk does not read the keys that the guard keeps anyway, of which a long partition leaves millions.
  const int64_t now_ms = to_unix_ms(now_);
  const int64_t due_ms = expiry_guard_ == nullptr ? now_ms : std::min(now_ms, expiry_guard_->kept_from_ms());
  int64_t next_ms = now_ms;
  database.expire_cursor = database.dict.walk_expired(database.expire_cursor, due_ms, segments, expired, next_ms);
  if (expiry_guard_ != nullptr && next_ms < now_ms) expiry_guard_->passed_over(next_ms);
  for (Entry* entry : expired) {
    if (!try_remove_expired(db, *entry)) Dict::postpone_expiry(database.dict.locate(entry->key()), due_ms);
  }
}

void Keyspace::sample_expiries(int db) {
  constexpr size_t kKeys = 20;
  constexpr int kSteps = 400;  // where few keys have an expiry, most steps find none
  Database& database = databases_[db];
  const int64_t now_ms = to_unix_ms(now_);
  size_t seen = 0, expired = 0;
  double ttl_sum_ms = 0;
  for (int step = 0; step < kSteps && seen < kKeys && database.dict.expiring() > 0; ++step) {
    database.sample_cursor = database.dict.walk_expiring(database.sample_cursor, [&](Entry& entry) {
      ++seen;
      if (entry.expires_ms() < now_ms) {
        ++expired;
      } else {
        ttl_sum_ms += static_cast<double>(entry.expires_ms()) - static_cast<double>(now_ms);
      }
    });
    if (database.sample_cursor == 0) break;
  }
  if (seen == 0) return;
  const double stale = 100.0 * static_cast<double>(expired) / static_cast<double>(seen);
  stats_.expired_stale_percent = stale * 0.05 + stats_.expired_stale_percent * 0.95;
  if (seen == expired) return;
  const auto average = static_cast<int64_t>(std::min(ttl_sum_ms / static_cast<double>(seen - expired), 9e18));
  int64_t& known = database.average_ttl_ms;
  known = known == 0 ? average : known / 50 * 49 + average / 50;
}

bool Keyspace::elements_due() const {
  const int64_t now_ms = to_unix_ms(now_);
  return std::ranges::any_of(databases_,
                             [&](const Database& database) { return database.expiring_elements.due(now_ms); });
}

void Keyspace::update_queues(Database& database, const Entry& entry, bool added) {
  const ValueType type = entry.type();
  if (type == ValueType::json) database.json_keys += added ? 1 : -1;
  if (type == ValueType::bloom) database.bloom_keys += added ? 1 : -1;
  if (type == ValueType::stream) database.stream_keys += added ? 1 : -1;
  if (!entry.is_packed()) {
    const int64_t cleanup_ms = entry.object()->producer_cleanup_ms();
    database.producers.move(entry.key(), added ? Object::kNoProducers : cleanup_ms,
                            added ? cleanup_ms : Object::kNoProducers);
  }
  constexpr int64_t kNone = ExpiryQueue::kNoExpiry;
  const int64_t expires_ms = entry.next_element_expiry_ms();
  if (expires_ms == kNone) return;
  const uint64_t hash = database.dict.hash(entry.key());
  database.expiring_elements.move(hash, added ? kNone : expires_ms, added ? expires_ms : kNone);
}

void Keyspace::tell_elements_expired(int db, std::string_view key, const std::vector<std::string>& fields, bool gone) {
  for (KeyspaceObserver* observer : observers_) observer->elements_expired(db, key, fields, gone);
}

size_t Keyspace::expire_due_elements(int db, const Dict::Place& place, size_t most) {
  const int64_t now_ms = to_unix_ms(now_);
  if (!place.entry->is_packed()) {
    const auto remove = [&](Object& object) { return object.remove_expired_elements(now_ms, most); };
    return expire_elements<Object>(db, place, remove).changes;
  }
  // The keyspace does not know the classes of objects, so it edits the hash's flat table directly.
  Database& database = databases_[db];
  const std::string key(place.entry->key());
  before(db, key, place.entry);
  PackRoom room;
  FlatTable table(LentBytes(place.entry->packed(), room));
  const int64_t next_expiry = table.word(0);
  const std::vector<std::string> fields = table.take_below(now_ms, most);
  database.expiring_elements.move(place.hash, next_expiry, table.first_word_or(ExpiryQueue::kNoExpiry));
  if (table.size() == 0) {
    remove_emptied(db, place);
  } else {
    database.dict.repack(place, {ValueForm::flat_hash, table.bytes()});
    after(db, key);
  }
  tell_elements_expired(db, key, fields, table.size() == 0);
  return fields.size();
}

bool Keyspace::expire_elements_some(size_t most) {
  const int64_t now_ms = to_unix_ms(now_);
  for (int db = 0; db < database_count(); ++db) {
    Database& database = databases_[db];
    while (database.expiring_elements.due(now_ms)) {
      if (most == 0) return true;
      const ExpiryQueue::Item due = database.expiring_elements.front();
      Entry* const entry = database.dict.find_by_hash(
          due.hash, [&](const Entry& each) { return each.next_element_expiry_ms() == due.expires_ms; });
      HOLDFAST_ASSERT(entry != nullptr);
      if (is_expired(*entry)) {
        remove_expired(db, *entry);
        --most;
        continue;
      }
      most -= expire_due_elements(db, database.dict.locate(entry->key()), most);
    }
  }
  return false;
}

bool Keyspace::clean_up_producers(int64_t now_ms) {
  for (int db = 0; db < database_count(); ++db) {
    const std::string* key = databases_[db].producers.due(now_ms);
    if (key == nullptr) continue;
    const Dict::Place place = databases_[db].dict.locate(*key);
    HOLDFAST_ASSERT(place.entry != nullptr);
    change_object(db, place, [&](Object& stream) {
      stream.clean_up_producers(now_ms);
      return size_t{0};
    });
    return true;
  }
  return false;
}

bool Keyspace::compact(BlockMover& mover, CompactionCount& count) {
  if (compact_db_ == database_count()) {
    if (site_tables_ == nullptr || site_tables_->compact(mover, count)) compact_db_ = 0;
    return compact_db_ == 0;
  }
  Database& database = databases_[compact_db_];
  auto& unfinished = database.unfinished;
  Compaction work(mover, count);
  if (!unfinished.empty()) {
    auto& [key, cursor] = unfinished.back();
    if (!database.dict.compact_value(key, cursor, work)) unfinished.pop_back();
  } else {
    struct Observer final : Dict::CompactionObserver {
      explicit Observer(Database& database) : database(database) {}
      void unfinished(const Entry& entry, const CompactionCursor& next) override {
        database.unfinished.emplace_back(entry.key(), next);
      }
      Database& database;
    } observer(database);
    database.compact_cursor = database.dict.compact(database.compact_cursor, work, observer);
  }
  if (database.compact_cursor != 0 || !unfinished.empty()) return false;
  if (++compact_db_ == database_count() && site_tables_ == nullptr) compact_db_ = 0;
  return compact_db_ == 0;
}

// --- DataSource, DataLoader ---

RequiredFeatures Keyspace::required_features() const {
  RequiredFeatures features;
  for (const Database& database : databases_) {
    features.element_expiry |= !database.expiring_elements.empty();
    features.producers |= !database.producers.empty();
    features.json |= database.json_keys > 0;
    features.bloom |= database.bloom_keys > 0;
  }
  return features;
}

Result<> Keyspace::for_each(const std::function<Result<>(const EntryView&)>& visit) const {
  for (int db = 0; db < database_count(); ++db) {
    Result<> status;
    databases_[db].dict.for_each([&](const Entry& entry) {
      if (status) status = visit(EntryView{db, entry.key(), entry.value(), entry.expires_at()});
    });
    if (!status) return status;
  }
  return {};
}

Result<> Keyspace::insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) {
  if (db < 0 || db >= database_count()) return fail("DB index {} is out of range ({} databases)", db, database_count());
  Dict& dict = databases_[db].dict;
  const Dict::Place place = dict.locate(key);
  if (place.entry != nullptr) return fail("the key '{}' appears twice in database {}", key, db);
  before(db, key, nullptr);
  const int64_t expires_ms = expires_at ? std::max(to_unix_ms(*expires_at), kKeepExpiry + 1) : Entry::kNoExpiry;
  Entry& entry = dict.insert(place.hash, key, std::move(value), expires_ms);
  mark_new(entry);
  note_elements(databases_[db], entry);
  tell_arrival(db, entry);
  return {};
}

// --- Loading from a file, in batches; prefetches the table's memory some keys ahead ---

std::optional<EntryBatch::Rules> Keyspace::load_rules() const {
  EntryBatch::Rules rules{{}, Access::of_new_key(to_unix_ms(now_), rules_)};
  for (const Database& database : databases_) rules.seeds.push_back(database.dict.seed());
  return rules;
}

Result<> Keyspace::insert_batch(EntryBatch& batch) {
  constexpr size_t kAhead = 24;
  for (const auto& expected : batch.expected_) {
    if (expected.db < 0 || expected.db >= database_count()) continue;
    Dict& dict = databases_[expected.db].dict;
    dict.expect_size(dict.size() + expected.keys);
  }
  auto& items = batch.items_;
  const auto fetch = [&](const EntryBatch::Item& item) { databases_[item.db].dict.prefetch_vacancy(item.hash); };
  for (size_t i = 0; i < std::min(kAhead, items.size()); ++i) fetch(items[i]);
  for (size_t i = 0; i < items.size(); ++i) {
    if (i + kAhead < items.size()) fetch(items[i + kAhead]);
    EntryBatch::Item& item = items[i];
    Database& database = databases_[item.db];
    const Entry& entry = *item.entry;
    before(item.db, entry.key(), nullptr);
    if (!database.dict.adopt(item.hash, item.entry)) {
      auto twice = fail("the key '{}' appears twice in database {}", entry.key(), item.db);
      batch.clear();
      return twice;
    }
    note_elements(database, entry);
    tell_arrival(item.db, entry);
  }
  batch.clear();
  return {};
}

void Keyspace::exchange(Keyspace& other) {
  HOLDFAST_ASSERT(database_count() == other.database_count() && by_slot() == other.by_slot());
  databases_.swap(other.databases_);
  site_tables_.swap(other.site_tables_);
  for (Keyspace* owner : {this, &other}) {
    if (owner->site_tables_ != nullptr) owner->site_tables_->set_reclaimer(owner->reclaimer_);
  }
  for (int db = 0; db < database_count(); ++db) {
    for (KeyspaceObserver* observer : observers_) observer->before_flush(db);
  }
}

void Keyspace::end_load() {
  for (Database& database : databases_) database.dict.expect_size(0);
}

// --- Undoing ---

UndoLog& Keyspace::undo_log() {
  if (undo_log_ == nullptr) undo_log_ = std::make_unique<UndoLog>(*this);
  return *undo_log_;
}

EntryPtr Keyspace::take_out(int db, std::string_view key) {
  const Dict::Place place = databases_[db].dict.locate(key);
  if (place.entry == nullptr) return nullptr;
  before(db, key, place.entry);
  forget_elements(databases_[db], *place.entry);
  EntryPtr entry = databases_[db].dict.release(place);
  after(db, key);
  return entry;
}

void Keyspace::put_back(int db, EntryPtr entry) {
  Database& database = databases_[db];
  const Entry& stored = *entry;
  before(db, stored.key(), nullptr);
  const bool was_absent = database.dict.adopt(database.dict.hash(stored.key()), entry);
  HOLDFAST_ASSERT(was_absent);
  note_arrival(database, stored);
  after(db, stored.key());
}

// --- Freeing, at once or by the reclaimer ---

// A running snapshot must not take a string that the undo log needs.
EntryPtr Keyspace::release(int db, const Dict::Place& place) {
  forget_elements(databases_[db], *place.entry);
  return databases_[db].dict.release(place, undo_ == nullptr ? Dict::Leaving::for_good : Dict::Leaving::with_value);
}

void Keyspace::retire(int db, EntryPtr entry, Free how) {
  if (undo_ != nullptr && undo_->needs(db, *entry))
    return undo_->keep_removed(db, std::move(entry), how == Free::lazily);
  if (undo_ != nullptr) undo_->note_removed(db, entry->key());
  dispose(std::move(entry), how);
}

void Keyspace::dispose(EntryPtr entry, Free how) {
  if (reclaimer_ == nullptr) return;
  const bool lazily = how == Free::lazily;
  if (!worth_reclaiming(*entry, lazily)) return;
  if (entry->payload() != Entry::Payload::object) return reclaimer_->reclaim(std::move(entry), lazily);
  reclaimer_->reclaim(freed_from_cut(entry->take_value().take_object()), lazily);
}

void Keyspace::hand_over_value(int db, Dict::Place& place) {
  Dict& dict = databases_[db].dict;
  if (undo_ != nullptr && undo_->needs(db, *place.entry)) {
    EntryPtr old = dict.release(place);
    dict.insert(place.hash, old->key(), Value::integer(0), old->expires_ms()).set_access(old->access());
    place = dict.locate(old->key());
    return undo_->keep_removed(db, std::move(old), lazy_.overwritten);
  }
  if (reclaimer_ == nullptr || !worth_reclaiming(*place.entry, lazy_.overwritten)) return;
  if (place.entry->payload() == Entry::Payload::object) {
    reclaimer_->reclaim(freed_from_cut(dict.take_object(place)), lazy_.overwritten);
  } else {
    reclaimer_->reclaim(dict.take_text(place), lazy_.overwritten);
  }
}

void Keyspace::dispose(Database& database, Free how) {
  const size_t keys = database.dict.size();
  database.expire_cursor = database.sample_cursor = database.compact_cursor = 0;
  database.unfinished.clear();
  OtherGarbage queues{.bytes = database.expiring_elements.memory_bytes()};
  if (!database.expiring_elements.empty() || !database.producers.empty()) {
    queues.content = std::make_shared<std::pair<ExpiryQueue, ProducerQueue>>(
        std::exchange(database.expiring_elements, {}), std::exchange(database.producers, {}));
  }
  database.json_keys = database.bloom_keys = database.stream_keys = 0;
  database.average_ttl_ms = 0;
  database.dict.surrender();
  if (how == Free::lazily && reclaimer_ != nullptr && worth_reclaiming(database.dict)) {
    if (queues.content != nullptr) reclaimer_->reclaim(std::move(queues), 0);
    reclaimer_->reclaim(Dict(std::move(database.dict)), keys);
  } else {
    database.dict.clear();
  }
}

size_t Keyspace::flush(int db, Free how) {
  size_t gone = 0;
  const int first = db < 0 ? 0 : db;
  const int last = db < 0 ? database_count() - 1 : db;
  for (int i = first; i <= last; ++i) {
    Database& database = databases_[i];
    for (KeyspaceObserver* observer : observers_) observer->before_flush(i);
    gone += database.dict.size();
    if (undo_ == nullptr) {
      dispose(database, how);
      continue;
    }
    undo_->add_action(
        [this, i, how, old = std::exchange(database, Database(database.dict.seed()))](bool undoes) mutable {
          if (!undoes) return dispose(old, how);
          flush(i);
          databases_[i] = std::move(old);
        });
  }
  changes_ += static_cast<int64_t>(gone);
  return gone;
}

}  // namespace holdfast::node
