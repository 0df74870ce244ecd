// The data set: the numbered databases, their keys and expiries. All changes to data go through it.
//
// Executor thread only. The keyspace does not depend on commands, RESP, replication or files; code that needs to know
// of changes observes it (observer.h). It reads no clock: begin() sets the time for the following calls, once per
// command, so that a command sees one instant.
//
// Expiry is in wall time to the millisecond: a key is expired if now > expiry. What an access to an expired key does:
//   remove  (a primary)             deletes the key, calls expired() of the observers, and misses;
//   hide    (a replica, a pause)    misses; the key stays until the primary's DEL;
//   ignore  (loading, the primary's stream)  finds the key.
// At a site, an ExpiryGuard can make `remove` keep a key hidden instead. key_count() includes such keys.
//
// Invariants: every mutator calls before_change with the old entry before anything changes, and touched afterwards;
// dirty() grows by the number of changed keys (removing expired keys does not count, as in Redis); each database's
// queue holds exactly the keys that have elements with an expiry, ordered by the earliest of these. Entry pointers, and
// values that borrow from an entry, are valid until the next mutator or the next look-up (which may expire a key).
// Compaction moves entries too, but is not a change: observers are not called.
#pragma once

#include <bit>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/random.h"
#include "common/time/clock.h"
#include "node/cluster/slots/slot_set.h"
#include "node/keyspace/access.h"
#include "node/keyspace/data_visitor.h"
#include "node/keyspace/dict.h"
#include "node/keyspace/entry_batch.h"
#include "node/keyspace/expiry_guard.h"
#include "node/keyspace/expiry_queue.h"
#include "node/keyspace/observer.h"
#include "node/keyspace/producer_queue.h"
#include "node/keyspace/reclaimer.h"
#include "node/keyspace/undo_log.h"
#include "node/types/value.h"

namespace holdfast::node {

enum class ExpiryMode : uint8_t { remove, hide, ignore };

struct KeyspaceStats {
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t expired_keys = 0;
  uint64_t evicted_keys = 0;
  double expired_stale_percent = 0;  // INFO's running estimate of expired keys not yet deleted
  uint64_t expired_time_cap_reached = 0;
};

class Keyspace final : public DataSource, public DataLoader {
 public:
  // `by_slot`: for cluster mode. The tables are in the order of hash slots.
  Keyspace(int databases, RandomSource& random, bool by_slot = false);
  ~Keyspace() override;

  // Adds an observer, which is called after those added earlier. It must live as long as the keyspace is used.
  void add_observer(KeyspaceObserver& observer);
  // Sets the reclaimer that frees large values and tables. Null: everything is freed at once.
  void set_reclaimer(Reclaimer* reclaimer) { reclaimer_ = reclaimer; }
  const Reclaimer* reclaimer() const { return reclaimer_; }
  Reclaimer* reclaimer() { return reclaimer_; }
  // Whether to free expired keys and overwritten values lazily.
  struct LazyFree {
    bool expired = false;
    bool overwritten = false;
  };
  void set_lazy_free(LazyFree lazy) { lazy_ = lazy; }
  void begin(WallTime now, ExpiryMode mode) {
    now_ = now, mode_ = mode;
    last_use_ = Access::at(to_unix_ms(now));
  }
  WallTime now() const { return now_; }
  ExpiryMode expiry_mode() const { return mode_; }
  // Sets what may delay the removal of expired keys, or null.
  void set_expiry_guard(ExpiryGuard* guard) { expiry_guard_ = guard; }
  // Sets how later accesses are recorded in the entries.
  void set_access_rules(const AccessRules& rules) { rules_ = rules; }
  const AccessRules& access_rules() const { return rules_; }

