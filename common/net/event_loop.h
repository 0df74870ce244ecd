// The event loop of a server's clients: an io_context for one thread that spares a lone request one system call.
//
// Between a handler and what it has posted, asio looks for new events. A client's event only posts the end of the turn,
// so where requests come one by one, each would cost two epoll_waits, the second for nothing. This loop leaves that look
// out when it was asleep and a single client woke it. What comes meanwhile is found by the next look.
#pragma once

#include <boost/asio/detail/epoll_reactor.hpp>
#include <boost/asio/io_context.hpp>
#include <utility>

#include "common/net/socket.h"

namespace holdfast::net {

class EventLoop : public boost::asio::io_context {
 public:
  // Internals of asio, as in Stream.
  class Reactor final : public boost::asio::detail::epoll_reactor {
   public:
    using epoll_reactor::epoll_reactor;

    // For Stream: it has delivered an event `at_once`.
    void delivered() { ++delivered_; }

    // `usec` is 0 if handlers are ready.
    void run(long usec, boost::asio::detail::op_queue<boost::asio::detail::operation>& ready) override {
      const bool alone = std::exchange(delivered_, 0) == 1;
      const bool slept = std::exchange(sleeps_, usec != 0);
      if (sleeps_ || !slept || !alone) epoll_reactor::run(usec, ready);
    }

   private:
    unsigned delivered_ = 0;  // since the last look
    bool sleeps_ = false;     // that look had nothing else to do
  };

  EventLoop() : io_context(kOneThread) {
    boost::asio::add_service<boost::asio::detail::epoll_reactor>(*this, new Reactor(*this));
  }
};

}  // namespace holdfast::net
