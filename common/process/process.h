// Process management for both binaries: running in the background, the pid file, the limit of open files, and notifying
// systemd.
//
// Call these functions from the main thread, at start and at the end. Errors carry the errno.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace holdfast::process {

// `daemonize yes`: forks, leaves the terminal and redirects the standard streams to /dev/null. Call it before creating
// any thread. The original process exits with 0 once the server has called report_listening(), and fails if the server
// ends before that.
Result<> daemonize();
// Call this when clients can connect. It does nothing in the foreground.
void report_listening();

// The `supervised` option: looks for the supervisor that is `wanted` ("no", "systemd", "upstart" or "auto"). As in
// Redis, systemd is recognized by NOTIFY_SOCKET and upstart by UPSTART_JOB. Returns "systemd", "upstart" or "no". A
// supervised process must stay in the foreground whatever `daemonize` says, because the supervisor would take the
// parent's exit for the end of the service. Notifies upstart at once, by stopping (SIGSTOP) until upstart lets the
// process continue.
std::string_view find_supervisor(std::string_view wanted);
// Returns the result of find_supervisor(); "no" before that call.
std::string_view supervisor();

// Writes the pid file. As in Redis, a failure is reported but is not fatal.
Result<> write_pid_file(const std::string& path);
// Removes the pid file at the end, but only if it names this process: the file may belong to another one.
void remove_pid_file(const std::string& path);

// Raises the limit of open files so that `clients` fit beside the 32 files that the server itself needs and
// `other_files`. Returns how many clients fit: fewer than `clients` if the limit cannot be raised, which is logged in
// Redis's words. Exits if there is no room for any client.
uint32_t fit_open_files(uint32_t clients, uint32_t other_files = 0);

// Sends a state to systemd ("READY=1", "STATUS=...", "STOPPING=1"). Does nothing without NOTIFY_SOCKET.
void notify_systemd(std::string_view state);

// Asks systemd to wait five more minutes, from now, for a long start or stop. Call it from the main thread whenever
// there is progress; it sends one message every five seconds at most.
void ask_for_time();

// Logs a warning if this is a development build, so that it is not deployed or benchmarked by mistake.
void warn_of_development_build();

// Ignores SIGPIPE and SIGHUP. A crash prints its location and the build, then ends the process by the signal.
void set_up_signals();

std::string executable_path();    // "" if it is unknown
std::string current_directory();  // "." if it is unknown
// Enters the directory of the `dir` option, and makes that path absolute. The error is Redis's message.
Result<> change_directory(std::string& directory);

// Replaces this process by the program `name` in the folder of this executable, with the arguments `argv` except
// argv[0]. Returns only on failure.
Error execute_beside(const std::string& name, int argc, char** argv);

}  // namespace holdfast::process
