#include "node/archive/source_chooser.h"

#include <algorithm>

namespace holdfast::node {

namespace {

constexpr Seconds kReportLifetime{3};
constexpr Seconds kAllowedLag{2};
constexpr Seconds kWaitForReplica{5};      // for one that has yet to reach the end of the recorded stream
constexpr Seconds kWaitBeforeFullSync{2};  // After a failover, the node that can continue may need a moment.
constexpr Seconds kLongestAstray{10};
constexpr Seconds kPauseAfterRefusal{1};
constexpr Seconds kLongestFullSyncPause{600};

}  // namespace

void SourceChooser::report(const Endpoint& node, const SourceReport& report, Instant now) {
  Known& known = nodes_[node];
  known.report = report;
  known.heard = now;
  seen_replica_ = seen_replica_ || report.has_replicas || !report.primary;
  // Of two named nodes that claim the role, the one that had it stays the primary until the other descends from it.
  if (named_ && report.primary) {
    const Known* other = known_primary(now);
    if (other == nullptr || report.history.has(other->report.history.branch())) primary_ = node;
  }
  if (known_primary(now) != &known) return;
  if (!samples_.empty() && samples_.back().position.id != report.history.branch()) samples_.clear();
  samples_.push_back({now, {report.history.branch(), report.history.offset}});
  while (samples_.size() > 1 && now - samples_[1].time >= kAllowedLag) samples_.pop_front();
}

const SourceChooser::Known* SourceChooser::known_primary(Instant now) const {
  const auto found = primary_ ? nodes_.find(*primary_) : nodes_.end();
  if (found == nodes_.end() || !found->second.report.primary) return nullptr;
  return now - found->second.heard < kReportLifetime ? &found->second : nullptr;
}

SourceChooser::Standing SourceChooser::standing_of(const Endpoint& node, Instant now) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end() || now - found->second.heard >= kReportLifetime) return Standing::astray;
  const Known& known = found->second;
  const Known* primary = known_primary(now);
  if (&known == primary) return Standing::current;
  if (known.report.primary || !known.report.link_up) return Standing::astray;
  if (primary == nullptr) return Standing::current;
  if (known.report.history.branch() != primary->report.history.branch()) return Standing::astray;
  const bool comparable = !samples_.empty() && samples_.front().position.id == known.report.history.branch() &&
                          known.heard - samples_.front().time >= kAllowedLag / 2;
  return comparable && known.report.history.offset < samples_.front().position.offset ? Standing::lagging
                                                                                      : Standing::current;
}

std::vector<Endpoint> SourceChooser::candidates(Instant now) const {
  std::vector<Endpoint> found;
  for (const auto& [node, known] : nodes_) {
    // An older primary would count the archiver for WAIT and min-replicas-to-write.
    const bool allowed = !known.report.primary || known.report.knows_observers || named_;
    if (allowed && now >= known.avoided_until && standing_of(node, now) != Standing::astray) found.push_back(node);
  }
  std::ranges::stable_sort(found, {}, [&](const Endpoint& node) {
    return std::pair(standing_of(node, now) == Standing::lagging, nodes_.at(node).report.primary);
  });
  return found;
}

std::optional<SourceChooser::Choice> SourceChooser::choose(const std::optional<HistoryPosition>& own, Instant now) {
  astray_since_.reset();
  const std::vector<Endpoint> nodes = candidates(now);
  if (nodes.empty()) {
    waiting_since_.reset();
    return std::nullopt;
  }
  if (!waiting_since_) waiting_since_ = now;
  const Nanos waited = now - *waiting_since_;
  bool awaits_node = false;
  for (const Endpoint& node : nodes) {
    const SourceReport& report = nodes_.at(node).report;
    const auto shared = own ? report.continues_from(*own) : std::nullopt;
    if (!shared) continue;
    const bool less_preferred = report.primary || standing_of(node, now) == Standing::lagging;
    if (*shared > report.history.offset) {
      awaits_node = true;
    } else if (!awaits_node || !less_preferred || waited >= kWaitForReplica) {
      waiting_since_.reset();
      return Choice{node, HistoryPosition{report.history.branch(), *shared}, true, report.group};
    }
  }
  // During a failover, the only replica with a link may be one that has moved to another shard.
  const auto could_continue = [&](const auto& entry) { return own && entry.second.report.continues_from(*own); };
  if (known_primary(now) == nullptr && !awaits_node && std::ranges::any_of(nodes_, could_continue)) return std::nullopt;
  if (!may_full_sync(now) || (own && waited < (awaits_node ? 2 * kWaitForReplica : kWaitBeforeFullSync))) {
    return std::nullopt;
  }
  waiting_since_.reset();
  return Choice{nodes.front(), own, false, nodes_.at(nodes.front()).report.group};
}

bool SourceChooser::should_leave(const Endpoint& source, const HistoryPosition& own, Instant now) {
  const Standing standing = standing_of(source, now);
  if (standing != Standing::astray) astray_since_.reset();
  if (standing == Standing::astray && !astray_since_) astray_since_ = now;
  if (astray_since_ && now - *astray_since_ >= kLongestAstray) return true;
  if (standing == Standing::current && !nodes_.at(source).report.primary) return false;
  // Leaving must not cost a full sync.
  return std::ranges::any_of(candidates(now), [&](const Endpoint& node) {
    return node != source && standing_of(node, now) == Standing::current && nodes_.at(node).report.continues_from(own);
  });
}

bool SourceChooser::may_acknowledge(const Endpoint& node) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end()) return false;
  return !found->second.report.primary || found->second.report.knows_observers || !seen_replica_;
}

bool SourceChooser::has_candidate(Instant now) const { return !candidates(now + kPauseAfterRefusal).empty(); }

void SourceChooser::refused(const Endpoint& node, Instant now) {
  if (const auto found = nodes_.find(node); found != nodes_.end())
    found->second.avoided_until = now + kPauseAfterRefusal;
}

void SourceChooser::full_sync_ended(bool succeeded, Instant now) {
  full_sync_pause_ = succeeded ? Seconds(1) : std::min(2 * full_sync_pause_, kLongestFullSyncPause);
  next_full_sync_ = now + full_sync_pause_;
}

}  // namespace holdfast::node
