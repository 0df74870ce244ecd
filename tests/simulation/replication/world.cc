#include "tests/simulation/replication/world.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace holdfast::replication_simulation {

namespace {

constexpr Nanos kFaultyTime = Seconds(12);
constexpr Nanos kLongestHealing = Seconds(40);
constexpr Nanos kLongestCatchUp = Seconds(3);  // without faults: nobody starts over
constexpr Millis kLook{10};
constexpr Nanos kAbortHeard = Seconds(1);  // no request to take over is on its way any more

}  // namespace

World::World(uint64_t seed, const Faults& faults, bool traced)
    : Simulation(seed, traced),
      faults_(faults),
      count_(2 + random().below(4)),
      recovers_(chance(0.7)),
      wires_(*this, [this](size_t index) { return static_cast<WireEnd*>(members_[index].get()); }),
      disks_(count_),
      processes_(count_) {
  network().set_hosts(count_);
  set_slow(false);
  for (size_t i = 0; i < count_; ++i) {
    processes_[i].host = i;
    processes_[i].up = false;
    configs_.push_back(draw_config());
    members_.emplace_back();
    // Behind the first, or in a chain.
    if (i > 0) disks_[i].follows = chance(0.6) ? 0 : random().below(i);
  }
  if (chance(0.3)) slow_loader_ = any_member();
  events().after_every_event([this] {
    for (size_t i = 0; i < count_; ++i) {
      const Result<> checked = members_[i] ? members_[i]->check_invariants() : Result<>();
      if (!checked) fail("node {}: {}", i, checked.error().text);
    }
  });
}

node::ReplicationConfig World::draw_config() {
  node::ReplicationConfig config;
  config.port = static_cast<uint16_t>(configs_.size());
  config.timeout = Seconds(2 + random().below(3));
  config.ping_period = Seconds(1);
  config.backlog_size_bytes = 16 * 1024 * (1 + random().below(4));
  config.backlog_ttl = Seconds(chance(0.3) ? 1 + random().below(4) : 0);
  config.diskless_sync = chance(0.6);
  config.diskless_delay = Seconds(chance(0.3) ? 1 : 0);
  config.diskless_max_replicas = static_cast<int>(random().below(3));
  if (!recovers_) config.recovery_timeout = Millis(0);
  return config;
}

Member* World::peer(WireId wire, const Member& of) {
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i].get() == &of) return members_[wires_.other(wire, i)].get();
  }
  return nullptr;
}

void World::set_slow(bool slow) {
  network().set_profile(
      {.delay = Micros(100), .jitter = Micros(899), .spike = slow ? 0.1 : 0, .spike_limit = Millis(300)});
}

void World::boot(size_t index) {
  if (members_[index]) return;
  processes_[index].mark_started();
  members_[index] = std::make_unique<Member>(*this, index, configs_[index], disks_[index]);
  const Disk& disk = disks_[index];
  note(index, "starts {}, {}", disk.follows ? fmt::format("as a replica of {}", *disk.follows) : "as a primary",
       disk.position ? fmt::format("from {}:{}", disk.position->id.view().substr(0, 6), disk.position->offset)
                     : "without a position");
  if (slow_loader_ == index) members_[index]->load_slowly(kSlowLoad);
  members_[index]->boot();
}

// What the files then hold: the moment itself, what was saved earlier, or all data and no position (an append-only file
// whose last position is not that of its end).
void World::kill(size_t index, bool cleanly) {
  Member* member = members_[index].get();
  if (!member) return;
  const bool log_only = !cleanly && chance(0.3);
  if ((cleanly || log_only) && member->can_save()) {
    member->save();
    if (log_only) disks_[index].position_lost = std::exchange(disks_[index].position, std::nullopt).has_value();
  }
  if (cleanly) member->shut_down();
  if (chance(0.8)) disks_[index].follows = member->follows();  // the configuration was rewritten
  note(index, "is killed");
  stop(index);
}

