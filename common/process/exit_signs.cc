#include "common/process/exit_signs.h"

#include <fcntl.h>

#include <cstdlib>
#include <mutex>
#include <set>
#include <utility>

#include "common/process/process.h"

namespace holdfast::process {

namespace {

struct KeptSockets {
  std::mutex mutex;
  std::set<int> descriptors;
};

KeptSockets& kept_sockets() {
  static auto& kept = *new KeptSockets;  // It is never destroyed, because threads may outlive main().
  return kept;
}

}  // namespace

void stay_connected_until_exit(int socket) {
  // The kernel closes the duplicate when the process exits.
  if (::fcntl(socket, F_DUPFD_CLOEXEC, 0) < 0) return;
  const std::lock_guard lock(kept_sockets().mutex);
  kept_sockets().descriptors.insert(socket);
}

bool stays_connected(int socket) {
  const std::lock_guard lock(kept_sockets().mutex);
  return kept_sockets().descriptors.contains(socket);
}

void remove_pid_file_at_exit(std::string path) {
  static std::string pid_file;
  pid_file = std::move(path);
  (void)std::atexit([] { remove_pid_file(pid_file); });
}

}  // namespace holdfast::process
