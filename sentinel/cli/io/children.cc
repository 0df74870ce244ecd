#include "sentinel/cli/io/children.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "common/base/text.h"
#include "common/net/owned_descriptor.h"
#include "common/process/child.h"
#include "sentinel/cli/io/host.h"

namespace holdfast::sentinel::cli {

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

Finished run_child(const Launch& launch) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return {false, fail_errno(errno, "Cannot make a pipe").error().text};
  const net::OwnedDescriptor reader(ends[0]);
  const auto child = process::start_child(launch, {process::kNoStream, ends[1], ends[1]});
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
