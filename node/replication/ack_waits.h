// Tracks the clients blocked in WAIT and WAITAOF. Each waits for a number of replicas to acknowledge an offset, for the
// append-only file to reach the disk, or for both, until a deadline. Pure.
//
// Tokens count up from 1 and are never reused. A wait that has ended is returned once and then forgotten.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/time/clock.h"
#include "node/replication/acknowledgements.h"
#include "node/replication/replica_table.h"

namespace holdfast::node {

class AckWaits {
 public:
  struct Over {
    uint64_t token = 0;
    size_t acked = 0;
  };

  uint64_t add(const AckTarget& target, std::optional<Instant> deadline);
  void cancel(uint64_t token) { waits_.erase(token); }
  bool empty() const { return waits_.empty(); }
  // Strict mode: a WAIT for an offset beyond this one counts no replica, because a minority proves nothing.
  void set_committed(int64_t offset) { committed_ = offset; }

  // Returns the waits that are satisfied. Call it after acknowledgements, after losing a replica, and after a sync of
  // the append-only file. `synced` is the offset up to which that file is on disk; empty if the file is off, which also
  // ends the waits for it.
  std::vector<Over> satisfied(const ReplicaTable& table, std::optional<AofOffset> synced);
  std::vector<Over> expired(const ReplicaTable& table, Instant now);
  std::vector<uint64_t> drain();  // ends all waits, on a change of role
  Instant deadline() const;       // Instant::max() if no wait has a deadline

 private:
  struct Wait {
    AckTarget target;
    Instant deadline = Instant::max();
  };
  size_t count(const ReplicaTable& table, const AckTarget& target) const;

  std::map<uint64_t, Wait> waits_;
  int64_t committed_ = INT64_MAX;
  uint64_t next_ = 1;
};

}  // namespace holdfast::node
