// A connection on an event loop: moves bytes through its Transport and reports when more can move. Executor thread
// only, except for reads and writes.
//
// Events are edge-triggered (watched_descriptor.h), so a short read needs no second one: new bytes raise a new event.
// But an end of the stream (FIN) that had arrived together with the bytes raises none. The owner must call
// check_for_end(), or read once more later, as Server does a moment after the client falls silent.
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
  // with the last bytes raises no event of its own, so check for it after `drained`.
  virtual void readable() = 0;
  // Called once after wait_writable(), when the write can continue.
  virtual void writable() = 0;
  // Returns whether a SharedTransport may let the peer send more ahead than the minimum.
  virtual bool may_buffer_more() const { return true; }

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

  // How events call readable(). `at_once` calls it while Asio collects events, which saves a step. It must then only
  // note the event and post its work.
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
  SharedTransport* shared() const { return transport_ == nullptr ? nullptr : transport_->shared(); }
  void free_buffers() {
    if (transport_ != nullptr) transport_->free_buffers();
  }
  size_t memory_bytes() const { return transport_ == nullptr ? 0 : transport_->memory_bytes(); }

  // Calls readable() once, soon, without an event: for a reader that has not read everything.
  void read_again();
  // For a reader that has drained the stream: calls readable() soon if there is an end, an error or more to read. The
  // streams that ask during one iteration of the event loop share a single system call.
  void check_for_end();
  // Calls readable() once a read that has to wait can continue. `wanted` is the status of that read.
  void wait_readable(IoStatus wanted);
  // Calls writable() once a write that has to wait can continue. `wanted` is the status of that write.
  void wait_writable(IoStatus wanted);
  bool waits_writable() const;

  // Closes the socket. Must not be called from a readable() that is delivered `at_once`.
  void close();
  // Ends the stream in the same way, but returns the open connection.
  std::unique_ptr<Transport> release();

 private:
  class Notifier;
  class EndChecks;

  std::unique_ptr<Transport> transport_;
  std::shared_ptr<Notifier> notifier_;
};

}  // namespace holdfast::net
