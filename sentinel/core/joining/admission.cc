#include "sentinel/core/joining/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/quorum/majority.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/peers/twins.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kMaxOutsiders = 4 * JoinOptions::kMaxSize;
constexpr Millis kFirstLookUp{2000};     // after this, DNS counts as down
constexpr Millis kAdmissionTakes{3000};  // a peer that has restarted has admitted us again by then
// A group that has grown looks complete to an old member, so that member expects its former peers for this long even then.
constexpr Seconds kFormerPeersReturn{600};

}  // namespace

void Admission::begin(Step& step, const MonitoredPrimary& p) {
  if (!own_.process.is_zero()) return;
  own_.process = RunId::random(step.random);
  started_at_ = step.now;
  for (const auto& [id, view] : p.peers) former_peers_.push_back({view.peer->address, id});
}

void Admission::review(Step& step, MonitoredPrimary& p) {
  const RunId process = own_.process;
  if (!std::exchange(has_current_addresses_, true)) own_ = names_.listing(step.setup);
  own_.process = process;
  // Until DNS has replied, a copy at another site cannot tell that it is one.
  const bool has_asked_dns = names_.has_looked_up() || step.due(started_at_ + kFirstLookUp);
  const AdmissionTerms terms{.own = own_,
                             .sentinel = step.setup.run_id,
                             .size = p.joined->size,
                             .primary = p.has_primary() ? std::optional(p.node->address) : std::nullopt,
                             .offers_vacancies = has_asked_dns && !names_.is_exhaustive(p.joined->size)};
  const std::vector<Applicant> all = applicants(step, p);
  notice_twins(step, p, all);

  // A peer that is merely unreachable stays admitted.
  std::erase_if(processes_, [&](const auto& entry) {
    return !p.peers.contains(entry.first) ||
           std::ranges::any_of(all, [&](const Applicant& each) { return each.report->process() == entry.second; });
  });
  for (auto& [address, heard] : roll_call_.heard()) {
    heard.is_admitted = heard.is_member = false;
    const auto outsider = outsiders_.find(heard.report.process());
    if (heard.report.listing && outsider != outsiders_.end() && outsider->second.is_surplus)
      heard.report.listing->seeks_vacancy = false;
  }
  for (const Applicant& admitted : original_ ? std::vector<Applicant>() : admit_sentinels(terms, all)) {
    RollCall::Heard& heard = roll_call_.heard().at(admitted.address);
    heard.is_admitted = true;
    heard.is_member = admits(heard.report, process);
    processes_[heard.report.sentinel] = heard.report.process();
  }
  note_surplus(step, p);
  own_.admitted.clear();
  for (const auto& [id, admitted] : processes_) own_.admitted.push_back(admitted);
  update_peers(step, p, all);
  note_exclusion(step, p, all);
  own_.seeks_vacancy = has_asked_dns && p.joined->exclusion.empty();
}

std::vector<Applicant> Admission::applicants(const Step& step, const MonitoredPrimary& p) const {
  std::vector<Applicant> all;
  all.reserve(roll_call_.heard().size());
  for (const auto& [address, heard] : roll_call_.heard()) {
    const auto view = p.peers.find(heard.report.sentinel);
    const bool is_peer = view != p.peers.end() && view->second.peer->address == address;
    const bool replies = connections_.find(heard.link) || (is_peer && is_present(*view->second.peer, step.now));
    if (!replies || heard.report.process() == own_.process) continue;
    const std::vector<KnownSentinel>& saved =
        step.now - started_at_ < kFormerPeersReturn ? former_peers_ : p.joined->saved_sentinels;
    const bool was_peer = std::ranges::find(saved, KnownSentinel{address, heard.report.sentinel}) != saved.end();
    all.push_back({address, &heard.report, heard.our_address, is_peer, was_peer});
  }
  return all;
}

// A process that has run at the same time as all members has replaced none of them. It must not get a vacancy when one of
// them stalls or fails later.
void Admission::note_surplus(const Step& step, const MonitoredPrimary& p) {
  if (outsiders_.size() > kMaxOutsiders) outsiders_.erase(outsiders_.begin());
  for (const auto& [address, heard] : roll_call_.heard()) {
    const RunId& process = heard.report.process();
    const MemberReport* member = roll_call_.of(heard.report.sentinel);
    if (heard.is_admitted || (member != nullptr && member->process() == process)) {
      outsiders_.erase(process);
      continue;
    }
    Outsider& outsider = outsiders_.try_emplace(process, Outsider{.since = step.now}).first->second;
    if (outsider.is_surplus || process == own_.process) continue;
    const size_t members = roll_call_.of_peers(p, step.now, outsider.since).size() + 1;
    outsider.is_surplus = members >= std::max(p.joined->size, heard.report.group_size);
  }
}

