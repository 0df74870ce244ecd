// One large value of a snapshot, written in pieces and exact as of the snapshot's instant (see snapshot_cut.h).
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "node/keyspace/dict.h"
#include "node/keyspace/reclaimer.h"
#include "node/keyspace/table_cut.h"
#include "node/snapshot/record_stream.h"
#include "node/snapshot/snapshot_format.h"

namespace holdfast::node {

class LargeValue {
 public:
  virtual ~LargeValue() = default;
  int db() const { return db_; }
  void tell_use(KeyUse use) { use_ = use; }  // of its key. Call it before the first piece is written
  // Writes the next piece: some 64 KB, of whole elements. Returns false after the last one.
  virtual bool write(RecordStream& out, const SnapshotFormat& format) = 0;
  // Returns the bytes that it holds because they have changed since the instant. A frozen value counts them separately.
  virtual size_t held_bytes() const { return 0; }
  // Returns the entry of a long string that is written from where it lies; null if there is none.
  virtual const Entry* living() const { return nullptr; }
  // Call it before that entry changes; `text` as in TableCut::preserve.
  virtual void leave(MutableText* text) { (void)text; }
  // Call it when the value is written or no longer needed. Hands what is worth it to the reclaimer.
  virtual void dispose(Reclaimer& reclaimer) { (void)reclaimer; }

 protected:
  LargeValue(int db, std::string_view key, int64_t expires_ms) : db_(db), key_(key), expires_ms_(expires_ms) {}
  KeyHead head() const { return {key_, expires_ms_, use_}; }

 private:
  const int db_;
  const std::string key_;
  const int64_t expires_ms_;
  KeyUse use_;
};

// Creates a string's value, from the `text` of `entry` where it lies.
std::unique_ptr<LargeValue> make_living_text(int db, const Entry& entry, std::string_view text);
// Creates a value with a table, and begins the table's cut. Adds to `held` what it comes to hold.
std::unique_ptr<LargeValue> make_large_table(int db, const Entry& entry, Object& object, size_t& held);
// Creates any other value from Object::freeze(). The memory that only the frozen value still needs is part of `held`.
std::unique_ptr<LargeValue> make_large_sequence(int db, const Entry& entry, Object& object, std::atomic<size_t>& held);

}  // namespace holdfast::node
