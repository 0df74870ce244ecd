// Lets a thread do one last thing when it crashes.
#pragma once

namespace holdfast::process {

// The handler of set_up_signals() calls it after the crash report. It must be async-signal-safe, and return soon.
inline thread_local void (*crash_hook)() = nullptr;

}  // namespace holdfast::process
