#include "sentinel/core/peers/peers.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "sentinel/core/links/pacing.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kMinPeerReconnect{100};
constexpr Millis kStrangerPause{1000};

}  // namespace

PeerView& Peers::learn(Step& step, MonitoredPrimary& p, const RunId& id, const Endpoint& address, bool found) {
  auto& peer = peers_[id];
  if (!peer) {
    peer = std::make_unique<Peer>();
    peer->id = id;
    peer->address = address;
    peer->link.reset(step.now);
    peer->link.retry_at = step.now;
    peer->deadline = step.now;
    peer->ping_period = step.timings.ping_period;
  }
  const auto [entry, added] = p.peers.try_emplace(id);
  if (added) {
    PeerView& view = entry->second;
    view.peer = peer.get();
    view.asked_at = view.hello_sent = view.last_hello = view.configuration_asked = kLongAgo;
    view.configuration_wanted = true;  // its answer also says whether it waits for newer data, as we do
    if (!found) view.last_hello = step.now;
    peer->ping_period = std::min(peer->ping_period, p.ping_period(step.timings));
    if (found) {
      step.notify(Event::sentinel, p, *peer);
      step.save_soon();
    }
    step.touch(p);
  }
  return entry->second;
}

PeerView& Peers::meet(Step& step, MonitoredPrimary& p, const RunId& id, const Endpoint& address) {
  std::vector<RunId> replaced;
  for (const auto& [other, view] : p.peers) {
    if (other != id && view.peer->address == address) replaced.push_back(other);
  }
  for (const RunId& other : replaced) {
    step.notify(Event::sentinel_invalid_addr, p, *p.peers.at(other).peer);
    drop(step, p, other);
  }
  return learn(step, p, id, address, true);
}

void Peers::switch_address(Step& step, const MonitoredPrimary& p, Peer& peer, const Endpoint& address) {
  step.notify(Event::sentinel_address_switch, p,
              fmt::format(" ip {} port {} for {}", address.host, address.port, peer.id.view()));
  move(step, peer, address);
  peer.announced_at = step.now;
  step.save();
}

void Peers::drop(Step& step, MonitoredPrimary& p, RunId id) {
  p.peers.erase(id);
  const bool used = std::any_of(step.primaries.begin(), step.primaries.end(),
                                [&](const auto& other) { return other.second->peers.contains(id); });
  if (!used) {
    if (const auto peer = peers_.find(id); peer != peers_.end()) {
      connections_.close(step, peer->second->link);
      peers_.erase(peer);
    }
  }
  step.save_soon();
  step.touch(p);
}

void Peers::move(Step& step, Peer& peer, const Endpoint& address) {
  connections_.close(step, peer.link);
  peer.address = address;
  peer.deadline = step.now;
}

void Peers::begin_anew(Step& step, MonitoredPrimary& p) {
  std::vector<RunId> gone;
  for (auto& [id, view] : p.peers) {
    if (!view.peer->link.up() || view.s_down) {
      gone.push_back(id);
      continue;
    }
    Peer* peer = view.peer;
    view = PeerView{.peer = peer, .confirm_by = step.now + 2 * kQuietHellos * step.timings.publish_period};
    view.asked_at = view.hello_sent = view.last_hello = view.configuration_asked = kLongAgo;
  }
  for (const RunId& id : gone) drop(step, p, id);
}

void Peers::drop_unconfirmed(Step& step, MonitoredPrimary& p) {
  std::vector<RunId> gone;
  for (const auto& [id, view] : p.peers) {
    if (view.confirm_by && step.due(*view.confirm_by)) gone.push_back(id);
  }
  for (const RunId& id : gone) {
    step.notify(Event::sentinel_forgotten, p, *p.peers.at(id).peer);
    drop(step, p, id);
  }
}

void Peers::renew(Step& step, bool new_login) {
  for (auto& [id, peer] : peers_) {
    if (new_login) connections_.close(step, peer->link);
    peer->deadline = step.now;
  }
}

void Peers::refresh_periods(Step& step) {
  for (auto& [id, peer] : peers_) peer->ping_period = step.timings.ping_period;
  for (auto& [name, p] : step.primaries) {
    for (auto& [id, view] : p->peers) {
      view.peer->ping_period = std::min(view.peer->ping_period, p->ping_period(step.timings));
    }
  }
}

