#include "node/persistence/file_owners.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::node {

std::optional<size_t> find_own_entry(const FileOwners& owners, const FileOwner& starting,
                                     std::optional<uint16_t> local_primary) {
  const auto only = [&](const auto& matches) -> std::optional<size_t> {
    if (std::ranges::count_if(owners, matches) != 1) return std::nullopt;
    return std::ranges::find_if(owners, matches) - owners.begin();
  };
  const auto same_port = [&](const FileOwner& owner) { return owner.port == starting.port; };
  const auto same_config = [&](const FileOwner& owner) { return owner.config_file == starting.config_file; };
  if (const auto exact = only([&](const auto& owner) { return same_port(owner) && same_config(owner); })) return exact;

  // The config file counts more than the port, because two nodes may exchange their ports.
  const auto by_port = only(same_port);
  const auto is_neighbor = [&](const FileOwner& owner) {
    return owner.running || (owner.port == local_primary && !by_port);
  };
  const auto by_config = starting.config_file.empty() ? std::nullopt : only(same_config);
  if (by_config && !is_neighbor(owners[*by_config])) return by_config;
  if (by_port) return by_port;

  // A directory's only node must find its data even if both have changed, unless it could still be started as before.
  if (owners.size() != 1 || is_neighbor(owners[0])) return std::nullopt;
  if (owners[0].config_file_exists && owners[0].directory == starting.directory) return std::nullopt;
  return 0;
}

std::string own_file_name(const FileOwner& self, const FileOwners& others, FileOwner::File file,
                          const std::string& usual) {
  if (!self.names[file].empty()) return self.names[file];
  std::string name = usual;
  while (std::ranges::any_of(others, [&](const FileOwner& other) { return other.names[file] == name; })) {
    name.insert(std::min(name.find('.'), name.size()), fmt::format("-{}", self.port));
  }
  return name;
}

bool needs_copy(const FileOwner& self, const FileOwners& others, FileOwner::File file, const std::string& usual) {
  return self.port != 0 && std::ranges::any_of(others, [&](const FileOwner& other) {
           const bool may_be_replica = other.running && other.found_files && self.primary_port == 0;
           return other.names[file] == usual && (other.primary_port == self.port || may_be_replica);
         });
}

}  // namespace holdfast::node
