#include "node/metrics/node_metrics.h"

#include <algorithm>

#include "common/base/version.h"
#include "common/metrics/process_metrics.h"
#include "common/metrics/redis_metrics.h"
#include "common/metrics/site_condition.h"

namespace holdfast::node {

namespace {

void add_refusals(metrics::MetricSet& set, const NodeFacts& facts, bool is_site) {
  const WriteStatus writes = facts.health.writes;
  std::vector<std::pair<const char*, bool>> reasons = {
      {"disk", writes.has(Obstacle::disk, Obstacle::hung_disk)},
      {"memory", writes.has(Obstacle::memory)},
      {"replicas",
       writes.has(Obstacle::min_replicas, Obstacle::too_few_voters, Obstacle::fenced, Obstacle::partitioned)},
      {"isolation", writes.has(Obstacle::isolated)},
      {"cluster", writes.has(Obstacle::cluster_down)},
      {"script", writes.has(Obstacle::busy)},
      {"loading", facts.health.loading()}};
  if (is_site) reasons.emplace_back("site_limit", writes.has(Obstacle::site_limit));
  if (writes.has(Obstacle::site_name)) reasons.emplace_back("site_name", true);
  for (const auto& [reason, refuses] : reasons) {
    const bool primary = facts.health.role == NodeHealth::Role::primary;
    set.gauge("holdfast_writes_refused", "1 if this primary is refusing writes for the given reason.",
              primary && refuses ? 1 : 0, {{"reason", reason}});
  }
}

void add_write_waits(metrics::MetricSet& set, const WriteWaits& waits) {
  const auto seconds = [](Millis time) { return std::chrono::duration<double>(time).count(); };
  const std::pair<const char*, Millis> causes[] = {{"disk", waits.disk}, {"voters", waits.voters}, {"cpu", waits.cpu}};
  for (const auto& [cause, wait] : causes) {
    set.gauge("holdfast_write_wait_seconds", "Longest wait of a write in the last two seconds, by cause.",
              seconds(wait), {{"cause", cause}});
  }
  set.gauge("holdfast_writes_slow_seconds", "Time for which writes have been slow without a break.",
            seconds(waits.slow_for));
}

void add_strict_mode(metrics::MetricSet& set, const NodeFacts& facts, const metrics::InfoText& info) {
  const auto now = info.text("strict_state");
  if (now.empty()) return;
  for (const char* state : {"starting", "on", "alone", "unguarded", "waiting", "fenced", "following"}) {
    set.gauge("holdfast_strict_state", "1 for the node's current strict-mode state.", now == state ? 1 : 0,
              {{"state", state}});
  }
  if (const auto voters = info.number("strict_voters")) {
    set.gauge("holdfast_strict_voters", "Number of voters in the current membership record.", *voters);
  }
  set.histogram("holdfast_strict_commit_seconds",
                "Time from a write until enough voters have acknowledged it (sampled).", facts.strict_commit);
}

void add_latencies(metrics::MetricSet& set, const NodeFacts& facts) {
  if (facts.slowlog_length) {
    set.gauge("redis_slowlog_length", "Total slowlog", static_cast<double>(*facts.slowlog_length));
    set.gauge("redis_last_slow_execution_duration_seconds",
              "The amount of time needed for last slow execution, in seconds", facts.slowlog_last_seconds);
  }
  if (facts.slowlog_last_id) {
    set.gauge("redis_slowlog_last_id", "Last id of slowlog", static_cast<double>(*facts.slowlog_last_id));
  }
  for (const LatencySpike& spike : facts.latency_spikes) {
    const metrics::Labels event = {{"event_name", spike.event}};
    set.gauge("redis_latency_spike_last", "When the latency spike last occurred",
              static_cast<double>(spike.unix_seconds), event);
    set.gauge("redis_latency_spike_duration_seconds", "Length of the last latency spike in seconds",
              static_cast<double>(spike.milliseconds) / 1e3, event);
  }
  if (facts.command_latencies == nullptr) return;
  for (const CommandLatencies& command : *facts.command_latencies) {
    std::vector<metrics::Bucket> buckets;
    for (size_t i = 0; i < command.counts.size(); ++i) {
      buckets.push_back({static_cast<double>(CommandLatencies::kBoundsMicros[i]), command.counts[i]});
    }
    set.histogram("redis_commands_latencies_usec", "A histogram of latencies per command", std::move(buckets),
                  command.calls, static_cast<double>(command.microseconds), {{"cmd", command.command}});
  }
}

void add_output_buffer_limits(metrics::MetricSet& set, const config::OutputBufferLimits& limits) {
  const auto add = [&](const char* what, std::string_view of, const char* limit, auto value) {
    set.gauge(std::string("redis_config_client_output_buffer_limit_") + what, "The configured buffer limits per class",
              static_cast<double>(value), {{"class", std::string(of)}, {"limit", limit}});
  };
  constexpr std::array<std::string_view, 3> kClasses = {"normal", "slave", "pubsub"};
  for (size_t i = 0; i < limits.size(); ++i) {
    add("bytes", kClasses[i], "hard", limits[i].hard_bytes);
    add("bytes", kClasses[i], "soft", limits[i].soft_bytes);
    add("overcome_seconds", kClasses[i], "soft", limits[i].soft_period.count());
  }
}

void add_kept_data(metrics::MetricSet& set, const metrics::InfoText& info) {
  const auto files = info.number("kept_data_files"), bytes = info.number("kept_data_bytes");
  const auto added = info.number("kept_data_added");
  if (!files || !bytes || !added) return;
  set.gauge("holdfast_kept_data_files", "Number of files in the kept-data directory.", *files);
  set.gauge("holdfast_kept_data_bytes", "Total size of the files in the kept-data directory.", *bytes);
  set.counter("holdfast_kept_data_added_total", "Number of times the node has kept data since it started.", *added);
}

void add_backups(metrics::MetricSet& set, const NodeFacts& facts, const metrics::InfoText& info) {
  const auto success = info.number("backup_last_success_ms"), failure = info.number("backup_last_failure_ms");
  const metrics::Labels group = {{"master_name", facts.group}};
  // The alert remembers a series that has disappeared, so REPLCONF BACKUP NONE must leave a value that ends it.
  const bool ended = success == 0 && failure == 0;
  if (const auto archived = info.number("backup_archived_until_ms"); archived || ended) {
    set.gauge("holdfast_backup_archived_until_timestamp_seconds",
              "The newest second in the archive; 0 if it is empty, and -1 if no archive is expected any more.",
              archived ? *archived / 1000 : -1, group);
  }
  if (!success || !failure) return;
  set.gauge("holdfast_backup_last_success_timestamp_seconds",
            "When a backup script last reported a success to this node, or 0.", *success / 1000, group);
  set.gauge("holdfast_backup_last_failure_timestamp_seconds",
            "When a backup script last reported a failure to this node, or 0.", *failure / 1000, group);
}

void add_memory_pressure(metrics::MetricSet& set, const metrics::InfoText& info) {
  const auto now = info.text("memory_pressure");
  if (now.empty()) return;
  for (const char* level : {"moderate", "high", "critical"}) {
    set.gauge("holdfast_memory_pressure", "1 for how close resident memory is to the container's or machine's limit.",
              now == level ? 1 : 0, {{"level", level}});
  }
}

void add_proxy_links(metrics::MetricSet& set, const metrics::InfoText& info) {
  const auto add = [&](std::string_view name, std::string_view help, std::string_view field) {
    if (const auto value = info.number(field)) set.gauge(name, help, *value);
  };
  add("holdfast_links", "Number of links from proxies, one for each of their clients.", "proxy_links");
  add("holdfast_receipts_bytes", "Memory of the replies that clients of proxies may still need.",
      "proxy_receipts_bytes");
  add("holdfast_receipts_horizon_seconds", "Age of the newest receipt that this node no longer has.",
      "proxy_receipts_horizon_seconds");
}

// How long what is going on will take, if it goes on as it did.
void add_time_left(metrics::MetricSet& set, const NodeFacts& facts, const metrics::InfoText& info) {
  const auto add = [&](const std::string& task, std::string_view field) {
    const double seconds = info.number(field).value_or(-1);
    if (seconds < 0) return;
    set.gauge("holdfast_task_remaining_seconds", "Estimated time until a load, save or full sync completes.", seconds,
              {{"task", task}});
  };
  add("load", "loading_eta_seconds");
  for (const auto& [kind, progress] : facts.snapshot_progress) add(kind, "current_save_eta_seconds");
  add("replica_sync", "master_sync_eta_seconds");
}

void add_cluster(metrics::MetricSet& set, const ClusterFacts& cluster) {
  const auto alone = [](const ClusterFacts::Shard& shard) {
    return std::ranges::none_of(shard.replicas, [](const auto& replica) { return replica.next; });
  };
  set.gauge("holdfast_cluster_shards", "Number of primaries that own slots.",
            static_cast<double>(cluster.shards.size()));
  set.gauge("holdfast_cluster_shards_without_replica", "Number of shards in which no replica could be promoted.",
            static_cast<double>(std::ranges::count_if(cluster.shards, alone)));
}

void add_site_pubsub(metrics::MetricSet& set, const metrics::InfoText& info, const std::string& site) {
  const metrics::Labels own = {{"site_name", site}};
  set.counter("holdfast_site_pubsub_sent_total", "Pub/Sub messages sent to other sites, counted for each peer.",
              info.number("site_pubsub_sent").value_or(0), own);
  set.counter("holdfast_site_pubsub_received_total", "Pub/Sub messages received from other sites.",
              info.number("site_pubsub_received").value_or(0), own);
  set.counter("holdfast_site_pubsub_dropped_total", "Pub/Sub messages that were not forwarded, counted for each peer.",
              info.number("site_pubsub_dropped").value_or(0), own);
}

// The label is not called "site", because many Prometheus setups give that one to their targets.
void add_site(metrics::MetricSet& set, const metrics::SiteCondition& site) {
  const metrics::Labels own = {{"site_name", site.name}};
  set.gauge("holdfast_site_round", "The site's current round.", static_cast<double>(site.round), own);
  set.gauge("holdfast_site_rounds_stalled", "1 if the rounds are stalled, so that no site metadata is freed.",
            site.rounds_stalled ? 1 : 0, own);
  set.gauge("holdfast_site_caught_up", "1 if the site has the writes of all peers that it can reach.",
            site.caught_up ? 1 : 0, own);
  set.gauge("holdfast_site_metadata_keys", "Number of keys that have site metadata.",
            static_cast<double>(site.metadata_keys), own);
  set.gauge("holdfast_site_metadata_bytes", "Memory of the site metadata.", static_cast<double>(site.metadata_bytes),
            own);
  set.gauge("holdfast_site_metadata_limit_bytes", "The effective site-metadata-limit.",
            static_cast<double>(site.metadata_limit), own);
  set.counter("holdfast_site_syncs_total", "Number of times this process has replaced its data with a peer's.",
              static_cast<double>(site.syncs), own);
  for (const metrics::SiteCondition::Peer& peer : site.peers) {
    const metrics::Labels link = {{"site_name", site.name}, {"peer", peer.name}};
    set.gauge("holdfast_site_link_up", "1 if this primary is linked with the peer.", peer.linked() ? 1 : 0, link);
    set.gauge("holdfast_site_link_diverged", "1 if this site and the peer have diverged.", peer.diverged() ? 1 : 0,
              link);
    set.gauge("holdfast_site_link_lag_seconds", "Time until the peer has acknowledged a write of this site.",
              static_cast<double>(peer.lag_ms) / 1000, link);
    set.gauge("holdfast_site_clock_difference_seconds", "How far the peer's clock is ahead, less the time in transit.",
              static_cast<double>(peer.clock_difference_ms) / 1000, link);
  }
}

}  // namespace

metrics::MetricSet node_metrics(const NodeFacts& facts, bool answers) {
  metrics::MetricSet set;
  const metrics::InfoText info(facts.info);
  metrics::add_redis_info_metrics(set, info, answers);
  metrics::add_redis_keyspace_metrics(set, info, facts.databases);
  metrics::add_redis_command_metrics(set, info);
  metrics::add_redis_replication_metrics(set, info);
  add_latencies(set, facts);
  set.gauge("redis_config_io_threads", "config_io_threads metric", facts.io_threads);
  add_output_buffer_limits(set, facts.output_buffer_limits);

  metrics::add_build_info(set, "node", reported_version());
  set.histogram("holdfast_aof_fsync_duration_seconds", "Duration of each fsync of the AOF.", facts.aof_fsync);
  set.histogram("holdfast_event_loop_stall_seconds", "Event loop iterations that took 1 ms or more.",
                facts.event_loop_stall);
  set.counter("holdfast_state_save_errors_total", "Failed RDB saves, AOF writes and config rewrites.",
              static_cast<double>(facts.state_save_errors));
  metrics::add_certificate(set, facts.certificate_validity);
  const auto site = metrics::site_condition_of(info);
  if (site) {
    add_site(set, *site);
    add_site_pubsub(set, info, site->name);
  }
  add_refusals(set, facts, site.has_value());
  add_write_waits(set, facts.health.waits);
  add_strict_mode(set, facts, info);
  add_kept_data(set, info);
  add_backups(set, facts, info);
  add_memory_pressure(set, info);
  add_proxy_links(set, info);
  if (facts.cluster) add_cluster(set, *facts.cluster);
  set.gauge("holdfast_loading_progress_ratio", "Fraction of the dataset that is loaded; 1 when not loading.",
            facts.health.loading() ? facts.health.loading_progress.value_or(0) : 1);
  for (const auto& [kind, progress] : facts.snapshot_progress) {
    set.gauge("holdfast_snapshot_progress_ratio", "Progress of a running snapshot, from 0 to 1.", progress,
              {{"kind", kind}});
  }
  add_time_left(set, facts, info);
  if (facts.health.sync_read_bytes) {
    const double read = static_cast<double>(*facts.health.sync_read_bytes);
    set.gauge("holdfast_replica_sync_received_bytes", "Bytes received in the current full sync.", read);
    if (facts.health.sync_total_bytes) {
      set.gauge("holdfast_replica_sync_progress_ratio",
                "Progress of the current full sync, from 0 to 1; absent if its size is unknown.",
                std::min(1.0, read / static_cast<double>(*facts.health.sync_total_bytes)));
    }
  }
  if (const auto isolated_ms = info.number("isolated_primary_total_ms")) {
    set.counter("holdfast_isolated_primary_seconds_total",
                "Total time this primary has refused writes because it was isolated.", *isolated_ms / 1000);
  }
  if (facts.health.role == NodeHealth::Role::replica && facts.health.lag_bytes) {
    set.gauge("holdfast_replica_lag_bytes", "Bytes by which this replica is behind its primary.",
              static_cast<double>(*facts.health.lag_bytes));
  }
  return set;
}

}  // namespace holdfast::node
