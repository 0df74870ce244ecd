// Gives the crash handler access to the log file and its format.
#pragma once

namespace holdfast::log {

// Returns a new descriptor of the log file, or -1 if there is none besides standard error. Async-signal-safe.
int open_for_crash_report();

bool is_structured();  // log-format is json or logfmt
// Reads lines of text until their end, and writes each as a warning in the log's format. Async-signal-safe.
void copy_as_entries(int from, int to);

}  // namespace holdfast::log
