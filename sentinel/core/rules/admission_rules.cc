#include "sentinel/core/rules/admission_rules.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "common/quorum/majority.h"

namespace holdfast::sentinel {

namespace {

template <class Item>
bool overlap(const std::vector<Item>& a, const std::vector<Item>& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

template <class Item>
bool contains(const std::vector<Item>& items, const Item& item) {
  return std::ranges::find(items, item) != items.end();
}

// While the lists are being edited one member at a time, a new member must count for the old ones too, or they could
// form a majority of their own. Only listed peers vouch, so that members which were removed cannot keep each other.
std::vector<RunId> listed_processes(const Listing& own, std::span<const Applicant> applicants) {
  std::vector<RunId> processes;
  processes.reserve(applicants.size());
  for (const Applicant& applicant : applicants) {
    const auto vouches = [&](const Applicant& peer) {
      const std::optional<Listing>& listing = peer.report->listing;
      return listing && admits(*peer.report, own.process) && contains(own.sentinels, peer.address) &&
             contains(listing->sentinels, applicant.address);
    };
    if (contains(own.sentinels, applicant.address) || std::ranges::any_of(applicants, vouches))
      processes.push_back(applicant.report->process());
  }
  return processes;
}

// At another site, the same name resolves to entirely different addresses.
bool means_same_group(const AdmissionTerms& terms, const Applicant& applicant) {
  const MemberReport& report = *applicant.report;
  if (!report.listing) return applicant.is_peer || (terms.primary && report.primary == terms.primary);
  const Listing &own = terms.own, &other = *report.listing;
  if (!other.seeks_vacancy || !share_a_name(own, other)) return false;
  if (!own.balancers.empty() && !other.balancers.empty()) return overlap(own.balancers, other.balancers);
  return own.sentinels.empty() || other.sentinels.empty() || overlap(own.sentinels, other.sentinels) ||
         contains(other.sentinels, applicant.our_address);
}

// A copy remembers the original's peers, and they list it if it has a dead member's address. Unlike the members of a group that
// has grown, they do not list most of its own members.
bool is_known_peer(const AdmissionTerms& terms, const Applicant& applicant) {
  if (applicant.is_peer || !applicant.was_peer) return applicant.is_peer;
  const MemberReport& report = *applicant.report;
  const auto shared =
      std::ranges::count_if(report.listing ? terms.own.sentinels : terms.own.nodes, [&](const Endpoint& member) {
        return contains(report.listing ? report.listing->sentinels : report.nodes, member);
      });
  return std::cmp_greater_equal(shared, majority_of(terms.size));
}

// A group grows before its old members are reconfigured. A
// former member or a copy does not pass for a new member, because it has an epoch before any member has admitted it.
bool extends_our_list(const AdmissionTerms& terms, const Applicant& applicant, std::span<const Applicant> admitted) {
  const MemberReport& report = *applicant.report;
  const bool is_known = is_known_peer(terms, applicant);
  if (!report.listing) return is_known && overlap(report.nodes, terms.own.nodes);
  const Listing& other = *report.listing;
  if (!other.seeks_vacancy || !overlap(other.sentinels, {applicant.our_address}) ||
      !overlap(other.sentinels, {applicant.address})) {
    return false;
  }
  const bool is_new = report.config_epoch == Epoch{0} || std::ranges::any_of(admitted, [&](const Applicant& member) {
                        return member.is_peer && admits(*member.report, other.process);
                      });
  return is_known || (is_new && report.group_size > terms.size);
}

}  // namespace

bool admits(const MemberReport& report, const RunId& process) {
  return !report.listing || contains(report.listing->admitted, process);
}

bool share_a_name(const Listing& a, const Listing& b) { return overlap(a.names, b.names); }

std::vector<Applicant> admit_sentinels(const AdmissionTerms& terms, std::span<const Applicant> applicants) {
  const std::vector<RunId> listed = listed_processes(terms.own, applicants);
  // Stale DNS can list a sentinel of another group. That one does not admit us, and must not take a member's place.
  std::vector<std::pair<std::array<bool, 4>, const Applicant*>> ranked;
  ranked.reserve(applicants.size());
  for (const Applicant& applicant : applicants) {
    const std::array rank{!admits(*applicant.report, terms.own.process), !contains(listed, applicant.report->process()),
                          !applicant.is_peer, !contains(terms.own.sentinels, applicant.address)};
    ranked.emplace_back(rank, &applicant);
  }
  std::ranges::sort(ranked, {}, [](const auto& entry) { return std::tie(entry.first, entry.second->address); });
  std::vector<Applicant> admitted;
  admitted.reserve(applicants.size());
  size_t members = 1, size = terms.size;
  for (const auto& entry : ranked) {
    const Applicant& applicant = *entry.second;
    const MemberReport& report = *applicant.report;
    const auto may_fill_vacancy = [&] {
      return (terms.offers_vacancies && means_same_group(terms, applicant)) ||
             extends_our_list(terms, applicant, admitted);
    };
    const bool has_place =
        contains(listed, report.process()) || (members < std::max(size, report.group_size) && may_fill_vacancy());
    const auto has_same_id = [&](const Applicant& other) { return other.report->sentinel == report.sentinel; };
    if (!has_place || report.sentinel == terms.sentinel || std::ranges::any_of(admitted, has_same_id)) continue;
    admitted.push_back(applicant);
    if (!admits(report, terms.own.process)) continue;
    ++members;
    size = std::max(size, report.group_size);
  }
  return admitted;
}

}  // namespace holdfast::sentinel
