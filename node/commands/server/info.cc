#include "node/commands/server/info.h"

#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>

#include "common/base/append_format.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/command/built_in_modules.h"
#include "common/session/client_tracking.h"
#include "node/commands/server/memory_report.h"
#include "node/commands/server/site_info.h"
#include "node/engine/admission.h"
#include "node/engine/blocking.h"
#include "node/engine/client_state.h"
#include "node/engine/cluster_control.h"
#include "node/engine/evictor.h"
#include "node/engine/hot_keys.h"
#include "node/engine/libraries.h"
#include "node/engine/link_control.h"
#include "node/engine/local_expiries.h"
#include "node/engine/migration_peers.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"
#include "node/engine/pulse_control.h"
#include "node/engine/settings_control.h"
#include "node/engine/statistics.h"
#include "node/engine/visible_keys.h"
#include "node/keyspace/compression_cycle.h"
#include "node/replication/obstacle_name.h"
#include "node/scripting/script_cache.h"
#include "node/tracking/invalidations.h"
#include "node/transactions/watch_table.h"
#include "node/types/shape.h"

namespace holdfast::node {

namespace {

// Builds the text of INFO.
class InfoWriter {
 public:
  void heading(std::string_view name) {
    if (!out_.empty()) out_ += "\r\n";
    append_format(out_, "# {}\r\n", name);
  }
  template <class T>
  void field(std::string_view name, const T& value) {
    append_format(out_, "{}:{}\r\n", name, value);
  }
  void decimal(std::string_view name, double value, int digits = 2) {
    append_format(out_, "{}:{:.{}f}\r\n", name, value, digits);
  }
  void percent(std::string_view name, double value) { append_format(out_, "{}:{:.2f}%\r\n", name, value); }
  void bytes(std::string_view name, uint64_t value) {
    field(name, value);
    human(name, value);
  }
  void human(std::string_view name, uint64_t value);
  void text(std::string_view lines) { out_ += lines; }
  std::string take() { return std::move(out_); }