  // --- Look-ups ---
  // For commands that read. `read` counts a hit or miss, reports a miss to the observers and records the access.
  // `glance` (TTL, TYPE) does not record the access; `inspect` (OBJECT) only counts.
  const Entry* read(int db, std::string_view key);
  const Entry* glance(int db, std::string_view key);
  const Entry* inspect(int db, std::string_view key);
  // For commands that read before they write. `find` records the access, `peek` does not; both count no hit or miss.
  const Entry* find(int db, std::string_view key);
  const Entry* peek(int db, std::string_view key);
  // Like find(), but returns the key's place, for change_object(). Its entry is null if there is no such key. Valid
  // until the table changes.
  Dict::Place find_place(int db, std::string_view key);
  bool is_expired(const Entry& entry) const;
  // Returns the entry even if it is expired. Changes nothing.
  const Entry* find_raw(int db, std::string_view key) const;
  // Runs `look_up`, which must change nothing. It finds expired keys too, and neither statistics nor observers notice it.
  template <class LookUp>
  void read_unobserved(LookUp&& look_up) {
    const KeyspaceStats stats = stats_;
    const ExpiryMode mode = std::exchange(mode_, ExpiryMode::ignore);
    const uint32_t watching = std::exchange(watching_, 0);
    look_up();
    stats_ = stats;
    mode_ = mode;
    watching_ = watching;
  }

  // --- Changes ---
  enum class Expiry : uint8_t { clear, keep };
  // Creates or overwrites a key. An expired key is first removed, as by a look-up.
  void set(int db, std::string_view key, Value&& value, Expiry expiry = Expiry::clear);
  void set(int db, std::string_view key, Value&& value, WallTime expires_at);
  // Replaces the value of a present key and keeps its expiry and access.
  void replace(int db, const Entry& entry, Value&& value);
  // Calls `change` with the string of a present key, to change it in place (an integer becomes its text first). Always
  // counts as a change. Returns the new length. `change` may overwrite only `count` bytes from `offset` on, and append more.
  template <class Change>
  size_t change_bytes(int db, const Entry& entry, Change&& change, size_t offset = 0, size_t count = SIZE_MAX) {
    Dict& dict = databases_[db].dict;
    const Dict::Place place = dict.locate(entry.key());
    before(db, entry.key(), place.entry);
    if (undo_ != nullptr) undo_->before_edit(db, entry, offset, count);
    size_t length = 0;
    const Entry& changed = dict.change_bytes(place, [&](MutableText& bytes) {
      change(bytes);
      length = bytes.size();
    });
    ++changes_;
    after(db, changed.key());
    return length;
  }
  // Creates a key with a value with elements, which must not be empty. The key must be absent. Counts as `changes` changes.
  void add_object(int db, std::string_view key, Value&& value, size_t changes);
  // Calls `change` with the object of a present key, to change it in place. `change` returns the number of changes it
  // made; with 0, touched() is not called. Deletes the key if the object is left empty and may not be.
  struct ObjectChange {
    size_t changes = 0;
    bool gone = false;  // the key has been deleted
  };
  // `Type` is the object's own class; Object will do for a value that is not packed. May move the entry.
  template <class Type = Object, class Change>
  ObjectChange change_object(int db, const Dict::Place& place, Change&& change) {
    if constexpr (Packable<Type>) {
      if (place.entry->is_packed()) return change_packed<Type>(db, place, change);
    }
    HOLDFAST_ASSERT(!place.entry->is_packed());
    Database& database = databases_[db];
    before(db, place.entry->key(), place.entry);
    const UndoLog::Change recorded(undo_, db, *place.entry);
    size_t changes = 0;
    bool gone = false;
    database.dict.change_object<Type>(place, [&](Type& object) {
      const int64_t next_expiry = object.next_expiry_ms();
      const int64_t cleanup_ms = object.producer_cleanup_ms();
      changes = change(object);
      if (object.producer_cleanup_ms() != cleanup_ms) {
        database.producers.move(place.entry->key(), cleanup_ms, object.producer_cleanup_ms());
      }
      gone = object.size() == 0 && !object.may_be_empty();
      database.expiring_elements.move(place.hash, next_expiry, object.next_expiry_ms());
    });
    changes_ += static_cast<int64_t>(changes);
    if (gone) {
      remove_emptied(db, place);
    } else if (changes > 0) {
      after(db, place.entry->key());
    }
    return {changes, gone};
  }
  // Deletes expired fields: `change(Type&)` removes and returns them. Does not count as a change, as with expired keys.
  // May move the entry.
  template <class Type, class Change>
  ObjectChange expire_elements(int db, const Dict::Place& place, Change&& change) {
    const std::string key(place.entry->key());
    std::vector<std::string> fields;
    const ObjectChange done = change_object<Type>(db, place, [&](Type& object) {
      fields = change(object);
      return fields.size();
    });
    changes_ -= static_cast<int64_t>(done.changes);
    if (!fields.empty()) tell_elements_expired(db, key, fields, done.gone);
    return done;
  }
  // Returns the instant (unix milliseconds) before which expired elements are hidden from the current command.
  int64_t hidden_before_ms() const { return mode_ == ExpiryMode::ignore ? INT64_MIN : to_unix_ms(now_); }
  // Returns whether a command deletes expired elements that it finds.
  bool removes_expired() const { return mode_ == ExpiryMode::remove; }
  // Gives a string the encoding "raw", as after a change in place. Does not call observers, as the value stays the
  // same.
  void make_raw(int db, const Entry& entry);
  bool set_expiry(int db, std::string_view key, std::optional<WallTime> expires_at);
  // `lazily`: hands large values to the reclaimer instead of freeing them before returning.
  enum class Free : uint8_t { now, lazily };
  bool erase(int db, std::string_view key, Free how = Free::now);
  // Removes the expired key of this name, if the guard has kept one. The functions that create or erase a key call this.
  void remove_kept(int db, std::string_view key);
  // Renames a present key, with its expiry. Replaces the target if it exists.
  void rename(int db, std::string_view from, std::string_view to);
  // Moves a key, which must be present in `from_db` and absent in `to_db`.
  void move(int from_db, std::string_view key, int to_db);
  void swap(int a, int b);
  // Restore a key's idle time or frequency from RESTORE or a dump. Ignored if the current policy tracks the other one.
  void set_idle(int db, std::string_view key, int64_t seconds);
  void set_frequency(int db, std::string_view key, uint8_t counter);
  // Removes a present key to free memory. Counts as evicted, not as a change.
  void evict(int db, std::string_view key, Free how = Free::now);
  // Empties a database, or all with `db` -1. Returns the number of keys removed.
  size_t flush(int db, Free how = Free::now);