void Peers::watch(Step& step) {
  for (auto& [id, peer] : peers_) {
    if (peer->deadline <= step.now) watch(step, *peer);
  }
}

Instant Peers::next_due() const {
  Instant next = kNever;
  for (const auto& [id, peer] : peers_) next = std::min(next, peer->deadline);
  return next;
}

void Peers::excuse(Step& step, Nanos late) {
  std::set<const Link*> down;
  for (const auto& [name, p] : step.primaries) {
    for (const auto& [id, view] : p->peers) {
      if (view.s_down) down.insert(&view.peer->link);
    }
  }
  for (auto& [id, peer] : peers_) peer->link.excuse(late, step.now, down.contains(&peer->link));
}

void Peers::connected(Step& step, Peer& peer) {
  peer.identified = false;
  peer.keeps_records.reset();
  peer.deadline = step.now;
  connections_.send(step, peer.link, Request{.kind = Request::Kind::identify}, 0);
}

// One that refuses to say who it is, for want of a permission, is taken for whom it was.
void Peers::on_identity(Step& step, Peer& peer, const Reply& reply) {
  if (reply.type == Reply::Type::bulk && reply.text != peer.id.view()) {
    peer.refusals.note(Refusals::Of::connection, "another sentinel responds at its address");
    connections_.close(step, peer.link);
    peer.link.retry_at = step.now + kStrangerPause;
    peer.deadline = step.now;
    return;
  }
  identified(step, peer);
}

void Peers::identified(Step& step, Peer& peer) {
  peer.identified = true;
  for (auto& [name, p] : step.primaries) {
    const auto view = p->peers.find(peer.id);
    if (view == p->peers.end()) continue;
    view->second.ask_wanted = true;
    view->second.hello_sent = kLongAgo;
    step.touch(*p);
  }
}

void Peers::disconnected(Step& step, Peer& peer, LinkEnd how) {
  connections_.lost(step, peer.link, how, std::max(kMinPeerReconnect, peer.ping_period));
  peer.deadline = step.now;
}

void Peers::on_ping(Step& step, Peer& peer, const PendingRequest& request, const Reply& reply) {
  if (!connections_.answered_ping(step, peer.link, request, reply)) return;
  if (!peer.identified) identified(step, peer);  // it has not answered the question before
  peer.link.answered(step.now);
  for (auto& [name, p] : step.primaries) {
    const auto view = p->peers.find(peer.id);
    if (view != p->peers.end() && view->second.s_down) step.touch(*p);
  }
}

std::vector<Peer*> Peers::named(const HostNames& names, std::string_view name) const {
  std::vector<Peer*> found;
  for (const auto& [id, peer] : peers_) {
    if (names.named(peer->address, name)) found.push_back(peer.get());
  }
  return found;
}

Endpoint Peers::primary_as_called_by(const Step& step, const PeerView& view, const MonitoredPrimary& p) {
  const bool told = !view.primary_as_called.host.empty() && view.hello_primary == p.node->address;
  return told ? view.primary_as_called : step.shown(p.node->address);
}

// A primary that we know by a loopback address is on our own host, and so are the sentinels that call it the same.
Endpoint Peers::primary_as_meant_by(Step& step, const MonitoredPrimary& p, const Endpoint& peer, const Endpoint& told) {
  return is_loopback(p.node->address.host) ? step.known(told) : step.known(told, peer);
}

ConnectLink Peers::target_of(const Step& step, const Endpoint& address) {
  const bool has_login = !step.globals.sentinel_pass.empty();
  return {.link = 0,
          .kind = LinkKind::command,
          .address = address,
          .zone = step.names.zone_of(address),
          .auth_user = has_login ? step.globals.sentinel_user : std::string(),
          .auth_pass = has_login ? step.globals.sentinel_pass : step.setup.password,
          .client_name = step.setup.name_at_peers(),
          .renames = nullptr,
          .to_sentinel = true};
}

void Peers::watch(Step& step, Peer& peer) {
  step.begin_look();
  const Millis down_after = peer.ping_period * 10;
  const ConnectLink target = target_of(step, peer.address);
  if (connections_.keep_connected(step, peer.link, LinkOwner{.peer = &peer}, target, connect_timeout(down_after))) {
    if (!connections_.ping(step, peer.link, peer.ping_period, down_after, nullptr)) {
      peer.deadline = step.now + Millis(1);
      return;
    }
  }
  peer.deadline = step.next_due();
}

}  // namespace holdfast::sentinel
