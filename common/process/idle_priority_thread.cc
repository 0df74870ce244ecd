#include "common/process/idle_priority_thread.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "common/base/optional_calls.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::process {

Result<> IdlePriorityThread::start(const char* name, std::function<void()> body) {
  name_ = name;
  auto thread = start_thread([this, body = std::move(body)] {
    const memory::ThreadAccount account;
    name_thread(name_);
    body();
  });
  if (!thread) return std::unexpected(std::move(thread.error()));
  thread_ = std::move(*thread);
  return {};
}

void IdlePriorityThread::join() {
  if (thread_.joinable()) thread_.join();
}

void IdlePriorityThread::hurry() {
  leaving_ = true;
  if (!may_call(OptionalCall::sched_setscheduler)) return;
  const sched_param none{};
  if (const int thread = idle_thread_; thread != 0) (void)::sched_setscheduler(thread, SCHED_OTHER, &none);
}

void IdlePriorityThread::work(const std::function<void()>& part) {
  clock_.store(thread_cpu_clock(), std::memory_order_relaxed);
  const Nanos before = thread_cpu_time();
  earlier_ns_.fetch_sub(before.count(), std::memory_order_relaxed);
  working_.store(::gettid(), std::memory_order_release);
  part();
  working_.store(0, std::memory_order_release);
  earlier_ns_.fetch_add(thread_cpu_time().count(), std::memory_order_relaxed);
}

void IdlePriorityThread::run_idle(const std::function<void()>& part) {
  try {
    std::thread([this, &part] {
      const memory::ThreadAccount account;
      name_thread(name_);
      idle_thread_ = ::gettid();
      // On a busy machine, the thread loses its CPU as soon as its priority drops. It must count as working by then, or
      // its starvation would go unnoticed.
      work([&] {
        if (leaving_) return;
        const sched_param none{};
        if (may_call(OptionalCall::sched_setscheduler)) (void)::sched_setscheduler(0, SCHED_IDLE, &none);
        part();
      });
    }).join();
    idle_thread_ = 0;
  } catch (const std::system_error&) {  // the thread cannot be created: run at normal priority
    hurry();
  }
  while (leaving_.exchange(false, std::memory_order_relaxed)) work(part);
}

Nanos IdlePriorityThread::cpu_time() {
  Nanos time{earlier_ns_.load(std::memory_order_relaxed)};
  if (working_.load(std::memory_order_acquire) != 0) time += thread_cpu_time_of(clock_.load(std::memory_order_relaxed));
  return told_ = std::max(told_, time);
}

bool IdlePriorityThread::runnable() const {
  const int thread = working_.load(std::memory_order_acquire);
  return thread != 0 && is_runnable(thread);
}

}  // namespace holdfast::process
