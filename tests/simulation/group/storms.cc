// The events of a GroupWorld in which faults overlap, so that only strict mode promises to keep any write.
#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/quorum/majority.h"
#include "sentinel/core/rules/keeper_id.h"
#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

// --- The course of a storm.

// One node of a classic group may be a Redis meanwhile.
void GroupWorld::run_plain_storm() {
  HoldfastNode* redis = !shape_.joined && chance(0.3) ? &node(any_of(replicas())) : nullptr;
  const auto switch_program = [&] {
    shut_down(redis->host);
    redis->acts_as_redis = !redis->acts_as_redis;
    note("{} is {} now", redis->name(), redis->acts_as_redis ? "a Redis" : "Holdfast again");
    redis->start();
  };
  if (redis != nullptr) switch_program();
  main_.promised.clear();
  begin_storm();
  for (const Instant end = now() + between(4000, 12000); now() < end && !failed();) {
    one_fault();
    run_for(between(50, 2500));
  }
  end_storm();
  if (redis == nullptr) return;
  settle(main_);
  switch_program();
}

// A write may be lost only if a voter lost it in a crash before it was synced, and only after a report.
void GroupWorld::run_strict_storm() {
  constexpr Seconds kUntilService{30};
  terms_.clients_idle = false;
  terms_.clients_hurry = terms_.is_strict_storm = true;
  run_for(between(500, 1500));
  begin_storm();
  // Later in a storm, the group seldom commits writes when its primary is isolated.
  if (chance(0.3)) {
    lose_two_primaries();
    run_for(2 * shape_.down_after);
  }
  const bool hasty = shape_.hasty;
  for (const Instant end = now() + (hasty ? between(3000, 10000) : between(5000, 20000));
       now() < end && !failed() && !is_founded_twice_;) {
    terms_.operation != nullptr&& chance(0.35) ? (this->*terms_.operation)() : one_strict_fault();
    if (chance(0.2)) one_strict_fault();
    run_for(hasty ? between(5, chance(0.8) ? 300 : 1500) : between(50, chance(0.5) ? 1000 : 4000));
    check_positions();
  }
  end_storm();
  terms_.clients_hurry = false;
  const bool serves = wait_for_write(std::max(now(), dns_down_until_) - now() + kUntilService);
  if (!serves && !is_founded_twice_ && !needs_operator()) fail("no write is acknowledged after the storm");
  settle_after_storm();
}

// settle() checks that any write that is gone was forfeited, so later events need not know of it.
void GroupWorld::settle_after_storm() {
  settle(main_);
  if (failed() || is_founded_twice_) return;
  const Writes kept = writes_at(primary_);
  std::erase_if(main_.promised, [&](uint64_t write) { return !kept.contains(write); });
}

void GroupWorld::begin_storm() {
  terms_.settles_within = Seconds(180);
  storm_ = {.is_raging = true, .is_lossy = chance(0.3), .saves_fail = chance(0.2), .crashes_on_save = chance(0.3)};
  network().set_profile({.slow = chance(0.4) ? 0.07 : 0,
                         .slow_by = between(5, 400),
                         .loss = storm_.is_lossy ? 0.02 : 0,
                         .duplicate = chance(0.3) ? 0.03 : 0});
}

void GroupWorld::end_storm() {
  note("--- the storm is over ---");
  storm_.is_raging = slow_disks_ = false;
  storm_.unchanged_until = now();
  network().set_profile({});
  network().heal();
  for (const size_t host : main_.nodes) {
    return_address(host);
    node(host).set_disk_full(false);
    node(host).stalled_until = std::min(node(host).stalled_until, now());
    if (!node(host).up) node(host).start();
  }
  for (const size_t host : main_.sentinels) {
    sentinel_at(host).files().clear_failures();
    if (!sentinel_at(host).up) sentinel_at(host).start();
  }
}

// --- The faults of all groups.