void World::stop(size_t index) {
  processes_[index].mark_crashed();
  members_[index].reset();
  wires_.process_crashed(index);
}

void World::one_fault() {
  const size_t one = any_member(), other = any_member();
  Member* member = members_[one].get();
  const uint64_t kind = random().below(108);
  if (kind < 35) {
    if (wires_.cut_one()) note(one, "(a connection is cut)");
  } else if (kind < 45) {
    const bool both = chance(0.5);
    network().cut(one, other, true);
    if (both) network().cut(other, one, true);
    note(one, "(no way to {})", other);
    events().after(Millis(50 + random().below(3500)), [this, one, other] {
      if (!faulty_time_) return;  // the network has been healed, and a later partition must stay
      network().cut(one, other, false);
      network().cut(other, one, false);
    });
  } else if (kind < 57) {
    kill(one, chance(0.4));
    events().after(Millis(random().below(1500)), [this, one] { boot(one); });
  } else if (kind < 63) {
    if (member) member->promote();
  } else if (kind < 71) {
    if (member && one != other) member->follow(other);
  } else if (kind < 80) {
    // A failover: one is promoted, and the others are told to follow it, one after the other.
    if (member) member->promote();
    for (size_t i = 0; i < count_; ++i) {
      if (i == one) continue;
      events().after(Millis(random().below(200)), [this, i, one] {
        if (members_[i]) members_[i]->follow(one);
      });
    }
  } else if (kind < 88) {
    if (member && member->can_save()) member->save();
  } else if (kind < 92) {
    if (member) member->pause_stream(Millis(random().below(500)));
  } else if (kind < 96) {
    if (member) member->write_something(20, chance(0.3), 6000);
  } else if (kind < 100) {
    set_slow(chance(0.5));
  } else {
    one_failover();
  }
}

// A planned switch, in the midst of all the rest.
void World::one_failover() {
  for (size_t i = 0; i < count_; ++i) {
    if (!members_[i] || members_[i]->is_replica() || members_[i]->attached() == 0) continue;
    node::FailoverRequest request;
    if (chance(0.6)) request.target = address_of(any_member());
    if (chance(0.6)) request.timeout = Millis(1 + random().below(3000));
    request.force = request.target && request.timeout && chance(0.4);
    members_[i]->fail_over(request);
    if (chance(0.7)) continue;
    events().after(Millis(random().below(1000)), [this, i] {
      if (members_[i]) members_[i]->abort_failover();
    });
  }
}

void World::one_write() {
  for (auto& member : members_) {
    if (!member || !chance(0.7)) continue;
    member->write_something(1 + random().below(4), chance(0.35), chance(0.1) ? 2000 : 20);
    if (chance(0.1)) member->ask_for_acks();
  }
}

void World::write_for(Nanos duration, Nanos pause) {
  const Instant end = now() + duration;
  while (now() < end && !failed()) {
    one_write();
    run_for(Millis(1) + Nanos(random().below(static_cast<uint64_t>(pause.count()))));
  }
}

// One of them is the primary, the others follow it or one another.
void World::heal() {
  network().heal();
  set_slow(false);
  faulty_time_ = false;
  for (auto& member : members_) {
    if (member) member->abort_failover();
  }
  run_for(kAbortHeard);
  std::vector<size_t> order(count_);
  std::iota(order.begin(), order.end(), 0u);
  for (size_t i = count_; i > 1; --i) std::swap(order[i - 1], order[random().below(i)]);
  for (size_t i = 0; i < count_; ++i) boot(order[i]);
  members_[order[0]]->promote();
  for (size_t i = 1; i < count_; ++i) members_[order[i]]->follow(order[chance(0.5) ? 0 : random().below(i)]);
  note(order[0], "(healed: this is the primary)");
}

