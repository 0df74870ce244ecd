// The relations between the parts of the core that hold between two events.
#include "node/cluster/core/machine.h"

namespace holdfast::cluster {

namespace {

Result<> check_slot_owners(const Table& table) {
  for (const auto& [id, member] : table.members()) {
    if (member.is_replica() && member.slot_count > 0) return fail("a replica owns slots");
    if (member.slot_count == 0 && member.slots.empty()) continue;
    if (member.slots.count() != member.slot_count) return fail("a member's slots are miscounted");
    if (table.owner(member.slots.next(0)) != &member) return fail("a member has a slot that another one owns");
  }
  return {};
}

Result<> check_peer_links(const Shared& s) {
  if (s.peers.size() + 1 != s.table.members().size()) return fail("the peers and the members differ in number");
  for (const auto& [id, peer] : s.peers) {
    if (peer.link == 0 && (peer.up || !peer.pings.empty())) return fail("a peer is connected without a link");
    if (peer.link != 0 && !s.links.contains(peer.link)) return fail("a peer has a closed link");
  }
  return {};
}

Result<> check_own_role(const Shared& s) {
  const Member& me = s.myself();
  const uint64_t epoch = s.table.current_epoch();
  if (me.config_epoch > epoch || s.table.last_vote_epoch() > epoch || s.candidacy.epoch > epoch) {
    return fail("this node uses an epoch that has not begun");
  }
  if (me.primary == me.id) return fail("this node follows itself");
  if (!me.is_replica() && (s.candidacy.epoch != 0 || s.manual.ends)) return fail("a primary runs for election");
  if (me.is_replica() && (s.unconfirmed || s.manual.successor)) return fail("a replica has the state of a primary");
  if (s.manual.successor && !s.manual.writes_held_until) return fail("a primary hands over without pausing writes");
  if (s.table.ok() && (s.unconfirmed || s.claims_in_doubt)) return fail("an unconfirmed primary serves clients");
  return {};
}

}  // namespace

Result<> Machine::check_invariants() const {
  if (std::exchange(checked_version_, shared_.table.version()) != shared_.table.version()) {
    if (auto checked = check_slot_owners(shared_.table); !checked) return checked;
  }
  if (auto checked = check_peer_links(shared_); !checked) return checked;
  return check_own_role(shared_);
}

}  // namespace holdfast::cluster
