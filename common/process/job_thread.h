// Runs slow jobs, such as syncing a file, one after another on a background thread. The thread exists only while there
// are jobs, because a thread that shares the process's open files slows the executor down (see leave_open_files()).
// All calls come from one thread.
#pragma once

#include <deque>
#include <functional>
#include <mutex>
#include <thread>

namespace holdfast::process {

class JobThread {
 public:
  using Job = std::move_only_function<void()>;

  // `name` appears in top and gdb. If it is null, the thread inherits the caller's name.
  explicit JobThread(const char* name) : name_(name) {}
  ~JobThread() { finish(); }

  // Queues a job. If no thread can be started, runs it before returning.
  void add(Job job);
  // Discards the jobs that have not started yet.
  void drop_queued();
  // Waits until all jobs have run.
  void finish();

 private:
  void run();

  const char* const name_;
  std::thread thread_;
  std::mutex mutex_;  // guards the members below
  std::deque<Job> jobs_;
  bool running_ = false;  // the thread will check `jobs_` again
};

}  // namespace holdfast::process
