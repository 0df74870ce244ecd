#include "node/io/process/facts_publisher.h"

#include <boost/asio/ip/host_name.hpp>

#include "common/quorum/majority.h"
#include "node/cluster/core/reports.h"
#include "node/commands/server/info.h"
#include "node/engine/admission.h"
#include "node/engine/cluster_control.h"
#include "node/engine/evictor.h"
#include "node/engine/site_control.h"
#include "node/engine/statistics.h"
#include "node/metrics/node_health.h"
#include "node/page/node_page.h"

namespace holdfast::node {

namespace {

std::vector<CommandLatencies> latencies_of(Node& node) {
  std::vector<CommandLatencies> all;
  const auto add = [&](const command::CommandInfo& info) {
    const CommandHistogram* histogram = node.statistics().latency.command(info.id);
    if (histogram == nullptr) return;
    all.push_back({.command = info.name,
                   .calls = histogram->count(),
                   .microseconds = info.stats.microseconds,
                   .counts = histogram->counts_up_to_us(CommandLatencies::kBoundsMicros)});
  };
  for (const command::CommandInfo* info : node.table().commands()) {
    add(*info);
    for (const command::CommandInfo* child : info->subcommands) add(*child);
  }
  return all;
}

}  // namespace

void FactsPublisher::publish(http::Server& http, bool started, bool stopping) {
  auto facts = std::make_shared<NodeFacts>();
  facts->health = {.started = started, .stopping = stopping};
  add_health(facts->health);
  facts->health.not_joined = join_check_.update(facts->health, from_.node.clock().now());
  const std::string_view everything[] = {"everything"};
  facts->info = info_text(from_.node, everything);
  facts->group = from_.options.replication.group_name;
  boost::system::error_code ignored;
  facts->host_name = boost::asio::ip::host_name(ignored);
  facts->databases = from_.node.keys().database_count();
  if (const ClusterControl* cluster = from_.node.cluster(); cluster != nullptr) {
    facts->info += cluster::info_text(cluster->cluster());
    facts->cluster = cluster_facts(cluster->table());
  }
  add_latencies(*facts);
  facts->io_threads = static_cast<int>(from_.options.io_threads.count);
  facts->output_buffer_limits = from_.options.client_output_buffer_limit;
  facts->aof_fsync = from_.persistence.fsync_durations();
  facts->event_loop_stall = stalls_;
  facts->strict_commit = from_.replication.role().strict().commit_times();
  facts->state_save_errors = from_.persistence.failures();
  if (from_.options.uses_tls()) facts->certificate_validity = from_.tls.certificate_validity();
  if (const auto running = from_.snapshots.running()) {
    const char* kind = *running == SnapshotPurpose::rdb_file   ? "rdb"
                       : *running == SnapshotPurpose::aof_base ? "aof"
                                                               : "sync";
    facts->snapshot_progress.emplace_back(kind, from_.snapshots.keys_done().ratio().value_or(0));
  }
  const auto snapshot = node_snapshot(facts);
  add_page(*snapshot, facts);
  http.publish(snapshot);
}

void FactsPublisher::add_health(NodeHealth& health) {
  Node& node = from_.node;
  // Report what a write would meet if it arrived now, even when no client has sent a command for a while.
  node.server().refresh_now();
  node.evictor().make_room();
  health.writes =
      node.admission().write_status().add(Obstacle::loading, !health.started);  // the load may not have begun
  health.waits = node.admission().write_waits();
  const SiteService service = site_service(node.site());
  health.site_behind = service != SiteService::caught_up;
  health.site_waiting = service == SiteService::waiting;
  health.site_unnamed = service == SiteService::unnamed;
  if (const auto& loading = node.loading(); loading && loading->total_bytes > 0) {
    health.loading_progress = static_cast<double>(loading->loaded_bytes) / static_cast<double>(loading->total_bytes);
  }
  const RoleMachine& role = from_.replication.role();
  if (role.joined()) {
    health.sentinels = role.agreeing_sentinels();
    health.sentinels_needed = majority_of(static_cast<size_t>(from_.options.group_size));
    health.awaits_vote = role.strict().awaits_vote();
  }
  const std::optional<ReplicaFacts> replica = from_.replication.replica_facts();
  if (!replica) return;
  health.role = NodeHealth::Role::replica;
  health.link_up = replica->link_up;
  health.holding = role.hold() != Hold::none;
  // A replica knows only what it has received and not yet applied. The link notices a silent primary.
  if (replica->link_up) health.lag_bytes = std::max<int64_t>(replica->read_offset - from_.replication.offset(), 0);
  if (!replica->sync_in_progress) return;
  health.sync_read_bytes = replica->sync_read_bytes;
  if (replica->sync_total_bytes > 0) health.sync_total_bytes = replica->sync_total_bytes;
}

void FactsPublisher::add_latencies(NodeFacts& facts) {
  Node& node = from_.node;
  const Instant now = node.clock().now();
  const Statistics& statistics = node.statistics();
  const auto& slow = statistics.slowlog.items();
  facts.slowlog_length = static_cast<int64_t>(slow.size());
  facts.slowlog_last_id =
      statistics.slowlog.next_id() == 0 ? 0 : static_cast<int64_t>(statistics.slowlog.next_id()) - 1;
  if (!slow.empty()) facts.slowlog_last_seconds = static_cast<double>(slow.front().amount) / 1e6;
  for (const auto& [name, event] : statistics.latency.events()) {
    facts.latency_spikes.push_back({name, event.samples.back().unix_seconds, event.samples.back().milliseconds});
  }
  if (commands_ == nullptr || now - counted_ >= Seconds(1)) {
    commands_ = std::make_shared<const std::vector<CommandLatencies>>(latencies_of(node));
    counted_ = now;
  }
  facts.command_latencies = commands_;
}

}  // namespace holdfast::node
