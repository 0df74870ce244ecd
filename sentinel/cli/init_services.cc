#include "sentinel/cli/init_services.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::sentinel::cli {

namespace {

Service with_present_config(Service service, const InitFacts& facts) {
  service.config = ConfigText(found_in(facts.files, service.config_file));
  return service;
}

// Without --group, the group is that of the service on this host which knows one of the members.
Service archiver_to_init(const Request& request, const InitFacts& facts) {
  std::vector<Service> known = recommended_services(Role::archive, facts);
  std::ranges::move(recommended_services(Role::proxy, facts), std::back_inserter(known));
  if (is_recommended(local_node(facts))) known.push_back(local_node(facts));
  const auto same = std::ranges::find_if(known, [&](const Service& one) {
    if (!request.group.empty()) return one.group() == request.group;
    return lists_any_of(one, request.operands) || (one.role == Role::node && lists_this_host(request.operands, facts));
  });
  if (same != known.end() && same->role == Role::archive) return *same;
  const std::string group = same != known.end()     ? same->group()
                            : request.group.empty() ? default_group_name()
                                                    : request.group;
  return with_present_config(installed_service(Role::archive, group), facts);
}

}  // namespace

bool is_unused(const Service& service, const InitFacts& facts) {
  const auto directives = service.config.all({});
  return directives.empty() || directives == ConfigText(found_in(facts.package_samples, service.role)).all({});
}

bool is_recommended(const Service& service) {
  const char* option = is_client(service.role) ? "sentinel-pass-file" : "requirepass-file";
  return !service.group().empty() && service.config.value(option) == password_files_of(service).admin;
}

bool lists_this_host(const std::vector<std::string>& members, const InitFacts& facts) {
  return std::ranges::any_of(members, [&](const std::string& name) { return facts.own_names.contains(name); });
}

bool lists_any_of(const Service& service, const std::vector<std::string>& hosts) {
  const std::vector<std::string> members = listed_members(service.config);
  return std::ranges::find_first_of(members, hosts) != members.end();
}

Service local_node(const InitFacts& facts) {
  return with_present_config(installed_service(Role::node, std::to_string(kNodePort)), facts);
}

bool uses_tls_files(const Service& service, const InitFacts& facts) {
  const UnitState state = found_in(facts.units, service.unit);
  return (state.active || state.enabled) && service.config.value("tls-cert-file") == kCertificateFile;
}

std::string instance_of(const Service& service) { return service.unit.substr(service.unit.find('@') + 1); }

std::vector<Service> recommended_services(Role role, const InitFacts& facts) {
  const std::string prefix = fmt::format("{}/{}-", kConfigDirectory, name_of(role)), suffix = ".conf";
  std::vector<Service> services;
  for (const auto& [path, text] : facts.files) {
    if (!path.starts_with(prefix) || !path.ends_with(suffix)) continue;
    const std::string instance = path.substr(prefix.size(), path.size() - prefix.size() - suffix.size());
    Service service = with_present_config(installed_service(role, instance), facts);
    if (is_recommended(service)) services.push_back(std::move(service));
  }
  return services;
}

std::vector<Service> recommended_clients(const InitFacts& facts) {
  std::vector<Service> clients = recommended_services(Role::proxy, facts);
  std::ranges::move(recommended_services(Role::archive, facts), std::back_inserter(clients));
  return clients;
}

Service proxy_to_init(const Request& request, const InitFacts& facts) {
  std::vector<Service> proxies = recommended_services(Role::proxy, facts);
  std::ranges::stable_partition(proxies, [&](const Service& proxy) { return lists_any_of(proxy, request.operands); });
  for (const Service& proxy : proxies) {
    const bool matches = (request.port == 0 || request.port == proxy.config.port("port", kNodePort)) &&
                         (request.group.empty() || request.group == proxy.group());
    if (matches) return proxy;
  }
  const UnitState node = found_in(facts.units, installed_service(Role::node, std::to_string(kNodePort)).unit);
  const bool beside_node = node.active || node.enabled || lists_this_host(request.operands, facts);
  const uint16_t port = request.port != 0 ? request.port : beside_node ? kSecondProxyPort : kNodePort;
  return with_present_config(installed_service(Role::proxy, std::to_string(port)), facts);
}

// The sentinel comes first, because it must know a new list before the node does.
std::vector<Service> services_to_init(const Request& request, const InitFacts& facts) {
  if (request.command == Command::init_proxy) return {proxy_to_init(request, facts)};
  if (request.command == Command::init_archive) return {archiver_to_init(request, facts)};
  return {with_present_config(installed_service(Role::sentinel, std::to_string(kSentinelPort)), facts),
          with_present_config(installed_service(Role::node, std::to_string(kNodePort)), facts)};
}

std::string group_to_archive(const Service& archiver) {
  return is_recommended(archiver) ? archiver.group() : instance_of(archiver);
}

PasswordFiles password_files_to_init(const Request& request, const InitFacts& facts) {
  const Service service = services_to_init(request, facts).back();
  if (!is_client(service.role) || is_recommended(service)) return password_files_of(service);
  std::vector<Service> sharers = recommended_clients(facts);
  sharers.push_back(local_node(facts));
  std::erase_if(sharers,
                [](const Service& one) { return !is_recommended(one) || !password_files_of(one).are_shared(); });
  const auto has_same_group = [&](const Service& one) {
    return (request.group.empty() || request.group == one.group()) &&
           (lists_any_of(one, request.operands) ||
            (one.role == Role::node && lists_this_host(request.operands, facts)));
  };
  return sharers.empty() || std::ranges::any_of(sharers, has_same_group) ? PasswordFiles()
                                                                         : own_password_files(service);
}

bool retires_host(const Request& request, const InitFacts& facts) {
  const Service sentinel = services_to_init(request, facts).front();
  return request.command == Command::init_member && is_recommended(sentinel) &&
         lists_this_host(listed_members(sentinel.config), facts) && !lists_this_host(request.operands, facts);
}

bool node_uses_tls_files(const InitFacts& facts) { return uses_tls_files(local_node(facts), facts); }

}  // namespace holdfast::sentinel::cli
