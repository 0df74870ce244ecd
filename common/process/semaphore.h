// A counting semaphore that starts at zero. Any thread may use it, and it takes no lock.
//
// Use it in place of std::counting_semaphore, which yields the processor several times before it sleeps. On a busy
// machine, each yield costs a normal thread milliseconds, and a thread at SCHED_IDLE seconds.
//
// A signal can end a wait early, so callers must check what they were waiting for.
#pragma once

#include <semaphore.h>

#include "common/time/clock.h"

namespace holdfast::process {

class Semaphore {
 public:
  Semaphore();
  ~Semaphore();
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  void post();
  void wait();
  // Returns whether it took a post. Without a positive timeout, it never sleeps.
  bool wait_for(Nanos timeout);

 private:
  ::sem_t semaphore_{};
};

}  // namespace holdfast::process
