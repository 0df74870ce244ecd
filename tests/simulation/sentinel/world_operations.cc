// Operational events among Holdfast nodes. Each write has a number, so the checks know what a dataset really contains,
// whatever its IDs say.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tests/simulation/sentinel/world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kUntilRestarted{10000000};
constexpr Millis kSettles{50000};  // less than a hold, so no expired wait can repair a wrong decision
constexpr Millis kMarked{11000};   // the sentinels have polled the primary
constexpr Millis kMemberTick{100};
constexpr uint64_t kWriteBytes = 50;
constexpr uint64_t kStrangersWrite = uint64_t{1} << 50;

}  // namespace

void World::give_identities(bool is_cache) {
  for (DataNode& node : nodes_) node.member = Membership{.branches = {{node.history, 0, 0}}, .is_cache = is_cache};
}

void World::tick_members() {
  for (DataNode& node : nodes_) {
    if (!node.member || !node.is_running(now()) || !node.is_primary) continue;
    if (!node.is_unconfirmed()) {
      node.member->branches.back().served_ms += kMemberTick.count();
      continue;
    }
    // Replicas reconnect within a second.
    if (now() - *node.member->unconfirmed_since < Millis(300) || !chance(0.3)) continue;
    std::vector<const DataNode*> reported;
    for (const DataNode& replica : nodes_) {
      const bool follows = replica.is_running(now()) && !replica.is_primary && replica.follows == node.address;
      if (follows && network().connected(node.host, replica.host)) reported.push_back(&replica);
    }
    node.recover(reported, random(), now());
    if (!node.is_unconfirmed()) note("{} resumes", node.address.host);
  }
}

void World::check_order(const DataNode& node, const ClientLink& client, const sentinel::Request& request) {
  using Kind = sentinel::Request::Kind;
  if (request.kind != Kind::change_role && request.kind != Kind::name_group && request.kind != Kind::catch_up) return;
  if (node.is_stranger) fail("s{} reconfigures {}, a node of another group", client.sentinel, node.address.host);
  if (!node.member && (request.group || request.kind == Kind::catch_up)) {
    fail("s{} sends a Redis an order that it does not know", client.sentinel);
  }
  const bool confirms = request.kind == Kind::name_group && node.is_unconfirmed() && node.group == 0;
  if (confirms && request.group->epoch.value < epochs_at_restart_[node.address]) {
    fail("s{} confirms {}, which a majority had replaced", client.sentinel, node.address.host);
  }
}

Outcome World::run_with_identities() {
  give_identities(chance(0.2));
  if (chance(0.3)) random_node().member.reset();
  run_for(between(0, 4000));  // the group may or may not have been founded when the faults begin
  return run();
}

DataNode& World::current_primary() {
  return static_cast<DataNode&>(*process_at(*sentinels_[0]->core().primary_address("g0")));
}

DataNode& World::some_replica() {
  while (true) {
    DataNode& node = random_node();
    if (node.group == 0 && !node.is_primary) return node;
  }
}

// The writes count as acknowledged, because the linked replicas have them when this returns.
void World::write_burst() {
  for (DataNode& node : nodes_) {
    if (node.group != 0 || node.is_stranger || !node.takes_writes()) continue;
    for (uint64_t count = 1 + random().below(5); count > 0; --count) node.log.push_back(++last_write_);
    node.keys = node.log.size();
    node.offset += kWriteBytes;
    node.member->written = static_cast<int64_t>(node.offset);
    acknowledged_ = node.log;
  }
  run_for(2 * kMemberTick);
}

void World::wipe(DataNode& node, bool with_state_file, Nanos down_for) {
  note("{} loses its {}", node.address.host, with_state_file ? "directory" : "data file");
  crash_node(node, false, down_for);
  node.lose_data(random(), now());
  if (with_state_file) node.member = Membership{.branches = node.member->branches, .is_cache = node.member->is_cache};
}

// Their config names the first node, which may have become a replica long ago.
void World::redeploy_sentinels() {
  note("the sentinels lose their files");
  for (auto& process : sentinels_) process->crash();
  begin_invariants();
  saved_epochs_.clear();
  epochs_at_restart_.clear();
  for (auto& process : sentinels_) process->redeploy(first_config_);
}

void World::primary_loses_its_files() {
  DataNode& primary = current_primary();
  const bool with_state_file = chance(0.5);
  wipe(primary, with_state_file, between(1, 900));
  if (chance(0.3)) crash_node(some_replica(), false, between(10, 5000));
  if (chance(0.3) && &primary == nodes_.data()) redeploy_sentinels();
}

void World::primary_loses_its_last_writes() {
  DataNode& primary = current_primary();
  const DataNode saved = primary;
  write_burst();
  const bool power_cut = chance(0.5);
  for (DataNode& node : nodes_) {
    if (node.group == 0 && &node != &primary && power_cut) crash_node(node, false, between(100, 15000));
  }
  note("{} loses its last writes", primary.address.host);
  crash_node(primary, false, between(1, 900));
  primary.log = saved.log;
  primary.keys = saved.keys;
  primary.offset = saved.offset;
  primary.member->written = saved.member->written;
  primary.restarted_empty = now();  // the sentinels report both in the same way
}

void World::only_a_backup_replica_keeps_the_data() {
  DataNode& backup = some_replica();
  note("{} has priority 0", backup.address.host);
  backup.priority = 0;
  run_for(kMarked);
  const bool primary_returns = chance(0.5);
  DataNode& primary = current_primary();
  for (DataNode& node : nodes_) {
    if (node.group != 0 || &node == &backup) continue;
    const Nanos short_while = between(1, 5000);
    wipe(node, chance(0.5), &node == &primary && !primary_returns ? kUntilRestarted : short_while);
  }
  run_for(Millis(40000));
  if (!primary.up && !has_successor(primary)) fail("no node has taken over from {}", primary.address.host);
  backup.priority = 100;
}

