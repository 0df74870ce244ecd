#include "node/metrics/cluster_facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace holdfast::node {
namespace {

using cluster::Member;
using Health = ClusterFacts::Health;

Health health_of(const Member& member) {
  if (member.has(cluster::node_flag::kFailed)) return Health::failed;
  return member.has(cluster::node_flag::kSuspected) ? Health::suspected : Health::up;
}

Endpoint endpoint_of(const Member& member) {
  return {member.hostname.empty() ? member.address.ip : member.hostname, member.address.port};
}

std::string ranges_text(const cluster::SlotSet& slots) {
  std::string text;
  slots.for_each_range([&](unsigned first, unsigned last) {
    if (!text.empty()) text += ", ";
    text += first == last ? fmt::format("{}", first) : fmt::format("{}-{}", first, last);
  });
  return text;
}

// The replica with the most data stands first; of equal ones the one with the lower id, which is the first here. One at
// offset 0 has no data yet, unless there was never any.
void mark_next(std::vector<ClusterFacts::Replica>& replicas, const std::vector<const Member*>& members, bool any_data) {
  size_t best = members.size();
  for (size_t i = 0; i < members.size(); ++i) {
    const Member& member = *members[i];
    if (health_of(member) == Health::failed || member.has(cluster::node_flag::kNoFailover)) continue;
    if (any_data && member.offset == 0) continue;
    if (best == members.size() || member.offset > members[best]->offset) best = i;
  }
  if (best < replicas.size()) replicas[best].next = true;
}

}  // namespace

ClusterFacts cluster_facts(const cluster::Table& table) {
  ClusterFacts facts;
  facts.ok = table.ok();
  std::map<cluster::NodeId, std::vector<const Member*>> replicas;
  for (const auto& [id, member] : table.members()) {
    if (member.is_replica() && member.primary) replicas[*member.primary].push_back(&member);
  }
  std::vector<std::pair<unsigned, ClusterFacts::Shard>> shards;
  size_t owned = 0;
  for (const auto& [id, member] : table.members()) {
    if (member.is_replica() || member.has(cluster::node_flag::kHandshake)) continue;
    if (member.slot_count == 0) {
      ++facts.slotless;
      continue;
    }
    owned += member.slot_count;
    ClusterFacts::Shard shard{.primary = endpoint_of(member), .health = health_of(member)};
    shard.of_this_node = &member == &table.myself() || table.myself().primary == id;
    shard.slots = ranges_text(member.slots);
    shard.slot_count = member.slot_count;
    for (const Member* replica : replicas[id]) {
      // The members of other shards report their offsets seconds apart, and the difference would pass for a lag.
      const int64_t behind =
          shard.of_this_node ? std::max<int64_t>(0, member.offset - replica->offset) : replica->behind;
      shard.replicas.push_back({endpoint_of(*replica), health_of(*replica), static_cast<uint64_t>(behind)});
    }
    mark_next(shard.replicas, replicas[id], member.offset > 0);
    shards.emplace_back(member.slots.next(0), std::move(shard));
  }
  facts.unowned_slots = cluster::kSlots - owned;
  std::ranges::sort(shards, {}, [](const auto& shard) { return shard.first; });
  for (auto& [first, shard] : shards) facts.shards.push_back(std::move(shard));
  return facts;
}

}  // namespace holdfast::node
