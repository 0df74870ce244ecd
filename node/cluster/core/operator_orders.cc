#include "node/cluster/core/operator_orders.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "node/cluster/core/claims.h"
#include "node/cluster/core/confirmation.h"
#include "node/cluster/core/epochs.h"
#include "node/cluster/core/forgetting.h"
#include "node/cluster/core/imports.h"
#include "node/cluster/core/manual_failover.h"
#include "node/cluster/core/members.h"
#include "node/cluster/core/successors.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

const Member* find_known(const Shared& s, const NodeId& id) {
  const Member* member = s.table.find(id);
  return member == nullptr || member->has(node_flag::kHandshake) ? nullptr : member;
}

void forget_others(Step& step) {
  std::vector<NodeId> ids;
  for (const auto& [id, peer] : step.s.peers) ids.push_back(id);
  for (const NodeId& id : ids) remove_member(step, id);
}

std::optional<NodeId> copy_of(const NodeId* id) { return id == nullptr ? std::nullopt : std::optional(*id); }

void give_back(Shared& s, unsigned slot, const std::optional<NodeId>& to) {
  Member* owner = to ? s.edit.find(*to) : nullptr;
  s.edit.give(slot, owner == nullptr || owner->is_replica() ? nullptr : owner);
}

struct Obey {
  Step& step;
  Shared& s = step.s;

  Result<std::string> operator()(const Meet& order) const {
    meet(step, order);
    return "OK";
  }

  Result<std::string> operator()(const Forget& order) const {
    const Member& me = s.table.myself();
    if (order.id == me.id) return fail("ERR I tried hard but I can't forget myself...");
    if (find_known(s, order.id) == nullptr) {
      // Tools send the command to every member, and the news can arrive first.
      if (is_forgotten(step, order.id)) return "OK";
      return fail("ERR Unknown node {}", order.id.view());
    }
    if (me.is_replica() && me.primary == order.id) return fail("ERR Can't forget my master!");
    forget(step, order.id);
    return "OK";
  }

  Result<std::string> operator()(const AddSlots& order) const {
    Member& me = s.myself();
    if (me.is_replica()) return fail("ERR Slots can be assigned to a master only");
    for (unsigned slot = order.slots.next(0); slot < kSlots; slot = order.slots.next(slot + 1)) {
      if (s.table.owner(slot) != nullptr) return fail("ERR Slot {} is already busy", slot);
    }
    order.slots.for_each([&](unsigned slot) {
      s.edit.set_importing(slot, {});
      s.edit.give(slot, &me);
    });
    step.save_now();
    step.announce();
    return "OK";
  }

  Result<std::string> operator()(const DeleteSlots& order) const {
    for (unsigned slot = order.slots.next(0); slot < kSlots; slot = order.slots.next(slot + 1)) {
      if (s.table.owner(slot) == nullptr) return fail("ERR Slot {} is already unassigned", slot);
    }
    const Member* head = s.head();
    order.slots.for_each([&](unsigned slot) {
      if (s.table.owner(slot) == head) step.actions.closed_slots.add(slot);
      s.edit.set_migrating(slot, {});
      s.edit.give(slot, nullptr);
    });
    step.save_now();
    step.announce();
    return "OK";
  }

  Result<std::string> operator()(const SetSlot& order) const {
    const Member& me = s.table.myself();
    if (me.is_replica()) return fail("ERR Please use SETSLOT only with masters.");
    // The stream is paused, so the successor would never learn of the change. Another shard announces its new slot on
    // the bus, but this node's own announcement could arrive after the election, and the slot would then have no owner.
    const bool needs_stream =
        order.to != SetSlot::To::node || (order.node == me.id && s.table.owner(order.slot) != &me);
    if (s.manual.writes_held_until && needs_stream) {
      return fail("ERR This primary is handing over to a replica, so the slot was not changed. Try again");
    }
    if (s.predecessor) s.predecessor->imports.remove(order.slot);
    // The move that is called off here may have been ended at its target.
    const bool ends_move = order.to == SetSlot::To::stable || order.to == SetSlot::To::node;
    if (ends_move && s.table.migrating_to(order.slot) != nullptr) release_import(s, order.slot);
    switch (order.to) {
      case SetSlot::To::migrating:
        return migrate(order);
      case SetSlot::To::importing:
        return import(order);
      case SetSlot::To::node:
        return assign(order);
      case SetSlot::To::stable:
        s.edit.set_migrating(order.slot, {});
        s.edit.set_importing(order.slot, {});
        step.save_now();
        return "OK";
    }
    return "OK";
  }

