#include "node/metrics/node_health.h"

#include <nlohmann/json.hpp>

#include "common/config/values.h"
#include "node/metrics/node_metrics.h"

namespace holdfast::node {
namespace {

using Role = NodeHealth::Role;

// A load balancer must not send writes to a busy primary that may have been replaced.
bool sits_out(HealthCheck check, const NodeHealth& facts, const http::Request& request) {
  const bool routes_writes =
      facts.role == Role::primary && (check == HealthCheck::primary || check == HealthCheck::health);
  return request.silence.excused || (request.silence.busy && !routes_writes && request.snapshot_age <= kHung);
}

// Returns why the node serves no clients at all; empty if it does.
std::string why_unavailable(HealthCheck check, const NodeHealth& facts, const http::Request& request) {
  if (facts.stopping) return "shutting down";
  if (facts.loading()) return "loading the dataset";
  if (request.snapshot_age > kSilent && !sits_out(check, facts, request))
    return "the event loop has been stalled for " + std::to_string(request.snapshot_age.count()) + " ms";
  return "";
}

std::string why_not_replica(const NodeHealth& facts, std::optional<uint64_t> most_lag) {
  if (facts.role != Role::replica) return "this is a primary";
  if (!facts.link_up) return "the link to the primary is down";
  if (!most_lag) return "";
  if (!facts.lag_bytes) return "the lag is not known";
  if (*facts.lag_bytes > *most_lag) return "too far behind the primary";
  return "";
}

// The peers, which end the wait, may connect through a load balancer that checks /primary.
std::string_view why_site_fails(HealthCheck check, const NodeHealth& facts) {
  if (facts.site_unnamed) return "site-name does not match the data";
  if (check == HealthCheck::primary) return {};
  if (facts.site_waiting) return "this site is catching up with its peers";
  return check == HealthCheck::caught_up && facts.site_behind ? "this site is behind a peer" : "";
}

std::string why_not(HealthCheck check, const NodeHealth& facts, const http::Request& request,
                    std::optional<uint64_t> most_lag) {
  const std::string unavailable = why_unavailable(check, facts, request);
  const bool hung = request.snapshot_age > kHung && !facts.loading();
  const bool out_of_step = facts.role == Role::replica && !facts.link_up;
  switch (check) {
    case HealthCheck::live:
      return hung ? unavailable : "";
    case HealthCheck::startup:
      return facts.started ? "" : "loading the dataset";
    case HealthCheck::joined:
      return facts.not_joined.empty() ? unavailable : facts.not_joined;
    default:
      break;
  }
  if (!unavailable.empty()) return unavailable;
  if (const std::string_view reason = why_site_fails(check, facts); !reason.empty()) return std::string(reason);
  switch (check) {
    case HealthCheck::primary:
      if (facts.role == Role::replica) return "this is a replica";
      if (facts.writes.has(Obstacle::busy) && request.silence.given_up) {
        return "this primary is running a script and may have been replaced";
      }
      return facts.writes.may_be_replaced() ? "this primary is isolated and may have been replaced" : "";
    case HealthCheck::replica:
      return why_not_replica(facts, most_lag);
    case HealthCheck::health:
      if (facts.role == Role::replica) return "";
      if (facts.writes.has(Obstacle::hung_disk)) return "the disk is not responding";
      return facts.writes.refused() || facts.writes.may_be_replaced() ? "writes are refused" : "";
    default:  // read_only, ready, caught_up
      return out_of_step ? "the link to the primary is down" : "";
  }
}

}  // namespace

http::Response node_health(HealthCheck check, const NodeHealth& facts, const http::Request& request) {
  std::optional<uint64_t> most_lag;
  if (const auto lag = request.parameter("lag"); lag && check == HealthCheck::replica) {
    most_lag = config::parse_memory(*lag);  // which reads "" as 0, and saturates
    if (lag->empty() || !most_lag || *most_lag == UINT64_MAX) {
      return http::error_response(400, "lag must be a size such as 10mb");
    }
  }
  const std::string reason = why_not(check, facts, request, most_lag);
  nlohmann::ordered_json body = {{"status", reason.empty() ? "ok" : "unavailable"},
                                 {"role", facts.role == Role::primary ? "primary" : "replica"}};
  if (!reason.empty()) body["reason"] = reason;
  if (facts.loading()) body["loading"] = facts.loading_progress.value_or(0);
  if (facts.role == Role::replica) {
    body["link"] = facts.link_up ? "up" : "down";
    if (facts.lag_bytes) body["lag_bytes"] = *facts.lag_bytes;
  }
  return {reason.empty() ? 200u : 503u, std::string(http::kJson), body.dump() + "\n"};
}

std::shared_ptr<http::Snapshot> node_snapshot(std::shared_ptr<const NodeFacts> facts) {
  auto snapshot = std::make_shared<http::Snapshot>();
  snapshot->add("/metrics", [facts](const http::Request& request) {
    const bool answers = request.snapshot_age <= kSilent || request.silence.excused;
    return http::Response{200, std::string(metrics::kContentType), node_metrics(*facts, answers).text()};
  });
  constexpr std::pair<std::string_view, HealthCheck> kChecks[] = {
      {"/primary", HealthCheck::primary},  {"/replica", HealthCheck::replica}, {"/read-only", HealthCheck::read_only},
      {"/health", HealthCheck::health},    {"/livez", HealthCheck::live},      {"/readyz", HealthCheck::ready},
      {"/startupz", HealthCheck::startup}, {"/joinedz", HealthCheck::joined},  {"/caught-up", HealthCheck::caught_up}};
  for (const auto& [path, check] : kChecks) {
    snapshot->add_health_check(std::string(path), [facts, check](const http::Request& request) {
      return node_health(check, facts->health, request);
    });
  }
  return snapshot;
}

}  // namespace holdfast::node
