// Keeps a payload that a replica has received and loaded as the node's dump, as Redis does (`repl-diskless-load
// disabled`). After a crash, the replica starts from it and requests only the rest of the stream.
//
// Executor thread only. The fsync runs on a thread of its own, because it can take long for a large payload.
#pragma once

#include <mutex>
#include <string>
#include <thread>

#include "common/fs/file_system.h"
#include "common/time/file_time.h"

namespace holdfast::node {

class SyncRdbInstaller {
 public:
  explicit SyncRdbInstaller(FileSystem& files) : files_(files) {}
  ~SyncRdbInstaller() { finish(); }

  // Syncs the file `spool` and renames it to `path`, in the same folder. `path` always has either the old or the new
  // content, complete. Removes the name `spool` at once, even after a failure. Logs failures; `path` then keeps its old
  // content.
  void keep(const std::string& spool, const std::string& path);
  // To be called before a newer dump takes its place: drops a payload that has not taken its own yet. Any thread.
  void give_up();

 private:
  void finish() {
    const FileTimer timer(ExpectedWait::For::writer);
    if (thread_.joinable()) thread_.join();
  }
  Result<> put_in_place(const std::string& from, const std::string& to);

  FileSystem& files_;
  std::thread thread_;
  std::mutex mutex_;
  bool given_up_ = false;
};

}  // namespace holdfast::node
