#include "sentinel/cli/target.h"

#include <algorithm>
#include <array>

#include "common/base/ip_address.h"
#include "common/base/member_address.h"
#include "common/base/text.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

// Returns the last word of the last line that begins with these words.
std::string last_word(const ConfigText& config, const config::Words& prefix) {
  const std::vector<config::Words> lines = config.all(prefix);
  return lines.empty() || lines.back().empty() ? "" : lines.back().back();
}

std::string own_address(const ConfigText& config) {
  const std::string bind = config.value("bind");
  const std::string first = bind.starts_with('-') ? bind.substr(1) : bind;
  return parse_ip(first) && !is_unspecified_ip(first) ? first : "127.0.0.1";
}

void add_server(std::vector<Server>& servers, const Server& server) {
  if (std::ranges::find(servers, server.address, &Server::address) == servers.end()) servers.push_back(server);
}

void add_server_at(Target& target, Role role, const std::string& host, std::string_view port) {
  const auto number = parse_uint64(port);
  if (!number || *number > UINT16_MAX) return;
  add_server(role == Role::node ? target.nodes : target.sentinels,
             {host, role, {host, static_cast<uint16_t>(*number)}});
}

void add_servers(Target& target, const Service& service) {
  const ConfigText& config = service.config;
  const bool is_sentinel = service.role == Role::sentinel;
  if (is_sentinel) add_server(target.sentinels, {"", Role::sentinel, {own_address(config), service.member_port()}});
  for (const config::Words& words : config.all({sentinel_option(service.role)})) {
    if (words.size() == 2) add_server_at(target, Role::sentinel, words[0], words[1]);
  }
  for (const config::Words& words : config.all({"archive-node"})) {
    if (words.size() == 2) add_server_at(target, Role::node, words[0], words[1]);
  }
  if (!config.has("group-members")) {
    for (const config::Words& words : config.all({"sentinel", "known-sentinel"})) {
      if (words.size() > 2 && (target.group.empty() || words[0] == target.group)) {
        add_server_at(target, Role::sentinel, words[1], words[2]);
      }
    }
    return;
  }
  if (!is_sentinel && !target.nodes.empty()) return;
  for (const std::string& entry : listed_members(config)) {
    const auto member = parse_member_address(entry);
    if (!member || member->node.port == 0) continue;  // A load balancer is not a member.
    const uint16_t usual = is_sentinel ? service.member_port() : kSentinelPort;
    const Endpoint sentinel{member->node.host, member->sentinel_port != 0 ? member->sentinel_port : usual};
    add_server(target.sentinels, {entry, Role::sentinel, sentinel});
    add_server(target.nodes, {entry, Role::node, member->node});
  }
}

// Returns how to log in to the sentinels and to the nodes. A joined node has the same password as its sentinels.
std::array<Credentials, 2> credentials_of(const Service& service, const std::string& group) {
  const ConfigText& config = service.config;
  const Credentials own{"", config.value("requirepass"), service.path_of("requirepass-file")};
  if (service.role == Role::node) return {config.has("group-name") ? own : Credentials(), own};
  if (service.role != Role::sentinel) {
    return {{{config.value("sentinel-user"), config.value("sentinel-pass"), service.path_of("sentinel-pass-file")},
             service.role == Role::proxy ? Credentials{"", "", service.path_of("masterauth-file")}
                                         : Credentials{config.value("masteruser"), config.value("masterauth"),
                                                       service.path_of("masterauth-file")}}};
  }
  const auto of_group = [&](const char* name) {
    return last_word(config, group.empty() ? config::Words{"sentinel", name} : config::Words{"sentinel", name, group});
  };
  const Credentials as_peer{last_word(config, {"sentinel", "sentinel-user"}),
                            last_word(config, {"sentinel", "sentinel-pass"}), ""};
  return {own.empty() ? as_peer : own,
          {of_group("auth-user"), of_group("auth-pass"), service.path_of("masterauth-file")}};
}

// One argument may have several names.
std::vector<std::string> names_in(const config::Words& arguments) {
  std::vector<std::string> names;
  for (const std::string& argument : arguments) {
    for (const std::string_view name : split(argument, ' ')) {
      if (!name.empty()) names.emplace_back(name);
    }
  }
  return names;
}

