// A state that an object may be in, and how many objects are: INFO tells it without a look at each client. `State` is any
// type that tells one state from others. Executor thread only.
#pragma once

#include <cstddef>

namespace holdfast::server {

template <class State>
class CountedState {
 public:
  explicit CountedState(bool on = false) { *this = on; }
  ~CountedState() { *this = false; }
  CountedState(const CountedState&) = delete;
  CountedState& operator=(const CountedState&) = delete;

  CountedState& operator=(bool on) {
    if (on != on_) on ? ++count_ : --count_;
    on_ = on;
    return *this;
  }
  operator bool() const { return on_; }

  static size_t count() { return count_; }

 private:
  static inline size_t count_ = 0;
  bool on_ = false;
};

}  // namespace holdfast::server
