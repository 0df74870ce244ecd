// The events of a GroupWorld in which processes, disks and networks fail. Unless an event says otherwise, it may lose
// only writes that some member did not have when it began, and in strict mode no acknowledged write.
#include <algorithm>
#include <cerrno>

#include "tests/simulation/group/group_world.h"

namespace holdfast::simulation {

void GroupWorld::crash_node() {
  const size_t host = chance(0.7) ? primary_ : any_of(replicas());
  terms_.loses_nothing = host != primary_;
  kill(host, chance(0.3) ? Crash::power : Crash::killed);
  const bool loses_files = chance(0.5);
  if (loses_files && (shape_.persistence == Persistence::none || chance(0.5))) {
    node(host).wipe();
  } else if (loses_files) {
    note("n{} loses its data files", host);
    node(host).disk().replace_data({}, node::DataOrigin::damaged);
  }
  if (host == primary_ && !shape_.strict && loses_files && chance(0.3)) {
    const size_t replica = any_of(replicas());
    node(replica).save();
    kill(replica);
    start_host_after(between(10, 5000), replica);
  }
  start_host_after(chance(0.6) ? between(1, 900) : between(1000, 8000), host);
  run_until(Seconds(10),
            [this] { return std::ranges::all_of(main_.nodes, [this](size_t each) { return node(each).up; }); });
}

void GroupWorld::replace_host() {
  const size_t host = chance(0.7) ? primary_ : any_of(main_.nodes);
  stop_host(host);
  if (chance(0.6)) rebuild(host);
  run_for(chance(0.6) ? between(100, 900) : between(1000, 10000));
}

void GroupWorld::isolate_host() {
  const size_t host = chance(0.6) ? primary_ : any_of(main_.nodes);
  const Millis duration = between(1000, 12000);
  terms_.loses_nothing = host != primary_;
  if (chance(0.3)) {
    note("n{} stalls", host);
    node(host).stalled_until = now() + duration;
    return run_for(duration);
  }
  note("host {} is isolated", host);
  network().isolate(host);
  run_for(duration);
  if (!shape_.joined) return;
  const auto view = sentinel_at(host).core().summary(main_.name);
  const size_t size = main_.nodes.size();
  if (view->sentinels < size || view->replicas + 1 < size) fail("an isolated sentinel has dropped members");
}

// Some disks are behind when the power fails, and some nodes start late. The group keeps what all replicas have on disk,
// unless clients write to a classic primary that has stopped waiting for them.
void GroupWorld::cut_power() {
  for (const size_t host : main_.nodes) node(host).save();
  Hosts current;
  for (const size_t host : main_.nodes) {
    if (shape_.persistence == Persistence::aof_always || chance(host == primary_ ? 0.4 : 0.8)) {
      current.push_back(host);
    } else {
      node(host).disk().busy_until = now() + Seconds(1);
    }
  }
  write_burst();
  run_for(between(0, 900));
  for (const size_t host : current) node(host).save();
  for (const size_t host : all_hosts()) stop_host(host, Crash::power);
  terms_.clients_idle = chance(0.6);
  if (shape_.strict && shape_.persistence == Persistence::aof) {
    // The group recovers by itself from the newest disk, unless the sentinels have lost their files as well.
    terms_.may_need_accept_loss = !shape_.keeps_configs;
    const auto writes = [this](size_t host) { return writes_at(host).size(); };
    const Writes newest = writes_at(std::ranges::max(main_.nodes, {}, writes));
    std::erase_if(main_.promised, [&](uint64_t write) { return !newest.contains(write); });
  } else if (!shape_.strict || shape_.persistence != Persistence::aof_always) {
    const bool waits_for_replicas = terms_.clients_idle || shape_.joined || shape_.strict;
    main_.promised = common_writes(waits_for_replicas ? replicas() : main_.nodes);
    terms_.may_need_accept_loss = true;
  }
  run_for(Seconds(1));
  const bool sentinels_first = shape_.keeps_addresses && chance(0.6);
  Millis longest{0};
  for (const size_t host : all_hosts()) {
    const Millis delay = chance(host == primary_ ? 0.2 : 0.7) ? between(3000, 12000) : between(0, 1000);
    longest = std::max(longest, delay);
    start_host_after(delay, host);
  }
  for (const size_t host : sentinels_first ? shuffled(main_.sentinels) : Hosts()) {
    start_sentinel(host, main_);
    run_for(between(0, 100));
  }
  run_for(longest);
}

// All hosts but one are rebuilt from their templates. That one may be down too, and return after them.
void GroupWorld::rebuild_hosts() {
  // Under `sentinel monitor`, rebuilt hosts in strict mode found a new group, as classic.md says.
  const bool returns_late = (shape_.joined || !shape_.strict) && chance(0.5);
  Hosts survivors = returns_late ? main_.nodes : replicas(), lost = all_hosts();
  std::erase_if(survivors, [this](size_t host) { return !sentinel_at(host).up; });
  const size_t survivor = any_of(survivors);
  std::erase(lost, survivor);
  for (const size_t host : lost) stop_host(host);
  if (returns_late) {
    node(survivor).save();
    stop_host(survivor);
  }
  for (const size_t host : lost) {
    if (!node(host).is_stranger()) rebuild(host);
  }
  const Writes kept = writes_at(survivor);
  std::erase_if(main_.promised, [&](uint64_t write) { return !kept.contains(write); });
  terms_.may_need_accept_loss = true;
  run_for(between(100, 6000));
  for (const size_t host : shuffled(lost)) {
    start_host(host);
    run_for(between(0, 100));
  }
  if (!returns_late) return;
  run_for(terms_.clients_idle && !shape_.joined && chance(0.5) ? between(55000, 75000) : between(0, 15000));
  if (shape_.joined || chance(0.3)) return;
  chance(0.5) ? node(survivor).start() : start_sentinel(survivor, main_);
  run_for(between(0, 10000));
}

// The primary accepts writes after everything else has stopped, and may return last. In a joined group, other members may
// lose their volumes meanwhile.
void GroupWorld::lose_primary_last() {
  for (const size_t host : main_.sentinels) sentinel_at(host).crash();
  for (const size_t host : replicas()) {
    node(host).save();
    stop_host(host);
    if (shape_.joined && chance(0.2)) rebuild(host);
  }
  run_for(between(0, 500));
  write_burst();
  node(primary_).save();
  if (!shape_.strict) main_.promised = writes_at(primary_);
  stop_host(primary_);
  terms_.may_need_accept_loss = true;
  Millis longest{0};
  for (const size_t host : all_hosts()) {
    const Millis delay = chance(host == primary_ ? 0.7 : 0.15) ? between(3000, 15000) : between(100, 1500);
    longest = std::max(longest, delay);
    start_host_after(delay, host);
  }
  run_for(longest);
}

void GroupWorld::lose_all_but_backup_replica() {
  const size_t backup = any_of(replicas());
  note("n{} has replica-priority 0", backup);
  node(backup).config().priority = 0;
  run_for(kUntilPolled);
  const bool primary_returns = chance(0.5);
  for (const size_t host : main_.nodes) {
    if (host == backup) continue;
    kill(host);
    chance(0.5) ? node(host).wipe() : node(host).disk().replace_data({}, node::DataOrigin::damaged);
    if (host != primary_ || primary_returns) start_host_after(between(1, 5000), host);
  }
  if (!primary_returns) {
    expect_successor();
    start_host(primary_);
  }
  settle(main_);
  node(backup).config().priority = 100;
  run_for(kUntilPolled);
}

// A primary that has been replaced restarts, and reaches only a sentinel that has missed the failover.
void GroupWorld::meet_stale_sentinel() {
  note("host {} is isolated", primary_);
  network().isolate(primary_);
  kill(primary_);
  expect_successor();
  run_for(Seconds(3));
  write_burst();
  main_.promised.merge(common_writes(replicas()));
  start_host(primary_);
  run_for(Seconds(5));
}

void GroupWorld::crash_cache_beside_stale_replicas() {
  note("the replicas stall, while n{} invalidates keys", primary_);
  const Millis absence = kUntilPolled + Millis(2000);
  for (const size_t host : replicas()) node(host).stalled_until = now() + absence;
  node(primary_).disconnect_replicas("they have stalled");
  write_burst();
  run_for(absence - Millis(100));
  kill(primary_);
  if (chance(0.5)) node(primary_).wipe();
  const Writes stale = std::exchange(main_.promised, {});
  run_for(between(1, 500));
  start_host(primary_);
  settle(main_);
  if (writes_at(primary_).contains(*stale.begin())) fail("the cache serves keys that it had invalidated");
}

// Faults overlap, so only strict mode promises to keep any write. One node of a classic group may be a Redis meanwhile.
void GroupWorld::run_storm() {
  terms_.settles_within = Seconds(180);
  HoldfastNode* redis = !shape_.strict && !shape_.joined && chance(0.3) ? &node(any_of(replicas())) : nullptr;
  const auto switch_program = [&] {
    shut_down(redis->host);
    redis->acts_as_redis = !redis->acts_as_redis;
    note("{} is {} now", redis->name(), redis->acts_as_redis ? "a Redis" : "Holdfast again");
    redis->start();
  };
  if (redis != nullptr) switch_program();
  if (!shape_.strict) main_.promised.clear();
  network().set_profile({.slow = chance(0.5) ? 0.1 : 0,
                         .slow_by = between(5, 400),
                         .loss = chance(0.3) ? 0.03 : 0,
                         .duplicate = chance(0.3) ? 0.05 : 0});
  const bool saves_fail = chance(0.3);
  terms_.crash_on_save = shape_.keeps_configs && chance(0.3) ? 0.03 : 0;
  for (const Instant end = now() + between(4000, 12000); now() < end && !failed();) {
    if (saves_fail) fail_next_saves(sentinel_at(any_of(main_.sentinels)));
    one_fault();
    run_for(between(50, 2500));
  }
  terms_.crash_on_save = 0;
  for (const size_t host : main_.sentinels) sentinel_at(host).files().clear_failures();
  network().set_profile({});
  network().heal();
  if (redis == nullptr) return;
  settle(main_);
  switch_program();
}

void GroupWorld::one_fault() {
  const size_t host = chance(0.5) ? serving_node(main_).value_or(primary_) : any_of(main_.nodes);
  SentinelProcess& process = sentinel_at(any_of(main_.sentinels));
  switch (random().below(9)) {
    case 0:
    case 1:
      // Strict mode does not cover overlapping crashes in which voters lose writes.
      if (!node(host).up) return;
      if (shape_.strict && (shape_.persistence != Persistence::aof_always || !node(host).is_kept())) {
        if (!node(host).survives_kill()) return;
        kill(host);
      } else {
        kill(host, chance(0.3) ? Crash::power : Crash::killed);
      }
      if (!shape_.strict && host == primary_ && chance(0.3)) node(host).wipe();
      return node(host).restart_after(events(), between(10, 6000), [this, host] { node(host).start(); });
    case 2:
      note("n{} stalls", host);
      node(host).stalled_until = now() + between(100, 6000);
      return;
    case 3:
      if (!process.up || !shape_.keeps_configs) return;
      note("s{} crashes", process.host);
      process.crash();
      return restart_later(process, between(1, 4000));
    case 4:
      note("s{} stalls", process.host);
      process.stalled_until = now() + between(50, 3000);
      return;
    case 5:
      return partition(hosts_.size());
    case 6:
      note("the network heals");
      return network().heal();
    case 7:
      note("a replication link is reset");
      return sockets().reset_any();
    default:
      if (!process.is_running(now())) return;
      note("s{} is told to fail over", process.host);
      return void(process.failover(main_.name, {.coordinated = chance(0.3)}));
  }
}

void GroupWorld::fail_next_saves(SentinelProcess& process) {
  using Operation = test::FaultyFileSystem::Operation;
  if (!process.up) return;
  note("the disk of s{} fails for a moment", process.host);
  const Operation operation = chance(0.7) ? Operation::sync : Operation::rename;
  process.files().fail_operation(operation, EIO, 0, 1 + random().below(3));
}

bool GroupWorld::crashes_now(SentinelProcess& process) {
  if (terms_.crash_on_save == 0 || !chance(terms_.crash_on_save)) return false;
  note("s{} crashes at a save", process.host);
  process.crash();
  restart_later(process, between(1, 3000));
  return true;
}

}  // namespace holdfast::simulation
