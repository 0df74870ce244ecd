#include "sentinel/cli/diagnosis.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

using Level = Finding::Level;
using Findings = std::vector<Finding>;

constexpr uint64_t kMegabyte = 1 << 20;

void add_once(Findings& findings, Finding finding) {
  if (std::ranges::find(findings, finding.text, &Finding::text) == findings.end())
    findings.push_back(std::move(finding));
}

// Returns the path in a message such as "Cannot use aclfile: /path: Permission denied", or "".
std::string denied_path(std::string_view message) {
  const size_t end = message.find(": Permission denied");
  const size_t begin = end == std::string_view::npos ? end : message.rfind(": /", end);
  return begin == std::string_view::npos ? "" : printable(message.substr(begin + 2, end - begin - 2));
}

void check_config_report(Findings& findings, const ServiceFacts& facts) {
  const std::string file = printable(facts.service.config_file);
  bool explained = false;
  for (const std::string_view line : split(facts.check_output, '\n')) {
    const bool is_error = line.starts_with("error: ") || line.contains(": error: ");
    const bool is_warning = line.starts_with("warning: ") || line.contains(": warning: ");
    if (!is_error && !is_warning) continue;
    explained |= is_error;
    // Several options and services may name the same file.
    if (const std::string path = denied_path(line); is_error && !path.empty() && !facts.service.unit.empty()) {
      add_once(findings,
               {Level::problem,
                fmt::format("The user holdfast has no access to {}, so the services cannot start again.", path),
                fmt::format("Run 'chown holdfast: {}', and check the directories above it.", path)});
      continue;
    }
    findings.push_back({is_error ? Level::problem : Level::warning,
                        line.starts_with('/') ? printable(line) : file + ": " + printable(line),
                        !is_error ? ""
                        : facts.service.role == Role::archive
                            ? "Correct this, because the archiver needs it to store new writes."
                            : "Correct this, because the service cannot start with it."});
  }
  if (facts.valid) {
    findings.push_back({Level::ok, file + " is valid."});
  } else if (!explained) {
    findings.push_back({Level::problem,
                        fmt::format("{} cannot be checked: {}", file, printable(trim(facts.check_output))),
                        "Check that the file and the service's directory exist, and belong to the user holdfast."});
  }
}

bool may_share_ports(const Service& a, const Service& b) {
  const std::string first = a.config.value("bind"), second = b.config.value("bind");
  const auto is_specific = [](const std::string& bind) { return parse_ip(bind) && !is_unspecified_ip(bind); };
  return (a.config.enables("proxy-share-port") && b.config.enables("proxy-share-port")) ||
         (is_specific(first) && is_specific(second) && first != second);
}

// Returns the ports that two services want.
std::vector<uint16_t> check_shared_ports(Findings& findings, std::span<const ServiceFacts> services) {
  std::vector<uint16_t> shared;
  for (size_t i = 0; i < services.size(); ++i) {
    for (size_t j = i + 1; j < services.size(); ++j) {
      const Service &a = services[i].service, &b = services[j].service;
      const std::vector<uint16_t> ours = a.listening_ports(), theirs = b.listening_ports();
      const auto port = std::ranges::find_first_of(ours, theirs);
      if (port == ours.end() || may_share_ports(a, b)) continue;
      shared.push_back(*port);
      const Service& mover = a.role == Role::proxy ? a : b;
      findings.push_back({Level::problem, fmt::format("{} and {} both use port {}.", a.title(), b.title(), *port),
                          fmt::format("Change the port in {}{}, and restart both.", printable(mover.config_file),
                                      mover.role == Role::proxy ? fmt::format(" to {}", kSecondProxyPort) : "")});
    }
  }
  return shared;
}

void check_unit(Findings& findings, const ServiceFacts& facts, const std::vector<uint16_t>& shared_ports) {
  const std::string unit = printable(facts.service.unit);
  if (unit.empty()) return;
  if (facts.active) {
    findings.push_back(facts.enabled ? Finding{Level::ok, unit + " is running."}
                                     : Finding{Level::warning, unit + " is running, but will not start after a reboot.",
                                               "Run: systemctl enable " + unit});
    return;
  }
  findings.push_back({Level::problem, unit + " is not running.",
                      fmt::format("Read 'journalctl -u {0}', and then run: systemctl start {0}", unit)});
  for (const uint16_t port : facts.used_ports) {
    if (std::ranges::find(shared_ports, port) != shared_ports.end()) continue;
    findings.push_back({Level::problem, fmt::format("Another program listens on port {}, which {} needs.", port, unit),
                        fmt::format("Stop it. 'ss -ltnp sport = {}' names it.", port)});
  }
}

