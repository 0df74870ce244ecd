#include "common/net/socket.h"

#include <arpa/inet.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>

#include "common/log/log.h"

namespace holdfast::net {

namespace {

union Address {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
  sockaddr_un local;
  sockaddr_storage storage;
};

std::string name_of(const Address& address) {
  char text[INET6_ADDRSTRLEN];
  switch (address.any.sa_family) {
    case AF_INET:
      inet_ntop(AF_INET, &address.v4.sin_addr, text, sizeof text);
      return fmt::format("{}:{}", text, ntohs(address.v4.sin_port));
    case AF_INET6:
      inet_ntop(AF_INET6, &address.v6.sin6_addr, text, sizeof text);
      return fmt::format("[{}]:{}", text, ntohs(address.v6.sin6_port));
    case AF_UNIX:
      return fmt::format("{}:0", address.local.sun_path[0] != '\0' ? address.local.sun_path : "");
    default:
      return "?:0";
  }
}

}  // namespace

std::string peer_name(int fd) {
  Address address{};
  socklen_t size = sizeof address;
  if (::getpeername(fd, &address.any, &size) != 0) return "?:0";
  // The client's end of a unix socket has no name. Redis shows the socket's path, which is the name of our end.
  return address.any.sa_family == AF_UNIX ? local_name(fd) : name_of(address);
}

std::string local_name(int fd) {
  Address address{};
  socklen_t size = sizeof address;
  if (::getsockname(fd, &address.any, &size) != 0) return "?:0";
  return name_of(address);
}

bool peer_is_loopback(int fd) {
  Address address{};
  socklen_t size = sizeof address;
  if (::getpeername(fd, &address.any, &size) != 0) return false;
  switch (address.any.sa_family) {
    case AF_UNIX:
      return true;
    case AF_INET:
      return (ntohl(address.v4.sin_addr.s_addr) >> 24) == 127;
    case AF_INET6:
      return IN6_IS_ADDR_LOOPBACK(&address.v6.sin6_addr) ||
             (IN6_IS_ADDR_V4MAPPED(&address.v6.sin6_addr) && address.v6.sin6_addr.s6_addr[12] == 127);
    default:
      return false;
  }
}

bool peer_has_closed(int fd) {
  pollfd socket{.fd = fd, .events = POLLRDHUP, .revents = 0};
  return ::poll(&socket, 1, 0) > 0;
}

void bind_source(int fd, const std::string& address) {
  Address source{};
  socklen_t size = 0;
  if (::inet_pton(AF_INET, address.c_str(), &source.v4.sin_addr) == 1) {
    source.v4.sin_family = AF_INET;
    size = sizeof source.v4;
  } else if (::inet_pton(AF_INET6, address.c_str(), &source.v6.sin6_addr) == 1) {
    source.v6.sin6_family = AF_INET6;
    size = sizeof source.v6;
  }
  static std::atomic<int> failing{0};  // errno of the last attempt; 0: it succeeded
  const int error = size == 0 ? EINVAL : ::bind(fd, &source.any, size) == 0 ? 0 : errno;
  if (failing.exchange(error) == error || error == 0) return;
  log::warning("Cannot connect from bind-source-addr {}: {}. Using the system's default source address instead",
               address, std::strerror(error));
}

void set_no_delay(int fd, bool enabled) {
  const int value = enabled ? 1 : 0;
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &value, sizeof value);
}

void set_keepalive(int fd, int seconds) {
  const int on = seconds > 0 ? 1 : 0;
  (void)::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  if (on == 0) return;
  const int interval = std::max(1, seconds / 3), count = 3;
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof seconds);
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count);
}

void limit_unsent_bytes(int fd, int bytes) {
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

void limit_buffers(int fd, std::optional<int> bytes) {
  constexpr int kLeastReceiveBuffer = 128 * 1024;  // the kernel's default, below which loopback's large segments stall
  limit_unsent_bytes(fd, bytes.value_or(0));
  const int unlocked = 0;
  if (!bytes) return (void)::setsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &unlocked, sizeof unlocked);
  // The kernel doubles this size for its overhead, and no longer widens the window by itself.
  const int window = std::max(*bytes, kLeastReceiveBuffer) / 2;
  (void)::setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &window, sizeof window);
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, &window, sizeof window);
}

size_t buffered_bytes(int fd) {
  std::array<uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof memory;
  (void)::getsockopt(fd, SOL_SOCKET, SO_MEMINFO, memory.data(), &size);
  return size_t{memory[SK_MEMINFO_RMEM_ALLOC]} + memory[SK_MEMINFO_WMEM_QUEUED] + memory[SK_MEMINFO_FWD_ALLOC];
}

void reset_connection(int fd) {
  const sockaddr nobody{.sa_family = AF_UNSPEC, .sa_data = {}};
  (void)::connect(fd, &nobody, sizeof nobody);
}

size_t unread_bytes(int fd) {
  int bytes = 0;
  return ::ioctl(fd, FIONREAD, &bytes) == 0 ? static_cast<size_t>(bytes) : 0;
}

void make_disposable(int fd) {
  const linger reset{.l_onoff = 1, .l_linger = 0};
  (void)::setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

bool host_is_silent(int fd, Millis patience) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  // The reply to a single probe may still be on its way.
  const bool owes = info.tcpi_retransmits > 0 || info.tcpi_probes > 1;
  return owes && Millis(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv)) >= patience;
}

bool HostWatch::has_vanished(int fd, Seconds patience, Instant now) {
  if (patience == Seconds(0) || now - checked_at_ < Millis(patience) / 8) return false;
  checked_at_ = now;
  return host_is_silent(fd, patience);
}

std::optional<Nanos> silence_of(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_retransmits > 0) return std::nullopt;
  return Millis(info.tcpi_last_data_recv);
}

}  // namespace holdfast::net
