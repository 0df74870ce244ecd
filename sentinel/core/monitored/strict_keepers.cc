#include "sentinel/core/monitored/strict_keepers.h"

#include <algorithm>

#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/rules/keeper_id.h"

namespace holdfast::sentinel {

namespace {

// During a failover, sentinels briefly disagree about the primary's address, by which they ask each other.
constexpr int kMostAnswersWithoutKeeper = 2;

// Returns the peer that is this keeper, or null. A newer record may name an ID that its peer has yet to report.
const PeerView* peer_that_keeps(const MonitoredPrimary& p, const RunId& keeper) {
  for (const auto& [id, view] : p.peers) {
    const bool is_current = view.keeper && view.keeper_reported_at > p.strict->changed_at;
    if (is_current ? view.keeper == keeper : is_keeper_id_of(keeper, id)) return &view;
  }
  return nullptr;
}

bool is_gone(Step& step, const MonitoredPrimary& p, const RunId& keeper) {
  if (keeper == p.strict->keeper || peer_that_keeps(p, keeper) != nullptr) return false;
  return has_met_all_sentinels(step, p);
}

}  // namespace

size_t live_keepers(const MonitoredPrimary& p, const GroupRecord& record) {
  return static_cast<size_t>(std::ranges::count_if(record.keepers, [&](const RunId& keeper) {
    if (keeper == p.strict->keeper) return true;
    const PeerView* view = peer_that_keeps(p, keeper);
    return view != nullptr && view->peer->reachable() && !view->s_down && view->peer->keeps_records != false &&
           view->answers_without_keeper <= kMostAnswersWithoutKeeper;
  }));
}

std::vector<RunId> gone_keepers(Step& step, const MonitoredPrimary& p, const GroupRecord& record) {
  std::vector<RunId> gone;
  for (const RunId& keeper : record.keepers) {
    if (is_gone(step, p, keeper)) gone.push_back(keeper);
  }
  return gone;
}

bool has_replaced_its_keepers(const MonitoredPrimary& p, const GroupRecord& record) {
  const auto known = std::ranges::count_if(record.keepers, [&](const RunId& keeper) {
    return keeper == p.strict->keeper || peer_that_keeps(p, keeper) != nullptr;
  });
  const auto peers = std::ranges::count_if(p.peers, [](const auto& entry) { return entry.second.keeper.has_value(); });
  // The primary may already have published a record that names one of the new sentinels in addition.
  const std::optional<StrictInfo>& primary = p.node->info.strict;
  const bool is_published = primary && primary->last_records && primary->last_records->published == record;
  const size_t expected = (is_published ? primary->last_records->in_force : record).keepers.size();
  return static_cast<size_t>(known) < Roster::keepers_needed(record) &&
         static_cast<size_t>(peers) + 1 >= std::max<size_t>(expected, 2);
}

bool has_lost_its_keepers(Step& step, const MonitoredPrimary& p, const GroupRecord& record) {
  if (has_replaced_its_keepers(p, record)) return true;
  return record.keepers.size() - gone_keepers(step, p, record).size() < Roster::keepers_needed(record);
}

bool has_met_all_sentinels(Step& step, const MonitoredPrimary& p) {
  if (p.joined) return p.joined->has_all_sentinels;
  const auto has_listened = [&](const Node& node) {
    return node.pubsub.up() && step.due(node.pubsub.connect_started + 3 * step.timings.publish_period / 2);
  };
  if (!p.node->s_down) return has_listened(*p.node);
  return std::ranges::any_of(p.replicas, [&](const auto& entry) { return has_listened(*entry.second); });
}

std::optional<GroupRecord> stored_record(const MonitoredPrimary& p, const RunId& sentinel) {
  const StrictGroup& strict = *p.strict;
  return strict.record && !names_former_self(*strict.record, sentinel, strict.keeper) ? strict.record : std::nullopt;
}

}  // namespace holdfast::sentinel
