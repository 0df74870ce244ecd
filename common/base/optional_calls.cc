#include "common/base/optional_calls.h"

#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace holdfast {

namespace {

struct ProbedCall {
  OptionalCall call;
  long number;
  std::string_view name;
};

constexpr ProbedCall kProbedCalls[] = {
    {OptionalCall::sched_setscheduler, SYS_sched_setscheduler, "sched_setscheduler"},
    {OptionalCall::setpriority, SYS_setpriority, "setpriority"},
    {OptionalCall::sched_setaffinity, SYS_sched_setaffinity, "sched_setaffinity"},
    {OptionalCall::fchown, SYS_fchown, "fchown"},
    {OptionalCall::io_uring_setup, SYS_io_uring_setup, "io_uring_setup"},
    {OptionalCall::close_range, SYS_close_range, "close_range"},
};

std::atomic<unsigned> avoided_calls{0};

unsigned bit_of_call(OptionalCall call) { return 1U << static_cast<unsigned>(call); }

bool child_survives(long number) {
  // Unlike fork(), this sends no SIGCHLD, so the child's status is available even if that signal is ignored.
  const auto child = static_cast<pid_t>(::syscall(SYS_clone, 0L, 0L, 0L, 0L, 0L));
  if (child < 0) return false;
  if (child == 0) {
    ::syscall(SYS_prctl, PR_SET_DUMPABLE, 0L, 0L, 0L, 0L);  // no core file
    ::syscall(number, -1L, -1L, -1L);                       // invalid arguments, so that an allowed call has no effect
    ::syscall(SYS_exit_group, 0L);
  }
  int status = 0;
  while (::waitpid(child, &status, __WALL) < 0) {
    if (errno != EINTR) return false;
  }
  return WIFEXITED(status);
}

}  // namespace

std::vector<std::string_view> probe_optional_calls() {
  std::vector<std::string_view> names;
  if (::prctl(PR_GET_SECCOMP, 0L, 0L, 0L, 0L) != SECCOMP_MODE_FILTER) return names;
  for (const ProbedCall& probed : kProbedCalls) {
    if (child_survives(probed.number)) continue;
    avoided_calls |= bit_of_call(probed.call);
    names.push_back(probed.name);
  }
  return names;
}

bool may_call(OptionalCall call) { return (avoided_calls & bit_of_call(call)) == 0; }

}  // namespace holdfast
