#include "common/server/io_thread.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>
#include <utility>

#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::server {

namespace {

constexpr size_t kReadyAtOnce = 256;
constexpr int kIdleMilliseconds = 2000;  // after which the thread frees its spare batches
constexpr uint32_t kOrdersSlot = UINT32_MAX;
constexpr uint32_t kInputEvents = EPOLLIN | EPOLLRDHUP | EPOLLET;

bool watch(int epoll, int operation, int fd, uint32_t events, uint32_t slot) {
  epoll_event event{.events = events, .data = {.u32 = slot}};
  return ::epoll_ctl(epoll, operation, fd, &event) == 0;
}

// Returns what is left of the pieces after their first `count` bytes.
std::span<iovec> after(std::span<iovec> pieces, size_t count) {
  for (; !pieces.empty() && count >= pieces.front().iov_len; pieces = pieces.subspan(1))
    count -= pieces.front().iov_len;
  if (!pieces.empty()) pieces[0] = {static_cast<char*>(pieces[0].iov_base) + count, pieces[0].iov_len - count};
  return pieces;
}

}  // namespace

struct IoThread::Client {
  uint32_t slot = 0;
  std::unique_ptr<net::Transport> transport;
  std::shared_ptr<InputCount> inputs;

  // With TLS, a read may wait for room and a write for input.
  uint32_t read_awaits = EPOLLIN, write_awaits = EPOLLOUT;

  size_t may_read = 0;   // bytes that the executor has allowed
  bool readable = true;  // a read may find something
  bool hung_up = false;  // the end of the input raises no further event

  std::string unsent;  // copied bytes that the socket has refused, from `unsent_begin` on
  size_t unsent_begin = 0;
  size_t unreported = 0;  // copied bytes that have been sent
  bool full = false, reported_full = false;
  bool confirms = false, leaves = false, failed = false;
};

IoThread::IoThread(int executors_eventfd)
    : eventfd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      orders_(eventfd_),
      events_(executors_eventfd) {}

Result<std::unique_ptr<IoThread>> IoThread::start(int executors_eventfd) {
  std::unique_ptr<IoThread> io(new IoThread(executors_eventfd));
  if (io->eventfd_ < 0 || io->epoll_ < 0 ||
      !watch(io->epoll_, EPOLL_CTL_ADD, io->eventfd_, EPOLLIN | EPOLLET, kOrdersSlot)) {
    return fail_errno(errno, "cannot create a thread's event loop");
  }
  auto thread = process::start_thread([self = io.get()] { self->run(); });
  if (!thread) return std::unexpected(thread.error());
  io->thread_ = std::move(*thread);
  return io;
}

IoThread::~IoThread() {
  if (thread_.joinable()) {
    stopping_ = true;
    orders_.signal();
    thread_.join();
  }
  for (const int fd : {eventfd_, epoll_}) {
    if (fd >= 0) ::close(fd);
  }
}

// Input is posted before any output is sent, so that the executor works meanwhile.
void IoThread::run() {
  const memory::ThreadAccount account;
  process::name_thread("io-thread");
  std::array<epoll_event, kReadyAtOnce> ready;
  for (int timeout = -1;;) {
    const int count = ::epoll_wait(epoll_, ready.data(), static_cast<int>(ready.size()), timeout);
    timeout = count == 0 ? -1 : kIdleMilliseconds;
    if (count == 0) {
      orders_.free_spares();
      events_.free_spares();
      parser_.release_memory();
    }
    for (const epoll_event& event : std::span(ready).first(static_cast<size_t>(std::max(count, 0)))) {
      if (event.data.u32 != kOrdersSlot) notice(*clients_[event.data.u32], event.events);
    }
    read_clients();
    const bool stopping = stopping_;
    carry_out_orders();
    if (stopping) return;
    read_clients();
  }
}

void IoThread::notice(Client& client, uint32_t epoll_events) {
  constexpr uint32_t kLost = EPOLLHUP | EPOLLERR;
  client.hung_up |= (epoll_events & (EPOLLRDHUP | kLost)) != 0;
  client.readable |= (epoll_events & (client.read_awaits | kLost)) != 0;
  read_soon(client);
  if (client.full && (epoll_events & (client.write_awaits | kLost)) != 0) send_rest(client);
}

void IoThread::carry_out_orders() {
  orders_.take(taken_);
  for (std::unique_ptr<OrderBatch>& orders : taken_) {
    carry_out(*orders);
    orders_.recycle(std::move(orders));
  }
  taken_.clear();
}

