// A node, sentinel, proxy or archiver of this host, and the names that the package gives to its files. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/cli/config_text.h"

namespace holdfast::sentinel::cli {

// A sentinel's config file says most about the group, a node's least.
enum class Role : uint8_t { sentinel, proxy, archive, node };

inline constexpr uint16_t kNodePort = 6379, kSentinelPort = 26379;
inline constexpr uint16_t kSecondProxyPort = 7379;  // where a node, or Redis, may already have 6379
inline constexpr const char* kConfigDirectory = "/etc/holdfast";
inline constexpr const char* kServiceUser = "holdfast";

// Returns whether the role runs on any host, and finds the members through their sentinels.
constexpr bool is_client(Role role) { return role == Role::proxy || role == Role::archive; }

std::string_view name_of(Role role);  // as in the names of units and files
std::string_view noun_of(Role role);  // for messages

struct Service {
  Role role = Role::node;
  std::string unit;  // such as "holdfast-node@6379"; "" without systemd
  std::string config_file;
  std::string directory;  // in which the process starts
  ConfigText config;

  // Returns the name of its group, or "" for a node or sentinel that has not joined one.
  std::string group() const;
  // Returns the port on which other members connect to it.
  uint16_t member_port() const;
  std::vector<uint16_t> listening_ports() const;
  std::string data_directory() const;
  // Returns the file that an option names, or "" if the option is not set.
  std::string path_of(const std::string& option) const;
  std::string title() const;  // for messages
};

// The instance is a port, or for an archiver the group's name.
Service installed_service(Role role, std::string_view instance);
// Takes a name such as "holdfast-node@6379.service". Returns nothing for other units.
std::optional<Service> service_of_unit(std::string_view unit);
// Guesses which program a config file is for.
Role role_of_config(const ConfigText& config, std::string_view path);

// Returns the option with which a proxy or an archiver names a sentinel.
const char* sentinel_option(Role role);
// Returns the entries of group-members, or the hosts of a proxy's or an archiver's sentinels.
std::vector<std::string> listed_members(const ConfigText& config);

}  // namespace holdfast::sentinel::cli
