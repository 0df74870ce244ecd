// Decides which of two sentinels with the same ID acts under it. One of them was started from a copy of the other's files,
// so they would vote twice in one epoch, and neither knows the other's promises.
//
// Each peer connects to one address for each ID, and sends its hellos there. The twin that gets those of most peers
// continues, and the other abstains. A twin that gets none also stops publishing, so that no peer switches to it when the
// original is briefly unreachable. It takes over once the original has stayed silent, but never as the same keeper.
#pragma once

#include <string>

#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

// Notes a hello that a twin has published.
void hear_twin(Step& step, MonitoredPrimary& p, const Endpoint& address);
// Updates MonitoredPrimary::twin.
void judge_twin(Step& step, MonitoredPrimary& p);

// Emits +duplicate-myid.
void report_twin(Step& step, const MonitoredPrimary& p, const Endpoint& address);
// Returns the explanation and the remedy for a sentinel that abstains because of the twin at this address.
std::string twin_text(const Endpoint& address);
// Returns an error for operators if this sentinel abstains in the group, for any reason.
Result<> check_participation(const MonitoredPrimary& p);

}  // namespace holdfast::sentinel
