#include "sentinel/core/peers/backing.h"

#include <algorithm>

#include "sentinel/core/peers/configuration_survey.h"
#include "sentinel/core/rules/quorum.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kAskForBackingAgain{250};

}  // namespace

// The time counts from the first contact with the primary, because the sentinels may have started long before the nodes.
Instant end_of_search(const MonitoredPrimary& p) {
  const std::optional<Instant>& since = p.group.primary_reached_at;
  if (!since || p.abstains()) return kNever;
  if (!p.joined) return *since + GroupIdentity::kListening;
  if (p.joined->has_all_nodes) return *since;
  const auto replicas =
      std::ranges::count_if(p.replicas, [](const auto& entry) { return !entry.second->affiliation.is_unlisted(); });
  const bool knows_most = 1 + static_cast<size_t>(replicas) >= majority_of(p.joined->min_voters);
  return *since + (knows_most || p.group.is_cache ? p.settings.down_after : p.settings.waits_for_data());
}

bool has_backing(Step& step, MonitoredPrimary& p, Instant since) {
  if (!step.due(end_of_search(p))) return false;
  const auto backers = std::ranges::count_if(p.peers, [&](const auto& entry) {
    return !entry.second.is_searching && ConfigurationSurvey::confirms(p, entry.second, since);
  });
  // A quorum above one shows that there are other sentinels, even if none of them has been discovered.
  const size_t sentinels = !p.joined && p.peers.empty() ? p.settings.quorum : p.voters();
  if (1 + static_cast<size_t>(backers) >= majority_of(sentinels)) return true;
  if (p.configurations_asked < since || step.due(p.configurations_asked + kAskForBackingAgain)) {
    ConfigurationSurvey::want(step, p);
  }
  return false;
}

}  // namespace holdfast::sentinel
