// The rules by which the members of a joined group agree on a group ID and on a primary. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/quorum/history.h"
#include "sentinel/core/rules/member_report.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// A reachable node that has the group's name.
struct NamedNode {
  Endpoint address;
  RunId process;
  std::optional<RunId> group_id;
  Epoch epoch;
  bool is_primary = false;  // of that epoch. If it is unconfirmed, it was the primary when it stopped.
  bool unconfirmed = false;
  bool loading = false;
  bool is_cache = false;
  bool is_strict = false;
  const History* data = nullptr;  // null if the node has no keys
};

// Returns the ID that the group has. A majority of the nodes decides, or else a majority of the sentinels. Without
// either, a sentinel keeps its `own` ID, and a sentinel that has none takes the only one that it finds.
std::optional<RunId> choose_group_id(const std::optional<RunId>& own, std::span<const NamedNode> nodes,
                                     const Reports& reports, size_t size);

inline constexpr std::string_view kUnrelatedDatasets = "the nodes have unrelated datasets";

// Returns why a group that has no primary cannot elect one among these nodes, or "" if it can. `waited` says that the
// absent nodes have had down-after-milliseconds to appear.
std::string why_no_election(const std::optional<RunId>& group_id, std::span<const NamedNode> nodes, size_t size,
                            bool waited);

// Returns the node that is the primary of the latest epoch, if that is at least `known`. Each epoch has only one
// primary, so sentinels can follow it to a new address without an election.
const NamedNode* primary_of_latest_epoch(std::span<const NamedNode> nodes, Epoch known);

// Returns the report whose configuration should replace `own`, or null. A later epoch wins. Within one epoch, sentinels
// can know the primary by different addresses, and would then ignore each other's vote requests. They settle on an
// address at which the primary answers, and otherwise on the lowest one.
const MemberReport* better_configuration(const MemberReport& own, const Reports& reports);

}  // namespace holdfast::sentinel
