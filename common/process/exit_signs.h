// Scripts start the next server as soon as `redis-cli shutdown` returns or the pid file disappears. These functions
// delay both signs until main() has returned, when this process has released its files, locks and ports.
#pragma once

#include <string>

namespace holdfast::process {

// Keeps a socket connected after its owner has closed it. The event loop must not run again.
void stay_connected_until_exit(int socket);
// Returns whether the owner must close this socket without telling the peer. Any thread may ask.
bool stays_connected(int socket);
void remove_pid_file_at_exit(std::string path);

}  // namespace holdfast::process
