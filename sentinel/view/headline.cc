#include "sentinel/view/headline.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/page/words.h"
#include "common/quorum/majority.h"
#include "sentinel/model/host_names.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

using enum Recovers;

// By then, the other sentinels would also have noticed a primary that is really down.
constexpr Seconds kDisagreement{3};

std::string listing(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  return text;
}

class Judge {
 public:
  Judge(GroupStatus& status, const MonitoredPrimaryFacts& group, int64_t now_unix_ms)
      : status_(status), group_(group), report_(group.report), now_unix_ms_(now_unix_ms) {
    for (const MemberRow& member : status.members) {
      if (member.is_spare || member.problems.empty()) continue;
      troubled_.push_back(member.name);
      for (const MemberProblem& problem : member.problems) {
        if (worst_ == nullptr || problem.recovers > worst_->recovers) worst_ = &problem;
      }
    }
  }

  void judge() {
    status_.isolated = !report_.abstention.empty() || group_.ok_sentinels < majority_of(group_.sentinels);
    if (serves()) {
      judge_serving();
    } else {
      status_.health = Health::down;
      judge_outage();
    }
    if (status_.next_step.empty() && worst_ != nullptr) status_.next_step = worst_->next_step;
    status_.why_no_host_may_stop = why_no_host_may_stop();
  }

 private:
  const std::string& primary() const { return status_.primary->member; }
  const MemberRow* primary_row() const {
    const auto found = std::ranges::find(status_.members, "primary", &MemberRow::role);
    return found == status_.members.end() ? nullptr : &*found;
  }
  bool has_problem(const Endpoint& node, std::initializer_list<std::string_view> codes) const {
    for (const MemberRow& member : status_.members) {
      if (!member.node || member.node->address != node) continue;
      for (const MemberProblem& problem : member.problems) {
        if (problem.part != "sentinel" && std::ranges::find(codes, problem.code) != codes.end()) return true;
      }
    }
    return false;
  }
  // A primary whose disk fails is not replaced by a replica with the same fault.
  bool has_successor() const {
    const auto has_bad_disk = [&](const Endpoint& node) { return has_problem(node, {"disk_full", "disk_error"}); };
    const auto chosen = std::ranges::find(group_.candidates, "chosen", &CandidateVerdict::verdict);
    return chosen != group_.candidates.end() && !(has_bad_disk(chosen->address) && has_bad_disk(group_.address));
  }
  bool can_fail_over() const { return group_.quorum_reachable && has_successor() && !waits_in_strict_mode(); }
  bool waits_in_strict_mode() const { return group_.strict && !group_.strict->missing.empty(); }
  bool is_paused() const { return group_.quorum > group_.sentinels; }
  bool is_stopped(const Contact& contact) const {
    const auto facts = group_.addresses.find(contact.address);
    return !contact.connected && facts != group_.addresses.end() && facts->second.refuses_connections;
  }
  std::string reached_sentinels() const {
    return fmt::format("This sentinel reaches only {} of the {} sentinels, including itself", group_.ok_sentinels,
                       group_.sentinels);
  }
  // Returns the reason without the advice that follows it.
  std::string strict_obstacle() const {
    if (group_.strict->voters == 1 && group_.strict->voters_up == 0) return "the only voter cannot be reached";
    return group_.strict->missing.substr(0, group_.strict->missing.find(". "));
  }

  // Without a majority of the sentinels, only the nodes can show that there is no newer primary.
  bool serves() const {
    if (!status_.primary) return false;
    if (group_.service.state != "unknown") return group_.service.state == "writable";
    const MemberRow* row = primary_row();
    if (row == nullptr || (row->condition != nullptr && !row->condition->refuses_writes().empty())) return false;
    return std::ranges::all_of(report_.nodes, [&](const Contact& node) {
      return node.kind == Contact::Kind::primary || is_stopped(node) ||
             (node.replies && node.identified && node.follows_primary);
    });
  }

  void expect(Recovers recovers, std::string outlook, std::string next_step = "") {
    status_.recovers = recovers;
    status_.outlook = std::move(outlook);
    status_.next_step = std::move(next_step);
  }

