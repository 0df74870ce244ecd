// Puts the data set of one instant into records while it continues to change.
//
// begin_cut() on every table fixes the instant at no cost. step() then walks the tables in slices. A write that comes
// before the walk first hands over what it is about to change (TableCut). Where the data goes:
//
//   small keys      one record each, at once
//   large values    one after the other, in pieces; while one is open, small keys wait aside
//     long strings       copied in pieces; one that is removed meanwhile is taken over, not copied
//     hashes, sets,
//     sorted sets        their table is walked as the keyspace's is; elements that change before their value is open wait
//                        with it
//     other types        a frozen copy, which shares the blocks, is walked
//
// A table that is emptied or destroyed meanwhile (FLUSHALL, DEL, overwriting) becomes the cut's own. Executor thread only.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/time/clock.h"
#include "node/keyspace/keyspace.h"
#include "node/keyspace/table_cut.h"
#include "node/snapshot/record_stream.h"
#include "node/snapshot/snapshot_format.h"

namespace holdfast::node {

class LargeValue;

class SnapshotCut {
 public:
  // Fixes the instant now. The keyspace must outlive this object.
  SnapshotCut(Keyspace& keys, std::unique_ptr<SnapshotFormat> format, UseRules uses = {});
  // Abandons what is not done.
  ~SnapshotCut();
  SnapshotCut(const SnapshotCut&) = delete;
  SnapshotCut& operator=(const SnapshotCut&) = delete;

  // Continues until `until`, or until out() has `room` full chunks. Returns true once everything is in out().
  bool step(const Clock& clock, Instant until, size_t room);
  RecordStream& out() { return out_; }

  // Returns the memory that holds what changed before it was written.
  size_t held_bytes() const;
  // Returns whether the cut points into values of the dataset. Otherwise, compaction may move any block.
  bool refers_to_values() const { return !large_.empty(); }
  // Returns the size of all keys and elements that writes have handed over so far.
  uint64_t preserved_bytes() const { return preserved_bytes_; }

 private:
  friend class LargeValue;
  // The cut of a database's table.
  class Database final : public TableCut {
   public:
    Database(SnapshotCut& cut, Dict& table, int db) : cut_(cut), table_(&table), db_(db) { table.begin_cut(*this); }
    void preserve(Entry& entry, MutableText* text) override { cut_.preserve(db_, entry, text); }
    void moved(Dict& table) override { table_ = &table; }
    void adopt(Dict&& table) override { own_.emplace(std::move(table)); }

    SnapshotCut& cut_;
    Dict* table_;
    int db_;  // at the instant
    std::optional<Dict> own_;
    uint64_t cursor_ = 0;
  };

  void preserve(int db, Entry& entry, MutableText* text);
  // Puts an entry into records, or into the queue of large values. Returns false for a long string, which stays where
  // it is until it is written.
  bool record(int db, Entry& entry);
  void record_text(int db, const Entry& entry, std::string_view text);
  void record_object(int db, Entry& entry);
  void queue(std::unique_ptr<LargeValue> value, const Entry& entry);
  KeyUse use_of(const Entry& entry) const { return uses_.of(entry.access(), to_unix_ms(keys_.now())); }
  void finish();
  // The site tables are numbered after the databases.
  void select(RecordStream& out, int db) const {
    if (db < keys_.database_count()) out.select(db);
  }
  const SnapshotFormat& format_of(int db) const {
    return db < keys_.database_count() ? *format_ : *site_formats_[db - keys_.database_count()];
  }
  RecordStream& stream() { return open_ ? aside_ : out_; }
  void step_large();
  void step_database(const Clock& clock, Instant until, size_t room);
  bool in_time(const Clock& clock, Instant until, size_t room);

  Keyspace& keys_;
  const std::unique_ptr<SnapshotFormat> format_;
  std::vector<std::unique_ptr<SnapshotFormat>> site_formats_;  // one for each site table
  const UseRules uses_;
  RecordStream out_, aside_;
  std::deque<std::unique_ptr<Database>> databases_;
  size_t current_ = 0;  // the database that is walked
  std::deque<std::unique_ptr<LargeValue>> large_;
  bool open_ = false;             // the first of these has begun
  LargeValue* living_ = nullptr;  // the one of them that is written from where it lies; may be null
  size_t held_large_ = 0;         // bytes that they hold, or somewhat more; without frozen values:
  std::atomic<size_t> held_sequences_ = 0;
  uint64_t preserved_bytes_ = 0;
  unsigned visits_ = 0;
  size_t looked_at_bytes_ = 0;  // of out_, when the clock was read last
};

}  // namespace holdfast::node
