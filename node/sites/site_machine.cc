#include "node/sites/site_machine.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"

namespace holdfast::node::sites {

namespace {

bool takes_publications(const Peer& peer) { return peer.link && peer.link->exchange; }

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
  start_wait_.take_over({.takeover = takeover,
                         .state = site_.state,
                         .has_keys = site_.store.key_count() > 0,
                         .cache = site_.options.cache,
                         .has_followed = site_.env.announced_time().has_value(),
                         .predecessor = continuity_.readiness.inherited(site_.env.now())},
                        site_.env.now());
  started_without_peers_ = start_wait_.goal() == StartWait::Goal::caught_up && peers_.empty();
  handshake_.take_term();
  if (detached) handshake_.choose_founder();
  site_.rounds.propagate();
}

void SiteMachine::configure(SiteOptions options) {
  HOLDFAST_ASSERT(options.name == site_.options.name);
  if (options.eviction != site_.options.eviction || options.relinks() != site_.options.relinks()) {
    for (Peer& peer : peers_)
      peer.close_connections("this site's settings have changed, so the sites compare them again");
  }
  site_.options = std::move(options);
  started_without_peers_ &= site_.options.peers.empty();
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
  if (!stopped_) continuity_.readiness.note(readiness(), site_.env.now());
  for (Peer& peer : peers_) peer.close_connections("this node is changing its role or its dataset");
  stopped_ = true;
}

bool SiteMachine::poll() {
  if (stopped_) return false;
  if (!site_.state.exists()) handshake_.choose_founder();
  site_.peers_that_keep_keys = std::ranges::count_if(peers_, &Peer::keeps_keys);
  track_undelivered_keys();
  if (at_limit()) enforce_limit();
  const bool has_applied_flushes = apply_flushes();
  if (!handshake_.syncing() && site_.state.exists()) poll_rounds();
  choose_relaying();
  site_.edits.clears.set_horizon(site_.state.horizon());
  bool has_more = has_applied_flushes;
  for (Peer& peer : peers_) {
    poll_peer(peer);
    if (peer.link && peer.link->exchange) has_more |= peer.link->exchange->send();
    peer.log_reason();
  }
  poll_pruner();
  poll_start_wait(has_applied_flushes);
  site_.rounds.propagate();
  announce_time();
  announce_readiness();
  return has_more;
}

void SiteMachine::poll_peer(Peer& peer) {
  peer.poll_connections();
  handshake_.negotiate(peer);
  if (peer.link && peer.link->exchange) usual_eviction_ = site_.options.eviction;
  peer.set_relaying(
      std::ranges::any_of(peers_, [&](const Peer& other) { return &other != &peer && other.is_sending_backlog(); }));
}

// A catch-up includes the flushes that it has brought.
void SiteMachine::poll_start_wait(bool has_applied_flushes) {
  const bool is_flushing = site_.state.has_unapplied_flush();
  StartWait::Finding finding{.syncing = syncs_before_serving(),
                             .unanswered = cannot_catch_up() || is_flushing,
                             .catching_up = is_flushing,
                             .advanced = has_applied_flushes,
                             .has_accepted_writes = clients_have_written_};
  for (Peer& peer : peers_) peer.add_to(finding, start_wait_);
  start_wait_.poll(finding, site_.options.start_timeout, site_.env.now());
}

void SiteMachine::announce_readiness() {
  const Instant now = site_.env.now();
  KnownReadiness& known = continuity_.readiness;
  Readiness current = readiness();
  const bool is_due = current.waiting && now - readiness_announced_at_ >= KnownReadiness::kRepeatedAfter;
  if (!std::exchange(readiness_requested_, false) && !is_due && known.last() == current) return;
  readiness_announced_at_ = now;
  site_.env.announce_readiness(current);
  known.note(std::move(current), now);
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
    if (peer.is_link_input(connection)) peer.receiving();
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
    if (piece->last) {
      prepare_purge(peer);
      stop();
    }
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

bool SiteMachine::can_continue(ConnectionId connection) const {
  return std::ranges::any_of(peers_, [&](const Peer& peer) {
    return peer.is_link_input(connection) && peer.link->exchange && peer.link->exchange->can_continue();
  });
}

void SiteMachine::disconnected(ConnectionId connection, std::string_view reason) {
  for (Peer& peer : peers_) peer.disconnected(connection, reason);
}

DataAccess SiteMachine::data_access() const {
  if (stopped_ || syncs_before_serving()) return DataAccess::loading;
  return start_wait_.active() || awaits_purge_ ? DataAccess::wait : DataAccess::allowed;
}

// A cache that was serving continues until the peer's data has arrived.
bool SiteMachine::syncs_before_serving() const {
  return handshake_.syncing() && (start_wait_.active() || !handshake_.relinking());
}

bool SiteMachine::cannot_catch_up() const {
  return started_without_peers_ && count_members([](const Exchange&) { return true; }).first > 0;
}

Readiness SiteMachine::readiness() const {
  const bool waiting =
      syncs_before_serving() || (start_wait_.active() && start_wait_.goal() == StartWait::Goal::caught_up);
  Readiness readiness{waiting, waiting || continuity_.must_purge || cannot_catch_up() ||
                                   site_.state.has_unapplied_flush() || std::ranges::any_of(peers_, &Peer::is_ahead)};
  for (const Peer& peer : peers_) {
    if (peer.is_silent()) readiness.silent_peers.push_back(peer.name);
  }
  readiness.usual_eviction = usual_eviction_;
  return readiness;
}

// A long catch-up needs room, and a site that exchanges packets is not stale.
bool SiteMachine::may_remove_keys() const {
  return data_access() == DataAccess::allowed ||
         std::ranges::any_of(peers_, [](const Peer& peer) { return peer.link && peer.link->exchange; });
}

// Refusing the site link is not enough, because the evictions would be merged once the settings had been corrected.
std::optional<std::string_view> SiteMachine::objector_to(const Eviction& eviction) const {
  for (const Peer& peer : peers_) {
    // A successor would evict before its first greeting.
    const bool objects =
        peer.has_greeted() ? peer.objects_to(eviction) : eviction.is_harsher_than(usual_eviction_.tolerance());
    if (objects && !peer.has_agreed_to(eviction) && site_.state.standing_of(peer.name).is_member()) return peer.name;
  }
  return std::nullopt;
}

// The metadata of a forgotten site takes a second to settle, for which a cache needs room above its limit.
bool SiteMachine::at_hard_limit() const {
  return site_.store.metadata_bytes() / (site_.options.relinks() ? 2 : 1) >= site_.options.metadata_limit;
}

WriteAccess SiteMachine::write_access() const {
  if (!at_limit() || !at_hard_limit()) return WriteAccess::allowed;
  return site_.rounds.stalled() ? WriteAccess::refused : WriteAccess::wait;
}

KeyEditor SiteMachine::edit(Key key) {
  clients_have_written_ = true;
  if (continuity_.undelivered) continuity_.undelivered->add(key);
  return open_editor(key);
}

// Without a later expiry, a key only goes sooner. Purging it would take it from the clients of all other sites.
KeyEditor SiteMachine::edit_expiry(Key key, std::optional<WallTime> expiry) {
  if (!continuity_.undelivered || (expiry && *expiry < site_.store.open(key).expiry().value_or(WallTime::max())))
    return edit(key);
  clients_have_written_ = true;
  return open_editor(key);
}

void SiteMachine::accept_write() {
  HOLDFAST_ASSERT(tracks_writes());
  site_.accepted_writes = true;
  if (site_.state.advanced_in != term()) site_.set_unshared();
}

KeyEditor SiteMachine::open_editor(Key key) {
  accept_write();
  return {site_.edits, key, site_.clock.now()};
}

void SiteMachine::end_transaction() {
  if (std::optional<UndeliveredKeys>& keys = continuity_.undelivered; keys && keys->has_update()) [[unlikely]]
    site_.env.share_undelivered_keys(keys->take_update());
  if (tracks_writes()) site_.env.propagate(site_.record.finish(site_.state));
}

// The outboxes keep their names, which only makes them send those keys' earlier metadata again.
void SiteMachine::writes_undone() {
  site_.edits.clears.forget_all();
  site_.record.state_changed();
  if (continuity_.undelivered) continuity_.undelivered->share_again();
}

void SiteMachine::evict(Key key) {
  const bool is_outdated = continuity_.must_purge && continuity_.undelivered->outdated().may_contain(key);
  site_.edits.reads.evicted();
  KeyEditor editor = open_editor(key);
  is_outdated ? editor.discard() : editor.evict();
}

bool SiteMachine::may_remove_expired(Key key, WallTime expiry) {
  const bool may_remove = expiry < to_wall(site_.state.settled_time) && site_.store.open(key).header().empty();
  if (may_remove) site_.note_eviction(key);
  return may_remove;
}

// A key that was created during the stall has never reached that site.
bool SiteMachine::may_have_missed_extension(const KeyHeader& header) const {
  return site_.is_stalled() ? header.string.changed_at < site_.edits.prunable_since : pruner_.member_is_absent();
}

bool SiteMachine::lists_expired(Key key) {
  if (may_have_missed_extension(load_header(site_.store.open(key).header(), site_.state.horizon()))) return true;
  site_.note_eviction(key);
  return false;
}

bool SiteMachine::frees_expired(bool memory_is_short) const { return memory_is_short || site_.is_stalled(); }

// This is no client's write, so a site sync may discard it.
void SiteMachine::free_expired(Key key) { KeyEditor(site_.edits, key, site_.clock.now()).evict(); }

Result<> SiteMachine::join(std::string_view name) {
  Peer* peer = find_peer(name);
  if (peer == nullptr) return fail("no such site is configured as a peer");
  return handshake_.join(*peer);
}

Result<> SiteMachine::forget(std::string_view name) {
  if (auto forgotten = site_.rounds.forget(name); !forgotten) return forgotten;
  site_.env.log(
      Notice::Level::warning,
      fmt::format("Site {} is no longer a member. If it returns with data and is no cache, it needs SITE JOIN", name));
  close_outdated_links();
  site_.rounds.propagate();
  return {};
}

Result<Round> SiteMachine::begin_wait() {
  if (!site_.state.exists()) return fail("this site is not a member of a dataset yet");
  // The writes that this site has merged can belong to a later round than its own, and it may not relay them.
  const Round round = site_.state.highest_round + kRoundsUntilDelivered;
  site_.rounds.advance_to(round);
  return round;
}

// Rounds do not wait for a peer that is no member. One that joins later has the writes, but only once it reports a round.
bool SiteMachine::has_reached(Round round) const {
  return site_.state.round >= round && std::ranges::all_of(peers_, [&](const Peer& peer) {
           const Report report = site_.state.report_of(peer.name);
           return report.standing.is_member() && report.round >= round - 1;
         });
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
  size_t bytes = site_.edits.reads.bytes() + (continuity_.undelivered ? continuity_.undelivered->bytes() : 0);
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

std::string_view SiteMachine::site_to_forget() const {
  std::string_view newcomer;
  bool partitioned = false;
  for (const auto& [site, report] : site_.state.reports) {
    if (site == site_.state.name || report.standing.forgotten) continue;
    const Nanos silence = site_.rounds.silence_of(site);
    if (report.standing.is_newcomer()) {
      if (at_hard_limit()) newcomer = site;
    } else if (site_.options.relinks() && silence >= kMissedHeartbeats) {
      return site;
    } else {
      partitioned |= silence >= kSilenceTimeout;
    }
  }
  // Beyond a partition, the newcomer may long have finished its sync and accepted writes.
  if (!newcomer.empty() && !partitioned) return newcomer;
  const std::string_view slowest = laggard();
  if (site_.options.limit_action != LimitAction::forget || slowest == site_.state.name) return {};
  const bool is_overdue =
      site_.options.relinks()
          ? at_hard_limit() && site_.rounds.time_waited_for(site_.state.report_of(slowest)) >= kMissedHeartbeats
          : site_.rounds.stalled() && site_.rounds.silence_of(slowest) >= kForgetAfter;
  return is_overdue ? slowest : std::string_view();
}

void SiteMachine::enforce_limit() {
  // A persistent site whose eviction settings are a mistake must still be able to merge once they are corrected.
  if (!site_.options.cache && objector_to(site_.options.eviction)) return;
  if (const std::string_view chosen = site_to_forget(); !chosen.empty() && forget(chosen)) {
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
