#include "node/cluster/core/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "common/base/ip_address.h"
#include "node/cluster/core/detection.h"
#include "node/cluster/core/forgetting.h"
#include "node/cluster/core/successors.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;
using namespace node_flag;  // NOLINT(google-build-using-namespace)

constexpr Nanos kShortestHandshake = Seconds(1);
constexpr Nanos kBetweenLookUps = Seconds(5);
constexpr Nanos kBetweenMeetingLookUps = Seconds(1);
constexpr uint16_t kTakenFromGossip = kPrimary | kReplica | kFailed | kTakesReplicas | kNoFailover;

Nanos handshake_limit(const Shared& s) { return std::max(s.timeout(), kShortestHandshake); }

void watch_meetings(Step& step) {
  std::erase_if(step.s.meetings, [&](const Meeting& meeting) {
    if (!step.due(meeting.until)) return false;
    step.notify(Level::warning, fmt::format("CLUSTER MEET failed: the name {} cannot be resolved", meeting.order.host));
    return true;
  });
  for (Meeting& meeting : step.s.meetings) {
    if (!step.due(meeting.next_look_up)) continue;
    meeting.next_look_up = step.now + kBetweenMeetingLookUps;
    step.due(meeting.next_look_up);
    step.actions.look_ups.push_back(meeting.order.host);
  }
}

Address address_in(const Header& header, const Link& link) {
  return {.ip = header.ip.empty() ? link.peer_ip : header.ip,
          .port = header.port,
          .other_port = header.other_port,
          .bus_port = header.bus_port};
}

void set_address(Step& step, Member& member, const Address& address) {
  if (address.ip != member.address.ip || address.port != member.address.port) {
    step.notify(Level::notice, fmt::format("{} is at {}:{} now", shown(member), address.ip, address.port));
  }
  const bool elsewhere = address.ip != member.address.ip || address.bus_port != member.address.bus_port;
  step.s.edit.move(member, address);
  step.s.edit.set_flag(member, kNoAddress, false);
  member.former.reset();
  if (elsewhere) step.disconnect(step.s.peers.at(member.id));
  step.save_soon();
  step.look_again();
}

void move_member(Step& step, Member& member, const Address& address) {
  if (address == member.address || address.ip.empty()) return;
  // A name may still lead to another node from here. Only the member's own answer at that address clears it.
  if (member.former && member.former->ip == address.ip && member.former->bus_port == address.bus_port) return;
  set_address(step, member, address);
}

void lose_address(Step& step, Member& member) {
  Peer& peer = step.s.peers.at(member.id);
  step.disconnect(peer);
  peer.listens = false;
  if (member.former) return;
  step.notify(Level::notice, fmt::format("Another node responds at the address of {}", shown(member)));
  if (!peer.owes_since) peer.owes_since = step.now;
  member.former = member.address;
  step.s.edit.move(member, {});
  step.s.edit.set_flag(member, kNoAddress, true);
  step.save_soon();
}

void learn_stranger(Step& step, const GossipEntry& entry) {
  if ((entry.flags & (kNoAddress | kHandshake)) != 0 || entry.ip.empty() || entry.id.is_zero()) return;
  if (is_forgotten(step, entry.id)) return;
  Member member{
      .id = entry.id,
      .address = {.ip = entry.ip, .port = entry.port, .other_port = entry.other_port, .bus_port = entry.bus_port},
      .flags = static_cast<uint16_t>(entry.flags & kTakenFromGossip)};
  if (!member.has(kReplica)) member.flags |= kPrimary;
  if (member.has(kReplica)) member.flags &= static_cast<uint16_t>(~kPrimary);
  const bool failed = member.has(kFailed);
  Peer& peer = add_member(step, std::move(member));
  if (failed) peer.failed_since = step.now;
  step.save_soon();
}

}  // namespace

Peer& add_member(Step& step, Member member) {
  const NodeId id = member.id;
  Peer& peer = step.s.peers[id];
  peer.member = &step.s.edit.add(std::move(member));
  peer.met = peer.heard = step.now;
  peer.link_since = Instant();  // the first connection waits for nothing
  step.look_again();
  return peer;
}

void remove_member(Step& step, NodeId id) {
  const auto it = step.s.peers.find(id);
  if (it == step.s.peers.end()) return;
  step.disconnect(it->second);
  for (auto& [number, link] : step.s.links) {
    if (link.member == id) link.member = NodeId();
  }
  step.s.peers.erase(it);
  if (step.s.is_predecessor(id)) step.s.predecessor.reset();
  for (auto& [other, peer] : step.s.peers) peer.reports.erase(id);
  note_new_shard(step.s, id);  // It may return under the same ID.
  step.s.edit.remove(id);
  step.look_again();
}

void meet(Step& step, const Meet& order) {
  if (parse_ip(order.host)) {
    return begin_handshake(step, {.ip = order.host, .port = order.port, .bus_port = order.bus_port}, true);
  }
  std::erase_if(step.s.meetings, [&](const Meeting& meeting) {
    return meeting.order.host == order.host && meeting.order.bus_port == order.bus_port;
  });
  step.s.meetings.push_back({.order = order, .until = step.now + handshake_limit(step.s), .next_look_up = step.now});
}

void begin_handshake(Step& step, const Address& address, bool greet) {
  for (const auto& [id, member] : step.s.table.members()) {
    if (member.has(kHandshake) && member.address.ip == address.ip && member.address.bus_port == address.bus_port)
      return;
  }
  Member member{.id = NodeId::random(step.s.random), .address = address, .flags = kHandshake};
  if (greet) member.flags |= kMeet;
  add_member(step, std::move(member));
}

