// A small file that holds state which a process needs after a restart, such as nodes.conf.
//
// Every write replaces the whole file atomically and syncs it, so a crash leaves either the old or the new content (see
// replace_file()). All calls come from one thread. Only write_in_background() starts another, which exits when nothing
// is left to write. Every other call that changes the file, and the destructor, first waits for that thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/process/job_thread.h"

namespace holdfast::process {

class StateFile {
 public:
  using Done = std::function<void(const Result<>&)>;

  // `thread_name` names the background thread in top and gdb. Without one, it inherits the caller's name.
  StateFile(FileSystem& files, std::string path, const char* thread_name = nullptr)
      : files_(files), path_(std::move(path)), writer_(thread_name) {}

  const std::string& path() const { return path_; }
  Result<std::string> read() const { return read_whole_file(files_, path_); }

  // Locks the file (flock) until it is removed or this object is destroyed, and creates it if it is missing. Each
  // replacement is locked before it gets the file's name. Returns false if another process holds the lock.
  Result<bool> lock();

  // Replaces the content, which is durable when this returns.
  Result<> write(std::string_view content);
  // Replaces the content on the background thread, and then calls `done` there. If no thread can be started, both
  // happen before this returns. A write that is still queued is superseded: it is dropped together with its `done`.
  void write_in_background(std::string content, Done done);
  // Waits for the background writes, and returns the result of the last one.
  Result<> finish();

  // Removes the file if it exists, and syncs its directory, so that a power cut cannot bring it back.
  Result<> remove();

 private:
  Result<> replace(std::string_view content);

  FileSystem& files_;
  const std::string path_;
  // While the background thread runs, only it uses these two.
  std::unique_ptr<File> lock_;
  Result<> last_result_;
  JobThread writer_;  // last, so that it is joined before the other members are destroyed
};

}  // namespace holdfast::process
