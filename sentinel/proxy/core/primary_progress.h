// Remembers the primary's recent offsets, so that a replica's lag can be measured in time. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "common/link/node_status.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

class PrimaryProgress {
 public:
  explicit PrimaryProgress(Millis max_lag) : max_lag_(max_lag) {}

  void add(const link::NodeStatus& primary, Instant now);
  void forget() { offsets_.clear(); }
  bool known() const { return !offsets_.empty(); }

  // Returns whether the node has the primary's replication ID, or that of a direct successor.
  bool is_followed_by(const link::NodeStatus& node) const { return node.id == id_ || node.former_id == id_; }
  // Returns whether the node's data is too old, or is not this group's. The lag stops growing while the primary is down.
  // A node that `was_behind` must get within half of the limit, so that clients do not move back and forth.
  bool is_behind(const link::NodeStatus& node, bool was_behind) const;

  void describe(Fields& field);  // see saved_state.cc

 private:
  bool is_related(const link::NodeStatus& node) const;
  std::map<Instant, int64_t>::const_iterator sample_at(Instant time) const;  // or the oldest one

  const Millis max_lag_;
  RunId id_, former_id_;
  std::map<Instant, int64_t> offsets_;
};

}  // namespace holdfast::sentinel::proxy
