// Decides which of a client's unanswered requests the next primary must reject, because they may have taken down an earlier
// one. Positions are offsets in the client's input. Pure.
//
// A request is blamed if a primary named it and was then replaced. A primary that is killed, as for lack of memory,
// cannot send a last notice, so the request that it last reported as running counts as named. If it has reported none, and
// was executing input that was already in flight at the previous failover, that input is blamed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/link/running_notice.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

// Returns whether the request can be the cause of a failover. `down_after` is 0 if it is not known.
bool is_evidence(const link::RunningNotice& notice, Millis down_after);
// Returns whether it has taken much of `tolerance`, the time for which the sentinels wait for a busy primary.
inline bool explains_failover(const link::RunningNotice& notice, Millis tolerance) {
  return notice.duration >= tolerance / 2;
}

// How the proxy has lost a node's notices.
enum class Loss : uint8_t {
  process_ended,  // the node's host has closed the connection
  replaced,       // the node may still be running, or its host may be gone
};
// Returns whether the `last` notice before the loss names a request that may have killed the node. That is weak evidence,
// so its retries are rejected only if it happens twice.
bool may_be_fatal(const link::RunningNotice& last, Loss loss);

class Blame {
 public:
  // --- Events of the current primary.
  void named(uint64_t position, uint64_t answered);
  void acquit(uint64_t position) { std::erase(named_, position); }
  // It has survived the input that was sent again, or has named a request of any client.
  void clear_suspicion() { resent_ = 0; }

  // The client continues on another primary. Returns false if it must be disconnected instead, because the last one
  // failed although it was asked to reject the same input.
  [[nodiscard]] bool primary_replaced(uint64_t answered, uint64_t sent);

  std::string notes(uint64_t answered) const;  // for a new link; empty if no unanswered request is blamed

  void describe(Fields& field);  // see saved_state.cc
  bool operator==(const Blame&) const = default;

 private:
  std::vector<uint64_t> named_;   // by the current primary
  std::vector<uint64_t> blamed_;  // named by earlier ones
  uint64_t resent_ = 0;           // the input up to here was in flight when the current primary took over
  uint64_t blamed_until_ = 0;
};

}  // namespace holdfast::sentinel::proxy
