#include "node/cluster/core/links.h"

#include <algorithm>
#include <functional>
#include <string_view>

namespace holdfast::cluster {

namespace {

constexpr Nanos kBetweenAttempts = Millis(100);
constexpr Nanos kShortestAttempt = Millis(100);
constexpr Nanos kLongestAttempt = Seconds(2);
constexpr size_t kMaxUnanswered = 8;
constexpr Nanos kLongestBriskInterval = Seconds(1);

const Peer* watched_peer(const Shared& s) {
  const Member& me = s.myself();
  if (me.is_replica()) {
    const auto primary = me.primary ? s.peers.find(*me.primary) : s.peers.end();
    return primary == s.peers.end() ? nullptr : &primary->second;
  }
  const Peer* first = nullptr;
  for (const auto& [id, peer] : s.peers) {
    if (!s.is_voter(*peer.member) || peer.member->has(node_flag::kFailed)) continue;
    if (id > me.id) return &peer;
    if (first == nullptr) first = &peer;
  }
  return first;
}

// Returns whether this node waits for answers. If the watched member is late, this node itself may be isolated.
bool is_uneasy(Step& step, const Peer* watched) {
  const Shared& s = step.s;
  if (!s.health.in_place || s.health.resumed_at || s.imports || !s.postponed.empty()) return true;
  return watched != nullptr && watched->owes_since && !s.is_down(*watched->member) &&
         step.due(*watched->owes_since + s.watch_interval());
}

// Each pair of members has its own phase, so that the answers on which a primary's lease rests are not all old at once.
Instant next_idle_ping(const Shared& s, const Peer& peer) {
  const Member &me = s.myself(), &member = *peer.member;
  const bool close = (s.is_replaceable() && (s.is_voter(member) || s.may_be_elected(peer))) || member.primary == me.id;
  const Nanos period = close ? s.timeout() / 2 : s.timeout();
  const std::hash<std::string_view> hash;
  const uint64_t phase = (hash(member.id.view()) + 3 * hash(me.id.view())) / 2;
  const uint64_t position = phase + static_cast<uint64_t>(peer.pinged.time_since_epoch().count());
  return peer.pinged + period - Nanos(static_cast<int64_t>(position % static_cast<uint64_t>(period.count())));
}

// Redis announces neither that it has become a replica nor that it has data, and CLUSTER SLOTS needs both to list it.
bool may_have_news(const Shared& s, const Peer& peer) {
  const Member& member = *peer.member;
  return (peer.role_in_doubt || (member.is_replica() && member.offset == 0)) && !s.is_down(member);
}

Instant next_ping(const Shared& s, const Peer& peer, bool watched, bool uneasy) {
  if (watched) return peer.pinged + s.watch_interval();
  // Siblings compare their offsets in an election.
  const bool sibling = s.myself().primary && peer.member->primary == s.myself().primary;
  if (!uneasy && !sibling && !may_have_news(s, peer) && peer.told == s.news()) return next_idle_ping(s, peer);
  return peer.pinged + std::min(s.timeout() / 3, kLongestBriskInterval);
}

void reconnect(Step& step, const Member& member, Peer& peer) {
  step.disconnect(peer);
  step.connect(member, peer);
}

}  // namespace

void watch_links(Step& step) {
  Shared& s = step.s;
  const Nanos timeout = s.timeout();
  const Nanos attempt = std::clamp<Nanos>(timeout / 2, kShortestAttempt, kLongestAttempt);
  const Peer* watched = watched_peer(s);
  const bool uneasy = is_uneasy(step, watched);
  for (auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (member.has(node_flag::kNoAddress) && !member.former) continue;
    if (peer.link == 0) {
      if (!step.due(peer.link_since + (member.former ? attempt : kBetweenAttempts))) continue;
      step.connect(member, peer);
    }
    if (!peer.up) {
      if (!step.due(peer.link_since + attempt)) continue;
      peer.refused = false;  // The process may have restarted behind a partition.
      reconnect(step, member, peer);
      continue;
    }
    const bool wanted = peer.ping_now || step.due(next_ping(s, peer, &peer == watched, uneasy));
    if (wanted && peer.pings.size() < kMaxUnanswered) {
      step.ping(peer);
      step.due(next_ping(s, peer, &peer == watched, uneasy));
    }
    if (peer.pings.empty()) continue;
    // The network may have lost it without a word, or the member an answer. What it owes stays as it is.
    const Instant silent = std::max(peer.pings.front(), peer.heard) + timeout / 2;
    const Instant unanswered = peer.pings.front() + 2 * timeout;
    if (step.due(std::max(std::min(silent, unanswered), peer.link_since + timeout))) reconnect(step, member, peer);
  }
}

}  // namespace holdfast::cluster
