// One I/O thread. It owns some clients' sockets, and receives, decrypts, parses, encrypts and sends for them. It carries
// out the executor's orders and reports events (io_batches.h), and sleeps when there is nothing to do.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "common/base/result.h"
#include "common/net/transport.h"
#include "common/resp/request_parser.h"
#include "common/server/io_batches.h"
#include "common/server/loan.h"
#include "common/server/mailbox.h"

namespace holdfast::server {

class IoThread {
 public:
  static Result<std::unique_ptr<IoThread>> start(int executors_eventfd);
  // Waits until the thread has carried out all orders that were posted.
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  // The executor writes the first and reads the second. All the rest belongs to the thread.
  Mailbox<OrderBatch>& orders() { return orders_; }
  Mailbox<EventBatch>& events() { return events_; }

 private:
  struct Client;

  explicit IoThread(int executors_eventfd);

  void run();
  void notice(Client& client, uint32_t epoll_events);
  void carry_out_orders();
  void carry_out(OrderBatch& batch);
  void adopt(uint32_t slot, AdoptedSocket socket);
  std::unique_ptr<net::Transport> release(uint32_t slot);
  uint32_t await(const Client& client, net::IoStatus status) const;

  void read_soon(Client& client);
  void read_clients();
  void read(Client& client);
  void make_room(size_t bytes);
  void parse(IoEvent& input);

  void send(Client& client, std::string_view bytes);
  void send_rest(Client& client);
  void send_loan(Client& client, Loan loan);
  size_t write(Client& client, std::string_view bytes);
  size_t count_write(Client& client, net::Transfer sent);
  void after_sending(Client& client);
  void report_sent(Client& client);
  void report_failure(Client& client);

  EventBatch& batch();
  IoEvent& report(const Client& client, IoEvent::Kind kind);
  void post_events();

  const int eventfd_, epoll_;
  Mailbox<OrderBatch> orders_;
  Mailbox<EventBatch> events_;
  std::atomic<bool> stopping_{false};

  std::vector<std::unique_ptr<Client>> clients_;  // by slot; null for those of other threads
  std::vector<uint32_t> to_read_;                 // slots
  Mailbox<OrderBatch>::Batches taken_;
  std::unique_ptr<EventBatch> batch_;  // null: nothing to report
  resp::RequestParser parser_;
  std::thread thread_;
};

}  // namespace holdfast::server
