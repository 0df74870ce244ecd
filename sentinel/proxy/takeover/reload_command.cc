#include "sentinel/proxy/takeover/reload_command.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <bit>
#include <cerrno>
#include <csignal>
#include <utility>

#include "common/base/random.h"
#include "common/link/encoding.h"
#include "common/net/owned_descriptor.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr Seconds kWaitForStart{5}, kWaitForOutcome{60};

// Every local user can see the name, so a reply proves its origin with the whole token.
// Each datagram to this address has the token (a word), a status ('.' started, '+' succeeded, '-' failed) and a text.
sockaddr_un reply_address(uint64_t token) {
  sockaddr_un address{.sun_family = AF_UNIX};
  fmt::format("holdfast-reload-{}", static_cast<uint32_t>(token))
      .copy(address.sun_path + 1, sizeof address.sun_path - 1);
  return address;
}

net::OwnedDescriptor datagram_socket() {
  return net::OwnedDescriptor(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

}  // namespace

Result<std::string> request_reload(pid_t proxy) {
  const uint64_t token = system_random() | 2U;  // neither of the named requests
  const sockaddr_un address = reply_address(token);
  const net::OwnedDescriptor socket = datagram_socket();
  if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    return fail_errno(errno, "Cannot open a socket for the proxy's reply");
  }
  if (::sigqueue(proxy, SIGHUP, {.sival_ptr = std::bit_cast<void*>(token)}) != 0) {
    return fail_errno(errno, "Cannot signal the proxy");
  }
  const SystemClock clock;
  for (Instant deadline = clock.now() + kWaitForStart; clock.now() < deadline;) {
    pollfd watched{socket.get(), POLLIN, 0};
    (void)::poll(&watched, 1, 100);
    char bytes[4096];
    const ssize_t count = ::recv(socket.get(), bytes, sizeof bytes, 0);
    link::Reader reply(std::string_view(bytes, count > 0 ? static_cast<size_t>(count) : 0));
    if (reply.word() != token || reply.rest().empty()) continue;
    const auto status = static_cast<ReloadStatus>(reply.bytes(1)[0]);
    if (status == ReloadStatus::succeeded) return std::string(reply.rest());
    if (status == ReloadStatus::failed) return fail("{}", reply.rest());
    deadline = clock.now() + kWaitForOutcome;
  }
  return fail("Process {} did not respond. Check its log.", proxy);
}

void report_reload(Request request, ReloadStatus status, std::string_view text) {
  if (request == Request::reload) return;
  const sockaddr_un address = reply_address(std::to_underlying(request));
  std::string reply;
  link::put_word(reply, std::to_underlying(request));
  reply.append(1, std::to_underlying(status)).append(text);
  (void)::sendto(datagram_socket().get(), reply.data(), reply.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), sizeof address);
}

}  // namespace holdfast::sentinel::proxy
