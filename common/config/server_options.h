// The options that both binaries have: network, TLS, process, log, clients, security, monitoring.
//
// A plain struct, read as members by the thread that owns it (`options.maxclients`); its initialisers are the defaults.
// Durations carry their unit; sizes are in bytes. An empty string is an option that is not set.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/access/declared_users.h"
#include "common/config/registry.h"
#include "common/config/sources.h"
#include "common/config/tls_options.h"
#include "common/config/values.h"
#include "common/fs/file_system.h"
#include "common/log/line_format.h"
#include "common/log/log.h"

namespace holdfast::config {

enum class Supervised : uint8_t { none, systemd, upstart, automatic };
enum class OomScoreAdj : uint8_t { no, relative, absolute };
// Bits; none is "default".
enum class ShutdownFlag : uint8_t { save = 1, nosave = 2, now = 4, force = 8, safe = 16, failover = 32 };

// The value of `io-threads`.
struct IoThreadCount {
  unsigned count = 1;      // the main thread included
  bool automatic = false;  // the node sets `count` with choose() when it starts

  // Threads pay off from four CPUs on. One CPU is left for persistence and the kernel, and seven I/O threads are about as
  // many as the main thread can keep busy.
  void choose(unsigned cpus) { count = cpus < 4 ? 1 : std::min(cpus - 1, 8U); }
  uint32_t open_files() const { return 2 * (count - 1); }
  bool operator==(const IoThreadCount& other) const {
    return automatic == other.automatic && (automatic || count == other.count);
  }
};

// Classes of clients with an output-buffer limit each.
enum class ClientClass : uint8_t { normal, replica, pubsub };
struct OutputBufferLimit {
  uint64_t hard_bytes = 0;  // 0: none
  uint64_t soft_bytes = 0;
  std::chrono::seconds soft_period{0};
  bool operator==(const OutputBufferLimit&) const = default;
};
using OutputBufferLimits = std::array<OutputBufferLimit, 3>;  // by ClientClass

struct ServerOptions {
  Sources others;  // what was loaded at startup, for CONFIG REWRITE

  // Network.
  std::vector<std::string> bind = {"*", "-::*"};  // a leading '-': an unavailable address is no error
  std::string bind_source_addr;
  bool protected_mode = true;
  uint16_t port = 6379;
  int tcp_backlog = 511;
  std::string unixsocket;
  unsigned unixsocketperm = 0;  // 0: leave as created
  std::chrono::seconds timeout{0};
  std::chrono::seconds tcp_keepalive{300};
  uint32_t socket_mark_id = 0;
  uint16_t http_port = 0;
  std::string http_bind = "127.0.0.1";
  bool http_tls = false;
  std::string http_password_file;

  // TLS.
  uint16_t tls_port = 0;
  TlsOptions tls;
  bool uses_tls() const { return tls_port != 0 || tls.replication || tls.cluster || (http_tls && http_port != 0); }
  // The port that other servers are told: the one for links like ours.
  uint16_t announced_port() const { return tls_port != 0 && (tls.replication || port == 0) ? tls_port : port; }

  // Process.
  bool daemonize = false;
  Supervised supervised = Supervised::none;
  std::string pidfile;
  std::string dir = ".";  // as given; the absolute path once the process has changed into it
  std::string state_dir;  // see state_directory.h
  bool always_show_logo = false, set_proc_title = true;
  std::string proc_title_template = "{title} {listen-addr} {server-mode}";
  OomScoreAdj oom_score_adj = OomScoreAdj::no;
  std::vector<int> oom_score_adj_values = {0, 200, 800};
  bool disable_thp = true;
  IoThreadCount io_threads;
  bool io_threads_do_reads = false;
  std::string server_cpulist, bio_cpulist, aof_rewrite_cpulist, bgsave_cpulist;
  unsigned shutdown_on_sigint = 0, shutdown_on_sigterm = 0;  // bits of ShutdownFlag
  std::string ignore_warnings;
  bool jemalloc_bg_thread = true;

  // Log.
  log::Level loglevel = log::Level::notice;
  log::Style log_style;
  std::string logfile;
  bool syslog_enabled = false;
  std::string syslog_ident = "redis";
  std::string syslog_facility = "local0";
  bool crash_log_enabled = true, crash_memcheck_enabled = true;

  // Security.
  std::string requirepass;
  std::string requirepass_file, masterauth_file;  // each program has its own row for masterauth-file
  std::string aclfile;
  int64_t acllog_max_len = 128;
  bool acl_pubsub_default_allchannels = false;
  access::DeclaredUsers users;                                        // `user` lines, each without the word "user"
  std::vector<std::pair<std::string, std::string>> renamed_commands;  // from, to ("" disables the command)
  Allow enable_protected_configs = Allow::no, enable_debug_command = Allow::no, enable_module_command = Allow::no;

  // Clients.
  uint32_t maxclients = 10000;
  OutputBufferLimits client_output_buffer_limit = {
      OutputBufferLimit{}, OutputBufferLimit{256ULL << 20, 64ULL << 20, std::chrono::seconds(60)},
      OutputBufferLimit{32ULL << 20, 8ULL << 20, std::chrono::seconds(60)}};
  uint64_t client_query_buffer_limit = 1ULL << 30;
  MemoryOrPercent maxmemory_clients;
  uint64_t proto_max_bulk_len = 512ULL << 20;
  int hz = 10;
  bool dynamic_hz = true;

  // Monitoring.
  std::chrono::microseconds slowlog_log_slower_than{10000};  // negative: off
  int64_t slowlog_max_len = 128;
  std::chrono::milliseconds latency_monitor_threshold{0};
  bool latency_tracking = true;
  std::vector<double> latency_tracking_info_percentiles = {50, 99, 99.9};

  const OutputBufferLimit& output_buffer_limit(ClientClass of) const {
    return client_output_buffer_limit[static_cast<size_t>(of)];
  }
};

// Adds the rows. `options` must hold the defaults and outlive the registry.
void add_server_rows(Registry& registry, ServerOptions& options);

// Fails if set_up_log() could not write to the log file. Leaves no file behind.
Result<> check_log(const ServerOptions& options, FileSystem& fs);

// Sets the level, format, file and syslog of the process's log. To be called before the process goes to the background: if the
// log file cannot be written, the error is a complete text for standard error.
Result<> set_up_log(const ServerOptions& options);

// Returns whether a client may CONFIG SET protected options or use DEBUG, given the option that controls it.
bool allowed(Allow setting, bool local_client);

// Returns a validator for options that name a file without a folder. A path fails with "<name> can't be a path, just a
// <kind>".
std::function<Result<>(const std::string&)> plain_name(std::string option, std::string kind);

}  // namespace holdfast::config
