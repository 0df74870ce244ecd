// Selects the replica to promote. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "common/base/endpoint.h"
#include "sentinel/core/rules/group_history.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

struct ReplicaCandidate {
  Endpoint address;
  std::optional<RunId> run_id;
  bool down = false;       // s_down or o_down
  bool connected = false;  // the command link is up
  Instant last_ok;         // last acceptable PING reply
  // The last INFO on this connection; an earlier one may have reached another process, with other data.
  std::optional<Instant> info_at;
  int32_t priority = 100;
  uint64_t offset = 0;
  Place place = Place::current;
  bool loading = false;           // it refuses to change its role while it loads its data
  bool refused = false;           // it refused its promotion, in this failover or an earlier attempt
  bool disk_fails = false;        // as a primary it may refuse writes
  bool promoted_by_hand = false;  // it is a primary already, by an operator's order: what is written there must stay
  bool lacks_data = false;        // that another known node has, dead or alive
  size_t marks = 0;               // if it lacks data: how many marks it has (newest_data.h)
  bool has_no_data = false;       // at all, where the group had some
  bool missing_modules = false;   // it does not support the JSON documents or Bloom filters that the group has
  bool outside_site = false;      // see is_outside_site()
  std::optional<Nanos> link_down_for;  // its link to the primary, by its own account; empty if up or unknown
};

struct SelectionLimits {
  Nanos max_ping_age;
  Nanos max_info_age;
  Nanos max_link_down;           // 10 x down-after before the primary was last seen to serve
  bool takes_old_links = false;  // accept longer ones too, because nobody better has turned up for long
  bool must_write = false;       // the primary is alive but its disk fails: its successor must be able to write
  // Accept one that lacks data, because newer data has been waited for long enough or an operator wants it; and one that
  // has none at all.
  bool takes_lacking = false;
  bool takes_empty = false;
};

enum class Unsuitable : uint8_t {
  none,
  down,
  disconnected,
  stale_ping,
  stale_info,
  priority_zero,
  link_down_too_long,
  foreign_lineage,
  loading,
  disk_fails,
  no_data,
  lacks_data,
  missing_modules,
};

Unsuitable why_unsuitable(const ReplicaCandidate& replica, const SelectionLimits& limits, Instant now);

// Returns, in a word for operators, why this replica is not promoted: what makes it unsuitable, or else what `best`
// (null if there is none) has over it.
std::string_view verdict_of(const ReplicaCandidate& replica, const ReplicaCandidate* best,
                            const SelectionLimits& limits, Instant now);

// Returns the index of the suitable replica that ranks first (ranking.h), or nothing if none is suitable. Their data is
// compared by its place in the group's history, then by the marks that it has reached, and then by whether the link to
// the primary lasted to the end.
std::optional<size_t> select_replica(std::span<const ReplicaCandidate> replicas, const SelectionLimits& limits,
                                     Instant now);

}  // namespace holdfast::sentinel
