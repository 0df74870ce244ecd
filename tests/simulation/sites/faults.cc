// Random histories: the sites found their dataset under faults, and then go through two periods of load and faults.
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

namespace {

Settings settings_of(uint64_t seed) {
  constexpr int kSites[] = {2, 2, 2, 3, 3, 3, 3, 4, 5};
  SeededRandom random(~seed);
  return {.sites = kSites[random.below(std::size(kSites))],
          .faults = static_cast<Faults>(seed % 3),
          .strict = seed % 6 == 4,
          .cache = random.chance(0.2),
          .whole_batches = random.chance(0.4),
          .window = random.chance(0.5) ? 4U : 32U};
}

class RandomHistory : public World {
 public:
  RandomHistory(uint64_t seed, bool traced) : World(seed, traced, settings_of(seed)) {}

  Outcome run() {
    for (Workload& workload : workloads_) workload = static_cast<Workload>(random().below(kWorkloads));
    if (settings.strict) workloads_[0] = Workload::counter;
    if (chance(0.7)) configure([](SiteOptions& options) { options.max_clock_skew = Seconds(100); });
    if (chance(0.7)) configure([](SiteOptions& options) { options.start_timeout = Millis(200); });
    memory_is_short = chance(0.2);
    if (chance(0.1)) configure([&](SiteOptions& options) { options.never_evicts = chance(0.5); });
    if (chance(0.25)) {
      for (Site& site : sites) {
        if (chance(0.6)) site.options.protocol_version = kOldestProtocolVersion;
      }
      configure([](SiteOptions&) {});
    }
    ModelPrimary& first = at(any_site());
    set_string(first, {0, "string"}, "7");
    first.replicate();
    // The limit may cancel a newcomer that has already synced, which then needs an operator.
    if (has_disasters() && chance(0.2)) configure([](SiteOptions& options) { options.metadata_limit = 60; });
    run_period(pick({0, 40}));
    founded_ = true;
    if (chance(0.15)) {
      configure([](SiteOptions& options) { options.metadata_limit = 300; });
    }
    if (settings.cache && has_disasters() && chance(0.8)) {
      configure([limit = pick<size_t>({300, 1 << 20})](SiteOptions& options) {
        options.metadata_limit = limit;
        options.limit_action = LimitAction::forget;
      });
    }
    for (int period = 0; period < 2; ++period) run_period(110);
    return end();
  }

 private:
  bool has_disasters() const { return settings.faults == Faults::disasters; }
  int any_site() { return static_cast<int>(random().below(sites.size())); }
  int other_site(int site) { return (site + 1 + static_cast<int>(random().below(sites.size() - 1))) % settings.sites; }

  void run_period(int steps) {
    const double load = pick({0.1, 0.5, 1.5}) / settings.sites, fault_rate = pick({0.01, 0.06, 0.2});
    // Long steps let the timeouts expire.
    const int longest_step = has_outages_ ? 600 : pick({60, 150, 150, 600});
    for (Site& site : sites) site.skew = between(founded_ ? -most_skew_ : 0, founded_ ? most_skew_ : 0);
    const int lost = any_site();
    if (founded_ && (has_outages_ || chance(0.3))) lose_site(lost);
    for (int step = 0; step < steps && !failed(); ++step) {
      if (founded_ && chance(0.02)) upgrade(any_site());
      if (step < 2 || chance(fault_rate)) inject_fault();
      if (founded_ && has_outages_ && step < steps * 3 / 4) isolate(lost);
      run_for(between(1, longest_step));
      for (ModelPrimary* primary : processes()) run_process(*primary, load);
      transmit(true);
    }
    correct_eviction();
    settle();
  }

  void correct_eviction() {
    for (int site = 0; site < settings.sites; ++site) set_eviction(site, {});
  }

  void isolate(int site) {
    for (int peer = 0; peer < settings.sites; ++peer) partition(site, peer);
  }

  // The others notice this immediately, so that the period has time for pruning.
  void lose_site(int site) {
    note("{} is lost", site_name(site));
    isolate(site);
    for (auto& [id, connection] : connections) {
      if (connection.from == site || connection.to == site) reset(connection);
    }
  }

  // A site of the previous release is upgraded with its unmerged writes.
  void upgrade(int site) {
    if (std::exchange(sites[site].options.protocol_version, kProtocolVersion) == kProtocolVersion) return;
    note("{} is upgraded", site_name(site));
    at(site).replica_absent = false;
    at(site).replicate();
    restart(site, at(site).replica);
  }

  void run_process(ModelPrimary& primary, double load) {
    if (chance(load) && primary.accepts_writes() && oracle.size() < kMaxWrites / 2) write(primary);
    if (chance(0.7)) primary.replicate(chance(0.8) ? SIZE_MAX : 1);
    if (chance(0.9)) primary.poll();
    if (chance(0.3)) primary.clean_up(pick({1, 20}));
    if (has_disasters() && primary.role == Primary::Role::current && chance(0.05)) {
      sites[primary.site].backups.push_back(primary.replica);
    }
  }

