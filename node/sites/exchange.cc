#include "node/sites/exchange.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

bool carries_changes(const Packet& packet) {
  return !packet.keys.empty() || !packet.reports.empty() || !packet.term_ends.empty() || !packet.flushes.empty();
}

// Returns whether a packet with this clock would wait for longer than it takes to replace a site link.
bool is_far_ahead(HybridTime clock, WallTime now, const SiteOptions& options) {
  return to_wall(clock) - now - kSilenceTimeout > options.max_clock_skew;
}

}  // namespace

Exchange::Exchange(SiteContext& site, std::string_view peer, const ConnectionPair& pair, LagMeter& lag)
    : site_(site),
      peer_(peer),
      output_(pair.output),
      peer_writer_(pair.rank.term.writer),
      version_(pair.version),
      lag_(lag),
      started_(site.env.now()),
      batch_round_(site.state.round),
      had_room_at_(started_) {
  site_.edits.outboxes.push_back(&outbox_);
  site_.mesh.link_opened(peer_writer_);
  site_.mesh.joined_circle(peer_writer_);
}

Exchange::~Exchange() {
  std::erase(site_.edits.outboxes, &outbox_);
  site_.mesh.link_closed(peer_writer_);
  if (is_in_circle_) site_.mesh.left_circle(peer_writer_);
}

void Exchange::resend() {
  outbox_.restart();
  batch_round_ = site_.state.round;
  reports_version_ = flushes_version_ = 0;
  sent_exposures_.reset();
}

bool Exchange::is_working() const {
  return caught_up_ && is_in_circle_ && site_.env.now() - received_at_ < Mesh::kLongestSilence;
}

// Returns whether there is room for a packet. A peer that takes nothing, as with a full disk, is as good as absent.
bool Exchange::track_room() {
  const bool has_room = site_.env.has_room(output_);
  if (has_room) had_room_at_ = site_.env.now();
  const bool is_in_circle = site_.env.now() - had_room_at_ < Mesh::kLongestSilence;
  if (std::exchange(is_in_circle_, is_in_circle) != is_in_circle)
    is_in_circle ? site_.mesh.joined_circle(peer_writer_) : site_.mesh.left_circle(peer_writer_);
  return has_room;
}

bool Exchange::send() {
  const SiteState& state = site_.state;
  const Instant now = site_.env.now();
  if (version_ < state.oldest_protocol()) return false;  // The machine closes such a site link.
  const bool has_room = track_room();
  // While rounds continue through a third site, the outbox of a slow site link would collect names without bound.
  if (batch_round_ <= state.horizon()) resend();
  // During a catch-up, relayed and evicted keys would take more memory in each outbox than in the metadata.
  if (outbox_.within_batch() || !has_room)
    outbox_.limit(std::max(site_.options.metadata_limit / 2, site_.options.packet_bytes));
  const bool has_new_reports = reports_version_ != site_.rounds.reports_version();
  const bool wants_probe = lag_.poll(now);
  publications_.send_due();
  if (!has_unsent() && !has_new_reports && !wants_probe && !owes_acknowledgement_ && now < heartbeat_at_) return false;
  if (!has_room || !site_.env.has_room(output_)) return false;  // The publications may have taken it.

  if (!outbox_.within_batch()) {
    begin_batch(has_new_reports);
    if (wants_probe) lag_.probe_begun(now);
    batch_is_probe_ |= wants_probe;
  }
  const std::string keys = outbox_.take(site_.store, state.horizon(), site_.options.packet_bytes);
  Packet packet{.round = state.round,
                .highest_round = state.highest_round,
                .clock = state.clock.now(site_.env.wall_now()),
                .ends_batch = !outbox_.within_batch(),
                .keys = keys,
                .epoch = site_.env.epoch(),
                .acknowledges_probe = std::exchange(owes_acknowledgement_, false)};
  if (packet.ends_batch) {
    packet.reports = std::exchange(batch_reports_, {});
    packet.flushes = std::exchange(batch_flushes_, {});
  }
  if (sent_term_ends_ != state.term_ends) packet.term_ends = sent_term_ends_ = state.term_ends;
  if (version_ >= kFirstVersionWithConfirmations && sent_received_ != state.received) {
    sent_received_ = state.received;
    for (const Received& each : state.received) packet.received.push_back({each.writer, each.time});
  }
  packet.is_probe = packet.ends_batch && std::exchange(batch_is_probe_, false);
  packet.routing = routing(packet);
  packet.confirmation = confirmation(packet.ends_batch);
  note_progress(packet);
  if (carries_changes(packet)) latest_sent_ = std::max(latest_sent_, packet.clock);
  site_.send(output_, std::move(packet));
  if (!outbox_.within_batch()) publications_.end_batch();
  heartbeat_at_ = now + kHeartbeatInterval;
  return has_unsent() && site_.env.has_room(output_);
}

