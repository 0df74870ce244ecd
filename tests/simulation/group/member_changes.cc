// The events of a GroupWorld in which members are added, replaced or moved.
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation {

void GroupWorld::start_new_member(size_t host, const Group& group) {
  regenerate_config(host);
  node(host).start();
  start_sentinel(host, group);
}

void GroupWorld::replace_member(size_t leaver) {
  shut_down(leaver);
  std::erase(main_.nodes, leaver);
  if (shape_.joined) {
    sentinel_at(leaver).crash();
    std::erase(main_.sentinels, leaver);
    start_host(add_member(main_));
  } else {
    assign_node(add_host(), main_);
    nodes_.back()->disk().primary = node(primary_).address;
    nodes_.back()->start();
    for (const size_t host : main_.sentinels) {
      run_for(between(500, 1500));
      reset_sentinel(host);
    }
    run_for(Seconds(3));
  }
  settle(main_);
}

// A replaced host boots again, with its old config files or as a group that lists only itself. Then the primary fails.
void GroupWorld::boot_replaced_host() {
  const size_t former = any_of(replicas());
  replace_member(former);
  if (failed()) return;
  wait_for_dns();
  const bool lists_itself = chance(0.5);
  Group& group = lists_itself ? add_group(main_.name, main_.strict, true) : main_;
  note("the replaced host {} boots, and lists {}", former, lists_itself ? "only itself" : "the group");
  if (lists_itself) {
    assign_node(former, group);
    node(former).config().group_members = listed_members(group);  // nothing else tells this node that it has left
    group.sentinels.push_back(former);
  }
  node(former).disk().primary = node(primary_).address;
  node(former).start();
  start_sentinel(former, group);
  run_for(kUntilPolled);
  const auto& voters = node(primary_).role().strict().voters();
  if (voters && voters->record().has_voter(node(former).copy())) return fail("the replaced n{} is a voter", former);

  if (chance(0.5)) {
    note("no member gets the last writes of n{}", primary_);
    for (const size_t host : replicas()) network().cut_both_ways(host, primary_);
    write_burst();
  }
  kill(primary_, Crash::power);
  network().heal();
  const auto is_promoted = [&] { return !lists_itself && node(former).takes_writes(); };
  run_until(terms_.settles_within, [&] { return is_promoted() || serving_node(main_); });
  if (is_promoted()) return fail("the replaced n{} is promoted", former);
  if (!serving_node(main_)) return fail("no node has taken over from n{}", primary_);
  if (lists_itself) return retire(group);
  kill(former);
  sentinel_at(former).crash();
}

// Two hosts of a second group are replaced, and boot again with the original list of addresses. They must leave the third
// node alone, even while its sentinel is down.
void GroupWorld::boot_retired_majority() {
  terms_.loses_nothing = true;
  Group& group = add_group("listed", shape_.strict, true);
  group.lists_addresses = true;
  const Hosts hosts{add_member(group), add_member(group), add_member(group)}, retired{hosts[1], hosts[2]};
  const Group original = group;
  for (const size_t host : hosts) start_new_member(host, group);
  settle(group);
  for (const size_t host : retired) {
    if (failed()) return;
    shut_down(host);
    sentinel_at(host).crash();
    hosts_[host].is_retired = true;
    std::erase(group.nodes, host);
    std::erase(group.sentinels, host);
    const Hosts others = group.sentinels;
    start_new_member(add_member(group), group);
    for (const size_t other : others) {
      run_for(Seconds(2));
      sentinel_at(other).crash();
      start_sentinel(other, group);
    }
    settle(group);
  }
  note("the retired hosts boot");
  for (const size_t host : retired) {
    node(host).start();
    start_sentinel(host, original);
  }
  run_for(between(0, 8000));
  sentinel_at(hosts.front()).crash();
  run_for(between(4000, 10000));
  start_sentinel(hosts.front(), group);
  for (const size_t host : retired) {
    kill(host);
    sentinel_at(host).crash();
  }
  settle(group);
  retire(group);
}

// A second group grows from one member to three. Its first sentinel learns of that last, and until then the new members
// must not found a group of their own.
void GroupWorld::grow_from_one_member() {
  terms_.loses_nothing = true;
  Group& group = add_group("small", shape_.strict, true);
  group.lists_addresses = chance(0.7);
  const size_t first = add_member(group);
  start_new_member(first, group);
  settle(group);
  if (failed()) return;
  node(first).write(++last_write_);
  for (const size_t host : {add_member(group), add_member(group)}) start_new_member(host, group);
  const auto has_two_primaries = [&] {
    return std::ranges::count_if(group.nodes, [this](size_t host) { return node(host).takes_writes(); }) > 1;
  };
  if (run_until(shape_.down_after + between(1000, 6000), has_two_primaries))
    return fail("the new members found a second group");
  sentinel_at(first).crash();
  start_sentinel(first, group);
  settle(group);
  retire(group);
}

// A replica starts with its files at a new address, and the operator has the sentinels forget the old one. The primary may
// crash and restart meanwhile.
void GroupWorld::move_replica() {
  HoldfastNode& moved = node(any_of(replicas()));
  const Endpoint before = moved.address;
  terms_.loses_nothing = chance(0.3);
  shut_down(moved.host);
  if (!terms_.loses_nothing) kill(primary_);
  run_for(between(100, 7000));
  remove_server(moved);
  moved.address.host = fmt::format("10.0.2.{}", ++last_address_);
  add_server(moved);
  for (const size_t host : shuffled({moved.host, primary_})) {
    start_host(host);
    run_for(between(0, 1000));
  }
  run_for(kUntilPolled);
  for (const size_t host : main_.sentinels) {
    SentinelProcess& process = sentinel_at(host);
    auto [actions, result] = process.core().forget(main_.name, before.host, std::to_string(before.port), now());
    note("s{} is told to forget {}: {}", host, before.host, result ? "OK" : result.error().text);
    process.perform(std::move(actions));
  }
}

// group-members gets another DNS name for the same hosts. The sentinels restart in turn or together, and then the nodes in
// turn. A replica may be down meanwhile.
void GroupWorld::replace_all_entries() {
  terms_.loses_nothing = true;
  wait_for_dns();
  ++main_.renames;
  const bool together = chance(0.5);
  const bool needs_all_voters = shape_.strict && together && !shape_.keeps_configs;  // to rebuild the record
  if (chance(0.4) && !(needs_all_voters && excuse("rebuild_has_all_voters"))) shut_down(any_of(replicas()));
  for (const size_t host : together ? main_.sentinels : Hosts()) sentinel_at(host).crash();
  for (const size_t host : shuffled(main_.sentinels)) {
    sentinel_at(host).crash();
    start_sentinel(host, main_);
    run_for(together ? between(0, 1000) : kUntilPolled);
  }
  for (const size_t host : main_.nodes) start_host(host);
  settle(main_);
  for (const size_t host : shuffled(main_.nodes)) {
    if (failed()) return;
    shut_down(host);
    regenerate_config(host);
    start_host(host);
    settle(main_);
  }
}

}  // namespace holdfast::simulation
