// Ranks the nodes that could become the primary. Every kind of failover uses this order, after it has filtered the
// candidates and said how their data compares. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/endpoint.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// The fields are compared in this order, and one that a caller leaves out decides nothing.
struct Candidate {
  // A confirmed primary keeps its clients connected, so it goes first unless the failover is meant to replace it.
  enum class Role : uint8_t { staying_primary, replica, leaving_primary };

  bool promoted_by_hand = false;
  std::array<uint64_t, 4> data_age{};  // Lower values mean newer data.
  bool designated = false;             // The primary has held its writes so that this replica could catch up.
  bool refused = false;                // It has refused a promotion.
  bool follower = false;
  // Promoting a node outside the site drops the site's state, whereas a node with a bad disk can still hand over.
  bool outside_site = false;
  bool bad_disk = false;
  bool untested_disk = false;  // It persists less than the primary, so its short waits prove nothing.
  Role role = Role::replica;
  int32_t priority = 0;
  uint64_t offset = 0;  // As in Redis, this ranks below the priority unless the mode counts it in `data_age`.
  std::optional<RunId> run_id{};
  Endpoint address{};
};

bool outranks(const Candidate& a, const Candidate& b);

// Returns the verdict for the first key in which `candidate` ranks below `chosen`. See docs/reference/fields.md.
std::string_view why_outranked(const Candidate& candidate, const Candidate& chosen);

}  // namespace holdfast::sentinel