 private:
  std::string out_;
};

void InfoWriter::human(std::string_view name, uint64_t value) {
  static constexpr std::string_view kUnits = "BKMGTPE";
  if (value < 1024) {
    append_format(out_, "{}_human:{}B\r\n", name, value);
    return;
  }
  double scaled = static_cast<double>(value);
  size_t unit = 0;
  while (scaled >= 1024 && unit + 1 < kUnits.size()) scaled /= 1024, ++unit;
  append_format(out_, "{}_human:{:.2f}{}\r\n", name, scaled, kUnits[unit]);
}

double ratio(uint64_t a, uint64_t b) { return b == 0 ? 0 : static_cast<double>(a) / static_cast<double>(b); }

std::string option_value(Node& node, std::string_view name) {
  const auto found = node.config_control().get({&name, 1});
  return found.empty() ? "" : found.front().second;
}

// Users are not named, because every client may read INFO.
std::string subject_names(const settings::SettingsMachine::Subjects& subjects) {
  std::vector<std::string_view> names;
  for (const settings::Subject& subject : subjects) {
    const bool is_user = subject.kind == settings::Kind::user;
    names.push_back(is_user ? std::string_view("acl-users") : subject.name);
    if (is_user) break;  // They come after the options.
  }
  return fmt::format("{}", fmt::join(names, ","));
}

void replicated_settings(InfoWriter& out, const settings::SettingsMachine& machine) {
  out.field("config_replicate_settings", machine.enabled() ? "yes" : "no");
  out.field("settings_changes", machine.table().size());
  out.field("settings_ignored", machine.ignored_count());
  out.field("settings_edited", subject_names(machine.edited()));
  out.field("settings_not_applied", subject_names(machine.not_applied()));
  out.field("settings_changed_locally", subject_names(machine.local()));
}

// Sentinels compare these between the nodes of a group. Their ACL allows neither CONFIG GET nor ACL LIST.
void compared_settings(InfoWriter& out, Node& node) {
  out.field("config_appendfsync", option_value(node, "appendfsync"));
  out.field("config_replica_priority", option_value(node, "replica-priority"));
  out.field("config_save", option_value(node, "save"));
  out.field("config_databases", option_value(node, "databases"));
  out.field("config_bf_error_rate", option_value(node, "bf-error-rate"));
  out.field("config_bf_initial_size", option_value(node, "bf-initial-size"));
  out.field("config_bf_expansion_factor", option_value(node, "bf-expansion-factor"));
  out.field("config_hide_types", option_value(node, "hide-types"));
  out.field("config_notify_keyspace_events", option_value(node, "notify-keyspace-events"));
  const access::Users& users = node.server().users;
  const access::UsersDigest digest = users.digest();
  out.field("acl_users", users.table().size());
  // The prefix keeps clients from parsing a digest as a number.
  out.field("acl_names_digest", fmt::format("x{:016x}", digest.names));
  out.field("acl_rules_digest", fmt::format("x{:016x}", digest.rules));
  if (node.settings() != nullptr) replicated_settings(out, node.settings()->machine());
}

void server_section(InfoWriter& out, Node& node, const ProcessFacts& facts) {
  out.heading("Server");
  out.field("redis_version", reported_version());
  out.field("redis_git_sha1", build_commit());
  out.field("redis_git_dirty", 0);
  out.field("redis_build_id", build_commit());
  out.field("redis_mode", node.mode());
  out.field("os", facts.system);
  out.field("arch_bits", sizeof(void*) * 8);
  out.field("monotonic_clock", "POSIX clock_gettime");
  out.field("multiplexing_api", "epoll");
  out.field("atomicvar_api", "c11-builtin");
  out.field("gcc_version", fmt::format("{}.{}.{}", __GNUC__, __GNUC_MINOR__, __GNUC_PATCHLEVEL__));
  out.field("process_id", facts.pid);
  out.field("process_supervised", facts.supervised);
  out.field("run_id", facts.run_id.view());
  out.field("tcp_port", facts.tcp_port);
  const int64_t micros = node.process().unix_micros();
  out.field("server_time_usec", micros);
  out.field("uptime_in_seconds", facts.uptime.count());
  out.field("uptime_in_days", facts.uptime.count() / 86400);
  out.field("hz", node.config().hz);
  out.field("configured_hz", node.config().configured_hz);
  out.field("lru_clock", (micros / 1'000'000) & ((1 << 24) - 1));
  out.field("executable", facts.executable);
  out.field("config_file", facts.config_file);
  out.field("io_threads_active", node.server().io_threads_active() ? 1 : 0);
  out.field("server_name", "holdfast");
  out.field("availability_zone", node.config().availability_zone);
  if (facts.shutdown_in) out.field("shutdown_in_milliseconds", facts.shutdown_in->count());
  out.field("holdfast_version", holdfast_version());
  out.field("holdfast_commit", build_commit());
  out.field("http_port", option_value(node, "http-port"));
  out.field("http_tls", option_value(node, "http-tls"));
  compared_settings(out, node);
}

void clients_section(InfoWriter& out, Node& node) {
  const server::ClientTotals totals = node.server().client_totals();
  const size_t timed = node.blocking().clients_with_timeout() + decltype(ClientState::wait_ends)::count();
  out.heading("Clients");
  out.field("connected_clients", totals.clients + (node.primary_link() != nullptr ? 1 : 0));
  out.field("cluster_connections", node.cluster() == nullptr ? 0 : node.cluster()->links().size());
  const std::string_view limit = "maxclients";  // of which a cluster's links take a part
  out.field(limit, node.config_control().get({&limit, 1}).front().second);
  out.field("client_recent_max_input_buffer", totals.most_input);
  out.field("client_recent_max_output_buffer", totals.most_output);
  out.field("blocked_clients", decltype(server::Session::blocked)::count());
  out.field("tracking_clients", decltype(server::ClientTracking::counted)::count());
  out.field("pubsub_clients", totals.subscribed);
  out.field("watching_clients", node.watches().watchers());
  if (node.pulses() != nullptr) out.field("pulse_links", node.pulses()->link_count());
  out.field("clients_in_timeout_table", timed);
  out.field("total_watched_keys", node.watches().watched_keys());
  out.field("total_blocking_keys", node.blocking().awaited_keys());
  out.field("total_blocking_keys_on_nokey", node.blocking().awaited_group_keys());
  if (node.links() == nullptr) return;
  const LinkControl::Facts links = node.links()->facts();
  out.field("proxy_links", links.links);
  out.field("proxy_silent_links", links.silent_links);
  out.field("proxy_trunks", node.server().trunk_count());
  out.field("proxy_watchers", links.watchers);
  out.field("proxy_receipts", links.receipts);
  out.field("proxy_receipts_bytes", links.receipt_bytes);
  out.field("proxy_receipts_horizon_seconds", links.horizon_age.count());
  out.field("proxy_messages_bytes", links.message_bytes);
}

void allocator_fields(InfoWriter& out, const MemoryReport& report) {
  const auto difference = [](uint64_t a, uint64_t b) { return static_cast<int64_t>(a) - static_cast<int64_t>(b); };
  out.decimal("allocator_frag_ratio", ratio(report.active, report.allocated));
  out.field("allocator_frag_bytes", difference(report.active, report.allocated));
  out.decimal("allocator_rss_ratio", ratio(report.resident, report.active));
  out.field("allocator_rss_bytes", difference(report.resident, report.active));
  out.decimal("rss_overhead_ratio", ratio(report.rss, report.resident));
  out.field("rss_overhead_bytes", difference(report.rss, report.resident));
  out.decimal("mem_fragmentation_ratio", ratio(report.rss, report.used));
  out.field("mem_fragmentation_bytes", difference(report.rss, report.used));
}

void memory_section(InfoWriter& out, Node& node, const ProcessFacts& facts) {
  const MemoryReport report = memory_report(node, facts);
  const NodeConfig& config = node.config();
  out.heading("Memory");
  out.bytes("used_memory", report.used);
  out.bytes("used_memory_rss", report.rss);
  out.bytes("used_memory_peak", report.peak);
  out.percent("used_memory_peak_perc", report.peak_percent());
  out.field("used_memory_overhead", report.overhead);
  out.field("used_memory_startup", report.startup);
  out.field("used_memory_dataset", report.dataset);
  out.percent("used_memory_dataset_perc", report.dataset_percent());
  out.field("allocator_allocated", report.allocated);
  out.field("allocator_active", report.active);
  out.field("allocator_resident", report.resident);
  out.bytes("total_system_memory", facts.total_system_bytes);
  const scripting::ScriptCache* scripts = node.scripts_if_any();
  const scripting::LibrarySet& libraries = node.libraries().set();
  const uint64_t functions_vm = node.libraries().interpreter_bytes();
  const uint64_t scripts_vm = node.script_memory() - functions_vm;
  out.field("used_memory_lua", scripts_vm);
  out.field("used_memory_vm_eval", scripts_vm);
  out.human("used_memory_lua", scripts_vm);
  out.field("used_memory_scripts_eval", report.scripts);
  out.field("number_of_cached_scripts", scripts == nullptr ? 0 : scripts->size());
  out.field("number_of_functions", libraries.function_count());
  out.field("number_of_libraries", libraries.libraries().size());
  out.field("used_memory_vm_functions", functions_vm);
  out.bytes("used_memory_vm_total", node.script_memory());
  out.field("used_memory_functions", report.libraries);
  out.bytes("used_memory_scripts", report.scripts + report.libraries);
  out.field("script_memory_limit", config.script_memory_limit);
  out.bytes("maxmemory", config.max_memory_bytes);
  out.field("maxmemory_policy", policy_name(config.eviction_policy));
  out.field("maxmemory_effective", node.evictor().limit());
  out.field("memory_pressure", pressure_name(node.evictor().pressure()));
  allocator_fields(out, report);
  out.field("mem_not_counted_for_evict", report.not_counted);
  out.field("mem_replication_backlog", report.backlog);
  out.field("mem_total_replication_buffers", report.replication_buffers);
  out.field("mem_clients_slaves", report.replica_clients);
  out.field("mem_clients_normal", report.normal_clients);
  out.field("mem_cluster_links", report.cluster_links);
  out.field("mem_aof_buffer", report.log_buffer);
  out.field("mem_proxy_bookkeeping", report.proxy_bookkeeping);
  out.field("mem_allocator", facts.allocator);
  out.field("active_defrag_running", node.compaction().running_percent);
  const Reclaimer* reclaimer = node.keys().reclaimer();
  out.field("lazyfree_pending_objects", reclaimer == nullptr ? 0 : reclaimer->pending_objects());
  out.field("lazyfreed_objects", reclaimer == nullptr ? 0 : reclaimer->freed_objects());
  out.field("compressed_values", node.compression().values);
  out.field("compressed_saved_bytes", node.compression().saved_bytes);
  out.field("compression_dictionaries", TextCompressor::published());
  out.field("hash_shapes", Shape::known());
}

void persistence_section(InfoWriter& out, Node& node) {
  out.heading("Persistence");
  out.text(node.persistence().info());
}

void stats_section(InfoWriter& out, Node& node) {
  const server::ServerStats& net = node.server().stats;
  const NodeStats& stats = node.statistics().counters;
  const KeyspaceStats& keys = node.keys().stats();
  const ReplicationStats replication = node.replication().stats();
  out.heading("Stats");
  out.field("total_connections_received", net.connections_received);
  out.field("total_commands_processed", stats.commands_processed);
  out.field("instantaneous_ops_per_sec", std::llround(stats.commands.per_second()));
  out.field("total_net_input_bytes", net.input_bytes + replication.net_repl_input_bytes);
  out.field("total_net_output_bytes", net.output_bytes + replication.net_repl_output_bytes);
  out.field("total_net_repl_input_bytes", replication.net_repl_input_bytes);
  out.field("total_net_repl_output_bytes", replication.net_repl_output_bytes);
  out.decimal("instantaneous_input_kbps", (stats.input.per_second() + stats.replication_input.per_second()) / 1024);
  out.decimal("instantaneous_output_kbps", (stats.output.per_second() + stats.replication_output.per_second()) / 1024);
  out.decimal("instantaneous_input_repl_kbps", stats.replication_input.per_second() / 1024);
  out.decimal("instantaneous_output_repl_kbps", stats.replication_output.per_second() / 1024);
  out.field("rejected_connections", net.rejected_connections);
  out.field("sync_full", replication.sync_full);
  out.field("sync_partial_ok", replication.sync_partial_ok);
  out.field("sync_partial_err", replication.sync_partial_err);
  out.field("expired_keys", keys.expired_keys);
  out.field("expired_subkeys", stats.expired_fields);
  out.decimal("expired_stale_perc", keys.expired_stale_percent);
  out.field("expired_time_cap_reached_count", keys.expired_time_cap_reached);
  out.field("expire_cycle_cpu_milliseconds", count_ms(stats.expire_cycle_time));
  out.field("evicted_keys", keys.evicted_keys);
  out.field("evicted_clients", net.evicted_clients);
  out.field("evicted_scripts", stats.evicted_scripts);
  out.field("total_eviction_exceeded_time", count_ms(node.evictor().total_excess_time()));
  out.field("current_eviction_exceeded_time", count_ms(node.evictor().current_excess_time()));
  out.field("keyspace_hits", keys.hits);
  out.field("keyspace_misses", keys.misses);
  out.field("pubsub_channels", node.server().pubsub.channel_count());
  out.field("pubsub_patterns", node.server().pubsub.pattern_count());
  out.field("pubsubshard_channels", node.server().pubsub.shard_channel_count());
  out.field("latest_fork_usec", 0);  // nothing forks
  out.field("total_forks", 0);
  out.field("slave_expires_tracked_keys", node.local_expiries().size());
  out.field("migrate_cached_sockets", node.peers().cached_connections());
  const CompactionState& compaction = node.compaction();
  out.field("active_defrag_hits", compaction.count.moved_blocks);
  out.field("active_defrag_misses", compaction.count.kept_blocks);
  out.field("active_defrag_key_hits", compaction.count.moved_keys);
  out.field("active_defrag_key_misses", compaction.count.kept_keys);
  out.field("total_active_defrag_time", count_ms(compaction.total_time));
  out.field("current_active_defrag_time", count_ms(compaction.current_time));
  out.field("tracking_total_keys", node.invalidations().tracked_keys());
  out.field("tracking_total_items", node.invalidations().tracked_items());
  out.field("tracking_total_prefixes", node.invalidations().prefixes());
  out.field("unexpected_error_replies", stats.unexpected_error_replies);
  out.field("total_error_replies", stats.error_replies);
  out.field("dump_payload_sanitizations", 0);
  out.field("total_reads_processed", net.reads);
  out.field("total_writes_processed", net.writes);
  out.field("io_threaded_reads_processed", net.threaded_reads);
  out.field("io_threaded_writes_processed", net.threaded_writes);
  out.field("batch_delays", net.turn_pauses);
  out.field("reply_buffer_shrinks", net.reply_buffer_shrinks);
  out.field("reply_buffer_expands", net.reply_buffer_expands);
  out.field("client_query_buffer_limit_disconnections", net.query_limit_disconnections);
  out.field("client_output_buffer_limit_disconnections", net.output_limit_disconnections);
  out.text(access::info_text(node.server().denials.counts()));
}

void replication_section(InfoWriter& out, Node& node) {
  out.heading("Replication");
  out.text(node.replication().info());
  out.field("write_obstacle", obstacle_name(node.admission().write_status()));
  out.text(node.admission().write_waits().info());
}

void sites_section(InfoWriter& out, Node& node) {
  out.heading("Sites");
  out.text(site_info(node.site().control == nullptr ? SiteFacts{} : node.site().control->facts()));
}

void cpu_section(InfoWriter& out, const ProcessFacts& facts) {
  out.heading("CPU");
  out.decimal("used_cpu_sys", facts.cpu_system, 6);
  out.decimal("used_cpu_user", facts.cpu_user, 6);
  out.decimal("used_cpu_sys_children", facts.cpu_system_children, 6);
  out.decimal("used_cpu_user_children", facts.cpu_user_children, 6);
  out.decimal("used_cpu_sys_main_thread", facts.cpu_system_main_thread, 6);
  out.decimal("used_cpu_user_main_thread", facts.cpu_user_main_thread, 6);
}

void hotkeys_section(InfoWriter& out, const HotKeys& hot_keys) {
  out.heading("Hotkeys");
  if (const hotkeys::KeyTracking* tracking = hot_keys.tracking()) {
    out.field("hotkeys-tracking-active", tracking->active() ? 1 : 0);
    out.field("hotkeys-cmd-cpu-time", count_ms(tracking->totals().overhead));
  }
  if (hot_keys.is_live()) out.field("hotkeys-live-active", 1);
}

// The lines have all of Redis's parts, in the same order, because monitoring tools parse them.
void modules_section(InfoWriter& out, const server::Server& server) {
  out.heading("Modules");
  for (const command::BuiltInModule& one : command::modules_of(server.commands())) {
    out.field("module",
              fmt::format("name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]", one.name, one.version));
  }
}

// Calls visit(info) for each command and subcommand that `wanted` accepts.
template <class Visit>
void each_command(const Node& node, const Visit& visit) {
  for (const command::CommandInfo* info : node.table().commands()) {
    visit(*info);
    for (const command::CommandInfo* child : info->subcommands) visit(*child);
  }
}

void commandstats_section(InfoWriter& out, Node& node) {
  out.heading("Commandstats");
  each_command(node, [&](const command::CommandInfo& info) {
    const auto& stats = info.stats;
    if (stats.calls == 0 && stats.rejected == 0 && stats.failed == 0) return;
    out.field("cmdstat_" + info.name,
              fmt::format("calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}", stats.calls,
                          stats.microseconds, ratio(stats.microseconds, stats.calls), stats.rejected, stats.failed));
  });
}

void threads_section(InfoWriter& out, const server::Server& server) {
  out.heading("Threads");
  std::vector<size_t> clients = server.io_thread_clients();
  const size_t all = server.connections().size();
  clients.insert(clients.begin(), all - std::min(all, std::reduce(clients.begin(), clients.end())));
  for (size_t i = 0; i < clients.size(); ++i) {
    const auto& stats = server.stats.by_thread[i];
    out.field(fmt::format("io_thread_{}", i),
              fmt::format("clients={},reads={},writes={}", clients[i], stats.reads, stats.writes));
  }
}

void errorstats_section(InfoWriter& out, Node& node) {
  out.heading("Errorstats");
  for (const auto& [code, count] : node.statistics().counters.errors) {
    out.field("errorstat_" + code, fmt::format("count={}", count));
  }
}

void latencystats_section(InfoWriter& out, Node& node) {
  out.heading("Latencystats");
  each_command(node, [&](const command::CommandInfo& info) {
    const CommandHistogram* histogram = node.statistics().latency.command(info.id);
    if (histogram == nullptr) return;
    std::string line;
    for (const double percentile : node.config().latency_percentiles) {
      line += fmt::format("{}p{}={:.3f}", line.empty() ? "" : ",", percentile, histogram->percentile_us(percentile));
    }
    out.field("latency_percentiles_usec_" + info.name, line);
  });
}

void keyspace_section(InfoWriter& out, Node& node) {
  constexpr int kCountsExpiringHashes = 0x070400;
  out.heading("Keyspace");
  const Keyspace& keys = node.keys();
  const VisibleKeys visible(node);
  for (int db = 0; db < keys.database_count(); ++db) {
    const size_t count = visible.key_count(db);
    if (count == 0) continue;
    auto line = fmt::format("keys={},expires={},avg_ttl={}", count, visible.expire_count(db), keys.average_ttl_ms(db));
    if (node.config().answers_as >= kCountsExpiringHashes) {
      line += fmt::format(",subexpiry={}", keys.keys_with_expiring_elements(db));
    }
    out.field(fmt::format("db{}", db), line);
  }
}

constexpr std::array<std::string_view, 11> kDefaultSections = {"server",     "clients",     "memory",  "persistence",
                                                               "stats",      "replication", "cpu",     "modules",
                                                               "errorstats", "cluster",     "keyspace"};
constexpr std::array<std::string_view, 2> kFurtherSections = {"commandstats", "latencystats"};

class Wanted {
 public:
  Wanted(std::span<const std::string_view> names, bool is_site, bool has_hotkeys) {
    const auto add_defaults = [&] {
      add(kDefaultSections);
      if (is_site) names_.emplace_back("sites");
      if (has_hotkeys) names_.emplace_back("hotkeys");
    };
    if (names.empty()) add_defaults();
    for (const std::string_view name : names) {
      const bool all = iequals(name, "all") || iequals(name, "everything");
      if (all || iequals(name, "default")) add_defaults();
      if (all) add(kFurtherSections);
      names_.push_back(to_lower(name));
    }
  }
  bool has(std::string_view name) const { return std::ranges::find(names_, name) != names_.end(); }

