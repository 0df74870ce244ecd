// WAIT and WAITAOF: how far the replicas have acknowledged the stream. Executor thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "common/time/clock.h"
#include "node/keyspace/aof_offset.h"

namespace holdfast::node {

// What a client in WAIT or WAITAOF waits for.
struct AckTarget {
  int64_t offset = 0;  // of the stream, to be acknowledged by `replicas` replicas
  size_t replicas = 0;
  bool synced = false;      // also on disk, in the replicas' own AOFs
  AofOffset aof_offset{};   // of this node's AOF, to be on disk; 0: not required
  bool open_slots = false;  // only replicas that read this node's open slots count
};

class Acknowledgements {
 public:
  using WaitToken = uint64_t;  // 0: no wait

  virtual ~Acknowledgements() = default;

  // Return how many online replicas have acknowledged at least `offset`, and how many have it on disk.
  virtual size_t acked(int64_t offset) const = 0;
  virtual size_t acked_synced(int64_t offset) const = 0;
  // Returns whether WAIT must wait even if acked() suffices: in strict mode, only new replies prove the primary's role.
  virtual bool asks_again() const { return false; }
  // Asks the replicas for their offsets. Calls `done` from the event loop with the count when the target is reached,
  // when `timeout` passes (empty: never) or when the awaited AOF is turned off, and with nullopt if the role changes.
  virtual WaitToken wait(const AckTarget& target, std::optional<Millis> timeout,
                         std::function<void(std::optional<size_t>)> done) = 0;
  virtual void cancel_wait(WaitToken token) = 0;  // `done` is not called
};

}  // namespace holdfast::node
