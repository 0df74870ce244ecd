// The plan of one history: a quiet start, a time of faults, the healing.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "tests/simulation/sentinel/world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kWarmUp{2300};
constexpr Millis kWarmUpLimit{30000};
constexpr Millis kHealingLimit{180000};
constexpr Millis kCheckPeriod{250};
constexpr uint64_t kForeignKeys = 500;

}  // namespace

Outcome World::run() {
  warm_up();
  if (!failed()) {
    plan_faults();
    const Instant end = now() + between(4000, 12000);
    while (now() < end && !failed()) {
      one_fault();
      events().run_until(std::min(end, now() + between(50, 2500)));
    }
    heal();
    const Instant healed_at = now();
    std::string why;
    while (!failed() && !agreed(&why)) {
      if (now() - healed_at > kHealingLimit) fail("no agreement after the healing: " + why);
      run_for(kCheckPeriod);
    }
    outcome_.healing = now() - healed_at;
  }
  return finish(outcome_);
}

std::optional<World::FailoverTimes> World::time_switch(const Endpoint& old, size_t group) {
  const Instant start = now();
  const std::string name = fmt::format("g{}", group);
  const auto passed = [&] { return now() - start; };
  const auto promoted = [&] {
    return std::any_of(nodes_.begin(), nodes_.end(), [&](const DataNode& node) {
      return node.group == group && node.is_primary && node.address != old;
    });
  };
  const auto agreed = [&] {
    return std::all_of(sentinels_.begin(), sentinels_.end(),
                       [&](const auto& process) { return process->core().primary_address(name) != old; });
  };
  FailoverTimes times{};
  while (!promoted() && passed() < kHealingLimit) run_for(Micros(100));
  times.promoted = passed();
  while (!agreed() && passed() < kHealingLimit) run_for(Micros(100));
  times.agreed = passed();
  if (times.agreed >= kHealingLimit) return std::nullopt;
  return times;
}

std::optional<World::FailoverTimes> World::time_failover() {
  warm_up();
  run_for(between(0, 1000));
  crash_node(nodes_[0], false, kHealingLimit);
  return time_switch(nodes_[0].address);
}

std::string World::transcribe_failover() {
  network().set_profile({.delay = Micros(300), .jitter = Micros(0)});
  warm_up();
  transcript_.emplace();
  transcript_->begin(now());
  for (const auto& process : sentinels_) transcript_->name(process->core().run_id(), name_of(*process));
  transcript_->happened(now(), nodes_[0].address.host + " is killed");
  crash_node(nodes_[0], false, kHealingLimit);
  const Instant end = now() + kWarmUpLimit;
  while (now() < end && transcript_->text().find("+failover-end ") == std::string::npos) {
    run_for(Millis(1));
  }
  return transcript_->text();
}

std::optional<World::MassFailover> World::time_mass_failover() {
  warm_up();
  run_for(between(0, 1000));
  const auto epoch = [&] {
    uint64_t highest = 0;
    for (const auto& process : sentinels_) highest = std::max(highest, process->core().current_epoch().value);
    return highest;
  };
  const uint64_t epoch_before = epoch();
  const Instant start = now();
  const size_t per_group = nodes_.size() / groups_;
  for (size_t head = 0; head < nodes_.size(); head += per_group) crash_node(nodes_[head], false, kHealingLimit);
  for (size_t group = 0; group < groups_; ++group) {
    if (!time_switch(nodes_[group * per_group].address, group)) return std::nullopt;
  }
  return MassFailover{now() - start, epoch() - epoch_before};
}

std::optional<World::FailoverTimes> World::time_ordered_failover(const sentinel::FailoverOrder& order) {
  warm_up();
  run_for(between(0, 1000));
  random_sentinel().failover("g0", order);
  return time_switch(nodes_[0].address);
}

// The sentinels find each other and the replicas first: who does not know of the others cannot count a majority of them.
void World::warm_up() {
  run_for(kWarmUp);
  const Instant limit = now() + kWarmUpLimit;
  const size_t per_group = nodes_.size() / groups_;
  const auto complete = [&] {
    std::string why;
    if (!agreed(&why)) return false;
    return std::all_of(sentinels_.begin(), sentinels_.end(), [&](const auto& process) {
      const auto summaries = process->core().summaries();
      return std::all_of(summaries.begin(), summaries.end(),
                         [&](const auto& summary) { return summary.replicas == per_group - 1; });
    });
  };
  while (!failed() && !complete()) {
    if (now() > limit) return fail("the sentinels did not find each other");
    run_for(kCheckPeriod);
  }
}

