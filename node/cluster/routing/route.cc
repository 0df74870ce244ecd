#include "node/cluster/routing/route.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace holdfast::cluster {
namespace {

using Kind = Route::Kind;

Route to_owner(const Table& table, const SlotRequest& request) {
  const Member* owner = table.owner(request.slot);
  const Member& me = table.myself();
  if (owner == &me) return {};
  const bool may_read = request.channels || (request.reads_replicas && !request.writes);
  if (may_read && me.is_replica() && me.primary == owner->id) return {};
  return {Kind::moved, owner};
}

// Returns the primary of this node's shard, or null if it is unknown.
const Member* shard_primary(const Table& table) {
  const Member& me = table.myself();
  if (!me.is_replica()) return &me;
  return me.primary ? table.find(*me.primary) : nullptr;
}

// A replica answers reads of an open slot as its primary would.
Route route_at_replica(const Table& table, const SlotRequest& request) {
  const bool leaves = table.migrating_to(request.slot) != nullptr;
  const bool comes = request.asking && table.importing_from(request.slot) != nullptr;
  const Member* primary = (leaves || comes) && !request.channels ? shard_primary(table) : nullptr;
  if (primary == nullptr) return to_owner(table, request);
  const bool owned = table.owner(request.slot) == primary;
  if (request.reads_replicas && !request.writes && (owned ? leaves : comes)) return {Kind::by_keys};
  // The source may still take this node for the target, and MOVED would send the client back there.
  return comes && !owned ? Route{Kind::ask, primary} : to_owner(table, request);
}

}  // namespace

Route route(const Table& table, const SlotRequest& request, const RoutingOptions& options) {
  const Member* owner = table.owner(request.slot);
  if (owner == nullptr) return {Kind::unserved};
  if (request.crosses) return {Kind::cross_slot};
  if (!table.ok()) {
    if (request.channels) {
      if (!options.channels_when_down) return {Kind::down};
    } else if (!options.reads_when_down) {
      return {Kind::down};
    } else if (request.writes) {
      return {Kind::down_for_writes};
    }
  }
  if (table.myself().is_replica()) return route_at_replica(table, request);
  const bool leaves = owner == &table.myself() && table.migrating_to(request.slot) != nullptr;
  const bool comes = table.importing_from(request.slot) != nullptr;
  if (leaves || comes) {
    if (request.migrates) return {};
    if (!request.channels && (leaves || request.asking)) return {Kind::by_keys};
  }
  return to_owner(table, request);
}

Route route_by_keys(const Table& table, const SlotRequest& request, size_t keys, size_t missing) {
  const NodeId* target = table.migrating_to(request.slot);
  const Member* owner = table.owner(request.slot);
  if (target != nullptr && owner == shard_primary(table)) {
    if (missing == 0) return {};
    if (missing < keys) return {Kind::try_again};
    const Member* to = table.find(*target);
    if (to != nullptr) return {Kind::ask, to};
    return table.myself().is_replica() ? Route{Kind::moved, owner} : Route{Kind::unserved};
  }
  if (request.asking) return missing > 0 && keys > 1 ? Route{Kind::try_again} : Route{};
  return to_owner(table, request);
}

bool is_redirection(std::string_view error) {
  constexpr std::array<std::string_view, 5> kCodes = {"MOVED", "ASK", "TRYAGAIN", "CROSSSLOT", "CLUSTERDOWN"};
  return std::ranges::find(kCodes, error.substr(0, error.find(' '))) != kCodes.end();
}

bool always_served(const Table& table, unsigned slot) {
  return table.ok() && table.owner(slot) == &table.myself() && table.migrating_to(slot) == nullptr;
}

bool stores(const Table& table, unsigned slot) {
  const Member* owner = table.owner(slot);
  const Member& me = table.myself();
  return owner == &me || (owner != nullptr && me.primary == owner->id) || table.importing_from(slot) != nullptr;
}

std::string error_text(const Route& route, uint16_t slot, EndpointType preferred, const Viewer& viewer) {
  switch (route.kind) {
    case Kind::here:
    case Kind::by_keys:
      break;
    case Kind::unserved:
      return "CLUSTERDOWN Hash slot not served";
    case Kind::cross_slot:
      return "CROSSSLOT Keys in request don't hash to the same slot";
    case Kind::down:
      return "CLUSTERDOWN The cluster is down";
    case Kind::down_for_writes:
      return "CLUSTERDOWN The cluster is down and only accepts read commands";
    case Kind::try_again:
      return "TRYAGAIN Multiple keys request during rehashing of slot";
    case Kind::ask:
    case Kind::moved:
      return fmt::format("{} {} {}:{}", route.kind == Kind::ask ? "ASK" : "MOVED", slot,
                         endpoint_of(*route.to, preferred, viewer).value_or(""), viewer.port_of(*route.to));
  }
  return {};
}

}  // namespace holdfast::cluster
