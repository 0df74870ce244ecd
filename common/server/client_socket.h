// A client's socket: on the executor's own event loop, owned by an I/O thread, or a channel of a trunk. The functions are
// those of net::Stream. Executor thread only.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "common/net/stream.h"
#include "common/net/transport.h"
#include "common/server/io_threads.h"
#include "common/server/loan.h"
#include "common/server/parsed_input.h"
#include "common/server/threaded_socket.h"

namespace holdfast::server {

class ClientSocket {
 public:
  // Without `threads`, the executor serves the socket itself. `events` must not close it.
  ClientSocket(boost::asio::io_context& io, IoThreads* threads, std::unique_ptr<net::Transport> transport,
               net::StreamEvents& events);

  int fd() const { return own_ ? own_->fd() : fd_; }  // -1: it could not be watched, and is closed
  bool encrypted() const { return encrypted_; }
  bool is_channel() const { return channel_ != nullptr; }  // fd() is that of its trunk
  bool reads_on_thread() const { return threaded_ != nullptr; }
  bool writes_on_thread() const { return !own_; }
  size_t thread_number() const { return own_ ? 0 : threaded_->thread() + 1; }  // 0: the executor
  bool is_plain() const { return own_ && own_->is_plain(); }
  void start();
  // Makes the executor serve the socket as soon as possible. From then on, what is written is in the kernel at once.
  void leave_thread();
  // Gives up the connection, after leave_thread() and confirm_sent(). Returns null if it has failed.
  std::unique_ptr<net::Transport> release() { return own_ ? own_->release() : nullptr; }

  net::Transfer read_some(std::span<char> to) { return threaded_ ? threaded_->read_some(to) : own_->read_some(to); }
  // See ThreadedSocket.
  const ParsedInput* parsed_input() const { return threaded_ ? threaded_->parsed_input() : nullptr; }
  net::Transfer skip_input() { return threaded_->skip_input(); }
  void read_again();
  // Returns whether input or its end has reached this host, but not read_some(). It can err on the side of true.
  bool has_unread_input() const;
  // A socket that reads on a thread also needs this call after `drained`, and the size of an unfinished request.
  void wait_readable(net::IoStatus wanted, size_t request_bytes);

  net::Transfer write_some(std::string_view bytes) {
    return own_ ? own_->write_some(bytes) : threaded_->write_some(bytes);
  }
  // A socket that writes on a thread has loans instead of write_pieces(). See ThreadedSocket.
  net::Transfer write_pieces(std::span<iovec> pieces) { return own_->write_pieces(pieces); }
  net::IoStatus lending_status() const { return threaded_->write_status(); }
  void lend(Loan loan) { threaded_->lend(std::move(loan)); }
  size_t take_sent_of_loan() { return threaded_ ? threaded_->take_sent_of_loan() : 0; }
  void wait_writable(net::IoStatus wanted) { own_ ? own_->wait_writable(wanted) : threaded_->wait_writable(); }
  bool waits_writable() const { return own_ ? own_->waits_writable() : threaded_->waits_writable(); }
  // Returns whether output waits because the client does not take it.
  bool is_full() const { return own_ ? own_->waits_writable() : threaded_->is_full(); }
  // Returns whether closing would lose nothing that was written. If it would, writable() is called later.
  bool confirm_sent() { return own_ || threaded_->confirm_sent(); }

  void free_buffers() { own_ ? own_->free_buffers() : threaded_->free_buffers(); }
  size_t memory_bytes() const { return own_ ? own_->memory_bytes() : threaded_->memory_bytes(); }

 private:
  // Both exist from when the thread has handed the socket back until its last input has been read.
  std::optional<net::Stream> own_;
  std::unique_ptr<ThreadedSocket> threaded_;
  boost::asio::io_context& io_;
  net::StreamEvents& events_;
  net::SharedTransport* const channel_;
  const int fd_;
  const bool encrypted_;
};

}  // namespace holdfast::server
