#include "tests/simulation/sites/world.h"

#include <algorithm>

namespace holdfast::simulation::sites {

World::World(uint64_t seed, bool traced, const Settings& settings)
    : Simulation(seed, traced), settings(settings), sites(settings.sites) {
  for (int site = 0; site < settings.sites; ++site) {
    SiteOptions& options = sites[site].options;
    options = {.name = site_name(site), .cache = settings.cache};
    if (!settings.whole_batches) options.packet_bytes = pick({1, 100});
    for (int peer = 0; peer < settings.sites; ++peer) {
      if (peer != site) options.peers.push_back(site_name(peer));
    }
    sites[site].primary = std::make_unique<Primary>(*this, site, Dataset(), Takeover::complete);
  }
}

std::vector<Primary*> World::processes() const {
  std::vector<Primary*> all;
  all.reserve(sites.size() + others.size());
  for (const Site& site : sites) all.push_back(site.primary.get());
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

bool World::carries(int from, int to, bool jitter) {
  const Path path = paths[from][to];
  return path != Path::blocked && (!jitter || chance(path == Path::slow ? 0.04 : 0.8));
}

void World::transmit_to_callee(Connection& connection) {
  if (connection.greeting.empty()) return disconnect(connection.callee, connection, "the peer closed the connection");
  Primary* callee = &at(connection.to);
  for (const auto& other : others) {
    if (other->site == connection.to && other->role == Primary::Role::replaced && chance(0.4)) callee = other.get();
  }
  connection.callee = callee;
  callee->machine->accept(connection.id, std::exchange(connection.greeting, {}));
  callee->end_event();
}

void World::transmit_to_caller(Connection& connection, bool jitter) {
  if (connection.callee != nullptr) open_gate(connection);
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
  std::unique_ptr<Primary> old = std::move(sites[site].primary);
  sites[site].primary = std::make_unique<Primary>(*this, site, std::move(data), takeover);
  Primary& primary = at(site);
  if (primary.machine->may_resume_requests() && primary.machine->tracks_writes()) {
    // A receipt is replicated with its write, so the proxy resends only what the new primary is missing.
    for (const size_t write : old->unacknowledged) {
      if (!primary.data.writes[write]) resent_.emplace_back(write, increment(primary));
    }
  }
  if (!old_continues) return;
  note("{} continues to run", old->label);
  old->role = Primary::Role::replaced;
  others.push_back(std::move(old));
}

Primary& World::start_clone(int site) {
  others.push_back(std::make_unique<Primary>(*this, site, at(site).replica, Takeover::incomplete));
  others.back()->role = Primary::Role::clone;
  note("{} is a clone", others.back()->label);
  return *others.back();
}

void World::configure(const std::function<void(SiteOptions&)>& change) {
  for (Site& site : sites) {
    change(site.options);
    site.primary->machine->configure(site.options);
  }
}

void World::turn(Millis duration) {
  run_for(duration);
  for (Primary* primary : processes()) {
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

bool World::all_linked() {
  return std::ranges::all_of(
      sites, [&](const Site& site) { return site.primary->count_peers(PeerState::linked) == sites.size() - 1; });
}

bool World::is_clean(WallTime expired_before) {
  return std::ranges::all_of(sites, [&](const Site& site) {
    const Primary& primary = *site.primary;
    return primary.data.store.metadata_bytes() + primary.replica.store.metadata_bytes() == 0 &&
           !primary.data.store.has_expired_keys(expired_before) && primary.data.writes == at(0).data.writes &&
           primary.data.state.advanced_in == primary.machine->term();
  });
}

void World::join_diverged_sites() {
  const auto links = [](const Site& site) { return site.primary->count_peers(PeerState::linked); };
  const int donor = std::ranges::max_element(sites, {}, links)->primary->site;
  for (int site = 0; site < settings.sites; ++site) {
    if (site == donor || at(site).peer(donor).state != PeerState::diverged) continue;
    if (settings.faults != Faults::disasters) fail("{} has diverged: {}", at(site).label, at(site).peer(donor).reason);
    (void)at(site).join(donor);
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
    if (turns == 500)
      fail(all_linked() ? "metadata or expired keys remain, or writes do not arrive" : "the sites do not link");
  }
}

void World::check_settled() {
  WallTime latest;
  for (const Site& site : sites) latest = std::max(latest, site.primary->machine->now());
  const auto live_values = [&](const Primary& primary) {
    auto values = primary.data.store.values;
    std::erase_if(values, [&](const auto& each) { return each.second.is_expired(latest); });
    return values;
  };
  at(0).check_against_oracle();
  const auto expected = live_values(at(0));
  for (const Site& site : sites) {
    if (live_values(*site.primary) != expected) fail("{} and {} have different data", at(0).label, site.primary->label);
  }
  const Writes& writes = at(0).data.writes;
  if (settings.faults != Faults::disasters && !includes(writes, replicated)) fail("a write that a replica had is lost");
  for (const auto& [first, second] : resent_) {
    if (writes[first] && writes[second]) fail("a resent request has run twice");
  }
}

void World::note_state() {
  for (const Primary* primary : processes()) {
    if (primary == nullptr) continue;
    const SiteState& state = primary->data.state;
    note("{}: dataset {:x}, round {}, {} bytes of metadata, {} writes", primary->label, state.dataset, state.round,
         primary->data.store.metadata_bytes(), primary->data.writes.count());
    for (const auto& [site, report] : state.reports) {
      note("  report of {}: incarnation {}, forgotten {}, term {}, round {}, view {:x}", site,
           report.standing.incarnation, report.standing.forgotten, report.standing.term.time, report.round,
           report.view);
    }
    for (const PeerInfo& peer : primary->machine->peers()) {
      if (!peer.reason.empty()) note("  peer {}: {}", peer.name, peer.reason);
    }
    for (const auto& [key, value] : primary->data.store.values) note("  key {}: {}", key.name, describe(&value));
  }
}

Outcome World::end() {
  outcome.writes = oracle.size();
  return finish(outcome);
}

}  // namespace holdfast::simulation::sites
