// The invariants of a GroupWorld, which group_world.h lists.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/quorum/majority.h"
#include "sentinel/core/rules/keeper_id.h"
#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

// --- The data.

GroupWorld::Writes GroupWorld::writes_at(size_t host) const {
  const Snapshot data = node(host).up ? node(host).snapshot() : node(host).disk().data();
  Writes writes;
  for (const Entry& entry : data.entries) {
    if (entry.write != 0) writes.insert(writes.end(), entry.write);
  }
  return writes;
}

GroupWorld::Writes GroupWorld::common_writes(const Hosts& hosts) const {
  Writes common = writes_at(hosts.front());
  for (const size_t host : hosts) {
    const Writes own = writes_at(host);
    std::erase_if(common, [&](uint64_t write) { return !own.contains(write); });
  }
  return common;
}

void GroupWorld::acknowledged(HoldfastNode& node, const HoldfastNode::Write& write) {
  if (write.unchanged_in) return strict_.confirms(node, write.entry.epoch, *write.unchanged_in);
  if (node.is_strict_member()) strict_.acknowledges(node, write.index, write.entry);
  if (!node.is_stranger()) acknowledged_at_ = now();
  ++outcome_.acknowledged;
  Group& group = groups_[node.group];
  if (group.strict) epoch_of_write_[write.entry.write] = write.entry.epoch;
  if (is_founded_twice_) return;
  if (group.strict || terms_.loses_nothing) group.promised.insert(write.entry.write);
}

int64_t GroupWorld::count_lost(const Group& group, size_t host, uint64_t epoch) const {
  const Writes kept = writes_at(host);
  return std::ranges::count_if(group.promised, [&](uint64_t write) {
    if (kept.contains(write) || (terms_.is_strict_storm && strict_.is_forfeited(write))) return false;
    const auto written = epoch_of_write_.find(write);
    return (written == epoch_of_write_.end() || written->second <= epoch);
  });
}

void GroupWorld::check_promised(const Group& group, size_t host, std::string_view when, uint64_t epoch) {
  const int64_t lost = count_lost(group, host, epoch);
  if (lost > 0) fail("{} of {} promised writes are lost when n{} {}", lost, group.promised.size(), host, when);
}

// --- Primaries and elections.

void GroupWorld::turn_ended(HoldfastNode& node) {
  if (shape_.sentinels == 0) return;
  if (node.is_strict_member()) check_voter(node);
  Host& host = hosts_[node.host];
  if (node.role().failing_over() && node.role().is_replica())
    handovers_.emplace(node.role().identity().epoch, node.role().primary());
  if (std::exchange(host.seen_incarnation, node.incarnation) != node.incarnation) {
    std::vector<uint64_t> epochs;
    for (const size_t each : main_.sentinels) epochs.push_back(hosts_[each].saved_epoch);
    std::ranges::sort(epochs);
    host.majority_epoch_at_start = epochs[epochs.size() - majority_of(epochs.size())];
  }
  const bool serves = main_.strict ? node.list() != nullptr && node.committed() > 0 : !node.role().is_replica();
  if (std::exchange(host.served, serves) || !serves || !main_.joined || node.is_stranger()) return;
  if (!may_elect_) fail("{} serves before all nodes have started", node.name());
  // A strict primary that has stalled may learn of its first commit only after it has been replaced.
  check_promised(main_, node.host, "begins to serve", main_.strict ? node.position().epoch : UINT64_MAX);
}

// If the leader of a handover dies, the successor may continue the epoch that its predecessor has given up.
void GroupWorld::check_only_primary(size_t host, uint64_t epoch) {
  if (handovers_.contains({epoch, node(host).address})) return;
  const size_t first = primary_of_epoch_.try_emplace(epoch, host).first->second;
  if (main_.joined && first != host) fail("n{} and n{} have both served in epoch {}", first, host, epoch);
}

