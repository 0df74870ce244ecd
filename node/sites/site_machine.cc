#include "node/sites/site_machine.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace holdfast::node::sites {

SiteMachine::SiteMachine(SiteOptions options, SiteEnvironment& env, SiteStore& store, SiteState& state,
                         Takeover takeover)
    : options_(options),
      env_(env),
      store_(store),
      state_(state),
      rounds_(env, store, state, record_),
      edits_{store, state, record_},
      takeover_(takeover),
      must_found_(takeover == Takeover::detached) {
  configure(std::move(options));
  if (state_.exists() && (state_.name != options_.name || must_found_)) {
    env_.log(
        Notice::Level::warning,
        fmt::format("The data no longer belongs to the dataset of site {}, so its site state is dropped", state_.name));
    state_ = {};
    store_.reset_metadata();
    record_.state_replaced();
  }
  if (takeover == Takeover::incomplete) comparing_since_ = env_.now();
  take_term();
  if (must_found_) choose_founder();
  rounds_.propagate();
}

void SiteMachine::configure(SiteOptions options) {
  HOLDFAST_ASSERT(options.name == options_.name);
  options_ = std::move(options);
  peers_.remove_if([&](Peer& peer) {
    if (std::ranges::count(options_.peers, peer.name) > 0) return false;
    close_link(peer, {});
    peer.pairing.close_all();
    return true;
  });
  for (const std::string& name : options_.peers) {
    if (find_peer(name) == nullptr) peers_.push_back({name, Pairing(env_)});
  }
}

void SiteMachine::stop() {
  close_connections("this node is changing its role or its dataset");
  stopped_ = true;
}

bool SiteMachine::poll() {
  if (stopped_) return false;
  const Instant now = env_.now();
  if (!state_.exists()) choose_founder();
  if (at_limit()) enforce_limit();
  if (!syncing()) rounds_.poll();
  bool has_more = false, compared = true;
  for (Peer& peer : peers_) {
    if (peer.link && now - peer.link->heard_at >= kSilenceTimeout) close_link(peer, "the peer has stopped sending");
    if (peer.pairing.poll(peer.pair())) peer.pairing.dialed(env_.dial(peer.name, encode_message(greeting())));
    if (peer.link && !peer.link->exchange) negotiate(peer);
    if (peer.link && peer.link->exchange) has_more |= send_packet(*peer.link);
    compared &= peer.state() != PeerState::connecting && peer.state() != PeerState::comparing;
    log_reason(peer);
  }
  if (comparing_since_ && ((compared && !syncing()) || now - *comparing_since_ >= options_.start_timeout)) {
    comparing_since_.reset();
  }
  rounds_.propagate();
  return has_more;
}

bool SiteMachine::receive(ConnectionId connection, std::string_view bytes) {
  const auto peer = std::ranges::find_if(peers_, [&](const Peer& each) {
    return each.pairing.is_dialed(connection) || (each.link && each.link->pair.input == connection);
  });
  if (peer == peers_.end()) return true;
  const Result<Message> message = parse_message(bytes, store_);
  if (!message) {
    disconnected(connection, message.error().text);
  } else if (const auto* refusal = std::get_if<Refusal>(&*message)) {
    disconnected(connection, fmt::format("the peer refuses: {}", refusal->reason));
  } else if (peer->pairing.awaits_greeting_on(connection)) {
    receive_greeting(*peer, connection, *message);
  } else if (peer->pairing.is_dialed(connection)) {
    // The peer has paired this connection with a call that was answered here, so that call must have ended since.
    disconnected(connection, "the peer's connection to this node has failed");
  } else {
    peer->link->heard_at = env_.now();
    if (const auto* packet = std::get_if<Packet>(&*message)) return receive_packet(*peer, *packet);
    if (const auto* status = std::get_if<Status>(&*message)) receive_status(*peer, *status);
    if (const auto* piece = std::get_if<SnapshotPiece>(&*message)) receive_snapshot(*peer, *piece);
    if (std::holds_alternative<Greeting>(*message)) close_link(*peer, "the peer sent a second greeting");
  }
  rounds_.propagate();
  return true;
}

