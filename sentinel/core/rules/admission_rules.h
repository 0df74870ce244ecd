// Decides which sentinels a sentinel of a joined group admits. Two sentinels are peers only if each admits the other. Pure.
//
// A copy of a member's volume has its IDs and remembers its peers, so neither proves anything. group-members decides:
// - A sentinel is admitted if it is listed, by this sentinel or by a listed peer.
// - DNS may be stale or down, so an unlisted sentinel may fill a vacancy if its own group-members means the same group.
// - An unlisted sentinel that lists both itself and this one may keep its place, or join as a new member of a larger group.
// - Only one process is admitted for each sentinel ID.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "sentinel/core/rules/member_report.h"

namespace holdfast::sentinel {

// A sentinel that replies at present. One process can do so at several addresses.
struct Applicant {
  Endpoint address;
  const MemberReport* report = nullptr;
  Endpoint our_address;   // on the connection to it
  bool is_peer = false;   // at this address
  bool was_peer = false;  // at this address, when this sentinel started
};

struct AdmissionTerms {
  const Listing& own;
  RunId sentinel;
  size_t size = 0;
  std::optional<Endpoint> primary;
  bool offers_vacancies = false;  // group-members may be missing the address of a member
};

// Returns the applicants that are admitted.
std::vector<Applicant> admit_sentinels(const AdmissionTerms& terms, std::span<const Applicant> applicants);

// Returns whether the sender of the report admits this process. One without a listing admits every sentinel.
bool admits(const MemberReport& report, const RunId& process);

// Returns whether the two have an entry of group-members in common.
bool share_a_name(const Listing& a, const Listing& b);

}  // namespace holdfast::sentinel
