// The file in which a cluster's node keeps what it must know after a restart (cluster-config-file).
//
// Locked against other processes, redis-server included, for as long as the object lives; each save replaces it, and the new
// file is locked before it has the name. Saves are written and synced on a thread of their own, one at a time. All calls come
// from the executor.
#pragma once

#include <boost/asio/io_context.hpp>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"

namespace holdfast::node {

class ClusterFile {
 public:
  ClusterFile(boost::asio::io_context& io, FileSystem& fs, const Clock& clock) : io_(io), fs_(fs), clock_(clock) {}
  ~ClusterFile();

  // Locks the file, which is created if it is missing, and returns its content. `path` must be absolute. To be called
  // before any of the functions below.
  Result<std::string> open(const std::string& path);

  // Replaces the content. `done` is called by the event loop or by finish(). Requires !saving().
  void save(std::shared_ptr<const std::string> content, std::function<void(Result<>)> done);
  bool saving() const { return done_ != nullptr; }
  void finish();  // waits for the save that runs, if one does

 private:
  bool start_thread();
  void run();
  Result<> write(const std::string& content);
  void end();

  boost::asio::io_context& io_;
  FileSystem& fs_;
  const Clock& clock_;
  std::string path_;
  std::unique_ptr<File> lock_;          // the thread's, once that runs
  std::function<void(Result<>)> done_;  // of the save that runs
  Instant begun_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // pending handlers check it

  std::thread thread_;  // from the first save on
  std::mutex mutex_;    // guards what follows
  std::condition_variable changed_;
  std::shared_ptr<const std::string> content_;  // to be written
  std::optional<Result<>> result_;              // of the save that runs, once it has ended
  uint64_t number_ = 0;                         // of that save
  bool stopping_ = false;
};

}  // namespace holdfast::node
