#include "tests/simulation/sites/world.h"

#include <algorithm>

#include "node/sites/cell_merge.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation::sites {

void Outcome::add(const Outcome& other) {
  for (const auto count : {&Outcome::writes, &Outcome::packets, &Outcome::rounds, &Outcome::starts, &Outcome::syncs,
                           &Outcome::joins, &Outcome::waits, &Outcome::type_conflicts, &Outcome::forgotten_at_limit,
                           &Outcome::resumes, &Outcome::disconnects, &Outcome::prunings}) {
    this->*count += other.*count;
  }
}

World::World(uint64_t seed, bool traced, const Settings& settings)
    : Simulation(seed, traced), settings(settings), sites(settings.sites) {
  for (int site = 0; site < settings.sites; ++site) {
    SiteOptions& options = sites[site].options;
    options = {.name = site_name(site), .cache = settings.cache};
    if (seed % 2 == 0) options.min_spent_cells = 0;
    if (!settings.whole_batches) options.packet_bytes = pick({1, 100});
    for (int peer = 0; peer < settings.sites; ++peer) {
      if (peer != site) options.peers.push_back(site_name(peer));
    }
    if (site < settings.groups) continue;
    sites[site].primary = std::make_unique<ModelPrimary>(*this, site, Dataset(), Takeover::complete);
  }
}

std::vector<ModelPrimary*> World::processes() const {
  std::vector<ModelPrimary*> all;
  all.reserve(sites.size() + others.size());
  for (const Site& site : sites) {
    if (site.primary) all.push_back(site.primary.get());
  }
  for (const auto& other : others) all.push_back(other.get());
  return all;
}

ConnectionId World::connect(Primary& caller, int site, std::string greeting) {
  const ConnectionId id = ++last_connection_;
  connections.emplace(id, Connection{id, caller.site, site, &caller, nullptr, std::move(greeting)});
  return id;
}

void World::open_gate(Connection& connection) {
  auto& gate = connection.gate;
  for (; !gate.empty() && connection.callee->has_passed_gate(gate.front().offset); gate.pop_front()) {
    connection.wire += gate.front().bytes;
  }
}

void World::disconnect(Primary* end, const Connection& connection, std::string_view reason) {
  if (end == nullptr) return;
  end->machine->disconnected(connection.id, reason);
  end->end_event();
  if (connection.caller == end || connection.callee == end) fail("{} has lost track of a connection", end->label);
}

void World::interrupt(Connection& connection) {
  connection.greeting.clear();
  disconnect(connection.callee, connection, "the connection was reset");
  connection.wire.resize(connection.arrived + random().below(connection.wire.size() - connection.arrived + 1));
}

void World::reset(Connection& connection) {
  interrupt(connection);
  if (connection.caller != nullptr) disconnect(connection.caller, connection, "the connection was reset");
}

bool World::carries(int from, int to, bool jitter) {
  const Path path = paths[from][to];
  return path != Path::blocked && (!jitter || chance(path == Path::slow ? 0.04 : 0.8));
}

Primary* World::callee_at(int site) {
  Primary* callee = &at(site);
  for (const auto& other : others) {
    if (other->site == site && other->role == Primary::Role::replaced && chance(0.4)) callee = other.get();
  }
  return callee;
}

void World::transmit_to_callee(Connection& connection) {
  if (connection.greeting.empty()) return disconnect(connection.callee, connection, "the peer closed the connection");
  Primary* callee = callee_at(connection.to);
  if (callee == nullptr || !callee->responds()) return connection.greeting.clear();
  connection.callee = callee;
  callee->machine->accept(connection.id, std::exchange(connection.greeting, {}));
  callee->end_event();
}

void World::transmit_to_caller(Connection& connection, bool jitter) {
  if (connection.callee != nullptr) open_gate(connection);
  if (connection.caller != nullptr && !connection.caller->responds()) return;
  const size_t in_transit = connection.wire.size() - connection.arrived;
  connection.arrived += jitter && chance(0.3) ? random().below(in_transit + 1) : in_transit;
  if (connection.caller != nullptr && connection.wire.size() - connection.arrived < in_transit) {
    connection.caller->machine->receiving(connection.id);
  }
  while (connection.caller != nullptr && connection.arrived > 0) {
    const std::string_view input(connection.wire.data(), connection.arrived);
    const auto size = complete_message_size(input, size_t{1} << 20);
    if (!size) return disconnect(connection.caller, connection, size.error().text);
    if (*size == 0) break;
    if (!connection.caller->receive(connection, input.substr(0, *size))) return;
    connection.wire.erase(0, *size);
    connection.arrived -= *size;
    connection.conveyed.pop_front();
  }
  if (connection.callee == nullptr && connection.arrived == connection.wire.size()) {
    disconnect(connection.caller, connection, "the peer closed the connection");
  }
}

