// The events of a GroupWorld that an operator causes on purpose.
#include <algorithm>

#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

void GroupWorld::fail_over() {
  terms_.loses_nothing = true;
  SentinelProcess& process = sentinel_at(any_of(main_.sentinels));
  const sentinel::FailoverOrder order{.coordinated = chance(0.3)};
  // Within a second of another sentinel's failover, this one may not have seen the replicas in sync yet.
  if (!process.failover(main_.name, order) && excuse("operator_repeats_a_failover")) {
    run_for(Seconds(1));
    process.failover(main_.name, order);
  }
  write_burst();
  expect_successor();
}

void GroupWorld::restart_in_turn() {
  terms_.loses_nothing = true;
  for (const size_t host : chance(0.5) ? shuffled(main_.nodes) : Hosts{primary_}) {
    shut_down(host);
    if (chance(0.5)) stop_host(host);
    run_for(between(10, 2000));
    start_host(host);
    settle(main_);
    if (failed()) return;
  }
}

// The group keeps everything that was written before the shutdown.
void GroupWorld::stop_and_start_all() {
  if (!shape_.strict) main_.promised = writes_at(primary_);
  const bool at_once = chance(0.5);
  for (const size_t host : at_once ? main_.nodes : Hosts()) node(host).shut_down();
  for (const size_t host : shuffled(all_hosts())) {
    shut_down(host);
    stop_host(host);
  }
  for (const size_t host : shuffled(all_hosts())) {
    run_for(chance(0.3) ? between(1000, 6000) : between(0, 300));
    start_host(host);
  }
}

// The template of a group that is not joined names its first node, which may have become a replica long ago.
void GroupWorld::restart_sentinels() {
  const size_t before = primary_;
  const uint64_t epoch = node(before).role().identity().epoch;
  const bool lose_files = chance(0.6);
  // The primary may lose its files at the same time, because its replicas lead the new sentinels to the data.
  const bool with_primary = lose_files && !shape_.strict && before == main_.nodes.front() && chance(0.2);
  terms_.loses_nothing = !with_primary;
  for (const size_t host : main_.sentinels) {
    sentinel_at(host).crash();
    if (lose_files) hosts_[host].has_sentinel_config = false;
  }
  if (with_primary) {
    kill(before);
    node(before).wipe();
    start_host_after(between(1, 900), before);
  }
  for (const size_t host : shuffled(main_.sentinels)) {
    run_for(between(0, with_primary ? 100 : 1000));
    start_sentinel(host, main_);
  }
  settle(main_);
  if (failed() || with_primary || !shape_.joined || shape_.strict) return;
  if (primary_ != before || node(before).role().identity().epoch != epoch) {
    fail("restarted sentinels have disturbed a serving primary");
  }
}

// A group grows from three members to five, and may shrink again. Its sentinels learn each size by a rolling restart.
void GroupWorld::resize() {
  const auto restart_first_three = [this] {
    for (size_t i = 0; i < 3; ++i) {
      run_for(between(shape_.strict ? 3000 : 500, 5000));
      sentinel_at(main_.sentinels[i]).crash();
      run_for(between(100, 500));
      start_sentinel(main_.sentinels[i], main_);
    }
    settle(main_);
  };
  terms_.loses_nothing = true;
  if (main_.nodes.size() == 3) {
    for (const size_t host : {add_member(main_), add_member(main_)}) start_host(host);
    restart_first_three();
    if (failed() || chance(0.5)) return;
  }
  note("the group shrinks");
  while (main_.nodes.size() > 3) {
    shut_down(main_.nodes.back());
    stop_host(main_.nodes.back());
    main_.nodes.pop_back();
    main_.sentinels.pop_back();
  }
  restart_first_three();
}

// The primary hands over when it stops. Its backup counts as a restore if it is back within down-after-milliseconds, or if
// all nodes stop, in any order, and it starts first.
void GroupWorld::restore_by_replacing_files() {
  const size_t host = primary_;
  const Snapshot backup = node(host).snapshot();
  write_burst();
  const uint64_t later_write = last_write_;
  const bool stops_all = chance(0.4), is_quick = chance(0.5), restores = stops_all || is_quick;
  terms_.loses_nothing = !restores;
  if (!restores) main_.promised = writes_at(host);
  for (const size_t each : stops_all ? shuffled(main_.nodes) : Hosts{host}) shut_down(each);
  note("n{} is given a backup {}", host, restores ? "in time" : "too late");
  node(host).disk().replace_data(backup, node::DataOrigin::planted);
  run_for(is_quick ? between(1, 100) : shape_.down_after + between(1500, 5000));
  start_host(host);
  for (const size_t each : replicas()) {
    run_for(between(100, 2000));
    start_host(each);
  }
  settle(main_);
  if (restores && writes_at(primary_).contains(later_write)) fail("the restore at n{} was undone", host);
}

// DATASET RESTORE replaces the data of the whole group, with or without the sentinels.
void GroupWorld::restore_online() {
  const uint64_t replaced = last_write_;
  main_.promised = {++last_write_};
  note("n{} restores a backup", primary_);
  for (const size_t host : chance(0.5) ? main_.sentinels : Hosts()) sentinel_at(host).crash();
  node(primary_).restore(last_write_);
  node(primary_).end_turn();
  const auto has_backup = [&](size_t host) { return writes_at(host).contains(replaced + 1); };
  if (!run_until(Seconds(10), [&] { return std::ranges::all_of(replicas(), has_backup); })) {
    return fail("a replica refuses the restored data");
  }
  for (const size_t host : main_.sentinels) start_sentinel(host, main_);
  settle(main_);
  if (!failed() && *writes_at(primary_).begin() <= replaced) fail("the restore was undone");
}

}  // namespace holdfast::simulation
