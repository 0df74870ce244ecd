#include "tests/simulation/strict/strict_world.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/quorum/majority.h"
#include "sentinel/core/rules/keeper_id.h"

namespace holdfast::simulation {

namespace {

constexpr Seconds kReturn{30};  // after the faults, a write must be acknowledged within this

std::string name_of(const HoldfastNode& node) { return node.name(); }

}  // namespace

StrictWorld::StrictWorld(uint64_t seed, bool traced, Mistake mistake)
    : NodeWorld(seed, traced), mistake_(mistake), shape_(draw_shape(random())) {
  build();
}

StrictWorld::StrictWorld(uint64_t seed, const Shape& shape, bool traced)
    : NodeWorld(seed, traced), mistake_(Mistake::none), shape_(shape) {
  build();
}

StrictWorld::~StrictWorld() = default;

StrictWorld::Shape StrictWorld::draw_shape(RandomSource& random) {
  Shape shape;
  const size_t nodes[] = {2, 3, 3, 3, 4, 5};
  shape.nodes = nodes[random.below(std::size(nodes))];
  shape.sentinels = random.chance(0.8) ? 3 : 5;
  shape.together = random.chance(0.6);
  shape.syncs_always = random.chance(0.3);
  shape.logs = shape.syncs_always || random.chance(0.8);
  shape.hasty = random.chance(0.5);
  shape.down_after = Millis(shape.hasty ? 200 + random.below(300) : 500 + random.below(1500));
  const Operations operations[] = {Operations::sentinels, Operations::sentinels, Operations::nodes,
                                   Operations::addresses, Operations::mode};
  if (random.chance(0.5)) shape.operations = operations[random.below(std::size(operations))];
  shape.fixed_ids = random.chance(0.5);
  return shape;
}

void StrictWorld::build() {
  const size_t hosts = shape_.together ? std::max(shape_.nodes, shape_.sentinels) : shape_.nodes + shape_.sentinels;
  network().set_hosts(hosts);
  for (size_t i = 0; i < shape_.nodes; ++i) {
    const Persistence aof = shape_.syncs_always ? Persistence::aof_always : Persistence::aof;
    HoldfastNode& node = add_node(shape_.logs ? aof : Persistence::none, node_fault_of(mistake_));
    node.config().strict = true;
    if (i != 0) node.disk().primary = nodes_[0]->address;
  }
  for (auto& node : nodes_) node->start();
  for (size_t i = 0; i < shape_.sentinels; ++i) {
    SentinelProcess& process = add_sentinel(shape_.together ? i : shape_.nodes + i);
    const std::string config = sentinel_template(i);
    events().after(between(0, 300), [&process, config] { process.boot(config); });
  }
  clients_write();
}

// --- What clients see.

void StrictWorld::clients_write() {
  for (auto& node : nodes_) {
    // A primary that has just been switched on gives no guarantee yet.
    if (!node->is_strict_member() || !node->role().strict().has_record() || !node->takes_writes()) continue;
    const bool changes_nothing = ++writes_ % 7 == 0 || now() < unchanged_until_;
    changes_nothing ? node->write_nothing(invariants_.newest_epoch_with_commits()) : node->write(writes_);
  }
  events().after(Millis(5 + static_cast<int64_t>(random().below(20))), [this] { clients_write(); });
}

void StrictWorld::acknowledged(HoldfastNode& node, const HoldfastNode::Write& write) {
  if (write.unchanged_in) return invariants_.confirms(node, write.entry.epoch, *write.unchanged_in);
  invariants_.acknowledges(node, write.index, write.entry);
  acknowledged_at_ = now();
  ++outcome_.acknowledged;
}

// --- What must hold.

void StrictWorld::turn_ended(HoldfastNode& node) {
  if (!node.is_strict_member()) return;
  invariants_.check_copy(node);
  const node::VoterList* voters = node.list();
  if (voters == nullptr) return;
  const Versions current{voters->record().version, voters->published().version};
  const Versions last = std::exchange(versions_[node.host], current);
  if (last.in_force != current.in_force) invariants_.in_force(voters->record());
  invariants_.commits(node, node.committed());
  if (last.published != current.published) invariants_.publishes(node);
}

void StrictWorld::voter_acknowledged(HoldfastNode& primary, const RunId& voter, int64_t offset) {
  if (primary.list() != nullptr && offset >= primary.list()->marker_end()) invariants_.counts(voter, primary, offset);
}

void StrictWorld::obeyed(HoldfastNode& node, const Words& command, const DataPosition& before) {
  const auto order = order_in(command);
  if (!order || node.is_stranger()) return;
  const auto* fence = std::get_if<node::FenceOrder>(&*order);
  if (fence != nullptr && node.role().strict().fenced() && node.role().strict().promised() == fence->epoch) {
    invariants_.fenced(node.copy(), fence->epoch, node.position());
    invariants_.reports(node);
    const auto& saved = node.saved_voter();
    if (saved && saved->copy.promise.copy == node.copy() && saved->copy.promise.promised < fence->epoch) {
      fail("{} forgets its promise of {} if it crashes now", name_of(node), fence->epoch);
    }
  }
  if (const auto* promotion = std::get_if<node::PromoteOrder>(&*order)) {
    begins(node, before, *promotion);
    versions_[node.host] = {promotion->record.version, promotion->record.version};
  }
}

void StrictWorld::begins(const HoldfastNode& primary, const DataPosition& position, const node::PromoteOrder& order) {
  note("{} begins epoch {} with {} entries", name_of(primary), order.epoch, primary.entries().size());
  ++outcome_.epochs;
  if (order.record.generation == order.epoch) ++outcome_.rebuilds;
  const bool is_newest_of_all = std::ranges::all_of(nodes_, [&](const auto& node) {
    if (node->is_stranger() || node.get() == &primary) return true;
    return node->is_strict_member() && (begins_with(primary.entries(), node->entries()) ||
                                        (node->position().epoch > 0 && node->position() <= position));
  });
  invariants_.begins(primary, position, order.record, order.at, is_newest_of_all);
  if (!std::exchange(stops_successor_, false) || !faulty_time_) return;
  events().after(between(0, 100), [this, &successor = node(primary.host)] {
    if (!faulty_time_) return;
    note("{} stands still, and the network heals", name_of(successor));
    successor.stalled_until = now() + Seconds(3);
    network().heal();
  });
}

void StrictWorld::check_positions() {
  std::map<DataPosition, const HoldfastNode*> seen;
  for (const auto& node : nodes_) {
    if (!node->is_strict_member() || node->position().epoch == 0) continue;
    const auto [other, added] = seen.try_emplace(node->position(), node.get());
    if (!added && other->second->entries() != node->entries()) {
      fail("{} and {} are both at {}, with different data", name_of(*node), name_of(*other->second),
           text_of(node->position()));
    }
  }
}

void StrictWorld::saved(SentinelProcess& process, const sentinel::PersistentState& state) {
  for (const auto& primary : state.primaries) {
    if (!primary.record) continue;
    invariants_.saved(process.core().run_id(), *primary.record);
    records_[process.index()] = *primary.record;
  }
}

// With its data in memory, a copy is gone after a crash. The voters that are left must be enough to begin an epoch, and one
// of them must have each acknowledged write.
bool StrictWorld::may_lose(const HoldfastNode& victim) const {
  const GroupRecord* newest = nullptr;
  for (const auto& [sentinel, record] : records_) {
    if (newest == nullptr || record.newer_than(*newest)) newest = &record;
  }
  if (newest == nullptr) return false;
  // One that is on its way may count alone at any moment, or never.
  const auto saved = std::ranges::count_if(records_, [&](const auto& entry) { return entry.second == *newest; });
  if (static_cast<size_t>(saved) < majority_of(newest->keepers.size())) return false;
  size_t left = 0;
  for (const auto& node : nodes_) {
    const bool counts = node->is_strict_member() && newest->has_voter(node->copy());
    if (counts && node.get() != &victim && node->position().epoch >= newest->epoch) ++left;
    if (node->up && node->list() != nullptr && node->list()->published() != *newest) return false;
  }
  // The group has adapted to the last loss.
  const size_t others = newest->voters.size() - (newest->has_voter(victim.copy()) ? 1 : 0);
  if (left < others) return false;
  return left >= std::max<size_t>(fences_needed(newest->voters.size()), newest->voters.size() > 1 ? 1 : 2);
}

// --- Faults.

void StrictWorld::crash(HoldfastNode& node, HoldfastNode::Crash how, bool silently, Nanos down_for) {
  if (!node.is_strict_member()) return;
  const bool keeps_vote = node.is_kept() || (how == HoldfastNode::Crash::killed && node.survives_kill());
  if (!keeps_vote && !may_lose(node)) return;
  has_lost_voter_ |= !keeps_vote;
  // During a slow read, a voter also acknowledges the writes that it has only received.
  const HoldfastNode* source = node.has_unapplied_stream() ? newest_primary() : nullptr;
  const Dataset before = (source != nullptr ? *source : node).entries();
  restart(node, how, silently, down_for);
  // The other voters may yet be cut off for longer than newest-data-timeout.
  if (!keeps_vote && node.disk().aof) invariants_.forfeits(before, node.disk().aof->entries());
}

void StrictWorld::restart(HoldfastNode& node, HoldfastNode::Crash how, bool silently, Nanos down_for) {
  note("{} {}{}", name_of(node), how == HoldfastNode::Crash::power ? "loses power" : "is killed",
       silently ? ", silently" : "");
  last_voter_ids_[node.host] = node.copy();
  crashed_ids_.insert(node.copy());
  node.crash(how, silently);
  node.restart_after(events(), down_for, [this, &node] { start(node); });
}

void StrictWorld::start(HoldfastNode& node) {
  node.start();
  if (const auto before = last_voter_ids_.extract(node.host); before && node.is_strict_member())
    invariants_.restarted(node, before.mapped());
}

// A node whose state file cannot be written may not know its last voter ID afterwards, and then needs an operator.
void StrictWorld::crash_with_own_files(HoldfastNode& node, HoldfastNode::Crash how, Nanos down_for) {
  const bool has_state_file = !node.disk().states.full && !node.disk().states.files.empty();
  if (!node.is_strict_member() || !has_state_file || now() < state_is_saved_at_[node.host]) return;
  node.finish_slow_read();  // Only writes that the node has applied can be declared lost.
  const Dataset before = node.entries();
  const bool is_kept = node.is_kept();
  restart(node, how, chance(0.3), down_for);
  if (!is_kept) invariants_.forfeits(before, node.disk().aof->entries());
}

// Some disks are behind. One node may stay away for longer than the others wait for it.
void StrictWorld::crash_together() {
  if (!shape_.logs || shape_.syncs_always || shape_.operations != Operations::none) return;
  for (auto& node : nodes_) {
    if (chance(0.6)) node->disk().busy_until = now() + Seconds(1);
    if (node->up && chance(0.2)) node->block_writes(between(50, 900));
  }
  run_for(between(0, 900));
  const bool is_power_cut = chance(0.7), hits_all = chance(0.5), one_is_late = chance(0.2);
  const size_t late = random().below(nodes_.size());
  for (auto& node : nodes_) {
    if (!hits_all && chance(0.3)) continue;
    const Nanos down_for = one_is_late && node->host == late ? between(15000, 30000) : between(10, 4000);
    crash_with_own_files(*node, is_power_cut ? HoldfastNode::Crash::power : HoldfastNode::Crash::killed, down_for);
    if (!is_power_cut || !shape_.together || node->host >= sentinels_.size() || !sentinels_[node->host]->up) continue;
    sentinels_[node->host]->crash();
    restart_later(*sentinels_[node->host], down_for);
  }
  if (one_is_late) run_for(between(0, 28000));
}

void StrictWorld::fill_disk(HoldfastNode& node) {
  if (!shape_.logs || node.is_stranger() || shape_.operations != Operations::none) return;
  note("the disk of {} is full", node.name());
  node.set_disk_full(true);
  events().after(between(100, 8000), [this, &node] {
    node.set_disk_full(false);
    state_is_saved_at_[node.host] = now() + Seconds(1);
  });
}

// The power may fail just before or just after a promotion, and the command then reaches the next process as well.
bool StrictWorld::commanded(HoldfastNode& node, size_t sentinel, const Words& command) {
  if (node.is_stranger()) fail("s{} reconfigures {}, a node of another group", sentinel, node.name());
  if (command[1] != "NO" || command.size() == 3 || !faulty_time_ || !node.is_kept()) return true;
  if (!chance(node.disk().aof->on_disk().offset < node.stream().offset() ? 0.6 : 0.3)) return true;
  events().after(Nanos(0), [this, &node] { crash(node, HoldfastNode::Crash::power, false, between(10, 300)); });
  node.late_order = command;
  return chance(0.5);
}

// It is up or comes back, and so offers to be a keeper again.
void StrictWorld::forget_keeper(const SentinelProcess& keeper) {
  // Two keepers must both report each record. They repeat a report on a new connection, and these lose it without ending.
  if (lossy_) return;
  const auto record = records_.find(keeper.index());
  const auto id =
      record == records_.end() ? std::nullopt : sentinel::keeper_id_in(record->second, keeper.core().run_id());
  if (!id) return;
  note("s{} is to be no keeper", keeper.index());
  for (auto& node : nodes_) {
    if (!node->is_running(now()) || node->list() == nullptr || node->list()->published().keepers.size() < 3) continue;
    Words order = record_news(node->list()->published(), *id);
    order.insert(order.end(), {"FORGET", id->str()});
    node->obey(order);
  }
}

HoldfastNode* StrictWorld::newest_primary() const {
  HoldfastNode* primary = nullptr;
  for (const auto& node : nodes_) {
    if (node->list() != nullptr && (primary == nullptr || node->position() > primary->position())) primary = node.get();
  }
  return primary;
}

// The first is back for the second failover, with more entries than the others and an older marker.
void StrictWorld::lose_two_primaries() {
  const HoldfastNode* primary = newest_primary();
  if (primary == nullptr) return;
  note("{} is cut off until it has a successor", name_of(*primary));
  network().isolate(primary->host);
  stops_successor_ = true;
  // Without a pending write, only asking the voters can show the primary that it has been replaced.
  if (chance(0.3)) unchanged_until_ = now() + 2 * shape_.down_after;
}

// A voter leaves the record while one sentinel does not see the primary, and then there is an election.
void StrictWorld::change_list_unseen(const SentinelProcess& blind, HoldfastNode& victim) {
  HoldfastNode* primary = newest_primary();
  if (primary == nullptr || primary == &victim) return;
  note("s{} is cut off from {}, which will stand still", blind.index(), name_of(*primary));
  network().cut_both_ways(blind.host, primary->host);
  crash(victim, HoldfastNode::Crash::killed, false, between(300, 1000));
  events().after(Millis(200), [this, primary] {
    if (faulty_time_) primary->stalled_until = now() + Seconds(3);
  });
}

// The successor is chosen for entries that it has not synced.
void StrictWorld::fail_over_on_busy_disks(SentinelProcess& leader) {
  note("no disk syncs, and s{} will be ordered to fail over", leader.index());
  for (auto& node : nodes_) node->disk().busy_until = now() + Millis(500);
  events().after(Millis(50), [this, &leader] {
    if (faulty_time_ && leader.up) leader.failover("g", {});
  });
}

void StrictWorld::one_fault() {
  HoldfastNode& node = *nodes_[random().below(nodes_.size())];
  SentinelProcess& sentinel = *sentinels_[random().below(sentinels_.size())];
  switch (random().below(20)) {
    case 19:
      for (auto& each : nodes_) {
        if (each->is_running(now()) && chance(0.7)) each->run_slow_read(between(50, 3000));
      }
      return;
    case 18:
      return fill_disk(node);
    case 17:
    case 16:
      return crash_together();
    case 15:
      note("a replication link is reset");
      return sockets().reset_any();
    case 14:
      return fail_over_on_busy_disks(sentinel);
    case 13:
      return change_list_unseen(sentinel, node);
    case 12:
      return lose_two_primaries();
    case 11:
      return forget_keeper(sentinel);
    case 10:
      if (node.up) node.measure_waits();
      node.disk().busy_until = now() + between(50, 6000);  // this may exceed sick-timeout
      return note("the disk of {} syncs nothing for {} ms", name_of(node), count_ms(node.disk().busy_until - now()));
    case 9:  // the whole site; what is on disk must suffice
      if (!std::ranges::all_of(nodes_, [](const auto& each) { return each->is_strict_member() && each->is_kept(); }))
        return;
      for (auto& each : nodes_) crash(*each, HoldfastNode::Crash::power, chance(0.2), between(10, 3000));
      return;
    case 0:
    case 1:
      return crash(node, chance(0.4) ? HoldfastNode::Crash::power : HoldfastNode::Crash::killed, chance(0.3),
                   between(10, chance(0.5) ? 500 : 8000));
    case 2:
      node.stalled_until = now() + between(50, 6000);
      return note("{} stands still for {} ms", name_of(node), count_ms(node.stalled_until - now()));
    case 3:
      if (!sentinel.up) return;
      note("s{} crashes", sentinel.index());
      sentinel.crash();
      return restart_later(sentinel, between(10, 4000));
    case 4:
    case 5:
      return partition(network().hosts());
    case 6:
      note("the network heals");
      return network().heal();
    case 7:
      slow_disks_ = !slow_disks_;
      return;
    default:
      if (!sentinel.up) return;
      note("s{} is ordered to fail over", sentinel.index());
      return void(sentinel.failover("g", {}));
  }
}

void StrictWorld::heal() {
  note("--- healing ---");
  faulty_time_ = slow_disks_ = false;
  unchanged_until_ = now();
  network().heal();
  network().set_profile(NetworkProfile{});
  for (auto& node : nodes_) {
    end_reuse(*node);
    node->set_disk_full(false);
    if (!node->up) start(*node);
    node->stalled_until = std::min(node->stalled_until, now());
  }
  for (auto& process : sentinels_) {
    process->stalled_until = std::min(process->stalled_until, now());
    if (!process->up) process->start();
  }
}

// --- Runs.

bool StrictWorld::wait_for_write(Nanos limit) {
  const Instant begin = now();
  while (!failed() && now() - begin < limit) {
    run_for(Millis(10));
    if (acknowledged_at_ > begin) return true;
  }
  return false;
}

bool StrictWorld::agreed(std::string* why) const {
  const HoldfastNode* primary = newest_primary();
  const auto no = [&](std::string text) {
    *why = std::move(text);
    return false;
  };
  if (primary == nullptr) return no("there is no primary");
  for (const auto& node : nodes_) {
    if (node.get() == primary) continue;
    if (!node->up || node->role().primary() != primary->address || !node->role().link_up()) {
      return no(fmt::format("{} does not follow {}", name_of(*node), name_of(*primary)));
    }
  }
  if (primary->list()->record().voters.size() != nodes_.size()) return no("not all copies count");
  for (const auto& process : sentinels_) {
    if (process->core().primary_address("g") != primary->address) {
      return no(fmt::format("s{} names another primary", process->index()));
    }
    if (const auto verdict = process->core().check_quorum("g"); !verdict) return no(verdict.error().text);
  }
  return true;
}

bool StrictWorld::wait_for_agreement(std::string* why) {
  for (int i = 1; i <= 600 && !failed(); ++i) {
    run_for(Millis(100));
    if (agreed(why)) return true;
    if (i % 100 == 0) introduce_forgotten_nodes();
  }
  return false;
}

StrictWorld::Outcome StrictWorld::run() {
  if (!wait_for_write(kReturn)) {
    fail("the mode was never switched on");
    return finish(outcome_);
  }
  run_for(between(1000, 4000));
  faulty_time_ = true;
  crash_on_save_ = chance(0.3) ? 0.02 : 0;
  lossy_ = chance(0.3);
  if (lossy_) network().set_profile({.slow = 0.05, .slow_by = Millis(300), .loss = 0.01, .duplicate = 0.02});
  const Instant end = now() + (shape_.hasty ? between(3000, 10000) : between(5000, 30000));
  while (now() < end && !failed()) {
    shape_.operations != Operations::none&& chance(0.35) ? one_operation() : one_fault();
    if (chance(0.2)) one_fault();
    run_for(shape_.hasty ? between(5, chance(0.8) ? 300 : 1500) : between(50, chance(0.5) ? 1000 : 5000));
    check_positions();
  }
  heal();
  const Instant healed = now();
  if (!wait_for_write(kReturn) && !(accept_loss() && wait_for_write(kReturn)))
    fail("no write is acknowledged after the healing");
  outcome_.slowest_return = outcome_.accepted_losses == 0 ? now() - healed : Nanos(0);
  std::string why;
  if (!wait_for_agreement(&why) && !(accept_loss() && wait_for_agreement(&why)) && !failed())
    fail("no agreement: " + why);
  if (shape_.operations == Operations::mode && !failed()) switch_off_and_on();
  check_positions();
  outcome_.recoveries = invariants_.recoveries();
  for (const auto& node : nodes_) {
    if (!failed() && node->list() != nullptr) invariants_.check_in_the_end(*node);
  }
  if (failed()) {
    for (const auto& node : nodes_) note("{}", node->summary());
    for (const auto& process : sentinels_) {
      if (!process->up) continue;
      const auto verdict = process->core().check_quorum("g");
      note("s{}: {}", process->index(), verdict ? *verdict : verdict.error().text);
    }
  }
  return finish(outcome_);
}

std::optional<Nanos> StrictWorld::time_one(Fault fault) {
  if (!wait_for_write(kReturn)) return std::nullopt;
  run_for(Seconds(5));
  HoldfastNode* primary = nullptr;
  for (auto& node : nodes_) {
    if (node->list() != nullptr) primary = node.get();
  }
  if (primary == nullptr) return std::nullopt;
  HoldfastNode& replica = *nodes_[primary == nodes_[0].get() ? 1 : 0];
  const Instant begin = now();
  switch (fault) {
    case Fault::kill_primary:
      crash(*primary, HoldfastNode::Crash::killed, false, Seconds(60));
      break;
    case Fault::cut_primary_off:
      network().isolate(primary->host);
      break;
    case Fault::kill_replica:
      crash(replica, HoldfastNode::Crash::killed, false, Seconds(60));
      break;
    case Fault::planned:
      sentinels_[0]->failover("g", {});
      break;
    case Fault::kill_all:
    case Fault::cut_all_power:
      for (auto& node : nodes_) {
        crash_with_own_files(*node, fault == Fault::kill_all ? HoldfastNode::Crash::killed : HoldfastNode::Crash::power,
                             Seconds(1));
      }
      break;
    case Fault::fill_disk:
      primary->set_disk_full(true);
      break;
  }
  // The longest pause between two acknowledged writes since then.
  Nanos longest{0};
  Instant last = begin;
  while (now() - begin < Seconds(8)) {
    run_for(Millis(1));
    if (acknowledged_at_ > last) {
      longest = std::max(longest, acknowledged_at_ - last);
      last = acknowledged_at_;
    }
  }
  longest = std::max(longest, now() - last);
  if (failed()) return std::nullopt;
  return longest;
}

// --- Surroundings.

void StrictWorld::replying(Server& server, SentinelProcess& /*client*/, const std::vector<sentinel::Reply>& replies) {
  const std::vector<sentinel::Reply>& vote = replies.front().elements;
  if (!server.is_sentinel || vote.size() != 5) return;
  if (const auto record = parse_group_record(vote[3].text)) invariants_.tells(*RunId::parse(vote[4].text), *record);
}

bool StrictWorld::crashes_now(SentinelProcess& process) {
  if (!faulty_time_ || crash_on_save_ == 0 || !chance(crash_on_save_)) return false;
  note("s{} crashes at a save", process.index());
  process.crash();
  restart_later(process, between(1, 3000));
  return true;
}

}  // namespace holdfast::simulation
