// One entry of a group's history: a node became the primary. No decision depends on it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/base/endpoint.h"

namespace holdfast::sentinel {

struct NamedAddress {
  std::string member;  // The name is stored because the address may later go to another member.
  Endpoint address;    // Its port is 0 if it is unknown.
  auto operator<=>(const NamedAddress&) const = default;
};

struct PrimaryChange {
  uint64_t epoch = 0;
  int64_t unix_ms = 0;
  NamedAddress from{}, to{};
  std::string cause{};  // This is the trigger of a FailoverRecord.
  std::optional<int64_t> unavailable_ms{};
  bool by_leader = false;  // The leader of the failover has described it, and not an observer.
  auto operator<=>(const PrimaryChange&) const = default;
};

}  // namespace holdfast::sentinel
