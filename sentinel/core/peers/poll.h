// Asks the other sentinels whether they see a primary down and, during an election, for their vote.
#pragma once

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class Poll {
 public:
  explicit Poll(Connections& connections) : connections_(connections) {}

  // Sends the questions that are due while the primary is down or an election is on. In strict mode the keepers are
  // asked at all times, so that their loss is noticed before a failover needs them.
  void ask(Step& step, MonitoredPrimary& p);
  // Makes questions to all of them due at once.
  static void want(Step& step, MonitoredPrimary& p);

  // Makes a question due soon to those that have not reported the primary as down. To be called when one of them asks
  // us, because its answer may complete our quorum.
  static void ask_back(Step& step, MonitoredPrimary& p);
  // Returns whether it has answered that it is a keeper of this record and has saved it.
  static bool has_saved(const PeerView& view, const GroupRecord& record);

  void answered(Step& step, const Peer& peer, const PendingRequest& request, const Reply& reply);

 private:
  Connections& connections_;
};

}  // namespace holdfast::sentinel
