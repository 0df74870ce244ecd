// What a sentinel tells about itself and its primaries over HTTP, as plain values that the main loop fills in and publishes.
//
// A SentinelFacts is made on the main loop's thread and only read afterwards, by the HTTP thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/metrics/latency_histogram.h"
#include "common/metrics/node_condition.h"
#include "common/time/wall_span.h"
#include "sentinel/model/failover_record.h"
#include "sentinel/model/group_report.h"
#include "sentinel/model/primary_change.h"
#include "sentinel/model/summaries.h"

namespace holdfast::sentinel {

// One process that the sentinel watches.
struct InstanceFacts {
  enum class Kind : uint8_t { primary, replica, sentinel };
  Kind kind = Kind::primary;
  Endpoint address;
  bool up = false;                                    // not subjectively down
  std::optional<std::chrono::nanoseconds> probe_rtt;  // of the last answered PING
  std::optional<uint64_t> lag_bytes;                  // of a replica behind the primary
  bool connected = false;
  std::string refusal;  // what it refuses this sentinel, in words; "": nothing
  uint64_t offset = 0;  // of the replication stream, as of its last INFO
  std::string run_id;
  std::string flags;                                        // as SENTINEL MASTER has them
  std::shared_ptr<const metrics::NodeCondition> condition;  // what a data node's last INFO said; null: none yet

  // Whether another sentinel reaches a data node; nothing: that cannot be told from here.
  struct Sight {
    Endpoint node;
    std::optional<bool> reaches;
  };
  std::vector<Sight> sees;        // of another sentinel: the group's nodes
  std::optional<bool> sees_this;  // and this sentinel
  bool answers = true;            // at the moment; one that does not is soon down
  std::string_view membership;    // as in InstanceSummary
  NodeTroubles troubles{};
};

// Whether clients can write, in words of the API.
struct ServiceFacts {
  std::string_view state = "writable";  // writable, not_writable, failing_over, unknown
  std::string reason;                   // why not, in words
  int64_t since_unix_ms = 0;  // when this sentinel saw it begin; if not writable, the last time it was known to be
  std::optional<int64_t> failover_unix_ms;  // when the sentinels act if it goes on like this
};

// Newer data that is waited for, so that nobody is promoted (AwaitedData).
struct AwaitedFacts {
  Endpoint holder, next;
  int64_t since_unix_ms = 0;
  std::optional<int64_t> until_unix_ms;  // nothing: `next` has no data, and is promoted only by order
  std::optional<uint64_t> bytes;
  Nanos time{0};
  uint64_t keys = 0, newest_keys = 0;
};

// What the connections to the address of a Contact have shown, beyond what the core keeps.
struct AddressFacts {
  std::shared_ptr<const metrics::NodeCondition> condition{};  // This is null until a node has replied to INFO.
  bool refuses_connections = false;
  std::string member_error{};  // This is the error with which it replies to SENTINEL MEMBER.
};

struct ConnectedProxy {
  std::string host;
  int64_t since_unix_ms = 0;
  auto operator<=>(const ConnectedProxy&) const = default;
};

// One point of the page's charts. The values are empty while the primary does not reply.
struct LoadSample {
  static constexpr Seconds kPeriod{5}, kKeptFor{600};

  int64_t unix_ms = 0;
  std::optional<double> commands_per_second{}, latency_seconds{}, memory_bytes{};
  std::optional<double> disk_free_bytes{};  // This is the least among the nodes.
};

struct MonitoredPrimaryFacts {
  std::string name;
  Endpoint address;           // the one that clients are told
  std::string status = "ok";  // ok, sdown, odown: INFO's word
  bool failover_in_progress = false;
  ServiceFacts service;
  std::optional<AwaitedFacts> awaited;
  std::optional<StrictView> strict;  // nothing: a plain group
  unsigned quorum = 0;
  unsigned votes_needed = 0;  // for a failover: a majority, and at least the quorum
  unsigned replicas = 0;
  unsigned ok_replicas = 0;
  unsigned sentinels = 1;          // with this one
  unsigned ok_sentinels = 1;       // with this one
  bool quorum_reachable = false;   // CKQUORUM says OK
  std::string quorum_message;      // CKQUORUM's text
  bool peer_reaches_more = false;  // as in PrimarySummary
  uint64_t config_epoch = 0;
  Millis down_after{0}, failover_timeout{0};
  unsigned parallel_syncs = 1;
  Nanos since_last_ok_ping{0};
  std::vector<InstanceFacts> instances;      // the primary itself, its replicas and the other sentinels
  std::vector<CandidateVerdict> candidates;  // who would be promoted now, and why each other replica not
  std::optional<FailoverRecord> failover;    // under way, led by this sentinel

  bool tilt = false;
  GroupReport report;
  std::map<Endpoint, AddressFacts> addresses;
  std::vector<ConnectedProxy> proxies;
  std::vector<PrimaryChange> changes;                      // The oldest is first.
  std::shared_ptr<const std::vector<LoadSample>> samples;  // The oldest is first. It may be null.
};

struct FailoverKey {
  std::string master_name;
  std::string trigger;  // as FailoverRecord has them
  std::string result;
  auto operator<=>(const FailoverKey&) const = default;
};

// An event as it was published.
struct ToldEvent {
  uint64_t id = 0;  // grows, also across restarts
  std::string name;
  std::string payload;
  int64_t unix_ms = 0;
  std::string primary;  // the monitored primary concerned; "": the sentinel as a whole
};

struct SentinelFacts {
  std::string info;  // the text of INFO everything
  bool tilt = false;
  bool ready = true;  // false while it may tell clients what is out of date, after its start, and while stopping
  unsigned running_scripts = 0;
  unsigned scripts_queue_length = 0;
  unsigned simulate_failure_flags = 0;
  uint64_t current_epoch = 0;
  std::string run_id;
  int64_t now_unix_ms = 0;  // when they were collected
  std::vector<MonitoredPrimaryFacts> primaries;

  std::shared_ptr<const std::vector<FailoverRecord>> history;  // newest first; null: none
  std::shared_ptr<const std::vector<ToldEvent>> events;        // oldest first; null: none
  std::map<FailoverKey, uint64_t> failovers;
  std::map<std::string, metrics::LatencyHistogram>
      failover_phases;                                // by phase: "detection", "election", "promotion", ...
  metrics::LatencyHistogram failover_unavailability;  // from the last good answer to +switch-master
  uint64_t votes = 0;                                 // given to any candidate
  uint64_t state_save_errors = 0;                     // failed saves of the config file
  metrics::LatencyHistogram event_loop_stall;         // turns of the event loop that took 1 ms or more
  std::optional<WallSpan> certificate_validity;       // of the first to expire; nothing: no TLS
};

}  // namespace holdfast::sentinel
