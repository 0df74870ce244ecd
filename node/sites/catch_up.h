// Follows the batches that arrive on one site link, to tell whether this site is current with the peer.
//
// A long batch does not have the writes that the peer accepted while sending it. The catch-up therefore ends only with a
// short batch, or with one that is no shorter than its predecessor, because the backlog has then stopped shrinking.
#pragma once

#include <optional>
#include <utility>

#include "common/time/clock.h"

namespace holdfast::node::sites {

class CatchUp {
 public:
  static constexpr Millis kShortBatch{1000};
  static constexpr Millis kLongBatch{5000};

  void begin(Instant now) { batch_began_ = now; }
  // A packet has arrived that leaves its batch incomplete, or that cannot be merged yet.
  void batch_continues(Instant now) { batch_began_ = batch_began_.value_or(now); }
  void batch_ended(Instant now) {
    const Nanos took = now - std::exchange(batch_began_, std::nullopt).value_or(now);
    ended_ |= took < kShortBatch || took >= previous_batch_;
    previous_batch_ = took;
  }

  bool ended() const { return ended_; }
  bool behind(Instant now) const { return !ended_ || now - batch_began_.value_or(now) >= kLongBatch; }

 private:
  std::optional<Instant> batch_began_;
  Nanos previous_batch_ = Nanos::max();
  bool ended_ = false;
};

}  // namespace holdfast::node::sites
