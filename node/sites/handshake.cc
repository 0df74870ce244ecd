#include "node/sites/handshake.h"

namespace holdfast::node::sites {

namespace {

constexpr std::string_view kSuperseded = "this site has a newer primary; if this lasts, make this node its replica";
constexpr std::string_view kUnnamedReplica = "a replica does not have this site's site-name; set it on every node";

}  // namespace

void Handshake::take_term() {
  for (Peer& peer : peers_) peer.close_connections("this primary has taken a new term");
  site_.rounds.take_term();
  site_.edits.writer = site_.rounds.term().writer;
}

void Handshake::receive_status(Peer& peer, const Status& status) {
  if (peer.link->exchange) {
    peer.link->relayed.set_peer_catching_up(status.stance == Stance::relaying);
    if (status.stance != Stance::link && status.stance != Stance::relaying)
      peer.close_link("the peer has withdrawn from the site link");
    return;
  }
  peer.link->theirs = status;
  if (site_.state.exists() && !syncing()) {
    const Standing own = site_.state.standing_of(site_.state.name);
    if (status.dataset == site_.state.dataset && status.receiver.is_member_as(own.incarnation) &&
        status.receiver > own) {
      site_.rounds.learn(site_.state.name, {status.receiver});
      for (Peer& each : peers_) each.close_connections(kSuperseded);
      return;
    }
    if (site_.rounds.superseded() && status.receiver_is_silent) return take_term();
  }
  negotiate(peer);
}

Result<> Handshake::join(Peer& peer) {
  if (syncing()) return fail("a site sync is already in progress");
  if (!peer.link || !peer.link->theirs) return fail("site {} is not connected: {}", peer.name, peer.reason);
  if (peer.link->exchange) return fail("this site is already linked with site {}", peer.name);
  if (peer.state() == PeerState::donating) return fail("site {} is receiving this site's data", peer.name);
  if (!site_.env.replicas_have_site_name()) return fail("{}", kUnnamedReplica);
  peer.link->relinks = false;
  request_data(peer, Stance::join);
  peer.reason = "an operator has run SITE JOIN";
  return {};
}

void Handshake::negotiate(Peer& peer) {
  if (!peer.link || peer.link->exchange) return;
  SiteLink& link = *peer.link;
  if (link.theirs && asks_for_data(link.theirs->stance)) {
    if (const auto donated = donate(peer); !donated) {
      site_.send(link.pair.output, Refusal{donated.error().text});
      return peer.close_link(donated.error().text);
    }
  } else if (!asks_for_data(link.stance) && !link.asked_for_data_at) {
    choose_stance(peer);
    if (!peer.link) return;
  }
  send_status(peer);
  if (link.stance == Stance::link && link.theirs->stance == Stance::link) peer.begin_exchange();
}

void Handshake::choose_stance(Peer& peer) {
  SiteLink& link = *peer.link;
  if (syncing() || site_.rounds.superseded() || must_found_) {
    link.stance = Stance::unavailable;
    if (!must_found_) peer.reason = syncing() ? "this site is syncing from another peer" : kSuperseded;
    return;
  }
  if (!link.theirs) return;
  // choose_founder() decides while neither side has a site state.
  const bool founding = !site_.state.exists() && link.theirs->dataset == 0;
  if (founding && link.stance != Stance::unavailable) return;

  Verdict verdict = judge(peer);
  if (asks_for_data(verdict.stance) && would_purge_kept_keys()) {
    verdict = {Stance::diverged,
               "this site could take the peer's data only by deleting the keys that its clients have written, "
               "also at a site that must keep them"};
  }
  // Both sites must compare the same two sides, or each could wait for the other.
  if (verdict.compares_sides && link.offered_side != peer.own_traits().side)
    return peer.close_link("the members of this site's dataset have changed");
  link.relinks = verdict.stance == Stance::join;
  if (asks_for_data(verdict.stance)) {
    if (const std::string_view obstacle = obstacle_to_sync(verdict); !obstacle.empty()) {
      verdict = {Stance::wait, obstacle};
    } else {
      if (link.relinks) site_.env.continuity().relink_pace.attempted(site_.env.now());
      request_data(peer, verdict.stance);
    }
  }
  link.stance = verdict.stance;
  peer.reason = verdict.reason;
  if (peer.state() != PeerState::diverged) return;
  if (link.stance != Stance::diverged) peer.reason = "the peer cannot merge, and its INFO sites says why";
  peer.reason += ". The sites have diverged: run SITE JOIN at the one whose writes are to be discarded";
}

Verdict Handshake::judge(Peer& peer) {
  SiteLink& link = *peer.link;
  const bool awaits_member = std::ranges::any_of(peers_, [&](const Peer& other) {
    return site_.state.standing_of(other.name).is_member() &&
           (other.state() == PeerState::connecting || other.state() == PeerState::catching_up);
  });
  if (awaits_member) link.expects_news_since = site_.env.now();
  const Comparison comparison{.own = site_.state,
                              .empty = site_.store.key_count() == 0,
                              .cache = site_.options.cache,
                              .peer = peer.name,
                              .peer_term = link.pair.rank.term,
                              .theirs = *link.theirs,
                              .expects_news = site_.env.now() - link.expects_news_since < kSilenceTimeout,
                              .term_ends_conflict = site_.rounds.conflicts_with(link.theirs->term_ends),
                              .own_traits = peer.own_traits(),
                              .their_traits = link.traits};
  const Verdict verdict = judge_peer(comparison);
  if (!verdict.stale || !site_.accepted_writes) return verdict;
  site_.set_unshared();
  return judge_peer(comparison);
}

// After an automatic sync, a cache evicts the keys that its clients have written, at all sites.
bool Handshake::would_purge_kept_keys() const {
  if (!site_.options.cache || std::ranges::none_of(peers_, &Peer::side_keeps_keys)) return false;
  return site_.state.exists() ? site_.state.unshared || site_.accepted_writes
                              : site_.env.continuity().undelivered.has_value();
}

std::string_view Handshake::obstacle_to_sync(const Verdict& verdict) const {
  if (!site_.env.replicas_have_site_name()) return kUnnamedReplica;
  // The donor would relay this site's evictions.
  if (std::ranges::any_of(peers_, [&](const Peer& each) { return each.objects_to(site_.options.eviction); }))
    return "this site would evict keys that a third site must keep; give all the same maxmemory and maxmemory-policy";
  if (verdict.stance == Stance::join && !site_.env.continuity().relink_pace.allows_attempt(site_.env.now()))
    return "this cache will take the peer's data again after a pause; if this repeats, raise site-metadata-limit";
  return {};
}

void Handshake::send_status(Peer& peer) {
  SiteLink& link = *peer.link;
  const bool heartbeat = site_.env.now() >= link.next_status_at;
  Status status{.stance = link.stance,
                .dataset = site_.state.dataset,
                .incarnation = site_.state.standing_of(site_.state.name).incarnation,
                .round = site_.state.round,
                .keys = heartbeat ? site_.store.key_count() : link.sent->keys,
                .receiver = site_.state.standing_of(peer.name),
                .receiver_is_silent = site_.rounds.silence_of(peer.name) >= kSilenceTimeout,
                .term_ends = site_.state.term_ends};
  for (auto start = site_.state.starts.rbegin();
       start != site_.state.starts.rend() && status.views.size() < kComparedViews; ++start) {
    status.views.push_back(start->view);
  }
  const bool same_stance = link.sent && link.sent->stance == status.stance;
  if (same_stance && (!site_.env.has_room(link.pair.output) || (!heartbeat && link.sent == status))) return;
  site_.send(link.pair.output, status);
  link.sent = std::move(status);
  link.next_status_at = site_.env.now() + kHeartbeatInterval;
}

// Except in a cache that relinks, clients get LOADING from here on, because the sync would discard their writes.
void Handshake::request_data(Peer& donor, Stance stance) {
  for (Peer& peer : peers_) {
    if (peer.link && (peer.link->exchange || peer.link->donation))
      peer.close_link("this site is syncing from another peer");
  }
  donor.link->stance = stance;
}

Result<> Handshake::admit(Peer& peer) {
  SiteLink& link = *peer.link;
  const bool joins = link.theirs->stance == Stance::join;
  if (syncing()) return fail("site {} is itself syncing", site_.options.name);
  if (site_.rounds.superseded()) return fail("site {} has a newer primary", site_.options.name);
  const Standing known = site_.state.standing_of(peer.name);
  if (!joins && link.theirs->dataset != 0 && !known.is_member_as(link.theirs->incarnation)) {
    return fail("site {} is no longer a member, and needs SITE JOIN", peer.name);
  }
  if (!site_.state.exists()) {
    if (auto founded = found(); !founded) return founded;
  }
  link.stance = Stance::wait;
  if (!link.asked_for_data_at) link.asked_for_data_at = site_.env.now();
  // A diverged member stalls the rounds, so the metadata is often at its limit when that member joins. The limit would
  // then cancel the sync immediately.
  if ((joins || !known.is_member()) && site_.store.metadata_bytes() > site_.options.metadata_limit / 2 &&
      site_.env.now() - *link.asked_for_data_at < kLongestWaitForRoom) {
    peer.reason = "the peer's sync waits until the metadata is below half of site-metadata-limit";
    return known.is_member() ? site_.rounds.forget(peer.name) : Result<>();
  }
  if (auto admitted = site_.rounds.admit(peer.name, link.pair.rank.term, joins); !admitted) return admitted;
  site_.rounds.propagate();
  link.donation = Donation{site_.state.standing_of(peer.name).incarnation, site_.env.request_durability()};
  peer.reason = "the peer is receiving this site's data";
  return {};
}

Result<> Handshake::donate(Peer& peer) {
  SiteLink& link = *peer.link;
  if (!link.donation) {
    if (auto admitted = admit(peer); !link.donation) return admitted;
  }
  // If a failover lost the membership, the receiver would have diverged from the start.
  if (link.donation->awaited_offset && site_.rounds.is_durable(*link.donation->awaited_offset)) {
    link.donation->awaited_offset.reset();
    site_.env.send_snapshot(link.pair.output);
  }
  return {};
}

// The first site by name chooses, and keeps its choice while that site link lasts. A status on a later site link shows
// whether the chosen site has founded a dataset, so two sites never found one each.
void Handshake::choose_founder() {
  if (syncing()) return;
  bool all_without_state = !peers_.empty(), chooses = true, chosen = false;
  Peer* largest = nullptr;
  uint64_t most_keys = site_.store.key_count();
  for (Peer& peer : peers_) {
    const Status* theirs = peer.link && peer.link->theirs ? &*peer.link->theirs : nullptr;
    if (theirs == nullptr || theirs->dataset != 0 || theirs->stance == Stance::unavailable) {
      all_without_state = false;
      continue;
    }
    peer.reason = peer.link->stance == Stance::found
                      ? "the peer has the most keys and is to found the dataset; if this lasts, see INFO sites there"
                      : "the dataset will be founded once all sites are reachable and ready";
    chooses &= site_.options.name < peer.name && peer.link->stance != Stance::found;
    chosen |= theirs->stance == Stance::found;
    if (theirs->keys > most_keys) {
      largest = &peer;
      most_keys = theirs->keys;
    }
  }
  if (!must_found_ && !(all_without_state && (chooses || chosen))) return;
  if (!must_found_ && chooses && largest != nullptr) {
    largest->link->stance = Stance::found;
  } else if (const auto founded = found(); !founded) {
    for (Peer& peer : peers_) peer.reason = founded.error().text;
  }
}

Result<> Handshake::found() {
  if (site_.store.has_refused_types())
    return fail("site {} has keys of types that cannot be merged, such as streams; delete them", site_.options.name);
  if (!site_.env.replicas_have_site_name())
    return fail("a replica of site {} does not have its site-name; set it on every node", site_.options.name);
  site_.store.reset_metadata();
  site_.rounds.found(site_.options.name);
  must_found_ = false;
  site_.env.log(Notice::Level::notice, fmt::format("This site has founded the dataset {:016x}", site_.state.dataset));
  return {};
}

}  // namespace holdfast::node::sites