void World::plan_faults() {
  faulty_time_ = true;
  NetworkProfile profile;
  if (chance(0.5)) {
    profile.slow = 0.02 + 0.3 * static_cast<double>(random().below(100)) / 100;
    profile.slow_by = between(5, 400);
  }
  if (chance(0.3)) profile.loss = 0.001 + 0.05 * static_cast<double>(random().below(100)) / 100;
  if (chance(0.3)) profile.duplicate = 0.05;
  network().set_profile(profile);
  crash_on_save_ = chance(0.4) ? 0.02 + 0.3 * static_cast<double>(random().below(100)) / 100 : 0;
  save_failure_ = chance(0.2) ? 0.2 : 0;
  if (groups_ > 1 && chance(0.5)) return crash_primaries();
  if (chance(0.7))
    crash_node(nodes_[random().below(groups_) * (nodes_.size() / groups_)], chance(0.3), between(500, 15000));
}

// All at once, or nearly.
void World::crash_primaries() {
  for (DataNode& node : nodes_) {
    if (!node.up || !node.is_primary) continue;
    events().after(between(0, 400), [this, &node, down_for = between(500, 15000)] {
      if (node.up) crash_node(node, false, down_for);
    });
  }
}

void World::one_fault() {
  switch (random().below(12)) {
    case 0:
    case 1: {  // whoever is a primary now
      std::vector<DataNode*> primaries;
      for (DataNode& node : nodes_) {
        if (node.up && node.is_primary) primaries.push_back(&node);
      }
      if (!primaries.empty()) {
        crash_node(*primaries[random().below(primaries.size())], chance(0.3), between(10, 10000));
      }
      break;
    }
    case 2:
      crash_node(random_node(), chance(0.3), between(10, 6000));
      break;
    case 3: {
      SentinelProcess& process = random_sentinel();
      if (!process.up) break;
      note("s{} crashes", process.index());
      process.crash();
      restart_later(process, chance(0.5) ? between(1, 100) : between(100, 5000));
      break;
    }
    case 4: {
      SentinelProcess& process = random_sentinel();
      process.stalled_until = now() + (chance(0.7) ? between(50, 1900) : between(1900, 6000));
      note("s{} stalls", process.index());
      break;
    }
    case 5: {
      DataNode& node = random_node();
      node.stalled_until = now() + between(100, 6000);
      note("{} stalls", node.address.host);
      break;
    }
    case 6:
      cut_someone();
      break;
    case 7:
      partition();
      break;
    case 8:
      network().heal();
      note("the network heals");
      break;
    case 9: {
      SentinelProcess& process = random_sentinel();
      if (!process.is_running(now())) break;
      note("s{} is ordered to fail over", process.index());
      process.failover(fmt::format("g{}", random().below(groups_)), {.coordinated = chance(0.3)});
      break;
    }
    case 10:
      replace_data();
      break;
    default: {
      DataNode& node = random_node();
      if (node.up && node.is_primary) empty_primary(node);
      break;
    }
  }
  for (auto& process : sentinels_) {
    if (save_failure_ > 0 && process->up && chance(save_failure_)) {
      using Operation = test::FaultyFileSystem::Operation;
      process->files().fail_operation(chance(0.5) ? Operation::sync : Operation::rename, EIO, 0, 1 + random().below(3));
    }
  }
}

void World::crash_node(DataNode& node, bool silently, Nanos down_for) {
  if (!node.up) return;
  note("{} crashes{}", node.address.host, silently ? " silently" : "");
  node.mark_crashed(silently);
  node.restore_role();
  node.stalled_until = Instant{};
  node.link_up = false;
  if (silently) {
    node.clients.clear();
  } else {
    server_vanished(node);
    for (DataNode& replica : nodes_) {  // their kernels hear of it at once
      if (replica.follows != node.address || !replica.link_up || !network().reaches(node.host, replica.host)) continue;
      replica.link_up = false;
      replica.link_down_since = now();
    }
  }
  node.restart_after(events(), down_for, [this, &node] { restart_node(node); });
}

