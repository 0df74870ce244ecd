#include "sentinel/view/status_api.h"

#include <algorithm>

#include "sentinel/metrics/failover_json.h"
#include "sentinel/view/details.h"

namespace holdfast::sentinel {

namespace {

std::string_view word_of(Recovers recovers) {
  constexpr std::string_view kWords[] = {"not_needed", "by_itself", "when_members_return", "unknown", "needs_operator"};
  return kWords[static_cast<size_t>(recovers)];
}

Json node_json(const NamedAddress& node) {
  if (node.address.port == 0) return nullptr;
  return {{"member", node.member}, {"ip", node.address.host}, {"port", node.address.port}};
}

Json process_json(const std::optional<MemberRow::Process>& process) {
  if (!process) return nullptr;
  return {{"ip", process->address.host},
          {"port", process->address.port},
          {"state", process->state},
          {"health", name_of(process->health)}};
}

Json member_json(const MemberRow& member) {
  Json sentinel = process_json(member.sentinel), problems = Json::array();
  if (member.sentinel) sentinel["is_this"] = member.has_this_sentinel;
  for (const MemberProblem& problem : member.problems) {
    problems.push_back(
        {{"part", problem.part}, {"code", problem.code}, {"cause", problem.cause}, {"next_step", problem.next_step}});
  }
  const metrics::NodeCondition* node = member.condition.get();
  return {{"name", member.name},
          {"health", name_of(member.health())},
          {"role", member.role},
          {"spare", member.is_spare},
          {"node", process_json(member.node)},
          {"sentinel", std::move(sentinel)},
          {"lag_bytes", or_null(member.lag_bytes)},
          {"version", node != nullptr ? node->version : ""},
          {"used_memory_bytes", node != nullptr ? Json(node->used_memory) : Json()},
          {"disk_free_bytes", node != nullptr ? or_null(node->disk_free_bytes) : Json()},
          {"page_url", member.page_url},
          {"problems", std::move(problems)}};
}

Json recovery_json(const std::optional<OfferedRecovery>& recovery) {
  if (!recovery) return nullptr;
  return {{"command", recovery->command},
          {"member", recovery->member},
          {"loses_writes", recovery->loses_writes},
          {"loss", recovery->loss}};
}

Json archive_json(const std::optional<ArchiveStatus>& archive) {
  if (!archive) return nullptr;
  return {{"until_unix_ms", archive->age ? Json(archive->until_unix_ms) : Json()},
          {"age_seconds", archive->age ? Json(archive->age->count()) : Json()},
          {"stale", archive->is_stale},
          {"summary", archive->summary},
          {"next_step", archive->next_step}};
}

Json group_json(const MonitoredPrimaryFacts& group, const GroupStatus& status, int64_t now_unix_ms) {
  Json members = Json::array(), proxies = Json::array(), history = Json::array();
  for (const MemberRow& member : status.members) members.push_back(member_json(member));
  for (const ConnectedProxy& proxy : group.proxies)
    proxies.push_back({{"name", proxy.host}, {"since_unix_ms", proxy.since_unix_ms}});
  for (const PrimaryChange& change : status.history) {
    history.push_back({{"unix_ms", change.unix_ms},
                       {"epoch", change.epoch},
                       {"from", node_json(change.from)},
                       {"to", node_json(change.to)},
                       {"cause", change.cause},
                       {"unavailable_ms", or_null(change.unavailable_ms)},
                       {"text", describe(change)}});
  }
  return {{"name", group.name},
          {"joined", group.report.size.has_value()},
          {"strict", group.strict.has_value()},
          {"health", name_of(status.health)},
          {"summary", status.summary},
          {"recovers", word_of(status.recovers)},
          {"outlook", status.outlook},
          {"next_step", status.next_step},
          {"isolated", status.isolated},
          {"primary", status.primary ? node_json(*status.primary) : Json()},
          {"may_stop_host", status.why_no_host_may_stop.empty()},
          {"may_stop_reason", status.why_no_host_may_stop},
          {"recovery", recovery_json(status.recovery)},
          {"notes", status.notes},
          {"details", details_of(group, status, now_unix_ms)},
          {"archive", archive_json(status.archive)},
          {"members", std::move(members)},
          {"proxies", std::move(proxies)},
          {"history", std::move(history)}};
}

http::Response respond(const SentinelFacts& facts, const std::string* name) {
  StatusDocument document;
  bool found = name == nullptr;
  for (const MonitoredPrimaryFacts& group : facts.primaries) {
    if (name != nullptr && group.name != *name) continue;
    document.add(group, facts.now_unix_ms);
    found = true;
  }
  if (!found) return http::error_response(404, "No such master with that name");
  return {200, std::string(http::kJson), document.text(facts.now_unix_ms)};
}

}  // namespace

void StatusDocument::add(const MonitoredPrimaryFacts& group, int64_t now_unix_ms) {
  const GroupStatus status = status_of(group, now_unix_ms);
  if (worst_) groups_ += ',';
  groups_ += json_text(group_json(group, status, now_unix_ms));
  worst_ = std::max(worst_.value_or(Health::healthy), status.health);
}

std::string StatusDocument::text(int64_t now_unix_ms) const {
  std::string text = json_text({{"now_unix_ms", now_unix_ms}, {"health", name_of(worst_.value_or(Health::down))}});
  text.pop_back();  // The object continues.
  return text.append(R"(,"groups":[)").append(groups_).append("]}\n");
}

void add_status_api(http::Snapshot& snapshot, const std::shared_ptr<const SentinelFacts>& facts) {
  snapshot.add("/api/v1/status", [facts](const http::Request&) { return respond(*facts, nullptr); });
  snapshot.add_prefix("/api/v1/status/",
                      [facts](const http::Request& request) { return respond(*facts, &request.rest); });
}

}  // namespace holdfast::sentinel