  void write(ModelPrimary& primary) {
    if (!primary.machine->tracks_writes()) {
      if (settings.cache || (has_disasters() && chance(0.1))) set_string(primary, {0, "string"}, "early");
      if (settings.cache && chance(0.3)) delete_key(primary, {0, pick({"string", "fields", "cart"})});
    } else if (chance(flush_rate_) && (primary.site == 0 || settings.faults != Faults::network)) {
      flush_all(primary);
    } else {
      run_command(primary, workloads_[random().below(workloads_.size())]);
      if (founded_ && !has_disasters() && chance(0.05)) primary.begin_wait();
    }
  }

  void inject_fault() {
    const int site = any_site();
    if (settings.faults == Faults::network || chance(0.55)) return disturb_network(site, other_site(site));
    if (!has_disasters() || chance(0.5)) return fail_over(site);
    cause_disaster(site, other_site(site));
  }

  void disturb_network(int site, int other) {
    const uint64_t choice = random().below(100);
    if (choice < 15) {
      note("{} and {} are partitioned", site_name(site), site_name(other));
      partition(site, other);
    } else if (choice < 22) {
      note("{} is isolated", site_name(site));
      isolate(site);
    } else if (choice < 42) {
      note("the path from {} to {} degrades", site_name(site), site_name(other));
      paths[site][other] = pick({Path::slow, Path::slow, Path::blocked});
    } else if (choice < 67) {
      note("the network and the disks recover");
      heal();
      for (ModelPrimary* primary : processes()) primary->disk_full = false;
    } else if (choice < 70) {
      note("the eviction settings of {} change", site_name(site));
      set_eviction(site,
                   {pick({Eviction::Scope::expiring_keys, Eviction::Scope::all_keys}), pick<uint64_t>({10, 90, 100})});
    } else if (choice < 87) {
      note("connections to {} are interrupted", site_name(site));
      for (auto& [id, connection] : connections) {
        if (connection.to == site && chance(0.6)) interrupt(connection);
      }
    } else if (choice < 94) {
      if (founded_ || has_disasters()) sites[site].skew = between(-most_skew_, most_skew_);
    } else if (choice < 97) {
      at(site).disk_full = true;
    } else if (others.size() < 3) {
      start_clone(site);
    }
  }

  void fail_over(int site) {
    if (!others.empty() && chance(0.2)) {
      note("{} stops", others.front()->label);
      others.erase(others.begin());
      return;
    }
    if (has_sentinels_) ++sites[site].epoch;
    const bool has_just_loaded = outcome.starts % 3 == 0;
    if (has_just_loaded) sites[site].announced_time = {};
    if (!has_just_loaded) sites[site].heard_readiness = at(site).announced;
    if (chance(0.2)) {
      at(site).replica_absent = false;
      at(site).replicate();
      return restart(site, at(site).replica, pick({Takeover::complete, Takeover::incomplete}));
    }
    const bool old_continues = (founded_ || has_disasters()) && others.size() < 3 && chance(0.4);
    restart(site, at(site).replica, settings.strict ? Takeover::complete : Takeover::incomplete, old_continues);
  }

  void restore(int site, Takeover takeover) {
    const std::vector<Dataset>& backups = sites[site].backups;
    if (backups.empty()) return;
    note("{} is restored from a backup", site_name(site));
    oracle.doubts.overtaken |= ever_overtaken;
    const size_t age = random().below(std::min<size_t>(backups.size(), pick({2, 100})));
    restart(site, backups[backups.size() - 1 - age], takeover);
  }

  void forget(int site, int other) {
    (void)at(site).machine->forget(site_name(other));
    at(site).end_event();
  }

  void cause_disaster(int site, int other) {
    const uint64_t choice = random().below(100);
    if (choice < 30) {
      restore(site, Takeover::incomplete);
    } else if (choice < 40) {
      for (int each = 0; each < settings.sites; ++each) restore(each, Takeover::incomplete);
    } else if (choice < 44) {
      restore(site, Takeover::detached);
    } else if (choice < 47) {
      note("{} starts with the files of {}", site_name(site), site_name(other));
      restart(site, at(other).replica);
    } else if (choice < 62) {
      restart(site, {});
    } else if (choice < 65) {
      for (int each = 0; each < settings.sites; ++each) restart(each, {});
    } else if (choice < 80) {
      forget(site, other);
      if (chance(0.5)) forget(other, site);
    } else if (choice < 95) {
      (void)at(site).join(other);
    } else {
      note("the replica of {} is absent", at(site).label);
      at(site).replica_absent = true;
    }
  }

  const int most_skew_ = pick({0, 300, 12'000});
  const double flush_rate_ = pick({0.01, 0.01, 0.1});
  const bool has_sentinels_ = chance(0.6);
  const bool has_outages_ = chance(0.3);  // These are long enough for much pruning.
  std::array<Workload, 3> workloads_{};
  bool founded_ = false;
};

}  // namespace

Outcome run_history(uint64_t seed, bool traced) { return RandomHistory(seed, traced).run(); }

}  // namespace holdfast::simulation::sites
