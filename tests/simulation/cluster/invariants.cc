#include "tests/simulation/cluster/invariants.h"
#include "tests/simulation/kit/excuses.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <bit>
#include <cstring>

namespace holdfast::cluster_simulation {

using cluster::MessageType;

namespace {

constexpr size_t kSlotsAt = 80, kPrimaryAt = 2128;  // in a header

}  // namespace

void Invariants::saved(const NodeId& node, const cluster::Table& table) {
  Saved& saved = saved_[node];
  const cluster::Member& member = table.myself();
  saved.slots_before = saved.slots;
  saved.slots = member.slots;
  saved.current_epoch = table.current_epoch();
  saved.config_epoch = member.config_epoch;
  saved.last_vote = table.last_vote_epoch();
}

// All messages go through this, so it reads only what it needs, where the format has it.
void Invariants::sent(const NodeId& node, MessageType type, const std::string& bytes, const NodeId& to) {
  const auto number = [&](size_t at) {
    uint64_t value = 0;
    std::memcpy(&value, bytes.data() + at, sizeof value);
    return std::byteswap(value);
  };
  const uint64_t current_epoch = number(16), config_epoch = number(24);
  const Saved& saved = saved_[node];
  const std::string_view name = node.view().substr(0, 8);
  if (type == MessageType::vote) {
    voted(node, to, current_epoch);
    if (saved.last_vote < current_epoch) {
      fail_(fmt::format("{} voted in epoch {} before that was saved", name, current_epoch));
    }
  }
  if (type == MessageType::vote_request && saved.current_epoch < current_epoch) {
    fail_(fmt::format("{} asks for votes in epoch {} before that is saved", name, current_epoch));
  }
  const bool is_replica = bytes[kPrimaryAt] != '\0';
  if (is_replica) return;
  if (config_epoch > saved.config_epoch) {
    fail_(fmt::format("{} claims its slots under epoch {} before that is saved", name, config_epoch));
  }
  const auto slots = SlotSet::from_bytes(std::string_view(bytes).substr(kSlotsAt, SlotSet::kBytes));
  if (slots == saved.slots) return;
  slots.for_each([&](unsigned slot) {
    // What was composed before the save may still show what was lost by it.
    if (!saved.slots.has(slot) && !saved.slots_before.has(slot))
      fail_(fmt::format("{} claims slot {} before that is saved", name, slot));
  });
}

void Invariants::voted(const NodeId& voter, const NodeId& candidate, uint64_t epoch) {
  const auto [vote, first] = votes_.try_emplace({epoch, voter}, candidate);
  if (!first && vote->second != candidate) {
    fail_(fmt::format("{} voted twice in epoch {}", voter.view().substr(0, 8), epoch));
  }
}

void Invariants::elected(const NodeId& node, uint64_t epoch, bool ours) {
  size_t votes = 0;
  for (auto vote = votes_.lower_bound({epoch, NodeId()}); vote != votes_.end() && vote->first.first == epoch; ++vote) {
    votes += vote->second == node ? 1 : 0;
  }
  if (ours && votes <= voters_ / 2) fail_(fmt::format("epoch {} was won with {} votes of {}", epoch, votes, voters_));
  const auto [winner, first] = winners_.try_emplace(epoch, node);
  if (!first && winner->second != node) fail_(fmt::format("epoch {} has two winners", epoch));
}

void Invariants::serving(unsigned slot, const std::vector<std::string>& who, Instant now, Nanos grace) {
  if (who.size() < 2) {
    doubly_served_.erase(slot);
    return;
  }
  const Instant since = doubly_served_.try_emplace(slot, now).first->second;
  if (now - since <= grace && simulation::excuse("claim_in_flight")) return;
  fail_(fmt::format("slot {} is served by {}", slot, fmt::join(who, " and ")));
}

void Invariants::writes(size_t shard, size_t host, Instant primary_since, Instant now, Nanos grace, bool beside_redis) {
  Reign& reign = reigns_.try_emplace(shard, Reign{host, now, now}).first->second;
  if (reign.host != host) {
    const Nanos undone = reign.last_write - std::max(reign.first_write, primary_since);
    // By Redis's rules the higher epoch wins, however old its data is.
    if (undone > grace && !(beside_redis && simulation::excuse("mixed_cluster_undoes_writes")))
      fail_(fmt::format("{} undoes what {} has written for {} ms", host, reign.host, count_ms(undone)));
    reign = {host, now, now};
  }
  reign.last_write = now;
}

}  // namespace holdfast::cluster_simulation
