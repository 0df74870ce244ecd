#include "node/sites/site_machine.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace holdfast::node::sites {

namespace {

bool takes_publications(const Peer& peer) {
  return peer.link && peer.link->exchange && peer.link->pair.version >= kFirstVersionWithPublications;
}

}  // namespace

SiteMachine::SiteMachine(SiteOptions options, SiteEnvironment& env, SiteStore& store, SiteState& state,
                         Takeover takeover)
    : site_(options, env, store, state), handshake_(site_, peers_, takeover == Takeover::detached) {
  const bool detached = takeover == Takeover::detached;
  configure(std::move(options));
  if (site_.state.exists() && (site_.state.name != site_.options.name || detached)) {
    site_.env.log(Notice::Level::warning,
                  fmt::format("The data no longer belongs to the dataset of site {}, so its site state is dropped",
                              site_.state.name));
    site_.state = {};
    site_.store.reset_metadata();
    site_.record.state_replaced();
  }
  start_wait_.take_over(takeover, site_.state, site_.store.key_count() > 0, site_.env.now());
  handshake_.take_term();
  if (detached) handshake_.choose_founder();
  site_.rounds.propagate();
}

void SiteMachine::configure(SiteOptions options) {
  HOLDFAST_ASSERT(options.name == site_.options.name);
  site_.options = std::move(options);
  peers_.remove_if([&](Peer& peer) {
    if (std::ranges::count(site_.options.peers, peer.name) > 0) return false;
    peer.close_connections({});
    return true;
  });
  for (const std::string& name : site_.options.peers) {
    if (find_peer(name) == nullptr) peers_.emplace_back(site_, name);
  }
}

void SiteMachine::stop() {
  for (Peer& peer : peers_) peer.close_connections("this node is changing its role or its dataset");
  stopped_ = true;
}

bool SiteMachine::poll() {
  if (stopped_) return false;
  if (!site_.state.exists()) handshake_.choose_founder();
  if (at_limit()) enforce_limit();
  if (!handshake_.syncing()) site_.rounds.poll();
  site_.edits.clears.set_horizon(site_.state.horizon());
  bool has_more = false;
  for (Peer& peer : peers_) {
    peer.poll_connections();
    handshake_.negotiate(peer);
    if (peer.link && peer.link->exchange) has_more |= peer.link->exchange->send();
    peer.log_reason();
  }
  start_wait_.poll(finding(), site_.options.start_timeout, site_.env.now());
  site_.rounds.propagate();
  announce_time();
  return has_more;
}

StartWait::Finding SiteMachine::finding() const {
  if (handshake_.syncing()) return StartWait::Finding::behind;
  return std::ranges::all_of(peers_, &Peer::has_answered) ? StartWait::Finding::all_answered : StartWait::Finding::none;
}

// A stopped replica that misses an announcement needs a full sync if its primary restarts, so there is no timer for them.
void SiteMachine::announce_time() {
  if (!site_.clock.is_confirmed()) return;
  const WallTime time = to_wall(site_.state.clock.now(site_.clock.now()));
  const std::optional<WallTime> announced = site_.env.announced_time();
  const bool outdated = !announced || time - *announced > site_.options.max_clock_skew / 2;
  if (std::exchange(announcement_requested_, false) || outdated) site_.env.announce_time(time);
}

bool SiteMachine::flush() {
  bool has_unsent = false;
  for (Peer& peer : peers_) {
    if (!peer.link || !peer.link->exchange) continue;
    peer.link->exchange->send();
    has_unsent |= peer.link->exchange->has_unsent();
  }
  return has_unsent;
}

void SiteMachine::accept(ConnectionId connection, std::string_view greeting) {
  if (const auto accepted = try_accept(connection, greeting); !accepted) {
    site_.send(connection, Refusal{accepted.error().text});
    site_.env.close(connection);
  }
  site_.rounds.propagate();
}

Result<> SiteMachine::try_accept(ConnectionId connection, std::string_view greeting) {
  if (stopped_) return fail("the node is changing its role or its dataset");
  const Result<Message> message = parse_message(greeting.substr(0, kMaxControlBytes + 1), site_.store);
  const Greeting* theirs = message ? std::get_if<Greeting>(&*message) : nullptr;
  if (theirs == nullptr) return fail("the greeting is malformed");
  if (theirs->site == site_.options.name) {
    return fail("its address belongs to site {} itself; correct site-peer or site-name", theirs->site);
  }
  Peer* peer = find_peer(theirs->site);
  if (peer == nullptr) return fail("site {} has no site-peer named {}; add it there", site_.options.name, theirs->site);
  if (auto accepted = peer->accept(connection, *theirs); !accepted) return accepted;
  handshake_.negotiate(*peer);
  return {};
}

