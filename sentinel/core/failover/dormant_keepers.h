// Keeps what this sentinel has promised to strict groups that SENTINEL REMOVE has removed, until the process exits.
//
// Some Kubernetes operators remove and monitor a group at every reconcile. If that counted as a lost disk, no failover
// would be possible until the record was rebuilt. The group is recognized by its voters, because its name and addresses
// may have been given to a new group.
#pragma once

#include <deque>
#include <optional>

#include "sentinel/core/monitored/monitored_primary.h"

namespace holdfast::sentinel {

class DormantKeepers {
 public:
  struct Keeper {
    RunId id;
    GroupRecord record;
    Epoch promised;
  };

  void add(Keeper keeper);
  // Removes and returns the most recent keeper of the group to which this node belongs.
  std::optional<Keeper> take(const StrictInfo& node);

 private:
  std::deque<Keeper> keepers_;  // the most recent first
};

}  // namespace holdfast::sentinel
