// Asks the other sentinels of a joined group for their reports, and keeps the recent ones.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/rules/member_report.h"

namespace holdfast::sentinel {

class RollCall {
 public:
  explicit RollCall(Connections& connections) : connections_(connections) {}

  // Asks the known peers when that is due, and discards old reports.
  void ask_peers(Step& step, const MonitoredPrimary& p);
  // Makes the questions due immediately.
  void want() { asked_.clear(); }
  // Asks the sentinel on this link. The question also tells it our address.
  void ask(Step& step, const MonitoredPrimary& p, Link& link);
  // Keeps and returns the report in a reply from this address. Returns nothing if the reply is not a report.
  std::optional<MemberReport> answered(Step& step, const Endpoint& from, const PendingRequest& request,
                                       const Reply& reply);

  // Returns the reports of the present peers that were requested at or after `since`.
  std::vector<MemberReport> of_peers(const MonitoredPrimary& p, Instant now, Instant since = kLongAgo) const;
  // Returns all reports, including those of sentinels that have another group ID and are therefore not peers.
  std::vector<MemberReport> all() const;
  const MemberReport* of(const RunId& sentinel) const;

 private:
  struct Heard {
    MemberReport report;
    Instant asked_at;
  };
  struct Asked {
    LinkId link = 0;
    Instant at = kLongAgo;
  };

  Connections& connections_;
  std::map<RunId, Heard> heard_;
  std::map<RunId, Asked> asked_;
};

}  // namespace holdfast::sentinel
