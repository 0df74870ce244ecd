// Ordinary events in the life of a cluster: restarts with old, lost or planted files, new and reused addresses, and stale
// names. Each leaves at least one complete copy of every shard, so none may lose an acknowledged write.
#include <algorithm>
#include <ranges>
#include <utility>

#include "tests/simulation/cluster/world.h"

namespace holdfast::cluster_simulation {

Outcome World::run_operated() {
  warm_up();
  for (int round = 0; round < 3 && !failed(); ++round) {
    writes_ = true;
    run_for(between(300, 600));
    pause_writes();
    constexpr void (World::* kEvents[])() = {
        &World::restart_primaries, &World::restart_primaries, &World::restart_shard,    &World::replace_primary,
        &World::shuffle_addresses, &World::restore_backups,   &World::plant_late_backup};
    (this->*kEvents[random().below(std::size(kEvents))])();
    wait_for_agreement();
    run_for(Millis(100));
    wait_for_agreement();
    check_acknowledged();
  }
  return finish(outcome_);
}

// Lets the replicas that can do so receive everything.
void World::pause_writes() {
  excuse("replicas_catch_up");
  writes_ = false;
  run_for(Millis(30));
  // A member that an earlier event keeps busy reads only between its slow commands.
  if (std::ranges::any_of(members_, [this](const auto& member) { return member->stalled_until > now(); })) {
    run_for(Millis(430));
  }
}

std::vector<Member*> World::shard_of(Member& primary) {
  std::vector<Member*> members{&primary};
  for (const auto& member : members_) {
    if (member->primary() == primary.id) members.push_back(member.get());
  }
  return members;
}

std::vector<Member*> World::current_primaries() {
  std::vector<Member*> all;
  for (size_t shard = 0; shard < shape_.shards; ++shard) all.push_back(serving(watched_[shard]));
  return all;
}

void World::age_files(Member& member) {
  for (uint64_t lost = 1 + random().below(20);
       lost > 0 && member.data.last != nullptr && member.data.last->before != nullptr; --lost) {
    member.data.last = member.data.last->before;
    member.data.position = member.data.last->position;
  }
  note("{} has files up to offset {}", member.host, member.data.offset());
}

void World::spoil_files(Member& member) {
  if (chance(0.5)) return age_files(member);
  note("{} loses its data", member.host);
  member.lose_data();
}

void World::slow_down_load(Member& member) {
  if (chance(0.4)) member.load_time = between(10, 3 * shape_.node_timeout.count());
}

// The member executes one slow command after another.
void World::keep_busy(Member& member, Instant until) {
  replicate(member);  // It reads the replication stream between two slow commands.
  if (now() >= until) return;
  member.stalled_until = now() + between(80, 200);
  events().at(member.stalled_until + Millis(1), [this, &member, until] { keep_busy(member, until); });
}

// One, several or all primaries crash, and return with whatever their files have, perhaps at other addresses.
void World::restart_primaries() {
  std::vector<Member*> victims = current_primaries();
  std::swap(victims.front(), victims[random().below(victims.size())]);
  victims.resize(chance(0.5) ? 1 : 1 + random().below(victims.size()));
  if (const auto shard = shard_of(*victims.front()); shard.size() > 2) {
    const size_t lagging = 1 + random().below(2);
    note("{} falls behind", shard[lagging]->host);
    shard[lagging]->lags = true;
    writes_ = true;
    run_for(between(20, 300));
    pause_writes();
    if (chance(0.5)) keep_busy(*shard[3 - lagging], now() + 3 * shape_.node_timeout);
  }
  const Millis down = between(20, chance(0.5) ? 500 : 5000);
  for (Member* victim : victims) {
    crash(*victim, chance(0.3), down + between(0, 300));
    if (chance(0.8)) spoil_files(*victim);
    slow_down_load(*victim);
    if (chance(0.3)) addresses_.ips[victim->host] = Member::ip_of(100 + ++moves_);
  }
  if (victims.size() > 1 && chance(0.3)) std::swap(addresses_.ips[victims[0]->host], addresses_.ips[victims[1]->host]);
  addresses_.update_names();
  for (const auto& member : members_) member->lags = false;
  writes_ = true;
  run_for(down + Millis(400));
}

// All nodes of a shard crash, and only one of them has everything on disk.
void World::restart_shard() {
  const std::vector<Member*> shard = shard_of(*current_primaries()[random().below(shape_.shards)]);
  const Member* complete = shard[random().below(shard.size())];
  const Millis down = between(20, 3000);
  if (complete == shard[0] && chance(0.5)) {
    note("{} outlives its replicas, and returns after them", complete->host);
    for (Member* replica : shard | std::views::drop(1)) crash(*replica, false, down + Millis(300));
    writes_ = true;
    run_for(Millis(200));
    crash(*shard[0], false, down + 3 * shape_.node_timeout);
    return run_for(down + Millis(400));
  }
  for (Member* member : shard) {
    if (member != complete) spoil_files(*member);
    // An empty primary waits without limit, and one with data for the node timeout.
    const bool may_be_late = member != shard[0] && shard.size() == 2 && shard[0]->data.last == nullptr;
    if (!may_be_late) excuse("shard_returns_together");
    crash(*member, chance(0.3), down + between(0, may_be_late ? 4000 : shape_.node_timeout.count() / 3));
    slow_down_load(*member);
  }
  writes_ = true;
  run_for(down + Millis(400));
}

// Another node appears at a primary's address: a new one, one with foreign data, or the same without its nodes.conf.
void World::replace_primary() {
  const size_t shard = random().below(shape_.shards);
  Member& old = *current_primaries()[shard];
  if (shard_of(old).size() == 1) return;
  const NodeId old_id = old.id;
  note("{} loses its nodes.conf", old.host);
  crash(old, false, between(20, 900));
  old.disk.clear();
  if (chance(0.6)) {
    old.data = {};
    old.state_files.files.clear();
  }
  if (old.data.last == nullptr && chance(0.5)) old.data.add(++last_write_, HistoryPosition{RunId::random(random()), 1});
  if (old.data.last != nullptr) old.keys_in.add(watched_[shard]);
  writes_ = true;
  run_for(Seconds(1));
  if (chance(0.3)) crash(old, false, Millis(20));
  run_for(Millis(100));
  wait_until(Seconds(10), "a replica takes over", [&] { return all_served(); });
  run_for(between(0, 1500));

  note("{} is emptied and added again", old.host);
  crash(old, false, Millis(20));
  old.disk.clear();
  old.data = {};
  old.keys_in = {};
  old.state_files.files.clear();
  run_for(Millis(30));
  Member* successor = serving(watched_[shard]);
  if (successor == nullptr) return fail("shard {} has lost its new primary", shard);
  for (const auto& member : members_) member->order(cluster::Forget{old_id});
  old.order(cluster::Meet{addresses_.ips[successor->host], Member::kPort, Member::kBusPort});
  wait_until(Seconds(5), "the new node joins", [&] { return !old.order(cluster::Replicate{successor->id}); });
  run_for(Seconds(1));
}

// All nodes restart with each other's addresses, while their names still lead to the old ones.
void World::shuffle_addresses() {
  note("all addresses change");
  for (const auto& member : members_) crash(*member, false, between(20, 300));
  std::ranges::rotate(addresses_.ips, addresses_.ips.begin() + 1 + static_cast<int64_t>(random().below(2)));
  writes_ = true;
  run_for(between(300, 3000));
  addresses_.update_names();
}

// A clean shutdown. Returns whether the member was a primary and has handed over.
bool World::stop(Member& member) {
  auto& ours = static_cast<OurMember&>(member);
  const bool was_primary = member.is_primary();
  note("{} shuts down", member.host);
  ours.leave();
  while (ours.core().leaving()) run_for(Millis(5));
  ours.shut_down();
  run_for(between(0, 5));
  return was_primary && !member.is_primary();
}

// The operator stops all nodes, gives each former primary a backup, and starts them again.
void World::restore_backups() {
  const std::vector<Member*> restored = current_primaries();
  std::vector<Data> backups;
  for (const Member* primary : restored) backups.push_back(primary->data);
  const auto acknowledged = acknowledged_;
  writes_ = true;
  run_for(between(50, 300));
  pause_writes();
  const uint64_t undone = last_write_;
  const Instant first_stop = now();
  for (Member* primary : restored) stop(*primary);
  for (const auto& member : members_) {
    if (member->up) stop(*member);
  }
  const bool empties_replicas = chance(0.5);
  for (const auto& member : members_) {
    if (empties_replicas) member->lose_data();
    member->restart_after(events(), between(20, 300), [this, &member] { start(*member); });
  }
  for (size_t shard = 0; shard < shape_.shards; ++shard) {
    restored[shard]->data = backups[shard];
    restored[shard]->origin = node::DataOrigin::planted;
  }
  const bool in_time = now() - first_stop < shape_.node_timeout;
  acknowledged_ = acknowledged;
  run_for(Seconds(2));
  wait_for_agreement();
  const Member* last = serving(watched_[shape_.shards - 1]);
  if (last == nullptr) return fail("the restored shard is not served");
  if (last->data.has(undone) && (in_time || !excuse("slow_restore"))) fail("the restore of a backup is undone");
}

// A node is given a backup long after it has handed over. That is just old data.
void World::plant_late_backup() {
  Member& old = *current_primaries()[random().below(shape_.shards)];
  const bool handed_over = stop(old);
  if (handed_over) {
    writes_ = true;
    run_for(shape_.node_timeout + between(0, 1000));
    age_files(old);
    old.origin = node::DataOrigin::planted;
  }
  start(old);
}

void World::check_acknowledged() {
  for (size_t shard = 0; shard < shape_.shards && !failed(); ++shard) {
    const Member* kept = serving(watched_[shard]);
    if (kept == nullptr) return fail("shard {} is not served", shard);
    std::vector<uint64_t> numbers;
    for (const Write* at = kept->data.last.get(); at != nullptr; at = at->before.get()) numbers.push_back(at->number);
    std::ranges::reverse(numbers);
    const auto is_lost = [&](uint64_t number) { return !std::ranges::binary_search(numbers, number); };
    if (const auto lost = std::ranges::count_if(acknowledged_[shard], is_lost); lost > 0) {
      fail("{} acknowledged writes of shard {} are lost", lost, shard);
    }
  }
}

}  // namespace holdfast::cluster_simulation
