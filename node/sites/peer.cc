#include "node/sites/peer.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

namespace {

// A persistent site may lose a key, but an acknowledged write must not give way to an older value. It therefore gives up
// its data only if it knows which keys to evict afterwards.
bool may_give_up_data(SiteContext& site) {
  if (!site.options.relinks()) return false;
  if (site.options.cache) return true;
  const std::optional<UndeliveredKeys>& keys = site.env.continuity().undelivered;
  return keys ? keys->is_complete() : UndeliveredKeys(site.state, site.options).is_complete();
}

}  // namespace

Peer::Peer(SiteContext& site, std::string name)
    : name(std::move(name)),
      reason("the peer has not been reached yet"),
      site_(site),
      pairing_(site.env),
      lag_(site.env.now()),
      logged_reason_(reason) {}

void Peer::poll_connections() {
  if (link && site_.env.now() - link->heard_at >= silence_timeout_) {
    // If one large key has blocked either primary for that long, the next site link has to send it again.
    if (link->exchange) silence_timeout_ = std::min(2 * silence_timeout_, kLongestSilenceTimeout);
    close_link("the peer has stopped sending; check the peer and the network");
  }
  if (!link && pairing_.greeting_is_overdue()) reason = "the peer does not reply; check site-peer and the network";
  if (pairing_.poll(pair())) pairing_.dialed(site_.env.dial(name, encode_message(greeting())));
}

Greeting Peer::greeting() const {
  return {.oldest_version = site_.state.oldest_protocol(),
          .newest_version = site_.options.protocol_version,
          .site = site_.options.name,
          .databases = static_cast<uint64_t>(site_.store.databases()),
          .epoch = site_.env.epoch(),
          .term = site_.rounds.term(),
          .traits = own_traits()};
}

Traits Peer::own_traits() const {
  const Eviction& eviction = site_.options.eviction;
  // Raising maxmemory at one site after another makes no peer evict more than it did.
  const Eviction matched{eviction.scope, std::min(eviction.maxmemory, matched_maxmemory_)};
  Traits traits{eviction, matched.tolerance(), may_give_up_data(site_)};
  traits.keeps_keys = !site_.options.may_lose_keys();
  traits.third_site_keeps_keys = site_.peers_that_keep_keys > (keeps_keys() ? 1 : 0);
  for (const auto& [site, report] : site_.state.reports) {
    if (report.standing.is_member() && traits.side.members++ == 0) traits.side.first_member = site;
  }
  return traits;
}

bool Peer::objects_to(const Eviction& eviction) const {
  return has_greeted() && eviction.is_harsher_than((link ? link->traits : *reached_traits_).tolerance);
}

bool Peer::keeps_keys() const { return has_greeted() && (link ? link->traits : *reached_traits_).keeps_keys; }

bool Peer::side_keeps_keys() const {
  return keeps_keys() || (has_greeted() && (link ? link->traits : *reached_traits_).third_site_keeps_keys);
}

Result<uint64_t> Peer::check_greeting(const Greeting& theirs) const {
  const Greeting own = greeting();
  const uint64_t version = std::min(own.newest_version, theirs.newest_version);
  if (version < std::max(own.oldest_version, theirs.oldest_version)) {
    return fail("site {} speaks protocol versions {} to {}, but site {} speaks {} to {}; upgrade site {}", name,
                theirs.oldest_version, theirs.newest_version, own.site, own.oldest_version, own.newest_version,
                version == own.newest_version ? own.site : name);
  }
  if (theirs.databases != own.databases) {
    return fail("site {} has {} databases, but site {} has {}; set 'databases' to the same number", name,
                theirs.databases, own.site, own.databases);
  }
  return version;
}

Result<> Peer::accept(ConnectionId connection, const Greeting& theirs) {
  if (const auto version = check_greeting(theirs); !version) return std::unexpected(version.error());
  site_.send(connection, greeting());
  offered_side_ = own_traits().side;
  pairing_.called(connection, {theirs.epoch, theirs.term});
  pair_connections();
  return {};
}

