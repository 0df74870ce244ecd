#include "sentinel/core/joining/roll_call.h"

#include "common/base/ip_address.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/links/pacing.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kReportPeriod{1000};
constexpr Millis kReportPeriodWithoutPrimary{200};
constexpr Millis kReportLifetime{3000};

Endpoint our_address_on(const Step& step, const Link& link) {
  const Globals& globals = step.globals;
  const bool announces = is_ip_address(globals.announce_ip) && !is_unspecified_ip(globals.announce_ip);
  return {announces ? globals.announce_ip : link.local_ip,
          globals.announce_port != 0 ? globals.announce_port : step.setup.listen_port};
}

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
    ask(step, p, view.peer->address, link);
    asked = {link.id, step.now};
    step.due(next_send(step.now, period));
  }
}

void RollCall::ask(Step& step, const MonitoredPrimary& p, const Endpoint& address, Link& link) {
  if (!Connections::takes_more(link)) return;
  Endpoint own = our_address_on(step, link);
  // Sentinels of two groups would otherwise return each other's calls forever.
  if (const auto heard = heard_.find(address); heard != heard_.end() && !heard->second.is_admitted) own.port = 0;
  connections_.send(step, link, Request{.kind = Request::Kind::ask_member, .target = own, .text = p.name}, p.id);
}

void RollCall::answered(const Step& step, const Endpoint& from, const Link& link, const PendingRequest& request,
                        const Reply& reply) {
  auto report = reply.type == Reply::Type::bulk ? parse_member_report(reply.text) : std::nullopt;
  if (!report || report->current_epoch > kMaxEpoch || report->config_epoch > kMaxEpoch) return;
  const auto translate = [&](std::vector<Endpoint>& addresses) {
    for (Endpoint& address : addresses) address = as_meant_by(from, address);
  };
  if (report->primary) report->primary = as_meant_by(from, *report->primary);
  for (KnownSentinel& sentinel : report->sentinels) sentinel.address = as_meant_by(from, sentinel.address);
  translate(report->nodes);
  if (report->listing) {
    translate(report->listing->sentinels);
    translate(report->listing->nodes);
  }
  heard_[from] = {.report = std::move(*report),
                  .asked_at = request.sent,
                  .link = link.id,
                  .our_address = our_address_on(step, link)};
}

Reports RollCall::of_peers(const MonitoredPrimary& p, Instant now, Instant since) const {
  Reports reports;
  reports.reserve(heard_.size());
  for (const auto& [address, heard] : heard_) {
    const auto view = p.peers.find(heard.report.sentinel);
    if (!heard.is_member || view == p.peers.end() || !is_present(*view->second.peer, now)) continue;
    if (heard.asked_at >= since && !differ(heard.report.group_id, p.group.id)) reports.emplace_back(heard.report);
  }
  return reports;
}

Reports RollCall::of_members() const {
  Reports reports;
  reports.reserve(heard_.size());
  for (const auto& [address, heard] : heard_) {
    if (heard.is_member) reports.emplace_back(heard.report);
  }
  return reports;
}

const MemberReport* RollCall::of(const RunId& sentinel) const {
  for (const auto& [address, heard] : heard_) {
    if (heard.is_member && heard.report.sentinel == sentinel) return &heard.report;
  }
  return nullptr;
}

}  // namespace holdfast::sentinel