void check_disk(Findings& findings, const ServiceFacts& facts) {
  if (!facts.space) return;
  const auto [available, total] = *facts.space;
  const std::string disk = "The disk of " + printable(facts.service.data_directory());
  const std::string amount = fmt::format("{} MB of {} MB are free", available / kMegabyte, total / kMegabyte);
  if (available < 8 * kMegabyte) {
    findings.push_back({Level::problem, fmt::format("{} is full: {}.", disk, amount),
                        "Free some space or enlarge the disk. Do not delete the AOF or dump.rdb."});
  } else if (available < total / 10) {
    findings.push_back({Level::warning, fmt::format("{} is nearly full: {}.", disk, amount),
                        "Leave room for a second copy of the dataset."});
  } else if (facts.service.role == Role::node) {
    findings.push_back({Level::ok, fmt::format("{} has room: {}.", disk, amount)});
  }
}

void check_member_lists(Findings& findings, std::span<const ServiceFacts> services) {
  const Service* first = nullptr;
  for (const ServiceFacts& facts : services) {
    const Service& service = facts.service;
    if (!service.config.has("group-members")) continue;
    if (first == nullptr) first = &service;
    if (first->config.value("group-name") != service.config.value("group-name") ||
        std::ranges::is_permutation(listed_members(first->config), listed_members(service.config))) {
      continue;
    }
    findings.push_back({Level::warning,
                        fmt::format("{} and {} list different members.", printable(first->config_file),
                                    printable(service.config_file)),
                        "Run 'holdfast init member' with the right names."});
  }
}

// An archiver that cannot reach the members keeps running, so only the age of its archive would show it.
void check_archiver(Findings& findings, const Service& archiver, std::span<const ServiceFacts> services) {
  const std::vector<std::string> hosts = listed_members(archiver.config);
  for (const ServiceFacts& facts : services) {
    const Service& other = facts.service;
    const std::vector<std::string> members = listed_members(other.config);
    if (other.role == Role::archive || other.group() != archiver.group()) continue;
    if (std::ranges::find_first_of(hosts, members) == hosts.end()) continue;
    if (!other.config.enables("tls-replication") || archiver.config.enables("tls-replication")) continue;
    add_once(findings, {Level::problem, fmt::format("{} does not use TLS, but the members do.", archiver.title()),
                        "Run 'holdfast init archive' again with its location and the members' names."});
  }
}

// A node that wants a password is reachable, which is all that a host without the nodes' password can learn.
bool is_reached(const Probe& probe) {
  return probe.fault == Fault::none || (probe.server.role == Role::node && probe.fault == Fault::needs_password);
}

void report_reached(Findings& findings, std::span<const Probe> probes) {
  std::vector<std::string> reached;
  for (const Probe& probe : probes) {
    if (is_reached(probe) && !probe.server.member.empty()) reached.push_back(printable(probe.server.member));
  }
  if (reached.empty()) return;
  findings.push_back({Level::ok, fmt::format("This host reaches the {}{} of {}.", name_of(probes[0].server.role),
                                             reached.size() == 1 ? "" : "s", fmt::join(reached, ", "))});
}

// A member whose node and sentinel have failed in the same way has one problem.
void report_unreached(Findings& findings, const ConnectionFacts& facts) {
  const auto counts = [&](const Probe& probe) {
    return !is_reached(probe) && std::ranges::find(facts.stopped_here, probe.server) == facts.stopped_here.end();
  };
  const auto report = [&](Explanation trouble) {
    add_once(findings, {Level::problem, std::move(trouble.cause), std::move(trouble.next_step)});
  };
  std::vector<Probe> nodes;
  std::ranges::copy_if(facts.nodes, std::back_inserter(nodes), counts);
  for (const Probe& sentinel : facts.sentinels) {
    if (!counts(sentinel)) continue;
    const auto alike = std::ranges::find_if(nodes, [&](const Probe& node) {
      return node.server.member == sentinel.server.member && node.fault == sentinel.fault &&
             node.fault != Fault::rejected;
    });
    report(explain(sentinel, facts.target.for_sentinels.password_file, alike == nodes.end() ? nullptr : &*alike));
    if (alike != nodes.end()) nodes.erase(alike);
  }
  for (const Probe& node : nodes) report(explain(node, facts.target.for_nodes.password_file));
}

