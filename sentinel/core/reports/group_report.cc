#include "sentinel/core/reports/group_report.h"

#include <algorithm>

#include "common/base/ip_address.h"
#include "sentinel/core/failover/strict_advice.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/peers/twins.h"

namespace holdfast::sentinel {

namespace {

Contact contact_by(const Endpoint& address, const Link& link, const Refusals& refusals, Instant now) {
  return {.address = address,
          .connected = link.up(),
          .replies = now - link.silent_since.value_or(now) < kAbsentAfter,
          .error = std::string(refusals.gravest())};
}

Contact contact_of(const Node& node, Instant now) {
  Contact contact = contact_by(node.address, node.command, node.refusals, now);
  contact.identified = node.command.up() && node.info_current;
  contact.id = node.info.run_id;
  contact.keys = node.info.keys;
  if (node.info.member) contact.group_name = node.info.member->identity.name;
  return contact;
}

Contact::Vote vote_of(const MonitoredPrimary& p, const Node& node) {
  using enum Contact::Vote;
  if (!p.is_strict() || node.affiliation.is_unlisted() || node.info.priority == 0) return irrelevant;
  if (!node.info.strict) return lacks_strict_mode;
  if (counts_as_voter(p, node, *p.strict->record)) return counts;
  return node.info.strict->votes ? pending : irrelevant;
}

Contact monitored_node(const SharedState& shared, const MonitoredPrimary& p, const Node& node, Instant now) {
  Contact contact = contact_of(node, now);
  contact.shown = shared.shown(node.address);
  contact.replies &= !node.s_down;
  contact.kind = node.affiliation.is_stranger()   ? Contact::Kind::other_group
                 : &node == p.node.get()          ? Contact::Kind::primary
                 : node.affiliation.is_unlisted() ? Contact::Kind::follower
                                                  : Contact::Kind::member;
  // A replica may follow the primary through another replica.
  contact.follows_primary = node.info.role == Role::replica && node.info.link_up &&
                            (p.follows_primary(node) || node.info.replication_id == p.node->info.replication_id);
  contact.vote = vote_of(p, node);
  return contact;
}

Contact::Kind kind_of_probed(const MonitoredPrimary& p, const NodeInfo& info) {
  if (!info.role) return Contact::Kind::other_program;
  if (!info.member || !info.member->identity.joined) return Contact::Kind::not_joined;
  if (info.member->identity.name != p.name) return Contact::Kind::other_name;
  return p.has_other_group_id(info) || p.lists_other_members(info) ? Contact::Kind::other_group
                                                                   : Contact::Kind::searched;
}

Contact probed_sentinel(const SharedState& shared, const MonitoredPrimary& p, const Node& node,
                        const RollCall& roll_call, Instant now) {
  Contact contact = contact_by(node.address, node.command, node.refusals, now);
  const auto found = roll_call.heard().find(node.address);
  if (found == roll_call.heard().end() || !contact.connected) return contact;
  const RollCall::Heard& heard = found->second;
  contact.identified = true;
  contact.id = heard.report.sentinel;
  if (heard.report.sentinel == shared.setup.run_id) {
    contact.kind = Contact::Kind::this_sentinel;
  } else if (differ(heard.report.group_id, p.group.id)) {
    contact.kind = Contact::Kind::other_group;
  } else if (!heard.is_member) {
    contact.kind = heard.is_admitted ? Contact::Kind::does_not_admit : Contact::Kind::not_admitted;
  }
  return contact;
}

bool is_catching_up(const MonitoredPrimary& p, const MemberReport* theirs, const MemberReport& own) {
  if (!p.has_primary()) return false;
  return theirs == nullptr || !theirs->primary || theirs->config_epoch < own.config_epoch ||
         theirs->nodes.size() < own.nodes.size() || theirs->sentinels.size() < own.sentinels.size();
}

void add_search(GroupReport& report, const SharedState& shared, const MonitoredPrimary& p, const Joining& joining,
                Instant now) {
  report.size = p.joined->size;
  report.listed = joining.names().listed(shared.setup);
  const MemberReport own = own_report(p, shared.setup.run_id, shared.current_epoch, now);
  for (Contact& peer : report.sentinels) peer.is_catching_up = is_catching_up(p, joining.roll_call().of(*peer.id), own);
  bool has_group_id = p.group.id.has_value();
  for (const auto& [address, probe] : joining.probes()) {
    const Node& node = *probe.node;
    if (probe.kind == Probe::Kind::sentinel)
      report.sentinels.push_back(probed_sentinel(shared, p, node, joining.roll_call(), now));
    if (probe.kind != Probe::Kind::node) continue;
    Contact& contact = report.nodes.emplace_back(contact_of(node, now));
    if (!contact.identified) continue;
    contact.kind = kind_of_probed(p, node.info);
    has_group_id |= node.info.member && node.info.member->identity.group;
  }
  if (p.has_primary()) return;
  report.election_obstacle = p.joined->missing;
  report.is_new = !has_group_id && *p.config_epoch == Epoch{};
  report.has_unrelated_data = p.joined->missing.starts_with(kUnrelatedDatasets);
}

Endpoint own_address(const Setup& setup, const MonitoredPrimary& p) {
  const Globals& globals = setup.globals;
  Endpoint own{globals.announce_ip, globals.announce_port != 0 ? globals.announce_port : setup.listen_port};
  if (is_unspecified_ip(own.host)) own.host.clear();
  for_each_member(p, [&](const Node& node) {
    if (own.host.empty()) own.host = node.command.local_ip;
  });
  return own;
}

}  // namespace

GroupReport report_on(const SharedState& shared, const MonitoredPrimary& p, const Joining* joining, Instant now) {
  GroupReport report{.own_address = own_address(shared.setup, p)};
  for_each_member(p, [&](const Node& node) {
    if (node.address != no_primary()) report.nodes.push_back(monitored_node(shared, p, node, now));
  });
  for (const auto& [id, view] : p.peers) {
    const Peer& peer = *view.peer;
    Contact& contact = report.sentinels.emplace_back(contact_by(peer.address, peer.link, peer.refusals, now));
    contact.shown = shared.shown(peer.address);
    contact.kind = Contact::Kind::member;
    contact.replies &= !view.s_down;
    contact.identified = peer.reachable();
    contact.id = id;
  }
  if (p.joined && joining != nullptr) add_search(report, shared, p, *joining, now);
  if (const auto takes_part = check_participation(p); !takes_part) {
    const std::string& error = takes_part.error().text;
    report.abstention = error.substr(error.find(' ') + 1);  // without the error's code
  }
  if (!p.strict->missing.empty()) report.strict = strict_outlook(p, now);
  const std::optional<StrictInfo>& info = p.node->info.strict;
  report.record_is_in_force = p.is_strict() && info && info->voters == p.strict->record->voters.size();
  return report;
}

}  // namespace holdfast::sentinel
