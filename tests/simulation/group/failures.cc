// The events of a GroupWorld in which processes, disks and networks fail. Unless an event says otherwise, it may lose
// only writes that some member did not have when it began, and in strict mode no acknowledged write.
#include <algorithm>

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
  const bool returns_late = chance(0.5);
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
  terms_.may_found_again = returns_late && !shape_.joined;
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
  // Its state file or its sentinels must tell the primary that the replicas are stale.
  const bool has_sentinels = chance(0.5);
  if (has_sentinels && chance(0.7)) node(primary_).wipe();
  for (const size_t host : has_sentinels ? Hosts() : main_.sentinels) sentinel_at(host).crash();
  const Writes stale = std::exchange(main_.promised, {});
  run_for(between(1, 500));
  node(primary_).start();
  if (!has_sentinels) run_for(Seconds(10));
  for (const size_t host : main_.sentinels) start_sentinel(host, main_);
  settle(main_);
  if (writes_at(primary_).contains(*stale.begin())) fail("the cache serves keys that it had invalidated");
}

// The primary restarts from older files during a partition, and continues without the writes that its replicas have. Too few
// sentinels run for a failover, so the replicas must refuse it by themselves.
void GroupWorld::resume_behind_replicas() {
  terms_.clients_idle = true;
  const Snapshot older = node(primary_).snapshot();
  write_burst();
  main_.promised.merge(common_writes(replicas()));
  const size_t watcher = any_of(main_.sentinels);
  for (const size_t host : main_.sentinels) {
    if (host != watcher) sentinel_at(host).crash();
  }
  network().isolate(primary_);
  kill(primary_);
  node(primary_).disk().replace_data(older, node::DataOrigin::own);
  start_host_after(between(1, 1000), primary_);
  run_for(Seconds(6));
  network().heal();
  run_for(Seconds(12));
}

// Under `sentinel monitor`, rebuilt hosts that start before the last survivor look like a new deployment, and found an empty
// group. The survivor must keep its data, from which the operator recovers the group with templates that name it.
void GroupWorld::found_again_without_survivor() {
  terms_.clients_idle = true;
  const Hosts nodes = main_.nodes, sentinels = main_.sentinels;
  Hosts candidates = sentinels;
  std::erase(candidates, nodes.front());
  const size_t survivor = any_of(candidates);
  node(survivor).save();
  for (const size_t host : all_hosts()) stop_host(host);
  const Writes kept = writes_at(survivor);
  std::erase_if(main_.promised, [&](uint64_t write) { return !kept.contains(write); });
  Group& founded = add_group(main_.name, true, false);
  for (const size_t host : nodes) {
    if (host == survivor) continue;
    assign_node(host, founded);
    rebuild(host);
    node(host).start();
    if (std::ranges::contains(sentinels, host)) founded.sentinels.push_back(host);
  }
  main_.nodes = main_.sentinels = {survivor};
  for (const size_t host : founded.sentinels) start_sentinel(host, founded);
  settle(founded);
  start_host(survivor);
  // Its sentinel has the same group name and the same peers' addresses, and may join them.
  founded.sentinels.push_back(survivor);
  hosts_[survivor].sentinel_group = founded.index;
  run_for(Seconds(70));  // longer than a hold
  check_promised(main_, survivor, "has met a new group at the addresses of its own");
  if (failed()) return;
  shut_down(survivor);
  stop_host(survivor);
  main_.sentinels.clear();
  retire(founded);
  main_.nodes = nodes;
  main_.sentinels = sentinels;
  std::iter_swap(main_.nodes.begin(), std::ranges::find(main_.nodes, survivor));
  for (const size_t host : main_.nodes) {
    node(host).group = main_.index;
    host == survivor ? regenerate_config(host) : rebuild(host);
  }
  hosts_[survivor].has_sentinel_config = false;
  terms_.may_need_accept_loss = true;
}

// Under `sentinel monitor`, nothing tells rebuilt members from a new deployment until they hear from an old one. If they have
// founded a group by then, the old members must still keep its predecessor's writes, whichever sentinels they meet.
void GroupWorld::outlast_second_founding() {
  outcome_.event_names.emplace_back("second_founding");
  run_for(Seconds(70));  // longer than a hold
  const auto lost_at = [this](size_t host) { return count_lost(main_, host, UINT64_MAX); };
  check_promised(main_, std::ranges::min(main_.nodes, {}, lost_at), "has the most of a group that was founded again");
}

// A replica has to change its voter ID, and the power fails before a record names the new one. Its disk may be the newest.
// The sentinels and the replica itself may survive.
void GroupWorld::cut_power_after_new_id() {
  terms_.clients_idle = false;
  terms_.clients_hurry = terms_.is_strict_storm = true;
  const Hosts order = shuffled(replicas());
  HoldfastNode& changed = node(order.front());
  const bool is_twin = chance(0.5);
  if (!is_twin) {  // The other replica restarts, and then has no backlog for a partial resync.
    HoldfastNode& source = node(order.back());
    note("{} follows {}", changed.name(), source.name());
    changed.obey({"SLAVEOF", source.address.host, "6379", std::to_string(changed.position().epoch)});
    changed.stalled_until = now() + Millis(100);
    write_burst();
    restart(source.host, Crash::killed, Millis(1));
    const RunId former = changed.copy();
    for (int left = 300; left > 0 && changed.copy() == former; --left) run_for(Millis(10));
  }
  for (const size_t host : main_.nodes) {
    if (chance(host == changed.host ? 0.3 : 0.8)) node(host).disk().busy_until = now() + Seconds(1);
  }
  if (is_twin) {
    write_burst();
    changed.commits().voter_id_taken();
    changed.kill_primary_link();
  }
  run_for(between(0, chance(0.5) ? 30 : 700));
  for (const size_t host : main_.nodes) {
    if (host != changed.host || chance(0.7)) restart(host, Crash::power, between(10, 3000));
  }
  if (!wait_for_write(std::max(now(), dns_down_until_) - now() + Seconds(15)) && !needs_operator())
    fail("no write is acknowledged although all nodes are back");
  settle_after_storm();
}

}  // namespace holdfast::simulation