// A replica that has lost its files comes back while the others are written to.
void World::join_anew() {
  size_t newcomer = count_;
  for (size_t i = 0; i < count_; ++i) {
    const bool followed = std::ranges::any_of(members_, [i](const auto& member) { return member->follows() == i; });
    if (members_[i]->is_replica() && !followed) newcomer = i;
  }
  disks_[newcomer] = {.follows = members_[newcomer]->follows()};
  stop(newcomer);
  slow_loader_ = newcomer;
  boot(newcomer);
  write_for(kSlowLoad + Seconds(2), Millis(20));
}

// The primary crashes when its replicas have all of its writes. It restarts from an older save, or without a dataset.
void World::crash_primary() {
  const auto is_primary = [](const auto& member) { return !member->is_replica(); };
  const auto primary = static_cast<size_t>(std::ranges::find_if(members_, is_primary) - members_.begin());
  Disk& disk = disks_[primary];
  members_[primary]->save();
  disk.follows.reset();
  if (chance(0.3)) disk = {.state = disk.state};
  write_for(Millis(200), Millis(20));
  converge(kLongestCatchUp, "before the crash of the primary");
  const uint64_t digest = members_[primary]->data().digest();
  note(primary, "crashes");
  stop(primary);
  run_for(kCrashNoticed);
  boot(primary);
  converge(kLongestHealing, "after the crash of the primary");
  if (members_[primary]->data().digest() != digest) fail("the primary's crash has lost writes that its replicas had");
}

std::optional<std::string> World::difference() const {
  Member* primary = nullptr;
  for (const auto& member : members_) {
    if (member->unconfirmed()) return "a member is unconfirmed";
    if (member->is_replica()) continue;
    if (primary) return "there are two primaries";
    primary = member.get();
  }
  if (!primary) return "there is no primary";
  if (!primary->accepts_writes()) return "the primary does not accept writes";
  for (size_t i = 0; i < count_; ++i) {
    const Member& member = *members_[i];
    if (&member == primary) continue;
    if (!member.link_up()) return fmt::format("the link of member {} is down", i);
    if (member.log().id() != primary->log().id() || member.log().offset() != primary->log().offset()) {
      return fmt::format("member {} is at {}:{}, the primary at {}:{}", i, member.log().id().view().substr(0, 6),
                         member.log().offset(), primary->log().id().view().substr(0, 6), primary->log().offset());
    }
    if (member.data().digest() != primary->data().digest()) return fmt::format("the data of member {} differs", i);
  }
  return std::nullopt;
}

// Runs until all members agree, and returns how long that took.
Nanos World::converge(Nanos limit, std::string_view when) {
  const Instant begin = now();
  auto why = difference();
  while (why && now() - begin < limit && !failed()) {
    run_for(kLook);
    why = difference();
  }
  if (why) fail("{}, {} ms {}", *why, count_ms(limit), when);
  return now() - begin;
}

Outcome World::run() {
  for (size_t i = 0; i < count_; ++i) boot(i);
  if (chance(0.5)) members_[0]->join(group_, 0, members_[0]->log().id());  // its replicas take the ID from it
  write_for(Seconds(1), Millis(40));
  faulty_time_ = true;
  const Instant end = now() + kFaultyTime;
  while (now() < end && !failed()) {
    one_fault();
    write_for(Millis(random().below(chance(0.2) ? 1500 : 250)), Millis(30));
  }
  heal();
  outcome_.healing = converge(kLongestHealing, "after the healing");
  if (!failed()) {
    const uint64_t full = outcome_.full;
    write_for(Millis(500), Millis(20));
    converge(kLongestCatchUp, "after the last writes");
    if (outcome_.full != full) fail("a full resync without any fault");
  }
  if (!failed() && chance(0.3)) {
    const uint64_t full = outcome_.full;
    join_anew();
    converge(kLongestHealing, "after one came without data");
    if (outcome_.full != full + 1) fail("a replica without data needed {} full resyncs", outcome_.full - full);
  }
  if (!failed() && recovers_ && chance(0.4)) crash_primary();
  if (!failed() && recovers_ && chance(0.4)) operate();
  return finish(outcome_);
}

}  // namespace holdfast::replication_simulation