// Returns whether it has found two members that have no password for applications in common.
bool check_app_users_agree(Findings& findings, std::span<const Probe> nodes) {
  for (size_t i = 0; i < nodes.size(); ++i) {
    for (size_t j = i + 1; j < nodes.size(); ++j) {
      const auto ours = app_hashes(nodes[i]), theirs = app_hashes(nodes[j]);
      if (!ours || !theirs || *ours == *theirs || std::ranges::find_first_of(*ours, *theirs) != ours->end()) continue;
      findings.push_back(
          {Level::problem,
           fmt::format(
               "The user '{}' has different passwords on {} and {}, so a failover can lock the applications out.",
               kAppUser, printable(nodes[i].server.member), printable(nodes[j].server.member)),
           fmt::format("Give all members the same {}, and run 'holdfast init member' again where you have changed it.",
                       kAppPasswordFile)});
      return true;
    }
  }
  return false;
}

void check_app_user(Findings& findings, const ConnectionFacts& facts) {
  const bool exists = std::ranges::any_of(facts.nodes, [](const Probe& node) { return app_hashes(node).has_value(); });
  for (const Probe& node : facts.nodes) {
    if (!lacks_app_user(node) || (!exists && facts.app_passwords.empty())) continue;
    findings.push_back(
        {exists ? Level::problem : Level::warning,
         fmt::format("{} has no user '{}', so applications cannot use it while that member is the primary.",
                     printable(node.server.member), kAppUser),
         "Run 'holdfast init member' there."});
  }
  if (check_app_users_agree(findings, facts.nodes)) return;
  for (const Probe& node : facts.nodes) {
    const auto is_accepted = [&](const std::string& password) { return accepts_app_password(node, {password}); };
    if (!app_hashes(node) || std::ranges::all_of(facts.app_passwords, is_accepted)) continue;
    findings.push_back({Level::warning,
                        fmt::format("The user '{}' on {} rejects a password in {}.", kAppUser,
                                    printable(node.server.member), facts.app_password_file),
                        "Give all hosts the same file, and run 'holdfast init' again where you have changed it."});
  }
}

void check_proxy(Findings& findings, const ProxyProbe& proxy, const Target& target) {
  const auto& [service, ping] = proxy;
  const std::string who = fmt::format("The proxy on port {}", ping.server.address.port);
  if (ping.fault == Fault::none || ping.fault == Fault::needs_password)
    return findings.push_back({Level::ok, who + " reaches the primary."});
  const std::string evidence = ping.fault == Fault::silent     ? "it does not reply"
                               : ping.fault == Fault::refused  ? "it refuses connections"
                               : ping.fault == Fault::rejected ? "it replies " + printable(ping.detail)
                                                               : "it closes new connections";
  const std::string next_step =
      target.tls && !service.config.enables("tls-replication")
          ? "The members use TLS, but the proxy does not. Run 'holdfast init proxy' with their names."
      : service.unit.empty() ? "Check that it runs, and read its server log."
                             : fmt::format("Read 'journalctl -u {}'.", printable(service.unit));
  findings.push_back({Level::problem, fmt::format("{} serves no clients: {}.", who, evidence), next_step});
}

