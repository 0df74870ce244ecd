// Deletes the keys of hash slots that this member of a cluster no longer stores.
//
// The keys are deleted in slices between the requests, and are hidden until then (visible_keys.h). Watching clients and
// clients that cache keys are notified, and the reclaimer frees large values. A primary propagates each deletion as
// UNLINK. A replica leaves lost slots to its primary, and deletes only the slots that its primary has trimmed with a
// single record (foreign_migrations.h). Executor thread only.
//
//   background.want(task, LostSlots::kShare)   after add(), and at each tick while waiting()
#pragma once

#include "common/time/clock.h"
#include "node/cluster/slots/slot_set.h"

namespace holdfast::node {

class Node;
struct Request;

class LostSlots {
 public:
  static constexpr double kShare = 0.25;  // of the executor's time

  explicit LostSlots(Node& node) : node_(node) {}

  // Adds slots whose keys are to be deleted. Not for keys in foreign slots that a new primary finds: they may have been on
  // their way to the primary before it, and be nowhere else.
  void add(const cluster::SlotSet& slots);
  // Deletes the keys of these slots that are left from add() or trim() before it returns. Call it before any of them takes
  // keys again, because it is this shard's again or is imported, and before a snapshot that must not have such keys.
  void finish(const cluster::SlotSet& slots);
  // Returns the slots whose keys are still to be deleted.
  const cluster::SlotSet& left() const { return left_; }
  bool waiting() const { return waiting_; }

  // Adds slots that the primary has emptied already. The replication stream continues while they are deleted here, so
  // call finish_trim_for() before each of its commands while trimming().
  void trim(const cluster::SlotSet& slots);
  void finish_trim_for(const Request& request);
  bool trimming() const { return trimming_; }
  const cluster::SlotSet& trimmed() const { return trimmed_; }  // a part of left()
  void cancel_trim();                                           // another dataset replaces this one
  // Deletes the keys of these slots before it returns, and propagates nothing. Also works outside cluster mode.
  void trim_now(const cluster::SlotSet& slots);

  // Goes on until `until` and a few dozen keys more. Returns false if there is nothing to do for now.
  bool slice(Instant until);
  // Returns whether the data may change now. It must not during a load, a transaction, a long script or a pause.
  bool allowed() const;

 private:
  void finish_slot(unsigned slot);
  void remove(unsigned slot);
  void update_flags();
  // Deletes some keys of the slot. Returns false if it had none.
  bool delete_some(unsigned slot, bool propagate);

  Node& node_;
  bool waiting_ = false, trimming_ = false;  // whether the two sets have any slots
  cluster::SlotSet left_, trimmed_;
};

}  // namespace holdfast::node
