// What a sentinel keeps and knows of a group in strict mode, and how far a failover there has come. Plain data;
// sentinel/core/failover writes it. See docs/internals/strict-mode.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/quorum/group_record.h"
#include "common/time/clock.h"
#include "sentinel/core/rules/voter_claims.h"
#include "sentinel/model/actions.h"
#include "sentinel/model/possible_loss.h"

namespace holdfast::sentinel {

struct StrictGroup {
  std::optional<GroupRecord>
      record;                     // the newest that this sentinel has saved; nothing: the mode is off, or just begins
  Instant changed_at{};           // the record or the configuration, then: what nodes told before says nothing of it
  RunId keeper;                   // this sentinel's keeper ID (rules/keeper_id.h); zero until it is needed
  uint64_t ended_generation = 0;  // of the record with which the mode last ended
  Epoch outbid;                   // of a configuration that was ignored because its primary is outside the record
  VoterClaims claims{};

  std::string missing;  // what keeps the group from being served or failed over, in words; "": nothing
  std::optional<Instant> missing_since;
  bool missing_told = false;  // by an event

  std::optional<Instant> majority_back_since;  // see failover/recovery.h
  PossibleLoss loss{};                         // the last one that a node has reported
  Epoch loss_told{};                           // Losses up to this epoch need no event.
};

// A copy of the data that this failover has fenced.
struct FencedCopy {
  RunId copy;
  DataPosition position;
  LinkId link = 0;  // on which it answered: behind the next one may be another process
  Instant at{};
  bool informed = false;  // its INFO has arrived since
};

// A failover from the primary of one epoch to that of another. Part of Failover.
struct Succession {
  // Where the voters of the new epoch come from. All but `record` are explained in failover/founding.h.
  enum class Basis : uint8_t { record, first, rebuild, loss, recovery };
  Basis basis = Basis::record;
  std::optional<GroupRecord> record;    // of this epoch; empty until its voters are known
  std::optional<GroupRecord> former{};  // the one whose voters a recovery replaces
  std::vector<RunId> keepers;           // of that record
  uint64_t generation = 0;              // of that record
  std::optional<Instant> recorded_at;
  std::map<Endpoint, FencedCopy> copies;
  DataPosition newest{};                   // of all that were fenced, even if their connections have ended since
  std::map<Endpoint, Instant> refused_at;  // the last FENCE
  std::optional<Instant> enough_at;        // since then enough voters are fenced, and enough keepers have the record
  // A living primary is to be replaced by this replica, and holds new writes for that.
  std::optional<Endpoint> successor;
  bool drains = false;                  // it has yet to do so
  std::optional<DataPosition> drained;  // where its stream ended then
  bool settled = false;                 // and still did when it was asked again
};

}  // namespace holdfast::sentinel
