// How the bytes of a connected socket travel: as they are (SocketTransport), or encrypted. Never waits.
//
// What an encrypted connection needs of its users, so that they work with either:
// - Its handshake happens within the first reads and writes. So a read may have to wait until the socket takes bytes, and
//   a write until some have come: the status says for what. Stream waits for it; its users see only "later".
// - Bytes that were received and decrypted already raise no event: a read is over when it says `drained`, or has to wait.
// - A write that had to wait is repeated with the same bytes at its beginning, wherever they lie by then.
// - It writes one piece at a time: write_pieces may take only a part of what a socket would take at once.
//
// Any thread, one at a time.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace holdfast::net {

enum class IoStatus : uint8_t {
  done,         // bytes have moved; after a read there may be more at once
  drained,      // of a read: bytes have moved, nothing is left, and new ones raise an event
  wants_read,   // no bytes have moved: retry when the socket has bytes
  wants_write,  // no bytes have moved: retry when the socket accepts bytes
  ended,        // of a read: the peer sends no more
  failed,       // the connection is lost; errno says why
};

struct Transfer {
  size_t count = 0;  // bytes moved
  IoStatus status = IoStatus::done;
  bool must_wait() const { return status == IoStatus::wants_read || status == IoStatus::wants_write; }
  bool is_over() const { return status >= IoStatus::ended; }  // ended or failed
};

class PeerCertificate;
class SharedTransport;

class Transport {
 public:
  // Takes over the connected `fd`, which must not block.
  explicit Transport(int fd) : Transport(fd, true) {}
  virtual ~Transport();  // closes the socket, at once
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  int fd() const { return fd_; }

  virtual Transfer read_some(std::span<char> to) = 0;
  virtual Transfer write_some(std::string_view bytes) = 0;
  // Writes the pieces in order, as many bytes as are accepted. Requires at least one piece.
  virtual Transfer write_pieces(std::span<iovec> pieces);
  virtual bool encrypted() const { return false; }
  // Returns null unless the peer has presented a valid certificate.
  virtual std::shared_ptr<const PeerCertificate> peer_certificate() const { return nullptr; }
  // Returns whether sending to fd() has the same effect as write_some().
  virtual bool is_plain() const { return false; }
  // Returns why the call before this one failed, in words.
  virtual std::string problem() const;
  // Returns how many bytes a read would return without reading from the socket.
  virtual size_t pending() const { return 0; }
  // Tells the peer that no more bytes will come; reading remains possible. Repeat the call while it has to wait.
  virtual IoStatus shutdown() = 0;
  // Frees memory that a silent connection does not need. To be called now and then.
  virtual void free_buffers() {}
  // Returns roughly how much memory the connection holds for itself.
  virtual size_t memory_bytes() const { return 0; }
  // Returns null unless other connections use the same socket.
  virtual SharedTransport* shared() { return nullptr; }

 protected:
  Transport(int fd, bool owns_fd) : fd_(fd), owns_fd_(owns_fd) {}

 private:
  const int fd_;
  const bool owns_fd_;
};

// TCP or a unix socket, as it is.
class SocketTransport final : public Transport {
 public:
  using Transport::Transport;
  Transfer read_some(std::span<char> to) override;
  Transfer write_some(std::string_view bytes) override;
  Transfer write_pieces(std::span<iovec> pieces) override;
  bool is_plain() const override { return true; }
  IoStatus shutdown() override;
};

}  // namespace holdfast::net
