// Configuration epochs that are taken without votes. The higher epoch owns a slot, whoever has its newest data; and a node may
// have saved one that nobody has heard of, if it died or was cut off just then. These rules let the newest data win.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// The epoch in which a replica takes over. It leaves one out, which the primary may have taken without being heard.
uint64_t successors_epoch(const Shared& s);

// Whether this primary is about to learn if it has been replaced. A new epoch would win its slots back, with its old data.
bool might_outbid_successor(const Shared& s);

// Takes an epoch that nobody has voted for. Returns whether one was needed: this node had none, or not the highest.
bool take_epoch(Step& step);

// Two primaries must not have the same configuration epoch: the one with the lower id takes a new one, in watch_epoch.
void hear_epoch(Step& step, const Member& sender);

// A primary that serves takes a new epoch, where an outdated claim would else win its slots. To be called behind judge_health.
void watch_epoch(Step& step);

}  // namespace holdfast::cluster
