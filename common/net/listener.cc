#include "common/net/listener.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/log/log.h"
#include "common/net/inherited_sockets.h"

namespace holdfast::net {

namespace {

constexpr int kAcceptsPerWakeup = 1000;

struct BindAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;
};

// Resolves a name to its first IPv4 address, as Redis does, or else to its first IPv6 address.
Result<BindAddress> resolve(const std::string& name, uint16_t port) {
  for (const int family : {AF_INET, AF_INET6}) {
    addrinfo hints{};
    hints.ai_family = family;
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_PASSIVE;
    addrinfo* found = nullptr;
    if (::getaddrinfo(name.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) continue;
    BindAddress result;
    std::memcpy(&result.storage, found->ai_addr, found->ai_addrlen);
    result.size = found->ai_addrlen;
    ::freeaddrinfo(found);
    return result;
  }
  return fail("invalid bind address '{}'", name);
}

Result<BindAddress> parse_address(const std::string& address, uint16_t port) {
  BindAddress result;
  in_addr v4{};
  in6_addr v6{};
  if (address == "*" || inet_pton(AF_INET, address.c_str(), &v4) == 1) {
    auto* in = reinterpret_cast<sockaddr_in*>(&result.storage);
    in->sin_family = AF_INET;
    in->sin_port = htons(port);
    in->sin_addr = v4;
    result.size = sizeof *in;
    return result;
  }
  if (address == "::*" || inet_pton(AF_INET6, address.c_str(), &v6) == 1) {
    auto* in = reinterpret_cast<sockaddr_in6*>(&result.storage);
    in->sin6_family = AF_INET6;
    in->sin6_port = htons(port);
    in->sin6_addr = v6;
    result.size = sizeof *in;
    return result;
  }
  return resolve(address, port);
}

uint64_t inode_at(const std::string& path) {  // 0 if there is no such file
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 ? status.st_ino : 0;
}

void set_address_reuse(int fd, bool reuse) {
  const int on = reuse ? 1 : 0;
  (void)::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
}

std::unexpected<Error> close_and_fail(int fd, const std::string& what) {
  const int code = errno;
  ::close(fd);
  return fail_errno(code, what);
}

}  // namespace

Result<std::unique_ptr<Listener>> Listener::tcp(boost::asio::io_context& io, const std::string& address, uint16_t port,
                                                int backlog, OnAccept on_accept, bool shared,
                                                InheritedSockets* inherited) {
  const auto where = parse_address(address, port);
  if (!where) return std::unexpected(where.error());
  OwnedDescriptor passed = inherited != nullptr ? inherited->take(&where->storage, where->size) : OwnedDescriptor();
  const bool bound = passed.is_open();
  const int fd =
      bound ? passed.release() : ::socket(where->storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const std::string what = fmt::format("{}:{}", address, port);
  if (fd < 0) return fail_errno(errno, what);
  const int on = 1;
  set_address_reuse(fd, true);
  if (shared) (void)::setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (where->storage.ss_family == AF_INET6) (void)::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  if (!bound && ::bind(fd, reinterpret_cast<const sockaddr*>(&where->storage), where->size) != 0) {
    return close_and_fail(fd, "bind: " + what);
  }
  if (::listen(fd, backlog) != 0) return close_and_fail(fd, "listen: " + what);
  return std::unique_ptr<Listener>(new Listener(io, fd, "", std::move(on_accept)));
}

Result<std::vector<std::unique_ptr<Listener>>> Listener::all(boost::asio::io_context& io,
                                                             const std::vector<std::string>& addresses, uint16_t port,
                                                             int backlog, const OnAccept& on_accept, bool shared,
                                                             InheritedSockets* inherited) {
  std::vector<std::unique_ptr<Listener>> opened;
  for (const std::string& written : addresses) {
    const bool optional = !written.empty() && written.front() == '-';
    const std::string address = optional ? written.substr(1) : written;
    auto listener = tcp(io, address, port, backlog, on_accept, shared, inherited);
    if (listener) {
      opened.push_back(std::move(*listener));
      continue;
    }
    const int code = listener.error().code;
    const bool unavailable = code == EADDRNOTAVAIL || code == EAFNOSUPPORT || code == ENOPROTOOPT;
    // "::*" written without '-' is part of the default and may be missing as well, like any '-' address.
    if (unavailable && (optional || address == "::*")) continue;
    log::warning("Warning: Could not create server TCP listening socket {}", listener.error().text);
    return std::unexpected(listener.error());
  }
  if (opened.empty()) return fail("could not listen on any address");
  return opened;
}

Result<std::unique_ptr<Listener>> Listener::unix_socket(boost::asio::io_context& io, const std::string& path,
                                                        unsigned permissions, int backlog, OnAccept on_accept,
                                                        InheritedSockets* inherited) {
  sockaddr_un address{};
  if (path.size() >= sizeof address.sun_path) return fail("unix socket path too long: {}", path);
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.data(), path.size());
  OwnedDescriptor passed = inherited != nullptr ? inherited->take(&address, sizeof address) : OwnedDescriptor();
  const bool bound = passed.is_open() && inode_at(path) != 0;
  if (!bound) (void)::unlink(path.c_str());
  const int fd = bound ? passed.release() : ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return fail_errno(errno, path);
  if (!bound && ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    return close_and_fail(fd, "bind: " + path);
  }
  if (permissions != 0) (void)::chmod(path.c_str(), permissions);
  if (::listen(fd, backlog) != 0) return close_and_fail(fd, "listen: " + path);
  std::unique_ptr<Listener> listener(new Listener(io, fd, path, std::move(on_accept)));
  listener->set_removes_file(!bound);
  return listener;
}

Listener::Listener(boost::asio::io_context& io, int fd, std::string path, OnAccept on_accept)
    : descriptor_(io.get_executor(), fd),
      retry_(io),
      path_(std::move(path)),
      inode_(inode_at(path_)),
      on_accept_(std::move(on_accept)) {
  wait();
}

Listener::~Listener() {
  if (removes_file_ && inode_ != 0 && inode_at(path_) == inode_) (void)::unlink(path_.c_str());
}

uint16_t Listener::port() const {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  const int fd = const_cast<Descriptor&>(descriptor_).native_handle();
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&storage), &size) != 0) return 0;
  if (storage.ss_family == AF_INET) return ntohs(reinterpret_cast<sockaddr_in*>(&storage)->sin_port);
  if (storage.ss_family == AF_INET6) return ntohs(reinterpret_cast<sockaddr_in6*>(&storage)->sin6_port);
  return 0;
}

