#include "common/config/server_options.h"

#include <climits>
#include <limits>

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/config/later_options.h"
#include "common/config/module_options.h"
#include "common/config/server_codecs.h"

namespace holdfast::config {

namespace {

constexpr int64_t kIntMax = std::numeric_limits<int32_t>::max();
constexpr int64_t kLongMax = std::numeric_limits<int64_t>::max();
constexpr uint64_t kMemoryMax = std::numeric_limits<int64_t>::max();

const EnumNames<Allow> kAllowNames = {{"no", Allow::no}, {"yes", Allow::yes}, {"local", Allow::local}};

void add_network_rows(Registry& r, ServerOptions& o) {
  r.custom<std::vector<std::string>>("bind", o.bind, bind_codec(), kMultiArgument,
                                     "Addresses to listen on; a leading '-' tolerates an unavailable one.");
  r.text("bind-source-addr", o.bind_source_addr, kMutable, "Local address of outgoing connections.");
  r.boolean("protected-mode", o.protected_mode, kMutable,
            "Refuse clients from other hosts while the default user has no password.");
  r.integer("port", o.port, 0, 65535, kMutable, "TCP port for clients; 0 disables it.");
  r.integer("tcp-backlog", o.tcp_backlog, 0, kIntMax, kImmutable, "Length of the queue of connections to accept.");
  r.text("unixsocket", o.unixsocket, kImmutable, "Path of a unix socket to listen on.");
  r.octal("unixsocketperm", o.unixsocketperm, 0777, kImmutable, "Permissions of the unix socket, in octal.");
  r.integer("timeout", o.timeout, 0, kIntMax, kGroupWide,
            "Close clients that are idle for this many seconds; 0 means never.");
  r.integer("tcp-keepalive", o.tcp_keepalive, 0, kIntMax, kMutable,
            "Seconds between TCP keepalive probes; 0 disables them.");
  r.integer("socket-mark-id", o.socket_mark_id, 0, std::numeric_limits<uint32_t>::max(), kImmutable,
            "Mark set on listening sockets, for routing rules.");
  r.integer("http-port", o.http_port, 0, 65535, kOwn,
            "HTTP port for the live page, metrics and health checks; 0 disables it.");
  r.text("http-bind", o.http_bind, kOwn, "Address of the HTTP port.");
  r.boolean("http-tls", o.http_tls, kOwn, "Serve the HTTP port over TLS, using the tls-* options.");
  r.text("http-password-file", o.http_password_file, kOwn | kImmutable,
         "File with one or two passwords that HTTP requires, except for health checks. It is reread every second.");
}

void add_tls_rows(Registry& r, ServerOptions& o) {
  r.integer("tls-port", o.tls_port, 0, 65535, kMutable, "TCP port for TLS clients; 0 disables it.");
  r.text("tls-cert-file", o.tls.cert_file, kNamesFile, "Certificate presented to clients (PEM).");
  r.text("tls-key-file", o.tls.key_file, kNamesFile, "Private key of tls-cert-file (PEM).");
  r.text("tls-key-file-pass", o.tls.key_file_pass, kSensitive, "Passphrase of tls-key-file.");
  r.text("tls-client-cert-file", o.tls.client_cert_file, kNamesFile, "Certificate of outgoing connections (PEM).");
  r.text("tls-client-key-file", o.tls.client_key_file, kNamesFile, "Private key of tls-client-cert-file (PEM).");
  r.text("tls-client-key-file-pass", o.tls.client_key_file_pass, kSensitive, "Passphrase of tls-client-key-file.");
  r.text("tls-dh-params-file", o.tls.dh_params_file, kNamesFile, "Diffie-Hellman parameters.");
  r.text("tls-ca-cert-file", o.tls.ca_cert_file, kNamesFile, "File of trusted CA certificates.");
  r.text("tls-ca-cert-dir", o.tls.ca_cert_dir, kNamesFile, "Directory of trusted CA certificates.");
  r.enumeration<TlsAuthClients>(
      "tls-auth-clients", o.tls.auth_clients,
      {{"no", TlsAuthClients::no}, {"yes", TlsAuthClients::yes}, {"optional", TlsAuthClients::optional}}, kMutable,
      "Whether TLS clients must present a certificate.");
  r.enumeration<TlsUserField>(
      "tls-auth-clients-user", o.tls.user_field,
      {{"CN", TlsUserField::common_name}, {"URI", TlsUserField::uri}, {"off", TlsUserField::off}}, kOwn,
      "Field of a client's certificate that names the user as whom it is logged in.");
  r.custom<std::vector<std::string>>(
      "tls-proxy-names", o.tls.proxy_names, host_names_codec(), kOwn | kMultiArgument | kOmittedAtDefault,
      "Names in the certificates of the proxies that may log their clients in as any user.");
  r.boolean("tls-verify-names", o.tls.verify_names, kOwn | kOmittedAtDefault,
            "Require that the certificate of a server names the host that an outgoing connection is meant for.");
  r.custom<std::vector<std::string>>("tls-peer-names", o.tls.peer_names, host_names_codec(),
                                     kOwn | kMultiArgument | kOmittedAtDefault,
                                     "Further names that tls-verify-names accepts from any server.");
  r.boolean("tls-replication", o.tls.replication, kMutable, "Use TLS for outgoing connections to nodes and sentinels.");
  r.boolean("tls-cluster", o.tls.cluster, kMutable, "Use TLS for the cluster bus and MIGRATE.");
  r.text("tls-protocols", o.tls.protocols, kMutable, "TLS versions allowed, such as \"TLSv1.2 TLSv1.3\".");
  r.text("tls-ciphers", o.tls.ciphers, kMutable, "Ciphers allowed up to TLSv1.2.");
  r.text("tls-ciphersuites", o.tls.ciphersuites, kMutable, "Cipher suites allowed in TLSv1.3.");
  r.boolean("tls-prefer-server-ciphers", o.tls.prefer_server_ciphers, kMutable,
            "Choose ciphers in the server's order, not the client's.");
  r.boolean("tls-session-caching", o.tls.session_caching, kMutable, "Let clients resume sessions.");
  r.integer("tls-session-cache-size", o.tls.session_cache_size, 0, kIntMax, kMutable,
            "Number of TLS sessions cached for resumption; 0 means no limit.");
  r.integer("tls-session-cache-timeout", o.tls.session_cache_timeout, 0, kIntMax, kMutable,
            "Seconds a session can be resumed for.");
}

void add_process_rows(Registry& r, ServerOptions& o) {
  r.boolean("daemonize", o.daemonize, kImmutable, "Run in the background.");
  r.enumeration<Supervised>("supervised", o.supervised,
                            {{"upstart", Supervised::upstart},
                             {"systemd", Supervised::systemd},
                             {"auto", Supervised::automatic},
                             {"no", Supervised::none}},
                            kImmutable, "Service manager to notify when the server is ready.");
  r.text("pidfile", o.pidfile, kImmutable, "File for the process id.");
  r.text("dir", o.dir, kProtected | kDirectory | kNotWhileLoading, "Working directory: data files are written here.");
  r.text("state-dir", o.state_dir, kOwn | kImmutable,
         "Directory for what the server learns, such as roles and votes; the config file is then never written.");
  r.boolean("always-show-logo", o.always_show_logo, kImmutable | kNoEffect, "Print a logo at start.");
  r.boolean("set-proc-title", o.set_proc_title, kImmutable, "Show address and mode in the process list.");
  r.text("proc-title-template", o.proc_title_template, kMutable, "Template for the title in the process list.",
         check_proc_title_template);
  r.enumeration<OomScoreAdj>("oom-score-adj", o.oom_score_adj,
                             {{"no", OomScoreAdj::no},
                              {"yes", OomScoreAdj::relative},
                              {"relative", OomScoreAdj::relative},
                              {"absolute", OomScoreAdj::absolute}},
                             kMutable, "Tell the kernel which process to kill first when memory runs out.");
  r.custom<std::vector<int>>(
      "oom-score-adj-values", o.oom_score_adj_values, oom_values_codec(), kMultiArgument,
      "OOM scores of a primary and a replica, from -2000 to 2000. The third is unused, because nothing forks.");
  r.boolean("disable-thp", o.disable_thp, kImmutable, "Turn transparent huge pages off for this process.");
  r.custom<IoThreadCount>(
      "io-threads", o.io_threads, io_threads_codec(), kMutable,
      "Threads that serve clients' sockets, counting the main thread; auto follows the usable CPUs.");
  r.boolean("io-threads-do-reads", o.io_threads_do_reads, kImmutable,
            "Has no effect, as in Redis 8: I/O threads always read and parse.");
  r.text("server_cpulist", o.server_cpulist, kImmutable | kQuietAliases,
         "CPUs of the main thread, in the notation of taskset.")
      .alias("server-cpulist");
  r.text("bio_cpulist", o.bio_cpulist, kImmutable | kQuietAliases, "CPUs of the background threads.")
      .alias("bio-cpulist");
  r.text("aof_rewrite_cpulist", o.aof_rewrite_cpulist, kImmutable | kQuietAliases,
         "CPUs of the thread that rewrites the AOF.")
      .alias("aof-rewrite-cpulist");
  r.text("bgsave_cpulist", o.bgsave_cpulist, kImmutable | kQuietAliases, "CPUs of the thread that writes snapshots.")
      .alias("bgsave-cpulist");
  r.custom<unsigned>("shutdown-on-sigint", o.shutdown_on_sigint, shutdown_codec(), kMultiArgument,
                     "How SIGINT shuts down: default, or any of save, nosave, now, force, safe, failover.");
  r.custom<unsigned>("shutdown-on-sigterm", o.shutdown_on_sigterm, shutdown_codec(), kMultiArgument,
                     "How SIGTERM shuts down: default, or any of save, nosave, now, force, safe, failover.");
  r.text("ignore-warnings", o.ignore_warnings, kMutable, "System warnings to suppress.");
  r.boolean("jemalloc-bg-thread", o.jemalloc_bg_thread, kMutable, "Let a thread return freed memory to the kernel.");
}

void add_log_rows(Registry& r, ServerOptions& o) {
  r.enumeration<log::Level>("loglevel", o.loglevel,
                            {{"debug", log::Level::debug},
                             {"verbose", log::Level::verbose},
                             {"notice", log::Level::notice},
                             {"warning", log::Level::warning},
                             {"nothing", log::Level::nothing}},
                            kMutable, "Minimum level of the messages in the server log.");
  r.text("logfile", o.logfile, kImmutable, "Log file; \"\" is standard output.");
  r.enumeration<log::Format>(
      "log-format", o.log_style.format,
      {{"legacy", log::Format::legacy}, {"logfmt", log::Format::logfmt}, {"json", log::Format::json}}, kOwn,
      "Format of the lines in the server log.");
  r.enumeration<log::TimestampFormat>("log-timestamp-format", o.log_style.timestamp,
                                      {{"legacy", log::TimestampFormat::legacy},
                                       {"iso8601", log::TimestampFormat::iso8601},
                                       {"milliseconds", log::TimestampFormat::milliseconds}},
                                      kOwn, "Format of the times in the server log.");
  r.boolean("syslog-enabled", o.syslog_enabled, kImmutable, "Log to the system logger as well.");
  r.text("syslog-ident", o.syslog_ident, kImmutable, "Name in the system log.");
  EnumNames<std::string> facilities;
  for (const char* name : {"user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"}) {
    facilities.emplace_back(name, name);
  }
  r.enumeration<std::string>("syslog-facility", o.syslog_facility, facilities, kImmutable,
                             "Facility in the system log.");
  r.boolean("crash-log-enabled", o.crash_log_enabled, kMutable,
            "Crash reports always go to standard error, regardless of this setting.");
  r.boolean("crash-memcheck-enabled", o.crash_memcheck_enabled, kMutable, "Test memory as part of a crash report.");
}

void add_security_rows(Registry& r, ServerOptions& o) {
  r.text("requirepass", o.requirepass, kSensitive, "Password of the default user.");
  r.text("requirepass-file", o.requirepass_file, kOwn | kImmutable,
         "File with one or two passwords of the default user, one per line. It is reread every second.");
  r.text("aclfile", o.aclfile, kImmutable, "File that defines the ACL users.");
  r.integer("acllog-max-len", o.acllog_max_len, 0, kLongMax, kMutable, "Entries kept by ACL LOG.");
  r.enumeration<bool>("acl-pubsub-default", o.acl_pubsub_default_allchannels,
                      {{"allchannels", true}, {"resetchannels", false}}, kMutable,
                      "Channels that a new user may access.");
  r.custom<access::DeclaredUsers>("user", o.users, users_codec(), kNoCommand | kSensitive | kRaw | kPreserve,
                                  "Defines an ACL user, in the syntax of ACL SETUSER.");
  r.custom<std::vector<std::pair<std::string, std::string>>>("rename-command", o.renamed_commands, rename_codec(),
                                                             kNoCommand | kPreserve | kRaw | kSensitive,
                                                             "Renames a command; \"\" disables it.");
  r.enumeration<Allow>("enable-protected-configs", o.enable_protected_configs, kAllowNames, kImmutable,
                       "Who may CONFIG SET options that name files.");
  r.enumeration<Allow>("enable-debug-command", o.enable_debug_command, kAllowNames, kImmutable,
                       "Who may use DEBUG (DEBUG SLEEP is always allowed from loopback).");
  r.enumeration<Allow>("enable-module-command", o.enable_module_command, kAllowNames, kImmutable | kNoEffect,
                       "Who may use MODULE; Holdfast loads no modules.");
}

void add_client_rows(Registry& r, ServerOptions& o) {
  r.integer("maxclients", o.maxclients, 1, std::numeric_limits<uint32_t>::max(), kGroupWide,
            "Maximum number of connected clients.");
  r.custom<OutputBufferLimits>("client-output-buffer-limit", o.client_output_buffer_limit, output_limits_codec(),
                               kMultiArgument | kGroupWide,
                               "Output buffer limits of a client: class, hard limit, soft limit, soft seconds.");
  r.memory("client-query-buffer-limit", o.client_query_buffer_limit, 1024 * 1024, kMemoryMax, kMutable,
           "Maximum size of a client's query buffer.");
  r.memory_or_percent(
      "maxmemory-clients", o.maxmemory_clients, kGroupWide,
      "Memory limit for all clients together, in bytes or as a percentage of maxmemory; 0 means no limit.");
  r.memory("proto-max-bulk-len", o.proto_max_bulk_len, 1024 * 1024, kMemoryMax, kGroupWide,
           "Maximum length of a string in a request.");
  r.custom<int>("hz", o.hz, hz_codec(), kMutable, "How many times per second background tasks run, from 1 to 500.");
  r.boolean("dynamic-hz", o.dynamic_hz, kMutable, "Run background tasks more often when there are many clients.");
  r.integer("slowlog-log-slower-than", o.slowlog_log_slower_than, -1, kLongMax, kGroupWide,
            "Microseconds above which SLOWLOG records a command; -1 disables this.")
      .later_name("commandlog-execution-slower-than");
  r.integer("slowlog-max-len", o.slowlog_max_len, 0, kLongMax, kGroupWide, "Entries kept by SLOWLOG.")
      .later_name("commandlog-slow-execution-max-len");
  r.integer("latency-monitor-threshold", o.latency_monitor_threshold, 0, kLongMax, kMutable,
            "Milliseconds above which LATENCY records an event; 0 disables this.");
  r.boolean("latency-tracking", o.latency_tracking, kMutable, "Keep latency histograms for each command.");
  r.custom<std::vector<double>>("latency-tracking-info-percentiles", o.latency_tracking_info_percentiles,
                                percentiles_codec(), kMultiArgument, "Percentiles shown by INFO latencystats.");
}

}  // namespace

void add_server_rows(Registry& registry, ServerOptions& options) {
  add_network_rows(registry, options);
  add_tls_rows(registry, options);
  add_process_rows(registry, options);
  add_log_rows(registry, options);
  add_security_rows(registry, options);
  add_client_rows(registry, options);
  add_later_rows(registry);
  add_module_rows(registry);
}

bool allowed(Allow setting, bool local_client) {
  return setting == Allow::yes || (setting == Allow::local && local_client);
}

std::function<Result<>(const std::string&)> plain_name(std::string option, std::string kind) {
  return [option = std::move(option), kind = std::move(kind)](const std::string& value) -> Result<> {
    if (value.empty() && option != "dbfilename") return fail("{} can't be empty", option);
    if (option == "dbfilename" && (value == "." || value == "..")) return fail("{} can't be a directory", option);
    if (value.contains('/')) return fail("{} can't be a path, just a {}", option, kind);
    if (value.size() > NAME_MAX) return fail("{} can't be longer than {} bytes", option, NAME_MAX);
    return {};
  };
}

Result<> check_log(const ServerOptions& options, FileSystem& fs) {
  if (options.logfile.empty()) return {};
  const std::string path = fs.real_path(options.logfile).value_or(options.logfile);  // remove() must not delete a link
  const bool existed = fs.exists(path);
  const auto file = fs.open(path, FileSystem::Mode::append);
  if (!file) return fail("Can't open the log file: {}", file.error().text);
  if (!existed) (void)fs.remove(path);
  return {};
}

Result<> set_up_log(const ServerOptions& options) {
  log::set_level(options.loglevel);
  log::set_style(options.log_style);
  if (auto done = log::set_file(options.logfile); !done) {
    return fail("\n*** FATAL CONFIG FILE ERROR (Redis {}) ***\n>>> 'logfile {}'\nCan't open the log file: {}\n",
                kRedisVersion, options.logfile, done.error().text);
  }
  if (options.syslog_enabled) {
    log::set_syslog(true, options.syslog_ident, log::syslog_facility(options.syslog_facility));
  }
  return {};
}

}  // namespace holdfast::config
