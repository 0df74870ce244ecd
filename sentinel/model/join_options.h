// The options with which a sentinel joins a group by name (docs/operating/joining.md). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"

namespace holdfast::sentinel {

// One entry of group-members. Each address of the host may run a node, a sentinel or both.
struct MemberName {
  std::string host;
  uint16_t node_port = 6379;   // 0: the host is a load balancer in front of the sentinels
  uint16_t sentinel_port = 0;  // 0: the same as this sentinel's
  bool operator==(const MemberName&) const = default;
};

// Parses "host[:node-port[:sentinel-port]]". An IPv6 address needs brackets if a port follows.
Result<MemberName> parse_member_name(std::string_view text);

struct JoinOptions {
  static constexpr size_t kMaxSize = 64;

  std::string name;
  std::vector<MemberName> members;
  size_t size = 0;  // the number of nodes, and also the number of sentinels
};

// Returns the address that stands for the primary of a joined group until a primary is known. It is never connected to.
inline Endpoint no_primary() { return {"0.0.0.0", 0}; }

}  // namespace holdfast::sentinel