Result<> Peer::receive_greeting(ConnectionId connection, const Message& message) {
  // The peer has paired this connection with a call that was accepted here, so that call must have ended since.
  if (!pairing_.awaits_greeting_on(connection)) return fail("the peer's connection to this node has failed");
  const auto* theirs = std::get_if<Greeting>(&message);
  if (theirs == nullptr) return fail("the peer sent no greeting");
  if (theirs->site != name) return fail("its address belongs to site {}; correct site-peer", theirs->site);
  const auto version = check_greeting(*theirs);
  if (!version) return std::unexpected(version.error());
  // Each site checks this on its own dial, so both have the reason, and neither relies on a mere caller.
  reached_traits_ = theirs->traits;
  if (auto checked = check_eviction(site_.options.name, own_traits(), name, theirs->traits); !checked) return checked;
  if (!link) reason = "the peer is reachable, but has not connected to this node; if this lasts, see INFO sites there";
  pairing_.reached({theirs->epoch, theirs->term}, *version, pair());
  pair_connections();
  return {};
}

void Peer::pair_connections() {
  const std::optional<ConnectionPair> found = pairing_.take_pair();
  if (!found) return;
  close_link({});
  link.emplace(*found, site_.env.now());
  link->traits = *reached_traits_;
  link->offered_side = offered_side_;
  reason = "the sites are comparing their states";
}

void Peer::disconnected(ConnectionId connection, std::string_view why) {
  if (!link && pairing_.is_dialed(connection)) reason = why;
  if (link && (link->pair.input == connection || link->pair.output == connection)) close_link(why);
  pairing_.close(connection);
}

void Peer::close_link(std::string_view why) {
  if (!link) return;
  reason = why;
  site_.env.close(link->pair.input);
  site_.env.close(link->pair.output);
  const bool exchanged = link->exchange.has_value();
  link.reset();
  lag_.link_closed(site_.env.now());
  pairing_.pause();
  if (!exchanged) return;
  // The site link may be back before the next line is due, and the server log would then never say why it closed.
  next_log_at_ = site_.env.now();
  log_reason();
}

void Peer::close_connections(std::string_view why) {
  close_link(why);
  pairing_.close_all();
}

void Peer::begin_exchange() {
  site_.rounds.learn(name, {{link->theirs->incarnation, false, link->pair.rank.term}});
  link->exchange.emplace(site_, name, link->pair, lag_);
  link->catch_up.begin(site_.env.now());
  ++exchanges_;
  advanced_ = true;
  const Eviction& eviction = site_.options.eviction;
  agreed_ = eviction;
  if (!link->traits.eviction.is_harsher_than(eviction.tolerance())) matched_maxmemory_ = eviction.maxmemory;
}

// Heartbeats also arrive while an obstacle delays the peer's writes.
void Peer::receiving() {
  link->heard_at = site_.env.now();
  advanced_ |= link->exchange && reason.empty() && !link->catch_up.ended();
}

bool Peer::receive_packet(const Packet& packet) {
  const auto reception = link->exchange ? link->exchange->receive(packet)
                                        : fail("the peer sent a packet before both sites had agreed to link");
  if (!reception) {
    close_link(reception.error().text);
    return true;
  }
  // A primary may learn its epoch after it has linked. With the old one, a stray replica could outrank it.
  link->pair.rank.epoch = packet.epoch;
  clock_ahead_by_ = to_wall(packet.clock) - site_.env.wall_now();
  reason = reception->obstacle;
  if (packet.acknowledges_probe && link->exchange->caught_up()) silence_timeout_ = kSilenceTimeout;
  advanced_ |= reception->taken && (!packet.keys.empty() || (reason.empty() && !link->catch_up.ended()));
  if (reception->taken && packet.ends_batch && link->exchange->caught_up()) {
    link->catch_up.batch_ended(site_.env.now());
    link->relayed.batch_ended();
    has_caught_up_ |= link->catch_up.ended();
  } else {
    link->catch_up.batch_continues(site_.env.now());
  }
  return reception->taken;
}

