#include "common/process/helper_thread.h"

#include <linux/close_range.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <string>
#include <system_error>

#include "common/base/optional_calls.h"
#include "common/fs/file_system.h"
#include "common/process/control_groups.h"

namespace holdfast::process {

namespace {

// Returns the pids.max of the nearest control group that has one, from this process's own upwards. In a container, only
// the groups visible there count.
std::string group_limit() {
  PosixFileSystem fs;
  for (const std::string& group : control_groups(fs, "pids")) {
    std::ifstream file(group + "/pids.max");
    std::string limit;
    if (std::getline(file, limit) && limit != "max") return limit;
  }
  return "";
}

std::string thread_limits() {
  std::string text;
  rlimit processes{};
  if (::getrlimit(RLIMIT_NPROC, &processes) == 0 && processes.rlim_cur != RLIM_INFINITY) {
    text = fmt::format("ulimit -u is {}", processes.rlim_cur);
  }
  if (const std::string limit = group_limit(); !limit.empty()) {
    text += fmt::format("{}pids.max of the control group is {}", text.empty() ? "" : ", ", limit);
  }
  return text.empty() ? text : " (" + text + ")";
}

}  // namespace

Result<std::thread> start_thread(std::function<void()> body) {
  try {
    return std::thread(std::move(body));
  } catch (const std::system_error& error) {
    const int code = error.code().value();
    return std::unexpected(
        Error{fmt::format("cannot start a thread{}: {}", thread_limits(), std::strerror(code)), code});
  }
}

void name_thread(const char* name) { (void)::pthread_setname_np(::pthread_self(), name); }

// The format is "pid (name) state ..." (proc(5)). Our thread names contain no parentheses.
bool is_runnable(int thread) {
  std::ifstream file("/proc/self/task/" + std::to_string(thread) + "/stat");
  std::string text;
  std::getline(file, text);
  return text.find(") R ") != std::string::npos;
}

bool leave_open_files(int kept) {
  constexpr int kFirst = 3;
  sigset_t signals;
  ::sigfillset(&signals);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT}) ::sigdelset(&signals, fault);
  (void)::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  if (!may_call(OptionalCall::close_range)) return false;
  // Closes the rest only in a table of the thread's own.
  if (::close_range(static_cast<unsigned>(std::max(kept + 1, kFirst)), ~0U, CLOSE_RANGE_UNSHARE) != 0) return false;
  if (kept > kFirst) (void)::close_range(kFirst, static_cast<unsigned>(kept - 1), 0);
  return true;
}

void step_back() {
  constexpr int kNice = 10;
  const sched_param none{};
  if (may_call(OptionalCall::sched_setscheduler)) (void)::sched_setscheduler(0, SCHED_BATCH, &none);
  if (may_call(OptionalCall::setpriority)) (void)::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kNice);
}

}  // namespace holdfast::process