bool GroupWorld::commanded(HoldfastNode& node, size_t sentinel, const Words& command) {
  constexpr size_t kMostPerSecond = 200;
  auto& [since, count] = hosts_[sentinel].commands;
  if (now() - since > Seconds(1)) hosts_[sentinel].commands = {now(), 0};
  if (++count > kMostPerSecond) fail("s{} floods the nodes with commands", sentinel);
  if (hosts_[sentinel].is_retired && hosts_[node.host].is_retired) return true;
  if (terms_.unclaimed == node.host) {
    terms_.unclaimed.reset();
    node.group = hosts_[sentinel].sentinel_group;
    note("s{} claims {}", sentinel, node.name());
  }
  if (std::ranges::count(groups_[node.group].sentinels, sentinel) == 0 && sentinel_at(sentinel).up) {
    fail("s{} reconfigures {}, a node of another group", sentinel, node.name());
  }
  if (node.is_strict_member()) hosts_[node.host].voter_id_at_order = node.copy();
  if (command[1] == "NO" && command.size() > 3) return survives_promotion(node, command);
  const auto order = node::parse_group_order(argv_of(command));
  if (!order || node.is_stranger()) return true;
  const bool was_just_promoted = !main_.strict && !node.role().is_replica() && !node.role().identity().group;
  if (was_just_promoted || node.role().recovering()) check_only_primary(node.host, order->epoch);
  if (node.role().recovering() && order->epoch < hosts_[node.host].majority_epoch_at_start) {
    fail("s{} confirms {}, which a majority had replaced", sentinel, node.name());
  }
  return true;
}

void GroupWorld::saved(SentinelProcess& process, const sentinel::PersistentState& state) {
  const auto group = std::ranges::find(state.primaries, main_.name, &sentinel::PersistentPrimary::name);
  Host& host = hosts_[process.host];
  if (group == state.primaries.end() || host.sentinel_group != main_.index) return;
  host.saved_epoch = group->config_epoch.value;
  if (!group->record) return;
  host.record = group->record;
  if (!is_founded_twice_ && founds_again(*group->record)) {
    note("s{} founds the group again", process.host);
    is_founded_twice_ = true;
  }
  strict_.saved(process.core().run_id(), *group->record);
}

void GroupWorld::voted(SentinelProcess& process, const RunId& leader, sentinel::Epoch epoch, const Endpoint& primary) {
  if (std::ranges::count(main_.sentinels, process.host) == 0) return;
  const uint64_t amnesias = hosts_[process.host].amnesias;
  const RunId& first =
      votes_.try_emplace({process.core().run_id(), amnesias, primary, epoch.value}, leader).first->second;
  if (first != leader) fail("s{} votes twice in epoch {}", process.host, epoch.value);
}

// While a joined group is being resized, each sentinel goes by its own group-size.
void GroupWorld::check_majority(const SentinelProcess& leader, uint64_t epoch) {
  if (std::ranges::count(main_.sentinels, leader.host) == 0) return;
  std::set<RunId> voters{leader.core().run_id()};
  for (const auto& [ballot, candidate] : votes_) {
    const auto& [voter, amnesias, primary, voted_in] = ballot;
    if (voted_in == epoch && candidate == leader.core().run_id()) voters.insert(voter);
  }
  const size_t needed = majority_of(leader.join ? leader.join->size : main_.sentinels.size());
  if (voters.size() >= needed) return;
  if (!shape_.joined && storm_.has_lost_keepers && excuse("classic_sentinels_forget_each_other")) return;
  fail("s{} leads epoch {} with {} of {} necessary votes", leader.host, epoch, voters.size(), needed);
}

void GroupWorld::noticed(SentinelProcess& process, const sentinel::Notice& notice) {
  NodeWorld::noticed(process, notice);
  if (notice.event == sentinel::Event::elected_leader) check_majority(process, notice.epoch);
  if (notice.event != sentinel::Event::switch_master) return;
  ++outcome_.switches;
  auto& [at, count] = hosts_[process.host].switches;
  count = std::exchange(at, now()) == now() ? count + 1 : 1;
  if (count > main_.nodes.size()) fail("s{} switches back and forth between primaries", process.host);
}

// --- Recovery.

// Returns the node that accepts writes in the latest epoch.
std::optional<size_t> GroupWorld::serving_node(const Group& group) const {
  const auto epoch = [this](size_t host) { return node(host).role().identity().epoch; };
  std::optional<size_t> newest;
  for (const size_t host : group.nodes) {
    if (node(host).takes_writes() && (!newest || epoch(host) > epoch(*newest))) newest = host;
  }
  return newest;
}

