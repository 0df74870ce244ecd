// Gives the crash handler access to the log file.
#pragma once

namespace holdfast::log {

// Returns a new descriptor of the log file, or -1 if there is none besides standard error. Async-signal-safe.
int open_for_crash_report();

}  // namespace holdfast::log
