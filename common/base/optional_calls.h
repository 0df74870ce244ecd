// System calls that the servers can do without. A seccomp filter may kill the process for a forbidden call instead of
// returning an error, as systemd's SystemCallFilter does by default, so check may_call() before each of them.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace holdfast {

enum class OptionalCall : uint8_t {
  sched_setscheduler,
  setpriority,
  sched_setaffinity,
  fchown,
  io_uring_setup,
  close_range
};

// If the process has a filter, tries each call in a child process, and returns the names of those to avoid. Call it at
// startup, while the process is small and has one thread.
std::vector<std::string_view> probe_optional_calls();

// Returns whether the process survives this call, which may still fail. Any thread.
bool may_call(OptionalCall call);

}  // namespace holdfast
