// Keeps the file of node/role/replica_record.h up to date. Changes are written in the background, with two exceptions:
// the first record is also written immediately, without a sync, and write() waits for a record with a new replication ID.
// Executor thread only.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "common/process/state_file.h"
#include "node/role/crash_recovery.h"

namespace holdfast::node {

class ReplicaRecordFile final : public RecordStore {
 public:
  explicit ReplicaRecordFile(FileSystem& files) : files_(files) {}

  std::optional<ReplicaRecord> read(const std::string& path) override;
  // Does nothing if the file already holds this record. Logs the first of consecutive failures.
  void write(const std::string& path, const ReplicaRecord& record) override;
  void finish() override {
    if (file_) (void)file_->finish();
  }
  void remove() override;  // is not synced, so that a failover does not wait for it

 private:
  FileSystem& files_;
  ReplicaRecord last_;
  std::atomic<bool> failed_{false};  // the last write failed; set by the background thread
  std::optional<process::StateFile> file_;
};

}  // namespace holdfast::node
