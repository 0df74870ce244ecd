#include "common/time/file_time.h"

namespace holdfast {

namespace {

thread_local Nanos file_time{0};

}  // namespace

FileTimer::FileTimer(ExpectedWait::For what) : wait_(what) { file_time -= coarse_time(); }
FileTimer::~FileTimer() { file_time += coarse_time(); }

Nanos thread_file_time() { return file_time; }

}  // namespace holdfast
