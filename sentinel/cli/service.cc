#include "sentinel/cli/service.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/fs/file_system.h"

namespace holdfast::sentinel::cli {

std::string_view name_of(Role role) {
  return role == Role::node ? "node" : role == Role::sentinel ? "sentinel" : role == Role::proxy ? "proxy" : "archive";
}

std::string_view noun_of(Role role) { return role == Role::archive ? "archiver" : name_of(role); }

std::string Service::group() const {
  if (role != Role::archive) return config.value(role == Role::proxy ? "proxy-group" : "group-name");
  return config.has("archive-group") ? config.value("archive-group") : "mymaster";
}

uint16_t Service::member_port() const {
  const uint16_t plain = config.port("port", role == Role::sentinel ? kSentinelPort : kNodePort);
  const uint16_t encrypted = config.port("tls-port");
  return encrypted != 0 && (plain == 0 || config.enables("tls-replication")) ? encrypted : plain;
}

std::vector<uint16_t> Service::listening_ports() const {
  std::vector<uint16_t> ports;
  if (role != Role::archive) ports.push_back(config.port("port", role == Role::sentinel ? kSentinelPort : kNodePort));
  for (const char* name : {"tls-port", "http-port", "proxy-read-port", "proxy-read-tls-port"}) {
    ports.push_back(config.port(name));
  }
  std::erase(ports, 0);
  return ports;
}

std::string Service::data_directory() const {
  const std::string dir = config.value("dir");
  return dir.empty() || dir == "." || dir == "./" ? directory : dir.starts_with('/') ? dir : join_path(directory, dir);
}

std::string Service::path_of(const std::string& option) const {
  const std::string path = config.value(option);
  return path.empty() || path.starts_with('/') ? path : join_path(data_directory(), path);
}

std::string Service::title() const { return unit.empty() ? fmt::format("The {}", noun_of(role)) : unit; }

Service installed_service(Role role, std::string_view instance) {
  const std::string stem = is_client(role) ? fmt::format("{}-{}", name_of(role), instance) : std::string(instance);
  return {.role = role,
          .unit = fmt::format("holdfast-{}@{}", name_of(role), instance),
          .config_file = fmt::format("{}/{}.conf", kConfigDirectory, stem),
          .directory = role == Role::proxy ? kConfigDirectory : "/var/lib/holdfast/" + stem,
          .config = ConfigText()};
}

std::optional<Service> service_of_unit(std::string_view unit) {
  constexpr std::string_view kSuffix = ".service";
  if (unit.ends_with(kSuffix)) unit.remove_suffix(kSuffix.size());
  for (const Role role : {Role::sentinel, Role::proxy, Role::archive, Role::node}) {
    const std::string prefix = fmt::format("holdfast-{}@", name_of(role));
    if (unit.starts_with(prefix) && unit != prefix) return installed_service(role, unit.substr(prefix.size()));
  }
  return std::nullopt;
}

Role role_of_config(const ConfigText& config, std::string_view path) {
  if (config.has("proxy-group") || config.has("proxy-sentinel")) return Role::proxy;
  if (config.has("archive-to") || config.has("archive-sentinel") || config.has("archive-node")) return Role::archive;
  const std::string_view name = path.substr(path.rfind('/') + 1);
  const bool is_sentinel = config.has("sentinel") || config.port("port") == kSentinelPort || name.contains("sentinel");
  return is_sentinel ? Role::sentinel : Role::node;
}

const char* sentinel_option(Role role) { return role == Role::archive ? "archive-sentinel" : "proxy-sentinel"; }

std::vector<std::string> listed_members(const ConfigText& config) {
  std::vector<std::string> members;
  for (const std::string& argument : config.arguments("group-members")) {
    for (const std::string_view entry : split(argument, ' ')) {
      if (!entry.empty()) members.emplace_back(entry);
    }
  }
  for (const Role role : {Role::proxy, Role::archive}) {
    for (const config::Words& sentinel : config.all({sentinel_option(role)})) {
      if (!sentinel.empty()) members.push_back(sentinel.front());
    }
  }
  return members;
}

}  // namespace holdfast::sentinel::cli
