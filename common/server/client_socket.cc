#include "common/server/client_socket.h"

#include <poll.h>

#include <utility>

#include "common/net/shared_transport.h"

namespace holdfast::server {

ClientSocket::ClientSocket(boost::asio::io_context& io, IoThreads* threads, std::unique_ptr<net::Transport> transport,
                           net::StreamEvents& events)
    : io_(io),
      events_(events),
      channel_(transport->shared()),
      fd_(transport->fd()),
      encrypted_(transport->encrypted()) {
  if (threads == nullptr || is_channel()) {
    own_.emplace(io, std::move(transport), events);
  } else {
    threaded_ = std::make_unique<ThreadedSocket>(*threads, std::move(transport), events);
  }
}

void ClientSocket::start() { own_ ? own_->start(net::Stream::Delivery::at_once) : threaded_->wait_readable(0); }

void ClientSocket::leave_thread() {
  if (is_channel()) channel_->write_through();
  if (own_) return;
  threaded_->hand_back([this](std::unique_ptr<net::Transport> transport) {
    if (own_.emplace(io_, std::move(transport), events_).fd() >= 0) return start();
    own_.reset();
    threaded_->set_failed();
  });
}

void ClientSocket::read_again() { threaded_ ? events_.readable() : own_->read_again(); }

// Input moves from the kernel to the thread, so checking them in that order cannot miss it.
bool ClientSocket::has_unread_input() const {
  if (is_channel()) return channel_->has_unread_input();
  pollfd socket{.fd = fd(), .events = POLLIN, .revents = 0};
  return ::poll(&socket, 1, 0) > 0 || (threaded_ && (threaded_->has_input() || threaded_->has_undelivered_input()));
}

void ClientSocket::wait_readable(net::IoStatus wanted, size_t request_bytes) {
  if (!own_) return threaded_->wait_readable(request_bytes);
  if (!threaded_) return own_->wait_readable(wanted);
  if (!threaded_->has_input()) threaded_.reset();
  read_again();
}

}  // namespace holdfast::server
