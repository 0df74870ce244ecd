// Decides by which rules a site records its writes.
//
// In merge version 1, which is that of 0.5.0, every put and DEL replaces whatever is earlier by the clock. In version 2,
// they name what they have seen. This release merges both, in any mixture, but 0.5.0 cannot even read version 2. A site
// therefore uses it only while the reports of all members allow it.
#pragma once

#include "node/sites/site_environment.h"
#include "node/sites/site_state.h"

namespace holdfast::node::sites {

inline constexpr uint64_t kReportsVersion2 = uint64_t{1} << 8;  // in Report::types
inline constexpr uint64_t kReportsFlushes = uint64_t{1} << 9;
// So many rounds after the last write of version 2, it has settled, and so have the entries in which it was stored.
inline constexpr Round kVersion2Rounds = 4 * kRoundsKept;

// Returns whether this site's report allows version 2. `has_old_peer` says that a peer, which need not be a member yet,
// speaks only protocol version 1.
bool allows_version_2(const SiteState& state, const SiteOptions& options, ReplicaVersions replicas, bool has_old_peer);
// Updates merge_version and version_2_until, and returns whether they have changed.
bool update_merge_version(SiteState& state);

}  // namespace holdfast::node::sites
