// Invalidates the client-side caches of keys that have expired, but that a site keeps hidden. Their removal does that too,
// but in a partition it can come hours later.
#pragma once

#include <cstdint>

#include "common/time/clock.h"

namespace holdfast::node {

class Node;

class HiddenKeyScan {
 public:
  // Continues the scan for at most a millisecond, if any client uses tracking. Must not be called within a command.
  void tick(Node& node, WallTime now);

 private:
  // A scan looks for the keys that expired between the start of the previous scan and its own, so it reports each once.
  WallTime from_{}, until_{};
  int databases_left_ = 0;
  uint64_t cursor_ = 0;
};

}  // namespace holdfast::node
