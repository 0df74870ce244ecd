// Applies admission_rules.h to the reports of the roll call. Nothing else adds a peer to a joined group: neither a hello
// nor the sentinel's saved state.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>

#include "sentinel/core/joining/member_names.h"
#include "sentinel/core/joining/roll_call.h"
#include "sentinel/core/peers/peers.h"
#include "sentinel/core/rules/admission_rules.h"

namespace holdfast::sentinel {

class Admission {
 public:
  Admission(const MemberNames& names, Connections& connections, Peers& peers, RollCall& roll_call)
      : names_(names), connections_(connections), peers_(peers), roll_call_(roll_call) {}

  // Draws the ID of this process and notes the saved peers, unless that has been done.
  void begin(Step& step, const MonitoredPrimary& p);
  // Makes the next review read the addresses of group-members again.
  void names_resolved() { has_current_addresses_ = false; }
  // Adds, moves and drops peers, and notes whether the group excludes this sentinel.
  void review(Step& step, MonitoredPrimary& p);

  // Returns this sentinel's listing as of the last review.
  const Listing& listing() const { return own_; }
  // Returns the nodes that a majority of other sentinels supervises, none of which is one of ours.
  std::set<Endpoint> nodes_of_other_groups() const;

 private:
  struct Outsider {
    Instant since;
    bool is_surplus = false;
  };

  void note_surplus(const Step& step, const MonitoredPrimary& p);
  std::vector<Applicant> applicants(const Step& step, const MonitoredPrimary& p) const;
  void notice_twins(Step& step, const MonitoredPrimary& p, std::span<const Applicant> applicants);
  void update_peers(Step& step, MonitoredPrimary& p, std::span<const Applicant> applicants);
  void note_exclusion(Step& step, MonitoredPrimary& p, std::span<const Applicant> applicants);

  const MemberNames& names_;
  Connections& connections_;
  Peers& peers_;
  RollCall& roll_call_;
  Listing own_;
  bool has_current_addresses_ = false;
  Instant started_at_;
  std::vector<KnownSentinel> former_peers_;  // those of the previous process
  std::map<RunId, RunId> processes_;         // the admitted process of each sentinel ID
  std::map<RunId, Instant> refused_since_;   // peers that reply, but are not members any more
  std::map<RunId, Outsider> outsiders_;      // the processes that were refused
  std::set<RunId> twins_;                    // the processes with our ID that have been reported
  std::optional<Endpoint> original_;         // the member of which this sentinel is a copy
  std::optional<Instant> surplus_since_;     // the group has been complete without this sentinel
};

}  // namespace holdfast::sentinel
