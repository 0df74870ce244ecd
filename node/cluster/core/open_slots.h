// Keeps a shard's open slots on all of its nodes. A successor that did not know of a migration would reply nil for the
// keys that have moved, and accept writes that conflict with the target's.
//
// The primary sends every change through the replication stream, whatever has caused it, so that it arrives in order
// with the keys. Only the bus changes who owns a slot, because a stream can be late by any amount.
//
// A move goes on only once every replica that could be elected has acknowledged the stream: after a slot has been opened
// on either side, and when the source reports that it has no keys left. Otherwise the operator gets an error.
#pragma once

#include "node/cluster/core/slot_states.h"
#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Sets Actions::open_slots on a primary whose replicas are missing a change. Call it at the end of an event.
void send_open_slots(Step& step);

// Counts the replicas of this primary for which a move must wait.
size_t electable_replicas(const Shared& s, Instant now);

// Applies on a replica what its primary has sent. watch_open_slots() must follow.
void copy_open_slots(Shared& s, const SlotStates& states, Instant now);
void watch_open_slots(Step& step);

// Closes the open slots that contradict what this newly promoted node owns.
void settle_open_slots(Shared& s);

}  // namespace holdfast::cluster
