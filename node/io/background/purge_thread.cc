#include "node/io/background/purge_thread.h"

#include <chrono>

#include "common/memory/jemalloc.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"
#include "node/io/background/allocator_control.h"

namespace holdfast::node {

namespace {

// Pages decay over ten seconds, so each period returns a few percent of them.
constexpr std::chrono::milliseconds kPeriod{250};

}  // namespace

void PurgeThread::set_running(bool running) {
  if (running == thread_.joinable() || !memory::has_jemalloc()) return;
  if (running) {
    stopping_ = false;
    // If the thread cannot be created, free pages of arenas that are no longer used stay with the process.
    auto thread = process::start_thread([this] { run(); });
    if (thread) thread_ = std::move(*thread);
    return;
  }
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  stopped_.notify_one();
  thread_.join();
}

void PurgeThread::run() {
  process::name_thread("purge");
  (void)process::leave_open_files();
  const memory::ThreadAccount account;
  process::step_back();
  std::unique_lock lock(mutex_);
  while (!stopped_.wait_for(lock, kPeriod, [this] { return stopping_; })) {
    lock.unlock();
    purge_decayed_pages();
    lock.lock();
  }
}

}  // namespace holdfast::node