void World::transmit(bool jitter) {
  for (auto next = connections.begin(); next != connections.end();) {
    Connection& c = next->second;
    if ((!c.greeting.empty() || c.caller == nullptr) && carries(c.from, c.to, jitter)) transmit_to_callee(c);
    const bool has_news = c.greeting.empty() && (!c.conveyed.empty() || c.callee == nullptr);
    if (has_news && carries(c.to, c.from, jitter)) transmit_to_caller(c, jitter);
    next = c.caller == nullptr && c.callee == nullptr ? connections.erase(next) : std::next(next);
  }
}

void World::restart(int site, Dataset data, Takeover takeover, bool old_continues) {
  std::unique_ptr<ModelPrimary> old = std::move(sites[site].primary);
  sites[site].primary = std::make_unique<ModelPrimary>(*this, site, std::move(data), takeover);
  if (!old_continues) return;
  note("{} continues to run", old->label);
  old->role = Primary::Role::replaced;
  others.push_back(std::move(old));
}

void World::add_pruning(Pruning pruning) {
  for (Primary* primary : primaries()) {
    if (primary != nullptr) check_for_pruned_value(pruning, primary->data, primary->label);
  }
  for (ModelPrimary* primary : processes()) {
    if (primary->role == Primary::Role::replaced) check_for_pruned_value(pruning, primary->data, primary->label);
    if (primary->role == Primary::Role::current && !primary->replica_absent)
      check_for_pruned_value(pruning, primary->replica, "the replica of " + primary->label);
  }
  prunings_.push_back(std::move(pruning));
}

void World::check_for_pruned_values(Primary& primary) {
  if (primary.role == Primary::Role::clone) return;
  for (const Pruning& pruning : prunings_) check_for_pruned_value(pruning, primary.data, primary.label);
}

void World::check_for_pruned_value(const Pruning& pruning, Dataset& data, std::string_view holder) {
  if (data.store.find(pruning.key) == nullptr || !data.store.open(pruning.key).value(pruning.cell)) return;
  for (const auto& [cell, metadata] : unsettled_cells(data, pruning.key)) {
    if (cell != pruning.cell || !survives(metadata, {}) || survives(metadata, pruning.metadata)) continue;
    if (settings.faults != Faults::disasters)
      return fail("{} has a value of key '{}' whose removal was pruned", holder, pruning.key.name);
    if (!includes(oracle.doubts.lost, pruning.values)) excuse("pruned_removal_is_lost");
    oracle.doubts.lost |= pruning.values;
  }
}

void World::promote_replica(int site, Takeover takeover) {
  sites[site].heard_readiness = at(site).announced;
  restart(site, at(site).replica, takeover);
}

void World::set_eviction(int site, Eviction eviction) {
  sites[site].options.eviction = eviction;
  at(site).safeguards.set_eviction(eviction);
  at(site).machine->configure(sites[site].options);
}

ModelPrimary& World::start_clone(int site) {
  others.push_back(std::make_unique<ModelPrimary>(*this, site, at(site).replica, Takeover::incomplete));
  others.back()->role = Primary::Role::clone;
  note("{} is a clone", others.back()->label);
  return *others.back();
}

void World::configure(const std::function<void(SiteOptions&)>& change) {
  for (Site& site : sites) {
    change(site.options);
    if (site.primary) site.primary->machine->configure(site.options);
  }
}

void World::turn(Millis duration) {
  run_for(duration);
  for (ModelPrimary* primary : processes()) {
    primary->poll();
    primary->replicate();
    primary->poll();
    primary->clean_up(100);
  }
  transmit(false);
}

void World::pass(Millis duration) {
  for (const Instant until = now() + duration; now() < until && !failed();) turn();
}

std::vector<Primary*> World::primaries() {
  std::vector<Primary*> all(sites.size());
  for (int site = 0; site < settings.sites; ++site) all[site] = primary_of(site);
  return all;
}

bool World::all_linked() {
  return std::ranges::all_of(
      primaries(), [&](const Primary* primary) { return primary->count_peers(PeerState::linked) == sites.size() - 1; });
}

bool World::is_clean(WallTime expired_before) {
  const auto replica_is_clean = [](const ModelPrimary* primary) {
    return primary->replica.store.metadata_bytes() == 0;
  };
  return std::ranges::all_of(processes(), replica_is_clean) &&
         std::ranges::all_of(primaries(), [&](const Primary* primary) {
           const Dataset& data = primary->data;
           return data.store.metadata_bytes() == 0 && !data.store.has_expired_keys(expired_before) &&
                  data.writes == primary_of(0)->data.writes && data.state.advanced_in == primary->machine->term() &&
                  data.state.flushes.empty();
         });
}

