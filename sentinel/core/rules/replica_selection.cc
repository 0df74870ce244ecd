#include "sentinel/core/rules/replica_selection.h"

#include <tuple>

namespace holdfast::sentinel {

namespace {

bool has_old_link(const ReplicaCandidate& replica, const SelectionLimits& limits) {
  return replica.link_down_for && *replica.link_down_for > limits.max_link_down;
}

}  // namespace

Unsuitable why_unsuitable(const ReplicaCandidate& replica, const SelectionLimits& limits, Instant now) {
  if (replica.down) return Unsuitable::down;
  if (!replica.connected) return Unsuitable::disconnected;
  if (now - replica.last_ok > limits.max_ping_age) return Unsuitable::stale_ping;
  if (replica.priority == 0) return Unsuitable::priority_zero;
  if (replica.loading) return Unsuitable::loading;
  if (replica.place == Place::foreign) return Unsuitable::foreign_lineage;
  if (!replica.info_at || now - *replica.info_at > limits.max_info_age) return Unsuitable::stale_info;
  if (replica.promoted_by_hand) return Unsuitable::none;
  if (replica.missing_modules) return Unsuitable::missing_modules;
  if (!limits.takes_old_links && has_old_link(replica, limits)) return Unsuitable::link_down_too_long;
  if (limits.must_write && replica.disk_fails) return Unsuitable::disk_fails;
  if (replica.has_no_data && !limits.takes_empty) return Unsuitable::no_data;
  if (replica.lacks_data && !limits.takes_lacking) return Unsuitable::lacks_data;
  return Unsuitable::none;
}

namespace {

bool better(const ReplicaCandidate& a, const ReplicaCandidate& b, const SelectionLimits& limits) {
  const auto key = [&](const ReplicaCandidate& r) {
    return std::tuple(!r.promoted_by_hand, r.place, r.lacks_data, ~r.marks, has_old_link(r, limits), r.refused,
                      r.outside_site, r.disk_fails, r.priority, ~r.offset, !r.run_id.has_value(),
                      r.run_id.value_or(RunId()), r.address);
  };
  return key(a) < key(b);
}

}  // namespace

std::string_view verdict_of(const ReplicaCandidate& replica, const ReplicaCandidate* best,
                            const SelectionLimits& limits, Instant now) {
  switch (why_unsuitable(replica, limits, now)) {
    case Unsuitable::down:
      return "down";
    case Unsuitable::disconnected:
      return "disconnected";
    case Unsuitable::stale_ping:
      return "stale-ping";
    case Unsuitable::stale_info:
      return "stale-info";
    case Unsuitable::priority_zero:
      return "priority-zero";
    case Unsuitable::link_down_too_long:
      return "link-down-too-long";
    case Unsuitable::foreign_lineage:
      return "foreign-lineage";
    case Unsuitable::loading:
      return "loading";
    case Unsuitable::disk_fails:
      return "disk-fails";
    case Unsuitable::no_data:
      return "no-data";
    case Unsuitable::lacks_data:
      return "lacks-data";
    case Unsuitable::missing_modules:
      return "missing-modules";
    case Unsuitable::none:
      break;
  }
  if (best == nullptr) return "suitable";
  if (best->promoted_by_hand && !replica.promoted_by_hand) return "promoted-by-hand";
  if (replica.place > best->place) {
    if (replica.place == Place::lost) return "unknown-lineage";
    return replica.place == Place::empty ? "no-data" : "older-lineage";
  }
  if (replica.lacks_data && (!best->lacks_data || replica.marks < best->marks)) return "lacks-data";
  if (has_old_link(replica, limits) && !has_old_link(*best, limits)) return "link-down-too-long";
  if (replica.refused && !best->refused) return "refused";
  if (replica.outside_site && !best->outside_site) return "other-site-name";
  if (replica.disk_fails && !best->disk_fails) return "disk-fails";
  if (replica.priority < best->priority) return "lacks-data";  // the histories showed it, although no mark did
  if (replica.priority != best->priority) return "lower-priority";
  if (replica.offset != best->offset) return "lower-offset";
  return "higher-runid";
}

std::optional<size_t> select_replica(std::span<const ReplicaCandidate> replicas, const SelectionLimits& limits,
                                     Instant now) {
  std::optional<size_t> best;
  for (size_t i = 0; i < replicas.size(); ++i) {
    if (why_unsuitable(replicas[i], limits, now) != Unsuitable::none) continue;
    if (!best || better(replicas[i], replicas[*best], limits)) best = i;
  }
  return best;
}

}  // namespace holdfast::sentinel
