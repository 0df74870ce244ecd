// The entries of group-members. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"

namespace holdfast {

struct MemberAddress {
  Endpoint node{"", 6379};     // port 0: the host is a load balancer in front of the sentinels
  uint16_t sentinel_port = 0;  // 0: not given
};

// Parses "host[:node-port[:sentinel-port]]". An IPv6 address needs brackets if a port follows.
std::optional<MemberAddress> parse_member_address(std::string_view text);
// Returns the node addresses of the valid entries in a list that is separated by spaces.
std::vector<Endpoint> parse_member_nodes(std::string_view line);
std::vector<std::string> member_hosts(std::span<const std::string> entries);  // of the valid ones

// Returns whether this is one host name or IP address, and not a port or a list.
bool looks_like_host(std::string_view text);
// Returns a warning if the arguments of group-members are written in another notation, or else "".
std::string member_list_warning(std::span<const std::string> arguments);

// Returns a hash of an entry's node address that ignores case and a final dot. It must not change between versions.
uint32_t member_digest(const Endpoint& node);

}  // namespace holdfast
