// Blocks a client until the replicas have acknowledged the replication stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "node/engine/call.h"
#include "node/engine/client_state.h"

namespace holdfast::node {

// `answer` writes the reply, and gets the number of replicas that have acknowledged. A timeout of 0 means none. If the
// node becomes a replica first, every wait but Wait::setslot fails instead.
void wait_for_replicas(Call& call, ClientState::Wait command, const AckTarget& target, int64_t timeout_ms,
                       std::function<void(server::Session&, size_t)> answer);

}  // namespace holdfast::node
