#include "tests/simulation/group/group_world.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "common/quorum/majority.h"

namespace holdfast::simulation {

GroupWorld::GroupWorld(uint64_t seed, bool traced, const Options& options)
    : NodeWorld(seed, traced),
      options_(options),
      shape_(draw_shape(seed)),
      main_(add_group("g0", shape_.strict, shape_.joined)) {
  constexpr std::string_view kFiles[] = {"no persistence", "RDB files", "an AOF", "appendfsync always"};
  outcome_.kind = shape_.kind;
  note("a {} group of {} nodes with {}; down-after-milliseconds {}, fast-down {}, config files are kept: {}",
       shape_.kind, shape_.nodes, kFiles[static_cast<size_t>(shape_.persistence)], shape_.down_after.count(),
       shape_.fast_down, shape_.keeps_configs);
  network().set_hosts(kMostHosts);
  for (size_t i = 0; i < shape_.nodes; ++i) assign_node(add_host(), main_);
  for (size_t i = 0; i < shape_.sentinels; ++i) {
    main_.sentinels.push_back(shape_.shares_hosts && i < shape_.nodes ? i : add_host());
  }
}

std::vector<GroupWorld::Event> GroupWorld::possible_events() const {
  if (shape_.sentinels == 0) return {{"unsupervised", &GroupWorld::run_unsupervised, true}};
  if (shape_.stormy) {
    return {
        {"strict_storm_alone", &GroupWorld::run_strict_storm, true, 4},
        {"strict_storm_and_sentinels", &GroupWorld::run_strict_storm, true, 2, &GroupWorld::disturb_sentinels},
        {"strict_storm_and_wipes", &GroupWorld::run_strict_storm, true, 1, &GroupWorld::wipe_any_voter},
        {"strict_storm_and_strangers", &GroupWorld::run_strict_storm, true, 1, &GroupWorld::lend_any_address},
        {"strict_storm_and_mode", &GroupWorld::switch_mode_after_storm, true},
    };
  }
  const bool joined = shape_.joined, classic = !joined && !shape_.strict;
  const bool persists = shape_.persistence != Persistence::none;
  const bool has_aof = persists && shape_.persistence != Persistence::rdb;
  const bool copy_recovers = shape_.strict ? shape_.persistence == Persistence::aof_always : persists;
  return {
      {"crash_node", &GroupWorld::crash_node, true},
      {"replace_host", &GroupWorld::replace_host, true},
      {"isolate_host", &GroupWorld::isolate_host, true},
      {"cut_power", &GroupWorld::cut_power, persists},
      {"rebuild_hosts", &GroupWorld::rebuild_hosts, persists},
      {"lose_primary_last", &GroupWorld::lose_primary_last, persists},
      {"lose_all_but_backup_replica", &GroupWorld::lose_all_but_backup_replica, persists && !shape_.strict},
      {"meet_stale_sentinel", &GroupWorld::meet_stale_sentinel, true},
      // With fast-down, a replica is promoted before any primary can return.
      {"crash_cache", &GroupWorld::crash_cache_beside_stale_replicas, classic && !persists && !shape_.fast_down},
      {"resume_behind_replicas", &GroupWorld::resume_behind_replicas, classic && persists},
      {"found_again", &GroupWorld::found_again_without_survivor, shape_.strict && !joined && persists},
      {"new_id_and_power_cut", &GroupWorld::cut_power_after_new_id,
       shape_.strict && shape_.persistence == Persistence::aof && shape_.keeps_configs},
      {"sit_out_slow_command", &GroupWorld::sit_out_slow_command, true},
      {"lose_busy_primary", &GroupWorld::lose_busy_primary, true},
      {"plain_storm", &GroupWorld::run_plain_storm, !shape_.strict, 3},
      {"storm_among_events", &GroupWorld::run_strict_storm, shape_.strict},
      {"hang_primary_disk", &GroupWorld::hang_primary_disk, has_aof},
      {"slow_down_primary", &GroupWorld::slow_down_primary, true},
      {"share_slowness", &GroupWorld::share_slowness, has_aof},
      {"stall_briefly", &GroupWorld::stall_briefly, true},
      {"block_replication", &GroupWorld::block_replication, shape_.strict && !has_aof},
      {"hang_successor_disk", &GroupWorld::hang_successor_disk, has_aof},
      {"fail_over", &GroupWorld::fail_over, true},
      {"restart_in_turn", &GroupWorld::restart_in_turn, true},
      {"stop_and_start_all", &GroupWorld::stop_and_start_all, persists},
      {"restart_sentinels", &GroupWorld::restart_sentinels, true},
      {"resize", &GroupWorld::resize, joined},
      {"restore", &GroupWorld::restore_by_replacing_files, classic && persists},
      {"dataset_restore", &GroupWorld::restore_online, !shape_.strict},
      {"boot_replaced_host", &GroupWorld::boot_replaced_host, joined},
      {"boot_retired_majority", &GroupWorld::boot_retired_majority, joined && shape_.keeps_configs},
      // A single node in strict mode needs an AOF.
      {"grow_from_one_member", &GroupWorld::grow_from_one_member, joined && (!shape_.strict || has_aof)},
      {"move_replica", &GroupWorld::move_replica, !joined && persists},
      {"replace_all_entries", &GroupWorld::replace_all_entries, joined},
      {"reuse_address", &GroupWorld::reuse_address, !joined},
      {"reuse_member", &GroupWorld::reuse_member, true},
      {"clone_replica", &GroupWorld::clone_replica, persists},
      {"start_clone_in_outage", &GroupWorld::start_clone_in_outage, joined && persists},
      {"copy_all_volumes", &GroupWorld::copy_all_volumes, joined && persists},
      {"link_drill", &GroupWorld::link_drill, joined && copy_recovers && shape_.keeps_configs},
      {"plant_foreign_volume", &GroupWorld::plant_foreign_volume, persists},
  };
}

GroupWorld::Outcome GroupWorld::run() {
  std::vector<Event> events;
  for (const Event& event : possible_events()) {
    if (event.applies && event.name.starts_with(options_.event)) events.insert(events.end(), event.weight, event);
  }
  if (events.empty() || options_.persistence.value_or(shape_.persistence) != shape_.persistence)
    return finish(outcome_);
  clients_write();
  if (shape_.sentinels == 0) {
    outcome_.event_names.push_back(events.front().name);
    run_unsupervised();
  } else {
    found_group();
    // After a failover, the config templates name another node than the primary.
    if (!failed() && !shape_.joined && chance(0.4)) run_event({"fail_over", &GroupWorld::fail_over, true});
    for (int left = !shape_.stormy && chance(0.3) ? 2 : 1; left > 0 && !failed() && !is_founded_twice_; --left) {
      run_event(events[random().below(events.size())]);
    }
  }
  outcome_.recoveries = strict_.recoveries();
  outcome_.syncs = syncs;
  Outcome outcome = finish(outcome_);
  if (outcome.failure) *outcome.failure += fmt::format(" [{}: {}]", outcome.kind, fmt::join(outcome.event_names, ", "));
  return outcome;
}

// The processes of a joined group start in any order. In other groups, the sentinels come last.
void GroupWorld::found_group() {
  const size_t nodes = main_.nodes.size();
  Hosts processes(nodes + main_.sentinels.size());
  std::iota(processes.begin(), processes.end(), 0);
  const bool is_cache = shape_.persistence == Persistence::none && !shape_.strict;
  size_t nodes_up = 0, sentinels_up = 0;
  for (const size_t process : shape_.joined ? shuffled(processes) : processes) {
    ++(process < nodes ? nodes_up : sentinels_up);
    may_elect_ = nodes_up >= (is_cache ? majority_of(nodes) : nodes);
    process < nodes ? node(process).start() : start_sentinel(main_.sentinels[process - nodes], main_);
    run_for(shape_.joined && chance(0.05) ? between(1000, 8000) : between(10, 200));
    if (!shape_.joined || (may_elect_ && sentinels_up >= majority_of(nodes))) continue;
    for (const auto& each : sentinels_) {
      if (each->up && each->core().primary_address(main_.name)) fail("s{} names a primary too early", each->index());
    }
  }
  settle(main_);
}

// An event may leave processes stopped and the network partitioned.
void GroupWorld::run_event(const Event& event) {
  terms_ = {.operation = event.operation};
  write_burst();
  terms_.clients_idle = chance(0.3);
  run_for(between(0, 1000));
  main_.promised.merge(common_writes(main_.nodes));
  note("--- {}, with n{} as the primary ---", event.name, primary_);
  outcome_.event_names.push_back(event.name);
  if (shape_.joined && chance(0.1)) {
    note("DNS is down");
    dns_down_until_ = now() + between(1000, 20000);
  }
  (this->*event.run)();
  if (failed()) return;
  note("--- the event is over ---");
  network().heal();
  for (const size_t host : all_hosts()) start_host(host);
  settle(main_);
  if (is_founded_twice_) outlast_second_founding();
}

// Clients find the primary through any sentinel. Strict mode must also protect those that write to other nodes.
void GroupWorld::clients_write() {
  events().after(terms_.clients_hurry ? between(5, 25) : between(20, 400), [this] { clients_write(); });
  if (terms_.clients_idle) return;
  for (const Group& group : groups_) {
    for (const size_t host : group.nodes) {
      const auto names_it = [&](size_t other) {
        return sentinel_at(other).up && sentinel_at(other).core().primary_address(group.name) == node(host).address;
      };
      if (!node(host).takes_writes()) continue;
      if (group.strict || shape_.sentinels == 0 || std::ranges::any_of(group.sentinels, names_it)) write_to(node(host));
    }
  }
}

void GroupWorld::write_to(HoldfastNode& primary) {
  const bool guarantees = primary.is_strict_member() && primary.role().strict().has_record();
  if (terms_.switches_mode && !guarantees) return;
  const bool changes_nothing = ++last_write_ % 7 == 0 || now() < storm_.unchanged_until;
  guarantees&& changes_nothing ? primary.write_nothing(strict_.newest_epoch_with_commits())
                               : primary.write(last_write_);
}

// Writes every few milliseconds. The linked replicas have all these writes when this returns.
void GroupWorld::write_burst() {
  for (int i = 0; i < 8; ++i) {
    if (const auto host = serving_node(main_)) node(*host).write(++last_write_);
    run_for(between(1, 3));
  }
  run_for(Millis(20));
}

bool GroupWorld::wait_for_write(Nanos limit) {
  return run_until(limit, [this, begin = now()] { return acknowledged_at_ > begin; });
}

bool GroupWorld::run_until(Nanos limit, const std::function<bool()>& done) {
  const Instant end = now() + limit;
  while (!done()) {
    if (failed() || now() >= end) return false;
    run_for(kTick);
  }
  return true;
}

}  // namespace holdfast::simulation
