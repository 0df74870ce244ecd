// Starts and prepares background threads.
#pragma once

#include <functional>
#include <thread>

#include "common/base/result.h"

namespace holdfast::process {

// Starts a thread that runs `body`. If the system refuses, the error names the limits that apply.
Result<std::thread> start_thread(std::function<void()> body);

// Sets the calling thread's name in top and gdb: up to 15 characters.
void name_thread(const char* name);

// Returns whether a thread of this process has or wants a processor. False if it sleeps, as for a disk, or if the system
// does not tell. `thread` is what gettid() has returned there.
bool is_runnable(int thread);

// Takes the calling thread out of the process's table of open files, for threads that need no files or sockets. While
// threads share that table, each system call on a socket costs the executor two more atomic operations (2 % of a
// request's time). Afterwards the thread may use only standard input, output and error, and the descriptor `kept`. It
// also blocks all signals except those for its own faults, because a signal handler could not notify other threads from
// here.
// Returns false if the kernel is too old: the table then stays shared, which costs time and nothing else.
bool leave_open_files(int kept = -1);

// Lowers the calling thread's priority below the executor's, but not to SCHED_IDLE: a killed process remains until its last
// thread has had CPU time to exit. On a busy machine it would remain for seconds, and restart that much later.
void step_back();

}  // namespace holdfast::process
