// The part of SiteMachine that turns the state of all site links into reports, pruning and relaying.
#include <algorithm>
#include <utility>

#include "node/sites/site_machine.h"

namespace holdfast::node::sites {

void SiteMachine::poll_rounds() {
  const uint64_t abilities =
      kReportsVersion2 | (site_.options.protocol_version >= kFirstVersionWithFlushes ? kReportsFlushes : 0);
  site_.rounds.poll(abilities, site_.state.has_unapplied_flush());
  for (Peer& peer : peers_) {
    if (peer.link && peer.link->pair.version < site_.state.oldest_protocol())
      peer.close_link("the peer runs 0.6.0; upgrade it");
  }
}

void SiteMachine::poll_pruner() {
  HybridTime confirmed = kLargestCount;
  for (const Peer& peer : peers_) {
    if (peer.link && peer.link->exchange && peer.link->exchange->is_in_circle())
      confirmed = std::min(confirmed, peer.link->exchange->confirmed());
  }
  const auto [members, present] = count_members([](const Exchange& each) { return each.is_in_circle(); });
  pruner_.poll({.member_is_absent = present < members && !handshake_.syncing(), .confirmed = confirmed});
}

std::pair<size_t, size_t> SiteMachine::count_members(bool (*holds)(const Exchange&)) const {
  size_t members = 0, found = 0;
  for (const auto& [name, report] : site_.state.reports) {
    if (name == site_.state.name || report.standing.forgotten) continue;
    ++members;
    const auto peer = std::ranges::find(peers_, name, &Peer::name);
    found += peer != peers_.end() && peer->link && peer->link->exchange && holds(*peer->link->exchange) ? 1 : 0;
  }
  return {members, found};
}

// This follows the rounds, so that a report with a new view travels after the writes that were not relayed before.
void SiteMachine::choose_relaying() {
  const auto [members, working] = count_members([](const Exchange& each) { return each.is_working(); });
  site_.mesh.poll(members > 1 && working == members, site_.rounds.view(), site_.state.round);
  const bool relays = !site_.mesh.is_steady() ||
                      count_members([](const Exchange& each) { return each.peer_mesh_is_steady(); }).second < members;
  if (std::exchange(site_.edits.relays, relays) || !relays) return;
  for (Peer& peer : peers_) {
    if (peer.link && peer.link->exchange) peer.link->exchange->resend();
  }
}

}  // namespace holdfast::node::sites
