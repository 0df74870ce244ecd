#include "common/net/stream.h"

#include <fcntl.h>

#include <boost/asio/detail/epoll_reactor.hpp>
#include <boost/asio/detail/reactor_op.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/version.hpp>
#include <utility>

#include "common/base/assert.h"
#include "common/net/event_loop.h"
#include "common/net/socket.h"

namespace holdfast::net {

static_assert(BOOST_VERSION / 100 == 1081,
              "net::Stream uses internals of asio 1.81: check them before another version");

using Reactor = boost::asio::detail::epoll_reactor;

struct Stream::Registration {
  Reactor& reactor;
  EventLoop::Reactor* of_event_loop = dynamic_cast<EventLoop::Reactor*>(&reactor);  // null: a plain io_context
  Reactor::per_descriptor_data data = nullptr;
};

// Calls a function of StreamEvents once. Lives as long as its stream or, if asio still has it queued then, until asio
// drops it.
struct Stream::Operation final : boost::asio::detail::reactor_op {
  Operation(Stream& stream, void (StreamEvents::*event)())
      : reactor_op(boost::system::error_code(), &Operation::perform, &Operation::complete),
        stream(&stream),
        event(event) {}

  static status perform(reactor_op*) { return done; }

  static void complete(void* owner, boost::asio::detail::scheduler_operation* base, const boost::system::error_code&,
                       size_t) {
    auto* operation = static_cast<Operation*>(base);
    operation->queued = false;
    if (operation->stream == nullptr) {
      delete operation;
    } else if (owner != nullptr) {  // null: the io_context is being destroyed
      (operation->stream->events_.*operation->event)();
    }
  }

  // Deletes the operation when its stream closes, or lets it delete itself when asio drops it.
  static void release(Operation* operation) {
    if (operation == nullptr) return;
    if (operation->queued) {
      operation->stream = nullptr;
    } else {
      delete operation;
    }
  }

  Stream* stream;
  void (StreamEvents::*event)();
  bool queued = false;
};

// Stays in the descriptor's queue until the descriptor is deregistered. Never done, so it completes only when aborted.
struct Stream::Reader final : boost::asio::detail::reactor_op {
  Reader(Stream& stream, Delivery delivery)
      : reactor_op(boost::system::error_code(), delivery == Delivery::at_once ? &Reader::tell : &Reader::post,
                   &Reader::complete),
        stream(stream) {}

  static status tell(reactor_op* base) {
    auto* reader = static_cast<Reader*>(base);
    if (auto* reactor = reader->stream.registration_->of_event_loop) reactor->delivered();
    reader->stream.events_.readable();
    reader->wake_writer();
    return not_done;
  }
  static status post(reactor_op* base) {
    auto* reader = static_cast<Reader*>(base);
    reader->stream.read_again();
    reader->wake_writer();
    return not_done;
  }
  void wake_writer() {
    if (writer == nullptr) return;
    stream.registration_->reactor.post_immediate_completion(std::exchange(writer, nullptr), true);
  }
  // Called when the queue drops it: the stream has closed, or the io_context is being destroyed.
  static void complete(void*, boost::asio::detail::scheduler_operation* base, const boost::system::error_code&,
                       size_t) {
    auto* reader = static_cast<Reader*>(base);
    reader->queued = false;
    if (reader->released) delete reader;
  }

  static void release(Reader* reader) {
    if (reader == nullptr) return;
    if (reader->writer != nullptr) reader->writer->queued = false;  // asio has not received it yet
    if (reader->queued) {
      reader->released = true;  // asio will still complete it
    } else {
      delete reader;
    }
  }

  Stream& stream;
  Operation* writer = nullptr;  // for a write that can continue once there are bytes to read
  bool queued = true;
  bool released = false;
};

Stream::Stream(boost::asio::io_context& io, std::unique_ptr<Transport> transport, StreamEvents& events)
    : transport_(std::move(transport)),
      registration_(new Registration{boost::asio::use_service<Reactor>(io)}),
      events_(events) {
  (void)::fcntl(fd(), F_SETFL, ::fcntl(fd(), F_GETFL) | O_NONBLOCK);
  HOLDFAST_ASSERT(boost::asio::use_service<boost::asio::detail::scheduler>(io).concurrency_hint() == kOneThread);
  registration_->reactor.init_task();
  if (registration_->reactor.register_descriptor(fd(), registration_->data) != 0) close();
}

Stream::~Stream() {
  close();
  delete registration_;
}

void Stream::start(Delivery delivery) {
  if (transport_ == nullptr) return;
  reader_ = new Reader(*this, delivery);
  // Not speculative, so that asio modifies the registration, which raises an event if something has already arrived.
  registration_->reactor.start_op(Reactor::read_op, fd(), registration_->data, reader_, true, false);
  if (transport_->pending() > 0) read_again();  // these bytes raise no event
}

void Stream::close() {
  if (transport_ == nullptr) return;
  // Removes the descriptor from the epoll set explicitly: closing it would not, while a forked child has a copy.
  registration_->reactor.deregister_descriptor(fd(), registration_->data, false);
  transport_.reset();
  registration_->reactor.cleanup_descriptor_data(registration_->data);
  Reader::release(reader_);
  Operation::release(again_);
  Operation::release(write_);
  reader_ = nullptr;
  again_ = write_ = nullptr;
}

bool Stream::waits_writable() const { return write_ != nullptr && write_->queued; }

void Stream::read_again() {
  if (transport_ == nullptr) return;
  if (again_ == nullptr) again_ = new Operation(*this, &StreamEvents::readable);
  if (again_->queued) return;
  again_->queued = true;
  registration_->reactor.post_immediate_completion(again_, true);
}

// Operations that wait until the socket accepts bytes are not speculative, because asio would complete them at once.
// Modifying the registration raises the event if there is already room.
void Stream::wait_readable(IoStatus wanted) {
  if (transport_ == nullptr || wanted != IoStatus::wants_write) return;  // bytes raise an event by themselves
  if (again_ == nullptr) again_ = new Operation(*this, &StreamEvents::readable);
  if (std::exchange(again_->queued, true)) return;
  registration_->reactor.start_op(Reactor::write_op, fd(), registration_->data, again_, true, false);
}

void Stream::wait_writable(IoStatus wanted) {
  if (transport_ == nullptr) return;
  if (write_ == nullptr) write_ = new Operation(*this, &StreamEvents::writable);
  if (std::exchange(write_->queued, true)) return;
  if (wanted == IoStatus::wants_read && reader_ != nullptr) {
    reader_->writer = write_;
  } else {
    registration_->reactor.start_op(Reactor::write_op, fd(), registration_->data, write_, true, false);
  }
}

}  // namespace holdfast::net
