// What a sentinel of a joined group tells the others about itself, as its reply to SENTINEL MEMBER. Unlike a hello, a
// report needs no primary and carries the group ID. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// What a sentinel's group-members says, and which sentinels it admits on that basis (admission_rules.h).
struct Listing {
  RunId process;                   // drawn at each start, so that a copy of the sentinel's files does not have it
  std::vector<std::string> names;  // the entries, as "host:node-port"
  // The addresses to which the entries have resolved.
  std::vector<Endpoint> sentinels, nodes, balancers;
  bool seeks_vacancy = false;   // the sentinel asks to be admitted even where it is not listed
  std::vector<RunId> admitted;  // processes
  bool operator==(const Listing&) const = default;
};

struct MemberReport {
  RunId sentinel;
  size_t group_size = 0;
  std::optional<RunId> group_id;
  Epoch current_epoch;
  Epoch config_epoch;
  std::optional<Endpoint> primary;
  bool primary_answers = false;  // the node at that address reports that it is the primary of that epoch
  // The members that the sentinel reaches at present.
  std::vector<KnownSentinel> sentinels;
  std::vector<Endpoint> nodes;
  std::optional<Listing> listing;  // empty for a sentinel that has no group-name yet

  const RunId& process() const { return listing ? listing->process : sentinel; }
  bool operator==(const MemberReport&) const = default;
};

// A selection of reports that are stored elsewhere.
using Reports = std::vector<std::reference_wrapper<const MemberReport>>;

// The fields in the order above, separated by spaces. Lists are separated by commas, and "-" stands for none.
std::string format_member_report(const MemberReport& report);
// Returns nothing for malformed text. Ignores additional fields, which a later version may append.
std::optional<MemberReport> parse_member_report(std::string_view text);

}  // namespace holdfast::sentinel
