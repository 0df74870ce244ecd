// The socket type of every client connection, TCP or unix, on a concrete executor (no type erasure on the request
// path), and functions that configure and query sockets. Executor thread only.
#pragma once

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/time/clock.h"

namespace holdfast::net {

// The concurrency hint for the io_context of a server's clients: one thread runs it and uses its objects, others only
// post.
inline constexpr int kOneThread = BOOST_ASIO_CONCURRENCY_HINT_UNSAFE_IO;
using Executor = boost::asio::io_context::executor_type;
using Socket = boost::asio::basic_stream_socket<boost::asio::generic::stream_protocol, Executor>;

// Return the address of either end of a connected socket as "host:port" ("[v6]:port"), or the path with ":0" for a unix
// socket.
std::string peer_name(int fd);
std::string local_name(int fd);
bool peer_is_loopback(int fd);  // 127.0.0.0/8, ::1, or a unix socket
bool peer_has_closed(int fd);   // even if some of its input is still unread
size_t unread_bytes(int fd);

// Makes a socket connect from this local address (bind-source-addr). If that fails, the system chooses the address, and
// the log reports the failure once for as long as it lasts.
void bind_source(int fd, const std::string& address);

void set_no_delay(int fd, bool enabled);
// Sends keepalive probes after `seconds` of silence: three, within as long again. 0 switches them off.
void set_keepalive(int fd, int seconds);
// Makes the socket refuse more output while this many bytes wait to be sent for the first time.
void limit_unsent_bytes(int fd, int bytes);
// Limits a TCP socket's unsent and unread bytes to about this many each, or returns it to the kernel's automatic sizes.
void limit_buffers(int fd, std::optional<int> bytes);
// Returns the memory that the kernel holds for a socket's input and output.
size_t buffered_bytes(int fd);
// Resets a TCP connection and frees its buffers immediately, which closing it would not do. The descriptor stays open.
void reset_connection(int fd);
// Makes closing the connection send a reset. That discards unsent data and leaves no TIME_WAIT state, which would use up
// local ports.
void make_disposable(int fd);
// Returns whether the peer's host has been silent for this long although it owes an acknowledgement. Unlike
// TCP_USER_TIMEOUT, this tolerates a process that does not read, because its host still acknowledges the window probes.
bool host_is_silent(int fd, Millis patience);

// Notices that a peer's host has vanished. Keepalive does that only while no data is unacknowledged, and the kernel
// retransmits for about 15 minutes.
class HostWatch {
 public:
  static Seconds keepalive_patience(Seconds keepalive) { return 2 * keepalive; }  // as long as set_keepalive() waits
  // Call it regularly. It asks the kernel only a few times within `patience`, and never if that is zero.
  bool has_vanished(int fd, Seconds patience, Instant now);

 private:
  Instant checked_at_{};
};

// Returns how long ago the last bytes from a TCP peer arrived at this machine, read or not. Returns nothing if this is
// not a TCP socket, or if the peer does not acknowledge what is sent to it and so may not hear us.
std::optional<Nanos> silence_of(int fd);

}  // namespace holdfast::net
