#include "sentinel/core/operator_orders.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/hello_exchange.h"
#include "sentinel/core/setting_changes.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kNoSuchMaster = "ERR No such master with that name";

}  // namespace

MonitoredPrimary& OperatorOrders::watch(Step& step, const PersistentPrimary& saved) {
  MonitoredPrimary& p = shared_.primaries.add(saved.name, step.now);
  p.settings = saved.settings;
  Failovers::begin(step, p, saved);
  const Endpoint address = saved.address == no_primary() ? saved.address : step.known(saved.address);
  p.node = new_node(address, step.now);
  p.catch_up_until = p.group.watched_since = step.now;
  p.group.knows_members = !saved.replicas.empty();
  for (const Endpoint& given : saved.replicas) {
    if (!is_usable(given, step.globals)) continue;
    const Endpoint replica = step.known(given);
    if (replica != address) p.replicas.try_emplace(replica, new_node(replica, step.now));
  }
  for (const KnownSentinel& sentinel : saved.sentinels) {
    if (sentinel.run_id != step.setup.run_id && is_usable(sentinel.address, step.globals)) {
      peers_.learn(step, p, sentinel.run_id, step.known(sentinel.address), false);
    }
  }
  // The saved epochs may be higher than the current one if the conf file was edited.
  shared_.current_epoch = std::max({shared_.current_epoch, saved.config_epoch, saved.leader_epoch});
  return p;
}

void OperatorOrders::recall(Step& step, const KnownData& known) {
  MonitoredPrimary* p = step.primaries.find(known.primary);
  if (p == nullptr) return;
  p->data = NewestData(known.marks, known.writes);
  p->group.is_cache = known.is_cache;
  if (known.group_id && p->node_at(step.known(known.group_primary)) != nullptr) p->group.id = known.group_id;
  for (const KnownData::InStep& each : known.in_step) {
    const Endpoint address = step.known(each.replica);
    if (each.replica == known.group_primary && address == p->node->address) p->tenure.stopped_at = each.until;
    const auto replica = p->replicas.find(address);
    if (replica == p->replicas.end()) continue;
    replica->second->in_step_until = each.until;
    replica->second->had_our_data = true;
  }
}

Result<> OperatorOrders::monitor(Step& step, std::string_view name, std::string_view host, std::string_view port,
                                 std::string_view quorum) {
  const auto quorum_value = parse_int64(quorum);
  if (!quorum_value) return fail("ERR Invalid quorum");
  const auto port_value = parse_int64(port);
  if (!port_value) return fail("ERR Invalid port");
  if (*quorum_value <= 0 || *quorum_value > INT32_MAX) return fail("ERR Quorum must be 1 or greater.");
  const std::string host_text(host);
  if (host_text.empty() || (!is_ip_address(host_text) && !step.globals.resolve_hostnames)) {
    return fail("ERR Invalid IP address or hostname specified");
  }
  if (*port_value < 1 || *port_value > 65535) return fail("ERR Invalid port number.");
  if (step.primaries.find(name) != nullptr) return fail("ERR Duplicate master name.");
  // Hellos separate the name from other fields by commas.
  if (name.empty() || name.find(',') != std::string_view::npos) return fail("ERR Invalid master name.");
  // It may have been monitored before, and we may have voted then: in no epoch so far do we vote again.
  PersistentPrimary fresh{.name = std::string(name),
                          .address = {host_text, static_cast<uint16_t>(*port_value)},
                          .settings = {.quorum = static_cast<uint32_t>(*quorum_value),
                                       .down_after = step.timings.default_down_after,
                                       .failover_timeout = step.timings.default_failover_timeout},
                          .leader_epoch = shared_.current_epoch};
  const MonitoredPrimary& p = watch(step, fresh);
  step.notify(Event::monitor, p, fmt::format(" quorum {}", p.settings.quorum));
  step.save();
  return {};
}

void OperatorOrders::forget_instances(Step& step, MonitoredPrimary& p) {
  connections_.close(step, *p.node);
  for (auto& [address, replica] : p.replicas) connections_.close(step, *replica);
  p.replicas.clear();
  while (!p.peers.empty()) peers_.drop(step, p, p.peers.begin()->first);
}

Result<> OperatorOrders::remove(Step& step, std::string_view name) {
  MonitoredPrimary* p = step.primaries.find(name);
  if (p == nullptr) return fail("{}", kNoSuchMaster);
  if (p->joined)
    return fail("ERR This sentinel has joined that group by name. Remove group-name from its configuration");
  step.notify(Event::unmonitor, *p);
  failovers_.removing(*p);
  forget_instances(step, *p);
  p->data = {};
  p->group = {};
  step.keep_data(*p);
  step.primaries.remove(*p);
  peers_.refresh_periods(step);
  step.save();
  return {};
}

MonitoredPrimary& OperatorOrders::watch_anew(Step& step, MonitoredPrimary& p) {
  const PersistentPrimary fresh{
      .name = p.name, .address = no_primary(), .settings = p.settings, .leader_epoch = shared_.current_epoch};
  step.notify(Event::reset_master, p);
  forget_instances(step, p);
  step.primaries.remove(p);
  step.save();
  return watch(step, fresh);
}

