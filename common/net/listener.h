// Accepts connections on TCP addresses or a unix socket and passes each accepted descriptor (non-blocking,
// close-on-exec) to a callback, which owns it from then on. Retries after 100 ms when accepting fails, as it does when
// the process is out of descriptors. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/net/socket.h"
#include "common/net/timer.h"

namespace holdfast::net {

class InheritedSockets;

class Listener {
 public:
  using OnAccept = std::function<void(int fd)>;

  // `address` is a numeric IPv4 or IPv6 address, a name (resolving it blocks), "*" (any IPv4) or "::*" (any IPv6). If
  // the machine lacks the address, Error::code is EADDRNOTAVAIL or EAFNOSUPPORT: an address written with '-' may be
  // missing. `shared`: other processes of this user may listen on the same port, and get some of the connections.
  static Result<std::unique_ptr<Listener>> tcp(boost::asio::io_context& io, const std::string& address, uint16_t port,
                                               int backlog, OnAccept on_accept, bool shared = false,
                                               InheritedSockets* inherited = nullptr);
  // Listens on all of these addresses at one port. One that the machine lacks is left out if it is written with '-', or is
  // "::*". Fails if nothing is left, or with the first error, which is logged.
  static Result<std::vector<std::unique_ptr<Listener>>> all(boost::asio::io_context& io,
                                                            const std::vector<std::string>& addresses, uint16_t port,
                                                            int backlog, const OnAccept& on_accept, bool shared = false,
                                                            InheritedSockets* inherited = nullptr);
  // Replaces an existing socket file. `permissions` 0 keeps those that the umask gives. The destructor removes the
  // file, unless the socket is inherited or another process has replaced the file.
  static Result<std::unique_ptr<Listener>> unix_socket(boost::asio::io_context& io, const std::string& path,
                                                       unsigned permissions, int backlog, OnAccept on_accept,
                                                       InheritedSockets* inherited = nullptr);
  ~Listener();

  void accept_all();      // accepts the connections that are waiting now, as before the listener is closed
  uint16_t port() const;  // the port that it is bound to
  // Makes the kernel refuse connections, but keeps the port. It has no effect on a unix socket, which could not listen again.
  void pause();
  // Listens again if this process, or another one that shares the socket, has paused it.
  Result<> resume(int backlog);
  int fd() { return descriptor_.native_handle(); }
  void set_removes_file(bool removes) { removes_file_ = removes; }  // for a socket that passes between processes

 private:
  Listener(boost::asio::io_context& io, int fd, std::string path, OnAccept on_accept);
  void wait();

  using Descriptor = boost::asio::posix::basic_stream_descriptor<Executor>;
  Descriptor descriptor_;
  Timer retry_;
  int failing_ = 0;  // errno of the last accept that failed, until one succeeds
  const std::string path_;
  const uint64_t inode_;  // of that file
  bool removes_file_ = true;
  bool paused_ = false;
  bool waits_ = false;  // for a connection, or for the next retry
  const OnAccept on_accept_;
};

}  // namespace holdfast::net