void World::join_diverged_sites() {
  const auto links = [](const Primary* primary) { return primary->count_peers(PeerState::linked); };
  const int donor = std::ranges::max(primaries(), {}, links)->site;
  for (Primary* primary : primaries()) {
    if (primary->site == donor || primary->peer(donor).state != PeerState::diverged) continue;
    if (settings.faults != Faults::disasters) fail("{} has diverged: {}", primary->label, primary->peer(donor).reason);
    const SiteState &own = primary->data.state, &theirs = primary_of(donor)->data.state;
    const bool forgotten = own.standing_of(theirs.name).forgotten && theirs.standing_of(own.name).forgotten;
    const bool has_news = own.standing_of(theirs.name).incarnation != theirs.standing_of(theirs.name).incarnation;
    if (sites[donor].options.relinks() && own.dataset == theirs.dataset && forgotten &&
        primary->peer(donor).reason.starts_with("one site is not a member") && !has_news)
      fail("the cache {} needs an operator: {}", primary->label, primary->peer(donor).reason);
    excuse("operator_joins_a_site");
    (void)primary->join(donor);
  }
}

// A dataset that the other sites have founded or continued without it may be beyond a site of an earlier release.
void World::upgrade_refused_sites() {
  for (int site = 0; site < settings.sites; ++site) {
    SiteOptions& options = sites[site].options;
    const auto says_so = [&](const PeerInfo& peer) { return peer.reason.contains("upgrade site " + options.name); };
    if (options.protocol_version == kProtocolVersion || std::ranges::none_of(at(site).machine->peers(), says_so))
      continue;
    // A third site can flush before it hears of a newcomer that is syncing from another.
    const auto has_its_report = [&](Primary* other) {
      return other->site != site && other->data.state.report_of(options.name).number > 0;
    };
    const bool is_member =
        at(site).data.state.exists() && (settings.sites == 2 || std::ranges::any_of(primaries(), has_its_report));
    if (settings.faults != Faults::disasters && is_member) fail("a member that runs an earlier release is refused");
    excuse("operator_upgrades_a_site");
    options.protocol_version = kProtocolVersion;
    at(site).machine->configure(options);
  }
}

void World::settle() {
  note("the faults end");
  heal();
  others.clear();
  for (Site& site : sites) {
    site.skew = {};
    site.primary->disk_full = site.primary->replica_absent = false;
  }
  const WallTime began = at(0).wall_now();
  for (int turns = 1; !failed(); ++turns) {
    turn(between(100, 800));
    if (is_clean(began) && all_linked()) return check_settled();
    if (turns % 16 == 0) join_diverged_sites();
    if (turns % 100 == 0) upgrade_refused_sites();
    if (turns == 500)
      fail(all_linked() ? "metadata or expired keys remain, or writes do not arrive" : "the sites do not link");
  }
}

void World::check_settled() {
  Primary& first = *primary_of(0);
  WallTime latest;
  for (const Primary* each : primaries()) latest = std::max(latest, each->machine->now());
  const auto live_values = [&](const Primary& primary) {
    auto values = primary.data.store.values;
    std::erase_if(values, [&](const auto& each) { return each.second.is_expired(latest); });
    return values;
  };
  ever_overtaken |= std::exchange(oracle.doubts.overtaken, {});
  first.check_against_oracle();
  if (const auto whole = oracle.check_restorations(first.data.store, first.data.writes, latest); !whole) {
    if (settings.faults == Faults::network || !excuse("restoration_after_a_failover")) fail(whole.error().text);
  }
  const auto expected = live_values(first);
  for (const Primary* each : primaries()) {
    if (live_values(*each) != expected) fail("{} and {} have different data", first.label, each->label);
  }
  if (includes(first.data.writes, replicated)) return;
  if (settings.faults == Faults::disasters && excuse("disaster_loses_writes_of_a_site")) return;
  fail("a write that a replica had is lost");
}

void World::note_state() {
  for (const Primary* primary : processes()) note_state_of(*primary);
}

void World::note_state_of(const Primary& primary) {
  const SiteState& state = primary.data.state;
  note("{}: dataset {:x}, round {}, {} bytes of metadata, {} writes", primary.label, state.dataset, state.round,
       primary.data.store.metadata_bytes(), primary.data.writes.count());
  for (const auto& [site, report] : state.reports) {
    note("  report of {}: incarnation {}, forgotten {}, term {}, round {}, view {:x}", site,
         report.standing.incarnation, report.standing.forgotten, report.standing.term.time, report.round, report.view);
  }
  for (const PeerInfo& peer : primary.machine->peers()) {
    if (!peer.reason.empty()) note("  peer {}: {}", peer.name, peer.reason);
  }
  for (const auto& [key, value] : primary.data.store.values) note("  key {}: {}", key.name, describe(&value));
}

Outcome World::end() {
  outcome.writes = oracle.size();
  return finish(outcome);
}

}  // namespace holdfast::simulation::sites
