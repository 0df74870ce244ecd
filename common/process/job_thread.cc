#include "common/process/job_thread.h"

#include <utility>

#include "common/memory/usage.h"
#include "common/process/helper_thread.h"
#include "common/time/file_time.h"

namespace holdfast::process {

void JobThread::add(Job job) {
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
    if (std::exchange(running_, true)) return;
  }
  finish();  // the previous thread has no work left
  auto thread = start_thread([this] {
    const memory::ThreadAccount account;
    if (name_ != nullptr) name_thread(name_);
    run();
  });
  if (!thread) return run();
  thread_ = std::move(*thread);
}

void JobThread::drop_queued() {
  const std::lock_guard lock(mutex_);
  jobs_.clear();
}

void JobThread::finish() {
  const FileTimer timer(ExpectedWait::For::writer);
  if (thread_.joinable()) thread_.join();
}

void JobThread::run() {
  std::unique_lock lock(mutex_);
  while (!jobs_.empty()) {
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
    job = nullptr;  // without the lock, because closing a file that the job owns can take long
    lock.lock();
  }
  running_ = false;
}

}  // namespace holdfast::process
