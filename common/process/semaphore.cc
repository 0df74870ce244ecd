#include "common/process/semaphore.h"

#include <ctime>

namespace holdfast::process {

Semaphore::Semaphore() { (void)::sem_init(&semaphore_, 0, 0); }

Semaphore::~Semaphore() { (void)::sem_destroy(&semaphore_); }

void Semaphore::post() { (void)::sem_post(&semaphore_); }

void Semaphore::wait() { (void)::sem_wait(&semaphore_); }

bool Semaphore::wait_for(Nanos timeout) {
  if (timeout <= Nanos(0)) return ::sem_trywait(&semaphore_) == 0;
  const Nanos until = (SystemClock().now() + timeout).time_since_epoch();
  const auto seconds = std::chrono::duration_cast<Seconds>(until);
  const timespec deadline{static_cast<time_t>(seconds.count()), static_cast<long>((until - seconds).count())};
  return ::sem_clockwait(&semaphore_, CLOCK_MONOTONIC, &deadline) == 0;
}

}  // namespace holdfast::process
