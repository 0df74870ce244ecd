#include "sentinel/proxy/takeover/anchor.h"

#include <poll.h>
#include <sys/prctl.h>

#include <csignal>

namespace holdfast::sentinel::proxy {

void Anchor::adopt_descendants() {
  ::signal(SIGCHLD, SIG_IGN);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void Anchor::forward(Request request) { send_request(lifeline_.get(), request); }

bool Anchor::wait(int signals) {
  pollfd watched[] = {{lifeline_.get(), POLLIN, 0}, {signals, POLLIN, 0}};
  while (watched[0].revents == 0) {
    (void)::poll(watched, 2, -1);
    while (const auto request = take_request(signals)) forward(*request);
  }
  return stop_was_signalled();
}

}  // namespace holdfast::sentinel::proxy