// Other files do not turn off the verification of names.
Result<> apply_tls_arguments(const Request& request, std::optional<config::TlsOptions>& tls) {
  if (request.has_tls()) {
    const config::TlsOptions configured = tls.value_or(config::TlsOptions());
    tls = {.cert_file = request.tls_cert,
           .key_file = request.tls_key,
           .ca_cert_file = request.tls_ca,
           .verify_names = configured.verify_names,
           .peer_names = configured.peer_names};
  }
  if (!request.tls_verify_names) return {};
  if (!tls) return fail("--tls-verify-names needs TLS. Add --tls-cert, --tls-key and --tls-ca.");
  tls->verify_names = true;
  return {};
}

std::optional<config::TlsOptions> tls_of(const Service& service) {
  const ConfigText& config = service.config;
  const bool only_tls = service.role == Role::sentinel && config.port("port", kSentinelPort) == 0;
  if (!config.enables("tls-replication") && !only_tls) return std::nullopt;
  return config::TlsOptions{.cert_file = service.path_of("tls-cert-file"),
                            .key_file = service.path_of("tls-key-file"),
                            .key_file_pass = config.value("tls-key-file-pass"),
                            .client_cert_file = service.path_of("tls-client-cert-file"),
                            .client_key_file = service.path_of("tls-client-key-file"),
                            .client_key_file_pass = config.value("tls-client-key-file-pass"),
                            .ca_cert_file = service.path_of("tls-ca-cert-file"),
                            .ca_cert_dir = service.path_of("tls-ca-cert-dir"),
                            .verify_names = config.enables("tls-verify-names"),
                            .peer_names = names_in(config.arguments("tls-peer-names"))};
}

}  // namespace

Server proxy_server(const Service& proxy) {
  return {"", Role::proxy, {own_address(proxy.config), proxy.config.port("port", kNodePort)}};
}

Result<Server> node_at(const std::string& address) {
  const auto given = parse_member_address(address);
  if (!given || !looks_like_host(given->node.host) || given->node.port == 0 || given->sentinel_port != 0) {
    return fail("--node needs a node's HOST or HOST:PORT, not '{}'.", printable(address));
  }
  return Server{address, Role::node, given->node};
}

Result<Target> target_of(std::span<const Service> services, const Request& request) {
  std::vector<Service> ordered(services.begin(), services.end());
  // The proxy or archiver of a second group comes last, and may have the same group name.
  std::ranges::stable_sort(
      ordered, {}, [](const Service& one) { return std::pair(!password_files_of(one).are_shared(), one.role); });
  Target target{.group = request.group};
  if (target.group.empty() && !ordered.empty()) target.group = ordered.front().group();
  const bool known = std::ranges::any_of(ordered, [&](const Service& one) { return one.group() == target.group; });
  for (const Service& service : ordered) {
    if (known && !service.group().empty() && service.group() != target.group) continue;
    if (service.role == Role::proxy && !target.sentinels.empty() && !password_files_of(service).are_shared()) continue;
    if (service.role == Role::archive && !target.sentinels.empty()) continue;
    add_servers(target, service);
    const auto [for_sentinels, for_nodes] = credentials_of(service, target.group);
    if (target.for_sentinels.empty()) target.for_sentinels = for_sentinels;
    if (target.for_nodes.empty()) target.for_nodes = for_nodes;
    if (!target.tls) target.tls = tls_of(service);
  }
  if (!request.host.empty()) {
    const auto given = parse_member_address(request.host);
    if (!given || !looks_like_host(given->node.host) || given->sentinel_port != 0) {
      return fail("--host needs a sentinel's HOST or HOST:PORT, not '{}'.", printable(request.host));
    }
    const bool has_port = request.host != given->node.host && !request.host.ends_with(']');
    const Endpoint address{given->node.host, has_port ? given->node.port : kSentinelPort};
    target.group = request.group;
    target.sentinels = {{address.host, Role::sentinel, address}};
    target.nodes.clear();
  }
  if (!request.password_file.empty()) target.for_sentinels = target.for_nodes = {"", "", request.password_file};
  if (auto applied = apply_tls_arguments(request, target.tls); !applied) return std::unexpected(applied.error());
  return target;
}

}  // namespace holdfast::sentinel::cli
