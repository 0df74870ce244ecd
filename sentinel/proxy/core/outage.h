// Decides when a wait for a node has become an outage, for the clients of one port. Pure.
//
// Holding a client hides a failover, but it cannot hide an outage. Once no client has been served for the hold time, the port
// therefore refuses new ones as a stopped server does, so that applications fall back instead of waiting. A client that had
// a link is different: if it is disconnected, its library may repeat a write. It is kept for as long as a direct connection
// would last, which is through a partition, but not through the end of the server.
#pragma once

#include <optional>

#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

class Outage {
 public:
  struct Observation {
    bool waiting = false;                  // a client is waiting for a node, or might have to
    bool unreachable = false;              // the node's host does not respond at all
    std::optional<Instant> heard_at = {};  // the last frame on the proxy's own link, if that is open
    Instant busy_at = {};  // when the sentinels last reported the primary as busy. The time until then does not count.
  };

  explicit Outage(Millis hold_time) : hold_time_(hold_time) {}

  void observe(const Observation& observation, Instant now);  // call it regularly
  void end();                                                 // a node has served a client

  bool refuses_clients() const { return age_ >= hold_time_; }
  // Returns whether a client that has had no link since `held_since` must be disconnected.
  bool ends_wait(Instant held_since, bool had_link, Instant now) const;
  // Returns whether the proxy should open its own link again. Without new clients, nothing else shows whether the node serves.
  bool wants_probe() const { return age_ >= hold_time_ / 2; }

  void describe(Fields& field);  // see saved_state.cc

 private:
  const Millis hold_time_;
  std::optional<Instant> since_;
  Nanos age_{0};  // at the last observation
  Instant waited_at_, busy_at_, unreachable_at_;
};

}  // namespace holdfast::sentinel::proxy
