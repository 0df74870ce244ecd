// nodes.conf: what a node remembers of its cluster over a restart, in Redis's format, so that either can go on with the
// other's file. A line for each member as CLUSTER NODES shows it, then one of variables, of which Redis skips ours.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster {

struct SavedSlot {
  uint16_t slot = 0;
  NodeId other;
  bool importing = false;  // else it is migrating
};

// What Redis does not save.
struct OwnVariables {
  std::optional<WallTime> primary_heard{};  // by a replica, last; the Unix epoch: it has had none of its data yet
  bool had_keys = false;
  std::optional<WallTime> replaceable_until{};  // of a primary: so long a replica may be elected in its place
  SlotSet imported{};                           // lately (imports.h)
  WallTime imported_at{};                       // the last of them
  SlotSet offered{};                            // may have moved on since
  bool claims_in_doubt = false;                 // this node's slots are left out, so that a restart doubts them again
};

struct SavedNodes {
  NodeId myself;
  std::vector<Member> members;  // with the slots they own; this node among them
  std::vector<SavedSlot> open_slots;
  uint64_t current_epoch = 0, last_vote_epoch = 0;
  OwnVariables own;
};

// Reads what Redis since 4.0, Valkey and we write. Fails with the line that cannot be read, or if the file is
// truncated. `tls_bus` decides which of a member's two ports comes first.
Result<SavedNodes> read_nodes(std::string_view text, bool tls_bus = false);
std::string nodes_file(const Table& table, const OwnVariables& own, bool tls_bus = false);

}  // namespace holdfast::cluster
