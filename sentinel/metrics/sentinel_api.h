// A sentinel's JSON API, read-only. Pure functions of facts and request.
//
//   /api/v1/topology         this sentinel, and each primary with its replicas and other sentinels as seen from here
//   /api/v1/masters/{name}   one primary; which replica would be promoted now, and why not the others; the failover in
//                            progress
//   /api/v1/history          the last failovers, newest first; ?master=name selects those of one primary
//   /api/v1/events           the last events as server-sent events. The response ends; clients reconnect, and tell by
//                            Last-Event-ID what they have seen, as EventSource does
//
// sentinel/view/status_api.h adds /api/v1/status.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/http/snapshot.h"
#include "sentinel/metrics/sentinel_facts.h"

namespace holdfast::sentinel {

// Make the body of /api/v1/topology group by group: thousands take long.
void add_group(std::string& groups, const MonitoredPrimaryFacts& group);
std::string topology_text(const SentinelFacts& facts, std::string_view groups);

void add_api(http::Snapshot& snapshot, const std::shared_ptr<const SentinelFacts>& facts);

}  // namespace holdfast::sentinel
