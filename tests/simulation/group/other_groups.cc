// The events of a GroupWorld in which addresses, machines and directories are reused or copied.
#include <algorithm>
#include <string>

#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

// The other group has the same name, and may have begun with a copy of the node's data. In a joined group, stop_host() gives addresses away.
void GroupWorld::reuse_address() {
  const size_t host = chance(0.7) ? primary_ : any_of(replicas());
  const Snapshot copied = chance(0.5) ? node(host).snapshot() : Snapshot();
  kill(host);
  run_for(between(1, 4000));
  start_stranger(node(host).address.host, main_.name, {.data = copied});
  if (host == primary_) expect_successor();
  run_for(between(3000, 15000));
  retire(groups_.back());
  add_server(node(host));
}

// A replica is replaced, and becomes the primary of a new group with the directory that it had. That group has the same
// sentinels and another name, or its own sentinels and any name.
void GroupWorld::reuse_member() {
  terms_.loses_nothing = true;
  const size_t leaver = any_of(replicas());
  replace_member(leaver);
  if (failed()) return;

  const bool shares_sentinels = !shape_.joined && chance(0.4);
  Group& other = add_group(shares_sentinels || chance(0.5) ? "jobs" : main_.name, false, false);
  note("n{} becomes the primary of {}", leaver, other.name);
  assign_node(leaver, other);
  node(leaver).start();
  if (!run_until(Seconds(10), [&] { return node(leaver).takes_writes(); })) return fail("n{} does not serve", leaver);
  node(leaver).write(++last_write_);
  other.sentinels = shares_sentinels ? main_.sentinels : Hosts{add_host(), add_host(), add_host()};
  for (const size_t host : other.sentinels) {
    SentinelProcess& process = sentinel_at(host);
    if (process.up) process.monitor_anew(other.name, node(leaver).address, 2);
    start_sentinel(host, other);
  }
  run_for(between(3000, 12000));
  settle(other);
  retire(other);
}

// Returns the host of the clone, which is down. The original may have been shut down for the copy.
size_t GroupWorld::add_clone(size_t original) {
  const size_t clone = add_host();
  if (chance(0.5)) shut_down(original);
  note("n{} is a clone of n{}", clone, original);
  assign_node(clone, main_);
  node(clone).disk() = node(original).disk();
  node(clone).disk().primary = node(primary_).address;
  if (node(clone).disk().aof) node(clone).disk().aof->crash(true);
  return clone;
}

// A joined group has a fixed size, so its operator removes the clone after a while.
void GroupWorld::remove_clone(size_t clone) {
  run_for(Seconds(15));
  shut_down(clone);
  std::erase(main_.nodes, clone);
}

// A new node starts from a copy of a replica's directory. A partition, which begins before or after that start,
// leaves the primary with one of the twins.
void GroupWorld::clone_replica() {
  const size_t original = any_of(replicas()), clone = add_clone(original);
  for (const size_t host : chance(0.3) ? Hosts{original} : shuffled({original, clone})) {
    start_host(host);
    run_for(between(0, 1000));
  }
  run_for(between(2000, 6000));
  const size_t companion = chance(0.7) ? clone : original;
  note("n{} and n{} are partitioned from the others", primary_, companion);
  for (const size_t host : all_hosts()) {
    if (host == primary_ || host == companion) continue;
    network().cut_both_ways(host, primary_);
    network().cut_both_ways(host, companion);
  }
  run_for(between(0, 500));
  start_host(clone);
  run_for(shape_.down_after + between(1000, 4000));
  network().heal();
  if (shape_.joined) remove_clone(clone);
}

