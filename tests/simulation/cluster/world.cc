#include "tests/simulation/cluster/world.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>

namespace holdfast::cluster_simulation {

namespace {

constexpr Millis kClientPeriod{10};
constexpr Millis kLimit{60000};
constexpr Millis kForGood{100000000};

Shape random_shape(RandomSource& random) {
  Shape shape;
  shape.shards = random.chance(0.7) ? 3 : 4 + random.below(4);
  shape.replicas = random.chance(0.8) ? 1 : 2;
  shape.ours = random.chance(0.5) ? 1 : 0.6;
  return shape;
}

}  // namespace

World::World(uint64_t seed, Plant plant, bool traced) : Simulation(seed, traced), shape_(random_shape(random())) {
  ours_.plant = plant;
  build();
}

World::World(uint64_t seed, const Shape& shape, bool traced, Plant plant) : Simulation(seed, traced), shape_(shape) {
  ours_.plant = plant;
  build();
}

World::~World() = default;

void World::build() {
  const size_t count = shape_.shards * (1 + shape_.replicas);
  cluster::Options options{.node_timeout = shape_.node_timeout,
                           .fast_failover = shape_.fast_failover,
                           .require_full_coverage = shape_.require_full_coverage,
                           .port = Member::kPort,
                           .bus_port = Member::kBusPort};
  network().set_hosts(count);
  for (size_t host = 0; host < count; ++host) {
    const NodeId id = NodeId::random(random());
    addresses_.ips.push_back(Member::ip_of(host));
    if (shape_.named) options.announce_ip = Addresses::name_of(host);
    if (chance(shape_.ours)) {
      members_.push_back(std::make_unique<OurMember>(host, id, options, ours_));
    } else {
      members_.push_back(std::make_unique<ReferenceMember>(host, id, shape_.node_timeout, reference_));
    }
    sockets_.add(members_.back().get());
  }
  for (size_t shard = 0; shard < shape_.shards; ++shard) watched_.push_back(slot_of_shard(shard, shape_.shards));
  acknowledged_.resize(shape_.shards);
  addresses_.update_names();

  // As redis-cli leaves a new cluster: the primaries come first.
  for (size_t self = 0; self < count; ++self) {
    std::string text;
    for (size_t host = 0; host < count; ++host) {
      const size_t shard = host % shape_.shards;
      const bool primary = host < shape_.shards;
      text += fmt::format("{} {}:{}@{} {}{} {} 0 0 {} connected", members_[host]->id.view(), Member::ip_of(host),
                          Member::kPort, Member::kBusPort, host == self ? "myself," : "", primary ? "master" : "slave",
                          primary ? "-" : members_[shard]->id.str(), shard + 1);
      if (primary) {
        text += fmt::format(" {}-{}", slot_of_shard(shard, shape_.shards), slot_of_shard(shard + 1, shape_.shards) - 1);
      }
      text += "\n";
    }
    text += fmt::format("vars currentEpoch {} lastVoteEpoch 0\n", shape_.shards);
    members_[self]->disk = text;
  }
}

void World::note_state() {
  for (const auto& member : members_) {
    if (member->up) note("{} knows:\n{}", member->host, member->shown());
  }
}

void World::start(Member& member) {
  note("{} starts", member.host);
  member.start();
}

void World::crash(Member& member, bool with_host, Millis for_time) {
  if (!member.up) return;
  note("{} {}", member.host, with_host ? "vanishes" : "crashes");
  member.crash(with_host);
  member.restart_after(events(), for_time, [this, &member] { start(member); });
}

void World::warm_up() {
  for (const auto& member : members_) {
    if (member->host < shape_.shards) member->data.add(++last_write_, HistoryPosition{RunId::random(random()), 1});
    member->data = members_[member->host % shape_.shards]->data;
  }
  for (const auto& member : members_) member->start();
  tick();
  run_for(Millis(2500));
  std::string why;
  if (!agreed(&why)) fail("no agreement after the start: " + why);
}

void World::tick() {
  events().after(kClientPeriod, [this] { tick(); });
  check_imports();  // while `primary_since` of one that has just been replaced is still that of its reign
  for (const auto& member : members_) replicate(*member);
  if (writes_) write();  // what replicas lack until the next tick
  check_serving();
}

// A moment of a node's replication: its link comes and goes, its data follows.
void World::replicate(Member& member) {
  const std::optional<Endpoint>& primary = member.replication.primary();
  const std::optional<size_t> host = primary ? addresses_.host_at(primary->host) : std::nullopt;
  if (!member.is_primary()) {
    member.primary_since = now();
    const auto followed = std::ranges::find(members_, member.primary().value_or(NodeId()), &Member::id);
    member.followed = followed == members_.end() ? kNobody : (*followed)->host;
  }
  if (!primary || !member.is_running(now()) || member.loading || member.lags) return;
  Member* source = host ? members_[*host].get() : nullptr;
  const bool reachable =
      source != nullptr && source->is_running(now()) && source != &member && network().connected(member.host, *host);
  member.replication.step(reachable ? source : nullptr, {addresses_.ips[member.host], Member::kPort});
  member.check_invariants();
  if (reachable) source->check_invariants();
}

Member* World::serving(unsigned slot) {
  for (const auto& member : members_) {
    if (member->serves(slot)) return member.get();
  }
  return nullptr;
}

void World::write() {
  for (size_t shard = 0; shard < shape_.shards; ++shard) {
    Member* member = serving(watched_[shard]);
    if (member == nullptr) continue;
    invariants_.writes(shard, member->host, member->primary_since, now(), 2 * shape_.node_timeout, shape_.ours < 1);
    member->replication.write(++last_write_);
    acknowledged_[shard].push_back(last_write_);
  }
}

// FORCE does not wait for the primary's lease, so a primary that hears nothing of it serves until the lease ends.
bool World::is_replaced_by_force(const Member& primary) const {
  constexpr Seconds kManualFailoverTimeout{5};
  return std::ranges::any_of(forced_failovers_, [&](const auto& entry) {
    const auto& [host, ordered] = entry;
    const Member& successor = *members_[host];
    return successor.is_primary() && successor.followed == primary.host &&
           successor.primary_since <= ordered + kManualFailoverTimeout &&
           now() <= successor.primary_since + shape_.node_timeout + kClientPeriod;
  });
}

// Call when a move ends. Redis does not tell its replicas that a slot is migrating.
void World::note_hidden_move(unsigned slot, const Member& source) {
  if (source.is_ours()) return;
  for (const auto& member : members_) {
    if (member->followed == source.host) missed_moves_[{slot, member->host}] = now();
  }
}

// Such a replica serves the slot after its promotion, until it has heard of the target and been outbid.
bool World::has_missed_move(const Member& primary, unsigned slot) const {
  const auto missed = missed_moves_.find({slot, primary.host});
  return missed != missed_moves_.end() &&
         now() <= std::max(missed->second, primary.primary_since) + 2 * shape_.node_timeout;
}

void World::check_serving() {
  for (const unsigned slot : watched_) {
    std::vector<const Member*> servers;
    for (const auto& member : members_) {
      if (!member->serves(slot)) continue;
      // For a key that it lacks, the source sends clients to the target.
      const bool sends_on = member->is_ours() && !member->keys_in.has(slot) &&
                            static_cast<const OurMember&>(*member).core().table().migrating_to(slot) != nullptr;
      if (!sends_on) servers.push_back(member.get());
    }
    const auto is_excused = [&](const Member* server) {
      return ((!server->is_ours() || has_missed_move(*server, slot)) && excuse("redis_also_serves_slot")) ||
             (forced_slots_.contains(slot) && excuse("slot_moved_without_source")) ||
             (is_replaced_by_force(*server) && excuse("forced_failover"));
    };
    std::vector<std::string> who;
    for (const Member* server : servers) {
      if (servers.size() > 1 && !is_excused(server)) who.push_back(std::to_string(server->host));
    }
    invariants_.serving(slot, who, now(), 3 * slowest_ + Millis(10));
  }
}

// Who loses a slot deletes its keys. Those of a replaced primary are with its successor, as far as they were replicated.
void World::check_imports() {
  for (auto entry = imports_.begin(); entry != imports_.end();) {
    auto& [slot, holder] = *entry;
    const auto successor = std::ranges::find_if(members_, [&](const auto& member) {
      return member->is_primary() && member->followed == holder->host && member->primary_since >= holder->primary_since;
    });
    if (successor != members_.end()) {
      holder = successor->get();
      if (!holder->is_ours() || (!holder->keys_in.has(slot) && excuse("replicas_catch_up"))) {
        entry = imports_.erase(entry);
        continue;
      }
    }
    if (!holder->keys_in.has(slot) || (!holder->is_primary() && holder->owner(slot) != holder->primary())) {
      fail("{} has lost the keys of slot {}, which its shard had imported", holder->host, slot);
    }
    ++entry;
  }
}

bool World::all_served() {
  return std::ranges::all_of(watched_, [&](unsigned slot) { return serving(slot) != nullptr; });
}

bool World::agreed(std::string* why) {
  const Member& first = *members_[0];
  for (const auto& member : members_) {
    if (!member->up) return *why = fmt::format("{} is down", member->host), false;
    if (member->loading) return *why = fmt::format("{} is loading", member->host), false;
    if (!member->state_ok()) return *why = fmt::format("the state is not ok at {}", member->host), false;
    if (member->is_primary() == member->replication.stream().is_replica())
      return *why = fmt::format("{} has not taken its role", member->host), false;
    if (!member->is_primary() && !member->replication.receives_stream())
      return *why = fmt::format("{} has no data", member->host), false;
  }
  for (const auto& member : members_) {
    for (const auto& other : members_) {
      if (member == other || !member->sees_down(other->id)) continue;
      return *why = fmt::format("{} takes {} for dead", member->host, other->host), false;
    }
  }
  for (const auto& member : members_) {
    if (!member->is_ours() || member->is_primary() || member->followed == kNobody) continue;
    if (member->open_slots() == members_[member->followed]->open_slots()) continue;
    return *why = fmt::format("{} has other open slots than its primary", member->host), false;
  }
  const auto agree_on = [&](unsigned slot) {
    const NodeId owner = first.owner(slot);
    const auto claimant = std::ranges::find(members_, owner, [](const auto& member) { return member->id; });
    if (claimant == members_.end()) return *why = fmt::format("slot {} has no owner", slot), false;
    if (!(*claimant)->is_primary())
      return *why = fmt::format("{} owns {} and is a replica", (*claimant)->host, slot), false;
    for (const auto& member : members_) {
      if (member->owner(slot) == owner) continue;
      *why = fmt::format("{} and {} differ about slot {}", first.host, member->host, slot);
      return false;
    }
    return true;
  };
  for (unsigned slot = 0; slot < kSlots; slot += 512) {
    if (!agree_on(slot)) return false;
  }
  return std::ranges::all_of(watched_, agree_on);
}

void World::wait_for_agreement() {
  const Instant since = now();
  std::string why;
  while (!failed() && !agreed(&why)) {
    if (now() - since > kLimit) return fail("no agreement after the healing: " + why);
    if (now() - since > kLimit / 2) fix_dropped_slots();
    run_for(Millis(100));
  }
  outcome_.healing = now() - since;
}

Outcome World::run() {
  warm_up();
  writes_ = true;
  const int rounds = static_cast<int>(5 + random().below(8));
  for (int round = 0; round < rounds && !failed(); ++round) {
    inject();
    run_for(between(10, chance(0.5) ? 300 : 3000));
  }
  heal();
  wait_for_agreement();
  return finish(outcome_);
}

Outcome World::run_resharded() {
  warm_up();
  slowest_ = between(1, 40);
  network().set_profile({.delay = Micros(200), .jitter = slowest_});
  for (int round = 0; round < 40 && !failed(); ++round) {
    chance(0.85) ? move_slot() : inject();
    run_for(between(0, chance(0.8) ? 50 : 600));
  }
  heal();
  wait_for_agreement();
  return finish(outcome_);
}

Outcome World::run_deaths() {
  reference_.tick_offset = Millis(7);  // in step, two candidates split the votes in one try of five, again and again
  warm_up();
  const size_t most = (shape_.shards - 1) / 2;
  const size_t deaths = 1 + random().below(most);
  // Who imports a slot of the dead goes on with its own. (A node by Redis's rules does not.)
  Member& target = *members_[shape_.shards - 1];
  if (target.is_ours()) {
    const auto slot = static_cast<uint16_t>(watched_[0] + 1);
    if (const auto error = target.order(
            {cluster::SetSlot{.slot = slot, .to = cluster::SetSlot::To::importing, .node = members_[0]->id}})) {
      fail(*error);
    }
  }
  for (size_t i = 0; i < deaths; ++i) {
    crash(*members_[i], chance(0.5), kForGood);
    run_for(between(0, 100));
  }
  const Instant since = now();
  while (!failed() && !all_served()) {
    if (now() - since > Seconds(20)) fail("nobody has taken over");
    run_for(Millis(20));
  }
  outcome_.healing = now() - since;
  return finish(outcome_);
}

Outcome World::run_ordered() {
  warm_up();
  writes_ = true;
  if (chance(0.5)) {
    slowest_ = Millis(20);
    network().set_profile({.delay = Millis(1), .jitter = slowest_});
  }
  for (int round = 0; round < 4 && !failed(); ++round) {
    Member& member = any();
    if (member.order(cluster::TakeOver{})) continue;
    note("{} is told to take over", member.host);
    if (chance(0.3)) {
      run_for(between(0, 30));
      sockets_.reset_any();
    }
    run_for(between(100, 7000));
  }
  writes_ = false;
  wait_for_agreement();
  run_for(Millis(100));
  check_acknowledged();
  return finish(outcome_);
}

Outcome World::run_emptied() {
  warm_up();
  run_for(Seconds(1));
  const size_t shard = random().below(shape_.shards);
  Member& old = *members_[shard];
  // A replica that follows Redis's rules copies an empty primary of the same kind.
  if (!old.is_ours() && !std::ranges::all_of(shard_of(old) | std::views::drop(1), &Member::is_ours) &&
      excuse("redis_copies_empty_primary")) {
    return finish(outcome_);
  }
  const uint64_t kept = old.data.last->number;
  crash(old, chance(0.5), between(10, 3000));
  old.lose_data();
  run_for(Seconds(4));
  wait_for_agreement();
  const Member* now_serves = serving(watched_[shard]);
  if (!failed() && (now_serves == nullptr || !now_serves->data.has(kept))) fail("the data is gone");
  return finish(outcome_);
}

Outcome World::run_resettled() {
  warm_up();
  const size_t shard = random().below(shape_.shards), from = (shard + 1) % shape_.shards;
  const uint64_t kept = members_[shard]->data.last->number;
  Member& settler = *members_[shape_.shards + from];
  if (const auto error = settler.order(cluster::Replicate{members_[shard]->id})) fail(*error);
  note("{} is to follow {}", settler.host, shard);
  run_for(between(0, 150));
  crash(*members_[shard], chance(0.5), between(2000, 5000));
  run_for(Seconds(6));
  wait_for_agreement();
  const Member* now_serves = serving(watched_[shard]);
  if (!failed() && (now_serves == nullptr || !now_serves->data.has(kept))) fail("the data is gone");
  return finish(outcome_);
}

void World::wait_until(Seconds limit, std::string_view what, const std::function<bool()>& condition) {
  const Instant since = now();
  while (!failed() && !condition()) {
    if (now() - since > limit) return fail("not in time: {}", what);
    run_for(Millis(20));
  }
}

Outcome World::run_formed() {
  const auto known_by = [](const Member& member) {
    return static_cast<const OurMember&>(member).core().table().members().size();
  };
  for (const auto& member : members_) {
    member->disk = fmt::format("{} :0@0 myself,master - 0 0 0 connected\nvars currentEpoch 0 lastVoteEpoch 0\n",
                               member->id.view());
    member->start();
  }
  tick();
  for (size_t host = 1; host < members_.size(); ++host) {
    members_[0]->order(cluster::Meet{Member::ip_of(host), Member::kPort, Member::kBusPort});
  }
  wait_until(Seconds(5), "all know each other", [&] {
    return std::ranges::all_of(members_, [&](const auto& member) { return known_by(*member) == members_.size(); });
  });
  for (size_t shard = 0; shard < shape_.shards; ++shard) {
    SlotSet slots;
    for (unsigned slot = slot_of_shard(shard, shape_.shards); slot < slot_of_shard(shard + 1, shape_.shards); ++slot) {
      slots.add(slot);
    }
    if (const auto error = members_[shard]->order(cluster::AddSlots{slots})) fail(*error);
  }
  for (size_t host = shape_.shards; host < members_.size(); ++host) {
    if (const auto error = members_[host]->order(cluster::Replicate{members_[host % shape_.shards]->id})) fail(*error);
  }
  std::string why;
  wait_until(Seconds(5), "all agree", [&] { return agreed(&why); });
  wait_until(Seconds(5), "each primary has an epoch of its own", [&] {
    std::set<uint64_t> epochs;
    for (size_t shard = 0; shard < shape_.shards; ++shard) epochs.insert(members_[shard]->config_epoch());
    return epochs.size() == shape_.shards;
  });
  const Member& last = *members_.back();
  if (members_[0]->order(cluster::Forget{last.id})) fail("FORGET is refused");
  run_for(Seconds(5));
  if (std::ranges::any_of(members_, [&](const auto& member) {
        return member.get() != &last && known_by(*member) != members_.size() - 1;
      })) {
    fail("a forgotten member is back");
  }
  return finish(outcome_);
}

double World::idle_messages() {
  const auto sent = [this] {
    uint64_t sum = 0;
    for (const auto& member : members_) {
      for (const uint64_t count : static_cast<const OurMember&>(*member).core().counts().sent) sum += count;
    }
    return static_cast<double>(sum);
  };
  warm_up();
  run_for(Seconds(3));
  const double before = sent();
  run_for(shape_.node_timeout);
  return (sent() - before) * 1000 / static_cast<double>(shape_.node_timeout.count()) /
         static_cast<double>(members_.size());
}

std::optional<Nanos> World::time_failover(size_t primaries) {
  warm_up();
  run_for(Seconds(1) + Micros(random().below(1000000)));  // until the nodes ping at their idle rate
  for (size_t i = 0; i < primaries; ++i) {
    members_[i]->load_time = kForGood;
    crash(*members_[i], shape_.hosts_vanish, shape_.loads_for_ever ? between(20, 900) : kForGood);
  }
  const Instant since = now();
  while (!all_served()) {
    if (now() - since > kLimit) return std::nullopt;
    run_for(Millis(1));
  }
  return now() - since;
}

}  // namespace holdfast::cluster_simulation
