// Reads an archive's files, to restore a moment or to verify them. Every call blocks until it is done.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/archive/catalog.h"
#include "common/archive/io/store.h"
#include "common/base/result.h"

namespace holdfast::archive {

inline constexpr const char* kIncrementalFile = "appendonly.aof.1.incr.aof";

// Receives the number of stored bytes that have been read so far, and their total. An error ends the work with that error.
using Progress = std::function<Result<>(uint64_t done, uint64_t total)>;

struct Retrieved {
  PeriodName period;
  RunId branch;
  Second time = 0;  // the second that was restored, or the one during which the flush arrived
  // The data is as of this second. It is earlier than `time` if the archiver was disconnected then.
  Second as_of = 0;
  std::set<int> flushed_databases;   // none unless the moment is before FLUSHDB commands
  std::vector<DamagedFile> damaged;  // files that could not be used, although others made up for them
};

// Fails with ENOSPC if writing this many bytes would leave too little of the disk for others, such as a member on this host.
// The functions below check that as they write.
Result<> require_room(const std::string& directory, uint64_t bytes);

// Writes the dataset at that moment into `directory`, which must exist and be empty, as an AOF with the default file names
// (appendonly.aof.manifest). Downloads pass through `scratch`, which must exist. An error is a complete message. After
// one, the directory may hold incomplete files.
Result<Retrieved> retrieve(Store& store, Catalog catalog, const Moment& moment, const std::string& directory,
                           const std::string& scratch, const Progress& progress);

// Reads every file, and returns those that are damaged or missing. `catalog` then describes what can still be restored.
Result<std::vector<DamagedFile>> verify(Store& store, Catalog& catalog, const std::string& scratch,
                                        const Progress& progress);

// Returns whether the store delivers the last segment of the plan but not the first, as it does after a change of its
// passphrase. A listing does not show that. A store that delivers neither may be unreachable, or accept only uploads.
// Downloads pass through `scratch`, which is created if necessary.
bool has_unreadable_beginning(Store& store, const RestorePlan& plan, const std::string& scratch);

}  // namespace holdfast::archive