  Result<std::string> migrate(const SetSlot& order) const {
    if (s.table.owner(order.slot) != &s.table.myself())
      return fail("ERR I'm not the owner of hash slot {}", order.slot);
    const Member* target = find_known(s, order.node);
    if (target == nullptr) return fail("ERR I don't know about node {}", order.node.view());
    if (target->is_replica()) return fail("ERR Target node is not a master");
    const NodeId* before = s.table.migrating_to(order.slot);
    s.undo = [slot = order.slot, to = copy_of(before)](Step& later) { later.s.edit.set_migrating(slot, to); };
    s.edit.set_migrating(order.slot, target->id);
    step.save_now();
    return "OK";
  }

  Result<std::string> import(const SetSlot& order) const {
    if (s.table.owner(order.slot) == &s.table.myself()) {
      return fail("ERR I'm already the owner of hash slot {}", order.slot);
    }
    const Member* source = find_known(s, order.node);
    if (source == nullptr) return fail("ERR I don't know about node {}", order.node.view());
    if (source->is_replica()) return fail("ERR Target node is not a master");
    s.edit.set_importing(order.slot, source->id);
    forget_successors(s, s.table.myself().id);
    step.save_now();
    return "OK";
  }

  Result<std::string> assign(const SetSlot& order) const {
    Member& me = s.myself();
    Member* target = s.edit.find(order.node);
    if (target == nullptr || target->has(node_flag::kHandshake)) return fail("ERR Unknown node {}", order.node.view());
    if (target->is_replica()) return fail("ERR Target node is not a master");
    const bool leaves = s.table.owner(order.slot) == &me && target != &me;
    if (leaves && order.keys > 0) {
      return fail("ERR Can't assign hashslot {} to a different node while I still hold keys for this hash slot.",
                  order.slot);
    }
    const NodeId* source = s.table.importing_from(order.slot);
    const bool was_imported = target == &me && source != nullptr;
    if (was_imported && might_outbid_successor(s)) {
      return fail("ERR This node does not know yet whether it has been replaced. Try again");
    }
    if (const Member* owner = s.table.owner(order.slot); target == &me && owner != &me) {
      s.undo = [slot = order.slot, to = copy_of(owner ? &owner->id : nullptr), from = copy_of(source)](Step& later) {
        give_back(later.s, slot, to);
        later.s.edit.set_importing(slot, from);
      };
      if (was_imported) note_import(step, order.slot, owner);
    }
    const bool urgent = target == &me || (leaves && s.table.migrating_to(order.slot) == nullptr);
    if (order.keys == 0 || target == &me) s.edit.set_migrating(order.slot, {});
    if (target == &me) s.edit.set_importing(order.slot, {});
    s.edit.give(order.slot, target);
    if (const auto peer = s.peers.find(target->id); peer != s.peers.end()) peer->second.disowned.remove(order.slot);
    urgent ? step.save_now() : step.save_soon();  // a reshard ends thousands of moves
    if (leaves) {
      step.actions.closed_slots.add(order.slot);
      if (me.slot_count == 0 && s.options.allow_replica_migration && !imports_keys(step)) follow(step, target->id);
    }
    if (was_imported) {
      // Without votes: the one who moves slots sees to it that nobody else does.
      take_epoch(step);
      step.announce();
    }
    return "OK";
  }

  Result<std::string> operator()(const Replicate& order) const {
    const Member& me = s.table.myself();
    const Member* primary = find_known(s, order.primary);
    if (primary == nullptr) return fail("ERR Unknown node {}", order.primary.view());
    if (primary == &me) return fail("ERR Can't replicate myself");
    if (primary->is_replica()) return fail("ERR I can only replicate a master, not a replica.");
    if (!me.is_replica() && (me.slot_count > 0 || step.around.has_keys)) {
      return fail("ERR To set a master the node must be empty and without assigned slots.");
    }
    step.actions.permit_sync = me.primary == primary->id && step.around.hold != Hold::none;
    follow(step, primary->id);
    step.announce();  // `redis-cli --cluster create` shows soon how the others see it
    return "OK";
  }

