// Learns which entries of group-members identify this group's nodes. MonitoredPrimary::lists_other_members() uses the
// result to tell them from the nodes of a copied group (docs/internals/sentinel.md).
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "sentinel/core/joining/probes.h"
#include "sentinel/core/joining/roll_call.h"

namespace holdfast::sentinel {

class GroupEntries {
 public:
  explicit GroupEntries(RollCall& roll_call) : roll_call_(roll_call) {}

  void begin(MonitoredPrimary& p, const JoinOptions& options);
  void review(Step& step, MonitoredPrimary& p, Probes& probes, const Reports& reports);

 private:
  struct ListedNode {
    const Node* node;
    const MemberInfo* member;
  };
  using ListedNodes = std::vector<ListedNode>;
  // This group's claim to a listed process that has inherited other entries.
  struct Claim {
    RunId process;
    Instant from = kNever;
    bool is_made = false;
  };

  void learn_from_peers(JoinedGroup& joined, const Reports& reports);
  void learn_from_nodes(MonitoredPrimary& p, const ListedNodes& nodes);
  void recognize_heirs(Step& step, MonitoredPrimary& p, const ListedNodes& nodes);
  void report_strangers(Step& step, const MonitoredPrimary& p, const ListedNodes& nodes);
  bool is_beside_member(const MonitoredPrimary& p, const Node& node);

  RollCall& roll_call_;
  MemberEntries own_;
  std::map<RunId, Instant> report_at_;  // for each listed process that has other entries
  std::map<Endpoint, Claim> claims_;
  std::set<std::string> peer_names_;  // the peers' entries that have been parsed
};

}  // namespace holdfast::sentinel
