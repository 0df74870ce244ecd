#include "sentinel/core/rules/admission_rules.h"

#include <algorithm>
#include <set>
#include <tuple>

namespace holdfast::sentinel {

namespace {

template <class Item>
bool overlap(const std::vector<Item>& a, const std::vector<Item>& b) {
  return std::ranges::find_first_of(a, b) != a.end();
}

// While the lists are being edited one member at a time, a new member must count for the old ones too, or they could
// form a majority of their own. Only listed peers vouch, so that members which were removed cannot keep each other.
std::set<RunId> listed_processes(const Listing& own, std::span<const Applicant> applicants) {
  std::set<Endpoint> addresses(own.sentinels.begin(), own.sentinels.end());
  for (const Applicant& applicant : applicants) {
    const std::optional<Listing>& listing = applicant.report->listing;
    if (listing && admits(*applicant.report, own.process) && overlap(own.sentinels, {applicant.address})) {
      addresses.insert(listing->sentinels.begin(), listing->sentinels.end());
    }
  }
  std::set<RunId> processes;
  for (const Applicant& applicant : applicants) {
    if (addresses.contains(applicant.address)) processes.insert(applicant.report->process());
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
         overlap(other.sentinels, {applicant.our_address});
}

}  // namespace

bool admits(const MemberReport& report, const RunId& process) {
  return !report.listing || overlap(report.listing->admitted, {process});
}

bool share_a_name(const Listing& a, const Listing& b) { return overlap(a.names, b.names); }

std::vector<Applicant> admit_sentinels(const AdmissionTerms& terms, std::span<const Applicant> applicants) {
  const std::set<RunId> listed = listed_processes(terms.own, applicants);
  // Stale DNS can list a sentinel of another group. That one does not admit us, and must not take a member's place.
  std::vector<Applicant> ranked(applicants.begin(), applicants.end());
  std::ranges::sort(ranked, {}, [&](const Applicant& applicant) {
    return std::tuple(!admits(*applicant.report, terms.own.process), !listed.contains(applicant.report->process()),
                      !applicant.is_peer, !overlap(terms.own.sentinels, {applicant.address}), applicant.address);
  });
  std::vector<Applicant> admitted;
  std::set<RunId> ids{terms.sentinel};
  size_t members = 1, size = terms.size;
  for (const Applicant& applicant : ranked) {
    const MemberReport& report = *applicant.report;
    const bool is_vacancy = terms.offers_vacancies && members < std::max(size, report.group_size);
    const bool has_place = listed.contains(report.process()) || (is_vacancy && means_same_group(terms, applicant));
    if (!has_place || !ids.insert(report.sentinel).second) continue;
    admitted.push_back(applicant);
    if (!admits(report, terms.own.process)) continue;
    ++members;
    size = std::max(size, report.group_size);
  }
  return admitted;
}

}  // namespace holdfast::sentinel
