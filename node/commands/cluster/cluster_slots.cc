// CLUSTER's subcommands about hash slots: who has them, which keys are in them.
#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/commands/cluster/in_cluster.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/replica_wait.h"
#include "node/engine/visible_keys.h"

namespace holdfast::node {
namespace {

using cluster::SlotSet;

constexpr std::string_view kInvalidSlot = "ERR Invalid or out of range slot";

std::optional<uint16_t> read_slot(Call& call, std::string_view text) {
  const auto slot = read_integer_in(call, text, 0, cluster::kSlots - 1, kInvalidSlot);
  return slot ? std::optional(static_cast<uint16_t>(*slot)) : std::nullopt;
}

// Returns nothing after replying an error. `adds`: whoever has the slots is asked first, as the peer's errors do.
std::optional<SlotSet> read_slots(Call& call, const cluster::Table& table, bool ranges, bool adds) {
  SlotSet slots;
  const size_t step = ranges ? 2 : 1;
  for (size_t i = 2; i < call.argc(); i += step) {
    const auto first = read_slot(call, call.args[i]);
    const auto last = !ranges || !first ? first : read_slot(call, call.args[i + 1]);
    if (!last) return std::nullopt;
    if (*first > *last) {
      call.reply.error(fmt::format("ERR start slot number {} is greater than end slot number {}", *first, *last));
      return std::nullopt;
    }
  }
  for (size_t i = 2; i < call.argc(); i += step) {
    const auto last = static_cast<unsigned>(*parse_int64(call.args[i + step - 1]));
    for (auto slot = static_cast<unsigned>(*parse_int64(call.args[i])); slot <= last; ++slot) {
      const bool owned = table.owner(slot) != nullptr;
      if (owned == adds) {
        call.reply.error(fmt::format("ERR Slot {} is already {}", slot, adds ? "busy" : "unassigned"));
        return std::nullopt;
      }
      if (slots.has(slot)) {
        call.reply.error(fmt::format("ERR Slot {} specified multiple times", slot));
        return std::nullopt;
      }
      slots.add(slot);
    }
  }
  return slots;
}

void change_slots(Call& call, ClusterControl& control, bool ranges, bool adds) {
  if (ranges && call.argc() % 2 != 0) {
    return call.reply.error(fmt::format("ERR wrong number of arguments for '{}' command", call.command.name));
  }
  const auto slots = read_slots(call, control.table(), ranges, adds);
  if (!slots) return;
  if (adds) return give_order(call, control, cluster::AddSlots{*slots});
  give_order(call, control, cluster::DeleteSlots{*slots});
}

// Reads the first `argc` arguments. Returns nothing after replying an error. An invalid node ID is read as zeros.
std::optional<cluster::SetSlot> read_setslot(Call& call, size_t argc) {
  using To = cluster::SetSlot::To;
  const auto slot = read_slot(call, call.args[2]);
  if (!slot) return std::nullopt;
  constexpr std::pair<std::string_view, To> kActions[] = {
      {"migrating", To::migrating}, {"importing", To::importing}, {"stable", To::stable}, {"node", To::node}};
  for (const auto& [name, to] : kActions) {
    if (!iequals(call.args[3], name) || argc != (to == To::stable ? 4U : 5U)) continue;
    const auto id = to == To::stable ? std::nullopt : cluster::NodeId::parse(call.args[4]);
    return cluster::SetSlot{
        .slot = *slot, .to = to, .node = id.value_or(cluster::NodeId()), .keys = call.keys.keys_in_slot(*slot)};
  }
  call.reply.error("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
  return std::nullopt;
}

constexpr Millis kShortestReplicaWait{2000};

// Holds back a reply on which the operator continues a move, until the replicas that could be elected have all that has
// happened so far (node/cluster/core/open_slots.h). Returns false if the caller must reply now.
bool awaits_electable_replicas(Call& call, ClusterControl& control, void (*reply)(resp::Writer&)) {
  const size_t replicas = control.cluster().electable_replicas();
  if (replicas == 0 || call.in_exec) return false;
  const AckTarget target{.offset = call.node.replication().offset(), .replicas = replicas, .open_slots = true};
  const Millis timeout = std::max(kShortestReplicaWait, std::chrono::ceil<Millis>(control.cluster().node_timeout()));
  wait_for_replicas(call, ClientState::Wait::move, target, timeout.count(),
                    [&control, replicas, reply](server::Session& session, size_t acked) {
                      // A replica may have ended meanwhile.
                      if (acked >= std::min(replicas, control.cluster().electable_replicas())) {
                        return reply(session.reply());
                      }
                      session.reply().error(
                          "NOREPLICAS A replica that could take over has not acknowledged this step, so the slot must "
                          "not move yet. It stays open");
                    });
  return true;
}

// Gives the replicas time to apply any other change. A replica that has not acknowledged the previous one is not waited
// for again, because a reshard would then take hours.
void reply_once_replicated(Call& call, ClusterControl& control) {
  const cluster::Table& table = control.table();
  const auto follows_me = [&](const auto& entry) { return entry.second.primary == table.myself().id; };
  const int64_t offset = call.node.replication().offset();
  const size_t responsive = call.node.acknowledgements().acked(std::exchange(control.setslot_offset, offset));
  const size_t replicas = std::min(responsive, static_cast<size_t>(std::ranges::count_if(table.members(), follows_me)));
  if (replicas == 0) return call.reply.ok();
  wait_for_replicas(call, ClientState::Wait::setslot, {.offset = offset, .replicas = replicas},
                    kShortestReplicaWait.count(), [](server::Session& session, size_t) { session.reply().ok(); });
}

void set_slot(Call& call, ClusterControl& control) {
  if (control.table().myself().is_replica()) return call.reply.error("ERR Please use SETSLOT only with masters.");
  const auto order = read_setslot(call, call.argc());
  if (!order) return;
  call.no_propagation();  // the cluster replicates what has changed
  const int64_t offset = call.node.replication().offset();
  const Result<std::string> done = control.order(*order);
  if (!done) {
    std::string error = done.error().text;
    const size_t at = order->to == cluster::SetSlot::To::stable ? std::string::npos : error.find(order->node.view());
    if (at != std::string::npos) error.replace(at, cluster::NodeId::kLength, call.args[4]);
    return call.reply.error(error);
  }
  const bool opens = order->to == cluster::SetSlot::To::migrating || order->to == cluster::SetSlot::To::importing;
  if (opens && awaits_electable_replicas(call, control, [](resp::Writer& reply) { reply.ok(); })) return;
  const bool replicated = call.node.replication().offset() != offset && !call.node.is_replica();
  replicated && !call.in_exec ? reply_once_replicated(call, control) : call.reply.ok();
}

}  // namespace

void cluster_addslots(Call& call, ClusterControl& control) { change_slots(call, control, false, true); }
void cluster_addslotsrange(Call& call, ClusterControl& control) { change_slots(call, control, true, true); }
void cluster_delslots(Call& call, ClusterControl& control) { change_slots(call, control, false, false); }
void cluster_delslotsrange(Call& call, ClusterControl& control) { change_slots(call, control, true, false); }

void cluster_flushslots(Call& call, ClusterControl& control) {
  if (call.keys.key_count(0) != 0) return call.reply.error("ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
  give_order(call, control, cluster::DeleteSlots{control.table().myself().slots});
}

void cluster_setslot(Call& call) {
  if (call.origin != Origin::primary) return in_cluster<set_slot>(call);
  // Valkey replicates the command, with the TIMEOUT option if its client gave one.
  const bool has_timeout = call.argc() > 5 && iequals(call.args[call.argc() - 2], "timeout");
  const auto order = read_setslot(call, call.argc() - (has_timeout ? 2 : 0));
  if (!order) return;
  if (ClusterControl* control = call.node.cluster()) control->copy_open_slots({.slots = {*order}});
  call.reply.ok();
}

void cluster_countkeysinslot(Call& call, ClusterControl&) {
  const auto slot = read_integer(call, call.args[2]);
  if (!slot) return;
  if (*slot < 0 || *slot >= cluster::kSlots) return call.reply.error("ERR Invalid slot");
  call.reply.integer(static_cast<int64_t>(VisibleKeys(call.node).keys_in_slot(static_cast<unsigned>(*slot))));
}

void cluster_getkeysinslot(Call& call, ClusterControl& control) {
  const auto slot = read_integer(call, call.args[2]);
  if (!slot) return;
  const auto most = read_integer(call, call.args[3]);
  if (!most) return;
  if (*slot < 0 || *slot >= cluster::kSlots || *most < 0) {
    return call.reply.error("ERR Invalid slot or number of keys");
  }
  std::vector<std::string_view> found;
  if (*most > 0 && VisibleKeys(call.node).keys_in_slot(static_cast<unsigned>(*slot)) > 0) {
    call.keys.for_slot_while(static_cast<unsigned>(*slot), [&](const Entry& entry) {
      found.push_back(entry.key());
      return found.size() < static_cast<size_t>(*most);
    });
  }
  // The operator ends the move next. A successor that still had the keys would serve them beside the target.
  const bool migrates = control.table().migrating_to(static_cast<unsigned>(*slot)) != nullptr;
  const bool ends_move = migrates && *most > 0 && found.empty();
  if (ends_move && awaits_electable_replicas(call, control, [](resp::Writer& reply) { reply.array(0); })) return;
  call.reply.array(found.size());
  for (const std::string_view key : found) call.reply.bulk(key);
}

void cluster_keyslot(Call& call, ClusterControl&) { call.reply.integer(cluster::slot_of(call.args[2])); }

}  // namespace holdfast::node
