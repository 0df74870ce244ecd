// What the commands of cluster mode share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/engine/admission.h"
#include "node/engine/cluster_control.h"
#include "node/engine/node.h"

namespace holdfast::node {

// A handler that replies an error where the node is not in cluster mode.
template <void (*handler)(Call&, ClusterControl&)>
void in_cluster(Call& call) {
  ClusterControl* control = call.node.cluster();
  if (control == nullptr) return call.reply.error("ERR This instance has cluster support disabled");
  handler(call, *control);
}

// The same for what depends on the keys: refused while these are loaded. (SETSLOT is not, since redis-cli expects to hear from a
// node that has given away its last slot that it is a replica.)
template <void (*handler)(Call&, ClusterControl&)>
void in_loaded_cluster(Call& call) {
  if (call.node.loading_in_place()) return call.reply.error(kLoadingError);
  in_cluster<handler>(call);
}

// Returns the member with this id. Returns null after replying an error.
const cluster::Member* read_member(Call& call, const cluster::Table& table, std::string_view id);

// Gives the core an order, and replies with its status or error.
void give_order(Call& call, ClusterControl& control, const cluster::Order& order);

// The subcommands of the files beside cluster.cc.
void cluster_slots(Call& call, ClusterControl& control);
void cluster_shards(Call& call, ClusterControl& control);
void cluster_links(Call& call, ClusterControl& control);

void cluster_addslots(Call& call, ClusterControl& control);
void cluster_addslotsrange(Call& call, ClusterControl& control);
void cluster_delslots(Call& call, ClusterControl& control);
void cluster_delslotsrange(Call& call, ClusterControl& control);
void cluster_flushslots(Call& call, ClusterControl& control);
void cluster_setslot(Call& call);  // also takes the command from a primary, in any mode
void cluster_countkeysinslot(Call& call, ClusterControl& control);
void cluster_getkeysinslot(Call& call, ClusterControl& control);
void cluster_keyslot(Call& call, ClusterControl& control);

void apply_slot_record(Call& call);  // also outside cluster mode

}  // namespace holdfast::node
