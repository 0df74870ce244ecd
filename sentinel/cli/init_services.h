// What `holdfast init` knows about this host, and which of its services a request concerns. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/access/login.h"
#include "sentinel/cli/archive_plan.h"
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

  ArchiveFacts archive;  // only for init archive
};

template <class Value, class Key>
Value found_in(const std::map<Key, Value>& map, const std::type_identity_t<Key>& key) {
  const auto found = map.find(key);
  return found == map.end() ? Value() : found->second;
}

// Returns whether the config file is missing, or says only what the package has put there.
bool is_unused(const Service& service, const InitFacts& facts);
// Returns whether the config file stems from the recommended samples, so that init can update it in place.
bool is_recommended(const Service& service);
bool lists_this_host(const std::vector<std::string>& members, const InitFacts& facts);
bool lists_any_of(const Service& service, const std::vector<std::string>& hosts);
bool uses_tls_files(const Service& service, const InitFacts& facts);
std::string instance_of(const Service& service);  // of its unit

Service local_node(const InitFacts& facts);
// These return the proxies or the archivers, and both.
std::vector<Service> recommended_services(Role role, const InitFacts& facts);
std::vector<Service> recommended_clients(const InitFacts& facts);
Service proxy_to_init(const Request& request, const InitFacts& facts);

// Returns the services that the request concerns, with their present configuration. Reads only `files`, `package_samples`,
// `own_names` and `units`.
std::vector<Service> services_to_init(const Request& request, const InitFacts& facts);
std::string group_to_archive(const Service& archiver);  // for the result of services_to_init()
PasswordFiles password_files_to_init(const Request& request, const InitFacts& facts);
// Returns whether the request removes this host from its group.
bool retires_host(const Request& request, const InitFacts& facts);
// Returns whether this host's node is in use, and reads the TLS files that init writes.
bool node_uses_tls_files(const InitFacts& facts);

}  // namespace holdfast::sentinel::cli