void GroupWorld::one_fault() {
  const size_t host = chance(0.4) ? serving_node(main_).value_or(primary_) : any_of(main_.nodes);
  SentinelProcess& process = sentinel_at(any_of(main_.sentinels));
  if (storm_.saves_fail) fail_next_saves(sentinel_at(any_of(main_.sentinels)));
  switch (random().below(10)) {
    case 0:
    case 1: {
      const Crash how = chance(0.4) ? Crash::power : Crash::killed;
      const Millis down_for = between(10, chance(0.5) ? 500 : 8000);
      if (shape_.strict) return crash_voter(host, how, down_for);
      if (!node(host).up) return;
      restart(host, how, down_for);
      if (host == primary_ && chance(0.3)) node(host).wipe();
      return;
    }
    case 2:
      note("n{} stalls", host);
      node(host).stalled_until = now() + between(50, 6000);
      return;
    case 3:
      return restart_sentinel(process, between(1, 4000));
    case 4:
      note("s{} stalls", process.host);
      process.stalled_until = now() + between(50, 3000);
      return;
    case 5:
    case 6:
      return partition(all_hosts().back() + 1);
    case 7:
      note("the network heals");
      return network().heal();
    case 8:
      note("a replication link is reset");
      return sockets().reset_any();
    default:
      if (!process.is_running(now())) return;
      note("s{} is told to fail over", process.host);
      return void(process.failover(main_.name, {.coordinated = chance(0.3)}));
  }
}

// The node keeps its address and its config file, and the sentinel beside it continues to run.
void GroupWorld::restart(size_t host, Crash how, Nanos down_for) {
  const bool silently = chance(0.3);
  note("n{} {}{}", host, how == Crash::power ? "loses power" : "is killed", silently ? ", silently" : "");
  node(host).crash(how, silently);
  node(host).restart_after(events(), down_for, [this, host] { node(host).start(); });
}

void GroupWorld::restart_sentinel(SentinelProcess& process, Nanos down_for) {
  if (!process.up) return;
  note("s{} crashes", process.host);
  process.crash();
  restart_later(process, down_for);
}

void GroupWorld::fail_next_saves(SentinelProcess& process) {
  using Operation = test::FaultyFileSystem::Operation;
  if (!process.up) return;
  note("the disk of s{} fails for a moment", process.host);
  const Operation operation = chance(0.7) ? Operation::sync : Operation::rename;
  process.files().fail_operation(operation, EIO, 0, 1 + random().below(3));
}

bool GroupWorld::crashes_now(SentinelProcess& process) {
  if (!storm_.is_raging || !storm_.crashes_on_save || !chance(0.02)) return false;
  restart_sentinel(process, between(1, 3000));
  return true;
}

// --- The faults that strict mode is about.

void GroupWorld::one_strict_fault() {
  const size_t host = any_of(main_.nodes);
  SentinelProcess& process = sentinel_at(any_of(main_.sentinels));
  switch (random().below(20)) {
    case 0:
      return read_slowly();
    case 1:
      return fill_disk(host);
    case 2:
    case 3:
      return crash_together();
    case 4:
      return fail_over_on_busy_disks(process);
    case 5:
      return change_record_unseen(process, host);
    case 6:
      return lose_two_primaries();
    case 7:
      return forget_keeper(process);
    case 8:
      if (node(host).up) node(host).measure_waits();
      return void(hang_disk(host, between(50, 6000)));  // This may exceed sick-timeout.
    case 9:
      slow_disks_ = !slow_disks_;
      return;
    default:
      return one_fault();
  }
}

// The primary may be lost while its voters have acknowledged more than they have applied.
void GroupWorld::read_slowly() {
  for (const size_t host : main_.nodes) {
    if (node(host).is_running(now()) && chance(0.7)) node(host).run_slow_read(between(50, 3000));
  }
  if (chance(0.5)) return;
  run_for(Millis(50));
  lose_two_primaries();
}

