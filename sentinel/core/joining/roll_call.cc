#include "sentinel/core/joining/roll_call.h"

#include "common/base/ip_address.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/links/pacing.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kReportPeriod{1000};
constexpr Millis kReportPeriodWithoutPrimary{200};
constexpr Millis kReportLifetime{3000};

}  // namespace

void RollCall::ask_peers(Step& step, const MonitoredPrimary& p) {
  std::erase_if(heard_, [&](const auto& entry) { return step.due(entry.second.asked_at + kReportLifetime); });
  std::erase_if(asked_, [&](const auto& entry) { return !p.peers.contains(entry.first); });
  const Millis period = p.has_primary() ? kReportPeriod : kReportPeriodWithoutPrimary;
  for (const auto& [id, view] : p.peers) {
    if (!view.peer->reachable()) continue;
    Link& link = view.peer->link;
    Asked& asked = asked_[id];
    if (asked.link == link.id && !step.due(next_send(asked.at, period))) continue;
    ask(step, p, link);
    asked = {link.id, step.now};
    step.due(next_send(step.now, period));
  }
}

void RollCall::ask(Step& step, const MonitoredPrimary& p, Link& link) {
  if (!Connections::takes_more(link)) return;
  const Globals& globals = step.globals;
  const bool announces = is_ip_address(globals.announce_ip) && !is_unspecified_ip(globals.announce_ip);
  const Endpoint own{announces ? globals.announce_ip : link.local_ip,
                     globals.announce_port != 0 ? globals.announce_port : step.setup.listen_port};
  connections_.send(step, link, Request{.kind = Request::Kind::ask_member, .target = own, .text = p.name}, p.id);
}

std::optional<MemberReport> RollCall::answered(Step& step, const Endpoint& from, const PendingRequest& request,
                                               const Reply& reply) {
  auto report = reply.type == Reply::Type::bulk ? parse_member_report(reply.text) : std::nullopt;
  if (!report || report->current_epoch > kMaxEpoch || report->config_epoch > kMaxEpoch) return std::nullopt;
  if (report->primary) report->primary = as_meant_by(from, *report->primary);
  for (KnownSentinel& sentinel : report->sentinels) sentinel.address = as_meant_by(from, sentinel.address);
  for (Endpoint& node : report->nodes) node = as_meant_by(from, node);
  if (report->sentinel != step.setup.run_id) heard_[report->sentinel] = {*report, request.sent};
  return report;
}

std::vector<MemberReport> RollCall::of_peers(const MonitoredPrimary& p, Instant now, Instant since) const {
  std::vector<MemberReport> reports;
  for (const auto& [id, heard] : heard_) {
    const auto view = p.peers.find(id);
    if (view == p.peers.end() || !is_present(*view->second.peer, now) || heard.asked_at < since) continue;
    if (!differ(heard.report.group_id, p.group.id)) reports.push_back(heard.report);
  }
  return reports;
}

std::vector<MemberReport> RollCall::all() const {
  std::vector<MemberReport> reports;
  for (const auto& [id, heard] : heard_) reports.push_back(heard.report);
  return reports;
}

const MemberReport* RollCall::of(const RunId& sentinel) const {
  const auto found = heard_.find(sentinel);
  return found == heard_.end() ? nullptr : &found->second.report;
}

}  // namespace holdfast::sentinel
