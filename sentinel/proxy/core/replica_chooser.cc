#include "sentinel/proxy/core/replica_chooser.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <tuple>

namespace holdfast::sentinel::proxy {

namespace {

using Reported = link::NodeStatus::State;

bool is_within(const std::optional<Instant>& event, Nanos period, Instant now) {
  return event && now - *event < period;
}

bool is_late(const ReplicaChooser::Node& node, Instant now) {
  return node.silent_since && now - *node.silent_since >= ReplicaChooser::kLate;
}

}  // namespace

// --- Events.

void ReplicaChooser::listed(const std::optional<Endpoint>& primary, const std::vector<Endpoint>& replicas,
                            Instant now) {
  if (nodes_.empty()) first_listed_ = now;
  last_listed_ = now;
  primary_ = primary;
  const auto list = [&](const Endpoint& address) {
    Node& node = nodes_[address];
    node.listed = now;
    node.lot = std::hash<std::string>()(fmt::format("{} {} {}", seed_, address.host, address.port));
  };
  if (primary) list(*primary);
  for (const Endpoint& address : replicas) {
    if (nodes_.size() <= kMaxReplicas || nodes_.contains(address)) list(address);
  }
}

void ReplicaChooser::asked(const Endpoint& address, Instant now) {
  Node& node = nodes_.at(address);
  if (!node.silent_since) node.silent_since = now;
}

void ReplicaChooser::heard(const Endpoint& address, const link::NodeStatus& status, Instant asked_at, Instant now) {
  if (status.state == Reported::busy) return;  // for its clients, the node is still silent
  Node& node = nodes_.at(address);
  node.status = status;
  node.unsupported = false;
  node.answered = asked_at;
  node.silent_since.reset();
  const bool was_known = progress_.known();
  if (address == primary_ && status.state == Reported::primary) progress_.add(status, now);
  // An old status says nothing about the lag, so each is judged only once, as soon as that is possible.
  for (auto& [other_address, other] : nodes_) {
    if (&other == &node || (!was_known && other.status))
      other.behind = progress_.is_behind(*other.status, other.behind);
  }
}

void ReplicaChooser::failed(const Endpoint& address, bool unsupported, Instant now) {
  Node& node = nodes_.at(address);
  node.status.reset();
  node.unsupported = unsupported;
  node.answered = now;
  node.silent_since.reset();
  if (unsupported && address == primary_) progress_.forget();
}

void ReplicaChooser::add_client(const Endpoint& address) {
  Node& node = nodes_.at(address);
  ++node.clients;
  node.last_turn = ++turns_;
}

Standing ReplicaChooser::reported_standing(const Endpoint& address, const Node& node) const {
  if (!node.status) return node.unsupported ? Standing::unsupported : Standing::down;
  const link::NodeStatus& status = *node.status;
  if (status.state == Reported::unannounced || is_forgotten(node)) return Standing::unannounced;
  if (status.state == Reported::unavailable) return Standing::unavailable;
  if (status.state == Reported::primary && address == primary_) return Standing::primary;
  if (node.behind) return Standing::behind;
  if (status.state == Reported::replica && (!progress_.known() || progress_.is_followed_by(status)))
    return Standing::in_sync;
  // Without the primary's offsets, as after a start during an outage, only the newest data is known to be recent.
  const auto is_newer = [&](const auto& other) {
    return other.second.status && other.second.status->offset > status.offset;
  };
  return !progress_.known() && std::ranges::any_of(nodes_, is_newer) ? Standing::behind : Standing::detached;
}

void ReplicaChooser::forget_unlisted() {
  std::erase_if(nodes_, [&](const auto& entry) { return is_forgotten(entry.second) && entry.second.clients == 0; });
}

void ReplicaChooser::update(Millis down_after, Instant now) {
  for (auto& [address, node] : nodes_) {
    Standing standing = reported_standing(address, node);
    if (node.silent_since && now - *node.silent_since >= down_after) {
      const bool busy = standing == Standing::in_sync && is_within(node.busy_at, down_after, now);
      standing = busy ? Standing::busy : Standing::down;
    }
    if (std::exchange(node.standing, standing) != standing) node.since = now;
  }
}

// --- Decisions.

std::pair<Standing, bool> ReplicaChooser::rank_of(const Node& node) const {
  return {node.standing, !zone_.empty() && (!node.status || node.status->zone != zone_)};
}

std::optional<Endpoint> ReplicaChooser::choose(Instant now) const {
  const auto order = [&](const Node& node) {
    return std::tuple(rank_of(node), is_late(node, now), node.clients, node.last_turn, node.lot);
  };
  const std::pair<const Endpoint, Node>* best = nullptr;
  for (const auto& entry : nodes_) {
    const Node& node = entry.second;
    if ((!node.answered || node.behind) && now - first_listed_ < kFirstReplies) return std::nullopt;
    if (!serves(node.standing) || refuses_clients(entry.first, now)) continue;
    if (best == nullptr || order(node) < order(best->second)) best = &entry;
  }
  return best == nullptr ? std::nullopt : std::optional(best->first);
}

std::optional<bool> ReplicaChooser::survived(const Endpoint& address, Instant lost_at) const {
  const Node& node = nodes_.at(address);
  if (node.standing == Standing::down || node.standing == Standing::busy || !node.status) return false;
  return node.answered >= lost_at ? std::optional(true) : std::nullopt;
}

bool ReplicaChooser::must_leave(const Endpoint& address, bool pinned, Instant now) const {
  const Standing standing = nodes_.at(address).standing;
  if (standing != Standing::down && standing != Standing::busy) return !serves(standing);
  const auto best = choose(now);
  return !pinned && best && nodes_.at(*best).standing < standing;
}

// Among equal nodes, a client moves only to one that was not available when it came. Otherwise the coming and going of
// other clients could move it again and again, and its SCAN would never end.
std::optional<Endpoint> ReplicaChooser::rebalance(const Endpoint& address, Instant placed_at, Instant now) const {
  const Node& current = nodes_.at(address);
  if (now - current.since < kSettled || !serves(current.standing)) return std::nullopt;
  auto best = std::tuple(rank_of(current), current.clients, current.lot);
  std::optional<Endpoint> target;
  for (const auto& [other, node] : nodes_) {
    const bool ready = node.standing != Standing::busy && !is_late(node, now) && now - node.since >= kSettled &&
                       !is_within(node.refused_at, kRebalanceAfterRefusal, now);
    const auto order = std::tuple(rank_of(node), node.clients + 1, node.lot);
    if (!ready || order >= best || (rank_of(node) == rank_of(current) && node.since <= placed_at)) continue;
    best = order;
    target = other;
  }
  return target;
}

// A detached node is as good as any other only while the primary is down.
std::optional<Endpoint> ReplicaChooser::owner_of_cursor(uint64_t tag, Instant now) const {
  const auto best = choose(now);
  if (!best) return std::nullopt;
  const Standing worst = std::max(nodes_.at(*best).standing, Standing::primary);
  for (const auto& [address, node] : nodes_) {
    if (node.status && node.status->scan_tag == tag && node.standing <= worst && node.standing != Standing::busy &&
        !refuses_clients(address, now)) {
      return address;
    }
  }
  return std::nullopt;
}

bool ReplicaChooser::refuses_clients(const Endpoint& address, Instant now) const {
  return is_within(nodes_.at(address).refused_at, kAfterRefusal, now);
}

bool ReplicaChooser::is_unsupported() const {
  return std::ranges::any_of(nodes_,
                             [&](const auto& entry) { return entry.first == primary_ && entry.second.unsupported; }) &&
         std::ranges::all_of(nodes_, [](const auto& entry) { return entry.second.answered && !entry.second.status; });
}

}  // namespace holdfast::sentinel::proxy