// Returns whether the group can do without the data of this voter. The voters that are left must be enough to begin an
// epoch, and one of them must have each acknowledged write.
bool GroupWorld::can_spare(size_t victim) const {
  const GroupRecord* newest = nullptr;
  for (const size_t host : main_.sentinels) {
    const auto& record = hosts_[host].record;
    if (record && (newest == nullptr || record->newer_than(*newest))) newest = &*record;
  }
  if (newest == nullptr) return false;
  // A record that is on its way may come into force at any moment, or never.
  const auto saved =
      std::ranges::count_if(main_.sentinels, [&](size_t host) { return hosts_[host].record == *newest; });
  if (static_cast<size_t>(saved) < majority_of(newest->keepers.size())) return false;
  size_t left = 0;
  for (const size_t host : main_.nodes) {
    const HoldfastNode& voter = node(host);
    const bool counts = voter.is_strict_member() && newest->has_voter(voter.copy());
    if (counts && host != victim && voter.position().epoch >= newest->epoch) ++left;
    if (voter.list() != nullptr && voter.list()->published() != *newest) return false;
  }
  const size_t voters = newest->voters.size(), others = voters - (newest->has_voter(node(victim).copy()) ? 1 : 0);
  const bool has_adapted_to_last_loss = left >= others;
  return has_adapted_to_last_loss && left >= std::max<size_t>(fences_needed(voters), voters > 1 ? 1 : 2);
}

// Any number of nodes may crash with an AOF and a state file.
void GroupWorld::crash_voter(size_t host, Crash how, Nanos down_for) {
  HoldfastNode& voter = node(host);
  if (!voter.up) return;
  const bool keeps_vote = voter.is_kept() || (how == Crash::killed && voter.survives_kill());
  if (!keeps_vote && !can_spare(host)) {
    if (!voter.disk().aof && excuse("needed_voter_without_an_aof")) return;
    const bool may_forget_its_id = voter.disk().states.full || now() < hosts_[host].state_is_saved_at;
    if (may_forget_its_id && excuse("needed_voter_with_a_full_disk")) return;
  }
  storm_.has_lost_voter |= !keeps_vote;
  restart(host, how, down_for);
}

// Some disks are behind. One node may stay away for longer than the others wait for it.
void GroupWorld::crash_together() {
  for (const size_t host : main_.nodes) {
    if (chance(0.6)) node(host).disk().busy_until = now() + Seconds(1);
    if (node(host).up && chance(0.2)) node(host).block_writes(between(50, 900));
    if (node(host).is_running(now()) && chance(0.1)) node(host).run_slow_read(Seconds(1));
  }
  run_for(between(0, 900));
  const bool is_power_cut = chance(0.7), hits_all = chance(0.5), one_is_late = chance(0.15);
  const size_t late = any_of(main_.nodes);
  // The default timeout takes minutes, which only a few histories can afford.
  const Millis lateness = (chance(0.1) ? shape_.newest_data_timeout : Seconds(20)) + between(-5000, 10000);
  for (const size_t host : main_.nodes) {
    if (!hits_all && chance(0.3)) continue;
    const Nanos down_for = one_is_late && host == late ? lateness : between(10, 4000);
    crash_voter(host, is_power_cut ? Crash::power : Crash::killed, down_for);
    if (is_power_cut) restart_sentinel(sentinel_at(host), down_for);
  }
  if (one_is_late) run_for(chance(0.5) ? lateness : between(0, lateness.count()));
}

void GroupWorld::fill_disk(size_t host) {
  if (!node(host).disk().aof) return;
  note("the disk of n{} is full", host);
  node(host).set_disk_full(true);
  events().after(between(100, 8000), [this, host] {
    node(host).set_disk_full(false);
    hosts_[host].state_is_saved_at = now() + Seconds(1);
  });
}

// The power may fail just before or just after a promotion, and the command then reaches the next process as well.
// Returns whether this process executes it.
bool GroupWorld::survives_promotion(HoldfastNode& voter, const Words& command) {
  if (!storm_.is_raging || !voter.is_kept()) return true;
  if (!chance(voter.disk().aof->on_disk().offset < voter.stream().offset() ? 0.6 : 0.3)) return true;
  events().after(Nanos(0), [this, host = voter.host] { crash_voter(host, Crash::power, between(10, 300)); });
  voter.late_order = command;
  return chance(0.5);
}