  // Returns the log that can undo all of these changes, from its begin() on.
  UndoLog& undo_log();

  // --- Walking ---
  uint64_t scan(int db, uint64_t cursor, const std::function<void(const Entry&)>& visit) const;
  void for_each_key(int db, const std::function<void(const Entry&)>& visit) const;
  const Entry* random_key(int db, RandomSource& random);
  // Visits about `count` entries from a random place on (fewer if there are fewer), including expired ones. With
  // `expiring_only`, visits only entries with an expiry. Each costs about one cache line.
  void sample(int db, size_t count, bool expiring_only, RandomSource& random,
              const std::function<void(const Entry&)>& visit) const {
    databases_[db].dict.sample(random, count, expiring_only, visit);
  }

  DictStatistics table_statistics(int db) const { return databases_[db].dict.statistics(); }
  void set_shrinking(bool on) {
    for (Database& database : databases_) database.dict.set_shrinking(on);
  }

  // --- By slot: only for cluster mode, whose one database is 0 ---
  bool by_slot() const { return databases_[0].dict.seed().by_slot(); }
  HashSeed seed() const { return databases_[0].dict.seed(); }
  // Returns the slot of a key with this hash (key_hash()).
  static unsigned slot_of_hash(uint64_t hash) { return slot_of_position(hash); }
  size_t keys_in_slot(unsigned slot) const { return databases_[0].dict.keys_in_slot(slot); }
  size_t expiring_in_slot(unsigned slot) const { return databases_[0].dict.expiring_in_slot(slot); }
  cluster::SlotSet slots_with_keys() const;
  // Visits the keys of a slot, also expired ones, until `visit` returns false.
  void for_slot_while(unsigned slot, const std::function<bool(const Entry&)>& visit) const {
    databases_[0].dict.for_slot_while(slot, visit);
  }