void World::address_is_reused() {
  DataNode& node = chance(0.7) ? current_primary() : some_replica();
  note("{} dies, and another group's primary gets its address", node.address.host);
  crash_node(node, false, kUntilRestarted);
  const DataNode own = node;
  node.lose_data(random(), now());
  node.is_stranger = node.is_primary = true;
  node.emptied = false;
  node.keys = 1;
  node.log = {kStrangersWrite};
  node.member = Membership{
      .group = RunId::random(random()), .name = "g0", .epoch = random().below(20), .branches = node.member->branches};
  run_for(between(1, 6000));
  restart_node(node);
  run_for(between(15000, 45000));
  if (own.is_primary && !has_successor(node)) fail("no node has taken over from {}", node.address.host);
  crash_node(node, false, between(1, 900));
  node.is_stranger = false;
  node.is_primary = own.is_primary;
  node.history = own.history;
  node.offset = own.offset;
  node.keys = own.keys;
  node.log = own.log;
  node.member = own.member;
}

void World::backup_is_planted_after_handover() {
  DataNode& old = current_primary();
  const DataNode backup = old;
  write_burst();
  const RunId last_branch = old.history;
  const std::vector<Branch> own_branches = old.member->branches;
  random_sentinel().failover("g0", {.coordinated = true});
  for (int i = 0; i < 100 && old.is_primary; ++i) run_for(Millis(10));
  if (old.is_primary) return;
  run_for(Millis(50));
  const bool in_time = chance(0.5);
  note("{} stops, and is given a backup {}", old.address.host, in_time ? "in time" : "too late");
  crash_node(old, false, in_time ? between(1, 100) : shape_.down_after + between(500, 5000));
  old.history = RunId::random(random());
  old.keys = backup.keys;
  old.log = backup.log;
  old.member->branches = own_branches;
  old.member->branches.push_back({old.history, static_cast<int64_t>(old.offset), 0, true});
  old.member->restore_claim = last_branch;
  run_for(Millis(15000));
  if (!in_time) return;
  acknowledged_ = backup.log;
  if (current_primary().log != backup.log) fail("the restore at {} was undone", old.address.host);
}

void World::replaced_primary_meets_a_stale_sentinel() {
  DataNode& old = current_primary();
  SentinelProcess& stale = *sentinels_.back();
  note("{} dies while s{} is partitioned", old.address.host, stale.index());
  network().isolate(stale.host);
  crash_node(old, false, kUntilRestarted);
  run_for(Millis(15000));
  write_burst();
  network().isolate(old.host);
  network().cut(old.host, stale.host, false);
  network().cut(stale.host, old.host, false);
  restart_node(old);
  run_for(Millis(5000));
}

void World::primary_outlives_everything() {
  DataNode& primary = current_primary();
  note("everything stops, {} last", primary.address.host);
  for (auto& process : sentinels_) process->crash();
  for (DataNode& node : nodes_) {
    if (node.group == 0 && &node != &primary) crash_node(node, false, between(1000, 2000));
  }
  write_burst();
  crash_node(primary, false, shape_.down_after + between(2000, shape_.failover_timeout.count() + 2000));
  for (auto& process : sentinels_) restart_later(*process, between(1, 1000));
}

void World::cache_restarts_beside_stale_replicas() {
  DataNode& primary = current_primary();
  note("{} is partitioned from its replicas, invalidates keys and crashes", primary.address.host);
  for (const DataNode& node : nodes_) {
    if (&node != &primary) network().cut_both_ways(node.host, primary.host);
  }
  run_for(2 * kMemberTick);
  write_burst();
  run_for(kMarked + Millis(2000));
  wipe(primary, true, between(1, 500));
  network().heal();
  run_for(Millis(15000));
  acknowledged_.clear();
  if (!current_primary().log.empty()) fail("the cache serves keys that it had invalidated");
}

Outcome World::run_operations() {
  const bool is_cache = chance(0.15);
  give_identities(is_cache);
  writes_in_bursts_ = true;
  warm_up();
  constexpr std::array kEvents{&World::primary_loses_its_files,
                               &World::address_is_reused,
                               &World::replaced_primary_meets_a_stale_sentinel,
                               &World::redeploy_sentinels,
                               &World::only_a_backup_replica_keeps_the_data,
                               &World::primary_loses_its_last_writes,
                               &World::backup_is_planted_after_handover,
                               &World::primary_outlives_everything};
  constexpr size_t kEventsOfCaches = 4;  // the others need files
  for (int round = 0; round < 2 && !failed(); ++round) {
    write_burst();
    run_for(kMarked);
    // With fast-down, a replica is promoted before any primary can return.
    if (is_cache && !shape_.fast_down && chance(0.4)) {
      cache_restarts_beside_stale_replicas();
    } else {
      (this->*kEvents.at(random().below(is_cache ? kEventsOfCaches : kEvents.size())))();
    }
    run_for(Millis(16000));
    heal();
    if (!wait_for_agreement(kSettles)) break;
    run_for(Millis(500));
    const std::vector<uint64_t>& kept = current_primary().log;
    if (std::ranges::find(kept, kStrangersWrite) != kept.end()) fail("the group has another group's data");
    if (!std::ranges::includes(kept, acknowledged_)) {
      fail("acknowledged writes are lost: {} of {} remain", kept.size(), acknowledged_.size());
    }
  }
  return finish(outcome_);
}

}  // namespace holdfast::simulation
