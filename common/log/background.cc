#include "common/log/background.h"

#include <pthread.h>

#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "common/memory/usage.h"
#include "common/time/clock.h"

namespace holdfast::log {

namespace {

constexpr size_t kMaxQueuedBytes = size_t{1} << 20;
constexpr Millis kLinePatience{20};  // if the log's disk works, the last line before an abrupt exit still arrives
constexpr Seconds kExitPatience{2};

struct LineQueue {
  void write_all() {
    const memory::ThreadAccount account;
    (void)::pthread_setname_np(::pthread_self(), "server-log");
    std::unique_lock lock(mutex);
    for (; !lines.empty(); lines.pop_front()) {
      const auto& [size, write_line] = lines.front();
      lock.unlock();
      write_line();
      lock.lock();
      bytes -= size;
    }
    emptied.notify_all();
  }
  void wait(std::unique_lock<std::mutex>& lock, Nanos patience) {
    emptied.wait_for(lock, patience, [this] { return lines.empty(); });
  }

  std::mutex mutex;
  std::condition_variable emptied;
  std::deque<std::pair<size_t, std::function<void()>>> lines;  // a thread runs while there are any
  size_t bytes = 0;
  bool on = false;
};

// The queue is never destroyed, because its thread may still be blocked when the process exits.
LineQueue& line_queue() {
  static LineQueue* const queue = [] {
    (void)std::atexit([] {
      std::unique_lock lock(line_queue().mutex);
      line_queue().wait(lock, kExitPatience);
    });
    return new LineQueue;
  }();
  return *queue;
}

}  // namespace

void write_in_background(bool on) {
  const std::lock_guard lock(line_queue().mutex);
  line_queue().on = on;
}

bool queue_line(size_t bytes, std::function<void()> write_line) {
  LineQueue& queue = line_queue();
  std::unique_lock lock(queue.mutex);
  const bool first = queue.lines.empty();
  if (first && !queue.on) return false;
  if (queue.bytes >= kMaxQueuedBytes) return true;
  try {
    if (first) std::thread([&queue] { queue.write_all(); }).detach();
  } catch (const std::system_error&) {
    return false;
  }
  queue.lines.emplace_back(bytes, std::move(write_line));
  queue.bytes += bytes;
  if (first) queue.wait(lock, kLinePatience);
  return true;
}

}  // namespace holdfast::log