  // --- Batches of look-ups (a pipeline's keys): all hashes, then all buckets, then all entries, then the commands ---
  uint64_t key_hash(int db, std::string_view key) const { return databases_[db].dict.hash(key); }
  KnownHash hash_ahead(int db, std::string_view key) const { return databases_[db].dict.hash_ahead(key); }
  const Bucket* prefetch_bucket(int db, uint64_t hash) const { return databases_[db].dict.prefetch_bucket(hash); }
  static const Entry* prefetch_entry(const Bucket* bucket, uint64_t hash) { return Dict::prefetch_entry(bucket, hash); }
  const Entry* prefetch_displaced(int db, uint64_t hash) const { return databases_[db].dict.prefetch_displaced(hash); }
  // Does all of these steps for up to kPrefetch keys: every `step`th of the words.
  static constexpr size_t kPrefetch = 32;
  void prefetch(int db, std::span<const std::string_view> words, size_t step = 1) const;

  // Returns the table of a database, for a snapshot's cut.
  Dict& table(int db) { return databases_[db].dict; }

  // --- The site tables (site_tables.h), which commands cannot reach and flush() leaves alone ---
  // Return null unless the dataset belongs to a site.
  Keyspace* site_tables() { return site_tables_.get(); }
  const Keyspace* site_tables() const override { return site_tables_.get(); }
  Keyspace* open_site_tables() override;
  void drop_site_tables();

  // --- Counters ---
  // Returns the bytes of keys, values, expiries and the table, in the allocator's size classes. O(1).
  size_t memory_bytes(int db) const { return databases_[db].dict.memory_bytes(); }
  size_t index_bytes(int db) const { return databases_[db].dict.index_bytes(); }  // of the table alone
  // Returns the number of hashes that have a field with an expiry.
  size_t keys_with_expiring_elements(int db) const { return databases_[db].expiring_elements.size(); }
  bool has_streams(int db) const { return databases_[db].stream_keys > 0; }
  // Changes since the start; never falls.
  int64_t changes() const { return changes_; }
  // Changes since the last save.
  int64_t dirty() const { return changes_ - saved_changes_; }
  // To be called after a save, with the number of changes made since it began.
  void set_dirty(int64_t dirty) { saved_changes_ = changes_ - dirty; }
  void add_dirty(int64_t changes) { changes_ += changes; }
  const KeyspaceStats& stats() const { return stats_; }
  void reset_stats();
  // Returns the estimated average time to live of keys with an expiry, in milliseconds, from the active cycle's
  // samples; 0 if unknown.
  int64_t average_ttl_ms(int db) const;

  // --- Background work, bounded to a few dozen keys; see expiry_cycle.h for the first ---
  // Continues the walk through the table of `db` that deletes expired keys. Passes over `segments` segments, and takes
  // each off the number, but stops after deleting some keys.
  void expire_some(int db, size_t& segments);
  size_t segment_count(int db) const { return databases_[db].dict.segment_count(); }
  // Looks at some keys of `db` that have an expiry, for the statistics, and goes on behind them next time.
  void sample_expiries(int db);
  void note_expiry_timeout() { ++stats_.expired_time_cap_reached; }
  // Deletes up to `most` expired fields of hashes, the earliest first. Returns whether there may be more.
  bool expire_elements_some(size_t most);
  bool elements_due() const;
  // Frees a part of one stream's expired producer state, which is not a change. Returns false if no cleanup is due.
  bool clean_up_producers(int64_t now_ms);
  // Does the next step of the walk that moves blocks out of sparse memory. Returns true at the end of the last
  // database, or of the site tables if there are any.
  bool compact(BlockMover& mover, CompactionCount& count);

