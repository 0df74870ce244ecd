// FAILOVER among simulated nodes, message by message; and the history that drives it hard.
#include <fmt/format.h>

#include <algorithm>

#include "common/base/ip_address.h"
#include "tests/simulation/sentinel/world.h"

namespace holdfast::simulation {

namespace {

using sentinel::Reply;
using Phase = HandingOver::Phase;

constexpr Millis kAskAgain{200};
constexpr Millis kTakeoverPatience{3000};  // what cannot be reached, and was not asked, is given up
constexpr Millis kQuiet{60000};

}  // namespace

void World::hand_over(DataNode& node, const ClientLink& client, const sentinel::SendRequest& send) {
  const Endpoint target = in_one_spelling(send.request.target);
  const auto answer = [&](Reply value) { reply(node, client, send.id, {std::move(value)}); };
  if (node.handing_over.phase != Phase::none) return answer(Reply::error("ERR FAILOVER already in progress."));
  if (!node.is_primary) return answer(Reply::error("ERR FAILOVER is not valid when server is a replica."));
  const auto is_meant = [&](const Endpoint& replica) { return DataNode::as_called(replica) == send.request.target; };
  if (std::ranges::none_of(node.replicas_seen, is_meant)) {
    return answer(Reply::error("ERR FAILOVER target HOST and PORT is not a replica."));
  }
  note("{} is told by s{} to hand over to {}", node.address.host, client.sentinel, target.host);
  const uint64_t number = node.handing_over.number + 1;
  node.handing_over = {
      .phase = Phase::waiting, .number = number, .target = target, .give_up_at = now() + send.request.time_limit};
  answer(Reply::status("OK"));
  wait_for_sync(node, number);
}

// Asks the target whether it has everything: its answer comes when it has.
void World::wait_for_sync(DataNode& node, uint64_t number) {
  HandingOver& handing = node.handing_over;
  if (!node.up || handing.number != number || handing.phase != Phase::waiting) return;
  if (now() >= handing.give_up_at) {
    note("{} gives its failover up", node.address.host);
    handing.phase = Phase::none;
    return;
  }
  auto& target = static_cast<DataNode&>(*process_at(handing.target));
  network().send(node.host, target.host, [this, &node, &target, number] {
    target.execute(events(), target.incarnation, [this, &node, &target, number] {
      if (target.is_primary || target.follows != node.address || !target.link_up) return;
      target.sync_from(node, now());
      network().send(target.host, node.host, [this, &node, number] {
        node.execute(events(), node.incarnation, [this, &node, number] {
          HandingOver& mine = node.handing_over;
          if (mine.number != number || mine.phase != Phase::waiting) return;
          mine.phase = Phase::asking;
          mine.give_up_at = now() + kTakeoverPatience;
          node.is_primary = false;
          node.follows = mine.target;
          node.link_up = false;
          node.link_down_since = now();
          ask_to_take_over(node, number);
        });
      });
    });
  });
  events().after(std::min<Nanos>(kAskAgain, std::max<Nanos>(handing.give_up_at - now(), Millis(1))),
                 [this, &node, number] { wait_for_sync(node, number); });
}

void World::ask_to_take_over(DataNode& node, uint64_t number) {
  HandingOver& handing = node.handing_over;
  if (!node.up || handing.number != number || handing.phase != Phase::asking) return;
  auto& target = static_cast<DataNode&>(*process_at(handing.target));
  if (target.up && network().connected(node.host, target.host)) {
    ++handing.asked;
    network().send(node.host, target.host, [this, &node, &target, number] {
      target.execute(events(), target.incarnation, [this, &node, &target, number] {
        const bool accepted =
            !target.is_primary && target.follows == node.address && target.handing_over.phase == Phase::none;
        if (accepted) {
          note("{} takes over", target.address.host);
          target.begin_history(random(), now());
          target.is_primary = true;
          target.link_up = false;
        }
        network().send(target.host, node.host, [this, &node, number, accepted] {
          node.execute(events(), node.incarnation,
                       [this, &node, number, accepted] { taken_over(node, number, accepted); });
        });
      });
    });
  } else if (handing.asked == 0 && now() >= handing.give_up_at) {
    taken_over(node, number, false);
  }
  events().after(kAskAgain, [this, &node, number] { ask_to_take_over(node, number); });
}

void World::taken_over(DataNode& node, uint64_t number, bool accepted) {
  HandingOver& handing = node.handing_over;
  if (handing.number != number || handing.phase != Phase::asking) return;
  handing.phase = Phase::none;
  if (accepted || handing.asked > 1) return;  // an earlier request was heard
  note("{} is refused, and the primary again", node.address.host);
  node.begin_history(random(), now());
  node.is_primary = true;
}

void World::keep_role(DataNode& node, const ClientLink& client, const sentinel::SendRequest& send) {
  HandingOver& handing = node.handing_over;
  if (handing.phase == Phase::none) return reply(node, client, send.id, {Reply::error("ERR No failover in progress.")});
  note("{} is told by s{} to keep its role", node.address.host, client.sentinel);
  if (handing.phase == Phase::asking) {
    node.begin_history(random(), now());
    node.is_primary = true;
  }
  handing.phase = Phase::none;
  reply(node, client, send.id, {Reply::status("OK")});
}

// A client for each sentinel: it writes to the node that this sentinel names, if that takes writes. That must be the same
// one for all while no node fails.
void World::tick_clients() {
  DataNode* writable = nullptr;
  for (const auto& process : sentinels_) {
    if (!process->up) continue;
    const auto named = process->core().primary_address("g0");
    auto& node = static_cast<DataNode&>(*process_at(named.value()));
    if (!node.takes_writes() || &node == writable) continue;
    if (writable != nullptr && write_period_ == Millis(3)) {
      fail("two primaries take clients' writes: {} and {}", writable->address.host, node.address.host);
    }
    writable = &node;
    acknowledged_.push_back(acknowledged_.size() + 1);
    node.log.push_back(acknowledged_.back());
  }
}

Outcome World::run_planned() {
  warm_up();
  counts_writes_ = true;
  faulty_time_ = true;
  NetworkProfile profile;
  if (chance(0.5)) {
    profile.slow = 0.3;
    profile.slow_by = between(1, 30);
  }
  network().set_profile(profile);
  crash_on_save_ = chance(0.5) ? 0.3 : 0;
  const uint64_t before = outcome_.switches;
  for (int round = 0; round < 8 && !failed(); ++round) {
    SentinelProcess& leader = random_sentinel();
    if (leader.up) {
      note("s{} is ordered to fail over", leader.index());
      leader.failover("g0", {.coordinated = true});
    }
    // One sentinel at a time is lost: a majority must not come to think that the primary is dead.
    SentinelProcess& victim = chance(0.7) ? leader : random_sentinel();
    const uint64_t kind = random().below(4);
    run_for(Micros(random().below(chance(0.5) ? 10000 : 100000)));
    if (kind == 0 && victim.up) {
      note("s{} crashes", victim.index());
      victim.crash();
      restart_later(victim, between(1, 2000));
    } else if (kind == 1) {
      const size_t other = random().below(network().hosts());
      note("s{} and host {} are cut off", victim.index(), other);
      network().cut_both_ways(victim.host, other);
    } else if (kind == 2) {
      note("s{} is cut off", victim.index());
      network().isolate(victim.host);
    }
    run_for(between(0, 4000));
    network().heal();
    run_for(between(0, 4000));
  }
  heal();
  const Instant healed_at = now();
  std::string why;
  while (!failed() && !agreed(&why)) {
    if (now() - healed_at > kQuiet) fail("no agreement after the healing: " + why);
    run_for(Millis(250));
  }
  outcome_.switches -= before;
  if (failed()) return finish(outcome_);
  counts_writes_ = false;
  run_for(Millis(200));
  const auto& kept = static_cast<DataNode&>(*process_at(*sentinels_[0]->core().primary_address("g0"))).log;
  for (const uint64_t number : acknowledged_) {
    if (!std::binary_search(kept.begin(), kept.end(), number)) {
      fail("acknowledged write {} of {} is lost", number, acknowledged_.size());
      break;
    }
  }
  return finish(outcome_);
}

}  // namespace holdfast::simulation