// Leaves out what the view says about a server that this host has already failed to reach.
void check_view(Findings& findings, const ConnectionFacts& facts, const Json& group) {
  for (const Json& member : group.at("members")) {
    const std::string name = member.at("name");
    const auto failed = [&](const Probe& probe) { return probe.server.member == name && !is_reached(probe); };
    const bool node = std::ranges::any_of(facts.nodes, failed), sentinel = std::ranges::any_of(facts.sentinels, failed);
    for (const Json& problem : member.at("problems")) {
      const std::string part = problem.at("part");
      if (part == "node" ? node : part == "sentinel" ? sentinel : node || sentinel) continue;
      add_once(findings,
               {member.value("spare", false) ? Level::warning : Level::problem,
                printable(name + ": " + problem.value("cause", "")), printable(problem.value("next_step", ""))});
    }
  }
  if (const Json archive = group.value("archive", Json()); archive.is_object() && archive.value("stale", false)) {
    findings.push_back(
        {Level::warning, printable(archive.value("summary", "")), printable(archive.value("next_step", ""))});
  }
  const std::string health = group.at("health"), name = group.at("name");
  const std::string headline = fmt::format("The group {} is {}.", name, health);
  if (health == "healthy") return findings.push_back({Level::ok, printable(headline)});
  findings.push_back({Level::problem, printable(headline + " " + group.value("summary", "")),
                      printable(trim(group.value("outlook", "") + " " + group.value("next_step", "")))});
}

}  // namespace

Findings diagnose_host(std::span<const ServiceFacts> services) {
  Findings findings;
  const std::vector<uint16_t> shared_ports = check_shared_ports(findings, services);
  for (const ServiceFacts& facts : services) {
    check_unit(findings, facts, shared_ports);
    check_config_report(findings, facts);
    if (facts.service.role == Role::archive) check_archiver(findings, facts.service, services);
    const auto has_same_disk = [&](const ServiceFacts& node) {
      return node.service.role == Role::node && node.space && facts.space && node.space->total == facts.space->total;
    };
    if (facts.service.role == Role::node || std::ranges::none_of(services, has_same_disk)) check_disk(findings, facts);
  }
  check_member_lists(findings, services);
  return findings;
}

Findings diagnose_group(const ConnectionFacts& facts) {
  Findings findings;
  report_reached(findings, facts.sentinels);
  report_reached(findings, facts.nodes);
  report_unreached(findings, facts);
  check_app_user(findings, facts);
  if (const Probe* best = best_view(facts.sentinels)) {
    const Json view = *view_of(*best);
    for (const Json& group : view.at("groups")) {
      check_view(findings, facts, group);
      if (group.at("health") == "down") continue;  // No proxy can serve then.
      for (const ProxyProbe& proxy : facts.proxies) check_proxy(findings, proxy, facts.target);
    }
  }
  return findings;
}

std::vector<Server> further_servers(const Target& target, const Json& view) {
  std::vector<Server> servers;
  if (view.at("groups").size() != 1) return servers;  // Their nodes may have different passwords.
  for (const Json& member : view.at("groups")[0].at("members")) {
    for (const Role role : {Role::sentinel, Role::node}) {
      const Json& part = member.at(std::string(name_of(role)));
      if (part.is_null() || part.value("ip", "").empty()) continue;
      const Server server{member.at("name"), role, {part.at("ip"), part.at("port")}};
      const auto is_same = [&](const Server& named) {
        return named.member == server.member || named.address == server.address;
      };
      if (std::ranges::none_of(role == Role::node ? target.nodes : target.sentinels, is_same))
        servers.push_back(server);
    }
  }
  return servers;
}

bool has_problem(std::span<const Finding> findings) {
  return std::ranges::find(findings, Level::problem, &Finding::level) != findings.end();
}

// The problems come last, where they stay on the screen.
std::string diagnosis_text(std::span<const Finding> findings, bool colours) {
  std::string text;
  const auto add = [&](Level level, std::string_view label, Tone tone) {
    for (const Finding& finding : findings) {
      if (finding.level != level) continue;
      text += toned(fmt::format("{:<9}", label), colours ? tone : Tone::plain) + finding.text + "\n";
      if (!finding.next_step.empty()) text += fmt::format("{:<9}{}\n", "", finding.next_step);
    }
  };
  add(Level::ok, "ok", Tone::good);
  add(Level::warning, "warning", Tone::warning);
  add(Level::problem, "PROBLEM", Tone::bad);
  const auto problems = std::ranges::count(findings, Level::problem, &Finding::level);
  return text + (problems == 0 ? "\nNo problems found.\n"
                               : fmt::format("\n{} problem{} found.\n", problems, problems == 1 ? "" : "s"));
}

}  // namespace holdfast::sentinel::cli
