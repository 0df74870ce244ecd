#include "node/io/node_server.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/base/double_format.h"
#include "common/base/member_address.h"
#include "common/base/split_args.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/config/exit_code.h"
#include "common/config/open_access.h"
#include "common/handlers/renamed_commands.h"
#include "common/hello/hello.h"
#include "common/hello/node_notice.h"
#include "common/log/log.h"
#include "common/memory/teardown.h"
#include "common/process/cpu_limit.h"
#include "common/process/exit_signs.h"
#include "common/process/invariants.h"
#include "common/process/process.h"
#include "common/server/client_settings.h"
#include "common/server/process_title.h"
#include "node/background/effective_hz.h"
#include "node/commands/all_commands.h"
#include "node/engine/active_expiry.h"
#include "node/engine/blocking.h"
#include "node/engine/commit_gate.h"
#include "node/engine/memory_analyses.h"
#include "node/engine/statistics.h"
#include "node/io/background/process_facts.h"
#include "node/io/persistence/counted_source.h"
#include "node/io/persistence/state_adoption.h"
#include "node/io/process/settings.h"
#include "node/options/site_rows.h"
#include "node/tracking/invalidations.h"

namespace holdfast::node {

namespace {

constexpr Millis kPublishPeriod{250};
constexpr double kTidyingShare = 0.05;  // of the executor's time, for the tracked keys of clients that have gone

RunId new_run_id() {
  SeededRandom random(system_random());
  return RunId::random(random);
}

// Returns whether there was a sentinel to notify.
bool report_last_write(Node& node, RoleMachine& role, std::string_view notice) {
  if (role.is_replica() || role.watching_sentinels().empty()) return false;
  node.server().pubsub.publish(kHelloChannel,
                               fmt::format("{}{} {}", notice, total_keys(node.keys()), text_of(role.identity())));
  return true;
}

}  // namespace

NodeServer::NodeServer(NodeOptions& options, config::Registry& registry, std::string config_file, FileClaims& claims)
    : options_(options),
      registry_(registry),
      config_file_(config_file),
      random_(system_random()),
      tls_(io_),
      config_(fs_, registry, options, config_file, claims),
      persistence_(io_, fs_, clock_, options, claims),
      process_(io_, clock_, options, config_file, new_run_id()),
      replication_host_(io_),
      replication_(io_, clock_, random_, fs_, replication_host_),
      migration_(clock_),
      cluster_(options.cluster.enabled ? std::make_unique<ClusterDriver>(
                                             ClusterDriver::Environment{io_, clock_, fs_, options, replication_, tls_})
                                       : nullptr),
      node_(options.databases, node_config(options), all_commands(),
            {clock_, random_, replication_.role(), replication_.acknowledgements(), replication_, persistence_,
             process_, config_, migration_, cluster_.get()}),
      links_(
          node_, replication_.stream(),
          {[this] { start_stream(); }, [this] { persistence_.aof().record_position(); },
           [this](server::Session& session) { return proxy_watchers_.add(server_, session, options_.maxclients / 2); },
           [this] { return proxy_watchers_.size(); }, [this] { return options_.replication.announced; }}),
      server_(io_, clock_, node_),
      acl_file_(fs_, options.aclfile),
      background_(io_, clock_),
      compactor_(background_, clock_, node_,
                 [this](bool urgent) { return urgent ? !snapshots_.refers_to_values() : !snapshots_.running(); }),
      compression_(background_, clock_, node_),
      expiry_(background_.add([this](Instant until) { return node_.active_expiry().slice(until); })),
      tracked_keys_(background_.add([this](Instant until) { return node_.invalidations().tidy(clock_, until); })),
      script_garbage_(background_.add([this](Instant until) { return node_.collect_script_garbage(until); })),
      lost_slots_(background_.add([this](Instant until) { return cluster_->lost_slots().slice(until); })),
      analyses_(background_.add([this](Instant until) { return node_.memory_analyses().slice(until); })),
      snapshots_({io_, fs_, clock_, node_.keys(), background_, options.rdb_key_save_delay}),
      signals_(io_.get_executor()),
      tick_timer_(io_.get_executor()),
      publish_timer_(io_.get_executor()) {
  node_.attach(server_);
  node_.set_links(links_);
  node_.set_read_escort(deputy_);
  if (cluster_ == nullptr) node_.set_pulses(pulses_);
  node_.keys().set_reclaimer(&lazy_free_);
  if (cluster_ != nullptr) cluster_->attach(node_);
  config_.attach(node_, replication_.state_writer());
  persistence_.attach(node_, snapshots_);
  persistence_.restorer().attach(
      [this] {
        replication_.role().restore_saved();
        report_last_write(node_, replication_.role(), kRestoredNotice);
      },
      [this] { return replication_.role().strict().restore_committed(); });
  server_.on_turn_end([this] { end_turn(); });
  process_.attach(node_, persistence_, replication_.role());
  replication_host_.attach(node_, persistence_, snapshots_);
  replication_host_.on_primary_change([this](const auto& primary) { config_.primary_changed(primary); });
  replication_host_.on_save_role([this] { config_.save_role(); });
  replication_host_.on_identity_change([this] {
    links_.history_changed();
    if (awaits_resync_) process_.run_soon([this] { check_resync(); });
  });
  server_.on_unpause([this] { replication_.pause_ended(); });
  server_.on_acknowledge([this] { return replication_.role().may_acknowledge(); });
  node_.commit_gate().on_confirm([this] { replication_.role().strict().confirm(); });
  snapshots_.on_idle([this] { replication_.save_ended(); });
  node_.effects().add_sink(replication_.stream(), Effects::SinkKind::stream);
}

void NodeServer::start_stream() {
  replication_.stream().activate(RunId::random(random_));
  replication_.role().identity_changed();
}

// Applies the part of the stream that has arrived during a slow read, and then serves the clients again.
void NodeServer::catch_up() {
  replication_.pause_ended();
  deputy_.caught_up();
  server_.release_deferred(deputy_.last_reader);
}

// Applies oom-score-adj for a role, which is an index into its values: 0 for a primary, 1 for a replica (2 is for
// Redis's child processes).
Result<> NodeServer::apply_oom_score(size_t role) {
  auto mode = process::OomScore::Mode::off;
  if (options_.oom_score_adj == config::OomScoreAdj::relative) mode = process::OomScore::Mode::relative;
  if (options_.oom_score_adj == config::OomScoreAdj::absolute) mode = process::OomScore::Mode::absolute;
  auto applied = oom_score_.apply(mode, options_.oom_score_adj_values[role]);
  if (applied) return {};
  log::warning("Unable to set the OOM score: {}", applied.error().text);
  return fail("Failed to apply new oom_score_adj configuration, check server logs.");
}

void NodeServer::tune_process() {
  if (options_.disable_thp) (void)process::disable_huge_pages();
  (void)apply_oom_score(options_.replicaof ? 1 : 0);
  const auto use_cpus = [](const std::string& list) {
    if (auto used = process::use_cpus(list); !used)
      log::warning("Unable to set the CPU affinity: {}", used.error().text);
  };
  use_cpus(options_.server_cpulist);
  snapshots_.on_writer_start([this, use_cpus](SnapshotPurpose purpose) {
    use_cpus(purpose == SnapshotPurpose::aof_base ? options_.aof_rewrite_cpulist : options_.bgsave_cpulist);
  });
  replication_host_.on_role_change([this](bool replica) {
    (void)apply_oom_score(replica ? 1 : 0);
    links_.drop_all();  // first, so that their blocked commands get no error
    if (replica) node_.blocking().end_all();
    process_.run_soon([this] { waits_.role_changed(); });
    process_.run_soon([this] { start_publishing(); });  // a load balancer must not send writes to a former primary
  });
}

Result<> NodeServer::run() {
  if (auto usable = persistence_.check_first_files(); !usable) {
    log::warning("Can't start: {}", usable.error().text);
    return usable;
  }
  adopt_state_files(fs_, options_);
  config_.recall_role();
  tune_process();
  configure_parts();
  if (auto loaded = server::check_none(load_access()); !loaded) return loaded;
  watch_password_files();
  server_.use_io_threads(options_.io_threads.count);
  register_changes();
  settings_.start();
  if (auto possible = check_strict_mode(options_); !possible) {
    log::warning("Can't start: {}", possible.error().text);
    return possible;
  }
  if (auto configured = configure_tls(); !configured) return configured;
  if (auto opened = open_cluster(); !opened) return opened;
  replication_host_.note_aof_before_load(options_, fs_);
  replication_.role().start(options_.replicaof);
  persistence_.seal().attach(replication_.member_file());
  if (auto listening = listen(); !listening) return listening;
  warn_if_open();
  if (auto started = start_http(); !started) return started;
  // Write the pid file only now, so that a node that fails to start does not replace the file of a running one.
  write_pid_file();
  // Redis's own tests wait for these words, " PID: <number>", and then connect.
  log::notice("Running mode={}, port={}, PID: {}", cluster_ != nullptr ? "cluster" : "standalone",
              options_.port != 0 ? options_.port : options_.tls_port, ::getpid());
  show_title();
  process_.note_startup_memory();
  wait_for_signals();
  start_publishing();
  log::warning("Server initialized");
  process::report_listening();
  const Result<> ended = serve();
  if (has_pid_file_) process::remove_pid_file_at_exit(options_.pidfile);
  memory::begin_teardown();
  return ended;
}

// What this node was in the cluster when it ended, it is from its first reply on.
Result<> NodeServer::open_cluster() {
  if (cluster_ == nullptr) return {};
  if (auto opened = cluster_->open(); !opened) {
    log::warning("Can't start in cluster mode: {}", opened.error().text);
    return opened;
  }
  share_connections();
  options_.replicaof = cluster_->primary();
  return {};
}

Result<> NodeServer::join_cluster() {
  if (cluster_ == nullptr) return {};
  auto started = cluster_->start();
  if (!started) log::warning("Can't continue in cluster mode: {}", started.error().text);
  return started;
}

// The links with other members of the cluster count for maxclients, as in Redis: one each way. So the descriptors that
// maxclients stands for suffice. One client is served in any case, who may raise the limit.
void NodeServer::share_connections() {
  const size_t links = 2 * (cluster_->table().members().size() - 1);
  const size_t left = options_.maxclients > links ? options_.maxclients - links : 1;
  server_.settings.max_clients = static_cast<uint32_t>(left);
  const bool few = left < links;
  if (std::exchange(few_clients_fit_, few) == few || !few) return;
  log::warning(
      "The {} cluster bus links count toward maxclients ({}) and leave room for {} clients: raise maxclients, "
      "and the limit of open files (ulimit -n) if that caps it",
      links, options_.maxclients, left);
}

void NodeServer::write_pid_file() {
  if (options_.daemonize && options_.pidfile.empty()) options_.pidfile = "/var/run/redis.pid";
  if (options_.pidfile.empty()) return;
  const auto written = process::write_pid_file(options_.pidfile);
  has_pid_file_ = written.has_value();
  if (!written) log::warning("Failed to write PID file: {}", written.error().text);
}

Result<> NodeServer::serve() {
  if (auto loaded = load_dataset(); !loaded) return loaded;
  if (io_.stopped()) {
    if (cluster_ != nullptr) cluster_->close();
    return {};
  }
  started_ = true;
  if (const auto& position = persistence_.loaded_position()) {
    replication_.role().restore({position->id, position->offset, position->stream_db, {}, position->dialect});
  } else if (const auto& history = persistence_.loaded_history()) {
    if (node_.is_replica()) replication_.stream().restore_part_of(*history);  // a primary begins its own history
    replication_.stream().note_loaded(*history);
  }
  persistence_.flush_aof();  // notes up to where it has the stream
  const bool supersedes = replication_.role().loaded(!persistence_.loaded_history(), persistence_.seal().origin());
  const HistoryPosition branch{replication_.stream().id(), replication_.stream().offset()};
  persistence_.seal().adopt(persistence_.aof().file(), supersedes ? std::optional(branch) : std::nullopt);
  hold_former_primary();
  if (auto joined = join_cluster(); !joined) return joined;
  settings_.dataset_loaded();
  log_ready();
  start_ticking();
  waits_.start();
  io_.run();
  if (persistence_.finished_whole() && report_last_write(node_, replication_.role(), kStoppedNotice)) {
    server_.shed_output(
        SIZE_MAX);  // No turn follows that would send the notice. Without a limit, this drops no client.
  }
  config_.finish_postponed_rewrite();
  if (cluster_ != nullptr) cluster_->close();
  if (persistence_.finished_whole()) replication_.role().shut_down(persistence_.all_on_disk());
  return {};
}

Result<> NodeServer::listen() {
  if (auto tcp = listen_tcp(); !tcp) {
    log::warning("Failed listening on port {} (TCP), aborting.", options_.port);
    return tcp;
  }
  if (auto tls = listen_tls(); !tls) {
    log::warning("Failed listening on port {} (TLS), aborting.", options_.tls_port);
    return tls;
  }
  if (!options_.unixsocket.empty()) {
    if (auto local = server_.listen_unix(options_.unixsocket, options_.unixsocketperm, options_.tcp_backlog); !local) {
      log::warning("Failed opening Unix socket: {}", local.error().text);
      return local;
    }
  }
  if (!server_.listens()) {
    log::warning("Configured to not listen anywhere, exiting.");
    return std::unexpected(Error{"nowhere to listen", config::kMistake});
  }
  return {};
}

Result<> NodeServer::listen_tcp() { return server_.listen_tcp(options_.bind, options_.port, options_.tcp_backlog); }

Result<> NodeServer::listen_tls() {
  return server_.listen_tls(options_.bind, options_.tls_port, options_.tcp_backlog, tls_);
}

Result<> NodeServer::configure_tls() {
  if (!options_.uses_tls()) return {};
  auto used = tls_.use(options_.tls);
  if (used) return {};
  log::warning("Unable to update TLS configuration: {}", used.error().text);
  return fail("Unable to update TLS configuration: {}", used.error().text);
}

Result<> NodeServer::start_http() {
  http::ServerOptions options;
  for (const auto& address : split_args(options_.http_bind).value_or(std::vector<std::string>())) {
    options.binds.push_back(address);
  }
  options.port = options_.http_port;
  options.passwords = http_password_file_.passwords();
  options.explain_silence = [this] { return pulses_.explain_silence(); };
  if (options_.http_tls) options.encryption = &tls_;
  auto started = http::Server::start(options);
  if (!started && started.error().code == EAGAIN) {  // no thread available: serve clients, try again later
    if (!std::exchange(http_waits_, true)) {
      log::warning("http-port {} is temporarily unavailable: {}", options_.http_port, started.error().text);
    }
    return {};
  }
  http_waits_ = false;
  if (!started) {
    log::warning("Failed listening on http-port {}: {}", options_.http_port, started.error().text);
    return std::unexpected(started.error());
  }
  http_ = std::move(*started);
  return {};
}

std::vector<config::LateMistake> NodeServer::check_access() {
  server_.users.set_channels_by_default(options_.acl_pubsub_default_allchannels);
  return load_access();
}

std::vector<config::LateMistake> NodeServer::load_access() {
  server_.use_acl_file(acl_file_);
  std::vector<config::LateMistake> mistakes;
  requirepass_file_.load(options_.requirepass, mistakes);
  masterauth_file_.load(options_.replication.primary_password, mistakes);
  site_password_file_.load(options_.site.password, mistakes);
  if (mistakes.empty() && requirepass_file_.configured())
    server_.users.set_file_passwords(requirepass_file_.passwords());
  http_password_file_.load("", mistakes);
  std::ranges::move(server::load_users(server_.users, options_.users.lines(), acl_file_, options_.requirepass),
                    std::back_inserter(mistakes));
  std::ranges::move(server::rename_commands(options_.renamed_commands,
                                            [this](const std::string& from, const std::string& to) {
                                              return node_.rename_command(from, to);
                                            }),
                    std::back_inserter(mistakes));
  return mistakes;
}

// This is not part of tick(), which starts only after the dataset has been loaded.
void NodeServer::watch_password_files() {
  if (!requirepass_file_.configured() && !masterauth_file_.configured() && !site_password_file_.configured() &&
      !http_password_file_.configured()) {
    return;
  }
  password_timer_.start(Seconds(1), [this] {
    if (requirepass_file_.reread()) server_.users.set_file_passwords(requirepass_file_.passwords());
    masterauth_file_.reread();
    site_password_file_.reread();
    if (http_password_file_.reread() && http_ != nullptr) http_->set_passwords(http_password_file_.passwords());
    watch_password_files();
  });
}

void NodeServer::configure_parts() {
  server_.users.set_channels_by_default(options_.acl_pubsub_default_allchannels);
  server_.denials.set_limit(static_cast<size_t>(options_.acllog_max_len));
  server::apply_options(options_, server_.settings);
  server_.limit_client_memory(client_memory_limit(options_));
  links_.set_receipts(options_.proxy_receipts);
  links_.limit_memory(options_.proxy_receipts_memory, options_.maxmemory.bytes);
  lazy_free_.limit_memory(options_.maxmemory.bytes);
  NodeConfig engine = node_config(options_);
  if (awaits_resync_) engine.serve_stale_data = false;
  node_.configure(engine);
  memory_.configure();
  set_double_format(node_.config().double_format());
  node_.set_hz(hz_);
  purge_.set_running(options_.jemalloc_bg_thread);
  if (options_.compaction != compactor_.config()) compactor_.configure(options_.compaction);
  compression_.set_enabled(options_.value_compression);
  ReplicationConfig replication = replication_config(options_);
  if (awaits_resync_) replication.priority = 0;
  if (options_.tls.replication) replication.encryption = &tls_;
  tls_.set_member_hosts(member_hosts(options_.replication.group_members));
  replication.file_passwords = &masterauth_file_.passwords();
  sites_.configure();
  replication_.set_bound_addresses(options_.bind);
  replication_.set_max_memory(options_.maxmemory.bytes);
  replication_.configure(replication);
  migration_.use_encryption(options_.tls.cluster ? &tls_ : nullptr);
  if (cluster_ != nullptr) cluster_->configure();
}

// A percentage in maxmemory follows a container that is resized.
void NodeServer::follow_memory_limit() {
  MaxMemory& maxmemory = options_.maxmemory;
  const uint64_t bytes = system_memory_bytes() * maxmemory.percent / 100;
  if (maxmemory.percent == 0 || bytes == maxmemory.bytes || node_.in_transaction()) return;
  log::notice("The memory limit is now {} MB, so maxmemory {}% changes from {} to {} bytes.",
              system_memory_bytes() >> 20, maxmemory.percent, maxmemory.bytes, bytes);
  maxmemory.bytes = bytes;
  configure_parts();
}

void NodeServer::show_title() const {
  server::show_title(options_, cluster_ != nullptr ? "[cluster]" : "", config_file_);
}

namespace {

Result<> change_io_threads(NodeOptions& options, server::Server& server, FileSystem& fs) {
  config::IoThreadCount& threads = options.io_threads;
  if (threads.automatic) threads.choose(process::usable_cpus(fs, process::allowed_cpus(options.server_cpulist)));
  // The threads' descriptors count as clients here, because fit_open_files() exits if its other files do not fit.
  const uint32_t needed = options.maxclients + threads.open_files();
  if (process::fit_open_files(needed, 0) < needed) {
    return fail("The limit of open files is too low for this many threads. Lower maxclients first");
  }
  server.use_io_threads(threads.count);
  return {};
}

}  // namespace

// Registers the actions that CONFIG SET must perform for some options. Most others are simply read where they are used.
void NodeServer::register_changes() {
  // Register `dir` first, because others use its value, which this makes an absolute path.
  registry_.on_change({"dir"}, [this]() -> Result<> {
    if (::chdir(options_.dir.c_str()) != 0) return fail("{}", std::strerror(errno));
    char path[4096];
    if (::getcwd(path, sizeof path) != nullptr) options_.dir = path;
    return {};
  });
  registry_.on_change({"strict-mode", "maxmemory", "maxmemory-policy"}, [this] { return check_strict_mode(options_); });
  if (cluster_ != nullptr) {
    registry_.on_change({"tls-cluster", "port", "tls-port"}, [this] { return cluster_->check_options(); });
  }
  register_site_changes();
  std::vector<std::string> plain;
  for (const auto& option : registry_.options()) plain.push_back(option->name());
  registry_.on_change(plain, [this]() -> Result<> {
    configure_parts();
    log::set_level(options_.loglevel);
    log::set_style(options_.log_style);
    report_version(options_.redis_version);
    return {};
  });
  registry_.on_change(
      {"appendonly", "appendfsync", "no-appendfsync-on-rewrite", "aof-use-rdb-preamble", "aof-timestamp-enabled",
       "rdbcompression", "rdbchecksum", "save", "stop-writes-on-bgsave-error", "dir", "dbfilename", "site-name"},
      [this] { return persistence_.apply_options(); });
  std::vector<std::string> tls_options = {"http-tls", "http-port"};
  for (const std::string& name : plain) {
    if (name.starts_with("tls-")) tls_options.push_back(name);
  }
  registry_.on_change(tls_options, [this] { return configure_tls(); });
  const auto on_port_change = [this](const char* name, const uint16_t& port, Result<> (NodeServer::*listen)()) {
    registry_.on_change({name, "bind"}, [this, &port, listen, former = port]() mutable -> Result<> {
      const bool moved = port != former;
      if (!(this->*listen)()) {
        if (moved) return fail("Unable to listen on this port. Check server logs.");
        return fail("Failed to bind to specified addresses.");
      }
      former = port;
      return {};
    });
  };
  on_port_change("port", options_.port, &NodeServer::listen_tcp);
  on_port_change("tls-port", options_.tls_port, &NodeServer::listen_tls);
  registry_.on_change({"requirepass"}, [this]() -> Result<> {
    if (!requirepass_file_.configured()) server_.users.set_default_password(options_.requirepass);
    return requirepass_file_.check_given(options_.requirepass);
  });
  registry_.on_change({"masterauth"},
                      [this] { return masterauth_file_.check_given(options_.replication.primary_password); });
  registry_.on_change({"oom-score-adj", "oom-score-adj-values"},
                      [this] { return apply_oom_score(node_.is_replica() ? 1 : 0); });
  registry_.on_change({"http-port", "http-bind", "http-tls"}, [this]() -> Result<> {
    http_.reset();  // first, because the new server may use the same port
    if (!start_http()) return fail("Unable to listen on this port. Check server logs.");
    start_publishing();
    return {};
  });
  registry_.on_change({"proc-title-template", "port", "tls-port", "bind"}, [this]() -> Result<> {
    show_title();
    return {};
  });
  registry_.on_change({"io-threads"}, [this] { return change_io_threads(options_, server_, fs_); });
  registry_.on_change({"maxclients"}, [this]() -> Result<> {
    const uint32_t fits = process::fit_open_files(options_.maxclients, options_.io_threads.open_files());
    if (fits >= options_.maxclients) return {};
    return fail("The operating system is not able to handle the specified number of clients, try with {}", fits);
  });
}

void NodeServer::register_site_changes() {
  registry_.on_change({"site-name", "site-peer"}, [this]() -> Result<> {
    const std::vector<config::LateMistake> mistakes = check_site_options(options_);
    if (!mistakes.empty()) return fail("{}", mistakes.front().reason);
    return sites_.check_name();
  });
  registry_.on_change({"site-password", "site-password-file"}, [this] {
    Result<> changed = site_password_file_.change(options_.site.password_file, options_.site.password);
    watch_password_files();
    return changed;
  });
}

// Passes this turn's writes to the AOF and to the replicas before their replies leave.
void NodeServer::end_turn() {
  // A replica never pauses, because the clients of its primary may be waiting for its acknowledgements.
  server_.settings.max_turn_interval = Micros(node_.is_replica() ? 0 : options_.batch_max_delay_us);
  node_.end_turn();
  deputy_.end_turn();
  links_.end_turn();
  settings_.end_turn();
  const Nanos site_time = sites_.end_turn();
  persistence_.flush_aof();
  replication_.end_turn(server_.turn_time() + site_time);
  node_.commit_gate().end_turn(
      {persistence_.aof_offset(), static_cast<uint64_t>(replication_.role().strict().changes_end() + 1)},
      node_.in_transaction());
  process::assert_invariants(replication_.role());
}

void NodeServer::start_ticking() {
  hz_ = effective_hz(options_.hz, options_.dynamic_hz, server_.connections().size());
  node_.set_hz(hz_);
  const Millis period(1000 / hz_);
  tick_due_ = clock_.now() + period;
  tick_timer_.expires_after(period);
  tick_timer_.async_wait([this](boost::system::error_code error) {
    if (error) return;
    tick();
    start_ticking();
  });
}

void NodeServer::tick() {
  // The delay of the tick is the time for which the loop was busy with something else.
  const Instant now = server_.refresh_now();
  const Nanos late = now - tick_due_;
  if (late >= Millis(1)) publisher_.note_stall(late);
  if (!node_.loading_in_place()) node_.tick();
  if (node_.active_expiry().running()) background_.want(expiry_, ExpiryCycle::share(options_.engine.expire_effort));
  if (node_.invalidations().must_tidy()) background_.want(tracked_keys_, kTidyingShare);
  if (const double share = node_.script_garbage_share(); share > 0) background_.want(script_garbage_, share);
  if (node_.memory_analyses().any()) background_.want(analyses_, MemoryAnalyses::kShare);
  warn_if_open();
  check_resync();
  links_.tick();
  settings_.tick();
  sites_.tick();
  pulses_.tick();
  // The server no longer counts the connections of PROXY WATCH, but they still take descriptors.
  server_.settings.max_clients = options_.maxclients - std::min(proxy_watchers_.size(), options_.maxclients / 2);
  memory_.tick();
  follow_memory_limit();
  compactor_.tick();
  compression_.tick();
  snapshots_.tick();
  persistence_.tick();
  process_.tick();
  migration_.tick();
  if (cluster_ != nullptr) {
    cluster_->tick();
    share_connections();
    if (cluster_->lost_slots().waiting()) background_.want(lost_slots_, LostSlots::kShare);
  }
}

void NodeServer::start_publishing() {
  publish_timer_.cancel();
  if (http_waits_) (void)start_http();
  if (options_.http_port == 0 || (http_ == nullptr && !http_waits_)) return;
  if (http_ != nullptr) publisher_.publish(*http_, started_, process_.shutting_down());
  publish_timer_.expires_after(kPublishPeriod);
  publish_timer_.async_wait([this](boost::system::error_code error) {
    if (!error) start_publishing();
  });
}

void NodeServer::wait_for_signals() {
  boost::system::error_code ignored;
  signals_.add(SIGTERM, ignored);
  signals_.add(SIGINT, ignored);
  signals_.async_wait([this](boost::system::error_code error, int number) {
    if (error) return;
    if (number == SIGINT && interrupted_) {
      log::warning("You insist... exiting now.");
      if (has_pid_file_) process::remove_pid_file(options_.pidfile);
      ::_exit(1);
    }
    interrupted_ = number == SIGINT;
    log::warning("Received {} scheduling shutdown...", number == SIGINT ? "SIGINT" : "SIGTERM");
    wait_for_signals();
    if (!started_) {
      io_.stop();  // the load checks for this and ends
      return;
    }
    const unsigned flags = number == SIGINT ? options_.shutdown_on_sigint : options_.shutdown_on_sigterm;
    const auto has = [flags](config::ShutdownFlag flag) { return (flags & static_cast<unsigned>(flag)) != 0; };
    ShutdownRequest request;
    if (has(config::ShutdownFlag::save)) request.save = ShutdownRequest::Save::always;
    if (has(config::ShutdownFlag::nosave)) request.save = ShutdownRequest::Save::never;
    request.now = has(config::ShutdownFlag::now);
    request.force = has(config::ShutdownFlag::force);
    request.safe = has(config::ShutdownFlag::safe);
    request.failover = has(config::ShutdownFlag::failover);
    process_.shutdown_by_signal(request);
  });
}

// Many commands can open the node, and so can replicated settings, so each tick checks the result.
void NodeServer::warn_if_open() {
  auto warning = config::open_access_warning(options_, server_.users);
  if (warning && warning != open_warning_) log::warning("{}", *warning);
  open_warning_ = std::move(warning);
}

void NodeServer::log_ready() const {
  if (options_.port != 0 || options_.tls_port != 0) log::notice("Ready to accept connections");
  if (!options_.unixsocket.empty())
    log::notice("The server is now ready to accept connections at {}", options_.unixsocket);
  process::notify_systemd("STATUS=Ready to accept connections\nREADY=1\n");
}

}  // namespace holdfast::node