  Result<std::string> operator()(const TakeOver& order) const {
    const Member& me = s.table.myself();
    if (!me.is_replica()) return fail("ERR You should send CLUSTER FAILOVER to a replica");
    const Member* primary = s.head();
    if (primary == nullptr) return fail("ERR I'm a replica but my master is unknown to me");
    if (order.how == TakeOver::How::agreed && (primary->has(node_flag::kFailed) || !primary->connected)) {
      return fail("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
    }
    step.notify(Level::notice, fmt::format("Starting a manual failover to take over from {}", shown(*primary)));
    if (order.how == TakeOver::How::takeover) {
      s.undo = [before = primary->id, epoch = me.config_epoch, data = s.data](Step& later) {
        SlotSet(later.s.myself().slots).for_each([&](unsigned slot) { give_back(later.s, slot, before); });
        later.s.myself().config_epoch = epoch;
        follow(later, before);
        later.s.data = data;
      };
      take_over(step, successors_epoch(s));
    } else {
      begin_manual_failover(step, order.how == TakeOver::How::force);
    }
    return "OK";
  }

  Result<std::string> operator()(const Reset& order) const {
    Member& me = s.myself();
    if (!me.is_replica() && step.around.has_keys) {
      return fail("ERR CLUSTER RESET can't be called with master nodes containing keys");
    }
    if (const Member* head = s.head(); head != nullptr) step.actions.closed_slots = head->slots;
    if (me.is_replica()) {
      s.edit.become_primary(me);
      step.actions.flush = true;
    }
    const SlotSet slots = me.slots;
    slots.for_each([&](unsigned slot) { s.edit.give(slot, nullptr); });
    s.edit.close_slots();
    s.edit.set_flag(me, node_flag::kTakesReplicas, false);
    forget_others(step);
    s.forgotten.clear();
    s.meetings.clear();
    s.edit.set_shard(me, NodeId::random(s.random));  // its former shard keeps the old ID
    s.leave_place();
    s.manual = {};
    s.candidacy = {};
    if (order.hard) {
      s.edit.reset_epochs();
      me.config_epoch = 0;
      s.edit.rename(me.id, NodeId::random(s.random));
      step.notify(Level::notice, fmt::format("This node's id is {} now", s.table.myself().id.view()));
    }
    step.save_now();
    return "OK";
  }

  Result<std::string> operator()(const SetConfigEpoch& order) const {
    Member& me = s.myself();
    if (order.epoch < 0) return fail("ERR Invalid config epoch specified: {}", order.epoch);
    if (!s.peers.empty()) {
      return fail("ERR The user can assign a config epoch only when the node does not know any other node.");
    }
    if (me.config_epoch != 0) return fail("ERR Node config epoch is already non-zero");
    me.config_epoch = static_cast<uint64_t>(order.epoch);
    s.edit.raise_epoch(me.config_epoch);
    step.save_now();
    return "OK";
  }

  Result<std::string> operator()(const BumpEpoch&) const {
    confirm_by_operator(step);
    const bool bumped = take_epoch(step);
    return fmt::format("{} {}", bumped ? "BUMPED" : "STILL", s.table.myself().config_epoch);
  }

  Result<std::string> operator()(const SaveConfig&) const {
    step.save_now();
    return "OK";
  }
};

}  // namespace

Result<std::string> obey(Step& step, const Order& order) {
  step.look_again();
  step.s.undo = nullptr;
  Result<std::string> result = std::visit(Obey{step}, order);
  const bool changes_slots = std::holds_alternative<AddSlots>(order) || std::holds_alternative<DeleteSlots>(order) ||
                             std::holds_alternative<SetSlot>(order) || std::holds_alternative<Reset>(order);
  if (result && changes_slots) accept_claimed_slots(step);
  return result;
}

void take_back(Step& step) {
  Shared& s = step.s;
  const auto undo = std::exchange(s.undo, nullptr);
  if (!undo) return;
  undo(step);
  step.save_now();
  step.look_again();
}

}  // namespace holdfast::cluster
