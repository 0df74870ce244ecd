// Writes snapshots: the data set of one instant, to a file or a descriptor, in the foreground or beside the executor.
//
// SnapshotSaver is the interface of the background writer; CutSnapshotSaver (cut_snapshot_saver.h) implements it. One
// snapshot runs at a time. `on_finished` is called only from poll(), never from start() or cancel(), and may start the
// next snapshot.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/formats/rdb/rdb_writer.h"
#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

enum class SnapshotPurpose : uint8_t {
  rdb_file,  // SAVE, BGSAVE
  aof_base,  // BGREWRITEAOF
  transfer,  // a full sync, into a descriptor or a file
  kept,      // of a data set that is about to be replaced
};

struct SnapshotRequest {
  enum class Format : uint8_t { rdb, commands };

  SnapshotPurpose purpose = SnapshotPurpose::rdb_file;
  Format format = Format::rdb;
  // The target: a file, which is replaced as a whole and durably, or, in the background only, an open descriptor
  // (pipe or socket) that the caller owns.
  std::string path;
  int descriptor = -1;
  RdbHeader header;
  RdbEncoder::Options encoding;
  bool incremental_sync = true;       // rdb-save-incremental-fsync, aof-rewrite-incremental-fsync
  std::function<void()> on_progress;  // called while write_snapshot() writes; may be null
  UseOf use_of;                       // for write_snapshot(); may be null
  // Called just before the file takes its place, on the thread that writes it; may be null.
  std::function<void()> before_replacing;
};

struct SnapshotResult {
  SnapshotPurpose purpose = SnapshotPurpose::rdb_file;
  Result<> outcome;
  bool cancelled = false;  // then outcome is an error
  SaveStats stats;
  Nanos duration{};
  uint64_t copied_bytes = 0;  // kept for it because clients changed the data
};

// Writes a snapshot's file under a temporary name (with `id`) beside the target, syncs and renames it, and syncs its
// directory. `wanted` may cancel it just before the rename. A failure removes the temporary file.
using WriteContent = std::function<Result<>(ByteSink&)>;
Result<> write_snapshot_file(FileSystem& fs, const SnapshotRequest& request, int id, const WriteContent& write,
                             const std::function<bool()>& wanted = nullptr);

// Writes the snapshot to a file before it returns (SAVE).
Result<SaveStats> write_snapshot(FileSystem& fs, const DataSource& source, const SnapshotRequest& request);

// Returns the path of a process's or thread's temporary file in `directory`: temp-<id>.rdb, as in Redis.
std::string temporary_rdb_path(const std::string& directory, int id);
// Returns the path under which this process receives another site's snapshot.
std::string temporary_site_path(const std::string& directory);

// Removes the temporary files of processes that have ended (temp-<pid>.rdb, temp-rewriteaof-bg-<pid>.aof) from a
// folder. Call it at startup.
void remove_stale_temporaries(FileSystem& fs, const std::string& directory);

class SnapshotSaver {
 public:
  using OnFinished = std::function<void(const SnapshotResult&)>;

  virtual ~SnapshotSaver() = default;
  // Starts a snapshot of the present data set. If it fails (one is running), on_finished is not called.
  virtual Result<> start(const SnapshotRequest& request, OnFinished on_finished) = 0;
  virtual std::optional<SnapshotPurpose> running() const = 0;
  // Drops the running snapshot at once: its file will not appear, and on_finished is not called.
  virtual void abandon() = 0;
  // Call it after a notification and a few times a second.
  virtual void poll() = 0;
};

}  // namespace holdfast::node
