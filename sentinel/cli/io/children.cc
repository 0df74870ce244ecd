#include "sentinel/cli/io/children.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>

#include "common/base/text.h"
#include "common/net/owned_descriptor.h"
#include "common/process/child.h"
#include "sentinel/cli/io/host.h"

namespace holdfast::sentinel::cli {

namespace {

bool become(const Account& account) {
  return ::setgroups(account.groups.size(), account.groups.data()) == 0 && ::setgid(account.group) == 0 &&
         ::setuid(account.user) == 0;
}

}  // namespace

std::optional<Account> service_account() {
  const passwd* entry = ::getpwnam(kServiceUser);
  if (entry == nullptr) return std::nullopt;
  Account account{entry->pw_uid, entry->pw_gid, std::vector<gid_t>(256)};
  int count = static_cast<int>(account.groups.size());
  const bool listed = ::getgrouplist(kServiceUser, account.group, account.groups.data(), &count) >= 0;
  account.groups.resize(listed ? count : 0);
  return account;
}

Launch launch_of(const Service& service) {
  if (service.role == Role::archive) {
    return {{programs_directory() + "/holdfast-node", "--archive", service.config_file}, service.directory};
  }
  const char* program = service.role == Role::node ? "/holdfast-node" : "/holdfast-sentinel";
  Launch launch{{programs_directory() + program, service.config_file}, service.directory};
  if (service.role == Role::proxy) launch.arguments.emplace_back("--proxy");
  return launch;
}

Result<pid_t> start_child(const Launch& launch, int output) {
  // Resolver threads may be running, so the child must not allocate memory.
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
  ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  ::dup2(output, STDOUT_FILENO);
  ::dup2(output, STDERR_FILENO);
  ::closefrom(STDERR_FILENO + 1);
  if ((!launch.account || become(*launch.account)) &&
      (launch.directory.empty() || ::chdir(launch.directory.c_str()) == 0)) {
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    ::execvpe(arguments[0], arguments.data(), variables.data());
  }
  (void)!::write(STDERR_FILENO, failure.data(), failure.size());
  ::_exit(127);
}

Finished run_child(const Launch& launch) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return {false, fail_errno(errno, "Cannot make a pipe").error().text};
  const net::OwnedDescriptor reader(ends[0]);
  const auto child = start_child(launch, ends[1]);
  ::close(ends[1]);
  if (!child) return {false, child.error().text};
  Finished finished;
  std::array<char, 4096> block{};
  for (ssize_t size = 0; (size = ::read(reader.get(), block.data(), block.size())) != 0;) {
    if (size < 0 && errno != EINTR) break;
    if (size > 0) finished.output.append(block.data(), size);
  }
  finished.succeeded = process::wait_for_child(*child) == 0;
  return finished;
}

std::vector<std::string> unit_environment(const Service& service) {
  const Finished shown = run_child({{"systemctl", "show", "--value", "--property=Environment", service.unit}});
  std::vector<std::string> variables;
  if (shown.succeeded) variables = config::split_line(trim(shown.output)).value_or(config::Words());
  for (const std::string_view usual :
       {"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/var/lib/holdfast"}) {
    const auto sets_it = [&](const std::string& one) { return one.starts_with(usual.substr(0, usual.find('=') + 1)); };
    if (std::ranges::none_of(variables, sets_it)) variables.emplace_back(usual);
  }
  return variables;
}

Finished check_service(const Service& service) {
  Launch launch = launch_of(service);
  launch.arguments.emplace_back("--check-config");
  launch.own_options = !service.unit.empty();
  if (!service.unit.empty() && ::geteuid() == 0) launch.account = service_account();
  // With the credentials in root's variables, the trial upload could succeed although the service's uploads fail.
  if (!service.unit.empty() && service.role == Role::archive) launch.environment = unit_environment(service);
  return run_child(launch);
}

}  // namespace holdfast::sentinel::cli