// That sentinel is up or comes back, and so offers to be a keeper again.
void GroupWorld::forget_keeper(const SentinelProcess& keeper) {
  const auto& record = hosts_[keeper.host].record;
  const auto id = record ? sentinel::keeper_id_in(*record, keeper.core().run_id()) : std::nullopt;
  // Two keepers must both report each record. They repeat a report on a new connection, but this network loses messages
  // without ending a connection.
  if (!id || (storm_.is_lossy && excuse("two_keepers_on_a_lossy_network"))) return;
  note("s{} is removed from the keepers", keeper.host);
  for (const size_t host : main_.nodes) {
    const node::VoterList* list = node(host).list();
    if (list == nullptr || !node(host).is_running(now()) || list->published().keepers.size() < 3) continue;
    Words order = record_news(list->published(), *id);
    order.insert(order.end(), {"FORGET", id->str()});
    node(host).obey(order);
  }
}

HoldfastNode* GroupWorld::newest_primary() const {
  HoldfastNode* primary = nullptr;
  for (const size_t host : main_.nodes) {
    HoldfastNode& each = node(host);
    if (each.list() != nullptr && (primary == nullptr || each.position() > primary->position())) primary = &each;
  }
  return primary;
}

// The first is back for the second failover, with more entries than the others and an older marker.
void GroupWorld::lose_two_primaries() {
  const HoldfastNode* primary = newest_primary();
  if (primary == nullptr) return;
  note("{} is isolated until it has a successor", primary->name());
  network().isolate(primary->host);
  storm_.stalls_successor = true;
  // Without a pending write, only asking the voters can show the primary that it has been replaced.
  if (chance(0.5)) storm_.unchanged_until = now() + 2 * shape_.down_after;
}

void GroupWorld::stall_successor(HoldfastNode& successor) {
  events().after(between(0, 100), [this, &successor] {
    if (!storm_.is_raging) return;
    note("{} stalls, and the network heals", successor.name());
    successor.stalled_until = now() + shape_.down_after + Seconds(2);
    network().heal();
  });
}

// A voter leaves the record while one sentinel does not see the primary, and then there is an election.
void GroupWorld::change_record_unseen(const SentinelProcess& blind, size_t victim) {
  HoldfastNode* primary = newest_primary();
  if (primary == nullptr || primary->host == victim) return;
  note("s{} is partitioned from {}, which will stall", blind.host, primary->name());
  network().cut_both_ways(blind.host, primary->host);
  crash_voter(victim, Crash::killed, between(300, 1000));
  events().after(Millis(200), [this, primary] {
    if (storm_.is_raging) primary->stalled_until = now() + shape_.down_after + Seconds(2);
  });
}

// The successor is chosen for entries that it has not synced.
void GroupWorld::fail_over_on_busy_disks(SentinelProcess& leader) {
  note("no disk syncs, and s{} will be told to fail over", leader.host);
  for (const size_t host : main_.nodes) node(host).disk().busy_until = now() + Millis(500);
  events().after(Millis(50), [this, &leader] {
    if (storm_.is_raging && leader.up) leader.failover(main_.name, {});
  });
}

// --- One fault alone.

GroupWorld::Outcome GroupWorld::run(SingleFault fault) {
  constexpr Seconds kWatched{8};
  clients_write();
  found_group();
  terms_.clients_hurry = true;
  run_for(Seconds(3));
  using enum SingleFault;
  terms_.is_strict_storm = fault == cut_all_power;  // It may lose the writes that were not synced.
  if (fault == kill_primary) kill(primary_);
  if (fault == isolate_primary) network().isolate(primary_);
  if (fault == kill_replica) kill(replicas().front());
  if (fault == planned_failover) sentinel_at(main_.sentinels.front()).failover(main_.name, {});
  if (fault == fill_primary_disk) node(primary_).set_disk_full(true);
  for (const size_t host : fault == kill_all || fault == cut_all_power ? main_.nodes : Hosts()) {
    restart(host, fault == kill_all ? Crash::killed : Crash::power, Seconds(1));
  }
  for (const Instant begin = now(); now() < begin + kWatched; run_for(Millis(1))) {
    outcome_.longest_pause = std::max(outcome_.longest_pause, now() - std::max(begin, acknowledged_at_));
  }
  return finish(outcome_);
}

}  // namespace holdfast::simulation
