// CLUSTER FORGET. For cluster-blacklist-ttl, gossip cannot bring the node back, and every PING and PONG asks its receiver
// to forget the node too.
#pragma once

#include <vector>

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Removes a member at an operator's command.
void forget(Step& step, const NodeId& id);
bool is_forgotten(const Step& step, const NodeId& id);
// A handshake has made this node a member again, which outweighs the FORGET that is still spreading.
void note_met_again(Step& step, const NodeId& id);

// Returns what this node's gossip says about forgotten nodes.
std::vector<ForgottenNode> forgotten_nodes(const Step& step);
void hear_forgotten(Step& step, const std::vector<ForgottenNode>& nodes);
// Removes the members that others have forgotten. A replica keeps its primary for as long as it follows it.
void watch_forgotten(Step& step);

}  // namespace holdfast::cluster