void SiteMachine::receiving(ConnectionId connection) {
  for (Peer& peer : peers_) {
    if (peer.is_link_input(connection)) peer.link->heard_at = site_.env.now();
  }
}

bool SiteMachine::receive(ConnectionId connection, std::string_view bytes) {
  const auto peer = std::ranges::find_if(
      peers_, [&](const Peer& each) { return each.is_link_input(connection) || each.is_unpaired_input(connection); });
  if (peer == peers_.end()) return true;
  bool taken = true;
  const Result<Message> message = parse_message(bytes, site_.store);
  if (!message) {
    peer->disconnected(connection, message.error().text);
  } else if (const auto* refusal = std::get_if<Refusal>(&*message)) {
    peer->disconnected(connection, fmt::format("the peer refuses: {}", refusal->reason));
  } else if (peer->is_link_input(connection)) {
    taken = receive_on_link(*peer, *message);
  } else if (const auto greeted = peer->receive_greeting(connection, *message)) {
    handshake_.negotiate(*peer);
  } else {
    peer->disconnected(connection, greeted.error().text);
  }
  site_.rounds.propagate();
  return taken;
}

bool SiteMachine::receive_on_link(Peer& peer, const Message& message) {
  peer.link->heard_at = site_.env.now();
  if (const auto* packet = std::get_if<Packet>(&message)) {
    if (!peer.receive_packet(*packet)) return false;
    if (!packet->reports.empty()) close_outdated_links();
  } else if (const auto* publications = std::get_if<Publications>(&message);
             publications != nullptr && takes_publications(peer)) {
    deliver(*publications);
  } else if (const auto* status = std::get_if<Status>(&message)) {
    handshake_.receive_status(peer, *status);
  } else if (const auto* piece = std::get_if<SnapshotPiece>(&message);
             piece != nullptr && asks_for_data(peer.link->stance)) {
    site_.env.receive_snapshot(peer.link->pair.input, piece->bytes, piece->last);
    if (piece->last) stop();
  } else {
    peer.close_link("the peer sent a second greeting, or data that was not requested");
  }
  return true;
}

// Each site sends its own publications to all peers, so relaying them would deliver them twice.
void SiteMachine::deliver(const Publications& publications) {
  for (Decoder from(publications.encoded); from.has_more();) {
    const Publication publication = read_publication(from);
    if (stays_at_its_site(publication.channel)) continue;
    ++site_.publications.received;
    site_.env.deliver(publication);
  }
}

void SiteMachine::forward(const Publication& publication) {
  for (Peer& peer : peers_) {
    if (takes_publications(peer)) {
      peer.link->exchange->publications().add(publication);
    } else {
      ++site_.publications.dropped;
    }
  }
}

void SiteMachine::disconnected(ConnectionId connection, std::string_view reason) {
  for (Peer& peer : peers_) peer.disconnected(connection, reason);
}

DataAccess SiteMachine::data_access() const {
  if (stopped_ || handshake_.syncing()) return DataAccess::loading;
  return start_wait_.active() ? DataAccess::wait : DataAccess::allowed;
}

WriteAccess SiteMachine::write_access() const {
  if (!at_limit()) return WriteAccess::allowed;
  return site_.rounds.stalled() ? WriteAccess::refused : WriteAccess::wait;
}

KeyEditor SiteMachine::edit(Key key) {
  HOLDFAST_ASSERT(tracks_writes());
  site_.accepted_writes = true;
  if (site_.state.advanced_in != term()) site_.set_unshared();
  return {site_.edits, key, site_.clock.now()};
}

bool SiteMachine::may_remove_expired(Key key, WallTime expiry) {
  return expiry < to_wall(site_.state.settled_time) && site_.store.open(key).header().empty();
}

Result<> SiteMachine::join(std::string_view name) {
  Peer* peer = find_peer(name);
  if (peer == nullptr) return fail("no such site is configured as a peer");
  return handshake_.join(*peer);
}