// A copy does not know the votes that the original has given since, so it stays out while the original is listed.
void Admission::notice_twins(Step& step, const MonitoredPrimary& p, std::span<const Applicant> applicants) {
  if (original_ && std::ranges::find(own_.sentinels, *original_) == own_.sentinels.end()) original_.reset();
  std::set<RunId> twins;
  for (const Applicant& applicant : applicants) {
    const MemberReport& report = *applicant.report;
    if (report.sentinel != step.setup.run_id) {
      if (original_ == applicant.address) original_.reset();
      continue;
    }
    if (report.listing && !share_a_name(own_, *report.listing)) continue;
    if (twins.insert(report.process()).second && !twins_.contains(report.process()))
      report_twin(step, p, applicant.address);
    const bool is_listed = std::ranges::find(own_.sentinels, applicant.address) != own_.sentinels.end();
    if (is_listed && p.peers.empty() && !report.sentinels.empty()) original_ = applicant.address;
  }
  if (!twins.empty()) twins_ = std::move(twins);
}

void Admission::update_peers(Step& step, MonitoredPrimary& p, std::span<const Applicant> applicants) {
  std::map<RunId, Instant> refused;
  const auto drop = [&](const RunId& id, std::string reason) {
    if (!p.peers.contains(id)) return;
    step.notify(Event::sentinel_forgotten, p, *p.peers.at(id).peer, std::move(reason));
    peers_.drop(step, p, id);
  };
  for (const Applicant& applicant : applicants) {
    const RunId& id = applicant.report->sentinel;
    const MemberReport* member = roll_call_.of(id);
    if (member == applicant.report && differ(member->group_id, p.group.id)) {
      drop(id, " #it has another group ID");
    } else if (member == applicant.report) {
      PeerView& view = peers_.meet(step, p, id, applicant.address);
      if (view.peer->address != applicant.address) peers_.switch_address(step, p, *view.peer, applicant.address);
      view.knows_data = true;  // a peer without a primary cannot show that in a survey
    } else if (member == nullptr && applicant.is_peer) {
      const Instant since = refused[id] = refused_since_.try_emplace(id, step.now).first->second;
      if (step.due(since + kAdmissionTakes))
        drop(id, " #its group-members and this sentinel's do not admit each other");
    }
  }
  refused_since_ = std::move(refused);
}

// A sentinel that the complete group keeps refusing abstains. It also stops seeking a vacancy, because a member that
// restarts forgets whom it has refused.
void Admission::note_exclusion(Step& step, MonitoredPrimary& p, std::span<const Applicant> applicants) {
  std::string& exclusion = p.joined->exclusion;
  if (original_) {
    exclusion = twin_text(*original_);
    return;
  }
  if (Roster(p).prevails_with(roll_call_.of_members().size())) {
    exclusion.clear();
    return surplus_since_.reset();
  }
  const auto complete = std::ranges::find_if(applicants, [&](const Applicant& applicant) {
    const MemberReport& report = *applicant.report;
    return roll_call_.heard().at(applicant.address).is_admitted && !admits(report, own_.process) &&
           report.sentinels.size() + 1 >= report.group_size;
  });
  if (complete == applicants.end()) return surplus_since_.reset();
  if (!surplus_since_) surplus_since_ = step.now;
  // The others may take that long to notice that our previous process is gone.
  if (!step.due(*surplus_since_ + p.settings.down_after + kAdmissionTakes)) return;
  exclusion = fmt::format(
      "the group is complete without this sentinel, and the member {} does not admit it; list it in every member's "
      "group-members",
      address_text(complete->address));
}

std::set<Endpoint> Admission::nodes_of_other_groups() const {
  std::vector<RunId> ours{own_.process};
  for (const auto& [address, heard] : roll_call_.heard()) {
    if (heard.is_member) ours.push_back(heard.report.process());
  }
  std::set<Endpoint> nodes;
  for (const auto& entry : roll_call_.heard()) {
    const MemberReport& report = entry.second.report;
    const auto knows = [&](const RunId& process) { return report.process() == process || admits(report, process); };
    if (report.sentinels.size() + 1 < majority_of(report.group_size) || std::ranges::any_of(ours, knows)) continue;
    nodes.insert(report.nodes.begin(), report.nodes.end());
  }
  return nodes;
}

}  // namespace holdfast::sentinel
