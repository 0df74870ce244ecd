// Decides whether a proxied request may still wait for the replicas that a node lacks. Pure.
//
// Waiting hides a failover, but not an outage. The wait therefore counts from the beginning of the shortage, and not from the
// arrival of a request or a client.
#pragma once

#include <optional>
#include <utility>

#include "common/time/clock.h"

namespace holdfast::node {

class ReplicaShortage {
 public:
  // `leads`: the node serves as the primary. It gets a new wait when it begins to, because its replicas have yet to connect.
  void observe(bool lacks_replicas, bool leads, Instant now) {
    const bool promoted = !std::exchange(leads_, leads) && leads;
    if (!lacks_replicas || promoted) since_.reset();
    if (lacks_replicas && !since_) since_ = now;
  }
  bool has_outlasted(Millis hold_time, Instant now) const { return since_ && now - *since_ >= hold_time; }

 private:
  std::optional<Instant> since_;
  bool leads_ = false;
};

}  // namespace holdfast::node
