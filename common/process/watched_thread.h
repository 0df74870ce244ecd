// Lets other threads find out whether the thread that has constructed this object is working or sleeping.
#pragma once

#include <ctime>

namespace holdfast::process {

class WatchedThread {
 public:
  WatchedThread();

  // Returns whether the thread is running, or is waiting for a CPU. Takes a millisecond if it is not.
  bool wants_cpu() const;

 private:
  int id_;
  clockid_t cpu_clock_;
};

}  // namespace holdfast::process
