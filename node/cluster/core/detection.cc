#include "node/cluster/core/detection.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/quorum/majority.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

// Returns when a member that owes an answer becomes suspect.
Instant suspect_at(const Shared& s, const Peer& peer) {
  // A member that only pauses may have run until the first PING that it has not answered. A dead one need not be waited for.
  const Instant owed = *peer.owes_since - (peer.refused ? s.watch_interval() : Nanos(0));
  // A member that pings it more often has already waited for the whole timeout.
  return std::max(peer.heard + s.timeout(), owed + (peer.accused ? s.timeout() / 3 : s.timeout()));
}

// What we know is out with the next PING, and the answers bring what others know.
void ask_around(Step& step, const Member& suspect) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  const bool mine = me.is_replica() && me.primary == suspect.id;
  for (auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (!member.is_replica() || (mine && member.primary == me.primary)) peer.ping_now = true;
  }
}

void suspect(Step& step, Member& member) {
  step.notify(Level::notice, fmt::format("{} does not respond", shown(member)));
  step.s.edit.set_flag(member, node_flag::kSuspected, true);
  ask_around(step, member);
  step.look_again();
}

void mark_failed(Step& step, Member& member, Peer& peer) {
  step.s.edit.set_flag(member, node_flag::kSuspected, false);
  step.s.edit.set_flag(member, node_flag::kFailed, true);
  peer.failed_since = step.now;
  step.save_soon();
  step.look_again();
}

// A majority of the voters says so, this node included.
void judge(Step& step, Member& member, Peer& peer) {
  Shared& s = step.s;
  std::erase_if(peer.reports, [&](const auto& report) { return report.second + 2 * s.timeout() <= step.now; });
  size_t against = s.is_voter(s.table.myself()) ? 1 : 0;
  for (const auto& [id, at] : peer.reports) {
    const Member* reporter = s.table.find(id);
    if (reporter != nullptr && s.is_voter(*reporter)) ++against;
  }
  if (against < majority_of(s.voters())) return;
  step.notify(Level::warning, fmt::format("{} has failed: {} primaries cannot reach it", shown(member), against));
  mark_failed(step, member, peer);
  step.tell_all(MessageType::fail, FailNews{member.id});
}

}  // namespace

void detect_failures(Step& step) {
  Shared& s = step.s;
  for (auto& [id, peer] : s.peers) {
    Member& member = *peer.member;
    if (member.has(node_flag::kHandshake | node_flag::kFailed)) continue;
    if (!member.has(node_flag::kSuspected)) {
      if (!peer.owes_since) continue;
      const bool crashed = s.options.fast_failover && peer.refused;
      if (!crashed && !step.due(suspect_at(s, peer))) continue;
      suspect(step, member);
    }
    judge(step, member, peer);
  }
}

void hear_report(Step& step, const Member& reporter, const Member& about, bool down) {
  const auto peer = step.s.peers.find(about.id);
  if (peer == step.s.peers.end()) return;
  if (down && peer->second.owes_since) peer->second.accused = true;
  if (reporter.is_replica()) return;
  if (down) {
    peer->second.reports[reporter.id] = step.now;
  } else {
    peer->second.reports.erase(reporter.id);
  }
}

void hear_failure(Step& step, const NodeId& failed) {
  Shared& s = step.s;
  if (failed == s.table.myself().id) {
    // Whoever believes it may vote for a replica at once.
    if (s.living_replicas(failed) == 0) return;
    s.health.doubted_until = step.now + s.timeout();
    return step.save_soon();
  }
  Member* member = s.edit.find(failed);
  if (member == nullptr || member->has(node_flag::kFailed | node_flag::kHandshake)) return;
  step.notify(Level::notice, fmt::format("{} has failed, according to another node", shown(*member)));
  mark_failed(step, *member, s.peers.at(failed));
}

void hear_readiness(Step& step, Peer& peer, const Header& header, bool its_link) {
  if ((header.node_flags & kUnready) == 0) {
    peer.unready = false;
    peer.ready_at = step.now;
  } else if (its_link || header.primary) {
    // A primary's lease rests on its PINGs, so a late PONG on the other link must not make it replaceable again.
    peer.unready = true;
  }
  if (!header.state_ok) {
    peer.ok_since.reset();
  } else if (!peer.ok_since) {
    peer.ok_since = step.now;
  }
}

void hear_answer(Step& step, Member& member, Peer& peer) {
  Shared& s = step.s;
  peer.answered();
  peer.refused = false;
  member.pong_received = step.around.wall;
  member.ping_sent = WallTime();
  s.edit.set_flag(member, node_flag::kSuspected, false);
  if (!member.has(node_flag::kFailed)) return;
  step.notify(Level::notice, fmt::format("{} is back", shown(member)));
  s.edit.set_flag(member, node_flag::kFailed, false);
  peer.failed_since.reset();
  step.save_soon();
  step.look_again();
}

}  // namespace holdfast::cluster