void IoThread::carry_out(OrderBatch& orders) {
  size_t next_byte = 0, next_loan = 0, next_socket = 0;
  for (const Order& order : orders.orders) {
    if (order.kind == Order::Kind::adopt) {
      adopt(order.slot, std::move(orders.sockets[next_socket++]));
    } else if (order.kind == Order::Kind::close) {
      release(order.slot);
      batch().events.push_back({.kind = IoEvent::Kind::closed, .slot = order.slot});
    } else if (Client* client = clients_[order.slot].get()) {  // null: handed back, after which no output comes
      if (order.kind == Order::Kind::send) {
        send(*client, {orders.bytes.data() + next_byte, order.size});
        next_byte += order.size;
      } else if (order.kind == Order::Kind::lend) {
        send_loan(*client, std::move(orders.loans[next_loan++]));
      } else if (order.kind == Order::Kind::read) {
        client->may_read = order.size;
        read_soon(*client);
      } else if (order.kind == Order::Kind::free_buffers) {
        client->transport->free_buffers();
        report_sent(*client);
      } else {
        (order.kind == Order::Kind::confirm ? client->confirms : client->leaves) = true;
        after_sending(*client);
      }
    }
  }
}

void IoThread::adopt(uint32_t slot, AdoptedSocket socket) {
  if (slot >= clients_.size()) clients_.resize(size_t{slot} + 1);
  Client& client = *(clients_[slot] = std::make_unique<Client>());
  client.slot = slot;
  client.transport = std::move(socket.transport);
  client.inputs = std::move(socket.inputs);
  if (!watch(epoll_, EPOLL_CTL_ADD, client.transport->fd(), kInputEvents, slot)) report_failure(client);
}

// Closing the socket would not remove it from the epoll set while it has another descriptor, as for a TLS handshake.
std::unique_ptr<net::Transport> IoThread::release(uint32_t slot) {
  const std::unique_ptr<Client> client = std::move(clients_[slot]);
  if (client == nullptr) return nullptr;
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, client->transport->fd(), nullptr);
  return std::move(client->transport);
}

// Returns the epoll event to wait for after this result. Modifying the registration raises it if there is already room.
uint32_t IoThread::await(const Client& client, net::IoStatus status) const {
  if (status != net::IoStatus::wants_write) return EPOLLIN;
  watch(epoll_, EPOLL_CTL_MOD, client.transport->fd(), kInputEvents | EPOLLOUT, client.slot);
  return EPOLLOUT;
}

// --- Input.

void IoThread::read_soon(Client& client) {
  if (client.may_read > 0 && client.readable) to_read_.push_back(client.slot);
}

void IoThread::read_clients() {
  for (const uint32_t slot : to_read_) {
    Client* client = clients_[slot].get();
    if (client != nullptr && client->may_read > 0 && client->readable && !client->failed) read(*client);
  }
  to_read_.clear();
  post_events();
}

// TLS returns a long input in parts. If the connection ends after some of them, the next call reports that.
void IoThread::read(Client& client) {
  make_room(client.may_read);
  std::atomic<uint32_t>& inputs = client.inputs->value;
  ++inputs;
  size_t count = 0;
  net::Transfer last;
  while (last.status == net::IoStatus::done && count < client.may_read) {
    last = client.transport->read_some({batch_->bytes.get() + batch_->used + count, client.may_read - count});
    count += last.count;
  }
  client.readable = last.status == net::IoStatus::drained ? client.hung_up : !last.must_wait();
  client.read_awaits = await(client, last.status);
  if (count == 0 && last.must_wait()) return void(--inputs);
  client.may_read = 0;
  if (count == 0 && last.status == net::IoStatus::failed) return report_failure(client);
  if (count == 0) return void(report(client, IoEvent::Kind::ended));
  IoEvent& input = report(client, IoEvent::Kind::input);
  input.begin = static_cast<uint32_t>(batch_->used);
  input.size = static_cast<uint32_t>(count);
  batch_->used += count;
  parse(input);
}

void IoThread::make_room(size_t bytes) {
  if (batch().capacity - batch_->used >= bytes) return;
  if (batch_->used > 0) {
    post_events();
    batch_ = events_.open_empty();
  }
  if (batch_->capacity >= bytes) return;
  batch_->capacity = std::max(bytes, EventBatch::kUsualCapacity);
  batch_->bytes = std::make_unique_for_overwrite<char[]>(batch_->capacity);
}

