#include "sentinel/core/joining/departures.h"

#include <fmt/format.h>

#include <algorithm>

#include "sentinel/core/failover/founding.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"

namespace holdfast::sentinel {

namespace {

// A follower with group-name cannot be told from a member that has left, so it is kept only while it replies.
bool takes_a_place(const Node& node) {
  const bool has_group_name = node.info.member && node.info.member->identity.joined;
  return !node.affiliation.is_unlisted() || !node.info_at || has_group_name;
}

// Dropping a voter frees its ID, so a failover could fence a clone in its place and lose acknowledged writes. The former
// address of a voter that has moved counts as a twin once the ID is in use at the new one.
bool is_listed_voter(const MonitoredPrimary& p, const Node& node) {
  const GroupRecord* record = newest_known_record(p);
  return record != nullptr && node.info.strict && record->has_voter(node.info.strict->copy) &&
         p.joined->listed_nodes.contains(node.address) && !is_twin(p, node);
}

const Peer* departed_sentinel(const Step& step, const MonitoredPrimary& p, const Reports& reports) {
  for (const auto& entry : p.peers) {
    const Peer& peer = *entry.second.peer;
    const auto reaches = [&](const MemberReport& report) {
      return std::ranges::find(report.sentinels, peer.id, &KnownSentinel::run_id) != report.sentinels.end();
    };
    if (is_absent(peer.link, step.now) && std::ranges::none_of(reports, reaches)) return &peer;
  }
  return nullptr;
}

Node* departed_node(const Step& step, const MonitoredPrimary& p, const Reports& reports) {
  Node* found = nullptr;
  for (const auto& entry : p.replicas) {
    Node& node = *entry.second;
    if (!takes_a_place(node) || is_listed_voter(p, node)) continue;
    const auto reaches = [&](const MemberReport& report) {
      return std::ranges::find(report.nodes, node.address) != report.nodes.end();
    };
    const bool is_stranger = node.command.up() && node.info_current && node.affiliation.is_stranger();
    if (!is_absent(node.command, step.now) && !is_stranger) continue;
    if (std::ranges::any_of(reports, reaches) || is_listed_by_primary(p, node)) continue;
    if (found == nullptr || node.command.last_ok < found->command.last_ok) found = &node;
  }
  return found;
}

}  // namespace

bool is_listed_by_primary(const MonitoredPrimary& p, const Node& node) {
  const NodeInfo& info = p.node->info;
  const auto listed = std::ranges::find(info.replicas, node.address);
  if (listed == info.replicas.end() || p.node->s_down) return false;
  const Seconds lag = info.replica_lags[static_cast<size_t>(listed - info.replicas.begin())];
  const std::optional<Instant>& silent_since = node.command.silent_since;
  return !silent_since || *p.node->info_at - lag - Seconds(1) > *silent_since;
}

void Departures::drop_absent(Step& step, MonitoredPrimary& p, size_t size) {
  const auto replicas = std::ranges::count_if(p.replicas, [&](const auto& entry) {
    const Node& node = *entry.second;
    return takes_a_place(node) && (!node.affiliation.is_unlisted() || is_absent(node.command, step.now));
  });
  const size_t sentinels = p.peers.size() + 1, nodes = static_cast<size_t>(replicas) + (p.has_primary() ? 1 : 0);
  if ((sentinels <= size && nodes <= size) || p.failover->before_promotion()) return;
  const Reports reports = roll_call_.of_peers(p, step.now, reports_since_);
  if (!Roster(p).prevails_with(reports.size())) return;
  const Peer* peer = sentinels > size ? departed_sentinel(step, p, reports) : nullptr;
  Node* node = nodes > size ? departed_node(step, p, reports) : nullptr;
  if (peer == nullptr && node == nullptr) return;
  const std::string reason = fmt::format(" #it is absent, and group-size is {}", size);
  if (node != nullptr) drop_node(step, p, *node, reason);
  if (peer != nullptr) {
    step.notify(Event::sentinel_forgotten, p, *peer, reason);
    peers_.drop(step, p, peer->id);
  }
  reports_since_ = step.now;
  roll_call_.want();
  step.look_again();
}

void Departures::drop_node(Step& step, MonitoredPrimary& p, Node& node, std::string reason) {
  const Endpoint address = node.address;
  step.notify(Event::slave_forgotten, p, node, std::move(reason));
  connections_.close(step, node);
  p.replicas.erase(address);
  // The primary lists a dead replica until repl-timeout has passed.
  if (std::ranges::find(p.node->info.replicas, address) != p.node->info.replicas.end()) p.forgotten[address] = step.now;
  step.save_soon();
}

}  // namespace holdfast::sentinel
