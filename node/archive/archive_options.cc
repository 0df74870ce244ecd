#include "node/archive/archive_options.h"

#include <algorithm>

#include "common/config/server_codecs.h"
#include "common/fs/shell_path.h"

namespace holdfast::node {

namespace {

constexpr size_t kLongestArchivedName = 64;  // With every byte escaped, it still fits into a directory's name.

bool applies_to_archiver(const config::Option& option) {
  constexpr std::string_view kNames[] = {"dir",          "supervised",

                                         "http-bind",    "http-tls",       "http-password-file",   "loglevel",
                                         "logfile",      "log-format",     "log-timestamp-format", "syslog-enabled",
                                         "syslog-ident", "syslog-facility"};
  const std::string& name = option.name();
  if (!name.starts_with("tls-")) return std::ranges::count(kNames, name) > 0;
  return name != "tls-port" && name != "tls-cluster" && name != "tls-proxy-names" && !option.has(config::kNoEffect);
}

Result<> check_archived_name(const std::string& name) {
  if (name.empty() || name.size() > kLongestArchivedName) return fail("expected 1 to {} bytes", kLongestArchivedName);
  return {};
}

}  // namespace

void add_archive_rows(config::Registry& registry, ArchiveOptions& options) {
  constexpr config::Flags kFlags = config::kOwn | config::kImmutable;
  config::add_server_rows(registry, options);
  registry.retain(applies_to_archiver);
  registry.integer("http-port", options.http_port, 0, 65535, kFlags,
                   "HTTP port for metrics and /health; 0 disables it.");
  registry.text("archive-to", options.to, kFlags,
                "Directory, or rclone remote such as store:backups/shop, for the archive.", check_no_shell_syntax);
  registry.text("archive-group", options.group, kFlags,
                "Name under which the sentinels monitor the primary. It also labels the archive's files.",
                check_archived_name);
  registry.custom<std::vector<Endpoint>>(
      "archive-sentinel", options.sentinels, config::endpoints_codec("archive-sentinel 10.0.0.1 26379"),
      kFlags | config::kMultiArgument, "Host and port of a sentinel. Repeat the line for each sentinel.");
  registry.custom<std::vector<Endpoint>>(
      "archive-node", options.nodes, config::endpoints_codec("archive-node 10.0.0.1 6379"),
      kFlags | config::kMultiArgument,
      "Host and port of a server without sentinels. Repeat the line for each node of a cluster shard.");
  registry.integer("archive-keep-days", options.keep_days, 0, 36'500, kFlags,
                   "Days for which every second stays restorable; 0 deletes nothing.");
  registry.memory("archive-spool-limit", options.spool_limit, 1 << 20, INT64_MAX, kFlags,
                  "Disk space for the segments that wait for their upload. At the limit, the archiver disconnects.");
  registry.text("archive-rclone-config", options.rclone_config, kFlags, "rclone's config file, if not its default one.",
                check_no_shell_syntax);
  registry.text("masteruser", options.masteruser, kFlags, "User with which the archiver logs in to the nodes.");
  registry.text("masterauth", options.masterauth, kFlags | config::kSensitive,
                "Password with which the archiver logs in to the nodes.");
  registry.text("masterauth-file", options.masterauth_file, kFlags,
                "File with one or two passwords for the nodes, one per line. It is reread every second.");
  registry.text("sentinel-user", options.sentinel_user, kFlags,
                "User with which the archiver logs in to the sentinels.");
  registry.text("sentinel-pass", options.sentinel_pass, kFlags | config::kSensitive,
                "Password for the sentinels, if it is not that of the nodes.");
  registry.text("sentinel-pass-file", options.sentinel_pass_file, kFlags,
                "File with one or two passwords for the sentinels, one per line. It is reread every second.");
}

std::vector<config::LateMistake> check_archive_options(const ArchiveOptions& options) {
  std::vector<config::LateMistake> mistakes;
  if (options.to.empty()) mistakes.push_back({{"archive-to"}, "archive-to must name a directory or an rclone remote"});
  if (options.sentinels.empty() == options.nodes.empty()) {
    mistakes.push_back({{"archive-node"}, "The archiver needs either archive-sentinel or archive-node lines"});
  }
  return mistakes;
}

}  // namespace holdfast::node
