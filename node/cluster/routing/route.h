// Decides which member of a cluster executes a request, by the slots of its keys. Pure.
//
// A request without keys is executed where it comes. For others ask route(); where the answer depends on which of the keys
// are here, because the slot is on its way to another member or to this one, look them up and ask route_by_keys().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/cluster/core/table.h"
#include "node/cluster/routing/endpoint.h"

namespace holdfast::cluster {

// What a request with keys wants; of a transaction, what its commands want together.
struct SlotRequest {
  uint16_t slot = 0;     // of the first key
  bool crosses = false;  // another key has another slot
  bool writes = false;
  bool channels = false;        // the keys are channels of sharded pub/sub
  bool migrates = false;        // MIGRATE, which is for open slots
  bool asking = false;          // after ASKING, or RESTORE-ASKING
  bool reads_replicas = false;  // after READONLY
};

struct RoutingOptions {
  bool reads_when_down = false;    // cluster-allow-reads-when-down
  bool channels_when_down = true;  // cluster-allow-pubsubshard-when-down
};

struct Route {
  enum class Kind : uint8_t {
    here,
    by_keys,          // ask route_by_keys()
    unserved,         // nobody has the slot
    cross_slot,       //
    down,             // the cluster's state is `fail`
    down_for_writes,  // the same, but reads are served
    ask,              // this time another member
    try_again,        // some keys have moved, some have not
    moved,            // another member has the slot
  };
  Kind kind = Kind::here;
  const Member* to = nullptr;  // of ask and moved
};

Route route(const Table& table, const SlotRequest& request, const RoutingOptions& options);
// `keys`: how many the request names; `missing`: those of them that this node does not have, expired ones included.
Route route_by_keys(const Table& table, const SlotRequest& request, size_t keys, size_t missing);

// Returns whether a request for one key of this slot is served here whatever it wants, and whoever asks.
bool always_served(const Table& table, unsigned slot);
// Returns whether this node's shard owns the slot, or imports it key by key.
bool stores(const Table& table, unsigned slot);

// Returns the error for a client, for any kind but the first two.
std::string error_text(const Route& route, uint16_t slot, EndpointType preferred, const Viewer& viewer);

// Returns whether an error that a client gets is one of these.
bool is_redirection(std::string_view error);

}  // namespace holdfast::cluster
