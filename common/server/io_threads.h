// The executor's side of the I/O threads: gives each socket to a thread, collects orders for the threads in batches, and
// passes their events to the sockets. Executor thread only. See docs/internals/event-loop.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "common/net/stream.h"
#include "common/net/transport.h"
#include "common/server/io_batches.h"
#include "common/server/loan.h"

namespace holdfast::server {

class IoThread;
class ThreadedSocket;

class IoThreads final : private net::StreamEvents {
 public:
  // `wake` asks for a call of deliver() and then of post().
  IoThreads(boost::asio::io_context& io, std::function<void()> wake);
  // Waits until the threads have carried out all orders.
  ~IoThreads();
  IoThreads(const IoThreads&) = delete;
  IoThreads& operator=(const IoThreads&) = delete;

  // Sets how many threads take new sockets, and starts the missing ones or logs why it cannot. Surplus threads keep the
  // sockets that they have, and sleep once those are closed.
  void use(unsigned count);
  size_t count() const { return in_use_; }
  std::vector<size_t> sockets_by_thread() const;

  // Passes the threads' events to the sockets, whose input then lies in the threads' batches. The result is for
  // release(), which gives those batches back. Such pairs of calls may be nested.
  size_t deliver();
  void release(size_t delivery);
  // Sends the collected orders to the threads.
  void post();
  bool has_orders() const;

  // --- For ThreadedSocket.
  struct Place {
    uint32_t thread, slot;
  };
  Place adopt(ThreadedSocket& socket, AdoptedSocket adopted);
  void order(Place place, Order::Kind kind, size_t size = 0);
  void send(Place place, std::string_view bytes);
  void lend(Place place, Loan loan);
  void close(Place place);
  size_t delivered_inputs() const { return delivered_inputs_; }  // by the last deliver()

 private:
  struct Lane {
    std::unique_ptr<IoThread> thread;
    std::unique_ptr<OrderBatch> orders;  // null: there are none
    size_t sockets = 0;
  };

  void readable() override { wake_(); }
  void writable() override {}
  OrderBatch& orders_for(Place place);

  const std::function<void()> wake_;
  net::Stream signals_;  // the eventfd that the threads signal
  std::vector<Lane> lanes_;
  size_t in_use_ = 0;                     // the first lanes, which take new sockets
  std::vector<ThreadedSocket*> sockets_;  // by slot; null: closed
  std::vector<uint32_t> free_slots_;
  std::vector<std::unique_ptr<EventBatch>> delivered_;
  std::vector<IoThread*> senders_;  // of those
  size_t delivered_inputs_ = 0;
};

}  // namespace holdfast::server