void SiteMachine::disconnected(ConnectionId connection, std::string_view reason) {
  for (Peer& peer : peers_) {
    if (!peer.link && peer.pairing.is_dialed(connection)) peer.reason = reason;
    if (peer.link && (peer.link->pair.input == connection || peer.link->pair.output == connection))
      close_link(peer, reason);
    peer.pairing.close(connection);
  }
}

DataAccess SiteMachine::data_access() const {
  if (stopped_ || syncing()) return DataAccess::loading;
  return comparing_since_ ? DataAccess::wait : DataAccess::allowed;
}

WriteAccess SiteMachine::write_access() const {
  if (!at_limit()) return WriteAccess::allowed;
  return rounds_.stalled() ? WriteAccess::refused : WriteAccess::wait;
}

bool SiteMachine::may_resume_requests() const { return takeover_ == Takeover::complete; }

KeyEditor SiteMachine::edit(Key key) {
  HOLDFAST_ASSERT(tracks_writes());
  accepted_writes_ = true;
  if (state_.advanced_in != term()) set_unshared();
  return {edits_, key, env_.wall_now()};
}

bool SiteMachine::may_remove_expired(Key key, WallTime expiry) {
  return expiry < to_wall(state_.settled_time) && store_.open(key).header().empty();
}

Result<> SiteMachine::join(std::string_view name) {
  Peer* peer = find_peer(name);
  if (peer == nullptr) return fail("no such site is configured as a peer");
  if (syncing()) return fail("a site sync is already in progress");
  if (!peer->link || !peer->link->theirs) return fail("site {} is not connected", name);
  if (peer->link->exchange) return fail("this site is already linked with site {}", name);
  if (peer->link->donation) return fail("site {} is receiving this site's data", name);
  if (!env_.replicas_have_site_name()) return fail("a replica does not have this site's site-name");
  request_data(*peer, Stance::join);
  peer->reason = "an operator has run SITE JOIN";
  return {};
}

Result<> SiteMachine::forget(std::string_view name) {
  if (auto forgotten = rounds_.forget(name); !forgotten) return forgotten;
  env_.log(Notice::Level::warning,
           fmt::format("Site {} is no longer a member. If it has data, it needs SITE JOIN to return", name));
  close_outdated_links();
  rounds_.propagate();
  return {};
}

// This site's report of the next round follows its writes. A member has that report before it begins the round after,
// and this site begins the third round once all members have reported the second.
Result<Round> SiteMachine::begin_wait() {
  if (!state_.exists()) return fail("this site is not a member of a dataset yet");
  const Round round = state_.round + 3;
  rounds_.advance_to(round);
  return round;
}

PeerState SiteMachine::Peer::state() const {
  if (!link) return PeerState::connecting;
  if (link->exchange) return link->exchange->caught_up ? PeerState::linked : PeerState::catching_up;
  if (link->donation) return PeerState::donating;
  if (asks_for_data(link->stance)) return PeerState::syncing;
  const bool diverged = link->stance == Stance::diverged || (link->theirs && link->theirs->stance == Stance::diverged);
  return diverged ? PeerState::diverged : PeerState::comparing;
}

std::vector<PeerInfo> SiteMachine::peers() const {
  std::vector<PeerInfo> infos;
  for (const Peer& peer : peers_) {
    const Millis silence(count_ms(rounds_.silence_of(peer.name)));
    infos.push_back({peer.name, peer.state(), peer.reason, silence, peer.clock_ahead_by});
  }
  return infos;
}

SiteMachine::Peer* SiteMachine::find_peer(std::string_view name) {
  const auto found = std::ranges::find(peers_, name, &Peer::name);
  return found == peers_.end() ? nullptr : &*found;
}

bool SiteMachine::syncing() const {
  return std::ranges::any_of(peers_, [](const Peer& peer) { return peer.link && asks_for_data(peer.link->stance); });
}

void SiteMachine::take_term() {
  close_connections("this primary has taken a new term");
  rounds_.take_term();
  edits_.writer = term().writer;
}

void SiteMachine::set_unshared() {
  if (!std::exchange(state_.unshared, true)) record_.state_changed();
}

