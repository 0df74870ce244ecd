#include "common/process/launch.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>

namespace holdfast::process {

namespace {

bool become(const Account& account) {
  return ::setgroups(account.groups.size(), account.groups.data()) == 0 && ::setgid(account.group) == 0 &&
         ::setuid(account.user) == 0;
}

}  // namespace

Result<pid_t> start_child(const Launch& launch, const std::array<int, 3>& streams) {
  // Other threads may be running, so the child must not allocate memory.
  std::vector<char*> arguments, variables;
  for (const std::string& argument : launch.arguments) arguments.push_back(const_cast<char*>(argument.c_str()));
  arguments.push_back(nullptr);
  if (launch.environment) {
    for (const std::string& variable : *launch.environment) variables.push_back(const_cast<char*>(variable.c_str()));
  }
  for (char** entry = environ; !launch.environment && *entry != nullptr; ++entry) {
    if (!launch.own_options || !std::string_view(*entry).starts_with("HOLDFAST_")) variables.push_back(*entry);
  }
  variables.push_back(nullptr);
  const std::string failure = fmt::format("Cannot run {}{}.\n", launch.arguments.front(),
                                          launch.directory.empty() ? "" : " in " + launch.directory);
  const pid_t child = ::fork();
  if (child < 0) return fail_errno(errno, "Cannot start a process");
  if (child > 0) return child;
  ::setsid();
  (void)std::signal(SIGPIPE, SIG_DFL);
  for (int target = 0; const int stream : streams) {
    ::dup2(stream == kNoStream ? ::open("/dev/null", O_RDWR | O_CLOEXEC) : stream, target++);
  }
  ::closefrom(STDERR_FILENO + 1);
  if ((!launch.account || become(*launch.account)) &&
      (launch.directory.empty() || ::chdir(launch.directory.c_str()) == 0)) {
    ::prctl(PR_SET_PDEATHSIG, launch.last_signal);
    ::execvpe(arguments[0], arguments.data(), variables.data());
  }
  (void)!::write(STDERR_FILENO, failure.data(), failure.size());
  ::_exit(kCannotExecute);
}

}  // namespace holdfast::process
