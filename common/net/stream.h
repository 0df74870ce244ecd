// A connection on an event loop: moves bytes through its Transport and reports when more can move. Executor thread
// only, except for reads and writes.
//
// Replaces asio's own socket, which is slower: async_read_some tries to receive twice for each request, since it cannot
// know that a short read has emptied the socket; waiting for readiness instead makes a system call each time. The
// reactor's registration is edge-triggered, so new bytes raise a new event after a short read. This class registers
// with asio's epoll reactor and leaves one operation of its own in the descriptor's queue for good. That operation
// never completes: each event calls readable(), and nothing is queued or allocated again. The class uses asio's
// internals of the version that CMake requires (boost/asio/detail/reactor_op.hpp), and needs an io_context with
// unlocked objects (BOOST_ASIO_CONCURRENCY_HINT_UNSAFE_IO): readable() runs inside the reactor's own work on the
// descriptor.
//
// After a short read, an end of the stream (FIN) that had arrived together with the bytes raises no event. The owner
// must read once more later (Server does so a moment after the client falls silent).
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/net/transport.h"

namespace boost::asio {
class io_context;
}

namespace holdfast::net {

class StreamEvents {
 public:
  // Called for every event and after read_again(): there may be bytes, an end or an error to read. An end that arrived
  // with the last bytes raises no event of its own, so read once more after `drained`.
  virtual void readable() = 0;
  // Called once after wait_writable(), when the write can continue.
  virtual void writable() = 0;

 protected:
  ~StreamEvents() = default;
};

class Stream {
 public:
  // If the kernel cannot watch another socket, the stream is closed from the start (fd() is -1). Neither function of
  // `events` is called after close() or destruction.
  Stream(boost::asio::io_context& io, std::unique_ptr<Transport> transport, StreamEvents& events);
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  int fd() const { return transport_ == nullptr ? -1 : transport_->fd(); }  // -1 when closed

  // How events call readable(). `at_once` calls it within asio's work on the socket, which saves a step, but readable()
  // must not close the stream then.
  enum class Delivery : uint8_t { posted, at_once };
  // Starts to deliver events, and soon reports what has already arrived. Call it once.
  void start(Delivery delivery = Delivery::posted);

  // Call the transport. They require an open stream and may run on any thread, one at a time. If the result has to
  // wait, pass its status to wait_readable() or wait_writable().
  Transfer read_some(std::span<char> to) { return transport_->read_some(to); }
  Transfer write_some(std::string_view bytes) { return transport_->write_some(bytes); }
  Transfer write_pieces(std::span<iovec> pieces) { return transport_->write_pieces(pieces); }
  IoStatus shutdown() { return transport_->shutdown(); }
  std::string problem() const { return transport_->problem(); }
  bool encrypted() const { return transport_ != nullptr && transport_->encrypted(); }
  bool is_plain() const { return transport_ != nullptr && transport_->is_plain(); }
  void free_buffers() {
    if (transport_ != nullptr) transport_->free_buffers();
  }
  size_t memory_bytes() const { return transport_ == nullptr ? 0 : transport_->memory_bytes(); }

  // Calls readable() once, soon, without an event: for a reader that has not read everything.
  void read_again();
  // Calls readable() once a read that has to wait can continue. `wanted` is the status of that read.
  void wait_readable(IoStatus wanted);
  // Calls writable() once a write that has to wait can continue. `wanted` is the status of that write.
  void wait_writable(IoStatus wanted);
  bool waits_writable() const;

  // Closes the socket. Must not be called from a readable() that is delivered `at_once`.
  void close();

 private:
  struct Reader;
  struct Operation;
  struct Registration;

  std::unique_ptr<Transport> transport_;
  Registration* registration_;  // with the reactor
  Reader* reader_ = nullptr;    // from start() on
  Operation* again_ = nullptr;  // created when first needed
  Operation* write_ = nullptr;
  StreamEvents& events_;
};

}  // namespace holdfast::net
