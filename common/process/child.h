// Learns how child processes have ended, wherever this process runs.
//
// While SIGCHLD is ignored, the kernel discards every exit status, so a program that needs one must never ignore it.
#pragma once

#include <sys/types.h>

#include "common/base/result.h"

namespace holdfast::process {

// Call this first in main(), because a parent that ignores or blocks SIGCHLD passes that on.
void keep_exit_statuses();

// In PID 1, this reaps the orphans of the container from now on, and with them all children of the main thread. The
// children of other threads keep their statuses. A part that needs those of the main thread's children replaces the
// handler of SIGCHLD, and must then reap the orphans too, as ScriptRunner does.
void reap_orphans();

// Waits for the child, and returns its status as waitpid(2) gives it. Fails if that status is unknown.
Result<int> wait_for_child(pid_t child);

}  // namespace holdfast::process