void World::restart_node(DataNode& node) {
  if (node.up) return;
  note("{} starts as a {}", node.address.host, node.is_primary ? "primary" : "replica");
  node.mark_started();
  // Foreign data came with its id: in a log it could not be told from the group's.
  node.restart(random(), now(), node.has_log && !node.emptied && !node.foreign && chance(0.2));
  node.has_log = true;
}

// Its disk is new, or it has none, and something starts it again at once.
void World::empty_primary(DataNode& node) {
  note("{} loses its data", node.address.host);
  crash_node(node, false, between(1, count_ms(shape_.down_after) - 100));
  node.lose_data(random(), now());
}

bool World::wait_for_agreement(Nanos limit) {
  const Instant end = now() + limit;
  std::string why;
  while (!failed() && !agreed(&why)) {
    if (now() > end) fail("no agreement: " + why);
    run_for(Millis(50));
  }
  return !failed();
}

Outcome World::run_emptied() {
  shape_.full_sync = between(1000, 6000);
  warm_up();
  for (int round = 0; round < 3 && !failed(); ++round) {
    SentinelProcess& victim = random_sentinel();
    if (chance(0.5)) {
      note("s{} crashes", victim.index());
      victim.crash();
    }
    DataNode& replica = random_node();
    if (chance(0.3) && !replica.is_primary) crash_node(replica, chance(0.3), between(10, 5000));
    for (DataNode& node : nodes_) {
      if (!node.is_primary) continue;
      run_for(between(0, 300));
      empty_primary(node);
    }
    run_for(between(5000, 10000));
    if (!victim.up) victim.start();
    if (!wait_for_agreement(Millis(60000))) break;
    for (const DataNode& node : nodes_) {
      if (!node.emptied) continue;
      fail("the data of {}'s group is gone: it has {} keys", node.address.host, node.keys);
    }
  }
  return finish(outcome_);
}

// A replica whose primary is gone comes back with no data, and an id that it made up; or with the data of another
// group, and more of it. One at a time of the latter.
void World::replace_data() {
  DataNode& node = random_node();
  if (node.is_primary || !node.up || node.link_up) return;
  for (const DataNode& other : nodes_) {
    if (other.group == node.group && other.foreign) return;
  }
  const bool lost = chance(0.3);
  note("{} {}", node.address.host, lost ? "loses its data" : "gets foreign data");
  const uint64_t offset = node.offset;
  crash_node(node, false, between(1, 200));
  node.lose_data(random(), now());
  if (lost) return;
  node.offset = offset + 1000000;
  node.keys = kForeignKeys;
  node.emptied = false;
  node.foreign = true;
}

// A crash at the worst moments: before a save, after it, after what it allowed.
bool World::crashes_now(SentinelProcess& process) {
  if (!faulty_time_ || crash_on_save_ == 0 || !chance(crash_on_save_ / 3)) return false;
  note("s{} crashes at a save", process.index());
  process.crash();
  restart_later(process, chance(0.7) ? between(1, 50) : between(50, 4000));
  return true;
}

void World::cut_someone() {
  const size_t from = random().below(network().hosts());
  const size_t to = random().below(network().hosts());
  if (from == to) return;
  const bool both = chance(0.5);
  network().cut(from, to, true);
  if (both) network().cut(to, from, true);
  note("host {} {} host {} is cut", from, both ? "<->" : "->", to);
}

// Two sides; sometimes only one direction between them is cut.
void World::partition() {
  std::vector<bool> side(network().hosts());
  for (size_t i = 0; i < side.size(); ++i) side[i] = chance(0.4);
  const bool one_way = chance(0.2);
  std::string names;
  for (size_t a = 0; a < side.size(); ++a) {
    if (side[a]) names += fmt::format(" {}", a);
    for (size_t b = 0; b < side.size(); ++b) {
      if (side[a] && !side[b]) {
        network().cut(a, b, true);
        if (!one_way) network().cut(b, a, true);
      }
    }
  }
  note("a partition{}:{}", one_way ? " (one way)" : "", names);
}

void World::heal() {
  note("--- healing ---");
  faulty_time_ = false;
  network().heal();
  network().set_profile(NetworkProfile{});
  for (DataNode& node : nodes_) {
    if (!node.up) restart_node(node);
    node.stalled_until = std::min(node.stalled_until, now());
  }
  for (auto& process : sentinels_) {
    process->files().clear_failures();
    process->stalled_until = std::min(process->stalled_until, now());
    if (process->up) continue;
    note("s{} starts", process->index());
    process->start();
  }
}

}  // namespace holdfast::simulation
