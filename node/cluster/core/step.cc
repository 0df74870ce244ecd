#include "node/cluster/core/step.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "node/cluster/core/forgetting.h"

namespace holdfast::cluster {

namespace {

constexpr size_t kMinGossip = 3;
constexpr size_t kGossipShare = 10;  // one in so many members
// Slots may be moved as soon as a new node says that it is ok: all must know it by then, and it them.
constexpr size_t kGossipToStranger = 100;
constexpr Seconds kNewMember{1};

uint32_t unix_seconds(WallTime time) { return static_cast<uint32_t>(to_unix_ms(time) / 1000); }

GossipEntry entry_of(const Member& member) {
  return {.id = member.id,
          .ping_sent_s = unix_seconds(member.ping_sent),
          .pong_received_s = unix_seconds(member.pong_received),
          .ip = member.address.ip,
          .port = member.address.port,
          .bus_port = member.address.bus_port,
          .other_port = member.address.other_port,
          .flags = member.flags};
}

}  // namespace

std::string shown(const Member& member) {
  return fmt::format("{} ({}{}{}:{})", member.id.view(), member.nodename, member.nodename.empty() ? "" : ", ",
                     member.address.ip, member.address.port);
}

Header Step::header(MessageType type, uint8_t flags) const {
  const Member& me = s.table.myself();
  const Member* head = me.primary ? s.table.find(*me.primary) : nullptr;
  const Member& speaks_for = me.is_replica() && head != nullptr ? *head : me;
  if (s.manual.writes_held_until) flags |= message_flag::kPaused;
  const bool unready = me.is_replica() ? loading() : s.unconfirmed.has_value();
  return {.type = type,
          .current_epoch = s.table.current_epoch(),
          .config_epoch = speaks_for.config_epoch,
          .offset = me.offset,
          .sender = me.id,
          .slots = speaks_for.slots,
          .primary = me.is_replica() ? me.primary : std::nullopt,
          .ip = s.options.announce_ip,
          .port = s.options.port,
          .other_port = s.options.other_port,
          .bus_port = s.options.bus_port,
          .node_flags = static_cast<uint16_t>((me.flags & node_flag::kKnown) | (unready ? kUnready : 0)),
          .state_ok = s.table.ok(),
          .message_flags = static_cast<uint8_t>(flags | message_flag::kHasExtensions),
          .takes_client_address = true};
}

Gossip Step::gossip(const NodeId& to) {
  std::vector<const Member*> others;
  Gossip gossip{.entries = {}, .hostname = s.options.announce_hostname};
  for (const auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (member.has(node_flag::kHandshake)) continue;
    // Who is down also if another node has its address: a primary that has lost its folder must be replaced.
    if (s.is_down(member) || (id != to && peer.joined && now < *peer.joined + kNewMember)) {
      gossip.entries.push_back(entry_of(member));
    } else if (!member.has(node_flag::kNoAddress) && id != to && (peer.up || member.slot_count > 0)) {
      others.push_back(&member);
    }
  }
  size_t wanted = std::max(kMinGossip, (s.peers.size() + 1) / kGossipShare);
  if (to.is_zero()) wanted = std::max(wanted, kGossipToStranger);
  for (; wanted > 0 && !others.empty(); --wanted) {
    std::swap(others[s.random.below(others.size())], others.back());
    gossip.entries.push_back(entry_of(*others.back()));
    others.pop_back();
  }
  return gossip;
}

Message Step::gossip_message(const Link& link, Header header) {
  Gossip body = gossip(link.member);
  if (link.dialect >= Dialect::redis_7_2) {
    body.nodename = s.options.nodename;
    body.forgotten = forgotten_nodes(*this);
    body.shard = s.table.shard_of(s.myself());
  }
  if (link.dialect >= Dialect::valkey) body.client = s.options.client;
  // A member that has a second port understands ours, even before it has spoken on this link.
  const Member* to = s.table.find(link.member);
  const bool knows_both_ports = link.dialect >= Dialect::redis_7_2 || (to != nullptr && to->address.other_port != 0);
  if (!s.options.tls_bus && !knows_both_ports) {
    header.other_port = 0;
    for (GossipEntry& entry : body.entries) entry.other_port = 0;
  }
  return {std::move(header), std::move(body)};
}

void Step::send(LinkId link, MessageType type, Body body, uint8_t flags) {
  Message message{header(type, flags), std::move(body)};
  if (type == MessageType::ping || type == MessageType::pong || type == MessageType::meet) {
    const auto to = s.links.find(link);
    message = gossip_message(to == s.links.end() ? Link() : to->second, std::move(message.header));
  }
  auto bytes = std::make_shared<const std::string>(encode(message));
  ++s.counts.sent[static_cast<size_t>(type)];
  actions.sends.emplace_back(SendBytes{.link = link, .bytes = std::move(bytes), .type = type});
}

bool Step::tell(const Peer& peer, MessageType type, Body body, uint8_t flags) {
  if (!peer.up) return false;
  send(peer.link, type, std::move(body), flags);
  return true;
}

void Step::tell_back(const Peer& peer, MessageType type, Body body) {
  if (peer.up) return;
  const auto link = std::find_if(s.links.rbegin(), s.links.rend(), [&](const auto& entry) {
    return !entry.second.outgoing && entry.second.member == peer.member->id;
  });
  if (link != s.links.rend()) send(link->first, type, std::move(body));
}

void Step::tell_all(MessageType type, const Body& body, uint8_t flags) {
  const auto bytes = std::make_shared<const std::string>(encode({header(type, flags), body}));
  for (const auto& [id, peer] : s.peers) {
    if (!peer.up || peer.member->has(node_flag::kHandshake)) continue;
    ++s.counts.sent[static_cast<size_t>(type)];
    actions.sends.emplace_back(SendBytes{.link = peer.link, .bytes = bytes, .type = type});
  }
}

void Step::ping(Peer& peer) {
  Member& member = *peer.member;
  send(peer.link, member.has(node_flag::kMeet) ? MessageType::meet : MessageType::ping);
  if (peer.pings.empty()) member.ping_sent = around.wall;
  peer.pings.push_back(now);
  peer.pinged = now;
  peer.ping_now = peer.role_in_doubt = false;
  peer.told = s.news();
  if (!peer.owes_since) peer.owes_since = now;
}

void Step::announce() {
  for (const auto& [id, peer] : s.peers) {
    if (peer.member->has(node_flag::kHandshake)) continue;
    if (!tell(peer, MessageType::pong)) tell_back(peer, MessageType::ping);  // there a PONG would pass for an answer
  }
}

void Step::connect(const Member& member, Peer& peer) {
  peer.link = ++s.last_link;
  peer.up = false;
  peer.link_since = now;
  peer.pings.clear();
  if (!peer.owes_since) peer.owes_since = now;
  const Address& at = member.former ? *member.former : member.address;
  s.links[peer.link] = {
      .member = member.id, .outgoing = true, .created = around.wall, .peer_ip = at.ip, .local_ip = {}};
  actions.sends.emplace_back(ConnectLink{.link = peer.link, .ip = at.ip, .port = at.bus_port});
}

void Step::disconnect(Peer& peer) {
  if (peer.link != 0) close(peer.link);
}

void Step::close(LinkId link) {
  const auto it = s.links.find(link);
  if (it == s.links.end()) return;
  if (const auto peer = s.peers.find(it->second.member); peer != s.peers.end() && peer->second.link == link) {
    peer->second.link = 0;
    peer->second.up = false;
    peer->second.link_since = now;
    peer->second.pings.clear();
    peer->second.member->connected = false;
  }
  s.links.erase(it);
  actions.sends.emplace_back(CloseLink{link});
}

}  // namespace holdfast::cluster
