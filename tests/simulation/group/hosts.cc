// What an operator or a platform can do with the hosts of a GroupWorld.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/quorum/majority.h"
#include "tests/simulation/group/group_world.h"

namespace holdfast::simulation {

namespace {

std::string dns_name_of(size_t group) { return fmt::format("members{}.test", group); }

}  // namespace

// --- Groups and their configuration.

GroupWorld::Group& GroupWorld::add_group(std::string name, bool strict, bool joined) {
  groups_.push_back({.index = groups_.size(), .name = std::move(name), .strict = strict, .joined = joined});
  return groups_.back();
}

void GroupWorld::retire(Group& group) {
  for (const size_t host : std::exchange(group.nodes, {})) kill(host);
  for (const size_t host : std::exchange(group.sentinels, {})) {
    SentinelProcess& process = sentinel_at(host);
    const bool is_shared = std::ranges::count(main_.sentinels, host) > 0;
    is_shared ? process.perform(process.core().remove(group.name, now()).actions) : process.crash();
  }
}

size_t GroupWorld::add_host() {
  HoldfastNode& added =
      add_node(shape_.persistence, options_.bug == ReplicationBug::none ? node_fault_of(options_.mistake)
                                                                        : std::make_unique<NodeFault>(options_.bug));
  added.config().diskless_delay = shape_.full_sync_delay;
  added.config().diskless_max_replicas = shape_.full_sync_replicas;
  if (shape_.recommended) {
    const node::ReplicationOptions defaults;
    added.config().timeout = defaults.timeout;
    added.config().ping_period = defaults.ping_period;
    added.saves_role = false;
  }
  if (shape_.guards_isolation) added.config().isolation_timeout = shape_.down_after;
  add_sentinel(added.host).up = false;
  hosts_.emplace_back();
  set_address(added.host, std::string(added.address.host));
  return added.host;
}

void GroupWorld::assign_node(size_t host, Group& group) {
  group.nodes.push_back(host);
  node(host).group = group.index;
  regenerate_config(host);
}

size_t GroupWorld::add_member(Group& group) {
  const size_t host = add_host();
  assign_node(host, group);
  group.sentinels.push_back(host);
  return host;
}

std::vector<std::string> GroupWorld::listed_members(const Group& group) const {
  if (!group.joined) return {};
  if (!group.lists_addresses) return {fmt::format("v{}.{}", group.renames, dns_name_of(group.index))};
  std::vector<std::string> addresses;
  addresses.reserve(group.nodes.size());
  for (const size_t host : group.nodes) addresses.push_back(node(host).address.host);
  return addresses;
}

void GroupWorld::regenerate_config(size_t host) {
  HoldfastNode& member = node(host);
  const Group& group = groups_[member.group];
  member.config().strict = group.strict;
  member.config().group_name = group.joined ? group.name : "";
  if (shape_.nodes_list_members) member.config().group_members = listed_members(group);
  member.disk().primary.reset();
  if (!group.joined && host != group.nodes.front()) member.disk().primary = node(group.nodes.front()).address;
}

std::string GroupWorld::sentinel_template(size_t host, const Group& group) const {
  const std::string primary = group.joined ? "0.0.0.0 0 majority"
                                           : fmt::format("{} 6379 {}", node(group.nodes.front()).address.host,
                                                         majority_of(group.sentinels.size()));
  std::string text =
      fmt::format("sentinel monitor {0} {1}\nsentinel down-after-milliseconds {0} {2}\nsentinel fast-down {0} {3}\n",
                  group.name, primary, shape_.down_after.count(), shape_.fast_down ? "yes" : "no");
  if (!shape_.recommended) text += fmt::format("sentinel failover-timeout {} 15000\n", group.name);
  if (shape_.fixed_ids) text += fmt::format("sentinel myid {:040}\n", host + 1);
  if (group.strict) {
    const Millis timeout = options_.mistake == Mistake::recovers_at_once ? Millis(0) : shape_.newest_data_timeout;
    text += fmt::format("sentinel newest-data-timeout {} {}\n", group.name, timeout.count());
  }
  return text;
}

// --- Processes.

void GroupWorld::start_sentinel(size_t host, const Group& group) {
  SentinelProcess& process = sentinel_at(host);
  if (process.up) return;
  hosts_[host].sentinel_group = group.index;
  process.join.reset();
  if (group.joined) {
    process.join = {.name = group.name, .size = group.nodes.size()};
    for (const std::string& entry : listed_members(group)) process.join->members.push_back({.host = entry});
  }
  const bool has_files = std::exchange(hosts_[host].has_sentinel_config, true) && shape_.keeps_configs;
  note("s{} starts{}", host, has_files ? "" : " from its template");
  if (has_files) return process.start();
  forget_sentinel_state(host);
  process.redeploy(sentinel_template(host, group));
}

void GroupWorld::forget_sentinel_state(size_t host) {
  ++hosts_[host].amnesias;
  hosts_[host].record.reset();
  hosts_[host].saved_epoch = 0;
  for (Host& each : hosts_) each.majority_epoch_at_start = 0;
}

// Starts whatever the main group has on this host, unless it runs already.
void GroupWorld::start_host(size_t host) {
  if (node(host).address.host.empty()) {
    std::string address = fmt::format("10.0.2.{}", ++last_address_);
    if (!free_addresses_.empty() && chance(0.4)) {
      address = free_addresses_[random().below(free_addresses_.size())];
      std::erase(free_addresses_, address);
    }
    set_address(host, address);
  }
  if (!node(host).up && std::ranges::count(main_.nodes, host) > 0) {
    if (!shape_.keeps_configs) regenerate_config(host);
    node(host).start();
  }
  if (std::ranges::count(main_.sentinels, host) > 0) start_sentinel(host, main_);
}

void GroupWorld::start_host_after(Nanos delay, size_t host) {
  node(host).restart_after(events(), delay, [this, host] { start_host(host); });
}

void GroupWorld::kill(size_t host, Crash how) {
  if (!node(host).up) return;
  note("n{} {}", host, how == Crash::power ? "loses power" : "is killed");
  node(host).crash(how, how == Crash::power);
}

void GroupWorld::shut_down(size_t host) {
  node(host).shut_down();
  if (!terms_.clients_idle) write_burst();
  if (!run_until(Seconds(30), [&] { return !node(host).up; })) fail("n{} does not finish its shutdown", host);
}

// On a container platform, the address is dead from now on, until another member or another group's node gets it.
void GroupWorld::stop_host(size_t host, Crash how) {
  kill(host, how);
  if (sentinel_at(host).up) note("s{} stops", host);
  sentinel_at(host).crash();
  if (shape_.keeps_addresses) return;
  const std::string address = node(host).address.host;
  set_address(host, "");
  chance(0.2) ? void(start_stranger(address, "other", {})) : free_addresses_.push_back(address);
}

void GroupWorld::rebuild(size_t host) {
  node(host).wipe();
  regenerate_config(host);
  hosts_[host].has_sentinel_config = false;
}

// Starts the primary of another group, which has had more failovers, at a node's address. Returns its host.
size_t GroupWorld::start_stranger(const std::string& address, const std::string& name, const Stranger& how) {
  HoldfastNode& stranger = node(add_host());
  note("{} belongs to another group named {}", stranger.name(), name);
  assign_node(stranger.host, add_group(name, how.strict, shape_.joined));
  if (!address.empty()) {
    remove_server(stranger);
    stranger.address.host = address;
    add_server(stranger);
  }
  stranger.disk().replace_data(how.data, node::DataOrigin::own);
  stranger.start();
  if (how.strict) {
    const RunId leader = RunId::random(random());
    const GroupRecord record{.epoch = 1000, .voters = {stranger.copy()}, .keepers = {leader}};
    stranger.obey({"SLAVEOF", "FENCE", "1000", leader.str()});
    stranger.obey({"SLAVEOF", "NO", "ONE", "1000", leader.str(), text_of(stranger.position()), text_of(record)});
  }
  stranger.obey({"SLAVEOF", "GROUP", "-", "1000", "-", name, "-"});
  stranger.stream().activate(RunId::random(random()));
  stranger.role().identity_changed();
  stranger.write(++last_write_);
  return stranger.host;
}

// --- Addresses and names.

void GroupWorld::set_address(size_t host, const std::string& address) {
  for (Server* server : std::initializer_list<Server*>{&node(host), &sentinel_at(host)}) {
    remove_server(*server);
    server->address.host = address;
    if (!address.empty()) add_server(*server);
  }
}

void GroupWorld::wait_for_dns() { run_for(std::max(now(), dns_down_until_) - now() + shape_.dns_ttl + kUntilPolled); }

void GroupWorld::refresh_dns(Group& group) {
  group.dns_expires = now() + shape_.dns_ttl;
  group.dns_answer.clear();
  for (const size_t host : group.nodes) {
    const bool is_listed = shape_.keeps_addresses || node(host).up || sentinel_at(host).up;
    if (is_listed) group.dns_answer.push_back(node(host).address.host);
  }
}

void GroupWorld::look_up(SentinelProcess& process, const std::string& name) {
  Group& group =
      *std::ranges::find_if(groups_, [&](const Group& each) { return name.ends_with(dns_name_of(each.index)); });
  if (now() >= group.dns_expires) refresh_dns(group);
  const auto addresses = now() < dns_down_until_ ? std::vector<std::string>() : group.dns_answer;
  process.after(events(), between(1, 20), [this, &process, name, addresses] {
    process.perform(process.core().resolved(name, addresses, now()));
  });
}

// --- Sets of hosts.

GroupWorld::Hosts GroupWorld::shuffled(Hosts hosts) {
  for (size_t i = hosts.size(); i > 1; --i) std::swap(hosts[i - 1], hosts[random().below(i)]);
  return hosts;
}

GroupWorld::Hosts GroupWorld::all_hosts() const {
  std::set<size_t> hosts(main_.nodes.begin(), main_.nodes.end());
  hosts.insert(main_.sentinels.begin(), main_.sentinels.end());
  return {hosts.begin(), hosts.end()};
}

GroupWorld::Hosts GroupWorld::replicas() const {
  Hosts hosts = main_.nodes;
  std::erase(hosts, primary_);
  return hosts;
}

}  // namespace holdfast::simulation
