// Says how many of a group's sentinels, keepers or nodes are enough for each decision.
#pragma once

#include <cstddef>

#include "sentinel/core/monitored/monitored_primary.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/rules/quorum.h"

namespace holdfast::sentinel {

class Roster {
 public:
  explicit Roster(const MonitoredPrimary& p) : p_(p) {}

  // --- Sentinels. Those that cannot be reached count too, and so do the unknown members of a joined group.
  size_t majority() const { return majority_of(p_.voters()); }
  size_t votes_needed() const { return sentinel::votes_needed(p_.voters(), p_.settings.quorum); }
  bool may_elect() const { return p_.usable_sentinels() >= votes_needed(); }
  // Returns whether this sentinel and so many of its peers rule out that another majority has decided otherwise.
  bool prevails_with(size_t peers) const { return peers + 1 >= majority(); }

  // --- The keepers of a membership record.
  static size_t keepers_needed(const GroupRecord& record) { return majority_of(record.keepers.size()); }
  bool may_save(const GroupRecord& record) const { return live_keepers(p_, record) >= keepers_needed(record); }

  // --- The nodes or sentinels of a joined group, by its group-size.
  bool speak_for_group(size_t members) const { return members >= majority_of(p_.joined->size); }

 private:
  const MonitoredPrimary& p_;
};

}  // namespace holdfast::sentinel
