// What happens to a group of a GroupedWorld. An event may leave processes stopped and networks partitioned.
#include "tests/simulation/kit/excuses.h"
#include "tests/simulation/site_groups/grouped_world.h"

namespace holdfast::simulation::sites {

using Crash = HoldfastNode::Crash;

const GroupedWorld::Event& GroupedWorld::event_of(uint64_t seed) {
  static constexpr Event kEvents[] = {
      {"fail_over", &GroupedWorld::fail_over, Faults::failovers, Seconds(10), true},
      {"shut_down_primary", &GroupedWorld::shut_down_primary, Faults::failovers, Seconds(10), true},
      {"crash_primary", &GroupedWorld::crash_primary, Faults::failovers, Seconds(4)},
      {"restart_primary", &GroupedWorld::restart_primary, Faults::failovers},
      {"isolate_primary", &GroupedWorld::isolate_primary, Faults::failovers, Seconds(4)},
      {"stall_primary", &GroupedWorld::stall_primary, Faults::failovers, Seconds(4)},
      {"lose_lagging_primary", &GroupedWorld::lose_lagging_primary, Faults::failovers, Seconds(4)},
      {"detach_replica", &GroupedWorld::detach_replica, Faults::failovers},
      {"join", &GroupedWorld::join, Faults::disasters},
      {"cut_power", &GroupedWorld::cut_power, Faults::disasters},
      {"revive_replaced_primary", &GroupedWorld::revive_replaced_primary, Faults::disasters, Seconds(3)},
      {"storm", &GroupedWorld::run_storm, Faults::disasters, Seconds(3)},
  };
  return kEvents[seed / 2 % std::size(kEvents)];
}

void GroupedWorld::fail_over(Group& group) {
  group.sentinel_at(group.any_host()).failover(group.name, {.coordinated = true});
  await_successor(group);
}

void GroupedWorld::shut_down_primary(Group& group) {
  group.leader().shut_down();
  await_successor(group);
}

void GroupedWorld::crash_primary(Group& group) {
  if (chance(0.3)) partition(0, 1);
  group.kill(group.leader().host, pick({Crash::killed, Crash::power}));
  await_successor(group);
}

void GroupedWorld::restart_primary(Group& group) {
  group.kill(group.leader().host, pick({Crash::killed, Crash::power}));
  run_load(between(0, 500));
  group.repair();
}

// The proxy and the other sites still reach it.
void GroupedWorld::isolate_primary(Group& group) {
  group.network().isolate(group.leader().host);
  await_successor(group);
}

void GroupedWorld::stall_primary(Group& group) {
  group.leader().stalled_until = now() + between(3500, 6000);
  await_successor(group);
}

// A client that has a reply to a lost write is disconnected anyway. Only without one could its request run twice.
void GroupedWorld::lose_lagging_primary(Group& group) {
  if (chance(0.7)) proxies_[group.site].lose_replies();
  group.network().isolate(group.leader().host);
  run_load(between(100, 1500));
  crash_primary(group);
}

void GroupedWorld::detach_replica(Group& group) {
  if (interruptions_ > 0 && excuse("steady_links_beside_a_detached_replica")) interruptions_ = 0;
  recover();
  if (failed()) return;
  run_load(kHeartbeatInterval);
  const size_t linked = group.leader().host;
  HoldfastNode& replica = group.node((linked + 1) % Group::kHosts);
  (void)replica.role().replicaof_no_one();
  replica.end_turn();
  for (int steps = 0; steps < 40; ++steps) {
    step(true);
    const Primary* primary = group.primary_at(linked);
    if (primary == nullptr || primary->count_peers(PeerState::connecting) > 0)
      fail("a detached replica displaces its primary");
  }
  (void)replica.role().replicaof(group.node(linked).address.host, group.node(linked).address.port);
}

void GroupedWorld::join(Group& group) {
  HoldfastNode& primary = group.leader();
  const auto id = primary.role().identity().group;
  Primary& donor = *primary_of(1 - group.site);
  (void)donor.machine->forget(group.name);
  donor.end_event();
  for (int steps = 0; steps < 200 && !group.newest_primary()->join(donor.site); ++steps) step(true);
  run_load(between(0, 600));
  if (chance(0.5)) return chance(0.5) ? crash_primary(group) : restart_primary(group);
  recover();
  if (&group.leader() != &primary || primary.role().identity().group != id) fail("a JOIN has disturbed the group");
}

void GroupedWorld::cut_power(Group& group) {
  if (chance(0.5)) group.leader().save();
  run_load(between(0, 500));
  for (size_t host = 0; host < Group::kHosts; ++host) group.kill(host, Crash::power);
}

// The old primary still has the writes that the proxy has repeated on its successor.
void GroupedWorld::revive_replaced_primary(Group& group) {
  const size_t old = group.leader().host;
  if (settings.sites > 2) partition(pick({0, 1}), 2);
  lose_lagging_primary(group);
  run_load(between(200, 2000));
  for (size_t host = 0; host < Group::kHosts; ++host) group.kill(host, Crash::killed);
  heal();
  group.network().heal();
  group.node(old).start();
  for (int attempts = 0; settings.strict && attempts < 10 && group.primary_at(old) == nullptr; ++attempts) {
    group.accept_loss(old);
    run_load(Millis(500));
  }
}

void GroupedWorld::run_storm(Group& group) {
  for (int left = 6; left > 0; --left) {
    const uint64_t choice = random().below(100);
    if (choice < 30) {
      group.kill(chance(0.7) ? group.leader().host : group.any_host(), pick({Crash::killed, Crash::power}));
    } else if (choice < 45) {
      group.split();
    } else if (choice < 55) {
      partition(0, 1);
    } else if (choice < 60 && settings.strict) {
      group.accept_loss(group.any_host());
    } else if (SentinelProcess& process = group.sentinel_at(group.any_host()); choice < 75 && process.up) {
      process.failover(group.name, {.coordinated = chance(0.5)});
    } else {
      heal();
      group.repair();
    }
    run_load(between(0, pick({300, 3000})));
  }
}

}  // namespace holdfast::simulation::sites
