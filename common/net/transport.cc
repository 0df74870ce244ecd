#include "common/net/transport.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/net/socket_calls.h"

namespace holdfast::net {

namespace {

Transfer refusal(IoStatus wanted) {
  return {.status = errno == EAGAIN || errno == EWOULDBLOCK ? wanted : IoStatus::failed};
}

Transfer sent(ssize_t count) {
  return count >= 0 ? Transfer{.count = static_cast<size_t>(count)} : refusal(IoStatus::wants_write);
}

}  // namespace

Transport::~Transport() {
  if (owns_fd_) ::close(fd_);
}

std::string Transport::problem() const { return std::strerror(errno); }

Transfer Transport::write_pieces(std::span<iovec> pieces) {
  const iovec& first = pieces.front();
  return write_some({static_cast<const char*>(first.iov_base), first.iov_len});
}

// A read that does not fill `to` has emptied the socket.
Transfer SocketTransport::read_some(std::span<char> to) {
  const ssize_t got = receive_bytes(fd(), to.data(), to.size());
  if (got < 0) return refusal(IoStatus::wants_read);
  if (got == 0) return {.status = IoStatus::ended};
  const auto count = static_cast<size_t>(got);
  return {count, count < to.size() ? IoStatus::drained : IoStatus::done};
}

Transfer SocketTransport::write_some(std::string_view bytes) {
  return sent(send_bytes(fd(), bytes.data(), bytes.size()));
}

Transfer SocketTransport::write_pieces(std::span<iovec> pieces) { return sent(send_pieces(fd(), pieces)); }

IoStatus SocketTransport::shutdown() { return ::shutdown(fd(), SHUT_WR) == 0 ? IoStatus::done : IoStatus::failed; }

}  // namespace holdfast::net
