// Decides which files `holdfast init` writes, which services it starts, and what it must ask first. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/access/login.h"
#include "sentinel/cli/probe.h"
#include "sentinel/cli/recommended.h"
#include "sentinel/cli/request.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

struct UnitState {
  bool active = false, enabled = false;
  bool outdated = false;  // An interrupted run has changed its config file, but has not restarted it.
};

struct InitFacts {
  std::map<std::string, std::string> files;            // in /etc/holdfast, by path
  std::map<std::string, access::Passwords> passwords;  // of the password files among them
  std::map<Role, std::string> package_samples;         // of which the package has put copies there
  std::map<std::string, UnitState> units;
  std::set<std::string> data_files;  // the names in the node's directory
  std::set<uint16_t> used_ports;
  std::set<std::string> own_names, unresolved_names;  // among the old and the new members

  access::Passwords new_password;                // from the user; empty if the installed one stays
  std::map<std::string, std::string> tls_files;  // the contents of the given files, by the paths of their copies
  std::vector<Probe> other_nodes;                // asked with the password that this host will have
  std::optional<Probe> own_node;                 // likewise, if it runs and its file declares no user for applications
  bool group_serves = false;
  std::optional<std::string> stop_obstacle;  // why no host of a serving group may be stopped now
};

struct UnitAction {
  enum class Kind : uint8_t { start, restart, reload, disable };
  Kind kind;
  Service service;
};

struct InitPlan {
  std::map<std::string, std::string> files;  // only those that change
  std::vector<Service> services;             // with their new configuration
  std::vector<UnitAction> actions;           // in order
  std::vector<std::string> concerns;         // Nothing may be done unless the user accepts these.
  std::vector<std::string> warnings;
};

// Returns the services that the request concerns, with their present configuration. Reads only `files`, `package_samples`,
// `own_names` and `units`.
std::vector<Service> services_to_init(const Request& request, const InitFacts& facts);
PasswordFiles password_files_to_init(const Request& request, const InitFacts& facts);
// Returns whether the request removes this host from its group.
bool retires_host(const Request& request, const InitFacts& facts);
// Returns whether this host's node is in use, and reads the TLS files that init writes.
bool node_uses_tls_files(const InitFacts& facts);

Result<InitPlan> plan_init(const Request& request, const InitFacts& facts);

}  // namespace holdfast::sentinel::cli
