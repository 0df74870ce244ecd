// Removes expired keys, and expired fields of hashes, that no client accesses. A cycle begins with each tick and goes
// on in slices between the requests. Executor thread only.
#pragma once

#include "common/time/clock.h"
#include "node/keyspace/expiry_cycle.h"

namespace holdfast::node {

class Node;

class ActiveExpiry {
 public:
  explicit ActiveExpiry(Node& node) : node_(node) {}

  void enable(bool on) { enabled_ = on; }  // DEBUG SET-ACTIVE-EXPIRE
  // Begins the next cycle, unless one is running.
  void begin();
  // Continues the cycle up to `until` and a few dozen keys more. Returns whether there is more to do in this cycle.
  bool slice(Instant until);
  bool running() const { return cycle_.running() || elements_due_; }

 private:
  void expire_own_keys();
  void clean_up_producers();
  bool allowed() const;

  Node& node_;
  bool enabled_ = true;
  ExpiryCycle cycle_;
  bool elements_due_ = false;  // fields of hashes have expired: the cycle's second part
  Nanos time_spent_{0};        // on this cycle
};

}  // namespace holdfast::node
