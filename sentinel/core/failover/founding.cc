#include "sentinel/core/failover/founding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <vector>

#include "sentinel/core/failover/recovery.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/monitored/strict_keepers.h"

namespace holdfast::sentinel {

namespace {

using Basis = Succession::Basis;

constexpr size_t kSentinelsForRebuild = 3;
constexpr Millis kCatchUpLimit{500};  // a fenced primary holds writes for twice as long

// --- What the members know of earlier records. Switching the mode off voids all of it up to that epoch.

bool is_void(const MonitoredPrimary& p, uint64_t epoch) { return epoch <= p.node->info.final_strict_epoch; }

// A new voter reports the last epoch that it was in, or that its replicas have promised. An unfinished first record also
// leaves promises, but only at fenced nodes.
bool shows_earlier_record(const MonitoredPrimary& p) {
  const std::optional<StrictInfo>& primary = p.node->info.strict;
  bool shows = false;
  for_each_member(p, [&](const Node& node) {
    if (!reports_voter_id(node)) return;
    const StrictInfo& info = *node.info.strict;
    shows |= !is_void(p, info.state == StrictInfo::State::fenced ? info.position.epoch : info.promised);
  });
  return shows || std::ranges::any_of(p.peers, [&](const auto& entry) {
           const PeerView& view = entry.second;
           if (!view.peer->reachable() || !view.kept || !view.kept->record) return false;
           const GroupRecord& record = *view.kept->record;
           return !is_void(p, record.epoch) && !(primary && record.has_voter(primary->copy));
         });
}

uint64_t highest_generation_of_nodes(const MonitoredPrimary& p) {
  uint64_t highest = 0;
  for_each_member(p, [&](const Node& node) {
    if (reports_voter_id(node)) highest = std::max(highest, node.info.strict->generation);
  });
  return highest;
}

const LastRecords* newest_last_records(const MonitoredPrimary& p) {
  const LastRecords* newest = nullptr;
  for_each_member(p, [&](const Node& node) {
    if (!reports_voter_id(node)) return;
    const std::optional<LastRecords>& last = node.info.strict->last_records;
    if (!last || is_void(p, last->published.epoch)) return;
    if (newest == nullptr || last->published.newer_than(newest->published)) newest = &*last;
  });
  return newest;
}

// --- The rebuild.

// This sentinel's own record may come from an ACCEPT-LOSS that none of the reachable nodes took part in.
std::set<RunId> voters_to_fence(const MonitoredPrimary& p, const LastRecords& last) {
  std::set<RunId> voters(last.in_force.voters.begin(), last.in_force.voters.end());
  voters.insert(last.published.voters.begin(), last.published.voters.end());
  if (const auto& own = p.strict->record; own && own->newer_than(last.published)) {
    voters.insert(own->voters.begin(), own->voters.end());
  }
  return voters;
}

// A voter with a later marker has followed a primary whose record is missing.
bool can_vouch(const Node& node, const LastRecords& last) {
  return can_be_fenced(node) && node.info.strict->position.epoch <= last.published.epoch;
}

// Returns how many of the voters that a rebuild must fence are at no node that satisfies `is_there`.
template <class Test>
size_t absent_voters(const MonitoredPrimary& p, const LastRecords& last, const Test& is_there) {
  std::set<RunId> absent = voters_to_fence(p, last);
  for_each_member(p, [&](const Node& node) {
    if (can_vouch(node, last) && !is_twin(p, node) && is_there(node)) absent.erase(node.info.strict->copy);
  });
  return absent.size();
}

size_t unreachable_voters(const MonitoredPrimary& p, const LastRecords& last) {
  return absent_voters(p, last, [](const Node&) { return true; });
}

size_t sentinels_needed(const LastRecords& last) {
  return std::min(kSentinelsForRebuild, std::max(last.in_force.keepers.size(), last.published.keepers.size()));
}

// --- The keepers and the generation of a new record.

// Returns the sorted keeper IDs of the sentinels that have voted for this one.
std::vector<RunId> electors_of(const Step& step, const MonitoredPrimary& p) {
  std::set<RunId> electors{p.strict->keeper};
  for (const auto& [id, view] : p.peers) {
    const bool for_us = view.vote.epoch == p.failover->epoch && view.vote.leader == step.setup.run_id;
    if (for_us && view.kept && view.keeper && electors.size() < GroupRecord::kMaxMembers) electors.insert(*view.keeper);
  }
  return {electors.begin(), electors.end()};
}

uint64_t highest_generation(const MonitoredPrimary& p, std::span<const RecordVote> votes) {
  const GroupRecord* newest = newest_record(votes);
  return std::max(
      {highest_generation_of_nodes(p), p.strict->ended_generation, newest != nullptr ? newest->generation : 0});
}

// --- The voters of a first record, and of one that accepts a loss.

const FencedCopy* fence_of(const MonitoredPrimary& p, const Node* node) {
  const auto& copies = p.failover->succession->copies;
  const auto found = node == nullptr ? copies.end() : copies.find(node->address);
  return found == copies.end() ? nullptr : &found->second;
}

bool is_fenced_and_informed(const MonitoredPrimary& p, const Node& node) {
  const FencedCopy* fence = fence_of(p, &node);
  return fence != nullptr && fence->informed && node.info.strict && node.info.strict->copy == fence->copy;
}

// Before the first marker, an offset means something only together with the replication ID.
bool has_same_data(const MonitoredPrimary& p, const Node& node, const Node& primary) {
  const DataPosition at = fence_of(p, &node)->position;
  return at == fence_of(p, &primary)->position &&
         (at.epoch > 0 || node.info.replication_id == primary.info.replication_id);
}

// Returns whether this replica is still receiving the last writes of the fenced primary.
bool is_catching_up(Step& step, const MonitoredPrimary& p, const Node& node) {
  const Node* primary = designated_primary(p);
  const FencedCopy* fence = fence_of(p, primary);
  if (fence == nullptr || primary != p.node.get() || !can_be_fenced(node)) return false;
  return node.info.strict->votes && p.follows_primary(node) && node.info.link_up &&
         node.info.strict->position < fence->position && !step.due(fence->at + kCatchUpLimit);
}

std::vector<RunId> voters_in_sync(Step& step, const MonitoredPrimary& p) {
  const Node* primary = designated_primary(p);
  if (primary == nullptr || !is_fenced_and_informed(p, *primary)) return {};
  std::set<RunId> voters{primary->info.strict->copy};
  bool awaited = false;
  for_each_member(p, [&](const Node& node) {
    if (!is_fenced_and_informed(p, node)) {
      awaited |= can_be_fenced(node) && !is_twin(p, node) && node.info.strict->votes;
    } else if (has_same_data(p, node, *primary) && voters.size() < GroupRecord::kMaxMembers) {
      voters.insert(node.info.strict->copy);
    }
  });
  if (awaited && !step.due(fence_of(p, primary)->at + kCatchUpLimit + step.timings.fresh_info_wait)) return {};
  return {voters.begin(), voters.end()};
}

// --- The voters of a recovery.

// A node that is not fenced may be the reason not to wait, and its last INFO may be from before a power failure.
bool has_outdated_info(const MonitoredPrimary& p, const Node& node) {
  return can_be_fenced(node) && *node.info_at < p.failover->state_since;
}

// A single node may have the newest data. If the record named others too, a later failover could do without that node.
std::vector<RunId> voters_with_newest_data(const MonitoredPrimary& p, const GroupRecord& recovered) {
  std::vector<const Node*> back;
  bool awaited = false;
  for_each_member(p, [&](const Node& node) {
    awaited |= has_outdated_info(p, node);
    if (!can_be_fenced(node) || !counts_as_voter(p, node, recovered)) return;
    if (!is_fenced_and_informed(p, node)) return void(awaited = true);
    back.push_back(&node);
  });
  const auto newest = std::ranges::find(back, p.failover->succession->newest,
                                        [&](const Node* node) { return fence_of(p, node)->position; });
  if (awaited || newest == back.end()) return {};
  std::set<RunId> voters;
  for (const Node* node : back) {
    if (has_same_data(p, *node, **newest)) voters.insert(node->info.strict->copy);
  }
  return {voters.begin(), voters.end()};
}

}  // namespace

bool is_protected(const MonitoredPrimary& p) { return p.is_strict() || (p.speaks_strict() && shows_earlier_record(p)); }

const GroupRecord* newest_known_record(const MonitoredPrimary& p) {
  if (!p.is_strict()) return nullptr;
  const GroupRecord* newest = &*p.strict->record;
  for (const auto& [id, view] : p.peers) {
    if (!view.peer->reachable() || !view.kept || !view.kept->record) continue;
    const GroupRecord& record = *view.kept->record;
    if (!is_void(p, record.epoch) && record.newer_than(*newest)) newest = &record;
  }
  return newest;
}

bool begins_strict_mode(const MonitoredPrimary& p) {
  const Node& node = *p.node;
  if (!can_be_fenced(node) || node.s_down || *node.info_at < p.strict->changed_at || !p.tenure.has_group_data())
    return false;
  const StrictInfo& info = *node.info.strict;
  if (node.info.role != Role::primary || !info.votes || info.record || shows_earlier_record(p)) return false;
  if (info.state != StrictInfo::State::starting && info.state != StrictInfo::State::fenced) return false;
  // A record may be left from an unfinished attempt. If all its voters are here without a marker, it was never used.
  const std::optional<GroupRecord>& record = p.strict->record;
  return !record || (record->has_voter(info.copy) && reachable_voters(p, *record) == record->voters.size());
}

bool needs_rebuild(Step& step, const MonitoredPrimary& p) {
  if (!p.is_strict()) return is_protected(p);
  return highest_generation_of_nodes(p) > p.strict->record->generation ||
         has_lost_its_keepers(step, p, *newest_known_record(p));
}

// A sentinel that took no part could still perform a plain failover, and a node that has not answered may know a record.
std::string missing_to_begin(Step& step, const MonitoredPrimary& p) {
  std::vector<std::string> missing;
  for (const auto& [id, view] : p.peers) {
    const std::string at = address_text(step.shown(view.peer->address));
    if (view.s_down || !view.peer->reachable()) {
      missing.push_back(fmt::format("the sentinel {} cannot be reached", at));
    } else if (!view.peer->keeps_records) {
      missing.push_back(fmt::format("the sentinel {} has not replied yet", at));
    } else if (!*view.peer->keeps_records) {
      missing.push_back(fmt::format(
          "the sentinel {} cannot keep the record: it is a redis-sentinel, or Holdfast before 0.6.0. Upgrade it", at));
    }
  }
  if (p.voters() < p.settings.quorum) {
    missing.push_back(fmt::format("{} of {} sentinels are known", p.voters(), p.settings.quorum));
  }
  if (!has_met_all_sentinels(step, p)) missing.emplace_back("more sentinels may still be discovered");
  bool can_commit = p.node->info.logs_writes;
  for (const auto& [address, replica] : p.replicas) {
    if (!replica->info_current && !replica->s_down) {
      missing.push_back(fmt::format("the replica {} has not replied yet", address_text(step.shown(address))));
    }
    can_commit |=
        can_be_fenced(*replica) && replica->info.strict->votes && p.follows_primary(*replica) && replica->info.link_up;
  }
  if (!can_commit && p.node->info.strict->state != StrictInfo::State::fenced) {
    missing.emplace_back("the primary has no AOF, and no replica in strict mode has finished its sync");
  }
  return fmt::format("{}", fmt::join(missing, "; "));
}

std::string missing_to_rebuild(const MonitoredPrimary& p) {
  const LastRecords* last = newest_last_records(p);
  if (last == nullptr) return "the record cannot be rebuilt, because no reachable node remembers it";
  if (const size_t absent = unreachable_voters(p, *last); absent > 0) {
    return fmt::format("rebuilding the record needs all {} voters, and {} of them are unreachable or replaced",
                       voters_to_fence(p, *last).size(), absent);
  }
  const auto peers = std::ranges::count_if(p.peers, [](const auto& entry) {
    return entry.second.peer->reachable() && !entry.second.s_down && entry.second.peer->keeps_records == true;
  });
  const size_t present = 1 + static_cast<size_t>(peers), needed = sentinels_needed(*last);
  if (present >= needed) return {};
  return fmt::format("rebuilding the record needs {} sentinels, and {} can be reached", needed, present);
}

std::optional<Succession> plan_succession(Step& step, const MonitoredPrimary& p, std::span<const RecordVote> votes) {
  const uint64_t epoch = p.failover->epoch.value;
  const GroupRecord* in_force = record_in_force(votes);
  if (in_force != nullptr && is_void(p, in_force->epoch)) in_force = nullptr;
  std::vector<RunId> electors = electors_of(step, p);
  const uint64_t highest = highest_generation(p, votes);
  if (p.failover->cause == ElectionCause::accepted_loss) {
    return Succession{
        .basis = Basis::loss, .keepers = in_force != nullptr ? in_force->keepers : electors, .generation = epoch};
  }
  const bool stranded = p.is_strict() && is_stranded(votes) && !begins_strict_mode(p);
  const bool rebuilds = (stranded || needs_rebuild(step, p)) && missing_to_rebuild(p).empty();
  if (in_force != nullptr && !(rebuilds && highest > in_force->generation)) {
    const GroupRecord same{epoch, 0, in_force->voters, in_force->keepers, in_force->generation};
    if (recovered_record(step, p, same)) {
      return Succession{
          .basis = Basis::recovery, .former = same, .keepers = same.keepers, .generation = same.generation};
    }
    return Succession{.record = same, .generation = same.generation};
  }
  if (rebuilds) {
    if (electors.size() < sentinels_needed(*newest_last_records(p))) return std::nullopt;
    return Succession{.basis = Basis::rebuild, .keepers = std::move(electors), .generation = epoch};
  }
  if (votes.size() < p.voters() || !begins_strict_mode(p)) return std::nullopt;
  // A group that was never rebuilt stays in generation 0. A member that is down may
  // remember a rebuilt record from before the mode was last switched off, and that must not outrank this one.
  const bool never_rebuilt =
      highest == 0 && std::ranges::none_of(p.replicas, [](const auto& entry) { return entry.second->s_down; });
  return Succession{.basis = Basis::first, .keepers = std::move(electors), .generation = never_rebuilt ? 0 : epoch};
}

Node* designated_primary(const MonitoredPrimary& p) {
  const Basis basis = p.failover->succession->basis;
  if (basis != Basis::first && basis != Basis::loss) return nullptr;
  const std::optional<Endpoint>& target = p.failover->order_given.target;
  return target ? p.node_at(*target) : p.node.get();
}

bool is_fenced_for_founding(Step& step, const MonitoredPrimary& p, const Node& node) {
  if (const std::optional<GroupRecord>& former = p.failover->succession->former) {
    const auto record = recovered_record(step, p, *former);
    return record && record->has_voter(node.info.strict->copy);
  }
  if (p.failover->succession->basis == Basis::rebuild) {
    // Unless all voters are there, none is fenced: they may still be serving.
    const LastRecords* last = newest_last_records(p);
    return last != nullptr && unreachable_voters(p, *last) == 0 &&
           voters_to_fence(p, *last).contains(node.info.strict->copy);
  }
  const Node* primary = designated_primary(p);
  if (&node == primary) return true;
  return fence_of(p, primary) != nullptr && node.info.strict->votes && !is_catching_up(step, p, node);
}

bool is_info_awaited(Step& step, const MonitoredPrimary& p, const Node& node) {
  return p.failover->succession->former ? has_outdated_info(p, node) : is_catching_up(step, p, node);
}

std::optional<GroupRecord> founding_record(Step& step, const MonitoredPrimary& p) {
  const Succession& succession = *p.failover->succession;
  std::vector<RunId> voters;
  if (succession.former) {
    if (const auto recovered = recovered_record(step, p, *succession.former))
      voters = voters_with_newest_data(p, *recovered);
  } else if (succession.basis != Basis::rebuild) {
    voters = voters_in_sync(step, p);
  } else if (const LastRecords* last = newest_last_records(p)) {
    const auto is_fenced = [&](const Node& node) { return is_fenced_and_informed(p, node); };
    if (absent_voters(p, *last, is_fenced) == 0) voters = last->published.voters;
  }
  if (voters.empty()) return std::nullopt;
  return GroupRecord{p.failover->epoch.value, 0, std::move(voters), succession.keepers, succession.generation};
}

}  // namespace holdfast::sentinel
