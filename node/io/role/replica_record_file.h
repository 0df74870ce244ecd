// Keeps the file of node/role/replica_record.h up to date. Changes are written in the background, with two exceptions:
// the first record is also written immediately, without a sync, and write() waits for a record with a new replication ID.
// Executor thread only.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "common/process/state_file.h"
#include "node/role/replica_record.h"

namespace holdfast::node {

class ReplicaRecordFile {
 public:
  explicit ReplicaRecordFile(FileSystem& files) : files_(files) {}

  // Returns the record that the previous run of this node left.
  std::optional<ReplicaRecord> read(const std::string& path);
  // Replaces the file soon, unless it already holds this record. Logs the first of consecutive failures.
  void write(const std::string& path, const ReplicaRecord& record);
  // Waits until the last record given to write() is on disk, or its write has failed.
  void finish() {
    if (file_) (void)file_->finish();
  }
  // Removes the file that was last read or written. The removal is not synced, so that a failover does not wait for it.
  void remove();

 private:
  FileSystem& files_;
  ReplicaRecord last_;
  std::atomic<bool> failed_{false};  // the last write failed; set by the background thread
  std::optional<process::StateFile> file_;
};

}  // namespace holdfast::node
