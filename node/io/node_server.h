// Assembles the data node: event loop, server, node, persistence, replication, HTTP.
//
// One object exists for the life of the process. It is used by main's thread, which becomes the executor in run().
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

#include "common/base/random.h"
#include "common/config/password_file.h"
#include "common/config/registry.h"
#include "common/fs/file_system.h"
#include "common/http/server.h"
#include "common/net/socket.h"
#include "common/net/timer.h"
#include "common/process/tuning.h"
#include "common/server/server.h"
#include "common/time/clock.h"
#include "common/tls/service.h"
#include "node/engine/node.h"
#include "node/io/background/background_driver.h"
#include "node/io/background/compactor.h"
#include "node/io/background/compression_driver.h"
#include "node/io/background/lazy_free.h"
#include "node/io/background/purge_thread.h"
#include "node/io/cluster/cluster_driver.h"
#include "node/io/cluster/migration_sockets.h"
#include "node/io/persistence/persistence_driver.h"
#include "node/io/persistence/snapshot_runner.h"
#include "node/io/process/config_driver.h"
#include "node/io/process/facts_publisher.h"
#include "node/io/process/memory_driver.h"
#include "node/io/process/process_driver.h"
#include "node/io/process/pulse_driver.h"
#include "node/io/process/pulse_thread.h"
#include "node/io/process/settings_driver.h"
#include "node/io/process/wait_driver.h"
#include "node/io/proxy_watchers.h"
#include "node/io/replication/replication_host.h"
#include "node/io/replication/stream_deputy.h"
#include "node/io/role/role_driver.h"
#include "node/io/sites/site_driver.h"
#include "node/links/proxy_links.h"
#include "node/options/node_options.h"

namespace holdfast::node {

class NodeServer {
 public:
  // `options` must be loaded and bound to the registry. `config_file` is empty if there is none. `claims` must have
  // chosen the file names.
  NodeServer(NodeOptions& options, config::Registry& registry, std::string config_file, FileClaims& claims);

  // Listens, loads the data set and serves until a shutdown. After an error, which is logged, the process must end with
  // exit status 1.
  Result<> run();
  // Returns what run() would refuse of users and renamed commands, for --check-config. Does not open a port.
  std::vector<config::LateMistake> check_access();

 private:
  using Timer = boost::asio::basic_waitable_timer<std::chrono::steady_clock,
                                                  boost::asio::wait_traits<std::chrono::steady_clock>, net::Executor>;

  Result<> open_cluster();
  Result<> join_cluster();
  void share_connections();
  Result<> serve();  // loads the data set, and runs until a shutdown
  Result<> load_dataset();
  bool group_has_data();
  void hold_former_primary();
  void check_resync();
  void start_stream();
  void catch_up();
  void write_pid_file();
  void tune_process();
  Result<> apply_oom_score(size_t role);
  Result<> listen();
  Result<> listen_tcp();
  Result<> listen_tls();
  Result<> configure_tls();
  Result<> start_http();
  void register_changes();
  void register_site_changes();
  void configure_parts();
  void follow_memory_limit();
  void show_title() const;
  std::vector<config::LateMistake> load_access();
  void watch_password_files();
  void start_ticking();
  void tick();
  void warn_if_open();
  void end_turn();
  void start_publishing();
  void wait_for_signals();
  void log_ready() const;

  NodeOptions& options_;
  config::Registry& registry_;
  const std::string config_file_;
  // Run by one thread; others only post to it.
  boost::asio::io_context io_{net::kOneThread};
  SystemClock clock_;
  PosixFileSystem fs_;
  SeededRandom random_;
  process::OomScore oom_score_;
  tls::Service tls_;
  config::PasswordFile requirepass_file_{fs_, "requirepass", options_.requirepass_file};
  config::PasswordFile masterauth_file_{fs_, "masterauth", options_.masterauth_file};
  config::PasswordFile http_password_file_{fs_, "http-password", options_.http_password_file};
  config::PasswordFile site_password_file_{fs_, "site-password", options_.site.password_file};
  net::Timer password_timer_{io_};
  ConfigDriver config_;
  PersistenceDriver persistence_;
  ProcessDriver process_;
  ReplicationHostDriver replication_host_;
  RoleDriver replication_;
  MigrationSockets migration_;
  std::unique_ptr<ClusterDriver> cluster_;  // null: not a member of one
  LazyFree lazy_free_;
  PurgeThread purge_;
  Node node_;
  ProxyLinks links_;
  server::Server server_;
  server::AclFile acl_file_;
  SettingsDriver settings_{{fs_, registry_, options_, node_, server_.users, acl_file_, config_, replication_.stream()},
                           config_file_};
  PulseThread pulse_thread_;
  StreamDeputy deputy_{io_, replication_.primary_link(), clock_, [this] { process_.run_soon([this] { catch_up(); }); }};
  PulseDriver pulses_{node_, pulse_thread_};
  ProxyWatchers proxy_watchers_{pulse_thread_, links_.running()};
  BackgroundDriver background_;
  Compactor compactor_;
  CompressionDriver compression_;
  SlicePlanner::TaskId expiry_, tracked_keys_, script_garbage_, lost_slots_, analyses_;
  SnapshotRunner snapshots_;
  SiteDriver sites_{{options_, site_password_file_.passwords(), tls_, fs_, node_, server_, replication_.role(),
                     replication_.stream(), replication_host_, persistence_, snapshots_, background_}};
  std::unique_ptr<http::Server> http_;
  boost::asio::signal_set signals_;
  Timer tick_timer_, publish_timer_;
  bool started_ = false;
  bool awaits_resync_ = false;  // damaged files were set aside, and the node has yet to get its data back
  bool has_pid_file_ = false;
  std::optional<std::string> open_warning_;  // while it applies, and has been logged
  bool http_waits_ = false;                  // the HTTP server could not start for lack of a thread
  bool interrupted_ = false;
  bool few_clients_fit_ = false;  // beside the cluster's links
  FactsPublisher publisher_{{options_, node_, replication_, persistence_, snapshots_, tls_}};
  WaitDriver waits_{io_, {node_, replication_, replication_host_, persistence_, config_}};
  MemoryDriver memory_{io_, {node_, compactor_, snapshots_, replication_.primary_link()}};
  Instant tick_due_;
  int hz_ = 10;  // in effect
};

}  // namespace holdfast::node
