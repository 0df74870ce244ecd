// What `holdfast doctor` concludes from the facts about this host and from its probes. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/access/login.h"
#include "common/fs/file_system.h"
#include "sentinel/cli/probe.h"

namespace holdfast::sentinel::cli {

struct Finding {
  enum class Level : uint8_t { ok, warning, problem };
  Level level = Level::ok;
  std::string text, next_step;
};

struct ServiceFacts {
  Service service;
  bool active = true, enabled = true;  // Without systemd, nothing says otherwise.
  bool valid = true;
  std::string check_output;  // of --check-config, as the service's user
  std::optional<FileSystem::Space> space;
  std::vector<uint16_t> used_ports;  // those of its ports on which something listens
};

struct ProxyProbe {
  Service service;
  Probe ping;
};

struct ConnectionFacts {
  Target target;
  std::vector<Probe> sentinels, nodes;
  std::vector<ProxyProbe> proxies;   // those that run on this host
  std::vector<Server> stopped_here;  // those whose unit on this host is not running, which diagnose_host() reports
  std::string app_password_file;
  access::Passwords app_passwords;
};

std::vector<Finding> diagnose_host(std::span<const ServiceFacts> services);
std::vector<Finding> diagnose_group(const ConnectionFacts& facts);

// Returns the servers that the view knows and the config files do not name, such as the nodes on a proxy's host.
std::vector<Server> further_servers(const Target& target, const Json& view);

bool has_problem(std::span<const Finding> findings);
std::string diagnosis_text(std::span<const Finding> findings, bool colours);

}  // namespace holdfast::sentinel::cli
