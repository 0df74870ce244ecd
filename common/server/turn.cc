#include "common/server/turn.h"

#include <sys/prctl.h>

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <thread>
#include <utility>

#include "common/memory/prefetch.h"
#include "common/net/nested_poll.h"
#include "common/server/activity.h"
#include "common/server/connection.h"
#include "common/server/io_threads.h"
#include "common/server/server.h"

namespace holdfast::server {

namespace {

constexpr size_t kGroup = 16;                                // clients whose requests are prefetched together
constexpr Nanos kSilence = std::chrono::milliseconds(100);   // a client that sent nothing for so long has fallen silent
constexpr Nanos kLongTurn = std::chrono::microseconds(200);  // as long as a slice of background work

// By default, the kernel may extend a thread's sleep by 50 µs.
void sleep_precisely(Nanos duration) {
  constexpr unsigned long kSlackNanos = 1000;
  [[maybe_unused]] thread_local const int once = ::prctl(PR_SET_TIMERSLACK, kSlackNanos);
  std::this_thread::sleep_for(duration);
}

}  // namespace

// Clients that are read and parsed together, and then executed one after the other.
struct Turn::Group {
  struct Member {
    Connection* connection;
    Connection::ReadAhead ahead;
  };
  std::array<Member, kGroup> members;
  size_t count = 0;
  size_t next = 0;  // those before it have been executed, or are being
};

Turn::Turn(Server& server, std::function<void(Connection&)> closed)
    : server_(server),
      closed_(std::move(closed)),
      group_(std::make_unique<Group>()),
      confirm_timer_(server.io()),
      trunks_(
          server.io(),
          [this] {
            if (!posts_orders_) request_end();
          },
          [this](std::unique_ptr<net::Transport> channel) { server_.adopt(std::move(channel)); }) {}

Turn::~Turn() = default;

void Turn::request_end() {
  if (end_posted_ || before_hook_) return;
  end_posted_ = true;
  boost::asio::post(server_.io().get_executor(), [this] { end(); });
}

void Turn::serve_meanwhile() {
  const bool before_hook = std::exchange(before_hook_, false);
  // Serves the other clients of this turn first.
  const bool others = !to_flush_.empty() || group_->next < group_->count || next_to_read_ < to_read_.size() ||
                      (io_threads_ != nullptr && io_threads_->has_orders());
  if (before_hook && others) end();
  net::poll_nested(server_.io());
  before_hook_ = before_hook;
  server_.refresh_now();
}

// Runs a step that costs about the same however many requests the turn has.
template <class Step>
void Turn::hand_off(Step step) {
  if (!pacer_.wants_handoffs()) return step();
  const Instant began = server_.clock().now();
  step();
  pacer_.count_handoff(server_.clock().now() - began);
}

void Turn::end() {
  boost::asio::io_context& io = server_.io();
  end_posted_ = false;
  before_hook_ = true;
  const Instant began = server_.refresh_now();
  // A command that this function executes may serve others meanwhile (loading), which leads here again: then `nested`
  // keeps it from starting anew what is under way.
  const bool nested = std::exchange(ending_, true);
  if (!nested) server_.begin_turn();
  // Background work, the primary's stream and long replies advance by one step per turn, so a series of long turns would
  // slow them down. A long turn is therefore followed by one that reads no client.
  const bool reads = !std::exchange(was_long_, false);
  if (reads) {
    trunks_.read();
    if (!nested && !to_resume_.empty()) resume_connections();
    const size_t delivery = io_threads_ != nullptr ? io_threads_->deliver() : 0;
    read_connections(nested);
    if (io_threads_ != nullptr && !io.stopped()) io_threads_->release(delivery);
  }
  before_hook_ = false;
  if (io.stopped()) return;
  if (hook_) hand_off(std::cref(hook_));
  posts_orders_ = true;
  if (!nested && !to_close_.empty()) close_connections();  // so that a killed client is gone before the killer knows
  flush_connections();
  if (!nested && !to_close_.empty()) close_connections();
  hand_off([this] { post_orders(); });
  if (nested) return tell_of_closed();
  ending_ = false;
  if (activity_ != nullptr) activity_->end();
  const Instant ended = server_.clock().now();
  was_long_ = reads && ended - began > kLongTurn;
  if (!reads || !to_resume_.empty()) request_end();
  if (!end_posted_) pace(ended);
}

// The executor sleeps outside of the event loop, where each arriving request would wake it.
void Turn::pace(Instant now) {
  const Nanos pause = pacer_.end_turn(now, server_.settings.max_turn_interval);
  if (pause == Nanos(0)) return;
  ++server_.stats.turn_pauses;
  sleep_precisely(pause);
}

// --- Reading.

void Turn::read_soon(Connection& connection) {
  if (std::exchange(connection.listed.to_read, true)) return;
  // A request touches most cache lines of its connection, and a busy server's other clients have evicted them.
  if (!to_read_.empty()) {
    prefetch_bytes(&connection, sizeof connection);
    prefetch_line(connection.reply().buffer().data());
  }
  to_read_.push_back(&connection);
  request_end();
}

Connection* Turn::next_to_read() {
  if (next_to_read_ == to_read_.size()) {
    to_read_.clear();
    next_to_read_ = 0;
    return nullptr;
  }
  Connection* const connection = to_read_[next_to_read_++];
  connection->listed.to_read = false;
  return connection;
}

// If `nested`, a command of the current group is running: executes the rest of that group, and reads no other one,
// because its memory is still in use. Executes nothing after a command that stopped the loop (SHUTDOWN): it would not
// be saved.
void Turn::read_connections(bool nested) {
  boost::asio::io_context& io = server_.io();
  Group& group = *group_;
  do {
    while (group.next < group.count && !io.stopped()) {
      if (group.next == 0) prefetch_group();
      const Group::Member& member = group.members[group.next++];
      member.connection->finish_read(member.ahead);
    }
    if (nested || io.stopped()) break;
    read_group();
  } while (group.count > 0);
  Connection* last = nullptr;
  while (!io.stopped() && (last = next_to_read()) != nullptr) last->read();
}

// Reads the next group; leaves it empty if only one client is left.
void Turn::read_group() {
  Group& group = *group_;
  group.next = group.count = 0;
  const size_t clients = to_read_.size() - next_to_read_;
  if (clients < 2) return;
  while (group.count < std::min(clients, kGroup)) {
    Group::Member& member = group.members[group.count++];
    member.connection = next_to_read();
    member.connection->read_ahead(member.ahead);
  }
  const Instant now = server_.refresh_now();
  for (size_t i = 0; i < group.count; ++i) {
    const Group::Member& member = group.members[i];
    if (member.ahead.received.count > 0)
      member.connection->last_interaction = now;  // not silent, though it may have to wait
  }
}

// Prefetches the requests of the group at once: one alone would wait for each of its few cache lines in
// turn. Pipelines are prefetched when they are executed.
void Turn::prefetch_group() {
  Group& group = *group_;
  std::array<RequestHandler::Upcoming, kGroup> requests;
  size_t count = 0;
  for (size_t i = 0; i < group.count; ++i) {
    auto& [connection, ahead] = group.members[i];
    if (ahead.requests.size() != 1 || connection->closing) continue;
    ahead.number = count;
    requests[count++] = {connection, connection->arguments(ahead.requests.front())};
  }
  server_.handler().prefetch({requests.data(), count});
}

void Turn::resume_soon(Connection& connection) {
  if (!std::exchange(connection.listed.to_resume, true)) to_resume_.push_back(&connection);
  request_end();
}

void Turn::resume_connections() {
  std::vector<Connection*> resumed;
  resumed.swap(to_resume_);
  for (Connection* connection : resumed) {
    if (server_.io().stopped()) return;
    connection->listed.to_resume = false;
    if (!connection->closing && !connection->suspended) connection->execute_rest();
  }
}

void Turn::confirm_later(Connection& connection) {
  connection.listed.unconfirmed = true;
  unconfirmed_.push_back(&connection);
  if (std::exchange(confirming_, true)) return;
  confirm_timer_.start(kSilence, [this] {
    confirming_ = false;
    confirm_silent();
  });
}

void Turn::confirm_silent() {
  const Instant now = server_.refresh_now();
  std::vector<Connection*> seen;
  seen.swap(unconfirmed_);
  for (Connection* connection : seen) {
    connection->listed.unconfirmed = false;
    if (now - connection->last_interaction < kSilence) {
      confirm_later(*connection);
    } else if (!connection->closing) {
      read_soon(*connection);
    }
  }
}

// --- Sending.

void Turn::flush_soon(Connection& connection) {
  if (!std::exchange(connection.listed.to_flush, true)) to_flush_.push_back(&connection);
  request_end();
}

void Turn::flush_connections() {
  flushing_.swap(to_flush_);
  if (io_threads() == nullptr) send_batch_.send(flushing_);
  for (Connection* connection : flushing_) {
    connection->listed.to_flush = false;
    if (connection->listed.to_close) continue;
    connection->flush();
    server_.count_memory(*connection);
  }
  flushing_.clear();
}

void Turn::send_now() {
  constexpr int kMaxBursts = 16;  // more than a socket takes at once
  if (hook_) hook_();
  for (int i = 0; i < kMaxBursts && !to_flush_.empty(); ++i) flush_connections();
  post_orders();
}

void Turn::use_io_threads(unsigned threads) {
  if (io_threads_ == nullptr) {
    if (threads <= 1) return;
    io_threads_ = std::make_unique<IoThreads>(server_.io(), [this] {
      if (!posts_orders_) request_end();
    });
  }
  io_threads_->use(threads - 1);
}

IoThreads* Turn::io_threads() const {
  return io_threads_ != nullptr && io_threads_->count() > 0 ? io_threads_.get() : nullptr;
}

std::vector<size_t> Turn::io_thread_clients() const {
  return io_threads_ != nullptr ? io_threads_->sockets_by_thread() : std::vector<size_t>();
}

void Turn::post_orders() {
  if (io_threads_ != nullptr) io_threads_->post();
  trunks_.flush();
  posts_orders_ = false;
  if (trunks_.has_work()) request_end();
}

void Turn::wait_at_gate(Connection& connection) {
  connection.listed.at_gate = true;
  at_gate_.push_back(&connection);
}

void Turn::release_gate(uint64_t offset) {
  if (!server_.gate().release(offset)) return;
  posts_orders_ = true;
  if (io_threads() == nullptr) send_batch_.send(at_gate_);
  std::erase_if(at_gate_, [this](Connection* connection) {
    connection->flush();
    server_.client_memory.count(*connection);
    connection->listed.at_gate = connection->waits_at_gate();
    return !connection->listed.at_gate;
  });
  post_orders();
}

void Turn::mark_output() {
  for (Connection* connection : to_flush_) connection->mark_output();
}

size_t Turn::disconnect_waiting() {
  for (Connection* connection : at_gate_) {
    connection->listed.at_gate = false;
    connection->drop();
  }
  return std::exchange(at_gate_, {}).size();
}

// --- Closing.

void Turn::close_soon(Connection& connection) {
  if (!std::exchange(connection.listed.to_close, true)) to_close_.push_back(&connection);
  request_end();
}

// Tells the handler of connections that end while a command is running, so that a long script sees that a replica has
// gone. Closes none, because what has begun may still use them.
void Turn::tell_of_closed() {
  for (; told_ < to_close_.size(); ++told_) {
    if (!to_close_[told_]->in_request()) server_.handler().closed(*to_close_[told_]);
  }
}

// Closes connections and tells the handler, which may close others: those are left for the next turn.
void Turn::close_connections() {
  std::vector<Connection*> closing;
  closing.swap(to_close_);
  told_ = 0;
  for (Connection* connection : closing) {
    if (connection->in_request()) {  // its command is still running, and requests another turn's end when done
      to_close_.push_back(connection);
      continue;
    }
    server_.handler().closed(*connection);
    forget(*connection);
    closed_(*connection);
  }
}

void Turn::forget(Connection& connection) {
  const Connection::Listed& listed = connection.listed;
  std::erase(to_close_, &connection);
  if (listed.to_flush) std::erase(to_flush_, &connection);
  if (listed.to_read) std::erase(to_read_, &connection);
  if (listed.to_resume) std::erase(to_resume_, &connection);
  if (listed.at_gate) std::erase(at_gate_, &connection);
  if (listed.unconfirmed) std::erase(unconfirmed_, &connection);
}

}  // namespace holdfast::server
