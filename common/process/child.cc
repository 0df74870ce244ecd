#include "common/process/child.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

namespace holdfast::process {

namespace {

// The kernel gives orphans to the main thread, and __WNOTHREAD leaves the children of other threads alone.
void reap_on_main_thread(int number) {
  const int saved = errno;
  if (::gettid() != ::getpid()) {
    ::tgkill(::getpid(), ::getpid(), number);
  } else {
    while (::waitpid(-1, nullptr, WNOHANG | __WNOTHREAD) > 0) {
    }
  }
  errno = saved;
}

}  // namespace

void keep_exit_statuses() {
  ::signal(SIGCHLD, SIG_DFL);
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGCHLD);
  (void)::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

void reap_orphans() {
  ::signal(SIGCHLD, reap_on_main_thread);
  reap_on_main_thread(SIGCHLD);
}

Result<int> wait_for_child(pid_t child) {
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return fail_errno(errno, "The exit status of a child process is unknown");
  }
  return status;
}

}  // namespace holdfast::process
