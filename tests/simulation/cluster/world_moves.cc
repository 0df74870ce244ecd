// Scripted histories in which a slot changes its owner, by a move or a failover, at an awkward moment.
#include <algorithm>
#include <array>

#include "tests/simulation/cluster/world.h"

namespace holdfast::cluster_simulation {

// Turns two spare replicas into a shard without slots, and returns its primary.
Member& World::add_empty_shard() {
  Member& primary = *members_[2 * shape_.shards];
  Member& replica = *members_[2 * shape_.shards + 1];
  if (const auto error = primary.order(cluster::Reset{})) fail(*error);
  primary.order(cluster::Meet{addresses_.ips[0], Member::kPort, Member::kBusPort});
  primary.replication.write(++last_write_);  // stands for the keys that are about to move
  wait_until(Seconds(5), "the new shard gets a replica",
             [&] { return !replica.order(cluster::Replicate{primary.id}); });
  run_for(Seconds(2));
  wait_for_agreement();
  return primary;
}

void World::open_move(uint16_t slot, Member& source, Member& target) {
  using cluster::SetSlot;
  if (const auto error = target.order(SetSlot{slot, SetSlot::To::importing, source.id})) fail(*error);
  if (const auto error = source.order(SetSlot{slot, SetSlot::To::migrating, target.id})) fail(*error);
}

// Only the target is told, as if the operator's other commands were still on their way.
void World::end_move(uint16_t slot, Member& target) {
  note("slot {} is given to {}", slot, target.host);
  if (const auto error = target.order(cluster::SetSlot{slot, cluster::SetSlot::To::node, target.id})) fail(*error);
}

// Returns whether the node acknowledges the last step of a move.
bool World::is_replicated(uint16_t slot, Member& primary) {
  bool acknowledged = false;
  moving_.insert(slot);
  once_replicated(slot, primary, [&] { acknowledged = moving_.erase(slot) > 0; });
  while (moving_.contains(slot)) run_for(Millis(5));
  return acknowledged;
}

// Returns whether the source then reports that the slot is empty.
bool World::move_keys(uint16_t slot, Member& source, Member& target) {
  source.keys_in.remove(slot);
  target.keys_in.add(slot);
  return is_replicated(slot, source);
}

void World::change_primary(const std::vector<Member*>& shard) {
  Member& primary = **std::ranges::find_if(shard, &Member::is_primary);
  Member& replica = **std::ranges::find_if_not(shard, &Member::is_primary);
  const uint64_t kind = random().below(4);
  if (kind == 0) {
    crash(primary, chance(0.5), 3 * shape_.node_timeout);
    run_for(3 * shape_.node_timeout - Millis(1));
    if (std::ranges::count_if(shard, &Member::is_primary) < 2) fail("no replica has replaced {}", primary.host);
  } else if (kind == 1) {
    crash(primary, chance(0.5), between(20, 2 * shape_.node_timeout.count()));
  } else if (kind == 2) {
    if (!stop(primary)) fail("{} has not handed over", primary.host);
    start(primary);
  } else {
    if (const auto error = replica.order(cluster::TakeOver{})) fail(*error);
    wait_until(Seconds(2), "the manual failover", [&] { return replica.is_primary(); });
  }
}

Outcome World::run_interrupted_move() {
  using cluster::SetSlot;
  warm_up();
  Member& target = shape_.replicas > 1 && chance(0.6) ? add_empty_shard() : *members_[1];
  Member& source = *members_[0];
  const std::array shards{shard_of(source), shard_of(target)};
  const auto slot = static_cast<uint16_t>(watched_[0] + 1);
  open_move(slot, source, target);
  const auto is_open = [&] {
    const auto is_alone = [](const auto& shard) { return std::ranges::count_if(shard, &Member::is_primary) == 1; };
    if (!std::ranges::all_of(shards, is_alone)) return false;
    const Member& from = **std::ranges::find_if(shards[0], &Member::is_primary);
    const Member& to = **std::ranges::find_if(shards[1], &Member::is_primary);
    return from.open_slots() == cluster::slot_states_text({.slots = {{slot, SetSlot::To::migrating, to.id}}}) &&
           to.open_slots() == cluster::slot_states_text({.slots = {{slot, SetSlot::To::importing, from.id}}});
  };
  for (int round = 0; round < 3 && !failed(); ++round) {
    run_for(Millis(500));
    change_primary(shards[random().below(2)]);
    run_for(Millis(100));
    wait_for_agreement();
    wait_until(Seconds(5), "the slot is open between the two primaries", is_open);
    wait_for_agreement();
  }
  return finish(outcome_);
}

Outcome World::run_forced_failover() {
  warm_up();
  Member& replica = *members_[shape_.shards];
  network().isolate(0);
  if (const auto error = replica.order(cluster::TakeOver{cluster::TakeOver::How::force})) fail(*error);
  forced_failovers_[replica.host] = now();
  run_for(2 * shape_.node_timeout);
  if (serving(watched_[0]) != &replica) fail("the replica has not taken over");
  network().heal();
  wait_for_agreement();
  return finish(outcome_);
}

Outcome World::run_failover_amid_moves() {
  warm_up();
  const auto slot = static_cast<uint16_t>(watched_[1] + 1);
  watched_.push_back(slot);
  network().isolate(0);
  for (size_t move = 0; move < 40 && !failed(); ++move) {
    Member &source = *members_[1 + move % 2], &target = *members_[2 - move % 2];
    open_move(slot, source, target);
    end_move(slot, target);
    run_for(Millis(50));
  }
  network().heal();
  wait_for_agreement();
  return finish(outcome_);
}

Outcome World::run_move_from_replaced_source() {
  warm_up();
  Member &source = *members_[0], &target = *members_[1], &replica = *members_[shape_.shards];
  const auto slot = static_cast<uint16_t>(watched_[0] + 1);
  watched_.push_back(slot);
  source.keys_in.add(slot);
  replica.lags = chance(0.5);
  open_move(slot, source, target);
  const bool is_open = is_replicated(slot, source);
  replica.lags = true;
  const bool is_empty = is_open && move_keys(slot, source, target);
  crash(source, false, 5 * shape_.node_timeout);
  wait_until(Seconds(2), "the replica takes over", [&] { return replica.serves(slot); });
  replica.lags = false;
  run_for(between(0, 500));
  network().cut_both_ways(replica.host, target.host);
  if (is_empty) end_move(slot, target);
  run_for(3 * shape_.node_timeout);
  network().heal();
  wait_for_agreement();
  return finish(outcome_);
}

Outcome World::run_move_to_replaced_target() {
  warm_up();
  Member &source = *members_[0], &target = *members_[1], &replica = *members_[shape_.shards + 1];
  const auto slot = static_cast<uint16_t>(watched_[0] + 1);
  watched_.push_back(slot);
  open_move(slot, source, target);
  if (!move_keys(slot, source, target)) fail("the keys do not move");
  // The source still hears of new epochs from the third shard, but nobody hears its claim and corrects it.
  for (const auto& member : members_) network().cut(source.host, member->host, member.get() != &source);
  for (const Member* member : {&target, &replica}) network().cut_both_ways(source.host, member->host);
  end_move(slot, target);
  imports_[slot] = &target;
  run_for(Millis(50));
  if (const auto error = replica.order(cluster::TakeOver{})) fail(*error);
  wait_until(Seconds(1), "the manual failover", [&] { return replica.is_primary(); });
  wait_until(Seconds(1), "the source takes a higher epoch",
             [&] { return !source.order(cluster::BumpEpoch{}) && source.config_epoch() > replica.config_epoch(); });
  network().heal();
  run_for(Seconds(1));
  wait_for_agreement();
  if (serving(slot) != &replica) fail("the successor does not serve the slot");
  return finish(outcome_);
}

Outcome World::run_move_in_shared_epoch() {
  using cluster::SetSlot;
  warm_up();
  Member &source = *members_[0], &target = *members_[1], &replica = *members_[shape_.shards + 1];
  const auto slot = static_cast<uint16_t>(watched_[0] + 1), other = static_cast<uint16_t>(watched_[2] + 1);
  watched_.push_back(slot);
  open_move(slot, source, target);
  open_move(other, *members_[2], target);  // keeps the target a primary when it has been replaced
  run_for(Millis(50));
  network().isolate(target.host);
  end_move(other, target);
  end_move(slot, target);
  if (const auto error = source.order(cluster::BumpEpoch{})) fail(*error);
  if (source.config_epoch() != target.config_epoch()) fail("the epochs differ");
  wait_until(Seconds(2), "the replica takes over", [&] { return replica.serves(watched_[1]); });
  for (Member* member : {&source, &replica}) member->order(SetSlot{.slot = slot, .to = SetSlot::To::stable});
  replica.order(SetSlot{.slot = other, .to = SetSlot::To::stable});
  network().heal();
  run_for(Seconds(3));
  wait_for_agreement();
  if (serving(slot) != &source)
    fail("the source has lost the slot, and what it has written since the move was called off");
  return finish(outcome_);
}

}  // namespace holdfast::cluster_simulation
