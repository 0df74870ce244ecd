// What a copy of the data has promised in strict mode: to obey no sentinel and no primary of a lower epoch than the
// highest it has heard of. Pure.
//
// A copy is fenced by the leader of a failover: from then on it acknowledges nothing and answers no write. It leaves this
// state when it is promoted, at the very position it has answered, or when it follows the primary of that epoch or of a
// later one. An epoch is accepted once, so a late or repeated order has no effect. See docs/internals/strict-mode.md.
//
// A copy whose data survives its process takes kept() along; any other process begins as a new copy, with an id of its own.
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/quorum/group_record.h"

namespace holdfast::node {

class EpochPromise {
 public:
  enum class Role : uint8_t {
    starting,   // a primary that no sentinel has confirmed since the mode is on
    following,  // a replica, of whichever primary
    fenced,     // waits for the outcome of a failover
    primary,    // of epoch()
  };

  struct Kept {
    RunId copy;                            // the id by which records name this copy
    uint64_t promised = 0;                 // the highest epoch heard of
    RunId leader;                          // who was promised it; zero: a primary
    uint64_t accepted = 0;                 // the last epoch in which this copy became the primary
    uint64_t marked = 0;                   // the epoch of the last marker in the data
    uint64_t generation = 0;               // orders of earlier generations are refused
    std::optional<LastRecords> records{};  // of epoch `accepted`; each is saved here before sentinels see it
    bool operator==(const Kept&) const = default;
  };

  EpochPromise(const Kept& kept, Role role) : kept_(kept), role_(role) {}

  Role role() const { return role_; }
  const RunId& copy() const { return kept_.copy; }
  const Kept& kept() const { return kept_; }
  uint64_t promised() const { return kept_.promised; }
  DataPosition position(int64_t offset) const { return {kept_.marked, offset}; }

  // The orders of sentinels. The texts of errors begin with "STALEEPOCH <promised epoch>" if a later failover has begun.
  // `offset`: the replication offset of this copy's data.

  // Call before an order. It fails for an earlier generation, whose keepers may not know who the voters are now.
  Result<> enter(uint64_t generation);
  // Returns the position that this copy stays at. Repeats the answer to the same leader.
  Result<DataPosition> fence(uint64_t epoch, const RunId& leader, int64_t offset);
  // Makes this copy the primary of the epoch in which it is fenced. The caller must then append the marker.
  Result<> promote(uint64_t epoch, const RunId& leader, const DataPosition& at, int64_t offset);
  // Lets this copy follow the primary of this epoch.
  Result<> follow(uint64_t epoch);

  // Returns whether a primary that calls itself the one of this epoch may be followed, and promises it that epoch if so.
  bool accept_primary(uint64_t epoch);

  // This primary is about to publish a record, or one has come into force.
  void remember(const LastRecords& records) { kept_.records = records; }
  // The data has this epoch's marker: it was executed from the stream, or came with a full sync.
  void marked(uint64_t epoch);
  // The data is gone or replaced in part. What is here from now on is a new copy.
  void lose_data(const RunId& fresh_copy);

 private:
  std::unexpected<Error> stale() const;

  Kept kept_;
  Role role_;
};

}  // namespace holdfast::node
