#include "sentinel/core/rules/joining_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "common/quorum/majority.h"

namespace holdfast::sentinel {

namespace {

using IdCounts = std::map<RunId, size_t>;

template <class Member, class Members>
IdCounts count_ids(const Members& members) {
  IdCounts counts;
  for (const Member& member : members) {
    if (member.group_id) ++counts[*member.group_id];
  }
  return counts;
}

std::optional<RunId> id_of_majority(const IdCounts& counts, size_t members) {
  for (const auto& [id, count] : counts) {
    if (count >= majority_of(members)) return id;
  }
  return std::nullopt;
}

bool have_unrelated_data(std::span<const NamedNode> nodes) {
  return std::ranges::any_of(nodes, [&](const NamedNode& a) {
    return std::ranges::any_of(nodes, [&](const NamedNode& b) {
      return &a != &b && a.data != nullptr && b.data != nullptr && !a.data->related_to(*b.data);
    });
  });
}

}  // namespace

std::optional<RunId> choose_group_id(const std::optional<RunId>& own, std::span<const NamedNode> nodes,
                                     const Reports& reports, size_t size) {
  const IdCounts of_nodes = count_ids<NamedNode>(nodes);
  IdCounts of_sentinels = count_ids<MemberReport>(reports);
  if (own) ++of_sentinels[*own];
  if (const auto id = id_of_majority(of_nodes, std::max(size, nodes.size()))) return id;
  if (const auto id = id_of_majority(of_sentinels, std::max(size, reports.size() + 1))) return id;
  if (own) return own;
  if (of_sentinels.size() == 1) return of_sentinels.begin()->first;
  if (of_nodes.size() == 1 && nodes.size() >= majority_of(size)) return of_nodes.begin()->first;
  return std::nullopt;
}

std::string why_no_election(const std::optional<RunId>& group_id, std::span<const NamedNode> nodes, size_t size,
                            bool waited) {
  if (!group_id && (count_ids<NamedNode>(nodes).size() > 1 || have_unrelated_data(nodes))) {
    return fmt::format("{}; choose the one to keep with SENTINEL FAILOVER name TO ip port", kUnrelatedDatasets);
  }
  const auto ready = static_cast<size_t>(std::ranges::count(nodes, false, &NamedNode::loading));
  if (ready >= size) return "";
  // An absent node may be the only one that still has the group's data, and with it the group's ID.
  const bool may_lose_data =
      !std::ranges::all_of(nodes, [](const NamedNode& node) { return node.is_cache && !node.is_strict; });
  if (!group_id && (may_lose_data || nodes.empty())) {
    return fmt::format(
        "{} of {} nodes are ready, and the first election needs all of them; start the others, or choose a primary with "
        "SENTINEL FAILOVER name TO ip port",
        ready, size);
  }
  if (ready < majority_of(size)) {
    return fmt::format("{} of {} nodes are ready, and {} are needed", ready, size, majority_of(size));
  }
  return waited ? "" : fmt::format("{} of {} nodes are ready, and the others may still appear", ready, size);
}

const NamedNode* primary_of_latest_epoch(std::span<const NamedNode> nodes, Epoch known) {
  for (const NamedNode& node : nodes) known = std::max(known, node.epoch);
  const NamedNode* found = nullptr;
  for (const NamedNode& node : nodes) {
    if (!node.is_primary || !node.group_id || node.epoch != known) continue;
    if (found == nullptr || std::tie(node.unconfirmed, node.address) < std::tie(found->unconfirmed, found->address)) {
      found = &node;
    }
  }
  return found;
}

const MemberReport* better_configuration(const MemberReport& own, const Reports& reports) {
  const auto answers = [&](const MemberReport& report) {
    const auto confirms = [&](const MemberReport& other) {
      return other.primary_answers && other.config_epoch == report.config_epoch && other.primary == report.primary;
    };
    return confirms(own) || std::ranges::any_of(reports, confirms);
  };
  const auto is_better = [&](const MemberReport& report, const MemberReport& than) {
    if (report.config_epoch != than.config_epoch) return report.config_epoch > than.config_epoch;
    if (!than.primary) return true;
    if (answers(report) != answers(than)) return answers(report);
    return *report.primary < *than.primary;
  };
  const MemberReport* best = &own;
  for (const MemberReport& report : reports) {
    if (report.primary && is_better(report, *best)) best = &report;
  }
  return best == &own ? nullptr : best;
}

}  // namespace holdfast::sentinel
