// Decides when a node acts as the primary of its site, and whether other sites may have writes of this site that it is
// missing. RoleMachine owns this and reports each change of role. See docs/internals/sites.md. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "node/replication/role_environment.h"

namespace holdfast::node {

class Membership;
class StrictMachine;
struct PromoteOrder;

class SiteRole {
 public:
  SiteRole(const RoleEnvironment& environment, const Membership& membership, const StrictMachine& strict)
      : env_(environment), membership_(membership), strict_(strict) {}

  // Returns whether the node is a confirmed primary, with or without a site-name.
  bool leads() const { return leads_; }
  // Returns the number by which other sites rank this site's primaries. It is 0 only without a group ID.
  uint64_t epoch() const;
  bool is_cache() const;
  // Returns whether this primary has every write that its site has sent to others under this replication ID.
  bool has_sent_writes_of(const RunId& id) const;
  // Returns whether proxies may repeat writes here that an earlier primary has executed but not committed.
  bool repeats_writes() const;

  // --- For RoleMachine.
  // These call the host, unless the site is in that state already.
  void start(bool complete);
  void stop();
  void loaded();
  // Call this before a promotion or demotion. `whole`: the node has all that was written under its replication ID.
  void end_branch(bool whole);
  void fenced() { note_committed(env_.stream.id()); }
  void recovers(uint64_t epoch) { recovered_in_ = epoch; }  // The writes of earlier epochs may be lost.
  // Returns whether this election guarantees that the node has every committed write.
  bool elected(const PromoteOrder& order);

 private:
  // A replication ID under which only committed writes were sent, and an epoch in which this voter had it.
  struct StrictBranch {
    RunId id;
    RunId voter;
    uint64_t epoch = 0;
  };
  void note_committed(const RunId& id);

  const RoleEnvironment& env_;
  const Membership& membership_;
  const StrictMachine& strict_;
  bool leads_ = false;
  uint64_t recovered_in_ = 0;
  std::vector<RunId> whole_branches_;
  std::vector<StrictBranch> strict_branches_;  // the oldest first
};

}  // namespace holdfast::node
