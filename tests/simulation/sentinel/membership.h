// What a simulated Holdfast node has beyond a simulated Redis: its identity, holds and the unconfirmed state. It is a
// model of what nodes promise to their sentinels; the replication simulator runs the node's real code.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/quorum/identity.h"
#include "sentinel/model/actions.h"
#include "sentinel/model/reply.h"

namespace holdfast::simulation {

struct Membership {
  static constexpr Millis kRecoveryTimeout{3000};
  static constexpr Millis kHoldTimeout{60000};

  // The parts that a state file keeps.
  std::optional<RunId> group;
  std::string name;
  uint64_t epoch = 0;
  std::vector<Endpoint> members;
  std::vector<Branch> branches;
  std::optional<RunId> restore_claim;
  bool is_cache = false;
  bool joined = false;       // `name` comes from group-name
  bool was_primary = false;  // before the restart of a joined node

  int64_t written = 0;
  std::optional<RunId> named;
  bool may_sync_once = false;
  bool catching_up = false;
  std::optional<Instant> unconfirmed_since;
  std::optional<Instant> holding_since;
  std::vector<Endpoint> holding_replicas;

  History history(uint64_t offset) const { return {branches, static_cast<int64_t>(offset), written}; }
  // Returns the lines that it adds to INFO.
  std::string info(const RunId& run, bool is_primary, uint64_t offset) const;
  // Executes SLAVEOF GROUP.
  sentinel::Reply obey(const sentinel::GroupTerms& terms, bool is_primary, RandomSource& random);
  // Returns whether a replica gives up its data for this source now, and otherwise begins to hold.
  bool accepts(const History& own, const History& source, const std::optional<RunId>& source_group, Instant now);
  // Forgets what does not survive the process.
  void stop();
};

}  // namespace holdfast::simulation