  // --- Compression of values (compression_cycle.h). Nothing here is a change: observers are not called ---
  // Stores the string of an entry, which must be shorter than kWorthTaking, as these compressed bytes. Returns the entry, which has moved.
  const Entry& store_compressed(int db, const Entry& entry, std::string_view compressed);
  static void set_age(const Entry& entry, unsigned age) { const_cast<Entry&>(entry).age_ = age & 3; }
  // Is called after a key has been loaded or set, and may compress its value.
  class Arrivals {
   public:
    virtual ~Arrivals() = default;
    virtual void arrived(Keyspace& keys, int db, const Entry& entry) = 0;
  };
  void set_arrivals(Arrivals* arrivals) { arrivals_ = arrivals; }  // null: nobody is called
  Arrivals* arrivals() const { return arrivals_; }

  // --- DataSource, DataLoader ---
  size_t key_count(int db) const override { return databases_[db].dict.size(); }
  size_t expire_count(int db) const override { return databases_[db].dict.expiring(); }
  int database_count() const override { return static_cast<int>(databases_.size()); }
  RequiredFeatures required_features() const override;
  Result<> for_each(const std::function<Result<>(const EntryView&)>& visit) const override;
  Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) override;
  std::optional<EntryBatch::Rules> load_rules() const override;
  Result<> insert_batch(EntryBatch& batch) override;
  void end_load() override;
  // Swaps content with another data set, which must have as many databases and be `by_slot` if this one is. Call it after
  // flush(), which reports the old keys to the observers; exchange() reports the new ones by before_flush().
  void exchange(Keyspace& other);

 private:
  friend class UndoLog;

  struct Database {
    explicit Database(HashSeed seed) : dict(seed) {}
    Dict dict;
    ExpiryQueue expiring_elements;
    ProducerQueue producers;
    int64_t json_keys = 0, bloom_keys = 0, stream_keys = 0;
    uint64_t expire_cursor = 0;   // the active expiry's place in the table
    uint64_t sample_cursor = 0;   // that of the samples for its statistics
    uint64_t compact_cursor = 0;  // the compaction's place in the table
    // Large values that the compaction has begun and not finished.
    std::vector<std::pair<std::string, CompactionCursor>> unfinished;
    int64_t average_ttl_ms = 0;
  };

  Keyspace(int databases, RandomSource& random, HashSeed seed);