void Listener::pause() {
  if (!path_.empty()) return;
  paused_ = true;
  // Linux remembers the shutdown of a socket that does not listen, and would end the input of each later connection.
  int listens = 0;
  socklen_t size = sizeof listens;
  if (::getsockopt(fd(), SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens == 0) return;
  // With SO_REUSEADDR, another process could bind the port while this socket does not listen.
  if (::shutdown(fd(), SHUT_RD) == 0) set_address_reuse(fd(), false);
}

Result<> Listener::resume(int backlog) {
  if (!paused_) return {};
  set_address_reuse(fd(), true);
  if (::listen(fd(), backlog) != 0) return fail_errno(errno, "listen");
  paused_ = false;
  if (!waits_) wait();
  return {};
}

void Listener::wait() {
  waits_ = true;
  descriptor_.async_wait(boost::asio::posix::descriptor_base::wait_read, [this](boost::system::error_code error) {
    if (error == boost::asio::error::operation_aborted) return;  // `this` is gone
    accept_all();
  });
}

void Listener::accept_all() {
  for (int i = 0; i < kAcceptsPerWakeup; ++i) {
    const int fd = ::accept4(descriptor_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
      failing_ = 0;
      on_accept_(fd);
      continue;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    if (errno == EAGAIN) break;
    if (errno == EINVAL) {  // The socket does not listen.
      paused_ = true;
      waits_ = false;
      return;
    }
    if (std::exchange(failing_, errno) != errno) {  // probably out of descriptors, which may last: log it once
      log::warning("Error accepting a client connection: {}. Retrying", std::strerror(failing_));
    }
    return retry_.start(std::chrono::milliseconds(100), [this] { wait(); });
  }
  wait();
}

}  // namespace holdfast::net
