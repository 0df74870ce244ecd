#include "common/server/threaded_socket.h"

#include <algorithm>
#include <utility>

namespace holdfast::server {

namespace {

// Each read takes a round trip to the thread, so a lone pipeline needs large ones. But many large reads would delay other
// clients and let publishers outrun their subscribers, so the clients of a turn share that allowance.
constexpr size_t kUsualRead = size_t{16} * 1024;
constexpr size_t kSharedRead = size_t{128} * 1024;
constexpr size_t kLargestRead = size_t{1024} * 1024;

}  // namespace

ThreadedSocket::ThreadedSocket(IoThreads& threads, std::unique_ptr<net::Transport> transport, net::StreamEvents& events)
    : threads_(threads),
      events_(events),
      transport_bytes_(transport->memory_bytes()),
      place_(threads.adopt(*this, {std::move(transport), inputs_})) {}

ThreadedSocket::~ThreadedSocket() { threads_.close(place_); }

void ThreadedSocket::notice(const IoEvent& event, EventBatch& batch) {
  transport_bytes_ = event.transport_bytes;
  switch (event.kind) {
    case IoEvent::Kind::input:
      input_ = batch.input_of(event);
      ++delivered_inputs_;
      sends_much_ = event.size >= kUsualRead;
      reading_ = buffers_freed_ = false;
      return events_.readable();
    case IoEvent::Kind::sent:
    case IoEvent::Kind::full:
      unconfirmed_ -= event.size;
      full_ = event.kind == IoEvent::Kind::full;
      if (!full_) wake_writer();
      return;
    case IoEvent::Kind::returned:
      sent_of_loan_ = event.size;
      lent_ = waits_writable_ = false;
      return events_.writable();
    case IoEvent::Kind::ended:
      after_input_ = net::IoStatus::ended;
      return events_.readable();
    case IoEvent::Kind::failed:
      after_input_ = net::IoStatus::failed;
      break;
    case IoEvent::Kind::handed_back:
      receiver_(std::move(batch.transports[event.begin]));
      break;
    case IoEvent::Kind::closed:
      return;
  }
  events_.readable();
  wake_writer();
}

// --- Input.

net::Transfer ThreadedSocket::read_some(std::span<char> to) {
  if (input_.bytes.empty()) return {.status = after_input_};
  return consumed(input_.bytes.copy(to.data(), to.size()));
}

net::Transfer ThreadedSocket::skip_input() { return consumed(input_.bytes.size()); }

net::Transfer ThreadedSocket::consumed(size_t count) {
  input_ = {.bytes = input_.bytes.substr(count)};
  if (input_.bytes.empty() && !kept_.empty()) std::string().swap(kept_);
  const bool more = !input_.bytes.empty() || after_input_ != net::IoStatus::wants_read;
  return {.count = count, .status = more ? net::IoStatus::done : net::IoStatus::drained};
}

// More input may have been delivered since the last read, while the client's command served other clients.
void ThreadedSocket::wait_readable(size_t request_bytes) {
  if (!input_.bytes.empty() || after_input_ != net::IoStatus::wants_read) return events_.readable();
  if (std::exchange(reading_, true)) return;
  const size_t share = sends_much_ ? kSharedRead / std::max<size_t>(threads_.delivered_inputs(), 1) : 0;
  threads_.order(place_, Order::Kind::read, std::clamp(std::max(share, request_bytes), kUsualRead, kLargestRead));
}

// --- Output.

net::IoStatus ThreadedSocket::write_status() const {
  if (after_input_ == net::IoStatus::failed) return net::IoStatus::failed;
  return full_ || lent_ || receiver_ || unconfirmed_ == kSendWindow ? net::IoStatus::wants_write : net::IoStatus::done;
}

net::Transfer ThreadedSocket::write_some(std::string_view bytes) {
  if (const net::IoStatus status = write_status(); status != net::IoStatus::done) return {.status = status};
  bytes = bytes.substr(0, kSendWindow - unconfirmed_);
  threads_.send(place_, bytes);
  unconfirmed_ += bytes.size();
  buffers_freed_ = false;
  return {.count = bytes.size()};
}

void ThreadedSocket::lend(Loan loan) {
  threads_.lend(place_, std::move(loan));
  lent_ = true;
  buffers_freed_ = false;
}

bool ThreadedSocket::confirm_sent() {
  if ((unconfirmed_ == 0 && !receiver_) || after_input_ == net::IoStatus::failed) return true;
  if (!receiver_) threads_.order(place_, Order::Kind::confirm);  // handing the socket back confirms it too
  wait_writable();
  return false;
}

void ThreadedSocket::wake_writer() {
  if (std::exchange(waits_writable_, false)) events_.writable();
}

void ThreadedSocket::free_buffers() {
  if (transport_bytes_ > 0 && !std::exchange(buffers_freed_, true)) threads_.order(place_, Order::Kind::free_buffers);
}

size_t ThreadedSocket::memory_bytes() const {
  return sizeof *this + transport_bytes_ + kept_.size() + (full_ ? unconfirmed_ : 0);
}

void ThreadedSocket::hand_back(Receiver receiver) {
  if (!std::exchange(receiver_, std::move(receiver))) threads_.order(place_, Order::Kind::hand_back);
}

}  // namespace holdfast::server
