// The history of a group without sentinels, in which an operator promotes nodes, chains them and has them hand over, while
// they crash and the network fails. The nodes check replication as it happens. Afterwards:
// - One primary accepts writes within a bounded time, and all nodes have its data, ID and offset.
// - No node needs another full sync. A new replica needs exactly one, however long it takes to load.
// - If the primary crashes, it recovers every write that its replicas have.
#include <fmt/format.h>

#include <algorithm>

#include "tests/simulation/group/group_world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kQuickLoad{60}, kSlowLoad{6000};  // The second is longer than any node's repl-timeout.
constexpr Seconds kLongestHealing{40}, kLongestCatchUp{3};

}  // namespace

void GroupWorld::run_unsupervised() {
  const bool recovers = chance(0.7);
  for (const size_t host : main_.nodes) {
    configure_unsupervised(node(host), recovers);
    if (host > 0 && chance(0.4)) node(host).disk().primary = node(random().below(host)).address;
    node(host).start();
  }
  if (chance(0.5)) {  // The replicas take this group ID from their primary.
    node(0).obey(
        {"SLAVEOF", "GROUP", RunId::random(random()).str(), "0", node(0).stream().id().str(), main_.name, "-"});
  }
  terms_.clients_hurry = true;
  run_for(Seconds(1));
  for (const Instant end = now() + Seconds(12); now() < end && !failed();) {
    disturb_replication();
    run_for(between(0, chance(0.2) ? 1500 : 250));
  }
  form_chain();
  converge(kLongestHealing, "after the faults");
  expect_full_syncs(0, Millis(500), kLongestCatchUp);
  if (!failed() && chance(0.3)) add_slow_replica();
  if (!failed() && recovers && chance(0.5)) recover_primary();
}

void GroupWorld::configure_unsupervised(HoldfastNode& member, bool recovers) {
  node::ReplicationConfig& config = member.config();
  config.timeout = Seconds(2 + random().below(3));
  config.ping_period = Seconds(1);
  config.backlog_size_bytes = 16 * 1024 * (1 + random().below(4));
  if (chance(0.3)) config.backlog_ttl = Seconds(1 + random().below(4));
  config.diskless_sync = chance(0.6);
  config.diskless_delay = Seconds(chance(0.3) ? 1 : 0);
  config.diskless_max_replicas = static_cast<int>(random().below(3));
  config.isolation_timeout = Millis(0);
  if (!recovers) config.recovery_timeout = Millis(0);
  member.strain = {.splits_messages = true,
                   .padding = chance(0.3) ? 6000U : 20U,
                   .longest_load = chance(0.1) ? kSlowLoad : kQuickLoad,
                   .load_failures = 0.05};
}

// Sends REPLICAOF, or REPLICAOF NO ONE if the two hosts are the same. Returns whether the node has accepted it.
bool GroupWorld::replicaof(size_t host, size_t source) {
  HoldfastNode& member = node(host);
  if (!member.is_running(now()) || member.role().failing_over()) return false;
  note("n{} is told to follow {}", host, host == source ? "no one" : node(source).name());
  const Endpoint& address = node(source).address;
  const Result<> done = host == source ? member.role().replicaof_no_one()
                                       : member.role().replicaof(address.host, address.port).transform([](auto&&) {});
  if (!done && !done.error().text.starts_with("LOADING")) fail("n{} refuses REPLICAOF: {}", host, done.error().text);
  member.end_turn();
  return done.has_value();
}

void GroupWorld::disturb_replication() {
  const size_t host = any_of(main_.nodes), other = any_of(main_.nodes);
  const uint64_t kind = random().below(100);
  if (kind < 30) {
    note("a replication link is reset");
    sockets().reset_any();
  } else if (kind < 40) {
    note("host {} cannot reach host {}", host, other);
    network().cut(host, other, true);
    events().after(between(50, 3500), [this, host, other] { network().cut(host, other, false); });
  } else if (kind < 52) {
    if (node(host).up) restart_unsupervised(node(host));
  } else if (kind < 64) {
    replicaof(host, chance(0.4) ? host : other);
  } else if (kind < 72) {
    replicaof(host, host);
    for (const size_t each : main_.nodes) {
      if (each != host) replicaof(each, host);
      run_for(between(0, 60));
    }
  } else if (kind < 80) {
    if (node(host).up) node(host).save();
  } else if (kind < 85) {
    node(host).stalled_until = now() + between(0, 500);
  } else if (kind < 90) {
    network().set_profile({.slow = chance(0.5) ? 0.1 : 0, .slow_by = Millis(300)});
  } else {
    for (const size_t each : main_.nodes) hand_over(node(each));
  }
}