  Entry* lookup(int db, std::string_view key);
  void mark_access(Entry& entry) {
    if (KeyScope::current().no_touch) return;
    entry.set_access(rules_.count_frequency ? entry.access().counted_again(to_unix_ms(now_), rules_, random_)
                                            : last_use_);
  }
  void mark_new(Entry& entry) { entry.set_access(Access::of_new_key(to_unix_ms(now_), rules_)); }
  // Creates or overwrites a key. `expires_ms` is a time, kNoExpiry, or kKeepExpiry to keep an existing key's expiry.
  static constexpr int64_t kKeepExpiry = INT64_MIN + 1;
  void put(int db, std::string_view key, Value&& value, int64_t expires_ms);
  // Does change_object() on a copy of the packed bytes, which then takes their place.
  template <class Type, class Change>
  [[gnu::noinline]] ObjectChange change_packed(int db, const Dict::Place& place, Change& change) {
    before(db, place.entry->key(), place.entry);
    PackRoom room, repacked;
    Type object(LentBytes(place.entry->packed(), room));
    const int64_t next_expiry = object.next_expiry_ms();
    const size_t changes = change(object);
    databases_[db].expiring_elements.move(place.hash, next_expiry, object.next_expiry_ms());
    changes_ += static_cast<int64_t>(changes);
    if (object.size() == 0 && !object.may_be_empty()) return remove_emptied(db, place), ObjectChange{changes, true};
    const auto packed = object.pack(repacked);
    const Entry& entry =
        packed ? databases_[db].dict.repack(place, *packed) : store_unpacked(db, place, Value::taking(object));
    if (changes > 0) after(db, entry.key());
    return {changes, false};
  }
  const Entry& store_unpacked(int db, const Dict::Place& place, Value&& value);
  void remove_emptied(int db, const Dict::Place& place);
  // Deletes up to `most` expired fields of a hash, and returns their number.
  size_t expire_due_elements(int db, const Dict::Place& place, size_t most);
  void tell_elements_expired(int db, std::string_view key, const std::vector<std::string>& fields, bool gone);
  // Moves a present entry to an absent key.
  void relocate(Database& from, const Dict::Place& source, Database& to, std::string_view key);
  // Does note_elements() for a value that has had another place, where a snapshot may have begun to write it.
  static void note_arrival(Database& database, const Entry& entry);
  // Removes an expired key if the mode and the guard allow it, and returns whether it did.
  bool try_remove_expired(int db, Entry& entry);
  void remove_expired(int db, Entry& entry);
  // Takes an entry out of its table and the queues, for retire().
  EntryPtr release(int db, const Dict::Place& place);
  // Frees a removed entry, unless the undo log needs it.
  void retire(int db, EntryPtr entry, Free how);
  void dispose(EntryPtr entry, Free how);
  void dispose(Database& database, Free how);  // leaves it empty
  // These two undo changes. take_out() returns null if the key is absent, and put_back() requires that.
  EntryPtr take_out(int db, std::string_view key);
  void put_back(int db, EntryPtr entry);
  // Hands an entry's value to the undo log or the reclaimer if it is large. The entry must say may_be_large(), and the caller
  // must assign another value next. Updates `place`.
  void hand_over_value(int db, Dict::Place& place);
  // Update the database's queues and its counts of types when an entry is added or removed.
  static void note_elements(Database& database, const Entry& entry) {
    if (entry.may_require_features()) update_queues(database, entry, true);
  }
  static void forget_elements(Database& database, const Entry& entry) {
    if (entry.may_require_features()) update_queues(database, entry, false);
  }
  static void update_queues(Database& database, const Entry& entry, bool added);
  // Calls `call` for each observer that watches keys. One that stops watching meanwhile may still be called.
  template <class Call>
  void tell_watching(Call&& call) const {
    for (uint32_t left = watching_; left != 0; left &= left - 1) call(*observers_[std::countr_zero(left)]);
  }
  // Not inlined, to keep look-ups that find their key short.
  [[gnu::noinline]] void tell_missed(int db, std::string_view key) const;
  [[gnu::always_inline]] void before(int db, std::string_view key, const Entry* entry) {
    if (watching_ != 0) [[unlikely]]
      tell_before(db, key, entry);
  }
  [[gnu::always_inline]] void after(int db, std::string_view key) {
    if (watching_ != 0) [[unlikely]]
      tell_after(db, key);
  }
  [[gnu::always_inline]] void tell_arrival(int db, const Entry& entry) {
    if (arrivals_ != nullptr) [[unlikely]]
      arrivals_->arrived(*this, db, entry);
  }
  void tell_before(int db, std::string_view key, const Entry* entry);
  void tell_after(int db, std::string_view key);

  std::vector<Database> databases_;
  std::vector<KeyspaceObserver*> observers_;
  uint32_t watching_ = 0;  // a bit for each observer that watches keys
  Reclaimer* reclaimer_ = nullptr;
  Arrivals* arrivals_ = nullptr;
  LazyFree lazy_;
  WallTime now_{};
  ExpiryMode mode_ = ExpiryMode::remove;
  RandomSource& random_;
  AccessRules rules_;
  Access last_use_{0};
  int64_t changes_ = 0;
  int64_t saved_changes_ = 0;
  int compact_db_ = 0;  // database_count() stands for the site tables
  KeyspaceStats stats_;
  ExpiryGuard* expiry_guard_ = nullptr;
  std::unique_ptr<Keyspace> site_tables_;
  std::unique_ptr<UndoLog> undo_log_;
  UndoLog* undo_ = nullptr;  // the same, while it records
};

}  // namespace holdfast::node
