#include "tests/simulation/site_groups/group.h"

#include <algorithm>

#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation::sites {

Group::Group(World& world, int site, bool joined, Persistence persistence, Millis down_after)
    : NodeWorld(world.random().next(), world.traced()), world(world), site(site), name(site_name(site)) {
  report_to(world, name);
  note("joined: {}, strict: {}, persistence: {}", joined, world.settings.strict, static_cast<int>(persistence));
  network().set_hosts(kHosts);
  if (chance(0.5)) network().set_profile({.slow = 0.2, .slow_by = Millis(60)});
  sentinel::JoinOptions join{.name = name, .size = kHosts};
  for (size_t host = 0; host < kHosts; ++host) {
    HoldfastNode& added = add_node(persistence, std::make_unique<NodeFault>());
    added.config().site_name = name;
    added.config().strict = world.settings.strict;
    if (joined) added.config().group_name = name;
    if (!joined && host > 0) added.disk().primary = node(0).address;
    added.start();
    SentinelProcess& process = add_sentinel(host);
    remove_server(process);
    process.address.host = added.address.host;
    process.up = false;
    add_server(process);
    join.members.push_back({.host = added.address.host});
  }
  const std::string config = fmt::format(
      "sentinel monitor {0} {1}\nsentinel down-after-milliseconds {0} {3}\nsentinel failover-timeout {0} 5000\n"
      "sentinel fast-down {0} {2}\n",
      name, joined ? "0.0.0.0 0 majority" : node(0).address.host + " 6379 2", chance(0.5) ? "yes" : "no",
      down_after.count());
  for (const auto& process : sentinels_) {
    if (joined) process->join = join;
    events().after(between(200, 400), [&process, config] { process->boot(config); });
  }
}

void Group::catch_up() {
  for (Host& host : hosts_) {
    if (!host.primary || !host.primary->take_activity()) continue;
    HoldfastNode& active = host.primary->node;
    if (host.primary->has_synced()) host.primary.reset();
    active.end_turn();
  }
  events().run_until(world.now());
  for (size_t host = 0; host < kHosts; ++host) {
    if (!hosts_[host].takeover) continue;
    HoldfastNode& confirmed = node(host);
    note_safe_writes(confirmed);
    if (!hosts_[host].primary && may_propagate(confirmed) && confirmed.role().strict().restore_committed())
      start_primary(host);
  }
}

uint64_t Group::add(Logged logged) {
  logged_.push_back(std::move(logged));
  return logged_.size();
}

void Group::site_started(HoldfastNode& node, bool complete) {
  note("{} takes over the site {}", node.name(), complete ? "completely" : "incompletely");
  if (hosts_[node.host].takeover) fail("{} starts the site twice", node.name());
  hosts_[node.host].takeover = complete ? Takeover::complete : Takeover::incomplete;
}

void Group::site_stopped(HoldfastNode& node) {
  if (hosts_[node.host].takeover) note_safe_writes(node);
  hosts_[node.host] = {};
}

void Group::start_primary(size_t host) {
  Dataset data;
  node::ReceiptTable receipts;
  for (const Entry& entry : node(host).entries()) {
    if (entry.write == 0) continue;
    const Logged& logged = logged_[entry.write - 1];
    if (logged.synced) {
      data = *logged.synced;
    } else if (const auto applied = data.apply(logged.transaction); !applied) {
      fail("n{} cannot replay its data: {}", host, applied.error().text);
    }
    if (!logged.receipt.empty()) receipts.apply(*link::parse_receipt(logged.receipt), now());
  }
  const Takeover takeover = *std::exchange(hosts_[host].takeover, Takeover::incomplete);
  const Site& own = world.sites[site];
  if (takeover == Takeover::complete && !includes(data.writes, own.written & own.exported) &&
      !(world.settings.faults == Faults::disasters && excuse("complete_takeover_after_a_disaster"))) {
    fail("the takeover of n{} counts as complete, but other sites have writes that it is missing", host);
  }
  if (Primary* previous = newest_primary()) previous->role = Primary::Role::replaced;
  newest_ = host;
  hosts_[host].primary =
      std::make_unique<GroupPrimary>(*this, node(host), std::move(data), std::move(receipts), takeover);
}

// A failover must keep what is committed, or without strict mode, what all nodes have.
void Group::note_safe_writes(HoldfastNode& primary) {
  const auto& entries = primary.entries();
  const auto is_safe = [&](size_t index) {
    if (world.settings.strict) return primary.has_passed_gate(entries[index].end);
    return std::ranges::all_of(nodes_, [&](const auto& other) {
      return other->up && index < other->entries().size() && other->entries()[index] == entries[index];
    });
  };
  size_t count = entries.size();
  while (count > 0 && (entries[count - 1].write == 0 || !is_safe(count - 1))) --count;
  if (count > 0) world.replicated |= logged_[entries[count - 1].write - 1].transaction.writes;
}

bool Group::is_whole() {
  // The last node to take over may have yielded to an earlier one.
  for (size_t host = 0; host < kHosts && newest_primary() == nullptr; ++host) {
    if (primary_at(host) != nullptr) newest_ = host;
  }
  if (newest_primary() == nullptr || !newest_primary()->responds() || leader().role().leaving()) return false;
  const node::VoterList* voters = leader().list();
  if (world.settings.strict && (voters == nullptr || voters->record() != voters->published())) return false;
  const auto follows = [&](const auto& member) {
    if (!member->is_running(now()) || (voters != nullptr && !voters->record().has_voter(member->copy()))) return false;
    return member->host == newest_ || (member->role().link_up() && member->role().primary() == leader().address);
  };
  const auto is_ready = [&](const auto& process) {
    if (!process->up) return false;
    const auto view = process->core().summary(name);
    return view->address == leader().address && view->failover_state == "none" && view->usable_sentinels == kHosts &&
           view->usable_replicas == kHosts - 1 && (voters == nullptr || voters->record().keepers.size() == kHosts);
  };
  return std::ranges::all_of(nodes_, follows) && leader().role().site().epoch() > 0 &&
         std::ranges::all_of(sentinels_, is_ready);
}

void Group::kill(size_t host, HoldfastNode::Crash how) {
  if (!node(host).up) return;
  const bool with_host = how == HoldfastNode::Crash::power;
  note("n{} {}", host, with_host ? "loses power" : "is killed");
  node(host).crash(how, with_host);
  if (with_host) sentinel_at(host).crash();
}

void Group::accept_loss(size_t host) {
  SentinelProcess& process = sentinel_at(any_host());
  const HoldfastNode& target = node(host);
  if (!process.up) return;
  note("an operator accepts a loss at {}", target.name());
  process.failover(name, {.target = target.address, .accepts_loss = true});
}

void Group::repair() {
  network().heal();
  for (size_t host = 0; host < kHosts; ++host) {
    if (!node(host).up) node(host).start();
    if (!sentinel_at(host).up && sentinel_at(host).incarnation > 1) sentinel_at(host).start();
  }
}

void Group::note_state() {
  for (const auto& each : nodes_) note("{}", each->summary());
}

}  // namespace holdfast::simulation::sites
