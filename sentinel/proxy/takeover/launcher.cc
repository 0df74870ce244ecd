#include "sentinel/proxy/takeover/launcher.h"

#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "sentinel/proxy/takeover/channel.h"

namespace holdfast::sentinel::proxy {

// Unlike /proc/self/exe, AT_EXECFN keeps the symbolic links that an upgrade may point elsewhere.
Launcher::Launcher(std::span<const std::string> arguments, std::string directory)
    : arguments_(arguments.begin(), arguments.end()),
      directory_(std::move(directory)),
      path_(reinterpret_cast<const char*>(::getauxval(AT_EXECFN))) {
  if (!path_.starts_with('/')) path_ = directory_ + "/" + path_;
  if (arguments_.back() != kFlag) arguments_.emplace_back(kFlag);
}

Result<pid_t> Launcher::launch(int channel) const {
  if (::access(path_.c_str(), X_OK) != 0) return fail_errno(errno, path_);
  std::vector<char*> argv;
  for (const std::string& argument : arguments_) argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);
  const auto report = make_socket_pair(SOCK_SEQPACKET);
  if (!report) return std::unexpected(report.error());

  const pid_t child = ::fork();
  if (child < 0) return fail_errno(errno, "fork");
  if (child == 0) {
    if (const pid_t grandchild = ::fork(); grandchild != 0) {
      (void)!::write(report->second.get(), &grandchild, sizeof grandchild);
      ::_exit(0);
    }
    ::dup2(channel, kChannel);
    ::fcntl(kChannel, F_SETFD, 0);
    ::closefrom(kChannel + 1);
    (void)!::chdir(directory_.c_str());  // If it is gone, absolute paths still work.
    ::execv(path_.c_str(), argv.data());
    ::_exit(127);
  }
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
  pid_t pid = -1;
  if (::read(report->first.get(), &pid, sizeof pid) <= 0 || pid <= 0) return fail("no process could be created");
  return pid;
}

}  // namespace holdfast::sentinel::proxy