// Leaves all of the input to the executor's parser if anything but an incomplete array follows the requests. That parser
// has the client's limits, and the guards against HTTP and TLS.
void IoThread::parse(IoEvent& input) {
  const std::string_view bytes(batch_->bytes.get() + input.begin, input.size);
  const size_t first_request = batch_->requests.size();
  auto status = resp::RequestParser::Status::request;
  size_t at = 0;
  parser_.rewind();
  while (at < bytes.size() && bytes[at] == '*' &&
         (status = parser_.parse(bytes.substr(at), {})) == resp::RequestParser::Status::request) {
    at += parser_.consumed();
    batch_->requests.push_back({.first = batch_->arguments.size(), .count = parser_.args().size(), .end = at});
    batch_->arguments.insert(batch_->arguments.end(), parser_.args().begin(), parser_.args().end());
  }
  if (at < bytes.size() && status != resp::RequestParser::Status::need_more) return;
  input.first_request = static_cast<uint32_t>(first_request);
  input.request_count = static_cast<uint32_t>(batch_->requests.size() - first_request);
}

// --- Output.

void IoThread::send(Client& client, std::string_view bytes) {
  bytes.remove_prefix(write(client, bytes));
  if (!bytes.empty() && !client.failed) client.unsent += bytes;
  after_sending(client);
}

void IoThread::send_rest(Client& client) {
  client.full = false;
  client.unsent_begin += write(client, std::string_view(client.unsent).substr(client.unsent_begin));
  if (client.unsent_begin == client.unsent.size() || client.failed) {
    std::string().swap(client.unsent);
    client.unsent_begin = 0;
  }
  after_sending(client);
}

// The rest goes back at once, so that closing a client that does not read frees its output at once too.
void IoThread::send_loan(Client& client, Loan loan) {
  size_t count = 0;
  std::span<iovec> rest = loan.pieces;
  while (!rest.empty() && !client.full && !client.failed) {
    const size_t sent = count_write(client, client.transport->write_pieces(rest));
    rest = after(rest, sent);
    count += sent;
  }
  report(client, IoEvent::Kind::returned).size = static_cast<uint32_t>(count);
  after_sending(client);
}

// Returns how many bytes the socket has taken.
size_t IoThread::write(Client& client, std::string_view bytes) {
  size_t count = 0;
  while (count < bytes.size() && !client.full && !client.failed) {
    count += count_write(client, client.transport->write_some(bytes.substr(count)));
  }
  client.unreported += count;
  return count;
}

// Notes whether a write has found the socket full or broken, and returns its count.
size_t IoThread::count_write(Client& client, net::Transfer sent) {
  client.full = sent.must_wait();
  if (client.full) client.write_awaits = await(client, sent.status);
  if (sent.is_over()) report_failure(client);
  return sent.count;
}

// Reports progress early enough that the executor never waits for a window that is in fact open.
void IoThread::after_sending(Client& client) {
  if (client.failed) return;
  const bool confirmed = !client.full && std::exchange(client.confirms, false);
  if (confirmed || client.full != client.reported_full || client.unreported >= kSendWindow / 4) {
    report_sent(client);
  }
  if (!client.leaves || client.full) return;
  IoEvent& event = report(client, IoEvent::Kind::handed_back);
  event.begin = static_cast<uint32_t>(batch_->transports.size());
  batch_->transports.push_back(release(client.slot));
}

void IoThread::report_sent(Client& client) {
  client.reported_full = client.full;
  report(client, client.full ? IoEvent::Kind::full : IoEvent::Kind::sent).size =
      static_cast<uint32_t>(std::exchange(client.unreported, 0));
}

void IoThread::report_failure(Client& client) {
  client.failed = true;
  report(client, IoEvent::Kind::failed);
}

// --- Events.

EventBatch& IoThread::batch() {
  if (batch_ == nullptr) batch_ = events_.open();
  return *batch_;
}

IoEvent& IoThread::report(const Client& client, IoEvent::Kind kind) {
  const auto memory = static_cast<uint32_t>(client.transport->memory_bytes());
  return batch().events.emplace_back(IoEvent{.kind = kind, .slot = client.slot, .transport_bytes = memory});
}

void IoThread::post_events() {
  if (batch_ == nullptr) return;
  if (batch_->events.empty()) return events_.recycle(std::move(batch_));
  events_.post(std::move(batch_));
}

}  // namespace holdfast::server
