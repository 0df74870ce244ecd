// Tells whether a node's data belongs to its group, by comparing its history with those that this sentinel has seen at the
// group's primaries. adapter.h supplies the history of a node without an identity. Pure.
//
// A replica whose data is from none of these histories must not be promoted: the group would get another data set.
// Missing knowledge rules nobody out: servers before Redis 4 report no history, and a sentinel knows none until it has
// seen the primary alive. For the same reason histories are not saved: the first INFO of a living primary tells them,
// and a failover must not depend on them when a sentinel restarts while the primary is dead.
//
// A server without keys has no foreign data, whatever its history. Such is a replica that waits for its first full
// sync; until then Redis reports a random id. It is promoted if there is no other, as in Redis.
#pragma once

#include <vector>

#include "sentinel/core/rules/info_parser.h"

namespace holdfast::sentinel {

enum class Place : uint8_t {
  current,  // from the primary's current history, or none is known
  older,    // from an earlier history, with data that the current one may not have
  lost,     // unknown since the process lost its id, but it had the group's data before (MonitoredPrimary::place_of)
  empty,    // from no history of the group, but without keys
  foreign,  // from no history of the group
};

class GroupHistory {
 public:
  // Learns from INFO of the primary, or of a replica whose link to it is up.
  void learn(const NodeInfo& info);
  Place place(const NodeInfo& info) const;
  // Returns whether enough is known to call data foreign.
  bool known() const { return settled_; }
  // Returns whether a node with this INFO continues one of the group's histories.
  bool continued_by(const NodeInfo& info) const;

 private:
  History current_;              // of the primary
  std::vector<RunId> branches_;  // of all primaries, the newest last; one without an identity reports only two
  bool settled_ = false;         // the primary will keep its branch when a replica connects
};

}  // namespace holdfast::sentinel
