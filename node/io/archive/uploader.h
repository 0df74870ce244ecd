// Moves the spool's files to the store, and deletes the store's expired files. Its functions are safe from any thread.
//
// One thread uploads the segments, and the bases with which periods begin. A second one does all that may take long and
// must not delay them: it uploads the later bases, and carries out retention.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/archive/io/store.h"
#include "node/archive/spool.h"

namespace holdfast::node {

class Uploader {
 public:
  struct Settings {
    archive::StoreSettings store;
    std::string spool_directory;
    int64_t keep_days = 0;
    std::string owner;  // of the periods that began while the group had no ID
  };
  struct Status {
    archive::Second newest = 0;  // The store has everything up to this second.
    uint64_t waiting_files = 0, waiting_bytes = 0, waiting_segment_bytes = 0;
    uint64_t failures = 0;
  };

  Uploader(const Clock& clock, Settings settings);
  ~Uploader();
  Uploader(const Uploader&) = delete;
  Uploader& operator=(const Uploader&) = delete;

  void add(const SpooledFile& file);
  // `recording` is the saved one, if there is one. Call add() for the waiting files first.
  Result<> start(const std::optional<Recording>& recording);
  Status status() const;
  // Returns true once, if the store cannot restore the newest second that was uploaded to it.
  bool take_loss() { return lost_.exchange(false); }

 private:
  using Queue = std::deque<SpooledFile>;

  void serve(Queue& queue, bool maintains);
  Result<> upload_some(Queue& queue, archive::Store& store);
  Result<> maintain(archive::Store& store);

  const Clock& clock_;
  Settings settings_;
  std::atomic<bool> stopping_ = false, lost_ = false;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  Queue urgent_, later_bases_;
  Status status_;
  std::optional<archive::PeriodName> period_;  // of the last uploaded segment, or else of the saved recording
  // A store may have been emptied or replaced while it was unreachable or the archiver was stopped, so it is checked once
  // it has accepted a segment again.
  bool check_after_upload_ = false, check_now_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace holdfast::node