// The sentinels find a clone through DNS while the only nodes that have the latest writes, its original among them, stall.
void GroupWorld::start_clone_in_outage() {
  const Hosts order = shuffled(replicas());
  const size_t original = order.front(), clone = add_clone(original);
  start_host(original);
  run_for(between(2000, 6000));
  const Hosts behind(order.begin() + std::ssize(order) / 2, order.end());
  for (const size_t host : behind) network().cut_both_ways(host, primary_);
  node(primary_).disconnect_replicas("some are partitioned");
  run_for(Millis(1500));
  write_burst();
  const Millis outage = shape_.down_after + between(2000, 6000);
  for (const size_t host : main_.nodes) {
    if (host == clone || std::ranges::count(behind, host) > 0) continue;
    note("n{} stalls", host);
    node(host).stalled_until = now() + outage;
  }
  network().heal();
  start_host(clone);
  run_for(outage);
  remove_clone(clone);
}

// A drill restores snapshots of all volumes on other hosts, whose group-members names only each other.
GroupWorld::Group& GroupWorld::copy_volumes() {
  Group& drill = add_group(main_.name, shape_.strict, true);
  for (const size_t original : main_.nodes) {
    const size_t host = add_member(drill);
    note("host {} gets a copy of the volume of host {}", host, original);
    node(original).save();
    node(host).disk() = node(original).disk();
    if (!shape_.keeps_configs) regenerate_config(host);
    test::FaultyFileSystem& files = sentinel_at(original).files();
    for (const std::string& path : files.paths()) sentinel_at(host).files().put(path, files.content(path));
    hosts_[host].has_sentinel_config = true;
  }
  if (main_.nodes.back() != primary_ && chance(0.3)) node(drill.nodes.back()).config().priority = 0;
  return drill;
}

GroupWorld::Group& GroupWorld::start_drill() {
  Group& drill = copy_volumes();
  for (const size_t host : shuffled(drill.nodes)) {
    node(host).start();
    start_sentinel(host, drill);
    run_for(between(0, 1500));
  }
  return drill;
}

// One host of a drill first starts at a dead member's address. Without group-members, its node has that member's files,
// options and address. If the group's DNS name still lists that address, it therefore is that member, and the drill must leave
// it alone although it runs beside one of its sentinels. Otherwise either group may claim it, but only one.
void GroupWorld::start_drill_beside_member() {
  Group& drill = copy_volumes();
  const size_t member = chance(0.5) ? primary_ : any_of(replicas()), taker = any_of(drill.nodes);
  node(member).save();
  kill(member);
  sentinel_at(member).crash();
  remove_server(sentinel_at(member));
  remove_server(node(member));
  set_address(taker, node(member).address.host);
  HoldfastNode& occupant = node(shape_.nodes_list_members ? taker : member);
  remove_server(occupant);
  add_server(occupant);
  const HoldfastNode::Disk own_disk = node(member).disk();
  if (!shape_.nodes_list_members && !shape_.keeps_addresses) {
    refresh_dns(main_);
    const bool is_listed = chance(0.5);
    if (is_listed) main_.dns_answer.push_back(occupant.address.host);
    main_.dns_expires = now() + (is_listed ? between(5000, 15000) : between(0, 15000));
    if (!is_listed) terms_.unclaimed = member;
  }
  for (const size_t host : shuffled(drill.nodes)) {
    (host == taker ? occupant : node(host)).start();
    start_sentinel(host, drill);
    run_for(between(0, 1500));
  }
  run_for(2 * kUntilPolled);
  retire(drill);
  terms_.unclaimed.reset();
  if (node(member).is_stranger()) {  // It has turned out to be the copy, so the member still has its own volume.
    outcome_.event_names.emplace_back("claim_by_drill");
    kill(member);
    node(member).group = main_.index;
    node(member).disk() = own_disk;
    node(member).memory().erase();
  }
  set_address(taker, "");
  set_address(member, std::string(node(member).address.host));
}

void GroupWorld::copy_all_volumes() {
  if (chance(0.5)) return start_drill_beside_member();
  terms_.loses_nothing = true;
  Group& drill = start_drill();
  // To the voters of a strict copy, the snapshot is a crash, after which they may need ACCEPT-LOSS.
  shape_.strict&& excuse("strict_drill_need_not_serve") ? run_for(Seconds(10)) : settle(drill);
  settle(main_);
  retire(drill);
}

