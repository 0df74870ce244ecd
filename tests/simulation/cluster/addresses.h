// Which host has which IP address, and what the resolver says about the hosts' names. Both can change.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::cluster_simulation {

struct Addresses {
  std::vector<std::string> ips;              // by host
  std::map<std::string, std::string> names;  // may be stale

  static std::string name_of(size_t host) { return "node-" + std::to_string(host); }

  void update_names() {
    for (size_t host = 0; host < ips.size(); ++host) names[name_of(host)] = ips[host];
  }
  // Returns the host that a connection to this address or name reaches, if any.
  std::optional<size_t> host_at(const std::string& place) const {
    const auto name = names.find(place);
    const auto ip = std::ranges::find(ips, name == names.end() ? place : name->second);
    if (ip == ips.end()) return std::nullopt;
    return static_cast<size_t>(ip - ips.begin());
  }
};

}  // namespace holdfast::cluster_simulation
