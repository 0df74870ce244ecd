#include "node/sites/merge_version.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

// A new primary has no replicas at first. That must neither start version 2 nor interrupt it.
bool allows_version_2(const SiteState& state, const SiteOptions& options, ReplicaVersions replicas, bool has_old_peer) {
  if (options.merge_version < 2 || replicas == ReplicaVersions::old) return false;
  return (replicas == ReplicaVersions::current && !has_old_peer) || state.needs_version_2();
}

bool update_merge_version(SiteState& state) {
  bool all_allow = true, one_forbids = false;
  for (const auto& [site, report] : state.reports) {
    if (report.standing.forgotten || (report.types & kReportsVersion2) != 0) continue;
    all_allow = false;
    one_forbids |= report.number > 0;
  }
  const auto before = std::pair(state.merge_version, state.version_2_until);
  if (all_allow || one_forbids) state.merge_version = all_allow ? 2 : 1;
  if (state.merge_version == 2) {
    state.version_2_until = std::max(state.version_2_until, state.highest_round + kVersion2Rounds);
  } else if (state.version_2_until <= state.highest_round) {
    state.version_2_until = 0;
  }
  return std::pair(state.merge_version, state.version_2_until) != before;
}

}  // namespace holdfast::node::sites
