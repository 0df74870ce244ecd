// Counts the time that each thread spends in file operations, so that a pause of the executor can be blamed on the disk.
#pragma once

#include "common/time/clock.h"
#include "common/time/expected_wait.h"

namespace holdfast {

// Adds its lifetime to thread_file_time(). Timers must not be nested.
class FileTimer {
 public:
  explicit FileTimer(ExpectedWait::For what = ExpectedWait::For::disk);
  ~FileTimer();
  FileTimer(const FileTimer&) = delete;
  FileTimer& operator=(const FileTimer&) = delete;

 private:
  ExpectedWait wait_;
};

Nanos thread_file_time();  // requires that the thread has no FileTimer

}  // namespace holdfast
