// The part of SiteMachine that sends and merges packets.
#include <utility>

#include "node/sites/site_machine.h"

namespace holdfast::node::sites {

void SiteMachine::begin_exchange(Peer& peer) {
  SiteLink& link = *peer.link;
  rounds_.learn(peer.name, {{link.theirs->incarnation, false, link.pair.rank.term}});
  link.exchange = Exchange{.batch_round = state_.round};
  edits_.outboxes.push_back(&link.exchange->outbox);
}

bool SiteMachine::send_packet(SiteLink& link) {
  Exchange& exchange = *link.exchange;
  // While rounds continue through a third site, the outbox of a slow site link would collect names without bound.
  if (exchange.batch_round <= state_.horizon())
    exchange = {.batch_round = state_.round, .caught_up = exchange.caught_up};
  Outbox& outbox = exchange.outbox;
  const bool has_new_reports = exchange.reports_version != rounds_.reports_version();
  if (outbox.empty() && !has_new_reports && env_.now() < link.heartbeat_at) return false;
  if (!env_.has_room(link.pair.output)) return false;

  if (!outbox.within_batch()) {
    outbox.begin_batch();
    exchange.batch_round = state_.round;
    exchange.reports_version = rounds_.reports_version();
    if (has_new_reports) exchange.batch_reports = rounds_.published_reports();
  }
  const std::string keys = outbox.take(store_, state_.horizon(), options_.packet_bytes);
  Packet packet{state_.round, state_.highest_round, state_.clock.now(env_.wall_now()), !outbox.within_batch(), {},
                keys};
  if (packet.ends_batch) packet.reports = std::exchange(exchange.batch_reports, {});
  send(link.pair.output, std::move(packet));
  link.heartbeat_at = env_.now() + kHeartbeatInterval;
  return !outbox.empty() && env_.has_room(link.pair.output);
}

Result<> SiteMachine::check_packet(const Peer& peer, const Packet& packet) const {
  if (!peer.link->exchange) return fail("the peer sent a packet before both sites had agreed to link");
  if (state_.round < packet.round - 1) return fail("this site has fallen behind the peer");
  // An old packet can be skipped only if a later report of its sender has come through a third site, after the same
  // writes. Otherwise, the sender's next report would vouch for writes that were never merged.
  if (packet.round < state_.round - 1 && state_.report_of(peer.name).round <= packet.round) {
    return fail("the peer has fallen behind this site");
  }
  size_t sites = state_.reports.size();
  for (const auto& [site, report] : packet.reports) sites += !state_.reports.contains(site);
  if (sites > kMaxKnownSites) return fail("the peer reports too many sites");
  return {};
}

bool SiteMachine::receive_packet(Peer& peer, const Packet& packet) {
  if (const auto checked = check_packet(peer, packet); !checked) {
    close_link(peer, checked.error().text);
    return true;
  }
  rounds_.heard_from(peer.name);
  peer.clock_ahead_by = to_wall(packet.clock) - env_.wall_now();
  const bool overtaken = packet.round < state_.round - 1;
  if (overtaken) return true;
  if (peer.clock_ahead_by > options_.max_clock_skew && packet.clock > state_.clock.latest()) {
    peer.reason = "the peer's clock is ahead by more than site-max-clock-skew, so its writes are delayed";
    return false;
  }
  if (!env_.begin_merge()) {
    peer.reason = "this node cannot write, so the peer's writes are delayed";
    return false;
  }
  peer.reason.clear();
  merge_packet(peer, packet);
  rounds_.propagate();
  env_.end_merge();
  return true;
}

void SiteMachine::merge_packet(Peer& peer, const Packet& packet) {
  state_.clock.observe(packet.clock);
  // A clear removes the cells without metadata, so this site must first drop whatever the sender has dropped.
  rounds_.learn_round(packet.highest_round);
  Exchange& exchange = *peer.link->exchange;
  const WallTime wall = env_.wall_now();
  Decoder keys(packet.keys);
  for (KeyChange change; read_key_change(keys, store_.databases(), change);) {
    KeyEditor(edits_, change.key, wall).merge(change, &exchange.outbox);
  }
  exchange.caught_up |= packet.ends_batch;
  for (const auto& [site, report] : packet.reports) {
    if (site != state_.name) rounds_.learn(site, report);
  }
  if (!packet.reports.empty()) close_outdated_links();
}

}  // namespace holdfast::node::sites