// A snapshot without a position stands for an AOF that ends in a torn write.
void GroupWorld::restart_unsupervised(HoldfastNode& member) {
  if (chance(0.8)) member.rewrite_config();
  const Snapshot torn{.entries = member.entries(), .is_torn = true};
  const bool is_clean = chance(0.4);
  if (is_clean) member.save();
  if (is_clean) member.role().shut_down(true);
  restart(member.host, !is_clean && chance(0.5) ? Crash::power : Crash::killed, between(1, 1500));
  if (!is_clean && chance(0.3)) member.disk().replace_data(torn, node::DataOrigin::own);
}

void GroupWorld::hand_over(HoldfastNode& primary) {
  if (!primary.is_running(now()) || primary.role().is_replica()) return;
  Words arguments;
  if (chance(0.6)) arguments = {"TO", node(any_of(main_.nodes)).address.host, std::to_string(primary.address.port)};
  if (chance(0.6)) arguments.insert(arguments.end(), {"TIMEOUT", std::to_string(between(1, 3000).count())});
  if (arguments.size() == 5 && chance(0.4)) arguments.emplace_back("FORCE");
  (void)primary.fail_over(arguments);
  primary.end_turn();
  if (chance(0.3))
    primary.in_turn_after(between(0, 1000), [&primary] { (void)primary.role().failover(argv_of({"ABORT"})); });
}

// One node becomes the primary, and the others follow it or each other.
void GroupWorld::form_chain() {
  note("--- the faults are over ---");
  terms_.clients_idle = true;
  network().heal();
  network().set_profile({});
  for (const size_t host : main_.nodes) {
    HoldfastNode& member = node(host);
    member.strain.load_failures = 0;
    if (!member.up) member.start();
    member.in_turn_after(Nanos(0), [&member] { (void)member.role().failover(argv_of({"ABORT"})); });
  }
  run_for(Seconds(2));  // until no request to take over is on its way
  const Hosts order = shuffled(main_.nodes);
  primary_ = order.front();
  for (size_t i = 0; i < order.size(); ++i) {
    const size_t source = order[i == 0 || chance(0.5) ? 0 : random().below(i)];
    bool is_done = false;
    if (!run_until(kLongestHealing, [&] { return is_done = is_done || replicaof(order[i], source); })) {
      fail("n{} never accepts REPLICAOF", order[i]);
    }
  }
}

void GroupWorld::converge(Nanos limit, std::string_view when) {
  terms_.clients_idle = true;
  const auto is_in_sync = [this](size_t host) {
    const node::ReplicationLog &own = node(host).stream(), &written = node(primary_).stream();
    return host == primary_ ||
           (node(host).role().link_up() && own.id() == written.id() && own.offset() == written.offset());
  };
  for (const Instant end = now() + limit; !failed(); run_for(Millis(10))) {
    if (node(primary_).takes_writes() && std::ranges::all_of(main_.nodes, is_in_sync)) return;
    if (now() > end) fail("the nodes do not converge {}", when);
  }
}

void GroupWorld::expect_full_syncs(uint64_t expected, Nanos while_writing_for, Nanos limit) {
  const uint64_t before = syncs.full;
  terms_.clients_idle = false;
  run_for(while_writing_for);
  converge(limit, "without any fault");
  if (syncs.full - before != expected) fail("{} full syncs were needed instead of {}", syncs.full - before, expected);
}

void GroupWorld::add_slow_replica() {
  const size_t source = any_of(main_.nodes);
  HoldfastNode& added = node(add_host());
  assign_node(added.host, main_);
  configure_unsupervised(added, true);
  added.strain = {.longest_load = kSlowLoad};
  added.disk().primary = node(source).address;
  added.start();
  expect_full_syncs(1, kSlowLoad + Seconds(2), kLongestHealing);
}

// The primary restarts from an older save, or without a dataset.
void GroupWorld::recover_primary() {
  HoldfastNode& primary = node(primary_);
  const Snapshot older = chance(0.7) ? primary.snapshot() : Snapshot();
  expect_full_syncs(0, Millis(200), kLongestCatchUp);
  const Writes replicated = writes_at(primary_);
  primary.rewrite_config();
  kill(primary_, chance(0.5) ? Crash::power : Crash::killed);
  primary.disk().replace_data(older, node::DataOrigin::own);
  run_for(Seconds(5));  // longer than any node's repl-timeout
  primary.start();
  terms_.clients_idle = false;
  run_for(Millis(200));
  converge(kLongestHealing, "after the crash of the primary");
  if (!std::ranges::includes(writes_at(primary_), replicated)) fail("a crash has lost writes that the replicas had");
}

}  // namespace holdfast::simulation