void Exchange::begin_batch(bool has_new_reports) {
  outbox_.begin_batch();
  publications_.begin_batch();
  batch_round_ = site_.state.round;
  batch_written_ = site_.edits.last_written;
  batch_exposures_ = site_.mesh.exposures();
  if (site_.is_stalled()) batch_confirmation_.sent = site_.state.clock.issue(site_.clock.now());
  // This batch has whatever merging the confirmed one has caused.
  if (unconfirmed_ && unconfirmed_->saves <= site_.durable_saves) {
    batch_confirmation_.confirmed = unconfirmed_->sent;
    unconfirmed_.reset();
  }
  reports_version_ = site_.rounds.reports_version();
  if (std::exchange(flushes_version_, site_.flushes_version) != site_.flushes_version)
    batch_flushes_ = site_.state.flushes;
  if (!has_new_reports) return;
  batch_reports_ = site_.rounds.published_reports();
  // A report vouches for its site's writes, so it is relayed only together with them.
  if (!site_.edits.relays)
    std::erase_if(batch_reports_, [&](const auto& each) { return each.first != site_.state.name; });
}

Routing Exchange::routing(const Packet& packet) const {
  Routing routing{site_.mesh.is_steady(), packet.ends_batch ? batch_written_ : 0};
  if ((!packet.keys.empty() || !packet.flushes.empty()) && site_.mesh.seen().size() > 1)
    routing.after = site_.mesh.seen();
  routing.relays = site_.edits.relays;
  return routing;
}

Confirmation Exchange::confirmation(bool ends_batch) {
  Confirmation confirmation = ends_batch ? batch_confirmation_ : Confirmation();
  if (sent_exposures_ == site_.mesh.exposures()) confirmation.circle = site_.mesh.circle_of(site_.edits.writer);
  if (ends_batch) sent_exposures_ = batch_exposures_;
  return site_.is_stalled() && version_ >= kFirstVersionWithConfirmations ? confirmation : Confirmation();
}

// A peer with another circle exposes only what it has, and tells its other peers itself.
void Exchange::take_confirmation(const Packet& packet) {
  confirmed_ = std::max(confirmed_, packet.confirmation.confirmed);
  if (!is_in_circle_) {
    if (!packet.keys.empty()) site_.mesh.expose();
  } else if (site_.is_stalled() && packet.confirmation.circle != site_.mesh.circle_of(site_.edits.writer)) {
    site_.prune_afresh();
  }
}

Result<Exchange::Reception> Exchange::receive(const Packet& packet) {
  if (const auto checked = check(packet); !checked) return std::unexpected(checked.error());
  site_.rounds.heard_from(peer_);
  received_at_ = site_.env.now();
  awaited_.clear();
  if (!packet.received.empty()) peer_has_received_ = packet.received;
  if (packet.routing.wants_scan) outbox_.scan_again();
  peer_mesh_is_steady_ = packet.routing.mesh_is_steady;
  site_.clock.confirm(to_wall(packet.clock));
  Reception reception = merge_if_possible(packet);
  if (is_far_ahead(site_.state.clock.latest(), site_.env.wall_now(), site_.options)) {
    reception.obstacle =
        "this node's clock is behind its site's time. If the clock is wrong then set it. Otherwise this site has "
        "writes from the future; see 'Wrong clocks' in the manual";
  }
  if (!reception.taken) return reception;
  owes_acknowledgement_ |= packet.is_probe;
  if (packet.acknowledges_probe) lag_.acknowledged(site_.env.now());
  take_confirmation(packet);
  note_progress(packet);
  return reception;
}

