// The subcommands of CLUSTER that change something.
#pragma once

#include <string>

#include "common/base/result.h"
#include "node/cluster/core/orders.h"
#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Returns the status to reply, or the error with its code word.
Result<std::string> obey(Step& step, const Order& order);

// The last order is refused after all, since it cannot be saved. It is undone if it gave this node slots, or began to move one away.
void take_back(Step& step);

}  // namespace holdfast::cluster
