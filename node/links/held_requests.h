// Lets a proxied request wait where a direct one would be refused, and resumes its client later. Executor thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/proxy/replica_shortage.h"
#include "node/replication/write_status.h"

namespace holdfast::node {

class Node;

class HeldRequests {
 public:
  static constexpr Millis kMaxHoldTime = std::chrono::hours(1);

  explicit HeldRequests(Node& node) : node_(node) {}

  // Returns whether a request must wait instead of being refused. The session is then resumed later.
  bool holds(server::Session& session, bool writes, bool scripts, Millis hold_time);
  bool holds_for_script(server::Session& session, Millis hold_time);  // the same, instead of BUSY
  void hold(server::Session& session);                                // until the next tick at the latest
  const ReplicaShortage& shortage() const { return shortage_; }

  void release_all() { release(true); }
  void end_turn() {
    if (!held_.empty()) release(false);
  }
  void tick();

 private:
  void observe(const WriteStatus& status);
  void release(bool all);

  Node& node_;
  std::vector<uint64_t> held_;  // client IDs
  uint8_t held_for_ = 0;
  ReplicaShortage shortage_;
};

}  // namespace holdfast::node
