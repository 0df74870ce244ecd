// Decides whether the next write of a client's transaction or script fits the memory limit.
//
// The AOF and the replication stream copy the writes only after the last command, when nothing can be refused any more, so
// their memory is reserved earlier. See docs/internals/memory-limits.md. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>

#include "node/engine/request.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

class MemoryGuard;
class Node;

// Returns the memory that the AOF and the replicas need for one of many commands that are propagated together.
size_t propagation_bytes(Node& node, size_t words, size_t bytes);

class UnitMemory {
 public:
  // Lives as long as the outermost EXEC or script that may write.
  explicit UnitMemory(Node& node);
  ~UnitMemory();
  UnitMemory(const UnitMemory&) = delete;
  UnitMemory& operator=(const UnitMemory&) = delete;

  // Returns whether the node can afford a transaction whose queue has just grown from `bytes_before`.
  static bool admits_queue(Node& node, const Transaction& transaction, size_t bytes_before);
  bool admits(const Request& request);
  bool has_room_for_undo(size_t bytes);

  // Makes the guard grant all further memory, to a unit that cannot be undone.
  void lift_limits() { limited_ = false; }
  bool is_limited() const;
  // Returns the memory that the writes will still need when the unit closes.
  size_t reserved_bytes() const { return reserved_; }

 private:
  bool fits_replica(size_t bytes);

  Node& node_;
  MemoryGuard* const guard_;  // null without a memory budget
  size_t written_ = 0, largest_ = 0, reserved_ = 0;
  const uint64_t used_at_start_;
  uint64_t used_at_check_;
  size_t unchecked_ = 0;             // what the writes since that check are expected to take
  size_t queued_ = 0, checked_ = 0;  // what a script's writes take on a replica, now and at the last check
  uint64_t resident_ = 0;            // the most at any such check, without what a replica does not have
  bool limited_ = true;
};

}  // namespace holdfast::node
