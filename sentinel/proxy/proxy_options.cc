#include "sentinel/proxy/proxy_options.h"

#include <algorithm>

#include "common/base/member_address.h"
#include "common/base/text.h"
#include "common/config/server_codecs.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr std::string_view kServerOptions[] = {"bind",
                                               "bind-source-addr",
                                               "protected-mode",
                                               "port",
                                               "tcp-backlog",
                                               "unixsocket",
                                               "unixsocketperm",
                                               "tcp-keepalive",
                                               "http-port",
                                               "http-bind",
                                               "http-tls",
                                               "daemonize",
                                               "supervised",
                                               "pidfile",
                                               "dir",
                                               "set-proc-title",
                                               "loglevel",
                                               "logfile",
                                               "log-format",
                                               "log-timestamp-format",
                                               "syslog-enabled",
                                               "proc-title-template",
                                               "syslog-ident",
                                               "syslog-facility",
                                               "maxclients",
                                               "http-password-file"};

bool applies(const config::Option& option) {
  const std::string& name = option.name();
  const bool tls =
      name.starts_with("tls-") && name != "tls-cluster" && name != "tls-proxy-names" && !option.has(config::kNoEffect);
  return tls || std::ranges::find(kServerOptions, name) != std::end(kServerOptions);
}

std::string sentinel_host_warning(const config::Words& words) {
  const std::string_view first = trim(words[0]);
  const std::string_view host = words.size() == 1 ? first.substr(0, first.find(' ')) : first;
  if (looks_like_host(host)) return "";
  return fmt::format(
      "'{}' is not a host, so no sentinel will be found there. Write one line for each sentinel, such as: proxy-sentinel 10.0.0.1 26379",
      host);
}

}  // namespace

std::array<ProxyOptions::ClientPort, 4> ProxyOptions::client_ports() const {
  return {{{"port", port, false, false},
           {"tls-port", tls_port, true, false},
           {"proxy-read-port", read_port, false, true},
           {"proxy-read-tls-port", read_tls_port, true, true}}};
}

config::ServerOptions ProxyOptions::as_server() const {
  config::ServerOptions server = static_cast<const config::ServerOptions&>(*this);
  if (port == 0) server.port = read_port;
  if (tls_port == 0) server.tls_port = read_tls_port;
  return server;
}

void add_proxy_rows(config::Registry& registry, ProxyOptions& options) {
  constexpr config::Flags kFlags = config::kOwn | config::kImmutable;
  config::add_server_rows(registry, options);
  registry.retain(applies);
  registry.text("proxy-group", options.group, kFlags, "Name under which the sentinels monitor the primary.");
  registry
      .custom<std::vector<Endpoint>>(
          "proxy-sentinel", options.sentinels, config::endpoints_codec("proxy-sentinel 10.0.0.1 26379"),
          kFlags | config::kMultiArgument, "Host and port of a sentinel. Repeat the line for each sentinel.")
      .caveat(sentinel_host_warning);
  registry.text("sentinel-user", options.sentinel_user, kFlags, "User with which the proxy logs in to the sentinels.");
  registry.text("sentinel-pass", options.sentinel_pass, kFlags | config::kSensitive,
                "Password with which the proxy logs in to the sentinels.");
  registry.text("sentinel-pass-file", options.sentinel_pass_file, kFlags,
                "File with one or two passwords for the sentinels, one per line. It is reread every second.");
  registry.text(
      "masterauth-file", options.masterauth_file, kFlags,
      "The nodes' requirepass-file, with which the proxy resumes clients whose password has since been replaced.");
  registry.integer(
      "proxy-hold-time", options.hold_time, 1000, 3'600'000, kFlags,
      "Milliseconds for which clients wait for a primary. After that, new clients are refused until one serves.");
  registry.memory("proxy-max-memory", options.max_memory, 1 << 20, INT64_MAX, kFlags,
                  "Limit for the buffers of all clients. Near it, large requests and replies wait for their turn.");
  registry.boolean("proxy-share-port", options.share_port, kFlags,
                   "Let several proxies listen on the same port, for more cores or an upgrade.");
  registry.boolean(
      "proxy-disconnect-tracking", options.disconnect_tracking, kFlags,
      "Disconnect clients that use CLIENT TRACKING in a failover, instead of telling them to flush their caches.");
  registry.integer("proxy-read-port", options.read_port, 0, 65535, kFlags,
                   "TCP port for read-only clients, which replicas serve; 0 disables it.");
  registry.integer("proxy-read-tls-port", options.read_tls_port, 0, 65535, kFlags,
                   "TCP port for read-only TLS clients, which replicas serve; 0 disables it.");
  registry.integer("proxy-read-max-lag", options.read_max_lag, 1000, 3'600'000, kFlags,
                   "Milliseconds by which a replica may be behind the primary and still serve the read port.");
  registry.text("availability-zone", options.availability_zone, kFlags,
                "Zone of this proxy. The read port prefers replicas with the same availability-zone.");
  // Registry::refuse() would show the line, which may hold a password.
  const auto refuse = [&](const char* name, const std::string& reason) {
    const auto parse = [reason](std::string&, const config::Words&, size_t) -> Result<> { return fail("{}", reason); };
    registry.custom<std::string>(name, options.refused,
                                 {.parse = parse, .get = [](const std::string& none) { return none; }},
                                 config::kSensitive | config::kNoCommand | config::kHidden | config::kRaw, reason);
  };
  for (const char* name : {"requirepass", "requirepass-file", "masterauth", "masteruser", "user", "aclfile"}) {
    refuse(name, "the proxy has no users and needs no login of its own, because clients log in to the primary");
  }
  refuse("sentinel", "this line is for a sentinel; a proxy uses proxy-group and proxy-sentinel");
  registry.check_rows();
}

config::LoadReport load_proxy(const config::Sources& sources, config::Registry& registry, const ProxyOptions& options,
                              FileSystem& fs) {
  config::LoadReport report = config::load(sources, registry, fs);
  const auto require = [&](bool holds, config::LateMistake mistake) {
    if (!holds) report.errors.push_back(config::error_of(mistake, sources, registry, fs));
  };
  if (!report.ok()) return report;
  require(!options.group.empty(), {{"proxy-group"}, "proxy-group must name the group that the sentinels monitor"});
  require(!options.sentinels.empty(), {{}, "at least one proxy-sentinel line is required"});
  require(options.sentinel_user.empty() || !options.sentinel_pass.empty() || !options.sentinel_pass_file.empty(),
          {{"sentinel-user"}, "sentinel-user requires sentinel-pass or sentinel-pass-file"});
  // With proxy-share-port, the kernel would accept the duplicate, and give some readers to the port that takes writes.
  const auto ports = options.client_ports();
  for (const ProxyOptions::ClientPort& port : ports) {
    if (!port.read_only || port.number == 0) continue;
    require(std::ranges::count(ports, port.number, &ProxyOptions::ClientPort::number) == 1 &&
                port.number != options.http_port,
            {{port.option}, fmt::format("{} must differ from the proxy's other ports", port.option)});
  }
  return report;
}

}  // namespace holdfast::sentinel::proxy
