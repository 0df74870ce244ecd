// Keeps a client's transaction or script within the memory limit, and keeps a refusal inside it from losing data.
//
// The AOF and the replication stream copy the writes only after the last command, when nothing can be refused any more, so
// their memory is reserved earlier. See docs/internals/memory-limits.md. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "common/resp/memory_room.h"
#include "node/engine/request.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

class Node;

// Returns the memory that the AOF and the replicas need for one of many commands that are propagated together.
size_t propagation_bytes(Node& node, size_t words, size_t bytes);

class UnitMemory {
 public:
  // Lives as long as EXEC or a script runs. A script inside EXEC shares the transaction's state.
  UnitMemory(Node& node, Origin origin, bool may_write);
  ~UnitMemory();
  UnitMemory(const UnitMemory&) = delete;
  UnitMemory& operator=(const UnitMemory&) = delete;

  // Returns whether the node can afford a transaction whose queue has just grown from `bytes_before`.
  static bool admits_queue(Node& node, const Transaction& transaction, size_t bytes_before);
  // Returns whether all writes of a transaction fit.
  bool admits_transaction(std::span<const OwnedCommand> commands);
  // Returns whether a script's next write fits.
  bool admits_write(const Request& write);
  // Returns whether a script that has read `read_bytes` could still return them or write them back after this command.
  bool admits_removal(const Request& write, size_t read_bytes);

  // Records that a command's reply or result was refused. A later write could remove the only copy of that data.
  void stop_writes() { whole_.stopped_ = true; }
  bool has_refused() const { return whole_.stopped_; }
  // Returns an error for such a later write.
  std::optional<std::string> refusal(const Request& request) const {
    return has_refused() ? refusal_to_change(request) : std::nullopt;
  }

  bool may_write() const { return may_write_; }
  // Returns the memory that the writes will still need when the unit closes.
  size_t reserved_bytes() const { return reserved_; }
  // Returns what the writes of an admitted transaction take while it runs.
  size_t stored_bytes() const { return stored_; }

 private:
  std::optional<std::string> refusal_to_change(const Request& request) const;
  bool reserve(size_t written, size_t largest, size_t needed_now);
  bool fits_replica(const Request& write, size_t bytes);

  Node& node_;
  const bool limited_;
  UnitMemory& whole_;  // the outermost one, which has the state below
  const bool may_write_;
  size_t written_ = 0, largest_ = 0, reserved_ = 0;
  size_t unasked_ = resp::MemoryRoom::kStep;  // what a script may write before it asks again
  size_t moved_ = 0;                          // what this script had read at its first removal
  size_t stored_ = 0;
  size_t queued_ = 0, checked_ = 0;  // what a script's writes take on a replica, now and at the last check
  uint64_t resident_ = 0;            // the most at any such check, without the pending effects
  bool has_removed_ = false;
  bool stopped_ = false;
};

}  // namespace holdfast::node
