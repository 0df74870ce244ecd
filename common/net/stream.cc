#include "common/net/stream.h"

#include <fcntl.h>
#include <poll.h>

#include <boost/asio/post.hpp>
#include <utility>
#include <vector>

#include "common/net/shared_transport.h"
#include "common/net/watched_descriptor.h"

namespace holdfast::net {

// Turns the events of a descriptor or a SharedTransport into calls of StreamEvents. Pending handlers share it, so it may outlive its stream.
class Stream::Notifier final : public WatchedDescriptor,
                               public SharedTransport::Observer,
                               public std::enable_shared_from_this<Notifier> {
 public:
  Notifier(boost::asio::io_context& io, StreamEvents& events) : WatchedDescriptor(io), events_(events) {}

  void observe(SharedTransport& transport) {
    shared_ = &transport;
    transport.report_to(this);
  }

  void stop() {
    if (shared_ != nullptr) std::exchange(shared_, nullptr)->report_to(nullptr);
    unwatch();
  }

  void start(Delivery delivery) {
    started_ = true;
    delivery_ = delivery;
    if (early_input_) read_again();
  }

  // The functions that post are kept out of line, so that input_arrived() stays cheap.
  [[gnu::noinline]] void read_again() {
    if (begin(read_pending_)) boost::asio::post(executor(), reader());
  }

  void read_when_writable() {
    if (begin(read_pending_)) when_writable(reader());
  }

  void wait_writable(IoStatus wanted) {
    if (!begin(write_pending_) || shared_ != nullptr) return;
    write_needs_input_ = wanted == IoStatus::wants_read && started_;
    if (!write_needs_input_) when_writable(writer());
  }

  bool waits_writable() const { return write_pending_ && is_open(); }

 private:
  // Ends a wait. An error needs no handling here, because the next read or write reports it.
  template <bool Notifier::* pending, void (StreamEvents::*event)()>
  struct Handler {
    void operator()(const boost::system::error_code& = {}) const {
      (*notifier).*pending = false;
      if (notifier->is_open()) (notifier->events_.*event)();
    }
    std::shared_ptr<Notifier> notifier;
  };

  StreamEvents& events_;
  SharedTransport* shared_ = nullptr;
  Delivery delivery_ = Delivery::posted;
  bool started_ = false;
  bool early_input_ = false;  // arrived before start()
  bool read_pending_ = false;
  bool write_pending_ = false;
  bool write_needs_input_ = false;

  Handler<&Notifier::read_pending_, &StreamEvents::readable> reader() { return {shared_from_this()}; }
  Handler<&Notifier::write_pending_, &StreamEvents::writable> writer() { return {shared_from_this()}; }

  bool is_open() const { return watched() || shared_ != nullptr; }
  // Returns false if the stream is closed or this wait has already begun.
  bool begin(bool& pending) const { return is_open() && !std::exchange(pending, true); }

  void input_arrived() override {
    if (!started_) {
      early_input_ = true;
    } else if (delivery_ == Delivery::at_once) {
      events_.readable();
    } else {
      read_again();
    }
    if (write_needs_input_) write_again();
  }

  void output_possible() override {
    if (write_pending_) write_again();
  }

  [[gnu::noinline]] void write_again() {
    write_needs_input_ = false;
    boost::asio::post(executor(), writer());
  }

  bool may_buffer_more() const override { return events_.may_buffer_more(); }
};

// The streams of one event loop that wait for check_for_end().
class Stream::EndChecks final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  explicit EndChecks(boost::asio::execution_context& context) : service(context) {}

  void add(const std::shared_ptr<Notifier>& notifier, int fd) {
    if (notifiers_.empty()) boost::asio::post(notifier->executor(), [this] { check(); });
    notifiers_.push_back(notifier);
    sockets_.push_back({.fd = fd, .events = POLLIN});
  }

 private:
  void shutdown() override { notifiers_.clear(); }

  // A stream that was closed meanwhile ignores read_again(), so it does not matter who has its descriptor now.
  void check() {
    const bool failed = ::poll(sockets_.data(), sockets_.size(), 0) < 0;
    for (size_t i = 0; i < sockets_.size(); ++i) {
      if (failed || sockets_[i].revents != 0) notifiers_[i]->read_again();
    }
    notifiers_.clear();
    sockets_.clear();
  }

  std::vector<std::shared_ptr<Notifier>> notifiers_;
  std::vector<pollfd> sockets_;
};

Stream::Stream(boost::asio::io_context& io, std::unique_ptr<Transport> transport, StreamEvents& events)
    : transport_(std::move(transport)), notifier_(std::make_shared<Notifier>(io, events)) {
  if (shared() != nullptr) {
    notifier_->observe(*shared());
    return;
  }
  (void)::fcntl(fd(), F_SETFL, ::fcntl(fd(), F_GETFL) | O_NONBLOCK);
  if (!notifier_->watch(fd())) close();
}

Stream::~Stream() { close(); }

void Stream::start(Delivery delivery) {
  if (transport_ == nullptr) return;
  notifier_->start(delivery);
  if (transport_->pending() > 0) read_again();  // these bytes raise no event
}

void Stream::close() { release().reset(); }

std::unique_ptr<Transport> Stream::release() {
  notifier_->stop();
  return std::move(transport_);
}

bool Stream::waits_writable() const { return notifier_->waits_writable(); }

void Stream::read_again() { notifier_->read_again(); }

void Stream::check_for_end() {
  boost::asio::execution_context& context = notifier_->executor().context();
  boost::asio::use_service<EndChecks>(context).add(notifier_, fd());
}

void Stream::wait_readable(IoStatus wanted) {
  if (wanted == IoStatus::wants_write) notifier_->read_when_writable();  // Input raises an event by itself.
}

void Stream::wait_writable(IoStatus wanted) { notifier_->wait_writable(wanted); }

}  // namespace holdfast::net
