#include "tests/simulation/site_groups/grouped_world.h"

#include <algorithm>

#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation::sites {

Settings GroupedWorld::settings_of(uint64_t seed) {
  SeededRandom random(~seed);
  const bool strict = seed % 2 == 1;
  return {.sites = random.chance(0.25) ? 3 : 2,
          .groups = random.chance(0.1) ? 2 : 1,
          .faults = event_of(seed).faults,
          .strict = strict,
          .cache = !strict && random.chance(0.2),
          .whole_batches = random.chance(0.6)};
}

GroupedWorld::GroupedWorld(uint64_t seed, bool traced)
    : World(seed, traced, settings_of(seed)), event_(event_of(seed)) {
  using enum Persistence;
  for (int site = 0; site < settings.groups; ++site) {
    const Persistence persistence = settings.cache ? none : pick({rdb, aof, aof_always});
    proxies_.emplace_back(groups_.emplace_back(*this, site, chance(0.3), persistence, event_.down_after));
  }
}

Outcome GroupedWorld::run() {
  // The site with a key founds the dataset, so the groups begin with a sync.
  if (settings.groups < settings.sites && chance(0.5)) set_string(at(settings.groups), {0, "string"}, "7");
  recover();
  const bool is_seamless = event_.planned || (settings.strict && settings.faults != Faults::disasters);
  if (!failed()) {
    run_load(between(200, 800));
    for (Proxy& proxy : proxies_) proxy.may_disconnect = !is_seamless;
    note("--- {} ---", event_.name);
    (this->*event_.run)(groups_[random().below(groups_.size())]);
    run_load(between(100, 1000));
    note("--- the event is over ---");
    recover();
  }
  for (const Proxy& proxy : proxies_) {
    if (!failed()) proxy.check(primary_of(0)->data.writes, is_seamless);
  }
  Outcome result = end();
  if (result.failure) *result.failure += fmt::format(" [{}]", event_.name);
  return result;
}

Primary* GroupedWorld::primary_of(int site) {
  return site < settings.groups ? groups_[site].newest_primary() : World::primary_of(site);
}

Primary* GroupedWorld::callee_at(int site) {
  if (site >= settings.groups) return World::callee_at(site);
  return through_proxies_ ? proxies_[site].target() : groups_[site].primary_at(groups_[site].any_host());
}

// A node's turn ends only in the next step, so a crash may lose writes that have reached the proxy or another site.
void GroupedWorld::step(bool loaded) {
  run_for(between(1, loaded ? 80 : 160));
  for (Group& group : groups_) {
    group.catch_up();
    if (loaded && oracle.size() < kMaxWrites / 2 && chance(0.5)) proxies_[group.site].send_request();
    proxies_[group.site].step();
    for (size_t host = 0; host < Group::kHosts; ++host) {
      GroupPrimary* primary = group.primary_at(host);
      if (primary == nullptr || !primary->responds()) continue;
      primary->serve_proxy();
      run_primary(*primary, loaded);
    }
  }
  for (ModelPrimary* primary : processes()) {
    run_primary(*primary, loaded);
    primary->replicate();
  }
  transmit(loaded);
  if (loaded && chance(interruptions_)) interrupt_something();
}

void GroupedWorld::run_primary(Primary& primary, bool loaded) {
  if (loaded && chance(0.2) && oracle.size() < kMaxWrites / 2 && primary.accepts_writes() &&
      primary.machine->tracks_writes()) {
    run_command(primary, chance(0.3) ? Workload::transfer : workload_);
  }
  primary.clean_up(20);
  primary.poll();
}

void GroupedWorld::interrupt_something() {
  const size_t site = random().below(groups_.size());
  if (chance(0.4)) {
    note("the proxy link of {} is interrupted", groups_[site].name);
    proxies_[site].interrupt();
  } else if (chance(0.4) && !(event_.planned && excuse("steady_replication_at_a_site"))) {
    note("a replication link of {} is interrupted", groups_[site].name);
    groups_[site].sockets().reset_any();
  } else if (!connections.empty()) {
    note("a site link is interrupted");
    interrupt(std::next(connections.begin(), random().below(connections.size()))->second);
  }
}

void GroupedWorld::run_load(Millis duration) {
  for (const Instant until = now() + duration; now() < until && !failed();) step(true);
}

void GroupedWorld::await_successor(Group& group) {
  const HoldfastNode* old = &group.leader();
  for (const Instant until = now() + event_.down_after + Seconds(2);
       now() < until && &group.leader() == old && !failed();)
    step(true);
}

void GroupedWorld::recover() {
  heal();
  const Instant began = now();
  std::optional<WallTime> whole_at;
  for (int checks = 1; !failed(); ++checks) {
    for (Group& group : groups_) group.repair();
    for (int steps = 0; steps < 4; ++steps) step(false);
    const auto broken = std::ranges::find_if_not(groups_, &Group::is_whole);
    if (broken == groups_.end()) {
      if (!whole_at) whole_at = primary_of(0)->wall_now();
      if (is_clean(*whole_at) && all_linked() && std::ranges::all_of(proxies_, &Proxy::is_idle)) return check_settled();
      if (checks % 8 == 0) join_diverged_sites();
    } else if (settings.strict && settings.faults == Faults::disasters && checks % 32 == 0) {
      excuse("operator_accepts_a_loss_at_a_site");
      broken->accept_loss(broken->any_host());
    }
    if (now() - began > Seconds(200))
      fail(broken == groups_.end() ? "the sites do not settle" : "a group does not recover");
  }
}

void GroupedWorld::note_state() {
  World::note_state();
  for (Group& group : groups_) {
    group.note_state();
    if (const Primary* primary = group.newest_primary()) note_state_of(*primary);
  }
}

}  // namespace holdfast::simulation::sites
