// Lets a thread that is about to abort add its reason to the crash report.
#pragma once

namespace holdfast {

inline thread_local const char* crash_cause = nullptr;

}  // namespace holdfast
