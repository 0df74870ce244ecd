#include "common/process/child.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace holdfast::process {
namespace {

Result<int> status_of_child_that_exits_with(int code) {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(code);
  return wait_for_child(child);
}

TEST(Child, AStatusThatTheKernelHasDiscardedIsNotASuccess) {
  (void)std::signal(SIGCHLD, SIG_IGN);
  EXPECT_FALSE(status_of_child_that_exits_with(0).has_value());
  keep_exit_statuses();
  EXPECT_EQ(status_of_child_that_exits_with(7).value_or(0), W_EXITCODE(7, 0));
}

}  // namespace
}  // namespace holdfast::process
