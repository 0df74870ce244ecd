// Asks the other sentinels of a joined group for their reports, and keeps the recent ones.
#pragma once

#include <map>
#include <optional>

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"
#include "sentinel/core/rules/member_report.h"

namespace holdfast::sentinel {

class RollCall {
 public:
  struct Heard {
    MemberReport report;
    Instant asked_at;
    LinkId link = 0;
    Endpoint our_address;  // on that connection
    // Admission sets these at each look.
    bool is_admitted = false;
    bool is_member = false;  // it also admits this sentinel
  };

  explicit RollCall(Connections& connections) : connections_(connections) {}

  // Asks the known peers when that is due, and discards old reports.
  void ask_peers(Step& step, const MonitoredPrimary& p);
  // Makes the questions due immediately.
  void want() { asked_.clear(); }
  // Asks the sentinel at this address. The question also invites it to ask us, unless we have refused it.
  void ask(Step& step, const MonitoredPrimary& p, const Endpoint& address, Link& link);
  // Keeps the report in a reply from this address, if it is one.
  void answered(const Step& step, const Endpoint& from, const Link& link, const PendingRequest& request,
                const Reply& reply);

  // Returns all recent reports by address, including those of sentinels that are not members.
  std::map<Endpoint, Heard>& heard() { return heard_; }
  const std::map<Endpoint, Heard>& heard() const { return heard_; }
  // The following results are valid until the next call of ask_peers() or answered().
  // Returns the reports of the present peers that were requested at or after `since`.
  Reports of_peers(const MonitoredPrimary& p, Instant now, Instant since = kLongAgo) const;
  // Returns the reports of all members, including those that have another group ID and are therefore not peers.
  Reports of_members() const;
  const MemberReport* of(const RunId& sentinel) const;

 private:
  struct Asked {
    LinkId link = 0;
    Instant at = kLongAgo;
  };

  Connections& connections_;
  std::map<Endpoint, Heard> heard_;
  std::map<RunId, Asked> asked_;
};

}  // namespace holdfast::sentinel
