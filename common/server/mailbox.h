// A queue of batches from one thread, the writer, to another, the reader. Neither ever waits for the other.
//
// The reader sleeps in epoll with an edge-triggered eventfd, which nobody needs to read. The writer signals it when the
// queue was empty, so the reader must call take() after each signal.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace holdfast::server {

// `Batch` has a member `Batch* next`, and a function clear().
template <class Batch>
class Mailbox {
 public:
  using Batches = std::vector<std::unique_ptr<Batch>>;

  explicit Mailbox(int readers_eventfd) : eventfd_(readers_eventfd) {}
  ~Mailbox() {
    Batches rest;
    take(rest);
    free_spares();
  }
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // --- For the writer.
  // Returns a batch to add to. While the reader is busy, that is the last one posted, so that the queue does not fill
  // with batches that are nearly empty. The one before it stays in the queue, so the reader always has work.
  std::unique_ptr<Batch> open() {
    Batch* last = std::exchange(last_, nullptr);
    if (last != nullptr && before_last_ != nullptr && newest_.compare_exchange_strong(last, before_last_)) {
      return std::unique_ptr<Batch>(last);
    }
    return open_empty();
  }
  std::unique_ptr<Batch> open_empty() {
    for (std::atomic<Batch*>& spare : spares_) {
      if (Batch* batch = spare.exchange(nullptr)) {
        batch->clear();
        return std::unique_ptr<Batch>(batch);
      }
    }
    return std::make_unique<Batch>();
  }
  void post(std::unique_ptr<Batch> batch) {
    last_ = batch.release();
    before_last_ = newest_.load();
    do {
      last_->next = before_last_;
    } while (!newest_.compare_exchange_weak(before_last_, last_));
    if (before_last_ == nullptr) signal();
  }
  void signal() const {
    const uint64_t one = 1;
    (void)!::write(eventfd_, &one, sizeof one);
  }

  // --- For the reader.
  // Appends all batches that are in the queue, oldest first.
  void take(Batches& batches) {
    if (newest_.load() == nullptr) return;
    const auto first = static_cast<std::ptrdiff_t>(batches.size());
    for (Batch* batch = newest_.exchange(nullptr); batch != nullptr; batch = batch->next) batches.emplace_back(batch);
    std::reverse(batches.begin() + first, batches.end());
  }
  // Lets the writer use a batch's memory again.
  void recycle(std::unique_ptr<Batch> batch) {
    for (std::atomic<Batch*>& spare : spares_) {
      if (batch != nullptr) batch.reset(spare.exchange(batch.release()));
    }
  }

  // Any thread.
  void free_spares() {
    for (std::atomic<Batch*>& spare : spares_) delete spare.exchange(nullptr);
  }

 private:
  static constexpr size_t kCacheLine = 64;

  const int eventfd_;
  Batch* last_ = nullptr;  // the writer's, and not to be dereferenced unless it is taken back from the queue
  Batch* before_last_ = nullptr;
  alignas(kCacheLine) std::atomic<Batch*> newest_{nullptr};
  std::array<std::atomic<Batch*>, 3> spares_{};
};

}  // namespace holdfast::server
