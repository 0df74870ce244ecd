// Makes the caller of a synchronous FLUSHDB or FLUSHALL wait until the reclaimer has freed the keys, while other clients
// are served. Executor thread only.
//
// The command replies as usual, and only the sending of that reply is delayed. So this works for transactions and scripts
// too, and the reply gate and the proxy's receipts treat the flush like any other write.
#pragma once

#include <cstdint>
#include <map>

#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/keyspace/reclaimer.h"

namespace holdfast::node {

class Node;

class FlushWaits {
 public:
  explicit FlushWaits(Node& node) : node_(node) {}

  // Makes the client wait for what the reclaimer has now, if that is anything.
  void begin(server::Session& session);
  // Ends the waits whose memory is free. Called at the time given to ProcessControl::wake_at().
  void poll();

 private:
  struct Wait {
    PendingGarbage garbage;
    Instant begun;
  };
  void poll_later(const Wait& wait);

  Node& node_;
  std::map<uint64_t, Wait> waits_;  // by client
};

}  // namespace holdfast::node
