#include "sentinel/view/group_status.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/page/words.h"
#include "sentinel/view/headline.h"
#include "sentinel/view/member_rows.h"
#include "sentinel/view/seats.h"

namespace holdfast::sentinel {

namespace {

// An election after a restart of all members has no predecessor, and may confirm the node that was the primary before.
// The leaders of two overlapping elections can both make the same change, and then the later epoch is listed.
// Entries above the group's epoch are from an earlier group with the same name.
std::vector<PrimaryChange> history_of(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  std::vector<PrimaryChange> history;
  for (PrimaryChange change : group.changes) {
    if (change.epoch > group.config_epoch && group.address.port != 0) break;
    if (change.from.address.port == 0 && !history.empty() && change.cause != "initial") change.from = history.back().to;
    for (NamedAddress* node : {&change.from, &change.to}) {
      if (node->member.empty() && node->address.port != 0) node->member = status.name_at(node->address);
    }
    if (change.from.member == change.to.member) continue;
    if (!history.empty() && history.back().from == change.from && history.back().to == change.to) history.pop_back();
    history.push_back(std::move(change));
  }
  std::ranges::reverse(history);
  return history;
}

std::vector<std::string> notes_of(const MonitoredPrimaryFacts& group, const GroupStatus& status, int64_t now_unix_ms) {
  std::vector<std::string> notes;
  if (group.strict && group.strict->loss.epoch > 0 &&
      group.strict->loss.time > now_unix_ms / 1000 - PossibleLoss::kShownSeconds) {
    notes.push_back(describe(group.strict->loss) + '.');
  }
  for (const MemberRow& member : status.members) {
    if (member.role == "primary" && member.condition != nullptr && member.condition->site)
      notes.push_back(member.condition->site->summary());
  }
  return notes;
}

// A node forgets the reports when it restarts, and the archiver may not reach every node, so the newest report counts.
// A node ignores a report from its future, but its clock may be as wrong as that of an archiver on the same host.
std::optional<ArchiveStatus> archive_of(const GroupStatus& status, int64_t now_unix_ms) {
  constexpr Seconds kStale{15 * 60};  // HoldfastArchiveStale has the same limit.
  constexpr int64_t kClockToleranceMs = 60'000;
  std::optional<int64_t> until;
  for (const MemberRow& member : status.members) {
    if (member.is_spare || member.condition == nullptr) continue;
    std::optional<int64_t> reported = member.condition->archived_until_unix_ms;
    if (reported > now_unix_ms + kClockToleranceMs) reported = 0;
    until = std::max(until, reported);
  }
  if (!until) return std::nullopt;
  if (*until == 0) {
    return ArchiveStatus{
        .is_stale = true,
        .summary = "The archiver has stored nothing yet, or only seconds that are dated in the future.",
        .next_step = "If this lasts longer than a first upload, check the archiver's log and its clock."};
  }
  const Seconds age{std::max<int64_t>(now_unix_ms - *until, 0) / 1000};
  ArchiveStatus archive{.until_unix_ms = *until, .age = age, .is_stale = age > kStale};
  const std::string words = age < Seconds(10) ? fmt::format("{} s", age.count()) : page::span_words(age);
  archive.summary = fmt::format("The newest archived second is {} old{}.", words,
                                archive.is_stale ? ", so later writes cannot be restored" : "");
  if (archive.is_stale) {
    archive.next_step =
        "Check that the archiver is running and that its clock is right, and look for the cause in its log. If you have "
        "stopped archiving, send `REPLCONF BACKUP NONE` to each node.";
  }
  return archive;
}

std::string_view reason_for(std::string_view cause) {
  if (cause == "crash") return ", which was down";
  if (cause == "emptied") return ", which had restarted without its data";
  if (cause == "sick") return ", whose writes were slow";
  if (cause == "settled") return ", because the nodes disagreed about the newest data";
  if (cause == "coordinated") return " in a switchover";  // The sentinels also start one, as for a full disk.
  return cause == "forced" ? " on request" : "";
}

}  // namespace

std::string_view name_of(Health health) {
  return health == Health::healthy ? "healthy" : health == Health::degraded ? "degraded" : "down";
}

Health MemberRow::health() const {
  if (problems.empty()) return Health::healthy;
  const auto is_gone = [](const std::optional<Process>& process) {
    return !process || process->health == Health::down;
  };
  return is_gone(node) && is_gone(sentinel) ? Health::down : Health::degraded;
}

std::string GroupStatus::name_at(const Endpoint& address) const {
  for (const MemberRow& member : members) {
    if ((member.node && member.node->address == address) || (member.sentinel && member.sentinel->address == address))
      return member.name;
  }
  return address_text(address);
}

GroupStatus status_of(const MonitoredPrimaryFacts& group, int64_t now_unix_ms) {
  GroupStatus status{.members = member_rows(group)};
  if (group.address.port != 0) status.primary = {status.name_at(group.address), group.address};
  add_headline(status, group, now_unix_ms);
  status.notes = notes_of(group, status, now_unix_ms);
  status.archive = archive_of(status, now_unix_ms);
  status.history = history_of(group, status);
  return status;
}

void name_members(PrimaryChange& change, const GroupReport& report) {
  const std::vector<Seat> seats = seats_of(report);
  for (NamedAddress* node : {&change.from, &change.to}) {
    if (node->address.port == 0) continue;
    const auto seat =
        std::ranges::find_if(seats, [&](const Seat& each) { return each.node && each.node->address == node->address; });
    node->member = seat != seats.end() ? seat->name : address_text(node->address);
  }
}

std::string describe(const PrimaryChange& change) {
  if (change.cause == "initial") return fmt::format("{} became the first primary.", change.to.member);
  if (change.from.address.port == 0) return fmt::format("{} became the primary.", change.to.member);
  std::string text = fmt::format("{} replaced {}{}.", change.to.member, change.from.member, reason_for(change.cause));
  if (change.unavailable_ms)
    text += fmt::format(" Writes paused for {}.", page::span_words(Millis(*change.unavailable_ms)));
  return text;
}

}  // namespace holdfast::sentinel
