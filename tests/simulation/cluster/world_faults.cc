// What goes wrong in a history, and what an operator does meanwhile.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/simulation/cluster/world.h"

namespace holdfast::cluster_simulation {

using cluster::SetSlot;

void World::inject() {
  Member& member = any();
  const uint64_t kind = random().below(100);
  if (kind < 25) {
    crash(member, chance(0.3), between(20, chance(0.7) ? 2000 : 8000));
    if (!member.is_ours()) return;
    if (chance(0.3)) age_files(member);
    return slow_down_load(member);
  }
  if (kind < 45) return partition();
  if (kind < 53) {
    slowest_ = between(1, 40);
    note("messages take up to {} ms", slowest_.count() / 1000);
    return network().set_profile({.delay = Micros(200), .jitter = slowest_});
  }
  if (kind < 60) {
    for (uint64_t i = 1 + random().below(5); i > 0; --i) sockets_.reset_any();
    return note("connections break");
  }
  if (kind < 70) {
    // Its events are parked until the end that was known, so that cannot come sooner.
    member.stalled_until = std::max(member.stalled_until, now() + between(20, chance(0.7) ? 1500 : 5000));
    return note("{} stands still", member.host);
  }
  if (kind < 76) {
    note("{}: the disk fails", member.host);
    member.disk_fails = true;
    return events().after(between(100, 3000), [&member] { member.disk_fails = false; });
  }
  if (kind < 80) {
    ours_.crash_on_save = 0.2;
    return events().after(between(100, 3000), [this] { ours_.crash_on_save = 0; });
  }
  if (kind < 90) return order_failover();
  move_slot();
}

void World::partition() {
  const uint64_t kind = random().below(4);
  const size_t count = members_.size();
  std::vector<bool> side(count);
  for (size_t host = 0; host < count; ++host) side[host] = chance(0.4);
  const size_t one = random().below(count), other = random().below(count);
  std::string names;
  for (size_t from = 0; from < count; ++from) {
    for (size_t to = 0; to < count; ++to) {
      const bool cut = kind == 0   ? (from == one) != (to == one)  // one host
                       : kind == 1 ? side[from] != side[to]        // two groups
                       : kind == 2 ? side[from] && !side[to]       // one way
                                   : from == one && to == other;   // one direction of a pair
      if (from == to || !cut) continue;
      network().cut(from, to, true);
      if (traced()) names += fmt::format(" {}>{}", from, to);
    }
  }
  note("cut:{}", names);
  if (chance(0.7)) {
    events().after(between(100, 6000), [this] {
      note("the network is whole");
      network().heal();
    });
  }
}

void World::order_failover() {
  Member& member = any();
  const bool forced = chance(0.2);
  const auto how = forced ? cluster::TakeOver::How::force : cluster::TakeOver::How::agreed;
  if (member.order(cluster::TakeOver{how})) return;
  note("{} is told to take over{}", member.host, forced ? " by force" : "");
  if (forced) forced_failovers_[member.host] = now();
}

// As redis-cli moves one. All of its keys travel at once.
void World::move_slot() {
  const unsigned slot = watched_[random().below(shape_.shards)] + 1 + static_cast<unsigned>(random().below(3));
  Member* source = serving(slot);
  Member* target = serving(watched_[random().below(shape_.shards)]);
  if (source == nullptr || target == nullptr || source == target) return;
  // Two operators who move it at once leave it to `redis-cli --cluster fix`.
  if (!moving_.insert(slot).second && excuse("one_move_per_slot")) return;
  const auto number = static_cast<uint16_t>(slot);
  if (target->order(SetSlot{.slot = number, .to = SetSlot::To::importing, .node = source->id})) {
    moving_.erase(slot);
    return;
  }
  if (std::ranges::find(watched_, slot) == watched_.end()) watched_.push_back(slot);
  moved_.push_back(slot);
  note("slot {} is to move from {} to {}", slot, source->host, target->host);
  once_replicated(number, *target, [this, number, source, target] { migrate_slot(number, *source, *target); });
}

void World::migrate_slot(uint16_t slot, Member& source, Member& target) {
  imports_.erase(slot);
  // If the source refuses, or an earlier move has left the keys elsewhere, redis-cli stops. This operator goes on without them.
  if (source.order(SetSlot{.slot = slot, .to = SetSlot::To::migrating, .node = target.id}) ||
      broken_off_.contains(slot)) {
    return events().after(between(1, 300),
                          [this, slot, &source, &target] { assign_slot(slot, source, target, false); });
  }
  source.keys_in.add(slot);
  once_replicated(slot, source, [this, slot, &source, &target] {
    if (!target.is_running(now()) || !target.is_primary()) return static_cast<void>(moving_.erase(slot));
    note("the keys of slot {} are migrated", slot);
    source.keys_in.remove(slot);
    target.keys_in.add(slot);
    broken_off_.insert(slot);  // until it is assigned
    once_replicated(slot, source, [this, slot, &source, &target] {
      events().after(between(1, 300), [this, slot, &source, &target] { assign_slot(slot, source, target, true); });
    });
  });
}

void World::assign_slot(uint16_t slot, Member& source, Member& target, bool with_keys) {
  const SetSlot assign{.slot = slot, .to = SetSlot::To::node, .node = target.id};
  if (!with_keys) forced_slots_.insert(slot);  // a target that crashes may have saved it
  if (target.order(assign)) {
    broken_off_.insert(slot);
    moving_.erase(slot);
    return;
  }
  note("slot {} is given to {}", slot, target.host);
  note_hidden_move(slot, source);
  const auto is_reference_that_gets_it = [&](const auto& member) {
    const bool has_replaced_target = member->is_primary() && member->followed == target.host;
    return !member->is_ours() && (member.get() == &target || has_replaced_target);
  };
  if (std::ranges::any_of(members_, is_reference_that_gets_it)) given_to_reference_.insert(slot);
  if (with_keys) broken_off_.erase(slot);
  if (target.is_ours() && with_keys) imports_[slot] = &target;
  events().after(between(1, 5), [this, assign, &source, &target] {
    moving_.erase(assign.slot);
    source.order(assign);
    for (const auto& member : members_) {
      if (member.get() != &source && member.get() != &target && member->up && member->is_primary())
        member->order(assign);
    }
  });
}

// Goes on with a move when a node replies to its last step, as in cluster_slots.cc. After an error the operator stops.
void World::once_replicated(uint16_t slot, Member& primary, std::function<void()> next) {
  if (!primary.is_ours()) return next();
  auto& ours = static_cast<OurMember&>(primary);
  await_replicas(slot, ours, ours.ask_for_acknowledgements(), now() + Seconds(2), std::move(next));
}

void World::await_replicas(uint16_t slot, const OurMember& primary, size_t position, Instant until,
                           std::function<void()> next) {
  const auto has_it = [&](const auto& member) {
    return member->is_ours() && member->followed == primary.host &&
           static_cast<const OurMember&>(*member).has_read(position);
  };
  if (!primary.up || !primary.is_primary() || now() > until) {
    note("the move of slot {} stops at {}", slot, primary.host);
    moving_.erase(slot);
    return;
  }
  const auto acknowledged = static_cast<size_t>(std::ranges::count_if(members_, has_it));
  if (primary.is_running(now()) && acknowledged >= primary.awaited_replicas()) return next();
  events().after(Millis(5), [this, slot, &primary, position, until, next = std::move(next)] {
    await_replicas(slot, primary, position, until, next);
  });
}

void World::heal() {
  note("--- healing ---");
  network().heal();
  slowest_ = Micros(500);
  network().set_profile({});
  ours_.crash_on_save = 0;
  for (const auto& member : members_) {
    member->disk_fails = false;
    if (!member->up) start(*member);
  }
  run_for(Seconds(1));
  for (const auto& member : members_) events().run_until(std::max(now(), member->stalled_until));
  while (std::ranges::any_of(members_, [](const auto& member) { return member->loading; })) run_for(Millis(100));
  while (!moving_.empty()) run_for(Millis(100));
  // Moves that were broken off are ended by the operator.
  for (const unsigned slot : moved_) {
    excuse("operator_closes_slot");
    for (const auto& member : members_) {
      if (member->is_primary()) member->order(SetSlot{.slot = static_cast<uint16_t>(slot), .to = SetSlot::To::stable});
    }
  }
}

// A node by Redis's rules gives an imported slot up for a late claim of its source. Nor does it adopt a slot that was given to
// the primary that it has replaced. Nobody claims the slot then, which is a case for `redis-cli --cluster fix`.
void World::fix_dropped_slots() {
  for (const unsigned slot : std::exchange(given_to_reference_, {})) {
    if (std::ranges::any_of(members_, [&](const auto& member) { return member->owner(slot) == member->id; })) continue;
    std::vector<Member*> primaries;
    for (const auto& member : members_) {
      if (member->up && member->is_primary()) primaries.push_back(member.get());
    }
    excuse("operator_assigns_slot");
    note("slot {} is fixed: it goes to {}", slot, primaries.at(0)->host);
    const auto number = static_cast<uint16_t>(slot);
    primaries[0]->order(SetSlot{.slot = number, .to = SetSlot::To::importing, .node = primaries.at(1)->id});
    for (Member* primary : primaries) {
      primary->order(SetSlot{.slot = number, .to = SetSlot::To::node, .node = primaries[0]->id});
    }
  }
}

}  // namespace holdfast::cluster_simulation
