// A node, sentinel or proxy of this host, and the names that the package gives to its files. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/cli/config_text.h"

namespace holdfast::sentinel::cli {

enum class Role : uint8_t {
  sentinel,
  proxy,
  node
};  // A sentinel's config file says most about the group, a node's least.

inline constexpr uint16_t kNodePort = 6379, kSentinelPort = 26379;
inline constexpr uint16_t kSecondProxyPort = 7379;  // where a node, or Redis, may already have 6379
inline constexpr const char* kConfigDirectory = "/etc/holdfast";
inline constexpr const char* kServiceUser = "holdfast";

std::string_view name_of(Role role);

struct Service {
  Role role = Role::node;
  std::string unit;  // such as "holdfast-node@6379"; "" without systemd
  std::string config_file;
  std::string directory;  // in which the process starts
  ConfigText config;

  // Returns the port on which other members connect to it.
  uint16_t member_port() const;
  std::vector<uint16_t> listening_ports() const;
  std::string data_directory() const;
  // Returns the file that an option names, or "" if the option is not set.
  std::string path_of(const std::string& option) const;
  std::string title() const;  // for messages
};

Service installed_service(Role role, std::string_view instance);
// Takes a name such as "holdfast-node@6379.service". Returns nothing for other units.
std::optional<Service> service_of_unit(std::string_view unit);
// Guesses which program a config file is for.
Role role_of_config(const ConfigText& config, std::string_view path);

// Returns the entries of group-members, or the hosts of a proxy's sentinels.
std::vector<std::string> listed_members(const ConfigText& config);

}  // namespace holdfast::sentinel::cli
