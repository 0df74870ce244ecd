#include "sentinel/metrics/sentinel_metrics.h"

#include "common/base/version.h"
#include "common/metrics/process_metrics.h"
#include "common/metrics/redis_metrics.h"

namespace holdfast::sentinel {
namespace {

// Unlike address_text(), a label has no brackets around an IPv6 address.
std::string address_label(const Endpoint& endpoint) { return endpoint.host + ":" + std::to_string(endpoint.port); }

std::string_view kind_text(InstanceFacts::Kind kind) {
  switch (kind) {
    case InstanceFacts::Kind::primary:
      return "primary";
    case InstanceFacts::Kind::replica:
      return "replica";
    case InstanceFacts::Kind::sentinel:
      return "sentinel";
  }
  return "";
}

void add_redis_primary(metrics::MetricSet& set, const MonitoredPrimaryFacts& primary) {
  const metrics::Labels labels = {{"master_name", primary.name}, {"master_address", address_label(primary.address)}};
  metrics::Labels status = labels;
  status.emplace_back("master_status", primary.status);
  set.gauge("redis_sentinel_master_status", "Master status on Sentinel", primary.status == "ok" ? 1 : 0,
            std::move(status));
  set.gauge("redis_sentinel_master_slaves", "The number of slaves of the master", primary.replicas, labels);
  set.gauge("redis_sentinel_master_ok_slaves", "The number of okay slaves of the master", primary.ok_replicas, labels);
  set.gauge("redis_sentinel_master_sentinels", "The number of sentinels monitoring this master", primary.sentinels,
            labels);
  set.gauge("redis_sentinel_master_ok_sentinels", "The number of okay sentinels monitoring this master",
            primary.ok_sentinels, labels);
  set.gauge("redis_sentinel_master_ckquorum_status", "Master ckquorum status", primary.quorum_reachable ? 1 : 0,
            {{"master_name", primary.name}, {"message", primary.quorum_message}});
  set.gauge("redis_sentinel_master_setting_ckquorum", "The quorum that the master is configured with", primary.quorum,
            labels);
  set.gauge("redis_sentinel_master_setting_down_after_milliseconds", "The down-after-milliseconds of the master",
            static_cast<double>(primary.down_after.count()), labels);
  set.gauge("redis_sentinel_master_setting_failover_timeout", "The failover-timeout of the master, in milliseconds",
            static_cast<double>(primary.failover_timeout.count()), labels);
  set.gauge("redis_sentinel_master_setting_parallel_syncs", "The parallel-syncs of the master", primary.parallel_syncs,
            labels);
  set.gauge("redis_sentinel_master_config_epoch", "Epoch of the master's configuration",
            static_cast<double>(primary.config_epoch), labels);
  set.gauge("redis_sentinel_master_last_ok_ping_reply_seconds", "Seconds since the master's last good reply to a PING",
            std::chrono::duration<double>(primary.since_last_ok_ping).count(), labels);
}

// The command and the client are not labels, because each value would become a series.
void add_trouble_metrics(metrics::MetricSet& set, const NodeTroubles& troubles, const metrics::Labels& labels) {
  using FloatSeconds = std::chrono::duration<double>;
  set.gauge("holdfast_instance_busy_seconds", "How long the node has been busy with a command; otherwise 0.",
            troubles.busy ? FloatSeconds(troubles.busy->time).count() : 0, labels);
  set.gauge("holdfast_instance_sick_seconds", "How long a sick node's writes have been slow; otherwise 0.",
            troubles.sick ? FloatSeconds(troubles.sick->time).count() : 0, labels);
  set.gauge("holdfast_instance_differences",
            "Number of settings in which a failover candidate differs from its primary.",
            static_cast<double>(troubles.differences.size()), labels);
}

// These series exist only while their trouble lasts.
void add_trouble_causes(metrics::MetricSet& set, const std::string& group, const InstanceFacts& node) {
  const std::string address = address_label(node.address);
  if (const auto& sick = node.troubles.sick) {
    const std::string cause(name_of(sick->sickness.cause));
    set.gauge("holdfast_sick_write_wait_seconds", "How long a sick node's writes wait, by what they wait for.",
              std::chrono::duration<double>(sick->sickness.wait).count(),
              {{"master_name", group}, {"instance_address", address}, {"cause", cause}});
  }
  for (const SettingDifference& difference : node.troubles.differences) {
    set.gauge("holdfast_config_differs", "1 for each setting in which a failover candidate differs from its primary.",
              1, {{"master_name", group}, {"instance_address", address}, {"setting", difference.setting}});
  }
}

void add_instances(metrics::MetricSet& set, const MonitoredPrimaryFacts& primary) {
  for (const InstanceFacts& instance : primary.instances) {
    const metrics::Labels labels = {{"master_name", primary.name},
                                    {"instance_address", address_label(instance.address)},
                                    {"kind", std::string(kind_text(instance.kind))}};
    set.gauge("holdfast_instance_up", "1 if this sentinel can reach the instance.", instance.up ? 1 : 0, labels);
    if (instance.kind != InstanceFacts::Kind::sentinel) {
      add_trouble_metrics(set, instance.troubles, labels);
      add_trouble_causes(set, primary.name, instance);
    }
    if (instance.probe_rtt) {
      set.gauge("holdfast_probe_rtt_seconds", "Round-trip time of the last successful PING.",
                std::chrono::duration<double>(*instance.probe_rtt).count(), labels);
    }
    if (instance.lag_bytes) {
      set.gauge("holdfast_replica_lag_bytes", "Bytes by which the replica is behind its primary.",
                static_cast<double>(*instance.lag_bytes), labels);
    }
  }
}

void add_data_wait(metrics::MetricSet& set, const MonitoredPrimaryFacts& primary, const metrics::Labels& name) {
  set.gauge("holdfast_data_wait", "1 while a failover waits for an unreachable node that has newer data.",
            primary.awaited ? 1 : 0, name);
  if (!primary.awaited) return;
  const AwaitedFacts& awaited = *primary.awaited;
  if (awaited.until_unix_ms) {
    set.gauge("holdfast_data_wait_end_timestamp_seconds",
              "When the wait for newer data ends and a replica is promoted.",
              static_cast<double>(*awaited.until_unix_ms) / 1000, name);
  }
  if (awaited.bytes) {
    set.gauge("holdfast_data_wait_lacking_bytes", "Bytes that the best reachable replica is missing.",
              static_cast<double>(*awaited.bytes), name);
  }
  set.gauge("holdfast_data_wait_lacking_seconds", "Time span of the writes that the best reachable replica is missing.",
            std::chrono::duration<double>(awaited.time).count(), name);
}

void add_strict(metrics::MetricSet& set, const MonitoredPrimaryFacts& primary, const metrics::Labels& name) {
  if (!primary.strict) return;
  set.gauge("holdfast_strict_copies", "Number of voters in a strict-mode group.",
            static_cast<double>(primary.strict->voters), name);
  set.gauge("holdfast_strict_copies_up", "Number of voters that this sentinel can reach.",
            static_cast<double>(primary.strict->voters_up), name);
  set.gauge("holdfast_strict_keepers", "Number of member sentinels in the strict-mode membership record.",
            static_cast<double>(primary.strict->keepers), name);
  set.gauge("holdfast_strict_keepers_up",
            "Member sentinels that this sentinel can reach, including itself. A failover needs a majority.",
            static_cast<double>(primary.strict->keepers_up), name);
  set.gauge("holdfast_strict_blocked", "1 if strict mode cannot start or no failover is possible.",
            primary.strict->missing.empty() ? 0 : 1, name);
  set.gauge("holdfast_strict_possible_loss_timestamp_seconds",
            "When the group last recovered from nodes that may have lost unsynced writes, or 0.",
            static_cast<double>(primary.strict->loss.time), name);
  set.gauge("holdfast_strict_possible_loss_since_timestamp_seconds",
            "The time since which writes may have been lost in the last recovery, or 0.",
            static_cast<double>(primary.strict->loss.since), name);
}

// From 0 on: the first failover would show no increase else.
void add_failovers(metrics::MetricSet& set, const SentinelFacts& facts) {
  std::map<FailoverKey, uint64_t> failovers = facts.failovers;
  for (const MonitoredPrimaryFacts& primary : facts.primaries) {
    for (const std::string_view trigger : kFailoverTriggers) {
      for (const std::string_view result : kFailoverResults) {
        failovers.try_emplace({primary.name, std::string(trigger), std::string(result)}, 0);
      }
    }
  }
  for (const auto& [key, count] : failovers) {
    set.counter("holdfast_failovers_total", "Failovers that this sentinel led, by trigger and result.",
                static_cast<double>(count),
                {{"master_name", key.master_name}, {"trigger", key.trigger}, {"result", key.result}});
  }
}

}  // namespace

metrics::MetricSet sentinel_metrics(const SentinelFacts& facts, bool answers) {
  metrics::MetricSet set;
  metrics::add_redis_info_metrics(set, metrics::InfoText(facts.info), answers);
  set.gauge("redis_sentinel_masters", "The number of masters this sentinel is watching",
            static_cast<double>(facts.primaries.size()));
  set.gauge("redis_sentinel_tilt", "Sentinel is in TILT mode", facts.tilt ? 1 : 0);
  set.gauge("redis_sentinel_running_scripts", "Number of scripts in execution right now", facts.running_scripts);
  set.gauge("redis_sentinel_scripts_queue_length", "Queue of user scripts to execute", facts.scripts_queue_length);
  set.gauge("redis_sentinel_simulate_failure_flags", "Failures simulations", facts.simulate_failure_flags);
  for (const MonitoredPrimaryFacts& primary : facts.primaries) add_redis_primary(set, primary);

  metrics::add_build_info(set, "sentinel", kRedisVersion);
  for (const MonitoredPrimaryFacts& primary : facts.primaries) {
    add_instances(set, primary);
    const metrics::Labels name = {{"master_name", primary.name}};
    set.gauge("holdfast_failover_in_progress", "1 while this sentinel is running a failover of the group.",
              primary.failover_in_progress ? 1 : 0, name);
    if (primary.service.state != "unknown") {
      set.gauge("holdfast_group_writable", "1 if clients can write to the group, as far as this sentinel knows.",
                primary.service.state == "writable" ? 1 : 0, name);
    }
    set.gauge("holdfast_config_epoch", "Epoch of the configuration that is reported to clients.",
              static_cast<double>(primary.config_epoch), name);
    add_data_wait(set, primary, name);
    add_strict(set, primary, name);
  }
  set.gauge("holdfast_current_epoch", "The highest epoch this sentinel has seen.",
            static_cast<double>(facts.current_epoch));
  add_failovers(set, facts);
  for (const auto& [phase, durations] : facts.failover_phases) {
    set.histogram("holdfast_failover_phase_duration_seconds",
                  "Duration of each phase of the failovers that this sentinel led.", durations, {{"phase", phase}});
  }
  set.histogram("holdfast_failover_unavailability_seconds",
                "Time from the old primary's last valid reply to the switch to its successor.",
                facts.failover_unavailability);
  set.counter("holdfast_votes_total", "Votes that this sentinel has cast in elections.",
              static_cast<double>(facts.votes));
  set.counter("holdfast_state_save_errors_total", "Failed saves of the sentinel's state.",
              static_cast<double>(facts.state_save_errors));
  set.histogram("holdfast_event_loop_stall_seconds", "Event loop iterations that took 1 ms or more.",
                facts.event_loop_stall);
  metrics::add_certificate(set, facts.certificate_validity);
  return set;
}

}  // namespace holdfast::sentinel
