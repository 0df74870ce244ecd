#include "sentinel/core/monitored/strict_copies.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_keepers.h"

namespace holdfast::sentinel {

namespace {

// Returns why the node cannot be fenced now, as one of the words for operators; "" if it can.
std::string_view why_unreachable(const Node& node) {
  if (!node.responds()) return "down";
  if (!node.command.up()) return "disconnected";
  if (!node.info_current) return "stale-info";
  if (cannot_save_promises(node)) return "disk-fails";
  return node.info.loading ? "loading" : "";
}

Candidate as_last_reported(const MonitoredPrimary& p, const Node& node) {
  return voter_as_candidate(p, node, node.info.strict->position);
}

std::string_view verdict_of(const MonitoredPrimary& p, const Node& node, const Node* chosen,
                            const GroupRecord& record) {
  if (&node == chosen) return "chosen";
  if (const std::string_view why = why_unreachable(node); !why.empty()) return why;
  if (!counts_as_voter(p, node, record)) {
    if (node.affiliation.is_unlisted()) return "follower";
    if (node.info.priority == 0) return "priority-zero";
    return node.info.strict && !node.info.strict->former_copies.empty() ? "lost-vote" : "no-voter";
  }
  if (chosen == nullptr || !chosen->info.strict) return "suitable";
  return why_outranked(as_last_reported(p, node), as_last_reported(p, *chosen));
}

}  // namespace

bool counts_as_voter(const MonitoredPrimary& p, const Node& node, const GroupRecord& record) {
  const std::optional<StrictInfo>& info = node.info.strict;
  return info && record.has_voter(info->copy) && info->generation <= record.generation && !is_twin(p, node);
}

bool reports_voter_id(const Node& node) {
  return node.command.up() && node.info_current && node.info.strict && !node.affiliation.is_stranger();
}

bool cannot_save_promises(const Node& node) {
  return node.info.strict && node.info.strict->missing == "disk" && node.info.waits.disk_is_sick();
}

bool can_be_fenced(const Node& node) { return reports_voter_id(node) && why_unreachable(node).empty(); }

bool has_loading_member(const MonitoredPrimary& p) {
  bool found = false;
  for_each_member(p, [&](const Node& node) {
    found |= reports_voter_id(node) && !node.affiliation.is_unlisted() && node.info.loading;
  });
  return found;
}

VoterClaims::PresenceOf presence_in(const MonitoredPrimary& p) {
  return [&p](const Endpoint& address) {
    using Presence = VoterClaims::Presence;
    const Node* node = p.node_at(address);
    if (node == nullptr) return Presence::removed;
    if (why_unreachable(*node).empty()) return Presence::reachable;
    return p.joined && !p.joined->listed_nodes.contains(address) ? Presence::removed : Presence::unreachable;
  };
}

bool is_twin(const MonitoredPrimary& p, const Node& node) {
  return p.strict->claims.rival_of(node.address, presence_in(p)).has_value();
}

std::optional<GroupRecord> record_published_by(const Node& node) {
  return node.info.strict && node.info.role == Role::primary ? node.info.strict->record : std::nullopt;
}

size_t reachable_voters(const MonitoredPrimary& p, const GroupRecord& record) {
  std::set<RunId> there;  // a node may be known at two addresses
  const auto look_at = [&](const Node& node) {
    if (why_unreachable(node).empty() && counts_as_voter(p, node, record)) there.insert(node.info.strict->copy);
  };
  for_each_member(p, look_at);
  return there.size();
}

Candidate voter_as_candidate(const MonitoredPrimary& p, const Node& node, DataPosition position) {
  return {.data_age = {~position.epoch, ~static_cast<uint64_t>(position.offset)},
          .follower = node.affiliation.is_unlisted(),
          .outside_site = is_outside_site(node.info.settings, p.node->info.settings),
          .bad_disk = node.has_bad_disk(),
          .priority = node.info.priority,
          .address = node.address};
}

const Node* next_in_strict_mode(const MonitoredPrimary& p) {
  const GroupRecord& record = *p.strict->record;
  if (!Roster(p).may_save(record)) return nullptr;
  const Node* best = nullptr;
  std::set<RunId> left;
  for (const auto& [address, replica] : p.replicas) {
    if (!why_unreachable(*replica).empty() || !counts_as_voter(p, *replica, record)) continue;
    left.insert(replica->info.strict->copy);
    if (best == nullptr || outranks(as_last_reported(p, *replica), as_last_reported(p, *best))) best = replica.get();
  }
  return left.size() >= fences_needed(record.voters.size()) ? best : nullptr;
}

std::vector<CandidateVerdict> judge_copies(const MonitoredPrimary& p, const Node* chosen) {
  std::vector<CandidateVerdict> verdicts;
  verdicts.reserve(p.replicas.size());
  for (const auto& [address, replica] : p.replicas) {
    verdicts.push_back({.address = address,
                        .run_id = replica->run_id ? replica->run_id->str() : std::string(),
                        .priority = replica->info.priority,
                        .offset = replica->info.offset,
                        .verdict = std::string(verdict_of(p, *replica, chosen, *p.strict->record))});
  }
  return verdicts;
}

}  // namespace holdfast::sentinel
