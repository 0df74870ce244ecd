// Puts a new configuration into force, in which another node is the primary.
#pragma once

#include "sentinel/core/monitored/step.h"
#include "sentinel/core/peers/new_configuration.h"

namespace holdfast::sentinel {

// nobody: it has been the primary all along.
enum class SwitchedBy : uint8_t { us, peer, nobody };

// Makes the node at this address the primary of the configuration, and announces that. Does nothing if it is already.
void switch_primary(Step& step, MonitoredPrimary& p, const Endpoint& address, SwitchedBy by);

// Ends the failover that this sentinel leads for its clients: the node that it has promoted is the primary of the configuration.
// In strict mode that may be the primary of before.
void put_in_force(Step& step, MonitoredPrimary& p);

// Adopts the config epoch of another sentinel's failover. It also raises the current epoch, so that this sentinel's
// next election is in a later one.
void adopt_config_epoch(Step& step, MonitoredPrimary& p, Epoch epoch);

// Adopts the primary that a joined group already has in this epoch. No failover of ours may be before its promotion.
void adopt_primary(Step& step, MonitoredPrimary& p, const Endpoint& address, Epoch epoch);

// Adopts the newer configuration of another sentinel. Ends a failover of ours in an older epoch.
void adopt_configuration(Step& step, const NewConfiguration& news);

}  // namespace holdfast::sentinel
