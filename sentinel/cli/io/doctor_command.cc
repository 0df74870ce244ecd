// `holdfast doctor` gathers the facts from which sentinel/cli/diagnosis.h concludes.
#include <algorithm>

#include "common/config/password_file.h"
#include "sentinel/cli/diagnosis.h"
#include "sentinel/cli/io/children.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/host.h"
#include "sentinel/cli/io/terminal.h"
#include "sentinel/cli/recommended.h"

namespace holdfast::sentinel::cli {

namespace {

std::vector<ServiceFacts> examine_services(const std::vector<Service>& services,
                                           std::map<std::string, UnitState> units) {
  std::vector<ServiceFacts> all;
  for (const Service& service : services) {
    const Finished checked = check_service(service);
    ServiceFacts facts{.service = service, .valid = checked.succeeded, .check_output = checked.output};
    if (!service.unit.empty()) {
      facts.active = units[service.unit].active;
      facts.enabled = units[service.unit].enabled;
    }
    if (const auto space = PosixFileSystem().space(service.data_directory()); space && service.role != Role::proxy) {
      facts.space = *space;
    }
    std::ranges::copy_if(service.listening_ports(), std::back_inserter(facts.used_ports), is_port_in_use);
    all.push_back(std::move(facts));
  }
  return all;
}

bool is_of_group(const Service& proxy, const Target& target) {
  return proxy.config.value("proxy-group") == target.group &&
         std::ranges::any_of(listed_members(proxy.config), [&](const std::string& host) {
           return std::ranges::any_of(target.sentinels, [&](const Server& one) { return one.address.host == host; });
         });
}

ConnectionFacts examine_connections(const GroupClient& client, const std::vector<ServiceFacts>& services,
                                    const Request& request) {
  ConnectionFacts facts{.target = client.target(), .app_password_file = kAppPasswordFile};
  const auto probe = [&](const std::vector<Server>& servers) {
    for (Probe& one : client.probe(servers)) {
      if (one.server.role == Role::proxy) {
        for (ProxyProbe& proxy : facts.proxies) {
          if (proxy.ping.server == one.server) proxy.ping = one;
        }
        continue;
      }
      const auto is_its_unit = [&](const ServiceFacts& own) {
        return !own.active && own.service.role == one.server.role &&
               own.service.member_port() == one.server.address.port;
      };
      if (one.fault == Fault::refused && std::ranges::any_of(services, is_its_unit) &&
          locate_host(one.server.address.host) == Whereabouts::here) {
        facts.stopped_here.push_back(one.server);
      }
      (one.server.role == Role::node ? facts.nodes : facts.sentinels).push_back(std::move(one));
    }
  };
  std::vector<Server> configured = facts.target.sentinels;
  configured.insert(configured.end(), facts.target.nodes.begin(), facts.target.nodes.end());
  for (const ServiceFacts& own : services) {
    if (own.service.role != Role::proxy || !own.active || !request.host.empty()) continue;
    const Server proxy = proxy_server(own.service);
    if (proxy.address.port == 0 || !is_of_group(own.service, facts.target)) continue;
    facts.app_password_file = password_files_of(own.service).app;
    facts.proxies.push_back({own.service, {proxy}});
    configured.push_back(proxy);
  }
  probe(configured);
  if (const Probe* best = best_view(facts.sentinels)) probe(further_servers(facts.target, *view_of(*best)));
  PosixFileSystem fs;
  if (!request.host.empty()) return facts;
  const Service& first = services.front().service;
  const bool names_second_proxy = !request.config.empty() && !password_files_of(first).are_shared();
  if (names_second_proxy) facts.app_password_file = password_files_of(first).app;
  if (names_second_proxy || !first.unit.empty())
    facts.app_passwords = config::read_passwords(fs, facts.app_password_file).value_or(access::Passwords());
  return facts;
}

}  // namespace

Result<int> doctor_command(const Request& request) {
  const auto services = find_services(request);
  if (!services) return std::unexpected(services.error());
  if (services->empty() && request.host.empty()) {
    return fail(
        "No Holdfast service is enabled on this host. Set one up with 'holdfast init', or use --config or --host.");
  }
  const auto target = target_of(*services, request);
  if (!target) return std::unexpected(target.error());
  std::map<std::string, UnitState> units;
  if (const auto listed = read_units(units); !listed) return std::unexpected(listed.error());
  const std::vector<ServiceFacts> examined = examine_services(*services, std::move(units));
  std::vector<Finding> findings = diagnose_host(examined);
  if (!target->sentinels.empty()) {
    if (const auto client = GroupClient::open(request)) {
      std::ranges::move(diagnose_group(examine_connections(*client, examined, request)), std::back_inserter(findings));
    } else {
      findings.push_back(
          {Finding::Level::problem, "The connections to the members cannot be checked.", client.error().text});
    }
  }
  write_output(diagnosis_text(findings, wants_colours()));
  return has_problem(findings) ? 1 : 0;
}

}  // namespace holdfast::sentinel::cli
