// Decides whether a backup wins that a primary was given after it handed over at its shutdown. Pure.
//
// It wins unless the group has carried on without that node. A successor that was stopped soon afterwards has not
// carried on: the operator was stopping the whole group. Nor does the time count in which the node was already running
// again, however long it takes to load the backup or to be noticed.
#pragma once

#include <algorithm>

#include "common/quorum/history.h"
#include "common/time/clock.h"

namespace holdfast::sentinel {

struct RestoreClaim {
  static constexpr Millis kProcedure{60000};  // for an operator to stop, or to start, all processes

  RunId branch;  // the last one that the claimant wrote
  Millis uptime{0};
  Millis reachable_for{0};

  // `successors` is the primary's history, and `unseen` is how long it has served since it reported that.
  bool wins(const History& successors, Millis unseen, bool primary_serves, Millis down_after) const {
    const auto served = successors.served_since(branch);
    if (!served) return false;
    const Millis all = Millis(*served) + unseen;
    const Millis running =
        primary_serves ? std::min(all, Millis(successors.branches.back().served_ms) + unseen) : Millis(0);
    // A long uptime proves nothing, because the node may have been partitioned.
    const Millis back_for = std::max(reachable_for, std::min(uptime, kProcedure));
    return all - running < std::max(down_after, kProcedure) && running - back_for < down_after;
  }
};

}  // namespace holdfast::sentinel
