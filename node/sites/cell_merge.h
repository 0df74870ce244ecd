// Merges a peer's metadata of one cell into this site's.
//
// Each writer's last put and its fate only move forward, so this part of the merge does not depend on its order. A site
// also ends puts by itself: the loser of two concurrent ones, a restoration that a client's write has overtaken, and a put
// whose removal it has pruned. It sends these decisions to all sites, like writes.
#pragma once

#include "node/sites/metadata.h"
#include "node/sites/site_state.h"

namespace holdfast::node::sites {

struct MergeInput {
  const SiteState& state;
  CellType type;
  const std::optional<Clear>& clear;  // of the key here, after merging the peer's
  bool peer_missed_clear = false;
};

struct MergedCell {
  enum class Base : uint8_t { own, theirs, none };

  Base base = Base::own;  // which value the uncancelled increments are added to
  bool changed = false;
  bool decided = false;  // The peer and its other peers cannot derive the result.
};

// Leaves `own.base` alone.
MergedCell merge_cell_metadata(CellMetadata& own, const CellMetadata& theirs, const MergeInput& input);
// Returns whether some put or increment in `own` is still in effect after that merge.
bool survives(const CellMetadata& own, const CellMetadata& theirs);
// Returns whether an eviction, and no client, has ended the value in `own`.
bool is_only_evicted(const CellMetadata& own, const CellMetadata& theirs, const MergeInput& input);
// Returns the increments that count in `own`, and that `theirs` cancels.
std::vector<Tally> cancelled_by(const CellMetadata& own, const CellMetadata& theirs);

}  // namespace holdfast::node::sites
