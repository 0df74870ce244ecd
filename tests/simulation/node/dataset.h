// The dataset of a simulated node, and its files.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/run_id.h"

namespace holdfast::simulation {

// A write, or the first marker of an epoch.
struct Entry {
  uint64_t epoch = 0;
  uint64_t write = 0;   // a number that is unique in the history; 0 for a marker
  int64_t end = 0;      // the replication offset after it
  uint64_t digest = 0;  // of all writes up to this entry, with their databases
  bool operator==(const Entry&) const = default;
};
using Dataset = std::vector<Entry>;

inline uint64_t epoch_of(const Dataset& data) { return data.empty() ? 0 : data.back().epoch; }
inline uint64_t digest_of(const Dataset& data) { return data.empty() ? 0 : data.back().digest; }
// Returns the entry that follows `data` if this write is executed in database `db`.
Entry next_write(const Dataset& data, uint64_t write, int db, int64_t end);
size_t count_writes(const Dataset& data);
bool begins_with(const Dataset& data, const Dataset& part);
// Returns the number of entries that end at or before this replication offset.
size_t entries_up_to(const Dataset& data, int64_t offset);

// A killed process keeps what it has written to this file. A power failure leaves only what was synced.
class Aof {
 public:
  // A place in the replication history. `id` is zero if the node has no history.
  struct Place {
    RunId id;
    int64_t offset = 0;
    int db = 0;            // that the stream has selected there
    int64_t recorded = 0;  // what a restart finds, because the file has no markers
    int recorded_db = 0;
    bool operator==(const Place&) const = default;
  };
  struct Version {
    uint64_t number = 0;
    Place place;
    size_t entries = 0;
  };

  // Writes what is new in `data`, which ends at `place`. Returns the version to sync, if there is a new one.
  std::optional<Version> append(const Dataset& data, const Place& place);
  void synced(const Version& version);
  // After a full sync, the file keeps the old dataset until the new one has been written.
  uint64_t begin_rewrite();
  void end_rewrite(uint64_t rewrite, const Dataset& data, const Place& place);

  void crash(bool power_fails);

  const Dataset& entries() const { return entries_; }
  const Place& on_disk() const { return synced_.place; }
  const Place& written() const { return written_.place; }
  size_t synced_entries() const { return synced_.entries; }
  bool rewriting() const { return rewrite_ != 0; }

 private:
  Dataset entries_;
  Version written_, synced_;
  uint64_t rewrite_ = 0;  // the one that is running, if any
};

// An RDB file, or what a node would load from its AOF.
struct Snapshot {
  Dataset entries;
  Aof::Place place;
  bool is_torn = false;  // The data belongs to a history, but the file does not say where it ends.
};

}  // namespace holdfast::simulation