std::string GroupWorld::why_unsettled(const Group& group) const {
  const auto serving = serving_node(group);
  if (!serving) return "no node serves";
  HoldfastNode& primary = node(*serving);
  const auto id = primary.role().identity().group;
  const auto& voters = primary.role().strict().voters();
  for (const size_t host : group.nodes) {
    HoldfastNode& member = node(host);
    if (!member.is_running(now()) || member.role().leaving()) return fmt::format("n{} is down", host);
    if (&member == &primary) continue;
    if (member.role().primary() != primary.address || !member.role().link_up()) {
      return fmt::format("n{} does not follow n{}", host, *serving);
    }
    if (!member.acts_as_redis && !primary.acts_as_redis && (!id || member.role().identity().group != id)) {
      return fmt::format("n{} does not have the group ID", host);
    }
    if (group.strict && (!voters || !voters->record().has_voter(member.copy())))
      return fmt::format("n{} has no vote", host);
  }
  if (voters && (voters->record() != voters->published() || voters->record().voters.size() > group.nodes.size() ||
                 voters->record().keepers.size() > group.sentinels.size())) {
    return "the membership record is out of date";
  }
  for (const size_t host : group.sentinels) {
    const std::string why = why_sentinel_unsettled(group, host, primary);
    if (!why.empty()) return fmt::format("s{} {}", host, why);
  }
  return "";
}

std::string GroupWorld::why_sentinel_unsettled(const Group& group, size_t host, HoldfastNode& primary) const {
  if (!sentinel_at(host).is_running(now())) return "is down";
  const sentinel::Sentinel& core = sentinel_at(host).core();
  const auto view = core.summary(group.name);
  if (core.tilt_since(now())) return "is in TILT";
  if (view->address != primary.address || view->s_down) return "does not name the serving primary";
  if (view->failover_state != "none") return "is in a failover";
  if (group.joined && view->config_epoch.value != primary.role().identity().epoch) return "has another epoch";
  const size_t sentinels = group.sentinels.size(), replicas = group.nodes.size() - 1;
  if (view->sentinels != sentinels || view->usable_sentinels != sentinels || view->usable_replicas != replicas ||
      (group.joined && (view->replicas != replicas || view->quorum != majority_of(sentinels)))) {
    return fmt::format("reaches {} of {} sentinels and {} of {} replicas", view->usable_sentinels, view->sentinels,
                       view->usable_replicas, view->replicas);
  }
  if (const auto& voters = primary.role().strict().voters()) {
    const GroupRecord& record = voters->record();
    if (!sentinel::keeper_id_in(record, core.run_id())) return "is not a member sentinel";
  }
  return view->quorum_reachable ? "" : "has no quorum";
}

// The group must stay settled for a while, because a sentinel takes a moment to notice that a process is gone.
void GroupWorld::settle(Group& group) {
  constexpr Millis kPeriod{300};
  const Instant limit = std::max(now(), dns_down_until_) + shape_.dns_ttl + terms_.settles_within;
  for (int round = 1, settled_rounds = 0; settled_rounds < 5 && !failed(); ++round) {
    run_for(kPeriod);
    if (is_founded_twice_) return;
    const std::string why = why_unsettled(group);
    settled_rounds = why.empty() ? settled_rounds + 1 : 0;
    if (!why.empty() && now() > limit) fail("{} does not recover: {}", group.name, why);
    if (why.empty() || round % 40 != 0 || !group.strict) continue;
    if (terms_.is_strict_storm) introduce_forgotten_nodes();
    if (terms_.is_strict_storm ? needs_operator() : terms_.may_need_accept_loss) accept_loss();
  }
  if (failed()) return;
  const size_t primary = *serving_node(group);
  note("{} has settled with n{} as its primary", group.name, primary);
  check_promised(group, primary, "has become the primary of all members");
  const Identity identity = node(primary).role().identity();
  if (group.joined && group.id && group.id != identity.group) fail("{} has changed its group ID", group.name);
  group.id = identity.group;
  if (&group != &main_) return;
  primary_ = primary;
  check_only_primary(primary, identity.epoch);
  if (!group.strict) return;
  check_positions();
  strict_.check_in_the_end(node(primary));
}

void GroupWorld::expect_successor() {
  const auto has_successor = [this] { return serving_node(main_).value_or(primary_) != primary_; };
  if (!run_until(terms_.settles_within, has_successor)) fail("no node has taken over from n{}", primary_);
}

void GroupWorld::note_state() {
  for (const auto& each : nodes_) note("{}", each->summary());
  for (const size_t host : main_.sentinels) {
    if (!sentinel_at(host).up) continue;
    const sentinel::Sentinel& core = sentinel_at(host).core();
    const auto verdict = core.check_quorum(main_.name);
    note("s{} names {}: {}", host, core.summary(main_.name)->address.host, verdict ? *verdict : verdict.error().text);
  }
}

}  // namespace holdfast::simulation
