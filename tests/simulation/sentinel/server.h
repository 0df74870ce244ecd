// A process that sentinels connect to: a data node or another sentinel.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "common/base/endpoint.h"
#include "sentinel/model/actions.h"
#include "tests/simulation/kit/process.h"

namespace holdfast::simulation {

// A sentinel's connection, as a server sees it.
struct ClientLink {
  size_t sentinel = 0;
  uint64_t incarnation = 0;  // of the sentinel
  sentinel::LinkId link = 0;
  sentinel::LinkKind kind = sentinel::LinkKind::command;
  bool operator==(const ClientLink&) const = default;
};

struct Server : Process {
  bool is_sentinel = false;
  Endpoint address;
  std::vector<ClientLink> clients;
  // Returns whether another thread serves this connection during the current stall.
  std::function<bool(const ClientLink&)> serves_while_stalled = [](const ClientLink&) { return false; };
};

}  // namespace holdfast::simulation