Member* identify(Step& step, LinkId number, const Header& header) {
  Shared& s = step.s;
  Link& link = s.links.at(number);
  Member* expected = s.edit.find(link.member);
  if (expected == nullptr) return nullptr;
  if (!expected->has(kHandshake)) {
    if (header.sender != expected->id) {
      lose_address(step, *expected);
      return nullptr;
    }
    if (!expected->former) return expected;
    set_address(step, *expected, Address(*expected->former));
    return nullptr;
  }
  if (Member* known = s.edit.find(header.sender); known != nullptr) {
    // Met again, perhaps at a new address; or this node itself.
    if (known->id != s.table.myself().id) move_member(step, *known, address_in(header, link));
    remove_member(step, expected->id);
    return nullptr;
  }
  step.notify(Level::notice, fmt::format("{} has joined, at {}:{}", header.sender.view(), expected->address.ip,
                                         expected->address.port));
  auto peer = s.peers.extract(expected->id);
  peer.key() = header.sender;
  s.peers.insert(std::move(peer));
  for (auto& [other, its_link] : s.links) {
    if (its_link.member == expected->id) its_link.member = header.sender;
  }
  s.edit.rename(expected->id, header.sender);
  s.edit.set_flag(*expected, kHandshake | kMeet, false);
  if (header.primary) {
    s.edit.become_replica(*expected, header.primary);
  } else {
    s.edit.become_primary(*expected);
  }
  note_met_again(step, header.sender);
  s.peers.at(header.sender).joined = step.now;
  for (auto& [id, other] : s.peers) other.ping_now = true;
  step.save_soon();
  return expected;
}

void learn_address(Step& step, Member& sender, const Link& link, const Header& header) {
  if (link.outgoing) return;
  move_member(step, sender, address_in(header, link));
}

void learn_own_address(Step& step, const std::string& local_ip, bool met) {
  Shared& s = step.s;
  if (!s.options.announce_ip.empty() || local_ip.empty()) return;
  if (s.own_ip_is_sure && !met) return;
  s.own_ip_is_sure = true;
  if (s.table.myself().address.ip == local_ip) return;
  Address address = s.table.myself().address;
  address.ip = local_ip;
  s.edit.move(s.myself(), address);
  step.notify(Level::notice, fmt::format("This node's address is {}", local_ip));
  step.save_soon();
}

void learn_details(Step& step, Member& sender, const Header& header, const Gossip& gossip) {
  TableEditor& edit = step.s.edit;
  bool changed = edit.set_hostname(sender, gossip.hostname);
  // The first message on a link has no shard ID, and omits everything else that depends on the receiver's dialect.
  if (gossip.shard) {
    changed |= edit.set_shard(sender, *gossip.shard);
    sender.nodename = gossip.nodename;
    if (header.port == sender.address.port && header.other_port != 0) {
      Address address = sender.address;
      address.other_port = header.other_port;
      move_member(step, sender, address);
    }
  }
  if (gossip.shard || !header.takes_client_address) changed |= edit.set_client_address(sender, gossip.client);
  if (changed) step.save_soon();
}

void learn_gossip(Step& step, Member& sender, const Gossip& gossip) {
  Shared& s = step.s;
  for (const GossipEntry& entry : gossip.entries) {
    const bool down = (entry.flags & (kSuspected | kFailed)) != 0;
    Member* member = s.edit.find(entry.id);
    if (member == nullptr) {
      learn_stranger(step, entry);
      continue;
    }
    if (member == &s.myself()) continue;
    hear_report(step, sender, *member, down);
    if (!down && (entry.flags & (member->is_replica() ? kPrimary : kReplica)) != 0) {
      s.peers.at(entry.id).role_in_doubt = true;
      step.look_again();
    }
    // The sender reaches it, and we do not: perhaps it has moved.
    const bool lost_here = s.is_down(*member) || member->has(kNoAddress);
    if (lost_here && !down && (entry.flags & (kNoAddress | kHandshake)) == 0 && !entry.ip.empty()) {
      move_member(step, *member,
                  {.ip = entry.ip, .port = entry.port, .other_port = entry.other_port, .bus_port = entry.bus_port});
    }
  }
}

void learn_look_up(Step& step, const std::string& hostname, const std::vector<std::string>& ips) {
  std::erase_if(step.s.meetings, [&](const Meeting& meeting) {
    const Meet& order = meeting.order;
    if (order.host != hostname) return false;
    for (const std::string& ip : ips)
      begin_handshake(step, {.ip = ip, .port = order.port, .bus_port = order.bus_port}, true);
    return !ips.empty();
  });
  for (auto& [id, peer] : step.s.peers) {
    Member& member = *peer.member;
    if (member.hostname != hostname || peer.up || ips.empty()) continue;
    if (member.has(kNoAddress) && !member.former) continue;
    Address address = member.former.value_or(member.address);
    if (std::ranges::find(ips, address.ip) != ips.end()) continue;
    address.ip = ips.front();
    move_member(step, member, address);
  }
}

void watch_members(Step& step) {
  Shared& s = step.s;
  const Nanos patience = handshake_limit(s);
  std::vector<NodeId> late;
  for (auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (member.has(kHandshake) && step.due(peer.met + patience)) late.push_back(id);
    const bool lost = member.has(kNoAddress) ? member.former.has_value() : s.is_down(member);
    if (peer.up || member.hostname.empty() || !lost) continue;
    if (!step.due(peer.looked_up + kBetweenLookUps)) continue;
    peer.looked_up = step.now;
    step.due(peer.looked_up + kBetweenLookUps);
    step.actions.look_ups.push_back(member.hostname);
  }
  for (const NodeId& id : late) remove_member(step, id);
  watch_meetings(step);
}

}  // namespace holdfast::cluster
