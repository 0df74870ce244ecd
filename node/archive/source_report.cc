#include "node/archive/source_report.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/metrics/info_text.h"
#include "common/quorum/identity.h"

namespace holdfast::node {

namespace {

// A node also takes a new ID when its stream begins, after writes that are in no stream. So its history proves that one
// ID leads to the next only where its backlog spans that change. PSYNC itself vouches for the previous ID.
History proven_history(const History& from_psync, const History& full, int64_t backlog_after) {
  if (full.branch() != from_psync.branch()) return from_psync;
  History proven = full;
  proven.offset = from_psync.offset;
  size_t oldest = proven.branches.size() - 1;
  while (oldest > 0 && !proven.branches[oldest].supersedes && proven.branches[oldest].from > backlog_after) --oldest;
  proven.branches.erase(proven.branches.begin(), proven.branches.begin() + static_cast<ptrdiff_t>(oldest));
  return proven.branches.size() > from_psync.branches.size() ? proven : from_psync;
}

}  // namespace

std::optional<int64_t> SourceReport::continues_from(const HistoryPosition& own) const {
  int64_t shared = own.offset;
  for (auto branch = history.branches.rbegin(); branch != history.branches.rend(); ++branch) {
    if (branch->id == own.id) return backlog_after && *backlog_after <= shared ? std::optional(shared) : std::nullopt;
    shared = std::min(shared, branch->from);
  }
  return std::nullopt;
}

std::optional<SourceReport> parse_source_report(std::string_view info) {
  const metrics::InfoText fields(info);
  const auto number = [&](std::string_view name) {
    return std::clamp<int64_t>(parse_int64(fields.text(name)).value_or(-1), -1, INT64_MAX / 8);
  };
  const auto id = RunId::parse(fields.text("master_replid"));
  if (!id || id->is_zero() || number("master_repl_offset") < 0) return std::nullopt;
  SourceReport report{.primary = fields.text("role") == "master",
                      .link_up = fields.text("master_link_status") == "up",
                      .knows_observers = fields.find("connected_observers").has_value(),
                      .history = History::of_redis(*id, RunId::parse(fields.text("master_replid2")).value_or(RunId()),
                                                   number("second_repl_offset"), number("master_repl_offset"))};
  fields.each_with_prefix("slave", [&](std::string_view /*number*/, std::string_view replica) {
    report.has_replicas = report.has_replicas || metrics::InfoText::part(replica, "port").value_or("0") != "0";
  });
  if (number("repl_backlog_active") == 1) report.backlog_after = number("repl_backlog_first_byte_offset") - 1;
  if (const auto identity = parse_identity(fields.text("identity"))) {
    report.group = identity->group;
    report.history = proven_history(report.history, identity->history, report.backlog_after.value_or(INT64_MAX));
  }
  return report;
}

}  // namespace holdfast::node
