// Executes operators' commands: MONITOR, REMOVE, SET, RESET, FAILOVER, FORGET and CONFIG SET. Errors are in the
// reference's words.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "sentinel/core/failover/failovers.h"
#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/peers/peers.h"

namespace holdfast::sentinel {

class OperatorOrders {
 public:
  OperatorOrders(SharedState& shared, Connections& connections, Peers& peers, Failovers& failovers)
      : shared_(shared), connections_(connections), peers_(peers), failovers_(failovers) {}

  // Starts to monitor a primary, with the state that was saved for it. The name must not be in use.
  MonitoredPrimary& watch(Step& step, const PersistentPrimary& saved);
  // Replaces a joined group by one that has only its settings. It never votes in an earlier epoch again.
  MonitoredPrimary& watch_anew(Step& step, MonitoredPrimary& p);
  // Takes over what an earlier run knew of the group's data.
  static void recall(Step& step, const KnownData& known);

  Result<> monitor(Step& step, std::string_view name, std::string_view host, std::string_view port,
                   std::string_view quorum);
  Result<> remove(Step& step, std::string_view name);
  Result<> forget(Step& step, std::string_view name, std::string_view host, std::string_view port);
  Result<> set(Step& step, std::string_view name, std::span<const std::string> args);
  size_t reset(Step& step, std::string_view pattern);
  Result<> failover(Step& step, std::string_view name, const FailoverOrder& order);
  void set_globals(Step& step, Globals globals);
  void set_timings(Step& step, const Timings& timings);

 private:
  void forget_instances(Step& step, MonitoredPrimary& p);

  SharedState& shared_;
  Connections& connections_;
  Peers& peers_;
  Failovers& failovers_;
};

}  // namespace holdfast::sentinel
