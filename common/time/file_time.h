// Counts the time that each thread spends in file operations, so that a pause of the executor can be blamed on the disk.
#pragma once

#include "common/time/clock.h"

namespace holdfast {

// Adds its lifetime to thread_file_time(). It reads a cheap clock that advances every few milliseconds.
class FileTimer {
 public:
  FileTimer();
  ~FileTimer();
  FileTimer(const FileTimer&) = delete;
  FileTimer& operator=(const FileTimer&) = delete;
};

Nanos thread_file_time();  // requires that the thread has no FileTimer

}  // namespace holdfast
