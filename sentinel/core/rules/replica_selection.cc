#include "sentinel/core/rules/replica_selection.h"

#include "sentinel/core/rules/ranking.h"

namespace holdfast::sentinel {

namespace {

bool has_old_link(const ReplicaCandidate& replica, const SelectionLimits& limits) {
  return replica.link_down_for && *replica.link_down_for > limits.max_link_down;
}

Candidate rank_of(const ReplicaCandidate& replica, const SelectionLimits& limits) {
  return {.promoted_by_hand = replica.promoted_by_hand,
          .data_age = {static_cast<uint64_t>(replica.place), replica.lacks_data ? 1U : 0U, ~uint64_t{replica.marks},
                       has_old_link(replica, limits) ? 1U : 0U},
          .refused = replica.refused,
          .outside_site = replica.outside_site,
          .bad_disk = replica.disk_fails,
          .priority = replica.priority,
          .offset = replica.offset,
          .run_id = replica.run_id,
          .address = replica.address};
}

// Returns in which way the data of `replica` is older than that of `best`.
std::string_view why_older(const ReplicaCandidate& replica, const ReplicaCandidate& best) {
  if (replica.place == best.place) {
    return replica.lacks_data == best.lacks_data && replica.marks == best.marks ? "link-down-too-long" : "lacks-data";
  }
  if (replica.place == Place::lost) return "unknown-lineage";
  return replica.place == Place::empty ? "no-data" : "older-lineage";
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
  const Candidate own = rank_of(replica, limits), chosen = rank_of(*best, limits);
  if (own.promoted_by_hand >= chosen.promoted_by_hand && own.data_age > chosen.data_age)
    return why_older(replica, *best);
  // A preferred replica is passed over if the histories show that it is behind, although no mark does.
  if (outranks(own, chosen) && own.priority < chosen.priority) return "lacks-data";
  return why_outranked(own, chosen);
}

std::optional<size_t> select_replica(std::span<const ReplicaCandidate> replicas, const SelectionLimits& limits,
                                     Instant now) {
  std::optional<size_t> best;
  for (size_t i = 0; i < replicas.size(); ++i) {
    if (why_unsuitable(replicas[i], limits, now) != Unsuitable::none) continue;
    if (!best || outranks(rank_of(replicas[i], limits), rank_of(replicas[*best], limits))) best = i;
  }
  return best;
}

}  // namespace holdfast::sentinel
