#include "node/cluster/core/successors.h"

#include <algorithm>

namespace holdfast::cluster {

void note_promotion(Shared& s, const Member& member, const Header& header) {
  Peer& peer = s.peers.at(member.id);
  const Member* before = peer.followed ? s.table.find(*peer.followed) : nullptr;
  // CLUSTER RESET also turns a replica into a primary without slots, but not into one that takes replicas.
  const bool takes_replicas = (header.node_flags & node_flag::kTakesReplicas) != 0;
  peer.took_over = before != nullptr && before->slot_count == 0 && takes_replicas;
  if (!takes_replicas && header.slots.empty()) note_new_shard(s, member.id);
}

void note_new_shard(Shared& s, const NodeId& member) {
  for (auto& [id, peer] : s.peers) {
    if (peer.followed == member && !peer.member->is_replica()) peer.followed.reset();
  }
}

void note_lost_slots(Shared& s, const Member& head, const Member& claimant, const SlotSet& lost) {
  Peer& peer = s.peers.at(claimant.id);
  if (peer.followed != head.id) return;
  lost.for_each([&](unsigned slot) {
    const NodeId* target = s.table.migrating_to(slot);
    peer.took_over |= target == nullptr || *target != claimant.id;
  });
}

void note_replacement(Shared& s, const NodeId& replaced, const NodeId& successor, uint64_t epoch,
                      const SlotSet& slots) {
  const auto peer = s.peers.find(replaced);
  if (peer != s.peers.end() && !slots.empty()) peer->second.replacement = {successor, epoch, slots};
}

// The successor may have moved a slot to a node whose new epoch is not known here yet. The replaced primary would outrank
// that node, and hand the slot to its successor again, which no longer has the keys.
SlotSet outdated_claims(const Step& step, const Member& claimant, uint64_t epoch) {
  const std::optional<Replacement>& replacement = step.s.peers.at(claimant.id).replacement;
  const bool applies = replacement && epoch <= replacement->epoch && step.now < replacement->until &&
                       step.s.table.find(replacement->successor) != nullptr;
  return applies ? replacement->slots : SlotSet();
}

// Only the node that has such a slot now claims it, so every primary must have replied. A successor cannot have moved a
// slot that this node imported without being heard.
bool doubts_remaining_slots(Shared& s) {
  std::optional<Instant>& replaced_at = s.health.replaced_at;
  if (!replaced_at) return false;
  const Member& me = s.table.myself();
  const auto may_have_them = [&](const auto& entry) {
    const Peer& peer = entry.second;
    return !peer.member->is_replica() && peer.followed != me.id && peer.confirmed < replaced_at &&
           (peer.member->slot_count > 0 || !peer.replacement);
  };
  const SlotSet remaining = s.imports ? me.slots - s.imports->slots : me.slots;
  if (remaining.empty() || std::ranges::none_of(s.peers, may_have_them)) replaced_at.reset();
  return replaced_at.has_value();
}

void forget_successors(Shared& s, const NodeId& replaced) {
  for (auto& [id, peer] : s.peers) {
    if (peer.took_over && peer.followed == replaced) peer.took_over = false;
  }
}

const Member* successor_of(const Shared& s, const Member& replaced) {
  if (replaced.slot_count > 0) return nullptr;
  const Member* successor = nullptr;
  for (const auto& [id, peer] : s.peers) {
    if (!peer.took_over || peer.followed != replaced.id || peer.member->is_replica()) continue;
    if (peer.member->config_epoch >= (successor != nullptr ? *successor : replaced).config_epoch) {
      successor = peer.member;
    }
  }
  return successor;
}

const Member* new_head(Shared& s) {
  const Member* head = s.head();
  if (head == nullptr || head->slot_count > 0) return nullptr;
  if (const Member* successor = successor_of(s, *head)) return successor;
  // Two replicas of a primary without slots have been promoted, and no slot decides between them.
  const Member* predecessor = s.predecessor ? s.table.find(s.predecessor->id) : nullptr;
  const Member* rival = predecessor == nullptr ? nullptr : successor_of(s, *predecessor);
  return rival != nullptr && rival->config_epoch > head->config_epoch ? rival : nullptr;
}

}  // namespace holdfast::cluster
