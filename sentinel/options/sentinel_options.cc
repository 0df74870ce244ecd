#include "sentinel/options/sentinel_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/member_address.h"
#include "common/base/text.h"
#include "sentinel/model/host_names.h"
#include "sentinel/options/node_directives.h"

namespace holdfast::sentinel {

namespace {

// masterauth and its like, though they mean nothing here.
config::Flags flags_of(std::string_view directive) {
  return directive.ends_with("auth") || directive == "site-password" ? config::kNoEffect | config::kSensitive
                                                                     : config::kNoEffect;
}

config::Codec<std::vector<std::string>> members_codec() {
  return {.parse = [](std::vector<std::string>& value, const config::Words& words, size_t) -> Result<> {
            bool has_nodes = false;
            for (const std::string& word : words) {
              if (word.empty() && words.size() == 1) return value.clear(), Result<>();
              const auto member = parse_member_name(word);
              if (!member) return std::unexpected(member.error());
              has_nodes |= member->node_port != 0;
            }
            if (!has_nodes && !words.empty())
              return fail("a host with the node port 0 is only a load balancer. List the members as well");
            value = words;
            return {};
          },
          .get = [](const std::vector<std::string>& value) { return fmt::format("{}", fmt::join(value, " ")); },
          .lines =
              [](const std::vector<std::string>& value) {
                return std::vector<config::Option::Line>{{value.empty() ? config::Words{""} : value}};
              }};
}

Result<> check_group_name(const std::string& name) {
  return name.contains(',') ? fail("a group's name must not contain a comma") : Result<>();
}

Result<> check_domain(const std::string& domain) {
  if (domain.empty()) return {};
  const bool is_name = !is_ip_address(domain) && is_usable({domain, 0}, {.resolve_hostnames = true});
  if (is_name && !domain.starts_with('.') && !domain.contains("..")) return {};
  return fail("the domain must be a DNS name, such as default.pod.cluster.local");
}

void add_joining_rows(config::Registry& registry, SentinelOptions& options) {
  constexpr config::Flags kFlags = config::kOwn | config::kImmutable;
  registry.text("group-name", options.group_name, kFlags,
                "Join the group of this name instead of monitoring a given primary.", check_group_name);
  registry
      .custom<std::vector<std::string>>(
          "group-members", options.group_members, members_codec(), kFlags | config::kMultiArgument,
          "Where the group's members are: DNS names or addresses, each as host[:node-port[:sentinel-port]].")
      .caveat(member_list_warning);
  registry.integer("group-size", options.group_size, 1, JoinOptions::kMaxSize, kFlags,
                   "Number of nodes in the group, and also of its sentinels.");
}

}  // namespace

std::optional<JoinOptions> SentinelOptions::join() const {
  if (group_name.empty()) return std::nullopt;
  JoinOptions join{.name = group_name, .members = {}, .size = group_size};
  for (const std::string& word : group_members) {
    if (auto member = parse_member_name(word)) join.members.push_back(std::move(*member));
  }
  return join;
}

void add_sentinel_rows(config::Registry& registry, SentinelOptions& options) {
  config::add_server_rows(registry, options);
  add_joining_rows(registry, options);
  registry.text("masterauth-file", options.masterauth_file, config::kOwn | config::kImmutable,
                "File with one or two passwords for the nodes of every group that has no auth-pass. Both are tried.");
  registry.text(
      "announce-domain", options.announce_domain, config::kOwn | config::kImmutable,
      "Give clients the name 10-0-0-5.DOMAIN for the IPv4 address 10.0.0.5, so that they can verify a wildcard certificate.",
      check_domain);
  for (const std::string_view name : kNodeDirectives) {
    registry.accept(std::string(name), flags_of(name), "Applies to data nodes only.");
  }
  registry.accept("sentinel", config::kSensitive, "What to monitor and how; see sentinel.conf.");
  registry.check_rows();
}

namespace {

// Nobody reads the whole line in a log: it may hold a password, or a command's secret name.
std::string shown(const config::Directive& line) {
  constexpr std::string_view kPlain[] = {"monitor",           "down-after-milliseconds",
                                         "failover-timeout",  "parallel-syncs",
                                         "known-replica",     "known-slave",
                                         "known-sentinel",    "myid",
                                         "config-epoch",      "leader-epoch",
                                         "current-epoch",     "announce-ip",
                                         "announce-port",     "resolve-hostnames",
                                         "announce-hostnames"};
  const std::string option = to_lower(line.words[0]);
  const size_t most = option == "monitor" || option == "known-sentinel" ? 5 : 4;
  if (std::ranges::find(kPlain, option) != std::end(kPlain) && line.words.size() <= most) return line.text;
  return fmt::format("sentinel {} (value not shown)", option);
}

// Sentinels reach each other with TLS or without, as tls-replication says, and their conf files are alike.
std::optional<config::ConfigError> unreachable(const config::Sources& sources, const config::Registry& registry,
                                               const SentinelOptions& options, FileSystem& fs) {
  const bool encrypted = options.tls.replication;
  if (encrypted && options.tls_port == 0) {
    return config::error_of(
        {{"tls-replication"}, "other sentinels will not reach this one with TLS, since tls-port is 0"}, sources,
        registry, fs);
  }
  if (!encrypted && options.port == 0 && options.tls_port != 0) {
    return config::error_of({{"tls-port"}, "other sentinels will not reach this one, unless tls-replication is yes"},
                            sources, registry, fs);
  }
  return std::nullopt;
}

}  // namespace

config::LoadReport load_sentinel(const config::Sources& sources, config::Registry& registry, SentinelOptions& options,
                                 FileSystem& fs) {
  options.lines.clear();
  options.elsewhere.clear();
  for (config::Directive& directive : config::read_directives(sources, registry, fs).directives) {
    const bool is_ours = directive.name == "sentinel";
    if ((!is_ours && directive.name != "user") || directive.words.empty()) continue;
    if (directive.origin != config::Origin::own) options.elsewhere.push_back(directive);
    if (!is_ours || directive.overruled) continue;
    std::string text = shown(directive);
    options.lines.push_back(
        {std::move(directive.words), std::move(directive.file), directive.line, std::move(text), directive.origin});
  }
  config::LoadReport report = config::load(sources, registry, fs);
  if (options.group_name.empty() != options.group_members.empty() && report.ok()) {
    const config::LateMistake mistake{{"group-name", "group-members"},
                                      "group-name and group-members must be set together"};
    report.errors.push_back(config::error_of(mistake, sources, registry, fs));
  }
  if (auto warning = unreachable(sources, registry, options, fs)) report.warnings.push_back(*std::move(warning));
  return report;
}

}  // namespace holdfast::sentinel
