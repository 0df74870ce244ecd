// Reads and writes the node's state file. Writes happen on a background thread. Executor thread only.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>

#include "common/process/state_file.h"
#include "common/time/clock.h"
#include "node/replication/member_state.h"
#include "node/replication/pending_work.h"

namespace holdfast::node {

class StateWriter final : public StateStore {
 public:
  explicit StateWriter(FileSystem& files) : files_(files) {}

  std::optional<std::string> read(const std::string& path) override;
  void write(const std::string& path, std::string text) override;  // logs the first of consecutive failures
  Result<> finish() override { return file_ ? file_->finish() : Result<>(); }
  bool failed() const override { return failed_ && !pending().any(); }
  void remove(const std::string& path) override { (void)process::StateFile(files_, path).remove(); }
  void unreadable(const std::string& path) override;
  void set_disk_stalls(bool stalls) { disk_stalls_ = stalls; }  // see WriteWaits::disk_stalls
  PendingWork pending() const { return {finished_, requested_}; }
  // Waits until one of the pending writes has ended, if there are any. After a timeout, overdue() is true until one does.
  void wait_for_progress(Nanos patience);
  bool overdue() const { return finished_ < awaited_; }

 private:
  FileSystem& files_;
  std::atomic<bool> failed_{false};  // the last write failed; set by the background thread
  bool disk_stalls_ = false;
  uint64_t requested_ = 0;  // the number of the last write
  std::atomic<uint64_t> finished_{0};
  uint64_t awaited_ = 0;
  std::mutex mutex_;  // held to change finished_
  std::condition_variable progress_;
  std::optional<process::StateFile> file_;
};

}  // namespace holdfast::node
