#include "node/io/background/lazy_free.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/memory/usage.h"
#include "common/process/helper_thread.h"
#include "node/io/background/allocator_control.h"
#include "node/io/background/process_facts.h"

namespace holdfast::node {

namespace {

// If this thread shares the executor's core, the kernel switches to the executor only at its next tick, up to 4 ms
// later. So the thread sleeps now and then.
constexpr std::chrono::microseconds kWork{100};
constexpr std::chrono::microseconds kRest{100};
// As in Redis, the pages of a flushed database go back to the kernel immediately.
constexpr size_t kWorthPurging = size_t{16} << 20;

// Frees a table of keys or an object in parts, with rests in between, until `hurry` is set.
template <class Large>
void free_gently(Large& garbage, const std::atomic<bool>& hurry) {
  for (auto begin = std::chrono::steady_clock::now(); !hurry && garbage.clear_some();) {
    if (std::chrono::steady_clock::now() - begin < kWork) continue;
    std::this_thread::sleep_for(kRest);
    begin = std::chrono::steady_clock::now();
  }
}

}  // namespace

LazyFree::~LazyFree() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

uint64_t LazyFree::pending_bytes() const {
  if (bytes_.load(std::memory_order_relaxed) == 0) return 0;
  const std::lock_guard lock(mutex_);
  const uint64_t freed = current_bytes_ == 0 ? 0 : account_->freed_bytes() - freed_before_;
  return bytes_ - std::min<uint64_t>(freed, current_bytes_);
}

// Returns whether values come faster than the thread frees them.
bool LazyFree::falls_behind() const {
  const uint64_t half = max_memory_ / 2;
  return max_memory_ != 0 && memory::used_bytes() > max_memory_ + half && pending_bytes() > half;
}

void LazyFree::reclaim(Garbage garbage, size_t objects) {
  // Frees a value here by returning. A whole table would take too long, and cannot be filled as fast as it is freed.
  // PendingGarbage relies on the order of its empty piece.
  const size_t bytes = bytes_of(garbage);
  if (bytes > 0 && !std::holds_alternative<Dict>(garbage) && falls_behind()) return;
  pending_.fetch_add(objects, std::memory_order_relaxed);
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back({std::move(garbage), objects, bytes});
    bytes_ += bytes;
  }
  if (!thread_.joinable()) {
    auto thread = process::start_thread([this] { run(); });
    if (!thread) return free_queued();
    thread_ = std::move(*thread);
  }
  changed_.notify_one();
}

// Frees the queue on the calling thread, because no thread could be started. The next object tries to start one again.
void LazyFree::free_queued() {
  for (const Job& job : std::exchange(queue_, {})) end(job);
}

void LazyFree::end(const Job& job) {
  freed_.fetch_add(job.objects, std::memory_order_relaxed);
  pending_.fetch_sub(job.objects, std::memory_order_release);  // An object that is no longer pending counts as freed.
  bytes_ -= job.bytes;
}

void LazyFree::run() {
  process::name_thread("lazy_free");
  (void)process::leave_open_files();
  const memory::ThreadAccount account;
  std::unique_lock lock(mutex_);
  account_ = &account;
  for (;;) {
    if (queue_.empty()) {
      if (stopping_) return;
      lock.unlock();
      // Free blocks in this thread's cache would otherwise keep pages in use.
      flush_thread_cache();
      lock.lock();
      changed_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
      continue;
    }
    Job job = std::move(queue_.front());
    queue_.pop_front();
    current_bytes_ = job.bytes;
    freed_before_ = account.freed_bytes();
    lock.unlock();
    const bool purges = std::holds_alternative<Dict>(job.garbage) && job.bytes >= kWorthPurging;
    {
      Garbage garbage = std::move(job.garbage);
      if (auto* table = std::get_if<Dict>(&garbage)) free_gently(*table, stopping_);
      if (auto* object = std::get_if<std::unique_ptr<Object>>(&garbage)) free_gently(**object, stopping_);
    }
    if (purges) release_free_memory();
    lock.lock();
    end(job);
    current_bytes_ = 0;
  }
}

}  // namespace holdfast::node
