// The part of SiteMachine that takes a peer from its first greeting to an exchange of packets, a sync or divergence.
#include <algorithm>

#include "node/sites/site_machine.h"

namespace holdfast::node::sites {

Greeting SiteMachine::greeting() const {
  return {.site = options_.name,
          .databases = static_cast<uint64_t>(store_.databases()),
          .epoch = env_.epoch(),
          .term = term()};
}

Result<> SiteMachine::check_greeting(const Greeting& theirs) const {
  if (theirs.oldest_version > kProtocolVersion || theirs.newest_version < kProtocolVersion) {
    return fail("site {} speaks protocol versions {} to {}, but site {} speaks version {}", theirs.site,
                theirs.oldest_version, theirs.newest_version, options_.name, kProtocolVersion);
  }
  if (std::ranges::count(options_.peers, theirs.site) == 0) {
    return fail("site {} has no site-peer named {}", options_.name, theirs.site);
  }
  if (theirs.databases != static_cast<uint64_t>(store_.databases())) {
    return fail("site {} has {} databases, but site {} has {}", theirs.site, theirs.databases, options_.name,
                store_.databases());
  }
  return {};
}

void SiteMachine::accept(ConnectionId connection, std::string_view bytes) {
  const auto refuse = [&](std::string_view reason) {
    send(connection, Refusal{reason});
    env_.close(connection);
  };
  if (stopped_) return refuse("the node is changing its role or its dataset");
  const Result<Message> message = parse_message(bytes.substr(0, kMaxControlBytes + 1), store_);
  const Greeting* theirs = message ? std::get_if<Greeting>(&*message) : nullptr;
  if (theirs == nullptr) return refuse("the greeting is malformed");
  if (const auto checked = check_greeting(*theirs); !checked) return refuse(checked.error().text);
  send(connection, greeting());
  Peer& peer = *find_peer(theirs->site);
  peer.pairing.called(connection, {theirs->epoch, theirs->term});
  pair_connections(peer);
}

void SiteMachine::receive_greeting(Peer& peer, ConnectionId connection, const Message& message) {
  const auto* theirs = std::get_if<Greeting>(&message);
  if (theirs == nullptr) return disconnected(connection, "the peer sent no greeting");
  if (theirs->site != peer.name)
    return disconnected(connection, fmt::format("its address belongs to site {}", theirs->site));
  if (const auto checked = check_greeting(*theirs); !checked) return disconnected(connection, checked.error().text);
  if (!peer.link) peer.reason = "the peer is reachable, but has not connected to this node";
  peer.pairing.reached({theirs->epoch, theirs->term}, peer.pair());
  pair_connections(peer);
}

void SiteMachine::pair_connections(Peer& peer) {
  const std::optional<ConnectionPair> pair = peer.pairing.take_pair();
  if (!pair) return;
  close_link(peer, {});
  peer.link = SiteLink{.pair = *pair, .paired_at = env_.now(), .heard_at = env_.now()};
  peer.reason = "the sites are comparing their states";
  negotiate(peer);
}

void SiteMachine::receive_status(Peer& peer, const Status& status) {
  if (peer.link->exchange) {
    if (status.stance != Stance::link) close_link(peer, "the peer has withdrawn from the site link");
    return;
  }
  peer.link->theirs = status;
  if (state_.exists() && !syncing()) {
    const Standing own = state_.standing_of(state_.name);
    if (status.dataset == state_.dataset && status.receiver.is_member_as(own.incarnation) && status.receiver > own) {
      rounds_.learn(state_.name, {status.receiver});
      return close_connections("this site has a newer primary");
    }
    if (rounds_.superseded() && status.receiver_is_silent) return take_term();
  }
  negotiate(peer);
}

void SiteMachine::receive_snapshot(Peer& peer, const SnapshotPiece& piece) {
  if (!asks_for_data(peer.link->stance)) return close_link(peer, "the peer sent a snapshot that was not requested");
  env_.receive_snapshot(peer.link->pair.input, piece.bytes, piece.last);
  if (piece.last) stop();
}

void SiteMachine::negotiate(Peer& peer) {
  SiteLink& link = *peer.link;
  if (link.theirs && asks_for_data(link.theirs->stance)) {
    if (const auto donated = donate(peer); !donated) {
      send(link.pair.output, Refusal{donated.error().text});
      return close_link(peer, donated.error().text);
    }
  } else if (!asks_for_data(link.stance) && !link.donation) {
    choose_stance(peer);
  }
  send_status(peer);
  if (link.stance == Stance::link && link.theirs->stance == Stance::link) begin_exchange(peer);
}

void SiteMachine::choose_stance(Peer& peer) {
  SiteLink& link = *peer.link;
  if (syncing() || rounds_.superseded() || must_found_) {
    link.stance = Stance::unavailable;
    if (!must_found_)
      peer.reason = syncing() ? "this site is syncing from another peer" : "this site has a newer primary";
    return;
  }
  if (!link.theirs) return;
  // choose_founder() decides while neither side has a site state.
  const bool founding = !state_.exists() && link.theirs->dataset == 0;
  if (founding && link.stance != Stance::unavailable) return;

  const Comparison comparison{.own = state_,
                              .empty = store_.key_count() == 0,
                              .cache = options_.cache,
                              .peer = peer.name,
                              .peer_term = link.pair.rank.term,
                              .theirs = *link.theirs,
                              .just_met = env_.now() - link.paired_at < kSilenceTimeout};
  Verdict verdict = judge_peer(comparison);
  if (verdict.stale && accepted_writes_) {
    set_unshared();
    verdict = judge_peer(comparison);
  }
  if (verdict.stance == Stance::sync && !env_.replicas_have_site_name()) {
    verdict = {Stance::wait, "a replica does not have this site's site-name"};
  }
  if (verdict.stance == Stance::sync) request_data(peer, Stance::sync);
  link.stance = verdict.stance;
  peer.reason = verdict.reason;
  if (peer.state() != PeerState::diverged) return;
  if (peer.reason.empty()) peer.reason = "the peer cannot merge";
  peer.reason += ". The sites have diverged: run SITE JOIN at the one whose writes are to be discarded";
}

void SiteMachine::send_status(Peer& peer) {
  SiteLink& link = *peer.link;
  const bool heartbeat = env_.now() >= link.heartbeat_at;
  Status status{.stance = link.stance,
                .dataset = state_.dataset,
                .incarnation = state_.standing_of(state_.name).incarnation,
                .round = state_.round,
                .keys = heartbeat ? store_.key_count() : link.sent->keys,
                .receiver = state_.standing_of(peer.name),
                .receiver_is_silent = rounds_.silence_of(peer.name) >= kSilenceTimeout};
  for (auto start = state_.starts.rbegin(); start != state_.starts.rend() && status.views.size() < kComparedViews;
       ++start) {
    status.views.push_back(start->view);
  }
  const bool same_stance = link.sent && link.sent->stance == status.stance;
  if (same_stance && (!env_.has_room(link.pair.output) || (!heartbeat && link.sent == status))) return;
  send(link.pair.output, status);
  link.sent = std::move(status);
  link.heartbeat_at = env_.now() + kHeartbeatInterval;
}

// Clients get LOADING from here on, because the sync would discard a write that followed the decision.
void SiteMachine::request_data(Peer& donor, Stance stance) {
  for (Peer& peer : peers_) {
    if (peer.link && (peer.link->exchange || peer.link->donation))
      close_link(peer, "this site is syncing from another peer");
  }
  donor.link->stance = stance;
}

Result<> SiteMachine::donate(Peer& peer) {
  SiteLink& link = *peer.link;
  if (!link.donation) {
    const bool joins = link.theirs->stance == Stance::join;
    if (syncing()) return fail("site {} is itself syncing", options_.name);
    if (rounds_.superseded()) return fail("site {} has a newer primary", options_.name);
    if (!joins && link.theirs->dataset != 0 && !state_.standing_of(peer.name).is_member_as(link.theirs->incarnation)) {
      return fail("site {} is no longer a member", peer.name);
    }
    if (!state_.exists()) {
      if (auto founded = found(); !founded) return founded;
    }
    if (auto admitted = rounds_.admit(peer.name, link.pair.rank.term, joins); !admitted) return admitted;
    rounds_.propagate();
    link.donation = Donation{state_.standing_of(peer.name).incarnation, env_.request_durability()};
    link.stance = Stance::wait;
    peer.reason = "the peer is receiving this site's data";
  }
  // If a failover lost the membership, the receiver would have diverged from the start.
  if (link.donation->awaited_offset && rounds_.is_durable(*link.donation->awaited_offset)) {
    link.donation->awaited_offset.reset();
    env_.send_snapshot(link.pair.output);
  }
  return {};
}

// The first site by name chooses, and keeps its choice while that site link lasts. A status on a later site link shows
// whether the chosen site has founded a dataset, so two sites never found one each.
void SiteMachine::choose_founder() {
  if (syncing()) return;
  bool all_without_state = !peers_.empty(), chooses = true, chosen = false;
  Peer* largest = nullptr;
  uint64_t most_keys = store_.key_count();
  for (Peer& peer : peers_) {
    const Status* theirs = peer.link && peer.link->theirs ? &*peer.link->theirs : nullptr;
    if (theirs == nullptr || theirs->dataset != 0 || theirs->stance == Stance::unavailable) {
      all_without_state = false;
      continue;
    }
    peer.reason = "the dataset will be founded once all sites are reachable and ready";
    chooses &= options_.name < peer.name && peer.link->stance != Stance::found;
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

Result<> SiteMachine::found() {
  if (store_.has_refused_types())
    return fail("site {} has keys of types that cannot be merged; delete them", options_.name);
  if (!env_.replicas_have_site_name()) return fail("a replica of site {} does not have its site-name", options_.name);
  store_.reset_metadata();
  rounds_.found(options_.name);
  must_found_ = false;
  env_.log(Notice::Level::notice, fmt::format("This site has founded the dataset {:016x}", state_.dataset));
  return {};
}

}  // namespace holdfast::node::sites