Result<> SiteMachine::forget(std::string_view name) {
  if (auto forgotten = site_.rounds.forget(name); !forgotten) return forgotten;
  site_.env.log(Notice::Level::warning,
                fmt::format("Site {} is no longer a member. If it has data, it needs SITE JOIN to return", name));
  close_outdated_links();
  site_.rounds.propagate();
  return {};
}

// This site's report of the next round follows its writes. A member has that report before it begins the round after,
// and this site begins the third round once all members have reported the second.
Result<Round> SiteMachine::begin_wait() {
  if (!site_.state.exists()) return fail("this site is not a member of a dataset yet");
  const Round round = site_.state.round + 3;
  site_.rounds.advance_to(round);
  return round;
}

std::vector<PeerInfo> SiteMachine::peers() const {
  std::vector<PeerInfo> infos;
  for (const Peer& peer : peers_) infos.emplace_back(peer.info()).takes_publications = takes_publications(peer);
  for (const auto& [name, report] : site_.state.reports) {
    if (name == site_.state.name || report.standing.forgotten || std::ranges::count(site_.options.peers, name) > 0)
      continue;
    infos.push_back({.name = name,
                     .reason = "this member has no site-peer here; add one, or run SITE FORGET if the site is retired",
                     .silence = Millis(count_ms(site_.rounds.silence_of(name))),
                     .lag = Millis(count_ms(site_.rounds.time_waited_for(report))),
                     .configured = false,
                     .member = true});
  }
  return infos;
}

size_t SiteMachine::outbox_bytes() const {
  size_t bytes = 0;
  for (const Outbox* outbox : site_.edits.outboxes) bytes += outbox->memory();
  for (const Peer& peer : peers_) {
    if (takes_publications(peer)) bytes += peer.link->exchange->publications().bytes();
  }
  return bytes;
}

Peer* SiteMachine::find_peer(std::string_view name) {
  const auto found = std::ranges::find(peers_, name, &Peer::name);
  return found == peers_.end() ? nullptr : &*found;
}

void SiteMachine::enforce_limit() {
  std::string_view chosen;
  bool partitioned = false;
  for (const auto& [site, report] : site_.state.reports) {
    if (site == site_.state.name || report.standing.forgotten) continue;
    if (report.standing.is_newcomer()) {
      chosen = site;
    } else {
      partitioned |= site_.rounds.silence_of(site) >= kSilenceTimeout;
    }
  }
  // Beyond a partition, the newcomer may long have finished its sync and accepted writes.
  if (partitioned) chosen = {};
  if (chosen.empty() && site_.options.limit_action == LimitAction::forget && site_.rounds.stalled() &&
      site_.rounds.silence_of(laggard()) >= kForgetAfter) {
    chosen = laggard();
  }
  if (!chosen.empty() && forget(chosen)) {
    site_.env.log(
        Notice::Level::warning,
        fmt::format("Site {} was forgotten because the metadata kept for it reached site-metadata-limit", chosen));
  }
}

// Rounds no longer wait for a replaced or forgotten primary, so its writes could arrive after they have settled.
void SiteMachine::close_outdated_links() {
  for (Peer& peer : peers_) {
    if (peer.is_outdated()) peer.close_link("the peer has been replaced or forgotten");
  }
}

Result<> SiteMachine::check_invariants() const {
  size_t exchanges = 0, donations = 0, syncs = 0;
  for (const Peer& peer : peers_) {
    if (!peer.link) continue;
    const SiteLink& link = *peer.link;
    if (stopped_) return fail("a stopped machine has a site link");
    if (link.exchange && (link.donation || link.stance != Stance::link)) return fail("packets flow without agreement");
    if (link.exchange && link.theirs->dataset != site_.state.dataset) return fail("packets flow between two datasets");
    if (peer.is_outdated()) return fail("a replaced or forgotten primary still has its site link");
    exchanges += link.exchange.has_value();
    donations += link.donation.has_value();
    syncs += asks_for_data(link.stance);
  }
  if (exchanges != site_.edits.outboxes.size()) return fail("the outboxes do not match the site links");
  if (syncs > 1) return fail("a site syncs from two peers");
  if (exchanges + donations > 0 && (syncs > 0 || !site_.state.exists() || site_.rounds.superseded())) {
    return fail("a primary sends data that is not its site's");
  }
  if (!site_.state.exists() && site_.store.metadata_bytes() > 0) return fail("there is metadata without a site state");
  if (!site_.record.empty()) return fail("a change to the site state has not been propagated");
  return site_.rounds.check_invariants();
}

}  // namespace holdfast::node::sites