 private:
  void add(std::span<const std::string_view> names) { names_.insert(names_.end(), names.begin(), names.end()); }
  std::vector<std::string> names_;
};

}  // namespace

std::string info_text(Node& node, std::span<const std::string_view> sections) {
  const HotKeys& hot_keys = node.statistics().hot_keys();
  const bool is_site = node.site().configured || site_service(node.site()) == SiteService::unnamed;
  const Wanted wanted(sections, is_site, hot_keys.tracking() != nullptr || hot_keys.is_live());
  const ProcessFacts facts = node.process().facts();
  InfoWriter out;
  if (wanted.has("server")) server_section(out, node, facts);
  if (wanted.has("clients")) clients_section(out, node);
  if (wanted.has("memory")) memory_section(out, node, facts);
  if (wanted.has("persistence")) persistence_section(out, node);
  if (wanted.has("threads")) threads_section(out, node.server());
  if (wanted.has("stats")) stats_section(out, node);
  if (wanted.has("replication")) replication_section(out, node);
  if (wanted.has("sites")) sites_section(out, node);
  if (wanted.has("cpu")) cpu_section(out, facts);
  if (wanted.has("hotkeys")) hotkeys_section(out, hot_keys);
  if (wanted.has("modules")) modules_section(out, node.server());
  if (wanted.has("commandstats")) commandstats_section(out, node);
  if (wanted.has("errorstats")) errorstats_section(out, node);
  if (wanted.has("latencystats")) latencystats_section(out, node);
  if (wanted.has("cluster")) {
    out.heading("Cluster");
    out.field("cluster_enabled", node.cluster() == nullptr ? 0 : 1);
  }
  if (wanted.has("keyspace")) keyspace_section(out, node);
  return out.take();
}

namespace {

void info(Call& call) { call.reply.verbatim(info_text(call.node, call.args.subspan(1))); }

using namespace command;  // flags

constexpr CommandRow kInfoRows[] = {
    {{.name = "info",
      .arity = -1,
      .flags = kLoading | kStale,
      .categories = kDangerous,
      .group = "server",
      .since = "1.0.0",
      .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
     info},
};

constexpr std::string_view kInfoReference = R"(
info [section...]
  Returns the state of the server and its counters
)";

}  // namespace

void add_info_commands(CommandTable& table) { table.add(kInfoRows, kInfoReference); }

}  // namespace holdfast::node
