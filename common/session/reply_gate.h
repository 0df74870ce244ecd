// The reply gate: no byte goes to a client before the offset at which it was produced is released.
//
// Offsets are those of the append-only file. The producer moves `produced` forward as effects are logged, and the log
// releases the gate when they are safe. While produced > released, the gate holds what commands write until `produced`
// is released, or until an earlier offset if the command says that it depends on no more. One gate for each server,
// executor thread only. See docs/internals/event-loop.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace holdfast::server {

class ReplyGate {
 public:
  // Makes all output from now on, and the current reply, depend on everything up to `offset`.
  void produce(uint64_t offset) {
    produced_ = offset;
    dependence_ = UINT64_MAX;
  }
  uint64_t produced() const { return produced_; }
  uint64_t released() const { return released_; }
  bool holding() const { return produced_ > released_; }

  // Declares that the current request's output depends on nothing after `offset`, unless more is produced before the
  // request ends. To be called while the gate holds. Messages caused by other requests depend on everything produced.
  void depend_on(uint64_t offset) { dependence_ = offset; }

  // Returns the offset that the output just written must wait for, and resets it: that of depend_on(), or all that is
  // produced.
  uint64_t take_dependence() { return std::min(std::exchange(dependence_, UINT64_MAX), produced_); }

  // Records that everything up to `offset` is safe. Returns false if that was known. Server::release_gate() also sends
  // what waited for it.
  bool release(uint64_t offset) {
    if (offset <= released_) return false;
    released_ = offset;
    return true;
  }

 private:
  uint64_t dependence_ = UINT64_MAX;
  uint64_t produced_ = 0;
  uint64_t released_ = 0;
};

}  // namespace holdfast::server
