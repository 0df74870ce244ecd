#include "common/server/io_threads.h"

#include <sys/eventfd.h>

#include <algorithm>
#include <span>
#include <utility>

#include "common/log/log.h"
#include "common/memory/prefetch.h"
#include "common/server/io_thread.h"
#include "common/server/threaded_socket.h"

namespace holdfast::server {

namespace {

// A batch with this much is posted without waiting for the turn's end.
constexpr size_t kOutputOfABatch = size_t{64} * 1024;

// Another core has just written the batch. The processor itself prefetches the rest of a long input.
void prefetch_inputs(const EventBatch& batch, std::span<ThreadedSocket* const> sockets) {
  constexpr size_t kBytesOfARequest = 128;
  for (const IoEvent& event : batch.events) {
    if (event.request_count == 0 || sockets[event.slot] == nullptr) continue;
    const ParsedInput input = batch.input_of(event);
    prefetch_bytes(sockets[event.slot], sizeof(ThreadedSocket));
    prefetch_bytes(input.bytes.data(), std::min(input.bytes.size(), kBytesOfARequest));
    prefetch_line(input.arguments + input.requests.front().first);
  }
}

}  // namespace

IoThreads::IoThreads(boost::asio::io_context& io, std::function<void()> wake)
    : wake_(std::move(wake)),
      signals_(io, std::make_unique<net::SocketTransport>(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)), *this) {
  signals_.start(net::Stream::Delivery::at_once);
}

void IoThreads::use(unsigned count) {
  while (lanes_.size() < count) {
    auto thread = signals_.fd() < 0 ? fail("cannot create an eventfd") : IoThread::start(signals_.fd());
    if (!thread) {
      log::warning("io-threads: started only {} of {} threads: {}", lanes_.size() + 1, count + 1, thread.error().text);
      break;
    }
    lanes_.push_back({.thread = std::move(*thread)});
  }
  in_use_ = std::min<size_t>(count, lanes_.size());
}

std::vector<size_t> IoThreads::sockets_by_thread() const {
  std::vector<size_t> counts(lanes_.size());
  std::ranges::transform(lanes_, counts.begin(), &Lane::sockets);
  return counts;
}

IoThreads::~IoThreads() { post(); }

size_t IoThreads::deliver() {
  const size_t delivery = delivered_.size();
  delivered_inputs_ = 0;
  for (const Lane& lane : lanes_) {
    lane.thread->events().take(delivered_);
    senders_.resize(delivered_.size(), lane.thread.get());
  }
  for (size_t i = delivery; i < delivered_.size(); ++i) prefetch_inputs(*delivered_[i], sockets_);
  for (size_t i = delivery; i < delivered_.size(); ++i) {
    for (const IoEvent& event : delivered_[i]->events) {
      if (event.kind == IoEvent::Kind::input) ++delivered_inputs_;
      if (event.kind == IoEvent::Kind::closed) free_slots_.push_back(event.slot);
      if (ThreadedSocket* socket = sockets_[event.slot]) socket->notice(event, *delivered_[i]);
    }
  }
  return delivery;
}

void IoThreads::release(size_t delivery) {
  for (size_t i = delivery; i < delivered_.size(); ++i) {
    for (const IoEvent& event : delivered_[i]->events) {
      if (ThreadedSocket* socket = sockets_[event.slot]) socket->keep_input();
    }
    if (delivered_[i]->capacity > 2 * EventBatch::kUsualCapacity) continue;  // too large to keep
    delivered_[i]->transports.clear();  // of clients that were closed while they were handed back
    senders_[i]->events().recycle(std::move(delivered_[i]));
  }
  delivered_.resize(delivery);
  senders_.resize(delivery);
}

void IoThreads::post() {
  for (Lane& lane : lanes_) {
    if (lane.orders != nullptr) lane.thread->orders().post(std::move(lane.orders));
  }
}

bool IoThreads::has_orders() const {
  return std::ranges::any_of(lanes_, [](const Lane& lane) { return lane.orders != nullptr; });
}

OrderBatch& IoThreads::orders_for(Place place) {
  Lane& lane = lanes_[place.thread];
  if (lane.orders == nullptr) {
    lane.orders = lane.thread->orders().open();
    wake_();
  }
  return *lane.orders;
}

IoThreads::Place IoThreads::adopt(ThreadedSocket& socket, AdoptedSocket adopted) {
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<uint32_t>(sockets_.size()));
    sockets_.push_back(nullptr);
  }
  const auto lane =
      std::ranges::min_element(lanes_.begin(), lanes_.begin() + static_cast<ptrdiff_t>(in_use_), {}, &Lane::sockets);
  const Place place{.thread = static_cast<uint32_t>(lane - lanes_.begin()), .slot = free_slots_.back()};
  free_slots_.pop_back();
  sockets_[place.slot] = &socket;
  ++lane->sockets;
  orders_for(place).sockets.push_back(std::move(adopted));
  order(place, Order::Kind::adopt);
  return place;
}

void IoThreads::order(Place place, Order::Kind kind, size_t size) {
  orders_for(place).orders.push_back({.kind = kind, .slot = place.slot, .size = static_cast<uint32_t>(size)});
}

void IoThreads::send(Place place, std::string_view bytes) {
  Lane& lane = lanes_[place.thread];
  OrderBatch* batch = &orders_for(place);
  if (batch->bytes.size() >= kOutputOfABatch) {
    lane.thread->orders().post(std::move(lane.orders));
    lane.orders = lane.thread->orders().open_empty();
    batch = lane.orders.get();
  }
  batch->bytes += bytes;
  order(place, Order::Kind::send, bytes.size());
}

void IoThreads::lend(Place place, Loan loan) {
  orders_for(place).loans.push_back(std::move(loan));
  order(place, Order::Kind::lend);
}

void IoThreads::close(Place place) {
  sockets_[place.slot] = nullptr;
  --lanes_[place.thread].sockets;
  order(place, Order::Kind::close);
}

}  // namespace holdfast::server