void SiteMachine::enforce_limit() {
  std::string_view chosen;
  bool partitioned = false;
  for (const auto& [site, report] : state_.reports) {
    if (site == state_.name || report.standing.forgotten) continue;
    if (report.standing.is_newcomer()) {
      chosen = site;
    } else {
      partitioned |= rounds_.silence_of(site) >= kSilenceTimeout;
    }
  }
  // Beyond a partition, the newcomer may long have finished its sync and accepted writes.
  if (partitioned) chosen = {};
  if (chosen.empty() && options_.limit_action == LimitAction::forget && rounds_.stalled() &&
      rounds_.silence_of(laggard()) >= kForgetAfter) {
    chosen = laggard();
  }
  if (!chosen.empty() && forget(chosen)) {
    env_.log(Notice::Level::warning,
             fmt::format("Site {} was forgotten because the metadata kept for it reached site-metadata-limit", chosen));
  }
}

void SiteMachine::log_reason(Peer& peer) {
  if (peer.reason == peer.logged_reason || env_.now() < peer.next_log_at) return;
  if (peer.reason.empty() && peer.state() != PeerState::linked) return;
  peer.logged_reason = peer.reason;
  peer.next_log_at = env_.now() + kHeartbeatInterval;
  env_.log(peer.state() == PeerState::diverged ? Notice::Level::warning : Notice::Level::notice,
           fmt::format("Site link to {}: {}", peer.name, peer.reason.empty() ? "linked" : peer.reason));
}

void SiteMachine::close_link(Peer& peer, std::string_view reason) {
  if (!peer.link) return;
  peer.reason = reason;
  if (peer.link->exchange) std::erase(edits_.outboxes, &peer.link->exchange->outbox);
  env_.close(peer.link->pair.input);
  env_.close(peer.link->pair.output);
  peer.link.reset();
  peer.pairing.pause();
}

void SiteMachine::close_connections(std::string_view reason) {
  for (Peer& peer : peers_) {
    close_link(peer, reason);
    peer.pairing.close_all();
  }
}

// Rounds no longer wait for a replaced or forgotten primary, so its writes could arrive after they have settled.
bool SiteMachine::is_outdated(const Peer& peer) const {
  if (!peer.link) return false;
  const Standing known = state_.standing_of(peer.name);
  if (peer.link->donation) return !known.is_member_as(peer.link->donation->incarnation);
  return peer.link->exchange && known != Standing{peer.link->theirs->incarnation, false, peer.link->pair.rank.term};
}

void SiteMachine::close_outdated_links() {
  for (Peer& peer : peers_) {
    if (is_outdated(peer)) close_link(peer, "the peer has been replaced or forgotten");
  }
}

void SiteMachine::send(ConnectionId connection, const Message& message) {
  rounds_.propagate();
  env_.send(connection, encode_message(message));
}

Result<> SiteMachine::check_invariants() const {
  size_t exchanges = 0, donations = 0, syncs = 0;
  for (const Peer& peer : peers_) {
    if (!peer.link) continue;
    const SiteLink& link = *peer.link;
    if (stopped_) return fail("a stopped machine has a site link");
    if (link.exchange && (link.donation || link.stance != Stance::link)) return fail("packets flow without agreement");
    if (link.exchange && link.theirs->dataset != state_.dataset) return fail("packets flow between two datasets");
    if (is_outdated(peer)) return fail("a replaced or forgotten primary still has its site link");
    exchanges += link.exchange.has_value();
    donations += link.donation.has_value();
    syncs += asks_for_data(link.stance);
  }
  if (exchanges != edits_.outboxes.size()) return fail("the outboxes do not match the site links");
  if (syncs > 1) return fail("a site syncs from two peers");
  if (exchanges + donations > 0 && (syncs > 0 || !state_.exists() || rounds_.superseded())) {
    return fail("a primary sends data that is not its site's");
  }
  if (!state_.exists() && store_.metadata_bytes() > 0) return fail("there is metadata without a site state");
  if (!record_.empty()) return fail("a change to the site state has not been propagated");
  return rounds_.check_invariants();
}

}  // namespace holdfast::node::sites
