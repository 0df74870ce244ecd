#include "sentinel/view/details.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "common/page/words.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

using Sentences = std::vector<std::string>;  // without their full stops

void add_outage(Sentences& sentences, const MonitoredPrimaryFacts& group, int64_t now_unix_ms) {
  const ServiceFacts& service = group.service;
  const auto span = [](int64_t ms) { return page::span_words(Millis(std::max<int64_t>(ms, 0))); };
  if (service.state == "not_writable" || service.state == "failing_over") {
    sentences.push_back("This sentinel has seen no writable primary for " + span(now_unix_ms - service.since_unix_ms));
  }
  if (service.failover_unix_ms)
    sentences.push_back("A replica takes over in " + span(*service.failover_unix_ms - now_unix_ms));
  if (group.failover && !group.failover->phases.empty())
    sentences.push_back(fmt::format("A failover is in progress: {}", phase_phrase(group.failover->phases.back().name)));
}

// `missing` is the obstacle, followed by advice. An offered recovery replaces that advice.
void add_strict_mode(Sentences& sentences, const StrictView& strict, const GroupStatus& status) {
  if (std::string state = strict_phrase(strict); !state.empty()) sentences.push_back(std::move(state));
  bool is_obstacle = true;
  for (const auto part : std::views::split(strict.missing, std::string_view(". "))) {
    const std::string_view text(part);
    const bool is_known = status.summary.contains(text) || status.outlook.contains(text);
    if (!is_known) sentences.push_back(fmt::format("{}{}", is_obstacle ? "Strict mode is waiting: " : "", text));
    if (status.recovery) break;
    is_obstacle = false;
  }
}

void add_verdicts(Sentences& sentences, const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  const bool can_elect = group.quorum_reachable && (!group.strict || group.strict->missing.empty());
  std::vector<CandidateVerdict> candidates = group.candidates;  // The other verdicts refer to the chosen replica.
  std::ranges::stable_partition(candidates, [](const CandidateVerdict& each) { return each.verdict == "chosen"; });
  for (const CandidateVerdict& candidate : candidates) {
    const std::string verdict = candidate.verdict == "chosen" && !can_elect ? "suitable" : candidate.verdict;
    std::string text = fmt::format("{} {}", status.name_at(candidate.address), verdict_phrase(verdict));
    if (verdict == "chosen" && status.health != Health::down) text.insert(0, "If the primary failed now, ");
    if (!status.outlook.contains(text)) sentences.push_back(std::move(text));
  }
}

void add_sentinels(Sentences& sentences, const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  const int spare = static_cast<int>(group.ok_sentinels) - static_cast<int>(group.votes_needed);
  const std::string margin =
      spare < 0 ? "" : fmt::format(", so {} can be lost", spare > 0 ? std::to_string(spare) : "none");
  sentences.push_back(fmt::format("{} of {} sentinels are up, and a failover needs {}{}", group.ok_sentinels,
                                  group.sentinels, group.votes_needed, margin));
  for (const InstanceFacts& sentinel : group.instances) {
    std::vector<std::string> missed;
    for (const InstanceFacts::Sight& sight : sentinel.sees) {
      if (sight.reaches == false) missed.push_back(status.name_at(sight.node));
    }
    if (missed.empty()) continue;
    sentences.push_back(
        fmt::format("The sentinel {} does not reach {}", status.name_at(sentinel.address), fmt::join(missed, ", ")));
  }
}

}  // namespace

std::vector<std::string> details_of(const MonitoredPrimaryFacts& group, const GroupStatus& status,
                                    int64_t now_unix_ms) {
  Sentences sentences;
  add_outage(sentences, group, now_unix_ms);
  if (group.strict) add_strict_mode(sentences, *group.strict, status);
  add_verdicts(sentences, group, status);
  add_sentinels(sentences, group, status);
  for (std::string& sentence : sentences) sentence += '.';
  return sentences;
}

}  // namespace holdfast::sentinel