  // `event` continues "The group ... by itself".
  void expect_from_members(std::string_view event) {
    const bool one = troubled_.size() == 1;
    switch (worst_ == nullptr ? by_itself : worst_->recovers) {
      case needs_operator:
        return expect(needs_operator, fmt::format("The group does not {} by itself.", event));
      case unknown:
        return expect(unknown, fmt::format("This sentinel cannot tell whether the group will {} by itself.", event));
      case when_members_return:
        return expect(when_members_return, fmt::format("The group will {} by itself when {} {} back.", event,
                                                       listing(troubled_), one ? "is" : "are"));
      default:
        return expect(by_itself, fmt::format("The group will {} by itself.", event));
    }
  }

  void judge_serving() {
    const bool is_strict_ready = !group_.strict || (group_.strict->state == "on" && !waits_in_strict_mode());
    if (troubled_.empty() && can_fail_over() && is_strict_ready && !status_.isolated) {
      status_.summary = fmt::format(
          "{} is the primary and accepts writes. All members are up, and a failover is possible.", primary());
      return;
    }
    status_.health = Health::degraded;
    status_.summary = fmt::format("{} is the primary and accepts writes", primary());
    if (!troubled_.empty())
      status_.summary +=
          fmt::format(", but {} {}", listing(troubled_), troubled_.size() == 1 ? "has a problem" : "have problems");
    status_.summary += ". " + margin();
    expect_from_members("recover");
    if (!report_.abstention.empty()) return expect_abstention();
    if (is_paused()) return expect_pause();
    if (report_.strict.recovers == needs_operator || report_.strict.successor) return expect_strict();
    if (!troubled_.empty()) return;
    if (report_.nodes.size() < 2) {
      expect(needs_operator, "The group has no replica.", "Start a replica of the primary.");
    } else if (!group_.strict && !has_successor()) {
      expect(unknown, "No replica is eligible: " + verdicts() + ".",
             "If this lasts, add a replica that can be promoted.");
    } else if (waits_in_strict_mode()) {
      expect(unknown, fmt::format("Strict mode is waiting: {}.", strict_obstacle()),
             "Check that at least three Holdfast sentinels are up.");
    }
  }

  std::string margin() const {
    if (group_.strict && group_.strict->state == "alone")
      return "Its writes reach no other node, so one more failure would stop the group.";
    if (group_.strict && group_.strict->voters == 0) return "Strict mode has not started, so writes are not protected.";
    if (!can_fail_over()) return "No failover is possible now.";
    const Endpoint& successor = std::ranges::find(group_.candidates, "chosen", &CandidateVerdict::verdict)->address;
    if (!has_problem(successor, {"writing_aof"})) return "A failover is still possible.";
    return fmt::format("After a failover, writes might wait until {} has written its AOF.", status_.name_at(successor));
  }

  std::string verdicts() const {
    std::vector<std::string> phrases;
    for (const CandidateVerdict& each : group_.candidates)
      phrases.push_back(fmt::format("{} {}", status_.name_at(each.address), verdict_phrase(each.verdict)));
    return listing(phrases);
  }

  void expect_abstention() {
    expect(unknown, report_.abstention + '.',
           "Check the status on another member, and compare the config files of the sentinels.");
  }

  void expect_pause() {
    expect(needs_operator,
           fmt::format("Failovers are paused, because the quorum of {} exceeds the {} known.", group_.quorum,
                       page::count_words(group_.sentinels, "sentinel")),
           fmt::format("Start more sentinels, or lower the quorum with SENTINEL SET {} quorum.", group_.name));
  }

  void expect_strict() {
    const StrictOutlook& strict = report_.strict;
    expect(strict.recovers, strict.sentence + '.', strict.remedy.empty() ? "" : strict.remedy + '.');
    if (!strict.successor) return;
    const auto node = std::ranges::find(report_.nodes, *strict.successor, &Contact::address);
    const std::string name = status_.name_at(node->shown);
    status_.recovery = {.command = {"SENTINEL", "FAILOVER", group_.name, "TO", node->address.host,
                                    std::to_string(node->address.port), "ACCEPT-LOSS"},
                        .member = name,
                        .loses_writes = !strict.successor_serves,
                        .loss = strict.successor_serves
                                    ? fmt::format("{} remains the primary, and no write is lost.", name)
                                    : strict_loss(name, node->keys)};
    offer_recovery();
  }