bool Peer::is_outdated() const {
  if (!link) return false;
  const Standing known = site_.state.standing_of(name);
  if (link->donation) return !known.is_member_as(link->donation->incarnation);
  return link->exchange && known != Standing{link->theirs->incarnation, false, link->pair.rank.term};
}

bool Peer::has_answered(StartWait::Goal goal) const {
  if (has_caught_up_) return true;
  if (link && link->exchange) return goal == StartWait::Goal::compared && site_.clock.is_confirmed();
  return state() != PeerState::connecting && state() != PeerState::comparing;
}

void Peer::add_to(StartWait::Finding& finding, const StartWait& wait) {
  // A site link that keeps failing begins its first batch again and again, which is no progress.
  constexpr int kMostAttempts = 8;
  const bool is_relayed = link && link->relayed.remains();
  const bool catching_up = (is_relayed || !has_caught_up_) && exchanges_ > 0 && exchanges_ <= kMostAttempts;
  finding.unanswered |= !has_answered(wait.goal()) && (link || !wait.excuses(name));
  finding.catching_up |= catching_up;
  finding.advanced |= std::exchange(advanced_, false) && catching_up;
}

void Peer::set_relaying(bool relays) {
  if (!link || !link->exchange || std::exchange(link->relays, relays) == relays) return;
  site_.send(link->pair.output, Status{.stance = relays ? Stance::relaying : Stance::link});
}

bool Peer::is_ahead() const {
  if (!link) return objects_to(site_.options.eviction) && !has_agreed_to(site_.options.eviction);
  return link->exchange ? is_sending_backlog() || link->relayed.remains()
                        : link->relinks || asks_for_data(link->stance);
}

bool Peer::is_silent() const { return site_.rounds.silence_of(name) >= kMissedHeartbeats; }

PeerState Peer::state() const {
  if (!link) return PeerState::connecting;
  if (link->exchange) return link->exchange->caught_up() ? PeerState::linked : PeerState::catching_up;
  if (link->asked_for_data_at) return PeerState::donating;
  if (asks_for_data(link->stance)) return PeerState::syncing;
  const bool diverged = link->stance == Stance::diverged || (link->theirs && link->theirs->stance == Stance::diverged);
  return diverged ? PeerState::diverged : PeerState::comparing;
}

PeerInfo Peer::info() const {
  return {.name = name,
          .state = state(),
          .reason = reason,
          .silence = Millis(count_ms(site_.rounds.silence_of(name))),
          .clock_ahead_by = clock_ahead_by_,
          .lag = Millis(count_ms(lag_.lag(site_.env.now()))),
          .member = site_.state.standing_of(name).is_member(),
          .protocol = link ? link->pair.version : 0,
          .outbox_bytes = link && link->exchange ? link->exchange->outbox_bytes() : 0};
}

// The addresses of a peer often fail for different reasons, which would otherwise alternate in the server log.
void Peer::log_reason() {
  constexpr Seconds kRepeatAfter{300};
  if (reason == logged_reason_ || (reason.empty() && state() != PeerState::linked)) return;
  const Instant now = site_.env.now();
  if (now < next_log_at_) return;
  logged_reason_ = reason;
  std::erase_if(logged_at_, [&](const auto& each) { return reason.empty() || now - each.second >= kRepeatAfter; });
  if (!logged_at_.emplace(reason, now).second) return;
  next_log_at_ = now + kHeartbeatInterval;
  site_.env.log(state() == PeerState::diverged ? Notice::Level::warning : Notice::Level::notice,
                fmt::format("Site link to {}: {}", name, reason.empty() ? "linked" : reason));
}

}  // namespace holdfast::node::sites
