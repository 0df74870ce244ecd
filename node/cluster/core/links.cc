#include "node/cluster/core/links.h"

#include <algorithm>

namespace holdfast::cluster {

namespace {

constexpr Nanos kBetweenAttempts = Millis(100);
constexpr Nanos kShortestAttempt = Millis(100);
constexpr Nanos kLongestAttempt = Seconds(2);
constexpr size_t kMaxUnanswered = 8;

void reconnect(Step& step, const Member& member, Peer& peer) {
  step.disconnect(peer);
  step.connect(member, peer);
}

}  // namespace

void watch_links(Step& step) {
  Shared& s = step.s;
  const Nanos timeout = s.timeout();
  const Nanos attempt = std::clamp<Nanos>(timeout / 2, kShortestAttempt, kLongestAttempt);
  for (auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (member.has(node_flag::kNoAddress) && !member.former) continue;
    if (peer.link == 0) {
      if (!step.due(peer.link_since + (member.former ? attempt : kBetweenAttempts))) continue;
      step.connect(member, peer);
    }
    if (!peer.up) {
      if (step.due(peer.link_since + attempt)) reconnect(step, member, peer);
      continue;
    }
    const bool wanted = peer.ping_now || step.due(peer.pinged + s.ping_interval(member));
    if (wanted && peer.pings.size() < kMaxUnanswered) step.ping(peer);
    if (peer.pings.empty()) continue;
    // The network may have lost it without a word, or the member an answer. What it owes stays as it is.
    const Instant silent = std::max(peer.pings.front(), peer.heard) + timeout / 2;
    const Instant unanswered = peer.pings.front() + 2 * timeout;
    if (step.due(std::max(std::min(silent, unanswered), peer.link_since + timeout))) reconnect(step, member, peer);
  }
}

}  // namespace holdfast::cluster