  std::string strict_loss(const std::string& successor, uint64_t keys) const {
    std::vector<std::string> absent;
    for (const MemberRow& member : status_.members) {
      if (!member.is_spare && member.node && member.node->health == Health::down) absent.push_back(member.name);
    }
    const std::string kept =
        fmt::format("{} has the newest data that can be reached, with {}.", successor, page::count_words(keys, "key"));
    if (absent.empty()) return kept + " Acknowledged writes that are missing from its files are lost.";
    return fmt::format(
        "{} Acknowledged writes that reached only {} are lost, and so are any that {} had not fsynced before a crash.",
        kept, listing(absent), successor);
  }

  void offer_recovery() {
    const std::string_view cost = status_.recovery->loses_writes ? ", which may lose writes" : ", which loses no write";
    status_.next_step = troubled_.empty()
                            ? fmt::format("To continue now, run `holdfast recover`{}.", cost)
                            : fmt::format("Bring back {}. If that is not possible, run `holdfast recover`{}.",
                                          listing(troubled_), cost);
  }

  void judge_outage() {
    status_.summary = outage_summary();
    if (!report_.abstention.empty()) return expect_abstention();
    if (status_.isolated) return expect_isolation();
    if (report_.has_unrelated_data) {
      return expect(
          needs_operator, "The group does not start by itself, because it cannot choose between the datasets.",
          fmt::format("Name the node whose data is to be kept with SENTINEL FAILOVER {} TO ip port.", group_.name));
    }
    if (report_.strict.recovers != not_needed) return expect_strict();
    if (!status_.primary) return expect_from_members(report_.is_new ? "start" : "recover");
    if (group_.awaited) return expect_newer_data();
    if (is_reached_by_the_others()) {
      return expect(unknown, "The other sentinels still reach it, so clients elsewhere may be unaffected.");
    }
    const MemberRow* row = primary_row();
    const bool is_lost = row == nullptr || row->node->health == Health::down || group_.status != "ok";
    if (is_lost && is_paused()) return expect_pause();
    if (group_.service.state == "failing_over" && (!is_lost || has_successor()))
      return expect(by_itself, "The group will recover by itself, because a failover is in progress.");
    if (is_lost && can_fail_over())
      return expect(by_itself, "The group will recover by itself, because a replica will take over.");
    if (!is_lost && has_problem(group_.address, {"writing_aof"}))
      return expect(by_itself, fmt::format("The group will recover by itself when {} has written its AOF.", primary()));
    if (worst_ == nullptr && row != nullptr && row->condition != nullptr && !row->condition->refuses_writes().empty()) {
      const std::string& obstacle = row->condition->write_obstacle;
      if (obstacle == "unconfirmed" || obstacle == "fenced") return expect_from_members("recover");
      return expect(unknown, "This sentinel cannot tell whether that will end by itself.",
                    fmt::format("If it lasts, check write_obstacle in the INFO of {}, and its server log.", primary()));
    }
    expect_from_members("recover");
    if (row != nullptr && !row->problems.empty()) status_.next_step = row->problems.front().next_step;
  }

  std::string outage_summary() const {
    if (!status_.primary) {
      if (status_.isolated) return reached_sentinels() + ", and knows no primary.";
      const std::string& obstacle = report_.election_obstacle;
      const std::string reason = !obstacle.empty()        ? obstacle.substr(0, obstacle.find(';'))
                                 : waits_in_strict_mode() ? strict_obstacle()
                                                          : "an election is in progress";
      return fmt::format("The group {}: {}.", report_.is_new ? "has not elected its first primary" : "has no primary",
                         reason);
    }
    if (group_.service.state == "unknown")
      return fmt::format("{}, so it cannot confirm that {} is still the primary.", reached_sentinels(), primary());
    if (has_problem(group_.address, {"wrong_password", "no_permission", "tls"}) || is_reached_by_the_others())
      return fmt::format("This sentinel has no access to the primary {}, so it cannot confirm that it accepts writes.",
                         primary());
    const std::string& reason = group_.service.reason;
    std::string text = reason.empty() ? fmt::format("The primary {} is being replaced.", primary())
                                      : fmt::format("The primary {} takes no writes: {}.", primary(), reason);
    if (status_.isolated) return fmt::format("{} {}.", text, reached_sentinels());
    return waits_in_strict_mode() ? fmt::format("{} No failover is possible: {}.", text, strict_obstacle()) : text;
  }