Result<> Exchange::check(const Packet& packet) const {
  const SiteState& state = site_.state;
  if (state.round < packet.round - 1) return fail("this site has fallen behind the peer");
  // An old packet can be skipped only if a later report of its sender has come through a third site, after the same
  // writes. Otherwise, the sender's next report would vouch for writes that were never merged.
  if (packet.round < state.round - 1 && state.report_of(peer_).round <= packet.round) {
    return fail("the peer has fallen behind this site");
  }
  if (site_.rounds.conflicts_with(packet.term_ends)) return fail("the peer's writes could count twice here");
  // The peer would hold that packet until its time has come. A new site link sends the writes with the right time.
  if (is_far_ahead(latest_sent_, to_wall(state.clock.now(site_.env.wall_now())), site_.options)) {
    return fail("this node's clock has been set back, so its writes are sent again");
  }
  size_t sites = state.reports.size();
  for (const auto& [site, report] : packet.reports) sites += !state.reports.contains(site);
  if (sites > kMaxKnownSites) return fail("the peer reports too many sites");
  return {};
}

// The wait has a limit, because two site links that have fallen behind can each hold what the other is waiting for.
bool Exchange::waits_for_earlier_writes(const Packet& packet) {
  if (packet.routing.relays || packet.routing.after.empty()) return false;
  // A site link that stays behind is waited for only once, until it has delivered what was missing last.
  if (!site_.mesh.awaits(last_missing_)) out_of_order_since_.reset();
  if (!site_.mesh.awaits(packet.routing.after)) return false;
  last_missing_ = packet.routing.after;
  if (!out_of_order_since_) out_of_order_since_ = site_.env.now();
  if (site_.env.now() - *out_of_order_since_ < Mesh::kLongestWait) awaited_ = packet.routing.after;
  return !awaited_.empty();
}

Exchange::Reception Exchange::merge_if_possible(const Packet& packet) {
  const bool overtaken = packet.round < site_.state.round - 1;
  if (overtaken) return {};
  if (to_wall(packet.clock) - site_.clock.despite_steps_back() > site_.options.max_clock_skew &&
      packet.clock > site_.state.clock.latest()) {
    // If a heartbeat waited, it would block the site link long after the peer's clock has been corrected.
    const bool is_heartbeat = !carries_changes(packet);
    return {is_heartbeat,
            "the peer's clock is ahead by more than site-max-clock-skew, so its writes are delayed; synchronize the "
            "clocks"};
  }
  if (waits_for_earlier_writes(packet)) return {false};
  if (!site_.env.begin_merge()) {
    return {false, "this node cannot write, so the peer's writes are delayed; check its memory, disk and replicas"};
  }
  merge(packet);
  site_.rounds.propagate();
  site_.env.end_merge();
  return {};
}

void Exchange::merge(const Packet& packet) {
  site_.state.clock.observe(packet.clock);
  // A clear removes the cells without metadata, so this site must first drop whatever the sender has dropped.
  site_.rounds.learn_round(packet.highest_round);
  site_.rounds.learn_term_ends(packet.term_ends);
  const WallTime wall = site_.clock.now();
  // Such sites do not link, but a peer may have evicted keys before its settings were corrected.
  const bool refuses_evictions = site_.options.never_evicts && !caught_up_;
  Decoder keys(packet.keys);
  for (KeyChange change; read_key_change(keys, site_.store.databases(), change);) {
    KeyEditor(site_.edits, change.key, wall).merge(change, &outbox_, refuses_evictions, peer_has_received_);
  }
  merge_flushes(packet.flushes);
  caught_up_ |= packet.ends_batch;
  if (!unconfirmed_ && packet.confirmation.sent != 0) unconfirmed_ = {packet.confirmation.sent, site_.edits.saves};
  if (packet.routing.relays) site_.mesh.relayed(packet.routing.after);
  if (packet.ends_batch) site_.mesh.batch_merged(peer_writer_, packet.routing.written);
  for (const auto& [site, report] : packet.reports) {
    if (site != site_.state.name) site_.rounds.learn(site, report);
  }
}

void Exchange::merge_flushes(const Flushes& flushes) {
  for (const auto& [db, flush] : flushes) {
    if (!site_.state.is_recent(flush.round)) continue;
    Flush& known = site_.state.flushes[db];
    if (flush <= known) continue;
    known = flush;
    site_.record.state_changed();
    if (site_.edits.relays) ++site_.flushes_version;
  }
}

// A site link that keeps failing begins its first batch again and again, which is no progress.
void Exchange::note_progress(const Packet& packet) {
  if (!packet.ends_batch && site_.env.now() - started_ >= kSilenceTimeout) site_.rounds.batch_progressed();
}

}  // namespace holdfast::node::sites
