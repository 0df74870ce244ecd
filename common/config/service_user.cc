#include "common/config/service_user.h"

#include <grp.h>
#include <pwd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

namespace holdfast::config {

namespace {

// Asks the kernel in a child process, so that ACLs and the directories on the path count too.
bool is_denied_to(const passwd& user, const std::string& path) {
  std::vector<gid_t> groups(256);
  int count = static_cast<int>(groups.size());
  if (::getgrouplist(user.pw_name, user.pw_gid, groups.data(), &count) < 0) return false;
  const pid_t child = ::fork();
  if (child == 0) {
    const bool is_user =
        ::setgroups(count, groups.data()) == 0 && ::setgid(user.pw_gid) == 0 && ::setuid(user.pw_uid) == 0;
    ::_exit(is_user && ::access(path.c_str(), R_OK) != 0 && errno == EACCES ? 1 : 0);
  }
  int status = 0;
  return child > 0 && ::waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == 1;
}

}  // namespace

std::vector<LateMistake> unreadable_by_service(const std::string& config_file, const Registry& registry) {
  if (::geteuid() != 0 || !config_file.starts_with("/etc/holdfast/") || ::access("/run/systemd/system", F_OK) != 0)
    return {};
  const passwd* user = ::getpwnam("holdfast");
  if (user == nullptr) return {};
  std::vector<LateMistake> mistakes;
  const auto check = [&](std::vector<std::string> options, const std::string& path) {
    if (::access(path.c_str(), R_OK) != 0 || !is_denied_to(*user, path)) return;
    mistakes.push_back(
        {std::move(options),
         fmt::format("The service runs as the user holdfast, which cannot read {0}. Run 'chown holdfast: {0}', "
                     "and check the directories above it",
                     path)});
  };
  check({}, config_file);
  for (const char* name : {"requirepass-file", "masterauth-file", "sentinel-pass-file", "site-password-file",
                           "http-password-file", "aclfile", "tls-cert-file", "tls-key-file", "tls-ca-cert-file",
                           "tls-client-cert-file", "tls-client-key-file"}) {
    const Option* option = registry.find(name);
    if (option != nullptr && !option->is_default()) check({name}, option->get());
  }
  return mistakes;
}

}  // namespace holdfast::config
