#include "node/metrics/join_check.h"

#include <fmt/format.h>

namespace holdfast::node {

namespace {

// Returns why the node's data or role is of no use to the group, whatever it was before.
std::string why_out_of_place(const NodeHealth& facts) {
  if (facts.writes.has(Obstacle::loading)) return "loading the dataset";
  if (facts.writes.has(Obstacle::recovering)) return "this node has not been given a role yet";
  if (facts.sync_read_bytes) return "a full sync is in progress";
  if (facts.holding) return "this replica refuses to sync from its primary";
  if (facts.writes.has(Obstacle::isolated, Obstacle::partitioned)) {
    return "this primary is isolated and may have been replaced";
  }
  return "";
}

std::string what_is_missing(const NodeHealth& facts) {
  if (facts.sentinels < facts.sentinels_needed) {
    return fmt::format("{} sentinels reach this node and agree with it, and {} are needed", facts.sentinels,
                       facts.sentinels_needed);
  }
  return facts.awaits_vote ? "this node is not a voter yet" : "";
}

}  // namespace

std::string JoinCheck::update(const NodeHealth& facts, Instant now) {
  if (std::string reason = why_out_of_place(facts); !reason.empty()) {
    joined_at_.reset();
    return reason;
  }
  // A fenced node holds back the sentinels' hellos, so it cannot count them.
  const bool fenced = facts.writes.has(Obstacle::fenced);
  if (!joined_at_) {
    if (fenced) return "this node has not been given a role yet";
    if (facts.role == NodeHealth::Role::replica && !facts.link_up) return "the link to the primary is down";
  }
  std::string missing = fenced ? "" : what_is_missing(facts);
  if (missing.empty()) joined_at_ = now;
  if (joined_at_ && now - *joined_at_ < kGrace) return "";
  joined_at_.reset();
  return missing;
}

}  // namespace holdfast::node