// A drill has the group's IDs and reaches a later epoch. Then one node carries its hellos to the group's sentinels.
void GroupWorld::link_drill() {
  terms_.loses_nothing = true;
  Group& drill = start_drill();
  settle(drill);
  const auto epoch = [this](const Group& group) {
    return sentinel_at(group.sentinels.front()).core().summary(group.name)->config_epoch;
  };
  for (int tries = 0; tries < 3 && !failed() && epoch(drill) <= epoch(main_); ++tries) {
    sentinel_at(any_of(drill.sentinels)).failover(drill.name, {});
    settle(drill);
  }
  if (failed()) return;
  shape_.keeps_addresses || chance(0.3) ? move_follower_to(drill) : share_address_with(drill);
  retire(drill);
}

void GroupWorld::move_follower_to(Group& drill) {
  const Endpoint target = node(*serving_node(drill)).address;
  HoldfastNode& follower = node(add_host());
  follower.config().strict = false;
  follower.disk().primary = node(primary_).address;
  follower.start();
  run_for(Seconds(4));
  follower.in_turn_after(Nanos(0), [this, &follower, &drill, target] {
    note("{} is told to follow the drill", follower.name());
    follower.group = drill.index;
    (void)follower.role().replicaof(target.host, target.port);
  });
  run_for(kUntilPolled);
  kill(follower.host);
}

// A host of one group takes an address that the other group's DNS name may still have. That group's sentinels, or its hosts, may restart.
void GroupWorld::share_address_with(Group& drill) {
  const bool drill_takes = chance(0.6);
  Group &from = drill_takes ? main_ : drill, &to = drill_takes ? drill : main_;
  const size_t giver = any_of(from.nodes), taker = chance(0.5) ? *serving_node(to) : any_of(to.nodes);
  const std::string address = node(giver).address.host;
  const bool is_dns_stale = chance(0.6);
  if (is_dns_stale) from.dns_expires = now() + kUntilPolled;
  terms_.loses_nothing = false;
  write_burst();
  for (const size_t host : {giver, taker}) {
    node(host).save();
    kill(host);
    sentinel_at(host).crash();
    set_address(host, "");
  }
  Hosts rebooting = drill_takes && chance(0.25) ? from.nodes : Hosts();
  std::erase(rebooting, giver);
  for (const size_t host : rebooting) {
    node(host).save();
    kill(host);
    sentinel_at(host).crash();
  }
  is_dns_stale ? run_for(between(10, 2000)) : wait_for_dns();
  note("host {} gets the address of host {}", taker, giver);
  set_address(taker, address);
  node(taker).start();
  for (const size_t host : chance(0.3) ? from.sentinels : Hosts()) {
    sentinel_at(host).crash();
    if (host != giver) start_sentinel(host, from);
  }
  run_for(between(0, 2000));
  start_sentinel(taker, to);
  for (const size_t host : rebooting) start_host_after(between(1000, 5000), host);
  run_for(shape_.dns_ttl + kUntilPolled);
}

// A replica returns with the volume of an earlier group of the same name, which had reached a later epoch.
// Without strict mode, the primary may fail just before, so that the replica looks like a candidate.
void GroupWorld::plant_foreign_volume() {
  const size_t host = any_of(replicas()), stranger = start_stranger("", main_.name, {});
  node(stranger).save();
  retire(groups_.back());
  if (shape_.joined) {
    stop_host(host);
    rebuild(host);
  } else {
    kill(host);
  }
  note("n{} gets the volume of n{}", host, stranger);
  node(host).disk() = node(stranger).disk();
  if (!shape_.joined) node(host).disk().primary = node(primary_).address;
  terms_.loses_nothing = shape_.strict || chance(0.5);
  run_for(between(100, 3000));
  if (terms_.loses_nothing) return;
  kill(primary_);
  start_host(host);
  shape_.joined ? run_for(shape_.down_after + between(1000, 4000)) : expect_successor();
}

}  // namespace holdfast::simulation
