#include "sentinel/proxy/takeover/requests.h"

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <bit>
#include <cerrno>
#include <csignal>

#include "sentinel/proxy/takeover/channel.h"

namespace holdfast::sentinel::proxy {

namespace {

int signal_queue = -1;
pid_t queue_owner = 0;  // A forked child has the same handlers until it executes its program.
std::atomic<bool> stop_signalled = false;

// Scripts that rotate logs send SIGHUP or SIGUSR1, which must have no effect.
void queue_signal(int number, siginfo_t* info, void* /*context*/) {
  if (::getpid() != queue_owner) return;
  const int saved_errno = errno;
  if (number == SIGTERM || number == SIGINT) {
    if (stop_signalled.exchange(true)) ::_exit(1);
    send_request(signal_queue, Request::stop);
  } else if (number == SIGUSR2) {
    send_request(signal_queue, Request::reload);
  } else if (number == SIGHUP && info->si_code == SI_QUEUE && info->si_value.sival_ptr != nullptr) {
    send_request(signal_queue, std::bit_cast<Request>(info->si_value.sival_ptr));
  }
  errno = saved_errno;
}

}  // namespace

Result<int> receive_signals() {
  auto ends = make_socket_pair(SOCK_SEQPACKET);
  if (!ends) return std::unexpected(ends.error());
  signal_queue = ends->second.release();
  queue_owner = ::getpid();
  struct sigaction action{};
  action.sa_sigaction = queue_signal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  for (const int number : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2}) ::sigaction(number, &action, nullptr);
  return ends->first.release();
}

bool stop_was_signalled() { return stop_signalled; }

void send_request(int socket, Request request) { (void)::send(socket, &request, sizeof request, MSG_NOSIGNAL); }

std::optional<Request> take_request(int socket) {
  Request request = Request::stop;
  if (::recv(socket, &request, sizeof request, 0) < 0 && errno == EAGAIN) return std::nullopt;
  return request;
}

}  // namespace holdfast::sentinel::proxy
