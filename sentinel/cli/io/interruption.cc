#include "sentinel/cli/io/interruption.h"

#include <poll.h>

#include <cerrno>
#include <csignal>

namespace holdfast::sentinel::cli {

namespace {

std::atomic<bool> was_interrupted = false;

}  // namespace

void catch_interruptions() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    if (number == SIGHUP && action.sa_handler == SIG_IGN) continue;  // under nohup
    action = {};
    action.sa_handler = [](int) { was_interrupted = true; };
    ::sigaction(number, &action, nullptr);
  }
}

const std::atomic<bool>& interruption_flag() { return was_interrupted; }

Result<> check_interruption() {
  if (was_interrupted) return std::unexpected(Error{"The command was interrupted.", EINTR});
  return {};
}

Result<> pause_for(Millis time) {
  if (!was_interrupted) ::poll(nullptr, 0, static_cast<int>(time.count()));
  return check_interruption();
}

}  // namespace holdfast::sentinel::cli
