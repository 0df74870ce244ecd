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

// Tells whether the peer is catching up with a third site, or has yet to pass on what it got from there.
class RelayedBacklog {
 public:
  void set_peer_catching_up(bool catching_up) {
    // The batch that is arriving may have begun before the peer had everything, but the next one cannot have.
    if (std::exchange(peer_catching_up_, catching_up)) awaited_batches_ = 2;
  }
  void batch_ended() { awaited_batches_ -= awaited_batches_ > 0 ? 1 : 0; }
  bool remains() const { return peer_catching_up_ || awaited_batches_ > 0; }

 private:
  bool peer_catching_up_ = false;
  int awaited_batches_ = 0;
};

}  // namespace holdfast::node::sites
