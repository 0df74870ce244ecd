#include "common/time/file_time.h"

#include <ctime>

namespace holdfast {

namespace {

thread_local Nanos file_time{0};

Nanos coarse_time() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return Seconds(now.tv_sec) + Nanos(now.tv_nsec);
}

}  // namespace

FileTimer::FileTimer() { file_time -= coarse_time(); }
FileTimer::~FileTimer() { file_time += coarse_time(); }

Nanos thread_file_time() { return file_time; }

}  // namespace holdfast
