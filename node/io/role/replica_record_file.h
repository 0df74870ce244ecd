// Keeps the file of node/role/replica_record.h up to date without holding up the executor, which is the only
// thread to make calls: each change is written and synced by a thread of its own. The first record is also written at once,
// without a sync; and the executor waits for one with a new replication id, as after a crash.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "common/fs/file_system.h"
#include "node/role/replica_record.h"

namespace holdfast::node {

class ReplicaRecordFile {
 public:
  explicit ReplicaRecordFile(FileSystem& files) : files_(files) {}
  ~ReplicaRecordFile() { finish(); }

  // Returns what the last run of this node left behind.
  std::optional<ReplicaRecord> read(const std::string& path);
  // Replaces the file soon, if it holds anything else. The first failure in a row is logged.
  void write(const std::string& path, const ReplicaRecord& record);
  // Returns when all that write() was given is on disk, or has failed.
  void finish() {
    if (thread_.joinable()) thread_.join();
  }
  // Removes the file that was read or written last, before it returns.
  void remove();

 private:
  struct Job {
    std::string path;
    std::string text;
  };
  void begin(Job job);
  void run();

  FileSystem& files_;
  std::string path_;  // of the last record; empty if there is none
  ReplicaRecord last_;
  std::thread thread_;
  std::atomic<bool> failed_{false};  // the last write
  std::mutex mutex_;                 // guards what follows
  std::optional<Job> next_;
  bool running_ = false;
};

}  // namespace holdfast::node