// For instances that are gone for good. A sentinel that is gone but not forgotten still counts for the majority, and so
// against every election.
Result<> OperatorOrders::forget(Step& step, std::string_view name, std::string_view host, std::string_view port) {
  MonitoredPrimary* found = step.primaries.find(name);
  if (found == nullptr) return fail("{}", kNoSuchMaster);
  MonitoredPrimary& p = *found;
  const auto port_value = parse_int64(port);
  if (!port_value || *port_value < 1 || *port_value > 65535) return fail("ERR Invalid port");
  const Endpoint address =
      step.names.known_already({std::string(host), static_cast<uint16_t>(*port_value)}, step.globals);
  if (const auto replica = p.replicas.find(address); replica != p.replicas.end()) {
    if (p.failover->promoted == replica->second.get()) return fail("INPROG Failover already in progress");
    step.notify(Event::slave_forgotten, p, *replica->second);
    connections_.close(step, *replica->second);
    p.replicas.erase(replica);
    p.forgotten[address] = step.now;
  } else {
    const auto peer = std::find_if(p.peers.begin(), p.peers.end(),
                                   [&](const auto& known) { return known.second.peer->address == address; });
    if (peer == p.peers.end()) return fail("ERR No such replica or sentinel with that address");
    step.notify(Event::sentinel_forgotten, p, *peer->second.peer);
    peers_.drop(step, p, peer->first);
  }
  step.save();
  step.touch(p);
  return {};
}

Result<> OperatorOrders::set(Step& step, std::string_view name, std::span<const std::string> args) {
  MonitoredPrimary* found = step.primaries.find(name);
  if (found == nullptr) return fail("{}", kNoSuchMaster);
  MonitoredPrimary& p = *found;
  auto changes = change_settings(p.settings, args, step.globals.deny_scripts_reconfig);
  if (!changes) return std::unexpected(changes.error());
  const Settings& settings = changes->settings;
  const bool new_login = settings.auth_pass != p.settings.auth_pass || settings.auth_user != p.settings.auth_user;
  p.settings = settings;
  if (new_login) {
    connections_.close(step, *p.node);
    for (auto& [address, replica] : p.replicas) connections_.close(step, *replica);
  }
  for (std::string& text : changes->texts) step.notify(Event::set, p, std::move(text));
  peers_.refresh_periods(step);
  step.save();
  step.touch(p);
  return {};
}

// Aborts any failover, and forgets what was learned of the instances, but not where they are until the primary has named
// its replicas anew: it may be dead, and nobody else could. Keeps epochs and votes, and how new the group's data was: else
// a reset of all sentinels would promote whoever is up while newer data is waited for.
size_t OperatorOrders::reset(Step& step, std::string_view pattern) {
  size_t count = 0;
  for (auto& [name, primary] : step.primaries) {
    if (!glob_match(pattern, name)) continue;
    MonitoredPrimary& p = *primary;
    const std::optional<Instant> silent_since = p.node->command.silent_since;
    connections_.close(step, *p.node);
    p.node = new_node(p.node->address, step.now);
    // Programs that reset all sentinels again and again must not keep a dead primary from being found.
    if (silent_since) p.node->command.silent_since = silent_since;
    for (auto& [address, replica] : p.replicas) {
      const auto in_step_until = p.in_step_until(*replica, step.now, step.timings);
      connections_.close(step, *replica);
      const std::unique_ptr<Node> before = std::exchange(replica, new_node(address, step.now));
      replica->kept_since = step.now;
      replica->affiliation.set_proven(!before->affiliation.is_unproven());
      if (!replica->affiliation.is_unproven()) NodeObserver::introduce(step, p, *replica);
      replica->in_step_until = in_step_until;
      replica->had_our_data = before->had_our_data;
      replica->our_keys = before->our_keys;
    }
    peers_.begin_anew(step, p);
    p.group.id.reset();
    p.group.knows_members = true;
    p.group.watched_since = step.now;
    p.begin_tenure();
    p.seen_as_primary = false;
    p.second_addresses.clear();
    Failovers::reset(p, step.now);
    p.lineage = {};
    p.data.switched();  // what a living primary turns out to lack is the group's no more
    p.o_down = false;
    step.notify(Event::reset_master, p);
    step.save();
    step.touch(p);
    ++count;
  }
  return count;
}

Result<> OperatorOrders::failover(Step& step, std::string_view name, const FailoverOrder& order) {
  MonitoredPrimary* p = step.primaries.find(name);
  if (p == nullptr) return fail("{}", kNoSuchMaster);
  return failovers_.order(step, *p, order.accepts_loss ? ElectionCause::accepted_loss : ElectionCause::ordered, order);
}

void OperatorOrders::set_globals(Step& step, Globals globals) {
  const bool new_login =
      globals.sentinel_user != step.globals.sentinel_user || globals.sentinel_pass != step.globals.sentinel_pass;
  shared_.setup.globals = std::move(globals);
  step.save();
  peers_.renew(step, new_login);
  for (auto& [name, p] : step.primaries) {
    HelloExchange::want(step, *p);
    step.touch(*p);
  }
}

void OperatorOrders::set_timings(Step& step, const Timings& timings) {
  shared_.setup.timings = timings;
  peers_.refresh_periods(step);
  peers_.renew(step, false);
  for (auto& [name, p] : step.primaries) step.touch(*p);
}

}  // namespace holdfast::sentinel