  // A host that does not reply may be off, or on the other side of a partition. One that refuses connections runs no sentinel.
  void expect_isolation() {
    const bool are_stopped = std::ranges::all_of(
        report_.sentinels, [&](const Contact& sentinel) { return sentinel.identified || is_stopped(sentinel); });
    if (are_stopped) return expect_from_members(report_.is_new ? "start" : "recover");
    expect(
        unknown,
        "The other members may be serving without this one. If they are down, the group waits until a majority is back.");
    status_.next_step = "Check the status on another member." +
                        (worst_ != nullptr && !worst_->next_step.empty() ? " " + worst_->next_step : "");
  }

  bool is_reached_by_the_others() const {
    if (group_.status != "sdown" || group_.since_last_ok_ping < group_.down_after + kDisagreement) return false;
    const auto reaches = [&](const InstanceFacts& sentinel) {
      const auto sight = std::ranges::find(sentinel.sees, group_.address, &InstanceFacts::Sight::node);
      return sentinel.up && sight != sentinel.sees.end() && sight->reaches == true;
    };
    const auto witnesses = static_cast<size_t>(std::ranges::count_if(group_.instances, reaches));
    // The primary's own sentinel is often out of reach too. Without the witnesses, the rest cannot agree that it is down.
    return witnesses >= majority_of(group_.sentinels) ||
           (witnesses > 0 && group_.ok_sentinels < group_.quorum + witnesses);
  }

  void expect_newer_data() {
    const AwaitedFacts& awaited = *group_.awaited;
    const std::string holder = status_.name_at(awaited.holder), next = status_.name_at(awaited.next);
    if (awaited.until_unix_ms) {
      const int64_t seconds = std::max<int64_t>(*awaited.until_unix_ms - now_unix_ms_ + 999, 0) / 1000;
      expect(by_itself,
             fmt::format("The group recovers by itself when {} is back with the newest data, or in {} s without it.",
                         holder, seconds));
    } else {
      expect(when_members_return, fmt::format("The group recovers by itself when {} is back with the data.", holder));
    }
    if (!group_.quorum_reachable) return;
    status_.recovery = {
        .command = {"SENTINEL", "FAILOVER", group_.name}, .member = next, .loss = lack_phrase(awaited) + '.'};
    offer_recovery();
  }

  // Differing settings may take a restart to fix, so they must not hold it up.
  std::string why_no_host_may_stop() const {
    if (status_.health == Health::down) return "The group is down.";
    for (const MemberRow& member : status_.members) {
      for (const MemberProblem& problem : member.problems) {
        if (!member.is_spare && problem.code != "settings_differ") return problem.cause;
      }
    }
    if (!can_fail_over()) return "No failover is possible now.";
    if (group_.ok_sentinels <= group_.votes_needed) return "A failover needs every sentinel that is up.";
    if (const auto& strict = group_.strict) {
      if (strict->state != "on" || !report_.record_is_in_force || strict->voters_up < strict->voters)
        return "The primary has not finished recording its voters.";
      if (strict->keepers_up <= majority_of(strict->keepers)) return "Too few sentinels store the membership record.";
    }
    return shared_host();
  }

  // Members on loopback addresses only imitate separate hosts.
  std::string shared_host() const {
    std::map<std::string, size_t> nodes, sentinels;
    size_t all_nodes = 0;
    for (const MemberRow& member : status_.members) {
      if (member.is_spare) continue;
      if (member.node) ++nodes[member.node->address.host], ++all_nodes;
      if (member.sentinel) ++sentinels[member.sentinel->address.host];
    }
    for (const auto& [host, count] : sentinels) {
      if (!is_loopback(host) && group_.ok_sentinels < group_.votes_needed + count)
        return fmt::format("{} runs so many of the sentinels that a failover needs it.", host);
    }
    for (const auto& [host, count] : nodes) {
      const size_t needed = group_.strict ? group_.strict->voters_needed : 1;
      if (!is_loopback(host) && all_nodes < needed + count)
        return fmt::format("{} runs so many of the nodes that a failover needs it.", host);
    }
    return "";
  }

  GroupStatus& status_;
  const MonitoredPrimaryFacts& group_;
  const GroupReport& report_;
  const int64_t now_unix_ms_;
  std::vector<std::string> troubled_;  // the names of the members that have problems
  const MemberProblem* worst_ = nullptr;
};

}  // namespace

void add_headline(GroupStatus& status, const MonitoredPrimaryFacts& group, int64_t now_unix_ms) {
  Judge(status, group, now_unix_ms).judge();
}

}  // namespace holdfast::sentinel
