#include "sentinel/metrics/sentinel_health.h"

#include "sentinel/metrics/failover_json.h"
#include "sentinel/metrics/sentinel_api.h"
#include "sentinel/metrics/sentinel_metrics.h"

namespace holdfast::sentinel {
namespace {

http::Response reply(std::string_view reason, Json details) {
  Json body = {{"status", reason.empty() ? "ok" : "unavailable"}};
  if (!reason.empty()) body["reason"] = reason;
  body.update(details);
  return {reason.empty() ? 200u : 503u, std::string(http::kJson),
          body.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n"};
}

const MonitoredPrimaryFacts* find(const SentinelFacts& facts, std::string_view name) {
  for (const MonitoredPrimaryFacts& primary : facts.primaries) {
    if (primary.name == name) return &primary;
  }
  return nullptr;
}

constexpr std::string_view kSilentReason = "the event loop is stalled";

// A primary that is down is no reason: its sentinels are needed most then.
std::string_view why_not_joined(const MonitoredPrimaryFacts& primary) {
  if (primary.address.port == 0) return "the group has no primary yet";
  if (!primary.quorum_reachable) return "quorum or majority cannot be reached";
  // If that sentinel's member stopped next, the rest might be cut off from each other, as by different passwords.
  if (primary.peer_reaches_more) return "another sentinel reaches a node that this one cannot";
  return primary.strict && !primary.strict->is_keeper ? "this sentinel does not keep the membership record yet" : "";
}

}  // namespace

http::Response live_response(const SentinelFacts&, const http::Request& request) {
  return reply(request.snapshot_age > kHung ? kSilentReason : "", Json::object());
}

http::Response ready_response(const SentinelFacts& facts, const http::Request& request) {
  std::string_view reason;
  if (request.snapshot_age > kSilent) {
    reason = kSilentReason;
  } else if (!facts.ready) {
    reason = "starting or stopping";
  }
  return reply(reason, {{"masters", facts.primaries.size()}, {"tilt", facts.tilt}});
}

http::Response joined_response(const SentinelFacts& facts, const http::Request& request) {
  for (const MonitoredPrimaryFacts& primary : facts.primaries) {
    const std::string_view reason = why_not_joined(primary);
    if (!reason.empty()) return reply(reason, {{"master", primary.name}});
  }
  return ready_response(facts, request);
}

http::Response quorum_response(const SentinelFacts& facts, const http::Request& request) {
  const MonitoredPrimaryFacts* primary = find(facts, request.rest);
  if (primary == nullptr) return http::error_response(404, "No such master with that name");
  std::string_view reason;
  if (request.snapshot_age > kSilent) {
    reason = kSilentReason;
  } else if (!primary->quorum_reachable) {
    reason = "quorum or majority cannot be reached";
  }
  return reply(reason, {{"master", primary->name},
                        {"quorum", primary->quorum},
                        {"sentinels", primary->sentinels},
                        {"usable_sentinels", primary->ok_sentinels},
                        {"message", primary->quorum_message}});
}

http::Response primary_response(const SentinelFacts& facts, const http::Request& request) {
  const MonitoredPrimaryFacts* primary = find(facts, request.rest);
  if (primary == nullptr) return http::error_response(404, "No such master with that name");
  std::string_view reason;
  if (request.snapshot_age > kSilent) {
    reason = kSilentReason;
  } else if (primary->address.port == 0) {
    reason = "the group has no primary yet";
  } else if (primary->status == "odown") {
    reason = primary->failover_in_progress ? "the primary is down, a failover is in progress" : "the primary is down";
  }
  return reply(reason, {{"master", primary->name},
                        {"ip", primary->address.host},
                        {"port", primary->address.port},
                        {"state", primary->status},
                        {"failover_in_progress", primary->failover_in_progress},
                        {"config_epoch", primary->config_epoch}});
}

std::shared_ptr<http::Snapshot> sentinel_snapshot(std::shared_ptr<const SentinelFacts> facts) {
  auto snapshot = std::make_shared<http::Snapshot>();
  snapshot->add("/metrics", [facts](const http::Request& request) {
    const bool answers = request.snapshot_age <= kSilent;
    return http::Response{200, std::string(metrics::kContentType), sentinel_metrics(*facts, answers).text()};
  });
  snapshot->add_health_check("/livez",
                             [facts](const http::Request& request) { return live_response(*facts, request); });
  snapshot->add_health_check("/readyz",
                             [facts](const http::Request& request) { return ready_response(*facts, request); });
  snapshot->add_health_check("/joinedz",
                             [facts](const http::Request& request) { return joined_response(*facts, request); });
  snapshot->add_health_check("/quorum/",
                             [facts](const http::Request& request) { return quorum_response(*facts, request); });
  snapshot->add_health_check("/primary/",
                             [facts](const http::Request& request) { return primary_response(*facts, request); });
  add_api(*snapshot, facts);
  return snapshot;
}

}  // namespace holdfast::sentinel
